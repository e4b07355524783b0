// @ts-check
// Gives each ballot its life, so that a reader can follow it.

/**
 * Returns the ballots in the order in which they begin.
 * @type {(run: Run, ballots: RunEvent[]) => Thing[]}
 */
const ballotsOf = (run, ballots) => {
  /** @type {Map<number, any>} The RPC of each reply. */
  const rpcs = new Map(rpcsOf(run).flatMap((/** @type {any} */ rpc) => rpc.replies.map((/** @type {Message} */ { sent }) => [sent.number, rpc])));
  /** @type {(event: RunEvent) => Thing["lines"]} What the proposer learns of an acceptor's answer. */
  const deliveryOf = (event) => {
    const { replies = [] } = rpcs.get(event.causes.at(-1) ?? 0) ?? {};
    /** @type {Message | undefined} */
    const reply = replies.find((/** @type {Message} */ { sent }) => sent.number === event.causes.at(-1));
    const [end] = reply ? [...reply.arrived, ...reply.losses] : [];
    if (!reply || !end) return [];
    const what = `${nameOf(run, reply.sent.from)}'s reply to ${reply.sent.method}`;
    return [{ event: end, text: end.kind === "deliver" ? `${nameOf(run, reply.sent.to)} receives ${what}` : `${what} is not received` }];
  };
  /** @type {Map<string, RunEvent[]>} */
  const lives = grouped(ballots, (/** @type {RunEvent} */ { ballot, key }) => `Ballot ${ballot} for ${JSON.stringify(key)}`);
  return [...lives].map(([title, events]) => {
    const lines = events.flatMap((event) => [{ event, isStrong: ["prepare", "propose", "choose"].includes(event.action) }, ...deliveryOf(event)]);
    return { title, lines: lines.sort((one, other) => one.event.number - other.event.number) };
  });
};
