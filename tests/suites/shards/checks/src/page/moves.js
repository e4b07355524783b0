// The moves of its shard that a client's call meets, and the configurations that it reads.

const HEADINGS = ["while its shard moves", "after its shard has moved"];

// The steps that concern a call: those of each move that was under way during the call, or since the shard has left the
// first group that the call has tried.
const movesOf = (run, { invoke, end, shard, groups }) => {
  const shards = shardsOf(run);
  const all = shards?.steps.filter((step) => step.shard === shard) ?? [];
  const firsts = all.filter(({ turn }) => turn === "first");
  const lastFreeze = (group, before) => firsts.findLast((step) => step.step === "Freeze" && (!group || step.group === group) && step.number < before);
  const isFrozen = shards?.periodAt(shard, invoke.number)?.holders.every((holder) => holder.isFrozen);
  const earlier = [isFrozen && lastFreeze(null, invoke.number), groups.length > 1 && lastFreeze(groups[0], end)].filter(Boolean);
  const since = Math.min(invoke.number, ...earlier.map(({ number }) => number));
  const met = firsts.filter(({ step, number }) => step !== "Delete" && number >= since && number < end);
  const numbers = new Set(met.map(({ configuration }) => configuration));
  const isMeant = (step) => (step.turn === "first" ? numbers.has(step.configuration) : step.number > invoke.number && step.number < end);
  return { steps: all.filter(isMeant), numbers, crosses: met.length > 0, isDuring: Boolean(isFrozen) || met.some(({ number }) => number > invoke.number) };
};

// What the page shows of a call. The chart also reads `shard` and `steps`.
const describeCall = (run, { invoke, end, requests }) => {
  const shard = requests.find((request) => request.shard !== undefined)?.shard;
  const groups = [...new Set(requests.map(({ to }) => groupOf(run, to)).filter((group) => group?.is_raft).map(({ name }) => name))];
  const { steps, numbers, crosses, isDuring } = movesOf(run, { invoke, end, shard, groups });
  const published = shardsOf(run)?.configurations.filter(({ configuration }) => numbers.has(configuration)) ?? [];
  return {
    shard,
    steps,
    topic: shard === undefined ? undefined : `shard ${shard}`,
    events: [...steps, ...published],
    replies: steps.flatMap(({ causes }) => causes),
    heading: crosses ? HEADINGS[isDuring ? 0 : 1] : undefined,
  };
};

// A reply of the store is described by the configuration that was current when the store sent it.
const describeReply = (run, { from, number }) => {
  const configuration = groupOf(run, from)?.is_raft === false ? shardsOf(run)?.configurationAt(number) : undefined;
  if (configuration === undefined) return undefined;
  return { label: `configuration ${configuration}`, line: `reads the store, where configuration ${configuration} is current` };
};
