// @ts-check
// The player's SVG: nodes with their timers, the links between them, and the messages on their way.

/**
 * @typedef {{ node: number, state: NodeState, timer?: Timer }} NodeInFrame
 *
 * @typedef {object} Frame All that the player shows at one position.
 * @property {NodeInFrame[]} nodes
 * @property {Obstacle[]} obstacles
 * @property {FlightState[]} flights
 * @property {{ server: number, field: string, index: number | null }[]} facts What is wrong, once the run has failed.
 * @property {boolean} isWhole False while the page lacks the messages and timers.
 * @property {boolean} isStill True if the reader prefers reduced motion.
 */

/** With more messages under way, only those with an unusual fate have words. */
const WORDY_FLIGHTS_MAX = 10;
/** Messages keep this far to the right of their link, so that the two directions do not meet. */
const LANE = 9;

/**
 * Returns a function that gives `layer` one element for each thing, and returns these elements. An element is made
 * anew only when the key of its thing changes.
 * @type {<T>(layer: Element, make: (thing: T) => Element) => (things: T[], keyOf?: (thing: T) => unknown) => Element[]}
 */
const keptIn = (layer, make) => {
  /** @type {Map<unknown, Element>} */
  let shown = new Map();
  return (things, keyOf = (thing) => thing) => {
    const wanted = new Map(things.map((thing) => [keyOf(thing), shown.get(keyOf(thing)) ?? layer.appendChild(make(thing))]));
    for (const [key, element] of shown) {
      if (!wanted.has(key)) element.remove();
    }
    shown = wanted;
    return [...wanted.values()];
  };
};

/** @type {(from: Point, to: Point) => string} */
const pathBetween = (from, to) => `M${from.x} ${from.y}L${to.x} ${to.y}`;

/** @type {(run: PageRun, node: number) => string} */
const shortNameOf = (run, node) => nameOf(run, node).split("/").at(-1);

/**
 * Returns a function that is true for a point if words of this length fit there, and then takes that room.
 * @type {() => (point: Point, length: number) => boolean}
 */
const roomForWords = () => {
  /** @type {(Point & { length: number })[]} */
  const taken = [];
  return ({ x, y }, length) => {
    const isFree = taken.every((other) => Math.abs(other.y - y) > 13 || Math.abs(other.x - x) > (other.length + length) * 3.6);
    if (isFree) taken.push({ x, y, length });
    return isFree;
  };
};

/**
 * Lays out `target` for its present size, and returns the function that draws a frame.
 * @type {(target: Element, run: PageRun, guests: Guest[][], colour: (term: number) => string) => (frame: Frame) => void}
 */
