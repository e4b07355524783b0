// What is drawn of a run with named groups. `marks.js` finds the changes of each server, and here they get their
// columns. A closed group keeps only its leaders, its crashes and its messages to and from other parties.

const FAULT_WORDS = { crash: "crashes", restart: "restarts", pause: "is paused", resume: "resumes" };

// The words for a server's mark in the column of its closed group. Undefined if the mark is hidden there.
const closedWords = (run, { column: node, event, changes, labels }) => {
  if (event.kind === "warning") return labels;
  const server = nameOf(run, node).split("/").at(-1);
  const won = changes.find(({ kind, role }) => kind === "role" && role === "leader");
  const words = won ? `leads term ${won.term}` : changes.map(({ kind }) => FAULT_WORDS[kind]).find(Boolean);
  return words && [`${server} ${words}`];
};

// The bars of a closed group: down while no majority is up, and otherwise as its latest leader, or else its candidate.
const closedBars = (run, column, { party }, ofServers) => {
  const tint = labOf(run).tint?.(party.group);
  const bars = [];
  const now = new Map();
  for (const next of ofServers.toSorted((a, b) => a.from.number - b.from.number)) {
    now.set(next.column, next);
    const all = [...now.values()].sort((a, b) => b.term - a.term);
    const down = all.filter(({ look }) => look === "down").length;
    const isDown = party.group.is_raft ? down * 2 >= party.nodes.length : down === party.nodes.length;
    const { look, term } = isDown ? { look: "down", term: 0 } : all.find((bar) => bar.look === "leader") ?? all.find((bar) => bar.look === "candidate") ?? { look: "follower", term: 0 };
    const last = bars.at(-1);
    if (last?.look === look && last.term === term) continue;
    if (last) last.to = next.from;
    bars.push({ column, look, term, tint, from: next.from, to: null });
  }
  return bars;
};

// The times in which most servers of a closed group are connected to no majority.
const closedCuts = (column, { nodes }, ofServers) => {
  const cuts = [];
  const changes = ofServers.flatMap(({ from, to }) => (to ? [[from, 1], [to, -1]] : [[from, 1]])).sort(([a], [b]) => a.number - b.number);
  let count = 0;
  for (const [event, by] of changes) {
    count += by;
    const isOpen = cuts.at(-1)?.to === null;
    if (count * 2 > nodes.length && !isOpen) cuts.push({ column, from: event, to: null });
    else if (count * 2 <= nodes.length && isOpen) cuts.at(-1).to = event;
  }
  return cuts;
};

// The marks of the crashes outside the groups. Their words may cross columns.
const outsideCrashes = (run, columnOf) => run.events.filter(({ kind, target }) => kind === "crash" && livesOf(run).has(target))
  .map((event) => ({ column: columnOf(event.target), event, changes: [event], labels: [`${nameOf(run, event.target)} crashes`], term: null, isWide: true }));

// The calls that the story or the evidence names, or to which a step is the answer.
const namedCallsOf = (run) => {
  const steps = run.header.story.steps.map((step) => run.eventOf(step.event)).filter(Boolean);
  const answers = new Set(steps.filter(({ narration }) => narration).flatMap(({ causes }) => causes));
  const cited = new Set([...steps, ...(run.header.evidence ?? []).map(run.eventOf)].map((event) => callAt(run, event)));
  return [...clientCallsOf(run).values()].filter((call) => cited.has(call) || call.messages.some(({ sent }) => answers.has(sent.number)));
};

// The bars and marks of calls. In a closed column only the `wanted` calls have words, and the others are thin lines.
const callBarsOf = (run, { columns, columnOf }, wanted) => {
  const places = orderOf(run);
  const isThin = (call) => columns[columnOf(call.invoke.node)].isClosed && !wanted.has(call);
  const all = [...clientCallsOf(run).values()];
  const lanes = packed(all.filter((call) => columns[columnOf(call.invoke.node)].isClosed), ({ invoke, end }) => [invoke.number, end]);
  const slots = new Map(lanes.flatMap((lane, at) => lane.map((call) => [call, at / Math.max(lanes.length, 12)])));
  const bars = all.map((call) => ({
    column: columnOf(call.invoke.node), look: "call", term: 0, from: call.invoke, to: call.result, event: call.invoke,
    slot: isThin(call) ? slots.get(call) : undefined, isNotable: call.isNotable,
  }));
  const marks = all.filter((call) => !isThin(call)).flatMap((call) => [call.invoke, call.result].filter(Boolean).map((event) => {
    const { node, call: number } = call.invoke;
    const who = partyOf(run, node).canClose ? `${nameOf(run, node)} ` : "";
    const place = event === call.invoke && places.has(number) ? `#${places.get(number)} ` : "";
    return { column: columnOf(node), event, changes: [event], labels: [`${place}${who}${event.what ?? event.outcome}`], term: null };
  }));
  return { bars, marks };
};

