// @ts-check
// The code that ran, which only a page from `lab why --lines` has. A *turn* is what one thread runs until it waits, and a
// *row* is one execution of a line. The package `lines` writes all texts and links; this file only unpacks them.

/**
 * @typedef {object} PackedCode Rows are numbered across all turns, and most texts are positions in `texts`.
 * @property {[name: string, path: string, text: string][]} files
 * @property {PackedTurn[]} turns In the order in which they begin.
 * @property {string[]} texts
 * @property {PackedRow[]} shapes The different rows.
 * @property {number[]} handled Pairs of a request's arrival, and the row at which another thread takes that request.
 * @property {number[]} spawned Pairs of an event that has no row, and the row that has spawned its thread.
 * @property {number | null} start The row at which the page opens.
 * @property {boolean} is_marked True if that row is known to be the decisive one.
 * @property {[sentence: string, row: number][]} origins Where the values of that row's turn come from.
 * @property {{ order: number, at: number, sentence: string } | null} omission Some hits before this one are missing.
 *
 * @typedef {object} PackedTurn
 * @property {string} heading
 * @property {number | null} node
 * @property {boolean} is_copy True for a server that was started from a copy of a disk, and that has its own clock.
 * @property {[order: number, at: number, event: number]} first Its rows count these from here.
 * @property {number[]} events Pairs of an event, and the row that is running at that event.
 * @property {number[]} rows Positions in `shapes`.
 *
 * @typedef {[file: number, line: number, depth: number, nesting: number, isShown: number, order: number, at: number,
 *   event: number, code: number, notes: number, reads: PackedRead[]]} PackedRow
 * @typedef {[label: number, text: number, predicate: number, writer: number | null, rewrite?: number, rewriter?: number]} PackedRead
 *   A negative row counts backward from the one that reads.
 *
 * @typedef {object} Read A value that a row reads or receives.
 * @property {string} words Its name and its text.
 * @property {string} predicate The rest of the sentence about it.
 * @property {CodeRow} [writer] The row that has written, sent or saved it.
 * @property {string} [rewrite] The sentence about a later write of the same value.
 * @property {CodeRow} [rewriter]
 *
 * @typedef {{ name: string, path: string, lines: string[] }} SourceFile
 * @typedef {{ heading: string, node: number | null, isCopy: boolean, rows: CodeRow[], events: RunEvent[] }} CodeTurn
 *
 * @typedef {object} CodeRow
 * @property {number} number
 * @property {CodeTurn} turn
 * @property {SourceFile} file
 * @property {number} line It is 0 for a remark.
 * @property {number} depth The number of calls around the row.
 * @property {number} nesting The number of blocks around it in its function.
 * @property {boolean} isShown False if a listing would fold it.
 * @property {number} order Its position in the run.
 * @property {number} at
 * @property {number} after The number of its thread's latest event.
 * @property {string} code
 * @property {string} notes
 * @property {PackedRead[]} reads
 *
 * @typedef {NonNullable<ReturnType<typeof readCode>>} Code
 */

/**
 * Returns undefined for an ordinary page.
 * @param {PageRun} run
 * @param {PackedCode | null} packed
 */
