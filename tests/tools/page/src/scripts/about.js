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

const contentsOf = (sent) => [
  sent.term !== undefined && `term ${sent.term}`,
  sent.terms?.length > 0 && `entries ${span(sent.prev + 1, sent.terms.length)}`,
  sent.prev !== undefined && `prev ${sent.prev} of term ${sent.prev_term}, commit ${sent.leader_commit}`,
  sent.last !== undefined && `last entry ${sent.last} of term ${sent.last_term}`,
  (sent.success ?? sent.granted) !== undefined && sayingOf(sent),
  sent.says,
].filter(Boolean);

// The words for each arrival and each loss of a message, in that order.
const fatesOf = (run, { sent, arrived, losses }) => {
  const arrives = (event, at) => `${at > 0 ? "a copy " : ""}arrives after ${((event.at - sent.at) / 1000).toFixed(event.at - sent.at < 100 ? 3 : 1)} ms${event.overtaken ? ", overtaken by a later message" : ""}`;
  const fates = [...arrived.map(arrives), ...losses.map((loss) => `${loss.leg === sent.leg ? "lost" : "not answered"}: ${reasonOf(loss)}`)];
  const isKnown = sent.number >= Math.max(run.header.whole_from ?? 0, run.partialUntil);
  return fates.length > 0 ? fates : [isKnown ? "still in flight when the run ended" : "not on this page"];
};

const aboutMessage = (run, message) => {
  const { sent } = message;
  const what = [`${sent.method} ${sent.leg}`, ...contentsOf(sent)].join(", ");
  return `${nameOf(run, sent.from)} to ${nameOf(run, sent.to)}: ${what}; ${fatesOf(run, message).join("; ")}`;
};

// The message that an event sends, delivers, loses or duplicates.
const messageAt = (run, messages, event) => {
  const original = event.kind === "duplicate" ? run.eventOf(event.causes[0]) : event;
  return messages.find(({ sent, arrived, losses }) => sent === original || arrived.includes(event) || losses.includes(event));
};

const linkChangesOf = once((run) => run.events.filter(({ kind }) => ["cut", "heal", "link"].includes(kind)));

// The sides are a partition only if all links between them are cut at the time of the event.
const aboutSides = (run, sides, event) => {
  const changes = linkChangesOf(run).filter(({ kind, number }) => (kind === "cut" || kind === "heal") && number <= event.number);
  const lastChange = new Map(changes.map(({ kind, from, to }) => [`${from} ${to}`, kind]));
  const isCutOff = (side) => sides.flat().every((to) => side.includes(to) || side.every((from) => lastChange.get(`${from} ${to}`) === "cut"));
  if (!sides.every(isCutOff)) return "some links are cut";
  return `partition: ${sides.map((side) => side.map((node) => nameOf(run, node)).join(" ")).join(" | ")}`;
};

// The words for the last partition in each group of servers, at the time of an event.
const partitionsAt = (run, event) => {
  const last = new Map(linkChangesOf(run).filter((other) => other.groups && other.number <= event.number).map(({ groups }) => [groupOf(run, groups[0]?.[0])?.first, groups]));
  return [...last.values()].filter((sides) => sides.length > 1).map((sides) => aboutSides(run, sides, event));
};

// One line about the event under the pointer.
const aboutEvent = (run, event) => {
  const message = messageOf(run, event);
  return message ? aboutMessage(run, message) : [markWords(run, event), labOf(run).about?.(event), event.sentence].filter(Boolean).join("; ");
};

const CHAIN_MAX = 6;

// The numbers of the last messages that led to an event, its own included.
const chainOf = (run, event) => {
  const sent = new Set();
  for (let from = event; from && sent.size < CHAIN_MAX; from = run.eventOf(directCauses(run, from).at(-1))) {
    if (from.kind === "send") sent.add(from.number);
  }
  return sent;
};