// The words on a message between two parties. A request names its server, which a closed column does not show.
const wordsBetween = (run, { sent }, isOfCall) => {
  if (sent.leg === "request") return groupOf(run, sent.to)?.servers > 1 ? `${sent.method} to ${nameOf(run, sent.to).split("/").at(-1)}` : sent.method;
  return (isOfCall ? labOf(run).reply?.(sent)?.label : undefined) ?? clipped(sent.says, 18);
};

// `view.open` has the names of the open parties, and the rest of `view` says what is followed.
const groupsDrawnOf = (run, view) => {
  const layout = layoutOf(run, view.open ?? []);
  const { columns, columnOf } = layout;
  const isClosed = (node) => columns[columnOf(node)].isClosed;
  const followed = followedOf(run, view);
  const wanted = new Set([...namedCallsOf(run), ...(followed?.call ? [followed.call] : [])]);
  const calls = new Map([...clientCallsOf(run).values()].flatMap((call) => call.messages.map((message) => [message, call])));
  const isShown = (message) => columnOf(message.sent.from) !== columnOf(message.sent.to)
    && (view.heartbeats || !calls.has(message) || wanted.has(calls.get(message)) || !isClosed(calls.get(message).invoke.node));
  const shown = allMessagesOf(run).filter(isShown);
  const named = new Set([...run.header.story.steps.map((step) => step.event), ...[...wanted].flatMap((call) => call.messages.map(({ sent }) => sent.number))]);
  const kept = view.heartbeats ? { messages: shown, heartbeats: [] } : sorted(run, named, shown, (message) => calls.has(message));
  const messages = kept.messages.map((message) => {
    const isBetween = partyOf(run, message.sent.from) !== partyOf(run, message.sent.to);
    const isFollowed = followed?.call && followed.events.has(message.sent);
    return { ...message, hasWords: isFollowed || wanted.has(calls.get(message)), words: isBetween ? wordsBetween(run, message, calls.has(message)) : undefined };
  });

  const changes = changesOf(run, view);
  const moved = (thing) => ({ ...thing, column: columnOf(thing.column) });
  const isApart = ({ column: node }) => columnOf(node) !== undefined && !(groupOf(run, node) && isClosed(node));
  const merged = (things, merge) => [
    ...things.filter((thing) => groupOf(run, thing.column) && isApart(thing)).map(moved),
    ...columns.flatMap((column, at) => (column.isClosed && column.party.group ? merge(at, column, things.filter((thing) => column.nodes.includes(thing.column))) : [])),
  ];
  const ofCalls = callBarsOf(run, layout, wanted);
  const marks = [
    ...changes.marks.map((mark) => moved(isApart(mark) ? mark : { ...mark, term: null, isWide: true, labels: closedWords(run, mark) })).filter(({ labels }) => labels),
    ...outsideCrashes(run, columnOf),
    ...narratedMarks(run, (event) => columnOf(serverOf(event, run.columns))),
    ...ofCalls.marks,
  ].sort((a, b) => a.event.number - b.event.number);
  const cuts = merged(changes.cuts, closedCuts).filter(({ from, to }) => to?.at !== from.at);
  return {
    ...layout, marks, cuts, messages, followed,
    bars: [...merged(changes.bars, (...given) => closedBars(run, ...given)), ...ofCalls.bars],
    notes: changes.notes.filter(isApart).map(moved),
    beats: counted(run, kept.heartbeats, marks, messages, cuts).map(moved),
    isolated: changes.cuts,
    clients: [],
    laneOf: () => undefined,
  };
};

// True if the picture shows an event only while the event's group is open.
const isInside = (run, drawn, event) => {
  const isDrawn = drawn.marks.some(({ changes }) => changes.includes(event)) || messageAt(run, drawn.messages, event);
  return Boolean(partyAt(run, event)?.group) && !isDrawn && event.kind !== "violation";
};
