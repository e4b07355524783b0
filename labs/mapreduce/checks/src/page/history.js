// @ts-check
// Derives the attempts and the states of the files from the events. The tests see only calls and file operations, so
// nothing here knows what the coordinator believes.

/**
 * @typedef {{ from: RunEvent, to?: RunEvent }} Span Without `to`, it lasts until the run ends.
 * @typedef {Span & { lane: number, pauses: Span[], isKilled: boolean, events: RunEvent[] }} Attempt One worker's calls
 *   for one task, and the writes that follow them. Attempts that overlap have different lanes. `events` has what
 *   happens to the attempt after it begins, without the single calls of reduce.
 * @typedef {{ state: "given" | "missing" | "empty" | "emptied" | "half written" | "written", size: number }} Contents
 * @typedef {Span & Contents & { name: string, inode?: number }} FilePeriod
 */

/** @type {(span: Span, event: RunEvent) => boolean} */
const covers = ({ from, to }, { number }) => from.number <= number && number < (to?.number ?? Infinity);

/** @type {(one: RunEvent, other: RunEvent) => boolean} */
const isSameTask = (one, other) => one.function === other.function && one.task === other.task;

/**
 * True if the event shows that the attempt's worker has turned to something else.
 * @type {(attempt: Attempt, event: RunEvent) => boolean}
 */
const isOver = ({ from, to }, event) => {
  if (event.kind === "task") return event.function === "map" || !isSameTask(from, event);
  const asksOrReads = event.kind === "send" || event.operation === "read" || event.operation === "list";
  return to !== undefined && event.thread === from.thread && asksOrReads;
};

/** @type {(run: Run) => Attempt[]} */
const attemptsOf = (run) => {
  /** @type {Attempt[]} */
  const attempts = [];
  /** @type {Map<number, Attempt>} */
  const open = new Map();
  for (const event of run.events) {
    const node = event.target ?? event.node;
    const attempt = open.get(node);
    if (!attempt || isOver(attempt, event)) {
      if (attempt) attempt.to ??= event;
      open.delete(node);
      if (event.kind !== "task") continue;
      const taken = [...open.values()].filter(({ from }) => isSameTask(from, event)).map(({ lane }) => lane);
      const begun = { from: event, lane: 0, pauses: [], isKilled: false, events: [] };
      while (taken.includes(begun.lane)) begun.lane += 1;
      attempts.push(begun);
      open.set(node, begun);
    } else if (event.kind === "task" || event.kind === "pause") {
      attempt.to = undefined;
      if (event.kind !== "pause") continue;
      attempt.pauses.push({ from: event });
      attempt.events.push(event);
    } else if (["task_end", "file", "resume", "crash"].includes(event.kind)) {
      attempt.to = event;
      if (event.function !== "reduce") attempt.events.push(event);
      for (const pause of attempt.pauses) pause.to ??= event;
      if (event.kind !== "crash") continue;
      // A worker that has returned crashes its own node, without a fault.
      attempt.isKilled = event.node !== node || run.eventOf(event.causes[0])?.kind === "fault_of_worker";
      open.delete(node);
    }
  }
  return attempts;
};

/**
 * The periods in which a name has the same contents, in the order of their beginnings.
 * @type {(run: Run, job: RunEvent) => FilePeriod[]}
 */
const filePeriodsOf = (run, job) => {
  /** @type {FilePeriod[]} */
  const periods = [];
  /** @type {Map<string, FilePeriod>} */
  const latest = new Map();
  /** @type {(name: string, state: Contents["state"], from: RunEvent) => void} */
  const begin = (name, state, from) => {
    const before = latest.get(name);
    if (before) before.to = from;
    const { size = 0, inode } = state === "missing" ? /** @type {Partial<RunEvent>} */ ({}) : from;
    const dropsBytes = state !== "missing" && size === 0 && Boolean(before?.size);
    const period = { name, from, size, inode, state: dropsBytes ? "emptied" : state };
    periods.push(period);
    latest.set(name, period);
  };
  for (const input of job.inputs) begin(input, "given", job);
  for (let task = 0; task < job.reduces; task += 1) begin(`out-${task}`, "missing", job);
  for (const event of run.events.filter(({ kind, inode }) => kind === "file" && inode !== undefined)) {
    const { operation, name } = event;
    if (operation === "create" || operation === "half") {
      begin(name, operation === "create" ? "empty" : "half written", event);
    } else if (operation === "append") {
      // The second half goes to the same file, which may have been renamed or replaced since the first half.
      const file = [...latest.values()].find(({ inode }) => inode === event.inode);
      if (file) begin(file.name, "written", event);
    } else if (operation === "rename" || operation === "remove") {
      const state = latest.get(name)?.state ?? "written";
      begin(name, "missing", event);
      if (operation === "rename") begin(event.to, state, event);
    }
  }
  return periods;
};
