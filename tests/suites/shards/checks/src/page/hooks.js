// Adds the chart and the words of the sharded store to the page of a run. `tests/tools/page/src/scripts/lab_hooks.js`
// describes the hooks.
// @ts-check

extendPage((run) => {
  const shards = run.hasNamedGroups ? shardsOf(run) : undefined;
  // A run may end before its first configuration, or lack the store. It then has the words, but no chart.
  const hasShards = run.events.some(({ kind, shard }) => shard !== undefined && (kind === "send" || kind === "shard"));
  if (!shards && !(run.hasNamedGroups && hasShards)) return undefined;

  /** @type {LabHooks} */
  const words = {
    labels: (event) => {
      if (event.kind === "configuration" && event.narration) return [event.narration, `makes ${event.configuration} current`];
      return event.kind === "shard" ? stepWords(/** @type {any} */ (event)) : undefined;
    },
    about: (event) => aboutChange(run, event),
    call: (call) => describeCall(run, call),
    reply: (sent) => describeReply(run, /** @type {any} */ (sent)),
  };
  if (!shards) return words;
  return {
    ...words,
    style: STYLE,
    legend: LEGEND,
    tint: (group) => (group.is_raft ? tintOf(group.name) : undefined),
    notableCalls: { words: "across a move", headings: HEADINGS },
    chart: {
      title: "shards",
      width: shards.count * STRIP + 12,
      head: (event) => chartHead(run, event),
      layers: (axis, followed) => chartLayers(run, axis, followed),
      overview: (scale) => chartOverview(run, scale),
    },
  };
});
