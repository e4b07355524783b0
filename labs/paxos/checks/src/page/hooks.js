// @ts-check
// Adds the ballots of Paxos to the page of a run. `tests/tools/page/src/scripts/lab_hooks.js` describes the hooks.

/** @type {(event: RunEvent) => string[]} */
const labelsOf = (event) => {
  const { action, ballot, state, version } = event;
  const short = `${action === "choose" ? "accept" : action}s ${ballot}`;
  if (action === "refuse") return [`refuses ${state === undefined ? "Prepare" : "Accept"} ${ballot}`, short];
  if (state === undefined) return [short];
  return [`${short}: ${valueOf(event)} v${version}${action === "choose" ? ", chosen" : ""}`, short];
};

extendPage((run) => {
  const ballots = run.events.filter(({ kind, action, proposer }) => kind === "ballot" && action && proposer >= 0);
  if (ballots.length === 0) return undefined;
  const acceptorCount = groupOf(run, 0).servers;
  const uses = ballots.map(({ key }) => key);
  const keys = [...new Set(uses)];
  const lastUsed = [...new Set(uses.toReversed())].slice(0, Math.ceil(COLUMNS_MAX / acceptorCount));
  const shown = keys.filter((key) => lastUsed.includes(key));
  const notice = { look: "sentence", words: `Showing the ${shown.length} most recently used of ${keys.length} keys.` };
  return {
    style: STYLE,
    legend: shown.length < keys.length ? [[notice], ...LEGEND] : LEGEND,
    labels: (event) => (event.kind === "ballot" ? labelsOf(event) : undefined),
    things: { noun: "ballot", all: ballotsOf(run, ballots) },
    chart: chartOf(run, shown.map((key) => historyOf(ballots, key, acceptorCount))),
  };
});
