// The whole run in true time: its leaders, grey where a server is cut off, and a frame around what is in view. A lab's
// chart may take the place of the leaders.

const overviewOf = (run, drawn, axis, colour, choose) => {
  const nav = document.getElementById("overview");
  const target = nav.firstElementChild;
  const end = Math.max(1, run.events.at(-1)?.at ?? 1);
  const timeAt = (y) => run.eventOf(axis.eventAt(y))?.at ?? 0;

  const seek = (event) => {
    const at = ((event.clientY - nav.getBoundingClientRect().top) / nav.clientHeight) * end;
    const place = run.events.findIndex((other) => other.at >= at);
    if (run.events.length > 0) choose(run.events.at(place), event.type === "pointermove");
  };
  nav.onpointerdown = (event) => {
    nav.setPointerCapture(event.pointerId);
    seek(event);
  };
  nav.onpointermove = (event) => {
    if (event.buttons > 0) seek(event);
  };

  const frame = svg("rect", { class: "frame", x: 1 });
  return (top, height, isResized) => {
    const [width, tall] = [nav.clientWidth, nav.clientHeight];
    if (width === 0) return; // The overview is hidden, as it is on paper.
    const y = (at) => (at / end) * (tall - 4) + 2;
    if (isResized) {
      const count = drawn.columns?.length ?? run.columns;
      const x = (server) => ((server + 0.5) / count) * (width - 8) + 4;
      const thickness = Math.min(7, (width - 8) / count);
      const columns = Array.from({ length: count }, (_, server) => svg("path", { class: "column", d: `M${x(server)} 0V${tall}` }));
      const leaders = drawn.bars.filter((bar) => bar.look === "leader").map((bar) => {
        const [from, to] = [y(bar.from.at), y(bar.to?.at ?? end)];
        return svg("rect", { x: x(bar.column) - thickness / 2, y: from, width: thickness, height: Math.max(1.5, to - from), fill: colour(bar.term) });
      });
      const cuts = svg("path", { class: "cut", "stroke-width": thickness, d: drawn.cuts.map(({ column, from, to }) => `M${x(column)} ${y(from.at)}V${y(to?.at ?? end)}`).join("") });
      const wedge = svg("path", { d: `M0 ${tall - 12}L10 ${tall - 6}L0 ${tall}Z`, fill: "var(--red)" });
      target.replaceChildren(...(labOf(run).chart?.overview?.({ width, yOf: y, end }) ?? [...columns, cuts, ...leaders]), frame, ...(run.header.verdict === "fail" ? [wedge] : []));
    }
    const [from, to] = [y(timeAt(top)), y(timeAt(top + height))];
    frame.setAttribute("y", from);
    frame.setAttribute("width", width - 2);
    frame.setAttribute("height", Math.max(6, to - from));
  };
};
