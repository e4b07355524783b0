// @ts-check
// The inspector's sections about state: one log index on all servers, and the whole state of one server.

/** @type {(vote: number | null) => string} */
const voteWords = (vote) => (vote === null ? "no vote" : `vote S${vote}`);

/**
 * True if the servers' disks matter in this run. The parts before 2C ask for no disk.
 * @type {(run: PageRun) => boolean}
 */
const hasDisks = once((/** @type {PageRun} */ run) => run.header.rule === "PersistedBeforePromised" || run.events.some(({ kind }) => kind === "crash"));

/**
 * Says what a server has on its disk if that is not its term and vote, and is otherwise empty.
 * @type {(run: PageRun, life: Life) => string}
 */
const unsavedWords = (run, { term, vote, disk, isPartial }) => {
  if (!hasDisks(run) || isPartial || !disk || (disk[0] === term && disk[1] === vote)) return "";
  return `disk: term ${disk[0]}, ${voteWords(disk[1])}`;
};

/** @type {Section} */
const entrySection = ({ run, chosen: { entry: index, group: name }, event, state, groups: shown, link }) => {
  const groups = name ? serverGroupsOf(run).filter((group) => group.name === name) : shown;
  if (index === undefined || groups.length === 0) return [];
  const [, end] = sectionAround(run, run.placeOf(event.number));
  /** @type {(log: Log) => (Node | string)[]} */
  const appendLink = (log) => {
    const [term, digest] = entryOf(log, index) ?? [];
    const append = term !== undefined && run.events.findLast(({ kind, server, from, terms, digests }, place) => (
      place <= end && kind === "append" && server === log.node && terms?.[index - from] === term && digests[index - from] === digest
    ));
    return append ? [" ", link({ event: append.number }, nameOf(run, log.node))] : [];
  };
  // Servers that agree share a row, so that the differences stand out.
  /** @type {Map<string, Log[]>} */
  const agreeing = grouped(groups.flatMap((group) => comparedLogs(group, state).logs), (/** @type {Log} */ log) => entryWords(run, log, index));
  const rows = [...agreeing].map(([words, logs]) => {
    const links = logs.flatMap(appendLink);
    return [logs.map(({ node }) => nameOf(run, node)).join(" "), new Text(words), ...(links.length > 0 ? [htmlWith("p", "", " see it appended on", ...links)] : [])];
  });
  /** @type {(id: string, entry: number | undefined, sign: string, title: string) => HTMLElement} */
  const control = (id, entry, sign, title) => Object.assign(link({ entry }, sign), { id, title, ariaLabel: title });
  const controls = [
    index > 1 && control("entry-before", index - 1, "\u2039", "The previous entry"),
    control("entry-after", index + 1, "\u203a", "The next entry"),
    control("entry-close", undefined, "\u00d7", "Close (key Escape)"),
  ];
  return [htmlWith("header", "", html("h2", "", `Entry ${index}${name ? ` of ${name}` : ""}`), ...controls), rows.length > 0 ? pairList(rows) : html("p", "", "No log is known at this moment.")];
};

/**
 * The state of the selected event's server.
 * @type {Section}
 */
const stateSection = ({ run, event, state, stateAfter }) => {
  const node = serverOf(event, run.columns);
  const end = run.eventOf(event.section_end);
  const life = node === undefined ? null : (end ? stateAfter(end.number) : state).lives[node];
  if (!life) return [];
  const { role, term, vote, base, commit, applied, saved, disk, progress } = life;
  const known = [
    ["log", `up to ${lastIndex(life)}`],
    ["snapshot", base[0] > 0 ? `up to ${base[0]}, term ${base[1]}` : "none"],
    ["commit", `${commit}`],
    ["applied", `${applied}`],
    ...(hasDisks(run) ? [["disk", `${disk ? `term ${disk[0]}, ${voteWords(disk[1])}, ` : ""}log up to ${saved}`]] : []),
    ...progress.map(([peer, next, matched]) => [`for S${peer}`, `match ${matched}, next ${next}`]),
  ];
  const pairs = [["role", `${role} in term ${term}, ${voteWords(vote)}`], ...(life.isPartial ? [["log and disk", "not recorded here"]] : known)];
  return [html("h3", "", `${nameOf(run, node)} ${end ? "at the end of this critical section" : "afterwards"}`), pairList(pairs)];
};
