// Where each event stands: true order, and squeezed distance.

const MARKS_APART = 21;
const MESSAGE_FALLS = 13;
// The distance between the middle of a label and the ends of the arrows beside it.
const LABEL_CLEARS = 10;

// The distance of two events that are `gap` microseconds apart.
const squeezed = (gap) => (gap < 3 ? 1 : gap > 30000 ? 34 : Math.min(22, 1 + 3 * Math.log2(1 + gap / 150)));

// The column of a step of the story: that of its mark, or else of the node that it concerns.
const pinColumnOf = (drawn, event) => drawn.marks.find(({ changes }) => changes.includes(event))?.column ?? drawn.columnOf(event.target ?? event.server ?? event.node ?? undefined);

// `room`: a short run is stretched to this height.
const STRETCH_MAX = 3.2;

const axisOf = (run, drawn, room, zoom = 1) => {
  const rows = [];
  const row = (event, limits = {}) => rows.push({ event, ...limits });
  drawn.marks.forEach((mark) => row(mark.event, { column: mark.column, ...(mark.isWide && { above: 14, below: 14 }) }));
  drawn.beats.forEach((beat) => row(beat.event, { column: beat.column }));
  drawn.bars.forEach((bar) => row(bar.from));
  // The thin line of a call has no mark at its end.
  drawn.bars.forEach((bar) => bar.slot !== undefined && bar.to && row(bar.to));
  drawn.cuts.forEach((cut) => [cut.from, cut.to].forEach((event) => event && row(event)));
  drawn.messages.forEach(({ sent, arrived, hasWords }) => {
    // A label is on the right of its column, so only the left end of an arrow can touch it.
    const [from, to] = [sent.from, sent.to].map(drawn.columnOf);
    row(sent, { ...(arrived.length === 0 && { above: 2, below: 9, stub: from < to ? from : from - 1 }), ...(hasWords && { above: 6, below: arrived.length > 0 ? 6 : 18 }), ...(from < to && { leftEnd: from }) });
    arrived.forEach((event) => row(event, { after: sent.number, ...(to < from && { leftEnd: to }) }));
  });
  // The pin of a step needs as much room as a mark, unless it is on one.
  for (const event of new Set(run.header.story.steps.map((step) => run.eventOf(step.event)))) {
    if (event && !drawn.marks.some(({ changes }) => changes.includes(event))) row(event, { column: pinColumnOf(drawn, event) });
  }
  // The line at which a run that passes parts from this one.
  const parting = run.eventOf(run.header.story.neighbour?.event);
  if (parting) row(parting, { above: 12, below: 10 });
  if (run.eventOf(run.header.whole_from)) row(run.eventOf(run.header.whole_from), { above: 30, below: 10 });
  if (run.events.length > 0) row(run.events.at(-1));
  rows.sort((a, b) => a.event.number - b.event.number);

  const heights = new Map();
  const last = new Map();
  const lastEnds = new Map();
  let y = 16;
  let at = rows[0]?.event.at ?? 0;
  let number = -1;
  const ticks = [];
  // The room below an event is added after its last row.
  let owed = 0;
  for (const [place, { event, column, after, leftEnd, stub, above = 0, below = 0 }] of rows.entries()) {
    y += above;
    const gap = event.at - at;
    if (event.number !== number) y += run.columns === 0 && gap > 0 ? Math.max(MESSAGE_FALLS, squeezed(gap)) : squeezed(gap);
    if (column !== undefined) {
      y = Math.max(y, (last.get(column) ?? -MARKS_APART) + MARKS_APART, (lastEnds.get(column) ?? 0) + LABEL_CLEARS);
      last.set(column, y);
    }
    if (after !== undefined) y = Math.max(y, (heights.get(after) ?? 0) + MESSAGE_FALLS);
    if (leftEnd !== undefined) {
      y = Math.max(y, (last.get(leftEnd) ?? 0) + LABEL_CLEARS);
      lastEnds.set(leftEnd, y);
    }
    // The cross of a lost message is below its start, where the next label would stand.
    if (stub !== undefined) lastEnds.set(stub, y + 13);
    if (gap > 12000) ticks.push({ y: y - 17, words: gap < 999500 ? `+${Math.round(gap / 1000)} ms` : `+${(gap / 1e6).toFixed(2)} s`, isGap: true });
    if (!heights.has(event.number) || heights.get(event.number) < y) heights.set(event.number, y);
    if (column !== undefined) ticks.push({ y, words: momentOf(run, event.at), isGap: false });
    owed += below;
    if (rows[place + 1]?.event !== event) [y, owed] = [y + owed, 0];
    [at, number] = [event.at, event.number];
  }
  const stretch = zoom * Math.min(STRETCH_MAX, Math.max(1, (room - 80) / y));
  heights.forEach((height, event) => heights.set(event, height * stretch));
  ticks.forEach((tick) => {
    tick.y *= stretch;
  });
  y *= stretch;
  const numbers = [...heights.keys()].sort((a, b) => a - b);
  // The place in `numbers` of the last event up to this one.
  const upTo = (wanted) => {
    let [low, high] = [0, numbers.length];
    while (low < high) {
      const middle = (low + high) >> 1;
      if (numbers[middle] <= wanted) low = middle + 1;
      else high = middle;
    }
    return Math.max(0, low - 1);
  };
  // An event without a row of its own is beside the row before or after it, whichever is nearer in time.
  const nearest = (event) => {
    const at = upTo(event.number);
    const [before, after] = [run.eventOf(numbers[at]), run.eventOf(numbers[at + 1])];
    return (after && after.at - event.at < event.at - before.at ? after : before)?.number;
  };
  return {
    stretch,
    height: y + 60,
    end: y + 16,
    heightOf: (event) => heights.get(event.number) ?? heights.get(nearest(event)) ?? 0,
    // The last event that stands at this height or above.
    eventAt: (wanted) => {
      let [low, high] = [0, numbers.length];
      while (low < high) {
        const middle = (low + high) >> 1;
        if (heights.get(numbers[middle]) <= wanted) low = middle + 1;
        else high = middle;
      }
      return numbers[Math.max(0, low - 1)];
    },
    ticks: spaced(ticks),
  };
};

// The same time is repeated only at this distance, so that one of them is in view.
const SAME_TIMES_APART = 160;

// Ticks that do not touch each other; the length of a gap comes before a time.
const spaced = (ticks) => {
  const kept = [];
  for (const tick of ticks.toSorted((a, b) => a.y - b.y || b.isGap - a.isGap)) {
    const free = kept.length === 0 ? Infinity : tick.y - kept.at(-1).y;
    const apart = tick.isGap || kept.at(-1)?.isGap ? 15 : tick.words === kept.at(-1)?.words ? SAME_TIMES_APART : 40;
    if (free >= apart) kept.push(tick);
  }
  return kept;
};
