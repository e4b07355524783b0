// @ts-check
// The code that ran, which only a page from `lab why --lines` has. A *row* is one execution of a line. A *turn* is what one
// thread runs until it waits, or takes another input. The package `lines` writes all texts and links; this file only
// unpacks them.

/**
 * @typedef {object} PackedCode Rows are numbered across all turns, and most texts are positions in `texts`.
 * @property {{ name: string, path: string, text: string, colors: number[], counts: (number | null)[] }[]} files `colors` has
 *   pairs of a length and a position in `COLORS`.
 * @property {PackedTurn[]} turns In the order in which they begin.
 * @property {string[]} texts
 * @property {any[]} shapes The different rows, values and calls.
 * @property {number[][]} trees A value's text, followed by the key and the tree of each of its parts.
 * @property {{ name: string, writes: number[] }[]} fields `writes` has pairs of a row and a text.
 * @property {number[]} inputs For each share of a reaction, the number of the reaction's input.
 * @property {number[]} handled Pairs of a request's arrival, and the row at which another thread takes that request.
 * @property {number[]} spawned Pairs of an event that has no row, and the row that has spawned its thread.
 * @property {number | null} start The row at which the page opens.
 * @property {boolean} is_marked True if that row is known to be the decisive one.
 * @property {[sentence: string, row: number][]} origins Where the values of that row's reaction come from.
 * @property {{ from: number | null, to: number | null, sentence: string } | null} omission The page has all rows only between
 *   these times.
 *
 * @typedef {[node: number | null, copy: number, thread: number, first: [order: number, at: number, event: number],
 *   stretches: [rows: number, share: number | null, heading: string][], events: number[], rows: number[],
 *   calls: number[]]} PackedTurn Its rows count from `first`. `events` has pairs of an event and its row.
 * @typedef {[file: number, line: number, order: number, at: number, event: number, call: number, notes: number,
 *   omitted: number, ...values: number[]]} PackedRow
 * @typedef {[label: number, tree: number, predicate: number, field: number | null, source?: number | null,
 *   columns?: number[], rewrite?: number, rewriter?: number]} PackedValue A result has no columns, and has its `delay`
 *   in place of a source.
 * @typedef {[name: number, caller: number | null, parameters: number[]]} PackedCall In both, the rows of the same turn
 *   count from -1 downward.
 *
 * @typedef {{ key: string, text: string, parts: () => Tree[] }} Tree A value, or a part of one.
 *
 * @typedef {object} CodeValue A value that a row reads, receives, sets or returns.
 * @property {string} id The numbers of its row and its position there, as in `12.0`.
 * @property {CodeRow} row
 * @property {Tree} tree
 * @property {string} predicate The rest of the sentence about it.
 * @property {PackedCode["fields"][0]} [field]
 * @property {CodeRow} [source] The row that has written, sent or saved it.
 * @property {number[]} columns Where each mention on its line begins and ends.
 * @property {boolean} isResult True if the row sets or returns it.
 * @property {number} delay The number of further rows that run before a result is known.
 * @property {string} [rewrite] The sentence about a later write of the same value.
 * @property {CodeRow} [rewriter]
 *
 * @typedef {PackedCode["files"][0] & { number: number, lines: string[] }} SourceFile
 * @typedef {{ name: string, caller?: CodeRow, depth: number, parameters: () => Tree[] }} CodeCall
 *
 * @typedef {object} CodeTurn
 * @property {string} heading
 * @property {number | null} node
 * @property {boolean} isCopy True for a server that was started from a copy of a disk, and that has its own clock.
 * @property {string} thread
 * @property {number} share The position of its share among those of all reactions.
 * @property {number} [input] The event with which its reaction begins.
 * @property {CodeRow[]} rows
 * @property {RunEvent[]} events
 *
 * @typedef {object} CodeRow
 * @property {number} number
 * @property {CodeTurn} turn
 * @property {SourceFile} file
 * @property {number} line
 * @property {CodeCall} call
 * @property {number} order Its position in the run.
 * @property {number} at
 * @property {number} after The number of its thread's latest event.
 * @property {string} notes
 * @property {number} omitted The number of its values that the page leaves out.
 * @property {number} base The first row of its packed turn.
 * @property {PackedRow} shape
 *
 * @typedef {NonNullable<ReturnType<typeof readCode>>} Code
 */

