// @ts-check
// The editor: one whole source file, in which the lines of the selected reaction are marked and have their values.

/** The editor keeps this many pixels in view around the selected line. */
const EDITOR_MARGIN = 60;

/**
 * Chooses the execution of each line whose values are shown: the last one up to `selected`, or else the first one after it.
 * In a loop, the lines below the selected one prefer the execution that comes next.
 * @type {(reaction: CodeRow[], selected: CodeRow, file: SourceFile) => Map<number, { row: CodeRow, isAhead: boolean }>}
 */
const shownExecutions = (reaction, selected, file) => {
  const shown = new Map();
  const position = reaction.indexOf(selected);
  reaction.forEach((row, at) => {
    const known = shown.get(row.line);
    const isBelow = row.call === selected.call && row.line > selected.line && !known?.isAhead;
    if (row.file === file && (at <= position || !known || isBelow)) shown.set(row.line, { row, isAhead: at > position });
  });
  return shown;
};

/** @type {(value: CodeValue) => Target} */
const targetOfValue = ({ id, row, source }) => ({ row: (source ?? row).number, value: id });

/**
 * @param {PageRun} run
 * @param {Code} code
 * @param {(target: Target, isStep?: boolean) => void} select
 */
const editorOf = (run, code, select) => {
  const source = elementOf("source");
  const stepping = steppingOf(run, code);
  /** @type {Subject} */
  let subject;
  /** @type {CodeRow | undefined} */
  let selected;
  /** @type {SourceFile | undefined} */
  let file;
  /** @type {ReturnType<typeof shownExecutions>} */
  let executions = new Map();
  /** @type {Set<number>} The lines that have more than their plain code. */
  const decorated = new Set();
  const search = codeSearchOf(code, (match) => open(match?.file ?? file, match?.line));
  const tabs = code.files.map((other) => {
    const tab = Object.assign(html("button"), { textContent: other.name, title: other.path });
    tab.addEventListener("click", () => open(other));
    tab.addEventListener("focus", () => tab.scrollIntoView({ block: "nearest", inline: "nearest" }));
    return tab;
  });
  // The files of the first reaction come first, and those in which nothing ran come last.
  const first = new Set(code.start && stepping.reactionOf(code.start).map((row) => row.file));
  const rankOf = (/** @type {SourceFile} */ other) => (first.has(other) ? 0 : other.counts.some(Boolean) ? 1 : 2);
  if (code.omission) elementOf("sharing").append(` ${code.omission.sentence}`);
  elementOf("tabs").append(...code.files.toSorted((one, other) => rankOf(one) - rankOf(other)).map(({ number }) => tabs[number]));

  /** @type {(shown: SourceFile, line: number, label?: string) => void} */
  const decorate = (shown, line, label) => {
    const element = lineElements(shown)[line - 1];
    const { row, isAhead = false } = executions.get(line) ?? {};
    const { match } = search;
    const found = match?.file === shown && match.line === line ? [{ ...match, element: html("mark") }] : [];
    const values = (row ? code.valuesOf(row) : []).flatMap((value) => pairsOf(value.columns).map(([from, to]) => {
      const link = subject.link(targetOfValue(value));
      const className = value.id === subject.chosen.value ? "value followed" : "value";
      return { from, to, element: Object.assign(link, { className, tabIndex: -1, title: plain(`${value.tree.key} = ${value.tree.text} ${value.predicate}`) }) };
    }));
    const notes = Object.assign(html("span", "notes"), { textContent: row?.notes, title: row?.notes ?? "" });
    element.replaceChildren(element.children[0], element.children[1], lineCode(shown, line, found.length > 0 ? found : values), notes);
    if (label) element.append(html("p", "label", label));
    const isMarked = code.isMarked && code.start.file === shown && code.start.line === line && executions.has(line) && isAtStart();
    const looks = { ran: Boolean(row), ahead: isAhead, now: Boolean(row) && row === selected, marked: isMarked };
    for (const [name, isSo] of Object.entries(looks)) element.classList.toggle(name, isSo);
  };

  const isAtStart = () => Boolean(selected && stepping.reactionOf(selected).includes(code.start));

  /** @type {(wanted: SourceFile | undefined, line?: number) => void} Shows a file, and scrolls to a line of it. */
  const open = (wanted, line) => {
    if (!wanted) return;
    const [former, isOther] = [file, wanted !== file];
    executions = new Map();
    if (former) for (const own of decorated) decorate(former, own);
    decorated.clear();
    file = wanted;
    if (isOther) source.replaceChildren(...lineBlocks(file));

    const reaction = selected ? stepping.reactionOf(selected) : [];
    if (selected) executions = shownExecutions(reaction, selected, file);
    const [, path, cited] = /^(.*?):(\d+)/.exec(run.header.place ?? "") ?? [];
    // The report's label is left out if the probes have found a more specific line.
    const isCited = path === file.path && (!code.isMarked || code.start.line === Number(cited));
    const labelled = run.header.mark_label && isCited && isAtStart() ? Number(cited) : undefined;
    for (const own of [...executions.keys(), labelled, search.match?.file === file ? search.match.line : undefined]) {
      if (!own || own > file.lines.length) continue;
      decorated.add(own);
      decorate(file, own, own === labelled ? run.header.mark_label : undefined);
    }
    tabs.forEach((tab, number) => {
      tab.ariaCurrent = number === wanted.number ? "true" : null;
      tab.classList.toggle("ran", reaction.some((row) => row.file.number === number));
    });
    if (isOther) tabs[file.number].scrollIntoView({ block: "nearest", inline: "nearest" });

    const element = lineElements(file)[(line ?? (selected?.file === file ? selected.line : executions.keys().next().value) ?? 1) - 1];
    const top = element.getBoundingClientRect().top - source.getBoundingClientRect().top + source.scrollTop;
    const isInView = top > source.scrollTop + EDITOR_MARGIN / 2 && top < source.scrollTop + source.clientHeight - EDITOR_MARGIN;
    // The lines before the selected one have led to it, so they get most of the room.
    if (isOther || !isInView) source.scrollTop = top - source.clientHeight * 0.6;
    colorLinesInView(file, source);
  };

  /** @type {(name: string) => void} */
  const move = (name) => {
    const row = selected && stepping.moves[name](selected);
    if (row) select({ row: row.number, value: subject.chosen.value }, true);
  };

  /** @type {(shown: SourceFile, line: number) => void} Selects the nearest execution, on the same server if there is one. */
  const listExecutions = (shown, line) => {
    const all = code.executionsOf(shown, line);
    const own = all.filter(({ turn }) => turn.node === (selected ? selected.turn.node : subject.event.node));
    const some = own.length > 0 ? own : all;
    const isEarlier = (/** @type {CodeRow} */ row) => (selected ? row.order < selected.order : row.at <= subject.event.at);
    const row = (shown === file ? executions.get(line)?.row : undefined) ?? some.findLast(isEarlier) ?? some[0];
    const { scrollTop } = source;
    select({ ...(row && { row: row.number }), value: undefined, runs: `${shown.number}.${line}` });
    open(shown, line);
    source.scrollTop = scrollTop;
  };

  source.addEventListener("scroll", () => file && colorLinesInView(file, source));
  source.addEventListener("click", ({ target }) => {
    const element = /** @type {HTMLElement} */ (target);
    const line = Number(/** @type {HTMLElement | null} */ (element.closest(".line"))?.dataset.line);
    if (!file || !line || element.closest("a")) return;
    const row = executions.get(line)?.row;
    const { scrollTop } = source;
    if (element.matches(".number, .count")) listExecutions(file, line);
    // Dragging over the text selects that text, and not its row.
    else if (row && getSelection()?.isCollapsed) select({ row: row.number });
    source.scrollTop = scrollTop;
  });
  const buttons = /** @type {NodeListOf<HTMLButtonElement>} */ (document.querySelectorAll("[data-move]"));
  for (const button of buttons) button.addEventListener("click", () => move(button.dataset.move ?? ""));

  return {
    move,
    stepping,
    /** @type {(given: Subject) => void} */
    show: (given) => {
      subject = given;
      selected = selectedRow(subject);
      const hadFocus = source.contains(document.activeElement);
      const heading = turnHeading({ ...subject, code }, selected);
      elementOf("turn").replaceChildren(...prose(heading));
      elementOf("turn").title = plain(heading);
      // A disabled button would lose the focus.
      for (const button of buttons) button.ariaDisabled = `${!(selected && stepping.moves[button.dataset.move ?? ""](selected))}`;
      open(selected?.file ?? file ?? code.files[0], selected?.line ?? (file && Math.ceil((source.scrollTop + EDITOR_MARGIN) / source.scrollHeight * file.lines.length)));
      showValues({ ...subject, code }, selected, selected && stepping.senderOf(selected.turn));
      if (hadFocus) source.focus({ preventScroll: true });
    },
  };
};

/** @type {(subject: CodeSubject, row?: CodeRow) => string} */
const turnHeading = (subject, row) => {
  const { code, chosen, event } = subject;
  const isTestsVerdict = isFailure(subject) && event.node === null;
  const absence = code.mayLack(event.at) && !isTestsVerdict ? "This page has no code for this event." : "None of your code runs at this event.";
  if (!row) return absence;
  const isSpawner = chosen.row === undefined && row === code.spawnerOf(event) && !code.rowAt(event) && !isFailure(subject);
  return isSpawner ? `Its thread was spawned by ${row.turn.heading}` : row.turn.heading;
};
