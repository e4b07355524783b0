// @ts-check
// The inspector's sections about the selected event: what happened, why, what followed, and where in the source.

/** @type {(subject: Subject) => boolean} */
const isFailure = ({ run: { header }, chosen }) => header.verdict === "fail" && chosen.step === header.story.steps.length - 1;

/** @type {Section} */
const headingSection = (subject) => {
  const { run, chosen, event } = subject;
  const own = isTransfer(event) ? transferWords(run, event) : markWords(run, event);
  // The story has the words of its own lines, and the top of the page has those of the failure.
  const told = run.header.story.steps[chosen.step]?.text;
  const isTold = ["violation", "fail"].includes(event.kind) || own.replaceAll(":", "") === told?.replaceAll(":", "")
    || (event.kind === "invoke" && told === `${clientNameOf(run, event)} begins with ${event.what}`);
  const heading = !(chosen.step >= 0 && isTold) && htmlWith("h2", isFailure(subject) ? "wrong" : "", chosen.step >= 0 && html("b", "", `${chosen.step + 1}`), own);
  const [from, to] = sectionAround(run, run.placeOf(event.number));
  const changes = event.labels || event.joins ? run.events.slice(from, to + 1).filter((other) => other.labels || other.joins) : [];
  const node = nodeOf(run, event);
  const where = [`${momentOf(run, event.at, 6)}${run.header.clock ? "" : " s"}`, node !== "-" && node, event.thread && `thread ${event.thread}`];
  const lines = [
    event.kind !== "warning" && changes.map((change) => run.wordsOf(change)).join("; "),
    labOf(run).about?.(event),
    event.sentence,
    ...partitionsAt(run, event),
  ];
  return [heading, html("p", "values", where.filter(Boolean).join(" \u00b7 ")), ...lines.map((line) => line && html("p", "", line))];
};

/** @type {Section} */
const causesSection = (subject) => {
  const { run, event } = subject;
  const { causes, isCut } = causesOf(run, event);
  /** @type {number[]} */
  const cited = isFailure(subject) ? run.header.evidence ?? [] : [];
  const evidence = cited.flatMap((number) => run.eventOf(number) ?? []).filter((other) => other !== event && !causes.includes(other) && isListed(run, other));
  const listOf = (/** @type {RunEvent[]} */ events) => eventList(subject, events.map((other) => ({ event: other })));
  return [
    ...(causes.length > 0 || isCut ? [html("h3", "", "Caused by"), listOf(causes)] : []),
    isCut && html("p", "values", "The next earlier cause is in the part of the run that this page omits."),
    ...(evidence.length > 0 ? [html("h3", "", "Evidence"), listOf(evidence.slice(-EFFECTS_MAX))] : []),
  ];
};

/** @type {Section} */
const effectsSection = (subject) => {
  const { run } = subject;
  // The end of the run repeats its violation, and the top of the page has both.
  const isNews = (/** @type {RunEvent} */ { kind }) => kind !== "fail" && kind !== "violation";
  const all = effectsOf(run, subject.event);
  const ending = isFailure(subject) ? undefined : all.find((event) => !isNews(event));
  const effects = all.filter((event) => isNews(event) || event === ending).map((event) => ({ event }));
  const isCut = run.placeOf(subject.event.number) < firstWholePlace(run);
  if (effects.length === 0 && !isCut) return [];
  return [
    html("h3", "", "Leads to"),
    eventList(subject, effects),
    isCut && html("p", "values", "This page omits most events in this part of the run."),
  ];
};

/**
 * @typedef {{ place: string, first_line: number, above: string[], marked: string[], below: string[] }} Excerpt
 * @type {(excerpt: Excerpt, label?: string) => HTMLElement}
 */
const excerptElement = ({ first_line: firstLine, above, marked: [before, marked, after], below }, label) => {
  const lines = [...above, before + marked + after, ...below];
  // The panel is narrow, so the indentation that all lines have is left out.
  const indent = Math.min(before.length, ...lines.filter((line) => line.trim()).map((line) => line.search(/\S/)));
  return htmlWith("div", "code", ...lines.flatMap((line, row) => {
    const pieces = (/** @type {string} */ text) => breakable(text, /(?<=\S)(?=\.[a-z])|(?<=\()(?!\))/);
    const parts = row === above.length ? [...pieces(before.slice(indent)), html("mark", "", marked), ...pieces(after)] : pieces(line.slice(indent));
    const code = htmlWith("code", "", ...parts);
    // A long line continues below its own start.
    code.style.setProperty("--indent", `min(${Math.max(0, line.search(/\S/) - indent) + 2}ch, 8ch)`);
    return [html("i", "", `${firstLine + row}`), code, ...(label && row === above.length ? [html("p", "label", label)] : [])];
  }));
};

/** @type {Section} */
const sourceSection = (subject) => {
  const { header } = subject.run;
  if (subject.code) return [];
  const places = [isFailure(subject) && header.place, header.story.steps[subject.chosen.step]?.place].filter(Boolean);
  /** @type {Excerpt[]} */
  const excerpts = header.excerpts ?? [];
  return excerpts.filter((excerpt) => places.some((place) => `${place}:`.startsWith(`${excerpt.place}:`))).flatMap((excerpt) => {
    if (!`${header.place}:`.startsWith(`${excerpt.place}:`)) return [html("h3", "", excerpt.place), excerptElement(excerpt)];
    // The marked line may have run at another time than the selected event, or on another node.
    return [html("h3", "", "The report's place to start"), html("p", "values", excerpt.place), excerptElement(excerpt, header.mark_label)];
  });
};

/**
 * A command with a button that copies it.
 * @type {(id: string, text: string) => HTMLElement}
 */
const commandElement = (id, text) => {
  const command = Object.assign(html("code"), { id });
  // A line does not end within an option.
  command.append(...text.split(/ (?=--)/).flatMap((part) => [" ", Object.assign(html("span"), { textContent: part })]).slice(1));
  const copy = Object.assign(html("button", "", "Copy"), { id: `copy-${id}` });
  copy.addEventListener("click", () => copyText(command, text, copy));
  return htmlWith("p", "again", command, copy);
};

/**
 * The lines of `lab why --switch`, for a preemption that the story cites.
 * @type {Section}
 */
const switchSection = ({ run, event }) => {
  if (!event.explanation) return [];
  const command = `${run.header.rerun.replace("lab replay", "lab why")} --switch ${event.switch} --without`;
  return [html("h3", "", `Switch ${event.switch}`), html("pre", "", event.explanation.replaceAll("`", "")), commandElement("without", command)];
};

/** @type {Section} */
const recordSection = ({ run, chosen, event }) => {
  const fields = htmlWith("details", "", html("summary", "", `The fields of event ${event.number}`), pairList([["kind", event.kind], ...fieldsOf(event)].map(([name, value]) => [name, literalCode(value)])));
  if (!run.header.rerun) return [fields];
  const moment = chosen.step >= 0 ? `line:${chosen.step + 1}` : `${(event.at / 1e6).toFixed(6)}s`;
  const command = `${run.header.rerun.replace("lab replay", "lab debug")} --at ${moment}`;
  return [html("h3", "", "Stop here in a debugger"), commandElement("debug", command), fields];
};
