// @ts-check
// Follows one thing through the run: a client's call, one of the lab's own things such as a ballot, or the events that a
// search has found. The diagram highlights it, and the inspector lists its life.

/**
 * @typedef {object} Followable
 * @property {RunEvent} first
 * @property {string} title
 * @property {string} heading Its heading in the menu.
 * @property {() => (Thing["lines"][0] & { count?: number })[]} life
 * @property {any} [call]
 *
 * @typedef {Partial<Followable> & { title: string, events: Set<RunEvent> }} Followed
 */

/**
 * All that can be followed, by the number of its first event, in the order of the menu.
 * @type {(run: PageRun) => Map<number, Followable>}
 */
const followablesOf = once((/** @type {PageRun} */ run) => {
  const { things, notableCalls } = labOf(run);
  const rankOf = (/** @type {any} */ { isNotable, lab }) => (isNotable ? notableCalls?.headings.indexOf(lab.heading) ?? 0 : Number.MAX_SAFE_INTEGER);
  const calls = [...clientCallsOf(run).values()].sort((one, other) => rankOf(one) - rankOf(other)).map((call) => ({
    first: call.invoke, title: titleOf(run, call), call, life: () => itineraryOf(run, call),
    heading: call.isNotable ? `calls ${notableCalls?.words}: ${call.lab.heading}` : "calls",
  }));
  const own = things?.all.map(({ title, lines }) => ({ first: lines[0].event, title, heading: `${things.noun}s`, life: () => lines })) ?? [];
  return new Map([...own, ...calls].map((followable) => [followable.first.number, followable]));
});

/**
 * The events of a life, with the sending of each message that is among them or that belongs to one of its RPCs.
 * @type {(run: PageRun, followable: Followable) => Set<RunEvent>}
 */
const eventsOfLife = (run, { life, call }) => {
  const events = life().map(({ event }) => event);
  const named = new Set([...events, ...call?.lab.replies?.map(run.eventOf) ?? []].map((event) => event && messageOf(run, event)));
  const rpcs = rpcsOf(run).map((/** @type {any} */ { request, replies }) => [request, ...replies]).filter((/** @type {Message[]} */ all) => all.some((one) => named.has(one)));
  return new Set([...events, ...[...rpcs.flat(), ...call?.messages ?? []].map(({ sent }) => sent)]);
};

/** @type {(run: PageRun, view: { follow?: number, find?: string }) => Followed | undefined} */
const followedOf = (run, { follow = 0, find }) => {
  const followable = followablesOf(run).get(follow);
  if (followable) return { ...followable, events: eventsOfLife(run, followable) };
  if (!find) return undefined;
  return { title: `Events with "${find}"`, events: new Set(eventsMatching(run, find).flatMap((event) => [event, messageOf(run, event)?.sent ?? event])) };
};

/** @type {(run: PageRun) => Map<RunEvent, Followable>} The lab's thing that each event belongs to. */
const thingsByEvent = once((/** @type {PageRun} */ run) => new Map([...followablesOf(run).values()].filter(({ call }) => !call)
  .flatMap((thing) => thing.life().map(({ event }) => [messageOf(run, event)?.sent ?? event, thing]))));

/** @type {(run: PageRun, event: RunEvent) => Followable | undefined} */
const followableAt = (run, event) => (
  thingsByEvent(run).get(messageOf(run, event)?.sent ?? event) ?? followablesOf(run).get(operationAt(run, event)?.invoke.number)
);

/**
 * Says what has become of each log entry of a call. The record does not show which of them a service has ignored.
 * @type {(subject: Subject, call: any) => HTMLElement[]}
 */
const entryFates = ({ run, link }, call) => {
  const entries = entriesOfCall(run, call);
  const first = Math.min(...entries.filter((/** @type {any} */ { receipt }) => receipt).map((/** @type {any} */ { receipt }) => receipt.number));
  const { answered_by: server, entry: answered } = call.result ?? {};
  const lines = entries.map((/** @type {any} */ { index, term, group, arrival, append, receipt }) => {
    const committed = receipt?.number === first ? `is committed${entries.length > 1 ? " first" : ""}` : "is committed as a later copy";
    const fate = receipt ? committed : arrival.is_replaced ? "is replaced" : "is not known to be committed";
    const target = { event: (receipt ?? append ?? arrival).number, entry: index, group: group || undefined };
    const answer = index === answered && arrival.node === server ? `, and ${nameOf(run, server)} answers with it` : "";
    return htmlWith("p", "fate", link(target, `${group ? `${group}'s entry` : "Entry"} ${index} of term ${term}`), ` ${fate}${answer}.`);
  });
  return answered === undefined && server !== undefined ? [...lines, html("p", "", `Answered by ${nameOf(run, server)}.`)] : lines;
};

/**
 * The life of what is followed, or else of what the selected event belongs to.
 * @type {Section}
 */
const lifeSection = (subject) => {
  const { run, event, drawn, link } = subject;
  /** @type {Followable | undefined} */
  const thing = drawn.followed?.life ? drawn.followed : followableAt(run, event);
  if (!thing) return [];
  const list = eventList(subject, thing.life().map(({ count = 1, ...line }) => ({ ...line, text: count > 1 ? `${line.text} (${count}\u00a0times)` : line.text })));
  const isCut = run.placeOf(thing.first.number) < firstWholePlace(run);
  return [
    html("h3", "", thing.title),
    thing !== drawn.followed && htmlWith("p", "", link({ follow: thing.first.number }, "Follow it in the diagram")),
    list,
    ...(thing.call ? entryFates(subject, thing.call) : []),
    isCut && html("p", "values", "This page omits most events in this part of the run."),
  ];
};

/**
 * The menu of all that can be followed. Returns the function that shows what is followed.
 * @type {(run: PageRun, follow: (first?: number) => void) => (followed?: Followed) => void}
 */
const followMenuOf = (run, follow) => {
  const menu = /** @type {HTMLSelectElement} */ (elementOf("followables"));
  const all = [...followablesOf(run).values()];
  const nouns = [labOf(run).things?.noun, all.some(({ call }) => call) && "call"].filter(Boolean);
  menu.append(new Option(`Follow a ${nouns.join(" or a ")}`, ""));
  for (const [label, some] of grouped(all, (/** @type {Followable} */ { heading }) => heading)) {
    const options = Object.assign(html("optgroup"), { label });
    options.append(...some.map((/** @type {Followable} */ { first, title }) => new Option(`${momentOf(run, first.at, 3)} ${clipped(plain(title), 60)}`, `${first.number}`)));
    menu.append(options);
  }
  menu.addEventListener("change", () => follow(Number(menu.value) || undefined));
  elementOf("unfollow").addEventListener("click", () => follow(undefined));
  return (followed) => {
    menu.hidden = all.length === 0;
    menu.value = `${followed?.first?.number ?? ""}`;
    elementOf("unfollow").hidden = !followed;
    setText(elementOf("unfollow"), followed?.first ? "Show all" : `Show all, not only ${followed?.title.toLowerCase()}`);
  };
};
