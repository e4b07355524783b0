// Which column a node has in a run with named groups, and how wide each column is.
//
// A party is a group of servers, or all other nodes whose names differ only in a number, such as the clients. A closed
// party has one column. An open party has a column for each server, or as many columns as it has nodes at work at once.

const GUTTER = 62;

// The least widths of columns. A picture that needs more room than the window has scrolls sideways.
const WIDTHS = { closed: 50, server: 112, node: 88, client: 134, plain: 84, bare: 56, lanes: 150 };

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
    name: stem === "C" ? "clients" : nodes.length > 1 ? `${stem}s` : stem,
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

// The columns from left to right, if the parties with the names `open` are open.
const layoutOf = (run, open) => {
  const hasValues = new Set(run.events.filter((event) => event.kind === "values").map((event) => event.server));
  const columns = partiesOf(run).flatMap((party) => {
    const isClosed = party.canClose && !open.includes(party.name);
    const hasState = !isClosed && (party.group?.is_raft || party.nodes.some((node) => hasValues.has(node)));
    const least = WIDTHS[party.isClients ? "client" : !party.group ? "node" : hasState ? "server" : "closed"];
    return (isClosed ? [party.nodes] : party.lanes).map((nodes) => ({ party, nodes, isClosed, least }));
  });
  const places = new Map(columns.flatMap(({ nodes }, column) => nodes.map((node) => [node, column])));
  return { columns, columnOf: (node) => places.get(node) };
};

// Where the columns stand in a window of this width. Paper cannot scroll, so there the columns are made to fit.
const geometryOf = (run, drawn, room, isOnPaper = false) => {
  const start = GUTTER + (labOf(run).chart?.width ?? 0);
  const leasts = drawn.columns?.map(({ least }) => least)
    ?? [...Array(run.columns + drawn.clients.length).fill(labOf(run).chart ? WIDTHS.bare : WIDTHS.plain), ...(drawn.sharing.length > 0 ? [WIDTHS.lanes] : [])];
  const needed = leasts.reduce((sum, least) => sum + least, 0);
  const spare = room - start - needed;
  const shareOf = (least) => (drawn.columns ? 1 / leasts.length : least / needed);
  const widths = leasts.map((least) => (spare >= 0 ? least + spare * shareOf(least) : isOnPaper ? (least * (room - start)) / needed : least));
  const lefts = widths.reduce((all, width) => [...all, all.at(-1) + width], [start]);
  return { width: spare >= 0 || isOnPaper ? room : start + needed, leftOf: (at) => lefts[at], widthOf: (at) => widths[at] };
};
