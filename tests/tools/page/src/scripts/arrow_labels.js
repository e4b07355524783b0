// @ts-check
// Chooses the requests that are labelled without zooming in: all whose words would not touch other text.

/** @typedef {{ number: number, at: number, from: number, to: number, leg: string }} ArrowEnd */
/** @typedef {{ sent: ArrowEnd, arrived: ArrowEnd[] }} Arrow */

// The vertical distance that two texts in one gap between columns need.
const TEXT_HEIGHT = 13;

/**
 * Returns how far a label is from the head of its arrow, as a share of the arrow's length. The label is in the last of
 * the `gaps` between columns that the arrow crosses, and near the head of an arrow that falls far.
 * @param {number} gaps
 * @param {number} fall
 */
const labelShare = (gaps, fall) => Math.min(0.5 / Math.max(1, gaps), 120 / fall);

/**
 * Returns the arrivals and the sendings of lost requests that have room for a label.
 * @param {any} drawn
 * @param {{ heightOf: (event: ArrowEnd) => number }} axis
 * @param {(message: Arrow, arrival: ArrowEnd) => boolean} isAlwaysLabelled
 */
const roomyArrowsOf = (drawn, axis, isAlwaysLabelled) => {
  /** @type {Map<string, number[]>} The baselines of the texts, by gap and by band. */
  const taken = new Map();
  const keyOf = (/** @type {number | "all"} */ gap, /** @type {number} */ y) => `${gap} ${Math.floor(y / TEXT_HEIGHT)}`;
  const take = (/** @type {number | "all"} */ gap, /** @type {number} */ y) => taken.set(keyOf(gap, y), [...(taken.get(keyOf(gap, y)) ?? []), y]);
  const isFree = (/** @type {number} */ gap, /** @type {number} */ y) => [-TEXT_HEIGHT, 0, TEXT_HEIGHT]
    .flatMap((offset) => [keyOf(gap, y + offset), keyOf("all", y + offset)])
    .every((key) => (taken.get(key) ?? []).every((other) => Math.abs(other - y) >= TEXT_HEIGHT));
  for (const { column, event, isWide } of [...drawn.marks, ...drawn.beats]) take(isWide ? "all" : column, axis.heightOf(event) + 4);

  const labels = drawn.messages.flatMap((/** @type {Arrow} */ message) => {
    const { sent, arrived } = message;
    const [from, to] = [sent.from, sent.to].map(drawn.columnOf).map(Number);
    const start = axis.heightOf(sent);
    if (arrived.length === 0) return [{ event: sent, gap: to > from ? from : from - 1, y: start + 13 }];
    return arrived.map((event) => {
      const fall = axis.heightOf(event) - start;
      const y = start + fall * (1 - labelShare(Math.abs(to - from), fall)) - 5;
      return { event, gap: to > from ? to - 1 : to, y, isNeeded: isAlwaysLabelled(message, event) };
    });
  });
  for (const { gap, y, isNeeded } of labels) if (isNeeded) take(gap, y);

  const chosen = new Set();
  for (const { event, gap, y, isNeeded } of labels) {
    if (event.leg !== "request" || !(isNeeded || isFree(gap, y))) continue;
    take(gap, y);
    chosen.add(event);
  }
  return chosen;
};
