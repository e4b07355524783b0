// Which groups hold each shard over time, and the words for that. `../watch/mod.rs` describes the events. A step counts
// from the moment at which its group answers, so the chart is a little late.

// Undefined for a run without configurations. A period is the time in which the holders of one shard stay the same.
const shardsOf = once((run) => {
  const configurations = run.events.filter((event) => event.kind === "configuration" && Array.isArray(event.owners));
  if (configurations.length === 0) return undefined;
  const count = configurations[0].owners.length;
  const steps = run.events.filter((event) => event.kind === "shard" && event.shard < count && event.step);
  const periods = Array.from({ length: count }, () => []);
  const begin = (shard, from, holders) => {
    if (periods[shard].length > 0) periods[shard].at(-1).to = from;
    periods[shard].push({ shard, from, to: null, holders });
  };
  // A program with message types of its own has no steps, and only its configurations say where the shards are.
  for (const event of steps.length > 0 ? configurations.slice(0, 1) : configurations) {
    event.owners.slice(0, count).forEach((owner, shard) => {
      if (periods[shard].at(-1)?.holders[0].group !== `g${owner}`) begin(shard, event, [{ group: `g${owner}`, isFrozen: false }]);
    });
  }
  for (const event of steps.filter(({ turn }) => turn === "first")) {
    const others = periods[event.shard].at(-1).holders.filter(({ group }) => group !== event.group);
    begin(event.shard, event, event.step === "Delete" ? others : [...others, { group: event.group, isFrozen: event.step === "Freeze" }]);
  }
  return {
    count, configurations, steps, periods,
    periodAt: (shard, number) => periods[shard]?.findLast(({ from }) => from.number <= number),
    configurationAt: (number) => configurations.findLast((event) => event.number <= number)?.configuration,
  };
});

// The holder that serves the shard, or else the holder at which it is frozen.
const ownerIn = ({ holders }) => holders.find(({ isFrozen }) => !isFrozen) ?? holders[0];

const aboutPeriod = (run, { shard, from, to, holders }) => {
  const states = holders.map(({ group, isFrozen }) => (isFrozen ? `frozen at ${group}` : `served by ${group}`));
  const end = to ? `${momentOf(run, to.at)}\u00a0s (${((to.at - from.at) / 1000).toFixed(1)}\u00a0ms)` : "the end";
  return `shard ${shard} is ${states.join(" and ") || "not held by any group"}, from ${momentOf(run, from.at)}\u00a0s to ${end}`;
};

// The words for a step, in the column of its group.
const stepWords = ({ step, shard, configuration, turn }) => {
  const before = { repeated: "a repeated ", outdated: "accepts the outdated ", refused: "rejects " }[turn] ?? "";
  return [`${before}${step}(shard ${shard}, number ${configuration})`, `${before}${step}(shard ${shard})`, `${before}${step}`];
};

// What is said of a step or a configuration, after its narration.
const aboutChange = (run, event) => {
  const period = event.kind === "shard" && shardsOf(run)?.periodAt(event.shard, event.number);
  if (period) return aboutPeriod(run, period);
  if (event.kind !== "configuration" || !Array.isArray(event.owners)) return undefined;
  return [...grouped(event.owners.keys(), (shard) => event.owners[shard])].map(([owner, shards]) => `g${owner} owns ${shards.join(" ")}`).join(", ");
};
