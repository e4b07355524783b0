// @ts-check
// The scale that the logs of a group share, and the places at which these logs change or differ.
//
// Short logs get one cell for each entry. In long logs, the differences that matter are often a few entries among
// thousands. The scale therefore has an edge wherever any log changes, and squeezes the stretches between the edges.

/**
 * @typedef {object} Log A server's log, or its log before a crash.
 * @property {number} node
 * @property {Life} life
 * @property {boolean} isFormer
 * @property {number[][]} entries The terms and digests of the entries after the snapshot.
 * @property {number} commit
 * @property {number} [match] The leader's match index for this server.
 * @property {number} [differs] The first index at which this log has another entry than the reference log.
 *
 * @typedef {object} LogScale
 * @property {number[]} edges Ascending indexes, from 0 on. A stretch has the entries after one edge up to the next.
 * @property {number[]} xs The position of each edge.
 * @property {boolean} hasCells True if each stretch has room for its term.
 * @property {(index: number) => number} xOf The position at which the entry at an edge ends.
 * @property {(x: number) => number | undefined} indexAt
 */

const CELL_MIN = 16;
const CELL_MAX = 26;
/** The width of the entries that are in the snapshots of all servers. */
const SNAPSHOT_WIDTH = 104;
/** Stretches up to one of these lengths are not squeezed. The scale uses the first length with which all fits. */
const UNSQUEEZED_LENGTHS = [Infinity, 16, 8, 4, 2, 1];

/** @type {(log: Log, index: number) => number[] | undefined} */
const entryOf = ({ life, entries }, index) => entries[index - life.base[0] - 1];

/**
 * Returns the logs of a group's servers, and the log with which the others are compared. That is the latest leader's
 * log, or else the most up-to-date one.
 * @type {(group: ServerGroup, state: ClusterView) => { logs: Log[], reference?: Log }}
 */
const comparedLogs = (group, { lives, former }) => {
  /** @type {Log[]} */
  const logs = [];
  for (let node = group.first; node < group.first + group.servers; node += 1) {
    const life = lives[node] ?? former[node];
    const isFormer = !lives[node];
    if (life && !life.isPartial) logs.push({ node, life, isFormer, entries: entriesOf(life), commit: isFormer ? 0 : life.commit });
  }
  const ledTerm = (/** @type {Log} */ { life, isFormer }) => (life.role === "leader" && !isFormer ? life.term : -1);
  const lastTerm = (/** @type {Log} */ { life, entries }) => entries.at(-1)?.[0] ?? life.base[1];
  const [reference] = logs.toSorted((a, b) => ledTerm(b) - ledTerm(a) || lastTerm(b) - lastTerm(a) || lastIndex(b.life) - lastIndex(a.life));
  for (const log of logs.filter((other) => other !== reference)) {
    if (ledTerm(reference) >= 0) log.match = reference.life.progress.find(([peer]) => peer === log.node - group.first)?.[2];
    const slot = log.entries.findIndex(([term, digest], at) => {
      const other = entryOf(reference, log.life.base[0] + at + 1);
      return other !== undefined && (other[0] !== term || other[1] !== digest);
    });
    if (slot >= 0) log.differs = log.life.base[0] + slot + 1;
  }
  return { logs, reference };
};

/**
 * The indexes after which any of the logs changes, in ascending order.
 * @type {(logs: Log[], marked: number[]) => number[]}
 */
const edgesOf = (logs, marked) => {
  const edges = new Set([0, ...marked.flatMap((index) => [index - 1, index])]);
  for (const { life, entries, commit, match = 0, differs = 1 } of logs) {
    for (const index of [life.base[0], lastIndex(life), commit, match, differs - 1]) edges.add(index);
    if (entries.length > 0 && differs > 1) edges.add(differs);
    for (let slot = 1; slot < entries.length; slot += 1) {
      if (entries[slot][0] !== entries[slot - 1][0]) edges.add(life.base[0] + slot);
    }
  }
  return [...edges].sort((a, b) => a - b);
};

/**
 * Fits the logs between the positions `left` and `right`. The `marked` entries always get a cell.
 * @type {(logs: Log[], marked: number[], left: number, right: number) => LogScale}
 */
const logScaleOf = (logs, marked, left, right) => {
  const coarse = edgesOf(logs, marked);
  const stretches = coarse.slice(1).map((last, at) => {
    const length = last - coarse[at];
    const hasEntries = logs.some((log) => entryOf(log, last));
    const fixed = marked.includes(last) ? CELL_MAX : hasEntries ? 0 : at === 0 ? SNAPSHOT_WIDTH : CELL_MAX;
    return { last, length, fixed };
  });
  const room = Math.max(CELL_MAX, right - left - stretches.reduce((sum, { fixed }) => sum + fixed, 0));
  /** @type {(length: number, most: number) => number} */
  const cellsFor = (length, most) => (length <= most ? length : most + Math.log(1 + length - most));
  const totalWith = (/** @type {number} */ most) => stretches.reduce((sum, { length, fixed }) => sum + (fixed ? 0 : cellsFor(length, most)), 0);
  // A cell must hold its term, which may have several digits.
  const cellMin = Math.max(CELL_MIN, ...logs.map(({ entries }) => Math.min(CELL_MAX, 4 + 7 * `${entries.at(-1)?.[0] ?? 0}`.length)));
  const most = UNSQUEEZED_LENGTHS.find((length) => totalWith(length) * cellMin <= room) ?? 1;
  const cell = Math.min(most === Infinity ? CELL_MAX : Infinity, room / totalWith(most));
  const hasCells = cell >= cellMin;

  const edges = [0];
  const xs = [left];
  for (const { last, length, fixed } of stretches) {
    const parts = hasCells && !fixed && length <= most ? length : 1;
    for (let part = parts - 1; part >= 0; part -= 1) {
      edges.push(last - part);
      xs.push(xs[xs.length - 1] + (fixed || (cell * cellsFor(length, most)) / parts));
    }
  }
  /** @type {LogScale["indexAt"]} */
  const indexAt = (x) => {
    const at = lastUpTo(xs, x, Number);
    if (at < 0 || at + 1 >= xs.length) return undefined;
    return edges[at] + 1 + Math.floor(((x - xs[at]) / (xs[at + 1] - xs[at])) * (edges[at + 1] - edges[at]));
  };
  return { edges, xs, hasCells, xOf: (index) => xs[lastUpTo(edges, index, Number)], indexAt };
};
