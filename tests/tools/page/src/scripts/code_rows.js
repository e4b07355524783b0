// @ts-check
// Renders the rows of a turn, with their values. The selected row also says where each value comes from, links to its
// line's other executions, and shows the source around it.

/** How many lines of source are shown on each side of the selected one. */
const SOURCE_MARGIN = 8;
/** A deep recursion would otherwise push the code out of sight. */
const INDENT_MAX = 8;

/** @typedef {Subject & { code: Code }} CodeSubject */

/** @type {(run: PageRun, node: number | null) => string} */
const ownerOf = (run, node) => (node === null ? "test" : nameOf(run, node));

/** @type {(subject: Subject, row: CodeRow, ...content: (Node | string)[]) => HTMLElement} */
const rowLink = ({ link }, row, ...content) => link({ row: row.number }, ...content);

/** @type {(run: PageRun, row: CodeRow) => string} */
const whenOf = (run, { turn, at }) => (turn.isCopy ? "in the copy" : `${momentOf(run, at)} ${ownerOf(run, turn.node)}`);

/** @type {(run: PageRun, row: CodeRow) => string} */
const whereOf = (run, row) => `${row.file.name}:${row.line}, ${whenOf(run, row)}`;

/** @type {(subject: Subject, read: Read) => HTMLElement} */
const valueChip = (subject, { words, predicate, writer }) => {
  const chip = writer ? rowLink(subject, writer, words) : html("span", "", words);
  return Object.assign(chip, { className: "value", title: `${words} ${predicate}${writer ? `: ${whereOf(subject.run, writer)}` : ""}` });
};

/** @type {(subject: Subject, read: Read) => HTMLElement} */
const valueSentence = (subject, { words, predicate, writer, rewrite = "", rewriter }) => {
  const claim = [html("code", "", words), ` ${predicate}`];
  const sentence = writer ? [rowLink(subject, writer, ...claim, `: ${whereOf(subject.run, writer)}`)] : claim;
  return htmlWith("p", "claim", ...sentence, ...(rewriter ? ["; ", rowLink(subject, rewriter, rewrite)] : []));
};

/** @type {(subject: CodeSubject, row: CodeRow) => HTMLElement} */
const executionLinks = (subject, row) => {
  const [previous, next] = /** @type {const} */ ([[-1, "previous"], [1, "next"]]).map(([by, word]) => {
    const { other, isKnown } = subject.code.executionBeside(row, by);
    if (!isKnown) return `any ${word} execution is not on this page`;
    return other ? rowLink(subject, other, `${word} execution`) : `no ${word} execution`;
  });
  return htmlWith("p", "executions", `On ${ownerOf(subject.run, row.turn.node)}: `, previous, " \u00b7 ", next);
};

/**
 * The source around a row. Each line that its turn has executed links to the nearest such row.
 * @type {(subject: CodeSubject, row: CodeRow) => HTMLElement}
 */
const sourceAround = (subject, row) => {
  const first = Math.max(1, row.line - SOURCE_MARGIN);
  const lines = row.file.lines.slice(first - 1, row.line + SOURCE_MARGIN);
  const distance = (/** @type {CodeRow} */ other) => Math.abs(other.number - row.number);
  const nearest = row.turn.rows.filter(({ file }) => file === row.file).sort((one, other) => distance(one) - distance(other));
  const indent = Math.min(...lines.filter((text) => text.trim()).map((text) => text.search(/\S/)));
  const cells = lines.flatMap((text, offset) => {
    const executed = nearest.find(({ line }) => line === first + offset);
    const shown = text.slice(indent);
    const code = htmlWith("code", executed ? "ran" : "", executed === row ? html("b", "", shown) : shown);
    code.style.setProperty("--indent", `${Math.max(0, shown.search(/\S/)) + 2}ch`);
    return [htmlWith("i", "", executed ? rowLink(subject, executed, `${first + offset}`) : `${first + offset}`), code];
  });
  const summary = html("summary", "", `${row.file.path}, with the lines that ran in this turn`);
  return htmlWith("details", "", summary, htmlWith("div", "code", ...cells));
};

/**
 * Renders one row. The rows in `folded` follow it, and are not shown.
 * @type {(subject: CodeSubject, row: CodeRow, isSelected: boolean, folded: CodeRow[]) => HTMLElement}
 */
