// @ts-check
// Gives each task its life, so that a reader can follow it. The record does not show when or why the coordinator
// hands a task out, so attempts have no numbers. A life says what had become of the previous caller's attempt by then.

/** @type {(job: RunEvent, phase: string, number: number) => string} */
const taskName = (job, phase, number) => (phase === "map" ? `map of ${job.inputs[number]}` : `reduce of partition ${number}`);

/** @type {(attempt: Attempt, event: RunEvent) => string} */
const stateOfAttempt = (attempt, event) => {
  if (covers(attempt, event)) return attempt.pauses.some((pause) => covers(pause, event)) ? "is paused" : "is still running";
  return attempt.isKilled ? "was killed" : "has ended";
};

/** @type {(run: Run, job: RunEvent) => Thing[]} */
const tasksOf = (run, job) => {
  /** @type {Map<string, Attempt[]>} */
  const tasks = grouped(attemptsOf(run), (/** @type {Attempt} */ { from }) => taskName(job, from.function, from.task));
  return [...tasks].map(([name, attempts]) => {
    const lines = attempts.flatMap(({ from, events }, index) => {
      const earlier = attempts[index - 1];
      const since = earlier && `, ${momentOf(run, from.at - earlier.from.at, 3)} s after ${nameOf(run, earlier.from.node)}, whose attempt ${stateOfAttempt(earlier, from)}`;
      const first = { event: from, text: `${nameOf(run, from.node)} calls ${from.function}${since ?? ""}`, isStrong: true };
      return [first, ...events.map((event) => ({ event }))];
    });
    return { title: `The ${name}`, lines: lines.sort((one, other) => one.event.number - other.event.number) };
  });
};
