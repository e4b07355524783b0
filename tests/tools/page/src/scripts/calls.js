// The calls of clients: the requests of each call, and what the lab says about it.

const SAYS_MAX = 28;

const allMessagesOf = once((run) => messagesOf(run, { has: () => true }));

const clipped = (text = "a reply", most = SAYS_MAX) => (text.length > most ? `${text.slice(0, Math.max(0, most - 1))}\u2026` : text);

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

const callsByRpc = once((run) => new Map([...clientCallsOf(run).values()].flatMap((call) => call.rpcs.map(({ request }) => [request.sent.call, call]))));

// The call that an event begins or ends.
const callAt = (run, event) => clientCallsOf(run).get(event?.kind === "result" ? event.invoke : event?.number);

// The call that an event begins or ends, or for which its message is sent.
const operationAt = (run, event) => (event.leg ? callsByRpc(run).get(event.call) : callAt(run, event));

const titleOf = (run, { invoke, lab }) => `${operationName(run, invoke)}${lab.topic ? `, ${lab.topic}` : ""}`;

// What the client learns of one RPC, at the event at which it learns it. If it learns nothing, that is the last sending.
const aboutRpc = (run, { request, replies }) => {
  const { method, to } = request.sent;
  const whom = groupOf(run, to)?.name ?? nameOf(run, to);
  const reply = replies.find(({ arrived }) => arrived.length > 0) ?? replies[0];
  if (!reply) return { event: request.sent, text: `${method} to ${whom} ${request.losses.length > 0 ? "is lost" : "has no reply"}` };
  const text = (run.hasNamedGroups && labOf(run).reply?.(reply.sent)?.line) || `${whom} answers ${method}: ${clipped(reply.sent.says, 60)}`;
  return { event: reply.arrived[0] ?? reply.sent, text: reply.arrived.length === 0 && reply.losses.length > 0 ? `${text}; the reply is lost` : text };
};

// The log entries that a call's requests have got, each with the events in which it is appended, committed and received.
const entriesOfCall = (run, call) => call.rpcs.flatMap(({ request }) => request.arrived).filter(({ entry }) => entry !== undefined).map((arrival) => {
  const { entry: index, entry_term: term, node } = arrival;
  const receipt = run.eventOf(arrival.receipt);
  const group = groupOf(run, node);
  const later = run.events.slice(run.placeOf(arrival.number), receipt && run.placeOf(receipt.number));
  const append = later.find(({ kind, server, from, terms }) => kind === "append" && server === node && terms[index - from] === term);
  const commit = receipt && later.find((event) => event.kind === "commit" && groupOf(run, event.server)?.first === group.first && event.index >= index);
  return { index, term, group: group.name, arrival, append, commit, receipt };
});

// What happens to a call, in lines. Equal lines in a row are one line with a count.
const itineraryOf = (run, call) => {
  const { invoke, result, end } = call;
  const own = run.events.slice(run.placeOf(invoke.number), result ? run.placeOf(end) : undefined).filter(({ narration, node }) => narration && node === invoke.node);
  const ofEntries = entriesOfCall(run, call).flatMap(({ index, term, arrival, append, commit, receipt }) => [
    { event: append ?? arrival, text: `${nameOf(run, arrival.node)} appends it as entry ${index} of term ${term}` },
    commit && { event: commit, text: `${nameOf(run, commit.server)} commits entry ${index}` },
    receipt && { event: receipt, text: `the service of ${nameOf(run, receipt.node)} is the first to receive entry ${index}` },
  ]);
  const all = [
    { event: invoke, text: `${clientNameOf(run, invoke)} calls` },
    ...[...new Set([...own, ...call.lab.events ?? []])].map((event) => ({ event, text: event.narration ?? event.kind, isStrong: true })),
    ...call.rpcs.map((rpc) => aboutRpc(run, rpc)),
    ...ofEntries,
    result && { event: result, text: `the call returns ${result.outcome}` },
  ];
  const lines = [];
  for (const line of all.filter(Boolean).sort((a, b) => a.event.number - b.event.number)) {
    if (lines.at(-1)?.text === line.text) lines.at(-1).count += 1;
    else lines.push({ ...line, count: 1 });
  }
  return lines;
};
