// @ts-check
// The inspector's sections about a message, its RPC, and the client's operation that it belongs to.

/** The most links that the inspector has to the messages that the diagram only counts. */
const FOLDED_LINKS_MAX = 12;

/** The numbers of labrpc's stages mean nothing without its README. */
const STAGE = /^stage \d+[:,] /gm;

/**
 * The fields of a message. Raft's have the names of the handouts.
 * @type {(sent: RunEvent) => string[][]}
 */
const messageFields = (sent) => {
  /** @type {(index?: number, term?: number) => string | undefined} */
  const entryId = (index, term) => (index === undefined ? undefined : `entry ${index} of term ${term}`);
  /** @type {number[] | undefined} */
  const terms = sent.terms;
  const runs = [];
  for (let from = 0, to = 1; terms && to <= terms.length; to += 1) {
    if (terms[to] === terms[from]) continue;
    runs.push(`${span(sent.prev + 1 + from, to - from)} of term ${terms[from]}`);
    from = to;
  }
  const fields = {
    term: sent.term,
    candidate: sent.candidate === undefined ? undefined : `S${sent.candidate}`,
    [sent.method === "InstallSnapshot" ? "last_included" : "last"]: entryId(sent.last, sent.last_term),
    prev: entryId(sent.prev, sent.prev_term),
    entries: terms && (runs.join(", ") || "none"),
    leader_commit: sent.leader_commit,
    data: sent.data_bytes === undefined ? undefined : `${sent.data_bytes} bytes`,
    granted: sent.granted,
    success: sent.success,
    retry_at: sent.success ? undefined : sent.retry_at,
    [sent.leg === "request" ? "arguments" : "reply"]: sent.says,
  };
  return Object.entries(fields).filter(([, value]) => value !== undefined).map(([name, value]) => [name, `${value}`]);
};

/** @type {Section} */
const messageSection = ({ run, event, link }) => {
  const message = messageOf(run, event);
  // In a long run, the page may have an arrival without its sending.
  if (!message) return isTransfer(event) ? [pairList(messageFields(event))] : [];
  const { sent, arrived, losses } = message;
  const endings = [...arrived, ...losses];
  const fates = fatesOf(run, message).map((/** @type {string} */ words, /** @type {number} */ at) => {
    const ending = endings[at];
    return htmlWith("p", ending?.kind === "loss" ? "lost" : "", ending && ending !== event ? link({ event: ending.number }, words) : words);
  });
  const sending = sent === event ? [] : [["sent", link({ event: sent.number }, `at ${momentOf(run, sent.at, 6)} s`)]];
  return [!isTransfer(event) && html("h3", "", transferWords(run, sent)), pairList([...messageFields(sent), ...sending, ["fate", ...fates]])];
};

/**
 * The lines of `lab why --call`, from `rpcs/stages.rs`.
 * @type {Section}
 */
const stagesSection = (subject) => {
  const events = (subject.event.life && eventsByCall(subject.run).get(subject.event.call)) ?? [];
  if (events.length === 0) return [];
  const [{ kind, leg, call, conclusion }] = events;
  const isWhole = kind === "send" && leg === "request";
  const lines = events.map((/** @type {RunEvent} */ event) => ({ event, text: event.life.join("\n").replace(STAGE, "") })).filter((/** @type {{ text: string }} */ { text }) => text);
  return [html("h3", "", `Call ${call}`), eventList(subject, lines), html("p", "", isWhole ? conclusion : "This page omits the beginning of the call.")];
};

/**
 * The other messages that the diagram counts in the same line of text, the lost ones first.
 * @type {Section}
 */
const foldedSection = (subject) => {
  const { run, event, drawn } = subject;
  /** @type {{ labels: string[], messages: Message[] } | undefined} */
  const folded = drawn.beats.find((/** @type {{ messages: Message[] }} */ { messages }) => messages.some(({ sent }) => sent === event));
  if (!folded || folded.messages.length < 2) return [];
  const some = folded.messages.toSorted((a, b) => a.arrived.length - b.arrived.length).slice(0, FOLDED_LINKS_MAX);
  const lines = some.map((message) => ({ event: message.sent, text: `to ${nameOf(run, message.sent.to)}: ${fatesOf(run, message).join("; ")}` }));
  return [html("h3", "", folded.labels[0]), eventList(subject, lines), html("p", "values", "Heartbeats (key h) draws all of them.")];
};
