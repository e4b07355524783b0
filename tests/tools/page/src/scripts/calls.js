// The calls of clients: the requests of each call, and what the lab says about it.

const SAYS_MAX = 28;

const allMessagesOf = once((run) => messagesOf(run, { has: () => true }));

const clipped = (text = "a reply", most = SAYS_MAX) => (text.length > most ? `${text.slice(0, most - 1)}\u2026` : text);

// Each request with its replies. A request that arrives twice has two replies.
const rpcsOf = once((run) => {
  const all = grouped(allMessagesOf(run), ({ sent }) => `${sent.call} ${sent.leg === "request" ? sent.from : sent.to}`);
  return [...all.values()].filter(([first]) => first.sent.leg === "request").map(([request, ...replies]) => ({ request, replies }));
});

// The calls by the numbers of their `invoke` events. A client makes one call at a time.
const clientCallsOf = once((run) => {
  const calls = new Map();
  const last = new Map();
  const requests = new Map(rpcsOf(run).map((rpc) => [rpc.request.sent, rpc]));
  for (const event of run.events) {
    if (event.kind === "invoke" && (!run.hasNamedGroups || partyOf(run, event.node))) {
      calls.set(event.number, { invoke: event, result: null, end: Infinity, rpcs: [] });
      last.set(event.node, calls.get(event.number));
    } else if (event.kind === "result" && calls.has(event.invoke)) Object.assign(calls.get(event.invoke), { result: event, end: event.number });
    else if (requests.has(event) && last.get(event.from)?.result === null) last.get(event.from).rpcs.push(requests.get(event));
  }
  for (const call of calls.values()) {
    call.messages = call.rpcs.flatMap(({ request, replies }) => [request, ...replies]);
    call.lab = (run.hasNamedGroups && labOf(run).call?.({ invoke: call.invoke, end: call.end, requests: call.rpcs.map(({ request }) => request.sent) })) || {};
    call.isNotable = labOf(run).notableCalls?.headings.includes(call.lab.heading) ?? false;
  }
  return calls;
});

// The call that an event begins or ends.
const callAt = (run, event) => (run.hasNamedGroups ? clientCallsOf(run).get(event?.kind === "result" ? event.invoke : event?.number) : undefined);

const callsByRpc = once((run) => new Map([...clientCallsOf(run).values()].flatMap((call) => call.rpcs.map(({ request }) => [request.sent.call, call]))));

// The call that an event begins or ends, or for which its message is sent.
const operationAt = (run, event) => (event.leg ? callsByRpc(run).get(event.call) : clientCallsOf(run).get(event.kind === "result" ? event.invoke : event.number));

// The calls that the lab offers to follow, in the order of its headings.
const notableCallsOf = (run) => {
  const calls = run.hasNamedGroups ? [...clientCallsOf(run).values()] : [];
  return (labOf(run).notableCalls?.headings ?? []).flatMap((heading) => calls.filter(({ lab }) => lab.heading === heading));
};

const titleOf = (run, { invoke, lab }) => `${clipped(operationName(run, invoke), 50)}${lab.topic ? `, ${lab.topic}` : ""}`;

const aboutRpc = (run, { request, replies }) => {
  const { method, to } = request.sent;
  const whom = groupOf(run, to)?.name ?? nameOf(run, to);
  const reply = replies.find(({ arrived }) => arrived.length > 0) ?? replies[0];
  if (!reply) return { event: request.sent, text: `${method} to ${whom} ${request.losses.length > 0 ? "is lost" : "has no reply"}` };
  const text = (run.hasNamedGroups && labOf(run).reply?.(reply.sent)?.line) || `${whom} answers ${method}: ${clipped(reply.sent.says, 60)}`;
  return { event: reply.sent, text: reply.arrived.length === 0 && reply.losses.length > 0 ? `${text}; the reply is lost` : text };
};

// What happens to a call, in lines. Between two of the lab's events, equal tries are one line with a count.
const itineraryOf = (run, call) => {
  const all = [
    { event: call.invoke, text: `${clientNameOf(run, call.invoke)} calls` },
    ...(call.lab.events ?? []).map((event) => ({ event, text: event.narration ?? event.kind, isOfLab: true })),
    ...call.rpcs.map((rpc) => ({ ...aboutRpc(run, rpc), count: 1 })),
    ...(call.result ? [{ event: call.result, text: `the call returns ${call.result.outcome}` }] : []),
  ];
  const lines = [];
  for (const line of all.sort((a, b) => a.event.number - b.event.number)) {
    const same = line.count && lines.slice(lines.findLastIndex(({ count }) => !count) + 1).find(({ text }) => text === line.text);
    if (same) same.count += 1;
    else lines.push(line);
  }
  return lines;
};
