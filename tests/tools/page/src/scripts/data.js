// The run: a header, and its events as objects. `event_packing.rs` says how they are written.

// A moment in seconds. A history without times has lines or events in their place.
const momentOf = ({ header }, at, digits = 4) => (header.clock && header.clock !== "seconds" ? `${header.clock} ${at}` : (at / 1e6).toFixed(digits));

// A function of a run that computes its value only once.
const once = (compute) => {
  const values = new WeakMap();
  return (run) => (values.has(run) ? values : values.set(run, compute(run))).get(run);
};

// A map from each key to the things that have it.
const grouped = (things, keyOf) => {
  const groups = new Map();
  for (const thing of things) {
    const key = keyOf(thing);
    if (groups.has(key)) groups.get(key).push(thing);
    else groups.set(key, [thing]);
  }
  return groups;
};

// The most clients that have a column of their own although they make no calls of the key-value service.
const PLAIN_CLIENTS_MAX = 6;

// The group of a node; undefined for a client. A header without `groups` has one Raft group.
const groupOf = ({ header }, node) => (header.groups ?? [{ first: 0, servers: header.servers, is_raft: true }]).find(({ first, servers }) => node >= first && node < first + servers);

const hasNamedGroups = ({ groups }) => groups?.some(({ name }) => name) ?? false;

// How many of the first nodes have a column: all servers, and the clients whose calls are shown in no other way. With
// named groups all nodes have a column, which they may share (`columns.js`).
const columnsOf = ({ groups, servers, nodes }, events) => {
  if (!groups?.length) return servers;
  if (hasNamedGroups({ groups })) return nodes.length;
  const end = groups.at(-1).first + groups.at(-1).servers;
  return Math.min(nodes.length, events.some((event) => event.kind === "invoke") ? end : end + PLAIN_CLIENTS_MAX);
};

// The numbers of a list that is stored as pairs of a first number and a count.
const fromRuns = (runs, step) => {
  const numbers = [];
  for (let at = 0; at < runs.length; at += 2) {
    for (let offset = 0; offset < runs[at + 1]; offset += 1) numbers.push(runs[at] + offset * step);
  }
  return numbers;
};

const readRun = (packed) => {
  const { strings, digests, columns, fields } = packed;
  const text = (index) => (index === null ? null : strings[index]);
  const valueOf = (name, column, row) => {
    if (column.texts) return text(column.texts[row]);
    if (column.lists) return column.lists[row]?.map(text) ?? null;
    if (!column.runs) return column[row];
    const numbers = column.runs[row] && fromRuns(column.runs[row], column.step);
    return numbers && name === "digests" ? numbers.map((place) => digests[place][0]) : numbers;
  };
  // For each kind, the columns of its fields, and how many rows were taken.
  const tables = new Map(Object.entries(fields).map(([kind, table]) => [kind, { row: 0, columns: Object.entries(table) }]));
  const sentFields = Object.keys(fields.send ?? {});
  const events = [];
  const places = new Map();
  const words = [];
  // By the place of an event, the changes before it that are only replayed (`event_choice.rs`).
  const hidden = [];
  let number = 0;
  let at = 0;
  for (let place = 0; place < columns.kind.length; place += 1) {
    number += columns.number[place];
    at += columns.at[place];
    const kind = text(columns.kind[place]);
    const cause = columns.causes[place];
    const causes = (Array.isArray(cause) ? cause : cause ? [cause] : []).map((before) => number - before);
    const event = { number, at, kind, causes, node: columns.node[place], thread: text(columns.thread[place]) };
    // A message arrives as it was sent, unless the event itself says otherwise.
    const sent = kind === "deliver" ? events[places.get(causes[0])] : undefined;
    if (sent?.kind === "send") for (const name of sentFields) if (sent[name] !== undefined) event[name] = sent[name];
    const table = tables.get(kind);
    if (table) {
      const { row } = table;
      table.row += 1;
      for (const [name, column] of table.columns) {
        const value = valueOf(name, column, row);
        if (value !== null) event[name] = value;
      }
    }
    if (columns.hidden[place]) {
      (hidden[events.length] ??= []).push(event);
      continue;
    }
    places.set(number, events.length);
    events.push(event);
    words.push(text(columns.words[place]));
  }
  const commands = new Map(digests);
  const { header } = packed;
  // A full record drops its oldest changes of logs, commit indexes and disks. It has all that follow its first `state` event.
  const isState = (event) => event.kind === "state";
  const firstStates = header.dropped > 0 ? [events.find(isState), hidden.flat().find(isState)] : [{ number: 0 }];
  return {
    header, events, hasNamedGroups: hasNamedGroups(header), columns: columnsOf(header, events), hasEntries: digests.length > 0,
    partialUntil: Math.min(...firstStates.map((event) => event?.number ?? Infinity)),
    commandOf: (digest) => commands.get(digest) ?? undefined,
    eventOf: (wanted) => events[places.get(wanted)],
    placeOf: (wanted) => places.get(wanted),
    wordsOf: (event) => words[places.get(event.number)],
    hiddenBefore: (place) => hidden[place] ?? [],
  };
};
