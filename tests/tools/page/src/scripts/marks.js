// What is drawn of a run: each server's bars, marks with words, and messages. Those of a leader that changed nothing
// are only counted, unless a scenario has dropped, delayed or duplicated them.
// `tests/tools/story/src/diagram_labels.rs` writes the words of the marks, and says who is isolated.

const CHANGES = new Set(["crash", "restart", "pause", "resume", "boot", "term", "role", "vote", "truncate", "append", "snapshot", "commit", "installed", "members", "values"]);

const span = (from, count) => (count === 1 ? `${from}` : `${from}\u2013${from + count - 1}`);

// The deliveries that changed a state or ended a call: from each change back along its causes, within the thread.
const LED_TO = new Set([...CHANGES, "progress", "result"]);

const effective = (run) => {
  const led = new Set();
  const seen = new Set();
  for (const event of run.events) {
    if (!LED_TO.has(event.kind)) continue;
    let from = event;
    while (from && from.kind !== "deliver" && from.thread === event.thread && !seen.has(from)) {
      seen.add(from);
      from = run.eventOf(from.causes.at(-1));
    }
    if (from?.kind === "deliver") led.add(from.number);
  }
  return led;
};

// The messages between these nodes: those of servers, and of the clients that are drawn.
const messagesOf = (run, clients = new Map()) => {
  const messages = new Map();
  const sentBy = (event) => {
    for (const cause of event.causes) {
      const before = run.eventOf(cause);
      if (before?.kind === "send") return before;
      // What is lost after its arrival was a request whose server has crashed.
      if (before?.kind === "duplicate" || before?.kind === "deliver") return sentBy(before);
    }
    return undefined;
  };
  // For each link, the number of the last message sent of those that have arrived.
  const newest = new Map();
  const arrives = ({ sent, arrived }, event) => {
    const link = `${sent.from} ${sent.to}`;
    if (newest.get(link) > sent.number) event.overtaken = true;
    else newest.set(link, sent.number);
    arrived.push(event);
  };
  const isDrawn = (node) => node < run.columns || clients.has(node);
  for (const event of run.events) {
    if (event.kind === "send" && isDrawn(event.from) && isDrawn(event.to)) {
      messages.set(event.number, { sent: event, arrived: [], losses: [] });
    } else if (event.kind === "deliver" || event.kind === "loss") {
      const message = messages.get(sentBy(event)?.number);
      if (message && event.kind === "deliver") arrives(message, event);
      else if (message) message.losses.push(event);
    }
  }
  return [...messages.values()];
};

// A server's round of requests ends with a pause of this many microseconds.
const ROUND_PAUSE = 1000;

const roundsOf = (messages) => {
  const rounds = [];
  const latest = new Map();
  for (const message of messages.filter(({ sent }) => sent.leg === "request")) {
    const { from, at } = message.sent;
    if (!latest.has(from) || at - latest.get(from).at(-1).sent.at >= ROUND_PAUSE) {
      rounds.push([]);
      latest.set(from, rounds.at(-1));
    }
    latest.get(from).push(message);
  }
  return rounds;
};

// Of the messages, those to draw, and the heartbeats that are only counted.
const sorted = (run, named, all, ofClient) => {
  const led = effective(run);
  const matters = (message) => message.sent.diverted || message.sent.is_repetition || [message.sent, ...message.arrived].some((event) => led.has(event.number) || named.has(event.number));
  const callOf = (message) => `${message.sent.call} ${Math.min(message.sent.from, message.sent.to)}`;
  const calls = new Set(all.filter(matters).map(callOf));
  const isRequest = ({ sent }) => sent.method === "AppendEntries" && sent.leg === "request";
  // A client asks one server after the other until one accepts its call.
  const idle = new Set(all.filter((message) => (isRequest(message) || ofClient(message)) && !calls.has(callOf(message))).map(callOf));
  // A round is drawn completely or not at all. Otherwise, the count of its heartbeats would stand beside its other arrows.
  for (const round of roundsOf(all)) {
    if (round.some((message) => !idle.has(callOf(message)))) round.filter(isRequest).forEach((message) => idle.delete(callOf(message)));
  }
  return {
    messages: all.filter((message) => !idle.has(callOf(message))),
    heartbeats: all.filter((message) => idle.has(callOf(message)) && isRequest(message)),
  };
};

// The longest order that explains the calls of a failed run: the place of each call, by its number.
const orderOf = (run) => new Map(run.events.find((event) => event.kind === "order" && event.calls)?.calls.map((call, at) => [call, at + 1]));

// The number of each client that runs a part of the protocol, by its node: a lab narrates its events, or it calls servers
// that are not Raft's.
const activeClientsOf = once((run) => new Map(run.events.flatMap(({ narration, node, kind, to }) => {
  const isActive = narration || (kind === "send" && groupOf(run, to)?.is_raft === false);
  const name = isActive && node !== null && node >= run.columns && /^C(\d+)$/.exec(nameOf(run, node));
  return name ? [[node, Number(name[1])]] : [];
})));

