// The calls of clients in a run with named groups: the requests of each call, and the moves of its shard that it meets.

const SAYS_MAX = 28;

const allMessagesOf = once((run) => messagesOf(run));

const clipped = (text = "a reply", most = SAYS_MAX) => (text.length > most ? `${text.slice(0, most - 1)}\u2026` : text);

// Each request with its replies. A request that arrives twice has two replies.
const rpcsOf = once((run) => {
  const all = grouped(allMessagesOf(run), ({ sent }) => `${sent.call} ${sent.leg === "request" ? sent.from : sent.to}`);
  return [...all.values()].filter(([first]) => first.sent.leg === "request").map(([request, ...replies]) => ({ request, replies }));
});

// The steps that concern a call: those of each move that was under way during the call, or since the shard has left the
// first group that the call has tried.
const movesOf = (run, { invoke, end, shard, groups }) => {
  const shards = shardsOf(run);
  const all = shards?.steps.filter((step) => step.shard === shard) ?? [];
  const firsts = all.filter(({ turn }) => turn === "first");
  const lastFreeze = (group, before) => firsts.findLast((step) => step.step === "Freeze" && (!group || step.group === group) && step.number < before);
  const isFrozen = shards?.periodAt(shard, invoke.number)?.holders.every((holder) => holder.isFrozen);
  const earlier = [isFrozen && lastFreeze(null, invoke.number), groups.length > 1 && lastFreeze(groups[0], end)].filter(Boolean);
  const since = Math.min(invoke.number, ...earlier.map(({ number }) => number));
  const met = firsts.filter(({ step, number }) => step !== "Delete" && number >= since && number < end);
  const numbers = new Set(met.map(({ configuration }) => configuration));
  const isMeant = (step) => (step.turn === "first" ? numbers.has(step.configuration) : step.number > invoke.number && step.number < end);
  return { steps: all.filter(isMeant), numbers, crosses: met.length > 0, isDuring: Boolean(isFrozen) || met.some(({ number }) => number > invoke.number) };
};

// The calls by the numbers of their `invoke` events. A client makes one call at a time.
const clientCallsOf = once((run) => {
  const calls = new Map();
  const last = new Map();
  const requests = new Map(rpcsOf(run).map((rpc) => [rpc.request.sent, rpc]));
  for (const event of run.events) {
    if (event.kind === "invoke" && partyOf(run, event.node)) {
      calls.set(event.number, { invoke: event, result: null, end: Infinity, rpcs: [] });
      last.set(event.node, calls.get(event.number));
    } else if (event.kind === "result" && calls.has(event.invoke)) Object.assign(calls.get(event.invoke), { result: event, end: event.number });
    else if (requests.has(event) && last.get(event.from)?.result === null) last.get(event.from).rpcs.push(requests.get(event));
  }
  for (const call of calls.values()) {
    const sends = call.rpcs.map(({ request }) => request.sent);
    call.shard = sends.find(({ shard }) => shard !== undefined)?.shard;
    call.groups = [...new Set(sends.map(({ to }) => groupOf(run, to)).filter((group) => group?.is_raft).map(({ name }) => name))];
    call.messages = call.rpcs.flatMap(({ request, replies }) => [request, ...replies]);
    Object.assign(call, movesOf(run, call));
  }
  return calls;
});

// The call that an event begins or ends.
const callAt = (run, event) => (run.hasNamedGroups ? clientCallsOf(run).get(event?.kind === "result" ? event.invoke : event?.number) : undefined);

// The calls that meet a move. Those during which the shard was on its way come first.
const crossingCallsOf = (run) => (run.hasNamedGroups ? [...clientCallsOf(run).values()].filter(({ crosses }) => crosses).sort((a, b) => b.isDuring - a.isDuring) : []);

const titleOf = (run, { invoke }) => `${nameOf(run, invoke.node)}: ${clipped(invoke.what, 44)}`;

// The number of the configuration that was current when the store sent this reply. Undefined for another message.
const configurationIn = (run, { leg, from, number }) => (leg === "reply" && groupOf(run, from)?.is_raft === false ? shardsOf(run)?.configurationAt(number) : undefined);

const aboutRpc = (run, { request, replies }) => {
  const { method, to } = request.sent;
  const whom = groupOf(run, to)?.name ?? nameOf(run, to);
  const reply = replies.find(({ arrived }) => arrived.length > 0) ?? replies[0];
  if (!reply) return { event: request.sent, text: `${method} to ${whom} ${request.losses.length > 0 ? "is lost" : "has no reply"}` };
  const configuration = configurationIn(run, reply.sent);
  const text = configuration === undefined ? `${whom} answers ${method}: ${clipped(reply.sent.says)}` : `reads the store, where configuration ${configuration} is current`;
  return { event: reply.sent, text: reply.arrived.length === 0 && reply.losses.length > 0 ? `${text}; the reply is lost` : text };
};

// What happens to a call, in lines. Between two steps of a move, equal tries are one line with a count.
const itineraryOf = (run, call) => {
  const published = shardsOf(run)?.configurations.filter(({ configuration }) => call.numbers.has(configuration)) ?? [];
  const all = [
    { event: call.invoke, text: `${nameOf(run, call.invoke.node)} calls` },
    ...[...call.steps, ...published].map((event) => ({ event, text: event.narration, isOfMove: true })),
    ...call.rpcs.map((rpc) => ({ ...aboutRpc(run, rpc), count: 1 })),
    ...(call.result ? [{ event: call.result, text: `the call returns ${clipped(call.result.outcome, 44)}` }] : []),
  ];
  const lines = [];
  for (const line of all.sort((a, b) => a.event.number - b.event.number)) {
    const same = line.count && lines.slice(lines.findLastIndex(({ count }) => !count) + 1).find(({ text }) => text === line.text);
    if (same) same.count += 1;
    else lines.push(line);
  }
  return lines;
};
