// @ts-check
// The history of each node and link, folded once, so that a frame of the player only has to look up its moment.

/**
 * A place is an index into `run.events`.
 * @typedef {Run & { header: any, columns: number, hasEntries: boolean, partialUntil: number,
 *   placeOf: (number: number) => number, commandOf: (digest: number) => string | undefined,
 *   wordsOf: (event: RunEvent) => string, hiddenBefore: (place: number) => RunEvent[] }} PageRun
 * @typedef {{ term: number, role: string, vote: number | null, commit: number, applied: number, base: number[], top: any,
 *   count: number, saved: number, disk: [number, number | null] | null, progress: number[][], isPartial?: boolean }} Life
 *
 * @typedef {object} NodeState A node from the event at `place` on.
 * @property {number} place
 * @property {Life | null} life Null unless the node publishes the state of a Raft.
 * @property {boolean} isDown
 * @property {boolean} isPaused
 * @property {string[][]} values The names and values of a state that is not Raft's.
 * @property {Life | null} former The last state of a node that is down.
 * @property {string} call The call for which a client waits, or an empty text.
 *
 * @typedef {object} Obstacle A cut link, a held link or a paused receiver.
 * @property {"cut" | "held" | "paused"} kind
 * @property {number} from The sender; for a pause, the receiver again.
 * @property {number} to
 * @property {number} begin A place.
 * @property {number} end A place, or the number of events if the obstacle stays.
 */

/**
 * The index of the last thing whose key is at most `limit`, or -1. The things are sorted by their keys.
 * @type {<T>(things: ArrayLike<T>, limit: number, keyOf: (thing: T) => number) => number}
 */
const lastUpTo = (things, limit, keyOf) => {
  let [low, high] = [0, things.length];
  while (low < high) {
    const middle = (low + high) >> 1;
    if (keyOf(things[middle]) <= limit) low = middle + 1;
    else high = middle;
  }
  return low - 1;
};

/**
 * The entry of a track that holds at a place. It is undefined before the first entry, so most tracks begin at -1.
 * @type {<T extends { place: number }>(track: T[], place: number) => T}
 */
const entryAt = (track, place) => track[lastUpTo(track, place, (entry) => entry.place)];

/** @type {(run: PageRun) => ServerGroup[]} */
const serverGroupsOf = ({ header }) => header.groups ?? [{ name: "", first: 0, servers: header.servers, is_raft: true }];

/**
 * The first place at which messages and timers are known. The page of a long run lacks the earlier changes.
 * @type {(run: PageRun) => number}
 */
const firstWholePlace = ({ header, events, placeOf }) => {
  if (header.whole_from) return placeOf(header.whole_from);
  return header.dropped > 0 ? events.findIndex(({ kind }) => kind === "state") : 0;
};

const TRACKED = new Set([...CHANGES, "state", "saved", "progress", "invoke", "result"]);

/**
 * Returns a function that gives the state of a node right after the event at a place.
 * @type {(run: PageRun) => (node: number, place: number) => NodeState}
 */
const nodeTracksOf = (run) => {
  const count = Math.max(run.columns, run.header.nodes?.length ?? 0);
  const fold = new Fold(count, run.partialUntil);
  /** @type {NodeState} */
  const unborn = { place: -1, life: null, isDown: false, isPaused: false, values: [], former: null, call: "" };
  const tracks = Array.from({ length: count }, () => [unborn]);
  /** @type {(event: RunEvent, place: number) => void} */
  const step = (event, place) => {
    fold.step(event);
    const node = serverOf(event, count);
    if (node === undefined || !TRACKED.has(event.kind) || event.narration) return;
    tracks[node].push({
      place,
      life: fold.lives[node],
      isDown: fold.down[node],
      isPaused: fold.paused[node],
      values: fold.values[node],
      former: fold.former[node],
      call: event.kind === "invoke" ? event.what : "",
    });
  };
  run.events.forEach((event, place) => {
    for (const change of run.hiddenBefore(place)) step(change, place);
    step(event, place);
  });
  return (node, place) => entryAt(tracks[node] ?? [unborn], place);
};

/**
 * All obstacles of a run, in the order of their begins.
 * @type {(run: PageRun) => Obstacle[]}
 */
const obstaclesOf = (run) => {
  /** @type {Obstacle[]} */
  const obstacles = [];
  /** @type {Map<string, Obstacle>} */
  const lasting = new Map();
  run.events.forEach((event, place) => {
    /** @type {(kind: Obstacle["kind"], isOn: boolean) => void} */
    const set = (kind, isOn) => {
      const { from = event.target, to = event.target } = event;
      const key = `${kind} ${from} ${to}`;
      const known = lasting.get(key);
      if (isOn && !known) {
        const obstacle = { kind, from, to, begin: place, end: run.events.length };
        obstacles.push(obstacle);
        lasting.set(key, obstacle);
      } else if (!isOn && known) {
        known.end = place;
        lasting.delete(key);
      }
    };
    if (["cut", "heal", "link"].includes(event.kind)) set("cut", event.kind === "cut" || event.up === false);
    if (event.kind === "link") set("held", event.held);
    if (["pause", "resume", "crash"].includes(event.kind)) set("paused", event.kind === "pause");
  });
  return obstacles;
};
