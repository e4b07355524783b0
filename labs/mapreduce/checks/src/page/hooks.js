// @ts-check
// Adds the tasks and the files of MapReduce to the page of a run. `tests/tools/page/src/scripts/lab_hooks.js` describes
// the hooks.

/** @type {(event: RunEvent) => string[] | undefined} */
const labelsOf = (event) => {
  const { kind, operation, name, to, inode, size } = event;
  if (kind === "task") return [`${event.function}(${JSON.stringify(event.subject)})`];
  if (kind === "task_end") return [`${event.function}(${JSON.stringify(event.subject)}) returns`];
  if (kind === "fault_of_worker") return [event.narration, event.narration.replace(/^The (test \w+ \w+).*/s, "$1")];
  if (kind !== "file" || operation === "list") return undefined;
  if (inode === undefined) return [`cannot ${operation} ${name}: missing`, `no ${name}`];
  if (operation === "rename") return [`renames ${name} to ${to}`, `${name} \u2192 ${to}`];
  if (operation === "half") return [`starts appending to ${name}`, `\u00bd append ${name}`];
  if (operation === "append") return [`appends to ${name}, now ${size} bytes`, `append ${name}`];
  if (operation === "create" && / discarding its /.test(event.narration)) return [`empties ${name}`];
  const short = `${operation}s ${name}`;
  return operation === "read" ? [`${short}, ${size} bytes`, short] : [short];
};

extendPage((run) => {
  const job = run.events.find(({ kind, inputs, reduces }) => kind === "job" && Array.isArray(inputs) && reduces > 0);
  if (!job) return undefined;
  return {
    style: STYLE,
    legend: LEGEND,
    labels: labelsOf,
    role: (node) => (groupOf(run, node) ? "coordinator" : "worker"),
    things: { noun: "task", all: tasksOf(run, job) },
    chart: chartOf(run, job),
  };
});
