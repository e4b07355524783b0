// @ts-check
// Derives what each acceptor has promised and accepted from the events, which `../events.rs` describes. The tests see
// only replies, so this is what an acceptor has said. A faulty acceptor may have forgotten it.

/**
 * @typedef {object} Acceptor What one acceptor has said about one key.
 * @property {number} node
 * @property {RunEvent[]} replies
 * @property {RunEvent[]} promised The replies that have raised its promise. An acceptance is a promise too.
 * @property {RunEvent[]} accepted The replies that have raised its accepted ballot.
 *
 * @typedef {{ key: string, acceptors: Acceptor[], chosen: RunEvent[] }} KeyHistory
 */

/** @type {(one: RunEvent, other: RunEvent) => boolean} */
const isHigher = (one, other) => {
  const [[round, proposer], [otherRound, otherProposer]] = [one, other].map((it) => it.ballot.split(".").map(BigInt));
  return round === otherRound ? proposer > otherProposer : round > otherRound;
};

/**
 * The events with these actions whose ballots exceed all earlier ones. Replies may leave out of order.
 * @type {(events: RunEvent[], actions: string[]) => RunEvent[]}
 */
const risesOf = (events, actions) => {
  /** @type {RunEvent[]} */
  const rises = [];
  for (const event of events.filter(({ action }) => actions.includes(action))) {
    const last = rises.at(-1);
    if (!last || isHigher(event, last)) rises.push(event);
  }
  return rises;
};

/** @type {(rises: RunEvent[], event: RunEvent) => RunEvent | undefined} */
const latestAt = (rises, { number }) => rises.findLast((rise) => rise.number <= number);

/** @type {(ballots: RunEvent[], key: string, acceptorCount: number) => KeyHistory} */
const historyOf = (ballots, key, acceptorCount) => {
  const events = ballots.filter((event) => event.key === key);
  const acceptors = Array.from({ length: acceptorCount }, (_, node) => {
    const replies = events.filter((event) => event.node === node);
    const promised = risesOf(replies, ["promise", "accept", "choose"]);
    return { node, replies, promised, accepted: risesOf(replies, ["accept", "choose"]) };
  });
  return { key, acceptors, chosen: risesOf(events, ["choose"]) };
};
