// @ts-check
// Follows the record's links from an event back to its causes, and forward to its effects.

/** These kinds of events accompany most others. The chains lead through them, but do not list them. */
const BOOKKEEPING = new Set(["applied", "deadline", "saved", "state", "sync"]);
/** The test's own actions. An adversary may take them in the middle of a server's thread. */
const TEST_ACTIONS = new Set(["check", "clock", "crash", "cut", "heal", "link", "pause", "restart", "resume"]);
/** These kinds of events begin a new chain, whatever their thread has done before. */
const BEGINNINGS = new Set(["call", "invoke", ...TEST_ACTIONS]);
/** If a thread has several of these in a row, they are the iterations of a loop. */
const REPEATED = new Set(["apply", "send"]);
const CAUSES_MAX = 4;
const EFFECTS_MAX = 8;
/** The search for effects visits at most this many events. */
const EFFECT_VISITS_MAX = 200;

/** @type {(run: PageRun) => Map<RunEvent, Message>} */
const messagesByEvent = once((/** @type {PageRun} */ run) => new Map(allMessagesOf(run).flatMap(
  (/** @type {Message} */ message) => [message.sent, ...message.arrived, ...message.losses].map((event) => [event, message]),
)));

/** @type {(run: PageRun) => Map<number, RunEvent[]>} */
const eventsByCall = once((/** @type {PageRun} */ run) => grouped(run.events.filter(({ life }) => life), (/** @type {RunEvent} */ { call }) => call));

/**
 * The message that an event sends, delivers, loses or duplicates.
 * @type {(run: PageRun, event: RunEvent) => Message | undefined}
 */
const messageOf = (run, event) => messagesByEvent(run).get((event.kind === "duplicate" && run.eventOf(event.causes[0])) || event);

/**
 * The record links an event to the previous one of its thread. True if `earlier` is no more than that.
 * @type {(earlier: RunEvent, event: RunEvent) => boolean}
 */
const isIncidental = (earlier, event) => {
  const affected = ["loss", "no_reply"].includes(event.kind) ? [event.from, event.to] : [event.node];
  if (TEST_ACTIONS.has(earlier.kind)) return !affected.includes(earlier.target);
  const isSameThread = earlier.node === event.node && earlier.thread === event.thread;
  return isSameThread && earlier.kind === event.kind && REPEATED.has(event.kind);
};

/**
 * The recorded causes of each event. An incidental one is replaced by its own causes, unless it is the test's.
 * @type {(run: PageRun) => Map<RunEvent, number[]>}
 */
const causeLinks = once((/** @type {PageRun} */ run) => {
  const links = new Map();
  /** @type {RunEvent[]} */
  const commits = [];
  for (const event of run.events) {
    if (event.kind === "commit") commits.push(event);
    // A busy service is not woken for each entry, so the record does not link it to each commit.
    const commit = event.kind === "apply" && commits.findLast(({ server, before, index }) => (
      server === event.node && before < event.index && event.index <= index
    ));
    links.set(event, commit ? [commit.number] : event.causes.flatMap((number) => {
      const earlier = run.eventOf(number);
      if (!earlier || !isIncidental(earlier, event)) return number;
      return earlier.node === null ? [] : links.get(earlier);
    }));
  }
  return links;
});

/** @type {(run: PageRun, event: RunEvent) => number[]} */
const directCauses = (run, event) => (BEGINNINGS.has(event.kind) ? [] : causeLinks(run).get(event) ?? []);

/** @type {(run: PageRun) => Map<number, RunEvent[]>} */
const directEffects = once((/** @type {PageRun} */ run) => {
  /** @type {Map<number, RunEvent[]>} */
  const effects = new Map();
  for (const event of run.events) {
    // A reply is sent by the other side, so its arrival is no effect of the caller's last event.
    for (const cause of event.kind === "deliver" ? [] : directCauses(run, event)) {
      (effects.get(cause) ?? effects.set(cause, []).get(cause))?.push(event);
    }
  }
  return effects;
});

/**
 * True if a chain lists this event. The first change of a mark stands for those that follow immediately.
 * @type {(run: PageRun, event: RunEvent) => boolean}
 */
const isListed = (run, event) => {
  const before = run.eventOf(event.causes.at(-1) ?? 0);
  const isInMark = event.joins && before?.at === event.at && (before.joins || before.labels);
  return !isInMark && !BOOKKEEPING.has(event.kind);
};

/**
 * The events that have led to `event`, the latest first. `isCut` is true if the page lacks the next earlier one.
 * @type {(run: PageRun, event: RunEvent) => { causes: RunEvent[], isCut: boolean }}
 */
const causesOf = (run, event) => {
  const causes = [];
  // An arrival stands for its message, so the chain continues before the sending.
  const originOf = (/** @type {RunEvent} */ other) => messageOf(run, other)?.sent ?? other;
  for (let from = originOf(event); causes.length < CAUSES_MAX;) {
    const number = directCauses(run, from).at(-1);
    if (number === undefined) break;
    const cause = run.eventOf(number);
    if (!cause) return { causes, isCut: true };
    // The changes of one mark happen together, so none of them is the cause of another.
    const isSameMark = event.joins && (cause.joins || cause.labels) && cause.at === event.at;
    // The record chains all that a thread does, but sending a reply causes nothing on the server itself.
    const isOwnReply = cause.kind === "send" && cause.leg === "reply" && cause.call !== from.call;
    if (isListed(run, cause) && !isSameMark && !isOwnReply && !["note", "progress", "violation"].includes(cause.kind)) causes.push(cause);
    from = originOf(cause);
  }
  return { causes, isCut: false };
};

/**
 * The first events that follow from `event`, up to the messages that it leads to. The effects of a message are those
 * of its arrivals.
 * @type {(run: PageRun, event: RunEvent) => RunEvent[]}
 */
const effectsOf = (run, event) => {
  const starts = event.kind === "send" ? messageOf(run, event)?.arrived ?? [] : [event];
  const waiting = new Set(starts.flatMap(({ number }) => directEffects(run).get(number) ?? []));
  const visited = new Set();
  const effects = [];
  while (waiting.size > 0 && effects.length < EFFECTS_MAX && visited.size < EFFECT_VISITS_MAX) {
    const next = [...waiting].reduce((first, other) => (other.number < first.number ? other : first));
    waiting.delete(next);
    visited.add(next);
    if (isListed(run, next)) effects.push(next);
    if (next.kind === "send") continue;
    for (const effect of directEffects(run).get(next.number) ?? []) if (!visited.has(effect)) waiting.add(effect);
  }
  return effects;
};
