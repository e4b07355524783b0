// @ts-check
// The trip of each message and of each copy: where it ends, what it waits for, and how far it has come at a position.

/**
 * @typedef {{ sent: RunEvent, arrived: RunEvent[], losses: RunEvent[] }} Message
 *
 * @typedef {object} Flight
 * @property {Message} message
 * @property {number} begin The place of the `send` event.
 * @property {number} end The place of the delivery or loss, or the number of events if the run ends first.
 * @property {string} [loss] Why the message is lost.
 * @property {Obstacle} [wait] The held link or the paused receiver for which it waits.
 * @property {number} overtaken The place at which a later message on its link arrives first, or Infinity.
 * @property {boolean} isCopy
 * @property {boolean} isSlow
 * @property {boolean} isRoutine True for a heartbeat or its reply that changes nothing and has no unusual fate.
 *
 * @typedef {{ flight: Flight, progress: number, fate: string, words: string }} FlightState `progress` is from 0 to 1.
 */

/** The milliseconds of playing for which a message travels at least. */
const TRIP_MS = 700;

/** @type {Record<string, string>} */
const LOSS_WORDS = { cut: "lost: cut", crashed: "lost: crash", late: "lost: too late" };

/** @type {(flights: Flight[]) => void} */
const markOvertaken = (flights) => {
  /** @type {Map<string, number>} */
  const firstArrivals = new Map();
  // Backwards, so that the map has only the messages that were sent later.
  for (const flight of flights.toReversed()) {
    const { from, to } = flight.message.sent;
    const first = firstArrivals.get(`${from} ${to}`) ?? Infinity;
    if (first < flight.end) flight.overtaken = first;
    else if (!flight.loss) firstArrivals.set(`${from} ${to}`, flight.end);
  }
};

/**
 * All flights of a run, in the order of their begins.
 * @type {(run: PageRun, obstacles: Obstacle[]) => Flight[]}
 */
const flightsOf = (run, obstacles) => {
  /** @type {Message[]} */
  const messages = allMessagesOf(run);
  const named = new Set(run.header.story.steps.map((/** @type {StoryLine} */ line) => line.event));
  const notable = new Set(sorted(run, named, messages, () => false).messages);
  const copied = new Set(run.events.filter(({ kind }) => kind === "duplicate").map(({ causes }) => causes[0]));
  /** @type {Map<string, Obstacle[]>} */
  const byLink = grouped(obstacles, (/** @type {Obstacle} */ { kind, from, to }) => `${kind} ${from} ${to}`);
  const whole = firstWholePlace(run);

  /** @type {(message: Message, ending: RunEvent | undefined, isCopy: boolean) => Flight} */
  const flightOf = (message, ending, isCopy) => {
    const { from, to, number, at } = message.sent;
    const begin = run.placeOf(number);
    const end = ending ? run.placeOf(ending.number) : run.events.length;
    const loss = ending?.kind === "loss" ? ending.why : undefined;
    const isSlow = (ending ?? run.events[end - 1]).at - at >= SLOW;
    // A message that ends while an obstacle lasts has not waited for it, unless it was given up after a long time.
    const wait = [`held ${from} ${to}`, `paused ${to} ${to}`]
      .map((key) => byLink.get(key) ?? [])
      .map((all) => all[lastUpTo(all, end, (obstacle) => obstacle.begin)])
      .find((obstacle) => obstacle && obstacle.end > begin && (obstacle.end <= end || (loss && isSlow)));
    const isRoutine = !(notable.has(message) || copied.has(number) || wait || isSlow || loss === "lost");
    return { message, begin, end, loss, wait, overtaken: Infinity, isCopy, isSlow, isRoutine };
  };

  const flights = messages.flatMap((message) => {
    const { sent, arrived, losses } = message;
    // A request whose handler dies has arrived: the loss is that of a reply which never left.
    const endings = [...arrived, ...losses.filter(({ leg }) => leg === sent.leg)].sort((a, b) => a.number - b.number);
    if (endings.length === 0 && run.placeOf(sent.number) < whole) return [];
    const original = flightOf(message, endings[0], false);
    return copied.has(sent.number) ? [original, flightOf(message, endings[1], true)] : [original];
  });
  markOvertaken(flights);
  return flights;
};

/**
 * A flight at a position of the player. The record has only the ends of a trip, so the way between is interpolated.
 * @type {(flight: Flight, positions: Float64Array, position: number, isStill: boolean) => FlightState}
 */
const flightAt = (flight, positions, position, isStill) => {
  const { loss, wait } = flight;
  const [begin, end] = [positions[flight.begin], positions[flight.end]];
  /** @type {(from: number, to: number) => number} */
  const shareOf = (from, to) => (position >= to ? 1 : Math.max(0, (position - from) / (to - from)));
  const isUnfinished = flight.end === positions.length - 1;
  const reach = loss === "crashed" || loss === "late" ? 0.85 : loss || isUnfinished ? 0.42 : 1;
  let progress = isStill ? Math.min(reach, flight.isCopy ? 0.3 : 0.6) : reach * shareOf(begin, end);
  if (wait) {
    // Messages that wait on one link are spread out, so that they seldom cover each other.
    const spot = (wait.kind === "held" ? 0.42 : 0.9) - ((flight.message.sent.nth ?? flight.begin) % 4) * 0.08;
    const release = Math.min(end, positions[wait.end]);
    const parked = Math.min(release, Math.max(begin + TRIP_MS / 2, positions[wait.begin]));
    const onward = loss || isUnfinished ? 0 : (1 - spot) * shareOf(release, end);
    progress = isStill ? spot : spot * shareOf(begin, parked) + onward;
  }
  if (loss && position >= end) return { flight, progress, fate: "lost", words: LOSS_WORDS[loss] ?? "lost" };
  if (wait && position >= positions[wait.begin] && position < positions[wait.end]) {
    return { flight, progress, fate: "waiting", words: wait.kind === "held" ? "held" : "waits" };
  }
  const isOvertaken = position >= positions[flight.overtaken];
  const lateness = isOvertaken ? "overtaken" : flight.isSlow && !wait && "delayed";
  const words = [flight.isCopy && "a copy", lateness].filter(Boolean).join(", ");
  return { flight, progress, fate: words ? "unusual" : "usual", words };
};
