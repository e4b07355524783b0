// The student's source lines: at the place of the finding, and at the places of the steps.

const showSource = ({ excerpts, place }) => {
  const boxes = (excerpts ?? []).map((excerpt, at) => {
    const [before, marked, after] = excerpt.marked;
    const lines = [...excerpt.above, null, ...excerpt.below];
    const width = `${excerpt.first_line + lines.length - 1}`.length;
    // The box is narrow, so the indentation that all lines have is left out.
    const texts = lines.map((line) => line ?? excerpt.marked.join("")).filter((line) => line.trim());
    const indent = Math.min(before.length, ...texts.map((line) => line.search(/\S/)));
    const code = html("pre");
    lines.forEach((line, row) => {
      code.append(html("i", "", `${`${excerpt.first_line + row}`.padStart(width)}  `));
      if (line === null) code.append(before.slice(indent), html("mark", "", marked), `${after}\n`);
      else code.append(`${line.slice(indent)}\n`);
    });
    const box = html("details");
    box.open = at === 0 && `${place}:`.startsWith(`${excerpt.place}:`);
    box.append(html("summary", "", excerpt.place), code);
    return box;
  });
  document.getElementById("source").replaceChildren(...boxes);
};