const COLORS = ["", "comment", "keyword", "type", "literal", "function"];

/** @type {(numbers: number[]) => [number, number][]} */
const pairsOf = (numbers) => Array.from({ length: numbers.length / 2 }, (_, pair) => [numbers[2 * pair], numbers[2 * pair + 1]]);

/**
 * Returns undefined for an ordinary page.
 * @param {PageRun} run
 * @param {PackedCode | null} packed
 */
const readCode = (run, packed) => {
  if (!packed) return undefined;
  const { texts, shapes, trees } = packed;
  const files = packed.files.map((file, number) => ({ ...file, number, lines: file.text.replace(/\n$/, "").split("\n") }));
  /** @type {CodeRow[]} */
  const rows = [];
  /** @type {CodeTurn[]} */
  const turns = [];
  /** @type {(base: number, link?: number | null) => CodeRow | undefined} */
  const linked = (base, link) => (typeof link === "number" ? rows[link < 0 ? base - link - 1 : link] : undefined);
  /** @type {(pair: [number, number]) => Tree} */
  const treeOf = ([key, tree]) => ({ key: texts[key], text: texts[trees[tree][0]], parts: () => pairsOf(trees[tree].slice(1)).map(treeOf) });
  /** @type {(base: number, call: PackedCall) => CodeCall} */
  const callOf = (base, [name, link, parameters]) => {
    const caller = linked(base, link);
    return { name: texts[name], caller, depth: caller ? caller.call.depth + 1 : 0, parameters: () => pairsOf(parameters).map(treeOf) };
  };

  for (const [node, copy, thread, [firstOrder, firstAt, firstEvent], stretches, , ownRows, ownCalls] of packed.turns) {
    const base = rows.length;
    /** @type {CodeCall[]} */
    const calls = [];
    for (const [length, share, heading] of stretches) {
      /** @type {CodeTurn} */
      const turn = { heading, node, isCopy: copy > 0, thread: `${copy} ${thread}`, share: share ?? 0, input: packed.inputs[share ?? -1], rows: [], events: [] };
      turns.push(turn);
      while (turn.rows.length < length) {
        /** @type {PackedRow} */
        const shape = shapes[ownRows[rows.length - base]];
        const [file, line, order, at, event, call, notes, omitted] = shape;
        const row = {
          number: rows.length, turn, file: files[file], line, call: (calls[call] ??= callOf(base, shapes[ownCalls[call]])), base, shape,
          order: firstOrder + order, at: firstAt + at, after: firstEvent + event, notes: texts[notes], omitted,
        };
        rows.push(row);
        turn.rows.push(row);
      }
    }
  }

  /** @type {(pairs: number[]) => Map<number, CodeRow>} */
  const rowsByEvent = (pairs) => new Map(pairsOf(pairs).map(([event, row]) => [event, rows[row]]));
  const [running, spawners, takers] = [packed.turns.flatMap((turn) => turn[5]), packed.spawned, packed.handled].map(rowsByEvent);
  // The test records its call of the student's code just before it enters the server, where another turn begins.
  for (const row of rows.toReversed()) if (run.eventOf(row.after)?.kind === "call" && !row.turn.isCopy) running.set(row.after, row);
  // A lab's event names its line. If that line has waited, it began in an earlier turn than the event.
  /** @type {(run: PageRun) => Map<string, CodeRow[]>} */
  const rowsByPlace = once(() => grouped(rows.filter(({ turn }) => !turn.isCopy), (/** @type {CodeRow} */ { file, line, turn }) => `${turn.node} ${file.path}:${line}`));
  const mayLack = (/** @type {number} */ at) => at <= (packed.omission?.from ?? -1) || at >= (packed.omission?.to ?? Infinity);
  for (const { number, node, place, at } of run.events.filter((event) => event.narration && event.place && !mayLack(event.at))) {
    const row = rowsByPlace(run).get(`${node} ${lineOfPlace(place)}`)?.findLast((other) => other.after < number && other.at <= at);
    if (row) running.set(number, row);
  }
  // Another server's thread may be running when a check warns.
  for (const { kind, number, server, node } of run.events) if (kind === "warning" && running.get(number)?.turn.node !== (server ?? node)) running.delete(number);
  for (const event of run.events) if (!BOOKKEEPING.has(event.kind)) running.get(event.number)?.turn.events.push(event);

  const first = rows[packed.start ?? -1];
  // Without a mark of its own, the page opens at the report's line, if that is in the same turn or in the story.
  const cited = run.header.story.steps.toReversed().flatMap((/** @type {{ event: number }} */ { event }) => running.get(event) ?? []);
  const isReported = (/** @type {CodeRow} */ { file, line }) => `${file.path}:${line}` === lineOfPlace(run.header.place ?? "");
  return {
    files, rows, turns, omission: packed.omission, origins: packed.origins, turnOfOrigins: first?.turn, mayLack,
    start: (!packed.is_marked && first && [...first.turn.rows, ...cited].find(isReported)) || first,
    isMarked: packed.is_marked,
    /** @type {(row: CodeRow) => CodeValue[]} */
    valuesOf: (row) => row.shape.slice(8).map((shape, position) => {
      /** @type {PackedValue} */
      const [label, tree, predicate, field, source, columns, rewrite, rewriter] = shapes[shape];
      return {
        id: `${row.number}.${position}`, row, tree: treeOf([label, tree]), predicate: texts[predicate], field: packed.fields[field ?? -1],
        ...(columns ? { source: linked(row.base, source), columns, isResult: false, delay: 0 } : { columns: [], isResult: true, delay: source ?? 0 }),
        rewrite: texts[rewrite ?? -1], rewriter: linked(row.base, rewriter),
      };
    }),
    /** @type {(field: PackedCode["fields"][0]) => { row: CodeRow, text: string }[]} */
    writesOf: ({ writes }) => pairsOf(writes).map(([row, text]) => ({ row: rows[row], text: texts[text] })),
    /** @type {(file: SourceFile, line: number) => CodeRow[]} */
    executionsOf: (file, line) => rows.filter((row) => row.line === line && row.file === file).sort((one, other) => one.order - other.order),
    /** @type {(event: { number: number }) => CodeRow | undefined} */
    rowAt: ({ number }) => running.get(number),
    /** @type {(event: RunEvent) => CodeRow | undefined} */
    spawnerOf: ({ number }) => spawners.get(number),
    /** @type {(arrival: RunEvent) => CodeRow | undefined} */
    takerOf: ({ number }) => takers.get(number),
  };
};

