// Which column a node has in a run with named groups, and how wide each column is.
//
// A party is a group of servers, or all other nodes whose names differ only in a number, such as the clients. A closed
// party has one column. An open party has a column for each server, or as many columns as it has nodes at work at once.

const GUTTER = 62;

// A column gets its `wanted` width if there is room, and otherwise shrinks. Below the `least` widths, the picture scrolls
// sideways.
const WIDTHS = {
  closed: { least: 50, wanted: 50 },
  member: { least: 84, wanted: 112 },
  node: { least: 50, wanted: 88 },
  clients: { least: 70, wanted: 134 },
  server: { least: 70, wanted: 84 },
  plain: { least: 42, wanted: 84 },
  lanes: { least: 76, wanted: 150 },
};

// Widens a column until the word in its head fits.
const widthsWith = ({ least, wanted }, word = "", letterWidth) => {
  const needed = Math.ceil(word.length * letterWidth) + 8;
  return { least: Math.max(least, needed), wanted: Math.max(wanted, needed) };
};

// Gives each thing the first lane that is free from its begin to its end. The things are in the order of their begins.
const packed = (things, spanOf) => {
  const lanes = [];
  for (const thing of things) {
    const free = lanes.find((lane) => spanOf(lane.at(-1))[1] < spanOf(thing)[0]);
    if (free) free.push(thing);
    else lanes.push([thing]);
  }
  return lanes;
};

// For each node outside the groups, the numbers of its first and its last event. A call without a result has no end.
const livesOf = once((run) => {
  const spans = new Map();
  for (const event of run.events) {
    for (const node of event.kind === "send" ? [event.from, event.to] : [event.target ?? event.node]) {
      if (node !== null && node < run.columns && !groupOf(run, node)) spans.set(node, [spans.get(node)?.[0] ?? event.number, event.number]);
    }
  }
  const answered = new Set(run.events.map(({ invoke }) => invoke));
  for (const { kind, number, node } of run.events) if (kind === "invoke" && !answered.has(number) && spans.has(node)) spans.get(node)[1] = Infinity;
  return spans;
});

// The parties from left to right: other nodes such as controllers, the groups, and the clients.
const partiesOf = once((run) => {
  const groups = run.header.groups.map((group) => {
    const nodes = Array.from({ length: group.servers }, (_, server) => group.first + server);
    return { name: group.name ?? "", group, nodes, lanes: nodes.map((node) => [node]), canClose: Boolean(group.name) && nodes.length > 1 };
  });
  const stems = grouped(livesOf(run).keys(), (node) => nameOf(run, node).replace(/\d+$/, ""));
  const others = [...stems].map(([stem, nodes]) => ({
    name: stem === "C" ? "clients" : nodes.length > 1 ? `${stem}s` : nameOf(run, nodes[0]),
    isClients: stem === "C",
    nodes,
    lanes: packed(nodes, (node) => livesOf(run).get(node)),
    canClose: nodes.length > 1,
  }));
  return [...others.filter((party) => !party.isClients), ...groups, ...others.filter((party) => party.isClients)];
});

const partyOf = (run, node) => partiesOf(run).find(({ nodes }) => nodes.includes(node));

// The party in which an event lies. A change of links lies where its sender is.
const partyAt = (run, event) => partyOf(run, ["cut", "heal", "link"].includes(event.kind) ? event.from : serverOf(event, run.columns));

// The nodes that publish values of their own.
const publishersOf = once((run) => new Set(run.events.filter((event) => event.kind === "values").map((event) => event.server)));

// The columns from left to right, if the parties with the names `open` are open.
const layoutOf = (run, open) => {
  const columns = partiesOf(run).flatMap((party) => {
    const isClosed = party.canClose && !open.includes(party.name);
    const hasState = !isClosed && (party.group?.is_raft || party.nodes.some((node) => publishersOf(run).has(node)));
    const kind = party.isClients ? "clients" : !party.group ? "node" : hasState ? "member" : "closed";
    const widths = widthsWith(WIDTHS[kind], kind === "node" ? party.name : "", 7.5);
    return (isClosed ? [party.nodes] : party.lanes).map((nodes) => ({ party, nodes, isClosed, widths }));
  });
  const places = new Map(columns.flatMap(({ nodes }, column) => nodes.map((node) => [node, column])));
  return { columns, columnOf: (node) => places.get(node) };
};

const sumOf = (numbers) => numbers.reduce((sum, number) => sum + number, 0);

// The least and the wanted width of each column.
const columnWidthsOf = (run, drawn) => {
  if (drawn.columns) return drawn.columns.map(({ widths }) => widths);
  const ofNode = (node) => (groupOf(run, node)?.is_raft || publishersOf(run).has(node) ? WIDTHS.server : widthsWith(WIDTHS.plain, labOf(run).role?.(node), 6.6));
  return [
    ...Array.from({ length: run.columns }, (_, node) => ofNode(node)),
    ...drawn.clients.map(() => WIDTHS.plain),
    ...(drawn.sharing.length > 0 ? [WIDTHS.lanes] : []),
  ];
};

// The width of a picture with the lab's chart, in which each column has its "least" or its "wanted" width.
const pictureWidthOf = (run, drawn, which) => GUTTER + (labOf(run).chart?.width ?? 0) + sumOf(columnWidthsOf(run, drawn).map((widths) => widths[which]));

// Where the columns stand in a window of this width. The lab's chart is optional if the nodes fit only without it, and
// is then shown only on request. Paper cannot scroll, so there the columns are made to fit.
const geometryOf = (run, drawn, room, { isOnPaper, wantsChart }) => {
  const columns = columnWidthsOf(run, drawn);
  const least = sumOf(columns.map((column) => column.least));
  const wanted = sumOf(columns.map((column) => column.wanted));
  const isChartOptional = !isOnPaper && GUTTER + least <= room && room < pictureWidthOf(run, drawn, "least");
  const chart = isChartOptional && !wantsChart ? undefined : labOf(run).chart;
  const start = GUTTER + (chart?.width ?? 0);
  const available = isOnPaper ? room - start : Math.max(room - start, least);
  const widths = columns.map((column) => {
    if (available <= least) return (column.least * available) / least;
    if (available < wanted) return column.least + ((column.wanted - column.least) * (available - least)) / (wanted - least);
    return column.wanted + (available - wanted) * (drawn.columns ? 1 / columns.length : column.wanted / wanted);
  });
  const lefts = widths.reduce((all, width) => [...all, all.at(-1) + width], [start]);
  return { width: start + available, chart, isChartOptional, leftOf: (at) => lefts[at], widthOf: (at) => widths[at] };
};