const rowElement = (subject, row, isSelected, folded) => {
  const { code } = subject;
  const notes = row.notes && html("span", "notes", row.notes);
  const more = folded.length > 0 && Object.assign(rowLink(subject, folded[0], `+${folded.length}`), { className: "more", title: "Show the folded lines" });
  const chips = isSelected ? [] : code.readsOf(row).map((read) => valueChip(subject, read));
  const body = htmlWith("div", "", row.line > 0 && html("code", "", row.code), ...[...chips, notes, more].flatMap((part) => (part ? [" ", part] : [])));
  body.style.setProperty("--depth", `${Math.min(row.depth, INDENT_MAX)}`);
  body.style.setProperty("--nesting", `${Math.min(row.nesting, INDENT_MAX)}`);
  const number = Object.assign(rowLink(subject, row, row.line > 0 ? `${row.line}` : ".."), { className: "number" });
  const element = htmlWith("div", "row", number, body);
  element.dataset.row = `${row.number}`;
  element.classList.toggle("marked", code.isMarked && row === code.start);
  element.classList.toggle("now", isSelected);
  // The arrow keys move among the rows, and Tab visits the links of the selected one.
  for (const link of element.querySelectorAll("a")) link.tabIndex = -1;
  if (isSelected && row.line > 0) {
    const claims = code.readsOf(row).map((read) => valueSentence(subject, read));
    element.append(htmlWith("div", "explained", ...claims, executionLinks(subject, row), sourceAround(subject, row)));
  }
  return element;
};

/**
 * Renders the turn of the `selected` row. It folds what a listing would fold, apart from the stretch with that row.
 * @type {(subject: CodeSubject, selected: CodeRow) => HTMLElement}
 */
const turnElement = (subject, selected) => {
  const { rows } = selected.turn;
  const position = rows.indexOf(selected);
  const from = rows.findLastIndex(({ isShown }, at) => isShown && at <= position);
  const to = rows.findIndex(({ isShown }, at) => isShown && at >= position);
  const shown = rows.filter(({ isShown }, at) => isShown || at === 0 || (at > from && (to < 0 || at < to)));
  const box = Object.assign(document.createElement("div"), { id: "code-rows", tabIndex: 0, role: "group", ariaLabel: "The lines of this turn" });
  /** @type {SourceFile | undefined} */
  let file;
  shown.forEach((row, at) => {
    if (row.line > 0 && row.file !== file) {
      file = row.file;
      box.append(html("p", "file", file.name));
    }
    const folded = rows.slice(row.number - rows[0].number + 1, (shown[at + 1]?.number ?? Infinity) - rows[0].number);
    box.append(rowElement(subject, row, row === selected, folded));
  });

  box.addEventListener("click", ({ target }) => {
    const element = /** @type {HTMLElement} */ (target);
    const row = element.closest("a, .now") ? undefined : /** @type {HTMLElement | null} */ (element.closest(".row"))?.dataset.row;
    // Dragging over the text selects that text, and not its row.
    if (row && getSelection()?.isCollapsed) subject.select({ row: Number(row) });
  });
  box.addEventListener("keydown", (event) => {
    const at = shown.indexOf(selected);
    const rowsOfKeys = { ArrowUp: shown[at - 1], ArrowDown: shown[at + 1], ArrowRight: rows[position + 1], ArrowLeft: rows[position - 1], Home: rows[0], End: shown.at(-1) };
    if (!(event.key in rowsOfKeys) || event.altKey || event.metaKey || event.ctrlKey) return;
    event.preventDefault();
    event.stopPropagation();
    const row = Reflect.get(rowsOfKeys, event.key);
    if (row) subject.select({ row: row.number });
  });
  return box;
};

/**
 * Scrolls the selected row into view. The box had scrolled to `former`, if it already showed the same turn.
 * @type {(box: HTMLElement, former?: number) => void}
 */
const scrollToRow = (box, former) => {
  const { offsetTop: top, offsetHeight: height } = /** @type {HTMLElement} */ (box.querySelector(".now"));
  const room = box.clientHeight - height;
  // The rows before the selected one have led to it, so they get most of the room.
  box.scrollTop = Math.min(top, Math.max(top - room, former ?? top - room * 0.8));
};
