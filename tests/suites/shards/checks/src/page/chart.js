// The chart of the groups that hold each shard: its strips, its head, and its small form in the overview.

const STRIP = 18;
// The distance at which a strip repeats the name of its group.
const OWNERS_APART = 170;

const tintOf = (group) => `var(--g${Number(/\d+$/.exec(group)?.[0] ?? 0) % 9})`;

// A strip for each period, and a sign for each step, configuration and owner's name.
const chartLayers = (run, axis, followed) => {
  const { count, periods, steps, configurations } = shardsOf(run);
  const left = axis.left + 8;
  const leftOf = (shard) => left + shard * STRIP;
  const [strips, signs] = [[], []];
  const lines = configurations.map(axis.heightOf);
  for (const period of periods.flat()) {
    const { shard, holders } = period;
    const [from, to] = [axis.heightOf(period.from), period.to ? axis.heightOf(period.to) : axis.end];
    const shared = { about: aboutPeriod(run, period), isFollowed: shard === followed?.shard };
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
      const drawName = (add) => {
        if (holders.some(({ isFrozen }) => isFrozen)) add("rect", { x: leftOf(shard), y: y - 6, width: STRIP - 2, height: 14, fill: tintOf(owner) });
        add("text", { class: "owner", style: `stroke:${tintOf(owner)}`, x: leftOf(shard) + STRIP / 2 - 1, y: y + 4 }, owner);
      };
      signs.push({ ...shared, from: y, to: y, draw: drawName });
    }
  }
  for (const event of steps) {
    const [x, y] = [leftOf(event.shard), axis.heightOf(event)];
    const draw = (add, { xOf }) => {
      add("path", { class: "leader-line", d: `M${x + STRIP} ${y}H${xOf(event.node)}` });
      add("rect", { class: `shard-step ${event.turn}`, x: x + 0.5, y: y - 7.5, width: 15, height: 15, rx: event.turn === "first" ? 2 : 7.5 });
      add("text", { class: `letter ${event.turn}`, x: x + 8, y: y + 4 }, event.turn === "outdated" ? `${event.step[0]}!` : event.step[0]);
      if (event.turn === "refused") add("path", { class: "struck", d: `M${x + 1} ${y + 7}l14 -14` });
    };
    signs.push({ event, from: y, to: y, draw, isFollowed: followed?.steps.includes(event) });
  }
  for (const event of configurations) {
    const y = axis.heightOf(event);
    const draw = (add) => {
      add("path", { class: "configuration", d: `M${left} ${y}h${count * STRIP - 2}` });
      add("text", { class: "configuration", x: left + (count * STRIP) / 2, y: y + 4 }, `configuration ${event.configuration}`);
    };
    signs.push({ event, from: y, to: y, draw, isFollowed: true });
  }
  return { strips, signs };
};

// Each shard with its group, and the current configuration.
const chartHead = (run, { number }) => {
  const shards = shardsOf(run);
  const row = html("div", "owners");
  for (let shard = 0; shard < shards.count; shard += 1) {
    const period = shards.periodAt(shard, number);
    const holder = period && ownerIn(period);
    const owner = html("i", holder?.isFrozen ? "frozen" : "", holder?.group ?? "\u2013");
    if (holder) owner.style.backgroundColor = tintOf(holder.group);
    const slot = html("span", "", `${shard}`);
    slot.title = period ? aboutPeriod(run, period) : "";
    slot.append(owner);
    row.append(slot);
  }
  const configuration = shards.configurationAt(number);
  return [row, html("div", "values", configuration === undefined ? "no configuration yet" : `configuration ${configuration} is current`)];
};

// The owners of the shards in the whole run.
const chartOverview = (run, { width, yOf: y, end }) => {
  const { count, periods, configurations } = shardsOf(run);
  const strip = (width - 8) / count;
  const strips = periods.flat().map(({ shard, from, to, holders }) => {
    const owner = holders.find(({ isFrozen }) => !isFrozen);
    return svg("rect", { x: 4 + shard * strip, y: y(from.at), width: strip - 0.5, height: y(to?.at ?? end) - y(from.at), fill: owner ? tintOf(owner.group) : "var(--ink)" });
  });
  return [...strips, svg("path", { class: "configuration", d: configurations.map(({ at }) => `M0 ${y(at)}h${width}`).join("") })];
};