/** @type {(place: string) => string} Removes the column from a place. */
const lineOfPlace = (place) => place.replace(/(:\d+):\d+$/, "$1");

/**
 * The event at which the diagram stands while a row is selected: the next one of its turn, or else the last one. A turn
 * without events stands at the last event before it.
 * @type {(run: PageRun, row: CodeRow) => RunEvent | undefined}
 */
const eventOfRow = (run, { turn, at, after }) => {
  if (turn.isCopy) return run.events.at(-1);
  const own = turn.events.find(({ number }) => number > after) ?? turn.events.at(-1);
  return own ?? run.events[Math.max(0, lastUpTo(run.events, 0, (event) => Number(event.at >= at && event.number > after)))];
};

/**
 * The row that the editor shows: the selected one, or else the one that is running at the selected event or has spawned
 * its thread. The failure itself stands for the marked row.
 * @type {(subject: Subject) => CodeRow | undefined}
 */
const selectedRow = (subject) => {
  const { code, chosen, event } = subject;
  if (!code) return undefined;
  const marked = isFailure(subject) && code.isMarked ? code.start : undefined;
  return code.rows[chosen.row ?? -1] ?? marked ?? code.rowAt(event) ?? code.spawnerOf(event);
};

/** @type {(run: PageRun, node: number | null) => string} */
const ownerOf = (run, node) => (node === null ? "test" : nameOf(run, node));

/** @type {(run: PageRun, row: CodeRow) => string} */
const whenOf = (run, { turn, at }) => (turn.isCopy ? "in the copy" : `${momentOf(run, at)} ${ownerOf(run, turn.node)}`);

/** @type {(row: CodeRow) => string} */
const placeOf = ({ file, line }) => `${file.name}:${line}`;

/** @type {(row: CodeRow) => string} */
const codeOf = ({ file, line }) => file.lines[line - 1].trim();
