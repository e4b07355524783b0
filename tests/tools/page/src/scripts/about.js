// What is said of a message or a mark: what the network did to it, and which messages led to it.

const nameOf = ({ header }, node) => header.nodes?.[node] ?? (node < header.servers ? `S${node}` : `node ${node}`);

// What a message says, where there is room for it.
const sayingOf = (sent) => sent.label ?? (sent.leg === "request" ? sent.method : "a reply");

const whyLost = {
  cut: "the link is cut", crashed: "a server has crashed", lost: "the network is unreliable", late: "the caller stopped waiting",
};

// Older recordings have only a word for the cause.
const reasonOf = ({ reason, why }) => reason ?? whyLost[why] ?? why;

// A message that takes this many microseconds has waited: an unreliable network alone takes less.
const SLOW = 50000;

// What is unusual about one arrival of a message; empty if nothing is.
const fateOf = ({ sent, arrived }, arrival) => {
  const took = arrival.at - sent.at;
  return [arrival !== arrived[0] && "a copy", took >= SLOW && `waited ${Math.round(took / 1000)} ms`, arrival.overtaken && "overtaken"].filter(Boolean).join(", ");
};

const aboutMessage = (run, message) => {
  const { sent, arrived, losses } = message;
  const contents = [
    sent.term !== undefined && `term ${sent.term}`,
    sent.terms?.length > 0 && `entries ${span(sent.prev + 1, sent.terms.length)}`,
    sent.prev !== undefined && `prev ${sent.prev} of term ${sent.prev_term}, commit ${sent.leader_commit}`,
    sent.last !== undefined && `last entry ${sent.last} of term ${sent.last_term}`,
    (sent.success ?? sent.granted) !== undefined && sayingOf(sent),
    sent.says,
  ];
  const arrives = (event, at) => `${at > 0 ? "a copy " : ""}arrives after ${((event.at - sent.at) / 1000).toFixed(1)} ms${event.overtaken ? ", overtaken by a later message" : ""}`;
  const fates = [...arrived.map(arrives), ...losses.map((loss) => `lost: ${reasonOf(loss)}`)];
  const what = [`${sent.method} ${sent.leg}`, ...contents.filter(Boolean)].join(", ");
  return `${nameOf(run, sent.from)} to ${nameOf(run, sent.to)}: ${what}; ${fates.join("; ") || "still in flight when the run ended"}`;
};

const aboutMark = (run, { event, changes, labels }) => {
  const commands = (changes.find((change) => change.kind === "append")?.digests ?? []).slice(0, 3).map(run.commandOf).filter(Boolean);
  return [
    event.narration ?? labels[0],
    labOf(run).about?.(event),
    event.sentence,
    commands.length > 0 && `commands: ${commands.join(", ")}`,
    event.answered_by !== undefined && `answered by ${nameOf(run, event.answered_by)}${event.entry === undefined ? "" : `, as entry ${event.entry}`}`,
    event.thread && `thread ${event.thread}`,
  ].filter(Boolean).join("; ");
};

// The message that an event sends, delivers, loses or duplicates.
const messageAt = (run, messages, event) => {
  const original = event.kind === "duplicate" ? run.eventOf(event.causes[0]) : event;
  return messages.find(({ sent, arrived, losses }) => sent === original || arrived.includes(event) || losses.includes(event));
};

// The sides are a partition only if all links between them are cut at the time of the event.
const aboutSides = (run, sides, event) => {
  const changes = run.events.filter(({ kind, number }) => (kind === "cut" || kind === "heal") && number <= event.number);
  const lastChange = new Map(changes.map(({ kind, from, to }) => [`${from} ${to}`, kind]));
  const isCutOff = (side) => sides.flat().every((to) => side.includes(to) || side.every((from) => lastChange.get(`${from} ${to}`) === "cut"));
  if (!sides.every(isCutOff)) return "some links are cut";
  return `partition: ${sides.map((side) => side.map((node) => nameOf(run, node)).join(" ")).join(" | ")}`;
};

// One line about an event: its message or mark, and the partition at that time.
const aboutEvent = (run, drawn, event) => {
  const message = messageAt(run, drawn.messages, event);
  const mark = [...drawn.marks, ...drawn.notes].find(({ changes }) => changes.includes(event));
  // The sides of the last partition in each group of servers.
  const last = new Map(run.events.filter((other) => other.groups && other.number <= event.number).map(({ groups }) => [groupOf(run, groups[0]?.[0])?.first, groups]));
  const parts = [...last.values()].filter((sides) => sides.length > 1).map((sides) => aboutSides(run, sides, event));
  const call = callAt(run, event);
  const ofCall = call && `${titleOf(run, call)}${call.isNotable ? `, ${labOf(run).notableCalls.words}` : ""}`;
  return [message ? aboutMessage(run, message) : mark ? aboutMark(run, mark) : ofCall, ...parts].filter(Boolean).join(" \u00b7 ");
};

const CHAIN_MAX = 6;

// The numbers of the last messages that led to an event, its own included.
const chainOf = (run, event) => {
  const sent = new Set();
  for (let from = event; from && sent.size < CHAIN_MAX; from = run.eventOf(from.causes.at(-1))) {
    if (from.kind === "send") sent.add(from.number);
  }
  return sent;
};
