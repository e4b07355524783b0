// @ts-check
// Renders the lines of a source file, with their colors, their numbers and their counts.

/** @typedef {{ from: number, to: number, element: HTMLElement }} Wrapper The element takes the text between two columns. */

/**
 * For each line, the columns at which its stretches of color end, each with its color.
 * @type {(file: SourceFile) => [end: number, color: string][][]}
 */
const colorsOfLines = once((/** @type {SourceFile} */ { lines, colors }) => {
  const stretches = pairsOf(colors);
  let [next, left] = [0, stretches[0]?.[0] ?? Infinity];
  return lines.map((line) => {
    const ends = [];
    // A line's break has a color too.
    for (let column = 0; column <= line.length;) {
      const length = Math.min(left, line.length + 1 - column);
      column += length;
      left -= length;
      ends.push([column, COLORS[stretches[next]?.[1] ?? 0]]);
      if (left === 0) left = stretches[++next]?.[0] ?? Infinity;
    }
    return ends;
  });
});

/**
 * Renders the code of a line. A wrapper that overlaps an earlier one is left out.
 * @type {(file: SourceFile, line: number, wrappers?: Wrapper[]) => HTMLElement}
 */
const lineCode = (file, line, wrappers = []) => {
  const text = file.lines[line - 1].replace(/\r$/, "");
  const code = document.createElement("code");
  /** @type {(parent: HTMLElement, from: number, to: number) => void} */
  const fill = (parent, from, to) => {
    for (const [end, className] of colorsOfLines(file)[line - 1]) {
      const textContent = text.slice(from, Math.min(end, to));
      if (textContent) parent.append(className ? Object.assign(document.createElement("span"), { className, textContent }) : textContent);
      from += textContent.length;
    }
  };
  let column = 0;
  for (const { from, to, element } of wrappers.toSorted((one, other) => one.from - other.from || other.to - one.to)) {
    if (from < column) continue;
    fill(code, column, from);
    fill(element, from, to);
    code.append(element);
    column = to;
  }
  fill(code, column, text.length);
  return code;
};

/** @type {(count: number) => string} */
const countWords = (count) => (count === 0
  ? "This statement never began in this run, except perhaps to build a view or during a panic"
  : `This statement began ${count === 1 ? "once" : `${count} times`} in this run, on all servers and copies of their disks`);

/**
 * The element of each line. Its children are the count, the number, the code and the values. The code has no colors
 * until `colorLinesInView` adds them.
 * @type {(file: SourceFile) => HTMLElement[]}
 */
const lineElements = once((/** @type {SourceFile} */ file) => file.lines.map((text, index) => {
  const count = file.counts[index] ?? undefined;
  const short = count === undefined || count < 1e4 ? `${count ?? ""}` : Intl.NumberFormat("en", { notation: "compact" }).format(count);
  const counter = Object.assign(html("i", "count", short), { title: count === undefined ? "" : countWords(count) });
  const code = html("code", "uncolored", text.replace(/\r$/, ""));
  const line = htmlWith("div", count === 0 ? "line never" : "line", counter, html("i", "number", `${index + 1}`), code, html("span", "notes"));
  line.dataset.line = `${index + 1}`;
  return line;
}));

/** The browser lays out only the blocks of lines that are near the view. */
const BLOCK_LINES = 8;

/** @type {(file: SourceFile) => HTMLElement[]} */
const lineBlocks = once((/** @type {SourceFile} */ file) => Array.from({ length: Math.ceil(file.lines.length / BLOCK_LINES) }, (_, number) => {
  const lines = lineElements(file).slice(number * BLOCK_LINES, (number + 1) * BLOCK_LINES);
  const block = htmlWith("div", "block", ...lines);
  block.style.containIntrinsicHeight = `${lines.length}lh`;
  return block;
}));

/** Lines get their colors this many pixels before they scroll into view. */
const COLORS_AHEAD = 150;

/** @type {(file: SourceFile, pane: HTMLElement) => void} */
const colorLinesInView = (file, { scrollTop, clientHeight }) => {
  const [from, to] = [scrollTop - COLORS_AHEAD, scrollTop + clientHeight + COLORS_AHEAD];
  const blocks = lineBlocks(file).filter(({ offsetTop, offsetHeight }) => offsetTop < to && offsetTop + offsetHeight > from);
  for (const code of blocks.flatMap((block) => [...block.querySelectorAll(".uncolored")])) {
    code.replaceWith(lineCode(file, Number(code.parentElement?.dataset.line)));
  }
};
