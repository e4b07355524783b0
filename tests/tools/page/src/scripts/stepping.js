// @ts-check
// Says where each step of the debugger leads. Steps follow a reaction from thread to thread. At either end of it, they
// continue in the same thread, or else with the message that the thread has received or sent.

/** @typedef {ReturnType<typeof steppingOf>} Stepping */

/**
 * @param {PageRun} run
 * @param {Code} code
 */
const steppingOf = (run, code) => {
  const keyOf = (/** @type {CodeTurn} */ { input, thread, node }) => `${input ?? thread} on ${node}`;
  /** @type {Map<string, CodeTurn[]>} */
  const reactions = grouped(code.turns.toSorted((one, other) => one.share - other.share), keyOf);
  /** @type {Map<string, CodeTurn[]>} */
  const threads = grouped(code.turns, (/** @type {CodeTurn} */ { thread }) => thread);

  /** @type {(turns: CodeTurn[] | undefined, turn: CodeTurn, by: number) => CodeTurn | undefined} */
  const beside = (turns, turn, by) => {
    const other = turns?.[turns.indexOf(turn) + by];
    // In the omitted part of a run, the next turn on the page need not be the next one that ran.
    const isInOmittedPart = other && [turn, other].some(({ rows }) => code.mayLack(rows[0].at));
    return isInOmittedPart && keyOf(other) !== keyOf(turn) ? undefined : other;
  };

  /** @type {(turn: CodeTurn) => CodeRow | undefined} The row that has sent the message to which the turn reacts. */
  const senderOf = ({ input }) => {
    const arrival = run.eventOf(input ?? 0);
    const sent = arrival?.kind === "deliver" ? messageOf(run, arrival)?.sent : undefined;
    return sent && (code.rowAt(sent) ?? code.spawnerOf(sent));
  };

  /** @type {(turn: CodeTurn) => CodeRow | undefined} */
  const receiverOf = ({ events }) => {
    const reply = events.findLast(({ kind, leg }) => kind === "send" && leg === "reply");
    const arrival = reply && messageOf(run, reply)?.arrived[0];
    return arrival && code.rowAt(arrival);
  };

  /** @type {(row: CodeRow, by: number) => CodeRow | undefined} The next (1) or the previous (-1) recorded line. */
  const adjacent = ({ number, turn }, by) => {
    if (code.rows[number + by]?.turn === turn) return code.rows[number + by];
    const other = beside(reactions.get(keyOf(turn)), turn, by) ?? beside(threads.get(turn.thread), turn, by);
    return other?.rows.at(by > 0 ? 0 : -1) ?? (by > 0 ? receiverOf(turn) : senderOf(turn));
  };

  /** @type {(from: CodeRow, by: number, depth: number) => CodeRow | undefined} Skips the thread's rows from `depth` on. */
  const above = (from, by, depth) => {
    let row = adjacent(from, by);
    while (row && row.turn.thread === from.turn.thread && row.call.depth >= depth && (depth > 0 || keyOf(row.turn) === keyOf(from.turn))) {
      row = adjacent(row, by);
    }
    return row;
  };

  /** @type {Record<string, (row: CodeRow) => CodeRow | undefined>} */
  const moves = {
    next: (row) => above(row, 1, row.call.depth + 1),
    back: (row) => above(row, -1, row.call.depth + 1),
    into: (row) => adjacent(row, 1),
    "back-into": (row) => adjacent(row, -1),
    out: (row) => above(row, 1, row.call.depth),
    "turn-before": ({ turn }) => beside(threads.get(turn.thread), turn, -1)?.rows[0],
    "turn-after": ({ turn }) => beside(threads.get(turn.thread), turn, 1)?.rows[0],
  };
  return { moves, senderOf, reactionOf: (/** @type {CodeRow} */ { turn }) => reactions.get(keyOf(turn))?.flatMap(({ rows }) => rows) ?? [] };
};