// These clients, and those that the story or the evidence names, have columns of their own. The others share the last
// column, in which each has a lane.
const CLIENTS_MAX = 12;
const LANES_WIDTH_MAX = 48;

const callsOf = (run, named) => {
  const invokes = new Map(run.events.filter((event) => event.kind === "invoke").map((event) => [event.number, event]));
  const clientOf = (event) => (event?.kind === "result" ? invokes.get(event.invoke) : event)?.client;
  // A history alone has nothing else to show.
  const about = run.columns > 0 ? [...named, ...(run.header.evidence ?? [])].map((number) => run.eventOf(number)) : run.events;
  const wanted = [...about.map(clientOf), ...activeClientsOf(run).values()];
  const everyone = [...new Set([...wanted, ...[...invokes.values()].map(clientOf)].filter((client) => client !== undefined))];
  const own = everyone.filter((client) => wanted.includes(client)).slice(0, CLIENTS_MAX);
  const clients = (everyone.length === own.length + 1 ? everyone : own).sort((a, b) => a - b);
  const sharing = everyone.filter((client) => !clients.includes(client)).sort((a, b) => a - b);
  const laneWidth = Math.min(8, LANES_WIDTH_MAX / sharing.length);
  const lanes = new Map();
  const [bars, marks] = [[], []];
  const open = new Map();
  const columnOf = (event) => run.columns + (clients.includes(clientOf(event)) ? clients.indexOf(clientOf(event)) : clients.length);
  const nodes = new Map();
  for (const [node, client] of activeClientsOf(run)) {
    if (clients.includes(client)) nodes.set(node, run.columns + clients.indexOf(client));
  }
  const narrated = new Set(run.events.filter(({ narration }) => narration).map(({ node }) => node));
  const places = orderOf(run);
  for (const event of run.events) {
    if ((event.kind !== "invoke" && event.kind !== "result") || clientOf(event) === undefined) continue;
    const column = columnOf(event);
    const lane = sharing.includes(clientOf(event)) ? sharing.indexOf(clientOf(event)) * laneWidth : undefined;
    if (event.node !== null && event.node >= run.columns) {
      nodes.set(event.node, column);
      lanes.set(event.node, lane);
    }
    if (event.kind === "invoke") {
      open.set(event.number, { column, lane, look: "call", term: 0, from: event, to: null, event });
      bars.push(open.get(event.number));
    } else if (open.has(event.invoke)) open.get(event.invoke).to = event;
    const order = event.order ?? (event.kind === "invoke" ? places.get(event.call) : undefined);
    const place = order ? `#${order} ` : "";
    const who = lane === undefined ? "" : `${clientNameOf(run, invokes.get(event.invoke) ?? event)} `;
    const labels = [place + who + (event.what ?? event.outcome)];
    marks.push({ column, lane, indent: lane === undefined ? 0 : (sharing.length - 1) * laneWidth - 10, event, changes: [event], labels, term: null, isWide: narrated.has(event.node) });
  }
  return { clients, sharing, nodes, lanes, bars, marks };
};

const STALL_WORDS = new Map([["stall", "stalls"], ["stall_end", "continues"]]);

// The shortest labels in a record are for columns of any width. These say nothing on their own, or something else.
const CRYPTIC_LABEL = /^([\d\u2013]+|for \S+|(leads|sees) \d+|ends)$/;

// The labels of a mark that a reader can understand. Without its restart, a crash would say that the server is down.
const clearLabels = ([whole, ...shorter]) => [whole, ...shorter.filter((label) => !CRYPTIC_LABEL.test(label) && label.includes("restarts") === whole.includes("restarts"))];

// The marks, bars, notes and cuts of all servers. The `column` of each is its node.
const changesOf = (run, view) => {
  const servers = run.columns;
  const notes = [];
  const marks = [];
  const bars = [];
  const cuts = [];
  const open = Array(servers).fill(null);
  const isolatedSince = new Map();
  const fold = new Fold(servers);
  const lastMarks = new Map();

  const bar = (server, event) => {
    const life = fold.lives[server];
    const look = fold.down[server] ? "down" : fold.paused[server] ? "paused" : (life?.role ?? "follower");
    const last = open[server];
    const term = life?.term ?? 0;
    if (last && last.look === look && last.term === term) return;
    // One critical section may change both the term and the role.
    if (last?.from.at === event.at) return void Object.assign(last, { look, term });
    if (last) last.to = event;
    open[server] = { column: server, look, term, from: event, to: null };
    bars.push(open[server]);
  };

  for (const event of run.events) {
    const server = serverOf(event, servers);
    fold.step(event);
    if (server !== undefined && CHANGES.has(event.kind)) bar(server, lastMarks.get(server)?.event.at === event.at ? lastMarks.get(server).event : event);
    if (event.labels?.length > 0) {
      marks.push({ column: server, event, changes: [], labels: clearLabels(event.labels), term: null });
      if (event.kind === "warning") marks.at(-1).changes.push(event);
      else lastMarks.set(server, marks.at(-1));
    }
    const mark = CHANGES.has(event.kind) && (event.labels || event.joins) && !event.narration && lastMarks.get(server);
    if (mark) mark.changes.push(event);
    if (mark && event.kind === "append") mark.term ??= event.terms.at(-1);
    if (event.kind === "note" && event.text && server !== undefined) {
      (view.notes ? marks : notes).push({ column: server, event, changes: [event], labels: [event.text], term: null });
    }
    if (STALL_WORDS.has(event.kind) && !event.narration && server !== undefined) {
      const word = STALL_WORDS.get(event.kind);
      marks.push({ column: server, event, changes: [event], labels: [`${event.thread} ${word}`, `a thread ${word}`, word], term: null });
    }
    if (event.isolated) {
      const now = new Set(event.isolated);
      const { first } = groupOf(run, event.from ?? server) ?? {};
      for (const [cut, since] of isolatedSince) if (!now.has(cut) && groupOf(run, cut)?.first === first) {
        cuts.push({ column: cut, from: since, to: event });
        isolatedSince.delete(cut);
      }
      for (const cut of now) if (!isolatedSince.has(cut)) isolatedSince.set(cut, event);
    }
  }
  for (const [column, since] of isolatedSince) cuts.push({ column, from: since, to: null });
  return { marks, bars, notes, cuts };
};