const readCode = (run, packed) => {
  if (!packed) return undefined;
  const { texts, omission } = packed;
  const files = packed.files.map(([name, path, text]) => ({ name, path, lines: text.split(/\r?\n/) }));
  /** @type {CodeRow[]} */
  const rows = [];
  /** @type {Map<number, number>} */
  const rowsOfEvents = new Map();
  const turns = packed.turns.map((given) => {
    const [firstOrder, firstAt, firstEvent] = given.first;
    /** @type {CodeTurn} */
    const turn = { heading: given.heading, node: given.node, isCopy: given.is_copy, rows: [], events: [] };
    for (const [file, line, depth, nesting, isShown, order, at, event, code, notes, reads] of given.rows.map((shape) => packed.shapes[shape])) {
      const row = {
        number: rows.length, turn, file: files[file], line, depth, nesting, isShown: isShown > 0, reads,
        order: firstOrder + order, at: firstAt + at, after: firstEvent + event, code: texts[code], notes: texts[notes],
      };
      rows.push(row);
      turn.rows.push(row);
    }
    for (let pair = 0; pair < given.events.length; pair += 2) {
      const [number, row] = given.events.slice(pair, pair + 2);
      const event = run.eventOf(number);
      rowsOfEvents.set(number, row);
      if (event && !BOOKKEEPING.has(event.kind)) turn.events.push(event);
    }
    return turn;
  });
  /** @type {Map<number, CodeRow>} */
  const spawners = new Map();
  for (let pair = 0; pair < packed.spawned.length; pair += 2) spawners.set(packed.spawned[pair], rows[packed.spawned[pair + 1]]);
  /** @type {Map<number, CodeRow>} */
  const takers = new Map();
  for (let pair = 0; pair < packed.handled.length; pair += 2) takers.set(packed.handled[pair], rows[packed.handled[pair + 1]]);
  // The test records its call of the student's code just before it enters the server, where another turn begins.
  for (const row of rows.toReversed()) {
    const event = run.eventOf(row.after);
    if (event?.kind !== "call" || row.turn.isCopy) continue;
    rowsOfEvents.set(event.number, row.number);
    if (!row.turn.events.includes(event)) row.turn.events.push(event);
  }
  for (const turn of turns) turn.events.sort((one, other) => one.number - other.number);
  const keyOf = (/** @type {CodeRow} */ { turn, file, line }) => `${turn.isCopy} ${turn.node} ${line} ${file.path}`;
  /** @type {Map<string, CodeRow[]>} */
  const executions = grouped(rows.toSorted((one, other) => one.order - other.order), keyOf);

  return {
    rows, omission, origins: packed.origins,
    turns: turns.filter(({ isCopy }) => !isCopy),
    start: rows[packed.start ?? -1],
    isMarked: packed.is_marked,
    /** @type {(row: CodeRow) => Read[]} */
    readsOf: ({ number, reads }) => reads.map(([label, text, predicate, writer, rewrite, rewriter]) => {
      const linked = (/** @type {number | null | undefined} */ link) => (typeof link === "number" ? rows[link < 0 ? number + link : link] : undefined);
      return { words: `${texts[label]} = ${texts[text]}`, predicate: texts[predicate], writer: linked(writer), rewrite: texts[rewrite ?? -1], rewriter: linked(rewriter) };
    }),
    /** @type {(event: RunEvent) => CodeRow | undefined} */
    rowAt: ({ number }) => rows[rowsOfEvents.get(number) ?? -1],
    /** @type {(event: RunEvent) => CodeRow | undefined} */
    spawnerOf: ({ number }) => spawners.get(number),
    /** @type {(arrival: RunEvent) => CodeRow | undefined} */
    takerOf: ({ number }) => takers.get(number),
    /**
     * The previous (-1) or next (1) execution of a row's line on the same server. It `isKnown` unless the page omits a
     * part of the run in which the line may have run.
     * @type {(row: CodeRow, by: number) => { isKnown: boolean, other?: CodeRow }}
     */
    executionBeside: (row, by) => {
      const all = executions.get(keyOf(row)) ?? [];
      const other = all[all.indexOf(row) + by];
      const earlier = by > 0 ? row : other;
      const isWhole = !omission && !row.turn.isCopy;
      const isInTurn = other?.turn === row.turn && row.turn.rows.every(({ line }) => line > 0);
      return { other, isKnown: isWhole || isInTurn || (!row.turn.isCopy && earlier?.order >= (omission?.order ?? 0)) };
    },
  };
};

/**
 * The event at which the diagram stands while a row is selected: the next one of its turn, or else the last one. A turn
 * without events stands at the last event before it.
 * @type {(run: PageRun, row: CodeRow) => RunEvent | undefined}
 */
const eventOfRow = (run, { turn, at, after }) => {
  if (turn.isCopy) return run.events.at(-1);
  const own = turn.events.find(({ number }) => number > after) ?? turn.events.at(-1);
  return own ?? run.events.findLast((event) => event.at < at || event.number <= after) ?? run.events[0];
};

/**
 * The first row of the last turn that begins on a node up to a time, or else of that node's first turn.
 * @type {(code: Code, node: number | null, at: number) => CodeRow | undefined}
 */
const rowAtTime = (code, node, at) => {
  const own = code.turns.filter((turn) => turn.node === node);
  return (own.findLast(({ rows }) => rows[0].at <= at) ?? own[0])?.rows[0];
};
