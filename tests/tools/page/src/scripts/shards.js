// Which groups hold each shard over time, and the chart of that beside the times. `tests/suites/shards/checks/src/watch/mod.rs`
// describes the events. A step counts from the moment at which its group answers, so the chart is a little late.

const CHART_LEFT = GUTTER + 8;
const STRIP = 18;
// The distance at which a strip repeats the name of its group.
const OWNERS_APART = 170;

// Undefined for a run without shards. A period is the time in which the holders of one shard stay the same.
const shardsOf = once((run) => {
  const configurations = run.events.filter((event) => event.kind === "configuration" && Array.isArray(event.owners));
  if (!run.hasNamedGroups || configurations.length === 0) return undefined;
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

const chartWidthOf = (run) => (shardsOf(run) ? shardsOf(run).count * STRIP + 12 : 0);

const tintOf = (group) => `var(--g${Number(/\d+$/.exec(group)?.[0] ?? 0) % 9})`;

// The holder that serves the shard, or else the holder at which it is frozen.
const ownerIn = ({ holders }) => holders.find(({ isFrozen }) => !isFrozen) ?? holders[0];

const aboutPeriod = (run, { shard, from, to, holders }) => {
  const states = holders.map(({ group, isFrozen }) => (isFrozen ? `frozen at ${group}` : `served by ${group}`));
  const end = to ? `${momentOf(run, to.at)}\u00a0s (${((to.at - from.at) / 1000).toFixed(1)}\u00a0ms)` : "the end";
  return `shard ${shard} is ${states.join(" and ") || "at no group"}, from ${momentOf(run, from.at)}\u00a0s to ${end}`;
};

// The words for a step, in the column of its group.
const stepWords = ({ step, shard, configuration, turn }) => {
  const before = { repeated: "a repeated ", outdated: "accepts the outdated ", refused: "refuses the outdated " }[turn] ?? "";
  return [`${before}${step}(shard ${shard}, number ${configuration})`, `${before}${step}(shard ${shard})`, `${before}${step}`];
};

// The two layers of the chart. Each thing in them says from where to where it reaches, and draws itself.
const chartOf = (run, drawn, axis) => {
  const { count = 0, periods = [], steps = [], configurations = [] } = shardsOf(run) ?? {};
  const leftOf = (shard) => CHART_LEFT + shard * STRIP;
  const [strips, signs] = [[], []];
  const lines = configurations.map(axis.heightOf);
  for (const period of periods.flat()) {
    const { shard, holders } = period;
    const [from, to] = [axis.heightOf(period.from), period.to ? axis.heightOf(period.to) : axis.end];
    const shared = { about: aboutPeriod(run, period), isFollowed: shard === drawn.followed?.shard };
    const width = (STRIP - 2) / Math.max(1, holders.length);
    const draw = (add, { hatched }) => holders.forEach(({ group, isFrozen }, at) => {
      const shape = { x: leftOf(shard) + at * width, y: from, width, height: Math.max(1, to - from) };
      add("rect", { ...shape, fill: tintOf(group), class: "held" });
      if (isFrozen) add("rect", { ...shape, fill: hatched("var(--ink)", 1.2), class: "frozen" });
    });
    strips.push({ ...shared, from, to, draw });
    const owner = ownerIn(period)?.group;
    const taken = [...lines, ...steps.filter((step) => step.shard === shard).map(axis.heightOf)];
    // The names stand in rows across all strips, and once more where a period begins.
    for (let y = from + 20; owner && y < to - 4; y = Math.ceil((y + 30) / OWNERS_APART) * OWNERS_APART) {
      if (taken.some((other) => Math.abs(other - y) < 16)) continue;
      signs.push({ ...shared, from: y, to: y, draw: (add) => add("text", { class: "owner", style: `stroke:${tintOf(owner)}`, x: leftOf(shard) + STRIP / 2 - 1, y: y + 4 }, owner) });
    }
  }
  for (const event of steps) {
    const [x, y] = [leftOf(event.shard), axis.heightOf(event)];
    const draw = (add, { columnX }) => {
      add("path", { class: "leader-line", d: `M${x + STRIP} ${y}H${columnX(drawn.columnOf(event.node) ?? 0)}` });
      add("rect", { class: `shard-step ${event.turn}`, x: x + 0.5, y: y - 7.5, width: 15, height: 15, rx: event.turn === "first" ? 2 : 7.5 });
      add("text", { class: `letter ${event.turn}`, x: x + 8, y: y + 4 }, event.turn === "outdated" ? `${event.step[0]}!` : event.step[0]);
      if (event.turn === "refused") add("path", { class: "struck", d: `M${x + 1} ${y + 7}l14 -14` });
    };
    signs.push({ event, from: y, to: y, draw, isFollowed: drawn.followed?.steps.includes(event) });
  }
  for (const event of configurations) {
    const y = axis.heightOf(event);
    const draw = (add) => {
      add("path", { class: "configuration", d: `M${CHART_LEFT} ${y}h${count * STRIP - 2}` });
      add("text", { class: "configuration", x: CHART_LEFT + (count * STRIP) / 2, y: y + 4 }, `configuration ${event.configuration}`);
    };
    signs.push({ event, from: y, to: y, draw, isFollowed: true });
  }
  return { strips, signs };
};