// The marks of the events that have their own sentences. Their words may cross columns.
const narratedMarks = (run, columnAt) => run.events.filter(({ narration }) => narration).map((event) => {
  const sentence = `${event.narration}`;
  const [subject, ...predicate] = sentence.split(" ");
  // A short form leaves out the name that is above its column.
  const labels = labOf(run).labels?.(event) ?? [sentence, ...(subject === nodeOf(run, event) ? [predicate.join(" ")] : [])];
  return { column: columnAt(event) ?? 0, event, changes: [event], labels, term: null, isWide: true };
});

// `view` may ask for all heartbeats, and for the text of each note. Otherwise a note is a small mark without words.
const drawnOf = (run, view = {}) => {
  if (run.hasNamedGroups) return groupsDrawnOf(run, view);
  const named = new Set(run.header.story.steps.map((step) => step.event));
  const calls = callsOf(run, named);
  const ofClient = ({ sent }) => [sent.from, sent.to].some((node) => calls.nodes.has(node) && !activeClientsOf(run).has(node));
  const between = messagesOf(run, calls.nodes);
  const followed = followedOf(run, view);
  const wanted = new Set([...named, ...[...followed?.events ?? []].map(({ number }) => number)]);
  const { messages, heartbeats } = view.heartbeats ? { messages: between, heartbeats: [] } : sorted(run, wanted, between, ofClient);
  const { marks, bars, notes, cuts } = changesOf(run, view);
  const all = marks.concat(calls.marks, narratedMarks(run, (event) => serverOf(event, run.columns) ?? calls.nodes.get(event.node)));
  return {
    marks: all.toSorted((a, b) => a.event.number - b.event.number),
    bars: bars.concat(calls.bars),
    cuts: cuts.filter((cut) => cut.to?.at !== cut.from.at),
    messages,
    notes,
    followed,
    beats: counted(run, heartbeats, all, messages, cuts),
    clients: calls.clients,
    sharing: calls.sharing,
    columnOf: (node) => calls.nodes.get(node) ?? (node < run.columns ? node : undefined),
    laneOf: (node) => calls.lanes.get(node),
  };
};

// Heartbeats of one leader with nothing that is drawn in between, as one line of text.
const counted = (run, heartbeats, marks, messages, cuts) => {
  const drawn = [...marks.map((mark) => mark.event.number), ...messages.flatMap(({ sent, arrived }) => [sent.number, ...arrived.map((event) => event.number)])];
  for (const { from, to } of cuts) drawn.push(from.number, (to ?? from).number);
  drawn.sort((a, b) => a - b);
  const before = (number) => {
    let [low, high] = [0, drawn.length];
    while (low < high) {
      const middle = (low + high) >> 1;
      if (drawn[middle] < number) low = middle + 1;
      else high = middle;
    }
    return low;
  };
  const groups = new Map();
  for (const message of heartbeats) {
    const { sent, arrived, losses } = message;
    const key = `${sent.from} ${before(sent.number)}`;
    if (!groups.has(key)) groups.set(key, { column: sent.from, event: sent, count: 0, lost: 0, messages: [], what: "heartbeat" });
    const group = groups.get(key);
    group.count += 1;
    group.messages.push(message);
    if ((sent.terms ?? []).length > 0) group.what = "message";
    if (arrived.length > 0 || losses.length === 0) continue;
    group.firstLost ??= sent;
    group.lost += 1;
  }
  return [...groups.values()].map((group) => {
    const { count, lost, what } = group;
    const all = `${count} ${what}${count === 1 ? "" : "s"}`;
    if (lost === 0) return { ...group, labels: [`${all} hidden`, `${count} hidden`] };
    // The inspector says who has missed them.
    return { ...group, labels: [lost === count ? `${all} lost` : `${lost} of ${all} lost`, `${lost} of ${count} lost`] };
  });
};