const stageOf = (target, run, guests, colour) => {
  const { width, height, seats, boxes, guestWidth } = seatingOf(serverGroupsOf(run), guests, target.getBoundingClientRect());
  const seatOf = (/** @type {number} */ node) => /** @type {Seat} */ (seats.get(node));

  /** @type {(box: typeof boxes[0]) => Element[]} */
  const groupElements = ({ group, x, y, ...size }) => {
    const own = Array.from({ length: group.servers }, (_, server) => seatOf(group.first + server));
    const pairs = own.flatMap((from, index) => own.slice(0, index).map((to) => [from, to]));
    const d = pairs.map(([from, to]) => pathBetween(pointBetween(from, to, 0), pointBetween(from, to, 1))).join("");
    const wires = svg("path", { class: "wire", d });
    if (!group.name) return [wires];
    const box = svg("rect", { class: "box", x: x + 5, y: y + 5, width: size.width - 10, height: size.height - 10, rx: 10 });
    box.style.stroke = labOf(run).tint?.(group) ?? "";
    return [box, svg("text", { class: "group-name", x: x + 16, y: y + 26 }, group.name), wires];
  };

  /** @type {(shown: NodeInFrame) => Element} */
  const nodeElement = ({ node, state: { life, isDown, isPaused, call } }) => {
    const { x, y, radius, hasWordsAbove } = seatOf(node);
    const element = svg("g", {
      class: `node ${isDown ? "down" : life?.role ?? ""}${isPaused ? " paused" : ""}`,
      style: `--c:${colour(life?.term ?? -1)}`,
      transform: `translate(${x} ${y})`,
      "data-node": node,
    });
    const fault = isDown ? "down" : isPaused ? "paused" : "";
    if (groupOf(run, node)) {
      const words = life ? `${fault || life.role} \u00b7 ${radius > 30 ? "term " : "t"}${life.term}` : fault;
      element.append(
        svg("circle", { class: "timer", r: radius + 6, pathLength: 1, transform: "rotate(-90)" }),
        svg("circle", { class: "body", r: radius }),
        svg("text", { class: "name", y: 6 }, shortNameOf(run, node)),
        svg("text", { class: "role", y: hasWordsAbove ? -radius - 16 : radius + 25 }, words),
      );
    } else {
      const name = fitting([nameOf(run, node)], 12);
      const half = Math.max(18, name.length * 3.3 + 6);
      element.append(
        svg("rect", { class: "body", x: -half, y: -radius, width: 2 * half, height: 2 * radius, rx: 6 }),
        svg("text", { y: 4 }, name),
        svg("text", { class: "words", y: radius + 17 }, clipped(fault || call, Math.floor(guestWidth / 7))),
        svg("title", {}, `${nameOf(run, node)} ${call}`),
      );
    }
    return element;
  };

  /**
   * An obstacle covers the sender's half of its link, so a cut in one direction is half a line.
   * @type {(obstacle: Obstacle) => Element}
   */
  const obstacleElement = ({ kind, from, to }) => {
    /** @type {(progress: number, aside?: number) => Point} */
    const point = (progress, aside) => pointBetween(seatOf(from), seatOf(to), progress, aside);
    const isInGroup = groupOf(run, from) && groupOf(run, from).first === groupOf(run, to)?.first;
    const element = svg("g", { class: `obstacle ${kind}${isInGroup ? "" : " outer"}`, "data-link": `${from} ${to}` });
    if (isInGroup) element.append(svg("path", { class: "gap", d: pathBetween(point(0), point(0.5)) }));
    element.append(
      svg("path", { class: "way", d: pathBetween(point(0), point(0.48)) }),
      svg("path", { class: "barrier", d: pathBetween(point(0.48, -6), point(0.48, 6)) }),
    );
    return element;
  };

  /** @type {(state: FlightState) => Element} */
  const flightElement = ({ flight: { message, isRoutine }, fate }) => {
    const { sent } = message;
    const element = svg("g", {
      class: `flight ${sent.leg} ${fate}${isRoutine ? " routine" : ""}`,
      style: `--c:${colour(sent.term ?? -1)}`,
      "data-sent": sent.number,
    });
    const arrow = sent.terms?.length > 0 ? "M-9 -7H4L11 0L4 7H-9Z" : "M-8 -7L9 0L-8 7L-4 0Z";
    element.append(
      svg("path", { class: "trail" }),
      svg("path", { class: "packet", d: fate === "lost" ? "M-6 -6L6 6M6 -6L-6 6" : arrow }),
      svg("text", { class: "words", y: 4 }),
      svg("title", {}, aboutMessage(run, message)),
    );
    return element;
  };

  const [obstacleLayer, nodeLayer, flightLayer] = [svg("g", {}), svg("g", {}), svg("g", {})];
  target.setAttribute("viewBox", `0 0 ${width} ${height}`);
  target.replaceChildren(...boxes.flatMap(groupElements), obstacleLayer, nodeLayer, flightLayer);
  const keepObstacles = keptIn(obstacleLayer, obstacleElement);
  const keepNodes = keptIn(nodeLayer, nodeElement);
  const keepFlights = keptIn(flightLayer, flightElement);

  /** @type {(frame: Frame) => void} */
  const drawNodes = ({ nodes, facts, isStill }) => {
    keepNodes(nodes, ({ node, state: { life, isDown, isPaused, call } }) => `${node} ${life?.role} ${life?.term} ${isDown} ${isPaused} ${call}`).forEach((element, index) => {
      const { node, timer } = nodes[index];
      const share = timer?.share ?? 0;
      element.querySelector(".timer")?.setAttribute("stroke-dasharray", `${isStill ? Math.ceil(share * 4) / 4 : share} 1`);
      element.classList.toggle("estimated", timer?.isEstimate ?? false);
      element.classList.toggle("wrong", facts.some(({ server }) => server === node));
    });
  };

  /** @type {(frame: Frame) => void} */
  const drawFlights = ({ flights }) => {
    const fits = roomForWords();
    keepFlights(flights, ({ flight, fate }) => `${flight.begin} ${flight.isCopy} ${fate}`).forEach((element, index) => {
      const { flight: { message: { sent }, isRoutine }, progress, fate, words } = flights[index];
      const [trail, packet, label] = element.children;
      const [from, to] = [seatOf(sent.from), seatOf(sent.to)];
      const point = pointBetween(from, to, progress, LANE);
      const angle = Math.atan2(to.y - from.y, to.x - from.x);
      const degrees = fate === "lost" ? 0 : (angle * 180) / Math.PI;
      trail.setAttribute("d", pathBetween(pointBetween(from, to, 0, LANE), point));
      packet.setAttribute("transform", `translate(${point.x} ${point.y}) rotate(${degrees})`);
      const isWordy = flights.length <= WORDY_FLIGHTS_MAX && fate !== "lost" && !(isRoutine && sent.leg === "reply");
      const saying = clipped((sent.leg === "reply" && !sent.label && sent.says) || sayingOf(sent), 22);
      const text = [isWordy && saying, words].filter(Boolean).join(", ");
      // Words are beside their message, and keep their distance from the nodes.
      const anchor = pointBetween(from, to, Math.min(0.85, Math.max(0.15, progress)), LANE + 17);
      const half = text.length * 3.4;
      anchor.x = Math.max(half, Math.min(width - half, anchor.x - Math.sin(angle) * half));
      label.setAttribute("transform", `translate(${anchor.x} ${anchor.y})`);
      setText(label, text && fits(anchor, text.length) ? text : "");
    });
  };

  return (frame) => {
    keepObstacles(frame.obstacles);
    drawNodes(frame);
    drawFlights(frame);
  };
};
