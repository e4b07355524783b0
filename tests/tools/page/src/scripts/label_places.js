// @ts-check
// Places the labels of the arrows in view, so that they cover neither each other nor any other text, and avoid the wide
// bars. The texts are measured in the browser, because their widths depend on the reader's fonts.

/**
 * @typedef {{ x: number, y: number, width: number, height: number }} Box
 * @typedef {Point & { before: number }} Spot `before` is the share of the label's width that is left of the point.
 *
 * @typedef {object} LabelPlan
 * @property {number} rank Labels with a lower rank choose first.
 * @property {Spot[]} spots The possible places, the best one first. A label is hidden if none of them is free.
 * @property {boolean} [isNeeded] True if the label should rather cover a bar than be hidden.
 * @property {boolean} [avoidsArrows] True for the label of a lost message, which would seem to be that of an arrow below it.
 * @property {Box} [box] The label's box, relative to its anchor.
 */

/** @type {WeakMap<Element, LabelPlan>} */
const labelPlans = new WeakMap();

/** @type {WeakMap<Element, Point[]>} The ends of each arrow. */
const arrowLines = new WeakMap();

/** @type {WeakMap<Element, Element>} The plate behind each text that has needed one. */
const textPlates = new WeakMap();

/** The height of the strips by which boxes are looked up. It exceeds the height of any text. */
const LABEL_STRIP = 40;
/** The box of a text has this much blank space above and below its letters. */
const LABEL_LEADING = 1.5;
/** A label may interrupt a bar that is narrower than this, as it does a lifeline. */
const WIDE_BAR = 14;

/**
 * Returns how far a label is from the head of its arrow, as a share of the arrow's length. The label is in the last of
 * the `gaps` between columns that the arrow crosses, and near the head of an arrow that falls far.
 * @param {number} gaps
 * @param {number} fall
 */
const labelShare = (gaps, fall) => Math.min(0.5 / Math.max(1, gaps), 120 / fall);

/** @type {(className: string, words: string, plan: LabelPlan) => Element} */
const arrowLabel = (className, words, plan) => {
  const label = svg("text", { class: className, x: 0, y: 0 }, words);
  labelPlans.set(label, plan);
  return label;
};

/** @type {(one: Box, other: Box) => boolean} */
const boxesTouch = (one, other) => one.x < other.x + other.width + 2 && other.x < one.x + one.width + 2
  && one.y + LABEL_LEADING < other.y + other.height && other.y + LABEL_LEADING < one.y + one.height;

/** @type {(line: Point[], box: Box) => boolean} */
const crosses = ([from, to], box) => {
  const [left, right] = [Math.max(box.x, Math.min(from.x, to.x)), Math.min(box.x + box.width, Math.max(from.x, to.x))];
  const heights = [left, right].map((x) => from.y + ((to.y - from.y) * (x - from.x)) / (to.x - from.x));
  return left < right && Math.min(...heights) < box.y + box.height && Math.max(...heights) > box.y;
};

/**
 * Returns `box`, or the places beside the bar that it covers. Those are at most half of its width away.
 * @type {(box: Box, bars: Box[]) => Box[]}
 */
const besideBars = (box, bars) => {
  const bar = bars.find((other) => boxesTouch(box, other));
  if (!bar) return [box];
  return [bar.x + bar.width + 3, bar.x - box.width - 3].filter((x) => Math.abs(x - box.x) <= box.width / 2).map((x) => ({ ...box, x }));
};

/**
 * Puts a plate behind `text`, so that no bar or line shows between its letters. Without a `box`, removes the plate.
 * @type {(text: Element, box?: Box) => void}
 */
const setPlate = (text, box) => {
  textPlates.get(text)?.remove();
  if (!box) return;
  const plate = svg("rect", { class: "plate", x: box.x - 2, y: box.y + LABEL_LEADING, width: box.width + 4, height: box.height - LABEL_LEADING, rx: 2 });
  textPlates.set(text, plate);
  text.before(plate);
};

/**
 * Moves or hides each label of `picture`, which is `width` pixels wide.
 * @type {(picture: Element, width: number) => void}
 */
const placeLabels = (picture, width) => {
  /** @type {Map<number, Box[]>} */
  const taken = new Map();
  const stripOf = (/** @type {Box} */ box) => Math.floor(box.y / LABEL_STRIP);
  const take = (/** @type {Box} */ box) => taken.set(stripOf(box), [...(taken.get(stripOf(box)) ?? []), box]);
  /** @type {(box: Box) => boolean} */
  const isFree = (box) => [-1, 0, 1].every((by) => !taken.get(stripOf(box) + by)?.some((other) => boxesTouch(box, other)));

  // All measuring comes before any moving, so that the browser lays out the picture only once.
  const select = (/** @type {string} */ selector) => /** @type {SVGGraphicsElement[]} */ ([...picture.querySelectorAll(selector)]);
  const bars = select(".period").map((bar) => bar.getBBox());
  const wideBars = bars.filter((bar) => bar.width >= WIDE_BAR);
  /** @type {(text: Element, box: Box) => boolean} */
  const needsPlate = (text, box) => text.matches(".across") || bars.some((bar) => boxesTouch(box, bar));
  const labels = [];
  const fixed = [];
  for (const element of select("text, .pin, .mark, .cross")) {
    const plan = labelPlans.get(element);
    if (plan) labels.push({ element, plan, box: (plan.box ??= element.getBBox()) });
    else fixed.push({ element, box: element.getBBox() });
  }
  for (const { element, box } of fixed) {
    take(box);
    if (element.matches("text:not(.pin-number)")) setPlate(element, needsPlate(element, box) ? box : undefined);
  }
  const arrows = select(".message").map((arrow) => arrowLines.get(arrow)).filter((line) => line !== undefined);
  const chosen = select(".message.chosen").map((arrow) => arrowLines.get(arrow)).filter((line) => line !== undefined);
  for (const { element, plan, box } of labels.sort((a, b) => a.plan.rank - b.plan.rank)) {
    const boxes = plan.spots.map(({ x, y, before }) => {
      const left = Math.max(GUTTER, Math.min(width - box.width - 2, x - before * box.width));
      return { x: left, y: y + box.y, width: box.width, height: box.height };
    });
    // On the selected arrow, the label of another message would seem to be its own.
    const avoided = plan.avoidsArrows ? arrows : element.matches(".saying:not(.selected)") ? chosen : [];
    /** @type {(spot: Box) => boolean} */
    const fits = (spot) => spot.x >= GUTTER && spot.x + spot.width <= width && isFree(spot) && !avoided.some((line) => crosses(line, spot));
    const clear = boxes.flatMap((spot) => besideBars(spot, wideBars)).find((spot) => fits(spot) && !wideBars.some((bar) => boxesTouch(spot, bar)));
    const free = clear ?? (plan.isNeeded ? boxes.find(fits) : undefined);
    element.setAttribute("visibility", free ? "inherit" : "hidden");
    const { x, y } = free ?? boxes[0];
    element.setAttribute("transform", `translate(${x - box.x} ${y - box.y})`);
    setPlate(element, free && needsPlate(element, free) ? free : undefined);
    if (free) take(free);
  }
};
