// The heads of the columns in a run with named groups: the buttons that open and close the parties, and the state of
// each closed party at the chosen moment. `states.js` shows the servers of open groups.

const sized = (element, width) => {
  element.style.flex = `0 0 ${width}px`;
  return element;
};

// One band above the columns of each party. A button that had the focus keeps it.
const showBands = (run, drawn, geometry, toggle) => {
  const target = document.getElementById("bands");
  const focused = [...target.children].indexOf(document.activeElement);
  const bands = partiesOf(run).map((party) => {
    const own = [...drawn.columns.keys()].filter((at) => drawn.columns[at].party === party);
    const { isClosed } = drawn.columns[own[0]];
    const band = html(party.canClose ? "button" : "span", "", party.name);
    const tint = isClosed && party.group && labOf(run).tint?.(party.group);
    if (tint) band.style.background = tint;
    if (party.canClose) {
      band.ariaExpanded = !isClosed;
      band.title = `${isClosed ? "Open" : "Close"} ${party.name} (key g)`;
      band.addEventListener("click", () => toggle([party]));
    }
    return sized(band, own.reduce((sum, at) => sum + geometry.widthOf(at), 0));
  });
  const { chart } = geometry;
  const ofChart = chart ? [sized(html("span", "", chart.title), chart.width)] : [];
  target.replaceChildren(sized(html("span"), GUTTER), ...ofChart, ...bands);
  target.children[focused]?.focus({ preventScroll: true });
};

// The leader and the term of a closed group, and the servers that take no part.
const closedCell = (run, drawn, { party, nodes }, { number }, { lives, down, paused }, colour, room) => {
  const cell = html("div", "closed");
  const nameIn = (node) => `S${node - party.group.first}`;
  const [leader] = nodes.filter((node) => lives[node]?.role === "leader").sort((a, b) => lives[b].term - lives[a].term);
  const term = leader === undefined ? Math.max(-1, ...nodes.map((node) => lives[node]?.term ?? -1)) : lives[leader].term;
  if (nodes.every((node) => down[node])) {
    cell.append(html("b", "", "down"));
    return cell;
  }
  if (term >= 0) {
    const forms = leader === undefined ? [`no leader \u00b7 term ${term}`, `no leader t${term}`, `\u2013 t${term}`]
      : [`${nameIn(leader)} leads \u00b7 term ${term}`, `${nameIn(leader)} leads t${term}`, `${nameIn(leader)} t${term}`];
    const pill = html("span", `pill ${leader === undefined ? "candidate" : "leader"}`, forms.find((form) => form.length * 7.6 + 16 <= room) ?? forms.at(-1));
    const tint = labOf(run).tint?.(party.group);
    pill.style.setProperty("--c", tint ? "var(--muted)" : colour(term));
    if (tint) Object.assign(pill.style, { background: tint, color: "var(--ink)" });
    pill.title = forms[0];
    cell.append(pill);
  } else if (!party.group.is_raft) cell.append(html("div", "values", `${nodes.filter((node) => !down[node]).length} up`));
  const isCut = (node) => drawn.isolated.some(({ column, from, to }) => column === node && from.number <= number && (to?.number ?? Infinity) > number);
  for (const [word, isSo] of [["down", (node) => down[node]], ["paused", (node) => paused[node]], ["cut off", isCut]]) {
    const some = nodes.filter(isSo);
    const text = `${some.map(nameIn).join(" ")} ${word}`;
    if (some.length > 0) cell.append(Object.assign(html("div", "values", text.length * 7 + 6 < room ? text : `${some.length} ${word}`), { title: text }));
  }
  return cell;
};

// How many nodes share a closed column, or the node that has an open column at the moment, unless its band names it.
const othersCell = (run, { party, nodes, isClosed }, { number }, { down }) => {
  const node = nodes.findLast((other) => livesOf(run).get(other)[0] <= number) ?? nodes[0];
  const cell = html("div");
  if (isClosed) cell.append(html("div", "values", `${nodes.length} nodes`));
  else cell.append(html("b", "narrow", party.canClose || party.isClients ? nameOf(run, node) : ""), html("div", "values", down[node] ? "down" : ""));
  return cell;
};
