// @ts-check
// The two panes below the editor: the call stack, and the values of the selected line.

/** @typedef {Subject & { code: Code }} CodeSubject */

/** The pane has the values of this many of a call's earlier lines. */
const EARLIER_ROWS_MAX = 40;

/** @type {Set<string>} The paths of the values that the reader has opened. They stay open from line to line. */
const openValues = new Set();

/** @type {(text: string) => HTMLElement} */
const literalCode = (text) => html("code", "", text);

/**
 * Renders a value, which can be opened if it has parts.
 * @type {(tree: Tree, path: string, name?: HTMLElement) => HTMLElement}
 */
const treeElement = (tree, path, name = html("code", "key", tree.key)) => {
  const parts = tree.parts();
  const isCut = parts.length === 0 && /^\.\.|\.\.$/.test(tree.text);
  const content = [tree.key && name, " ", literalCode(tree.text), isCut && html("small", "", "cut")];
  if (parts.length === 0) return htmlWith("p", "", ...content);
  const details = /** @type {HTMLDetailsElement} */ (htmlWith("details", "", htmlWith("summary", "", ...content)));
  details.append(...parts.map((part, position) => treeElement(part, `${path} ${part.key || position}`)));
  details.open = openValues.has(path);
  details.addEventListener("toggle", () => (details.open ? openValues.add(path) : openValues.delete(path)));
  return details;
};

/** @type {(subject: CodeSubject, value: CodeValue, remark?: string) => HTMLElement} */
const valueElement = ({ link }, value, remark) => {
  const { tree, predicate, source, field } = value;
  const key = html("code", "key", tree.key);
  const name = Object.assign(source || field ? link(targetOfValue(value), key) : key, { title: plain(`${tree.key} ${predicate}${source ? `: ${placeOf(source)}` : ""}`) });
  const element = treeElement(tree, tree.key, name);
  element.classList.toggle("result", value.isResult);
  if (remark) (element.querySelector("summary") ?? element).append(" ", html("small", "", remark));
  return element;
};

/**
 * The last value of each name in the earlier lines of a row's call, the latest first, unless the row has that name too.
 * @type {(code: Code, row: CodeRow) => CodeValue[]}
 */
const earlierValues = (code, row) => {
  const rows = row.turn.rows.filter(({ call, number }) => call === row.call && number <= row.number).slice(-EARLIER_ROWS_MAX);
  const known = rows.flatMap(code.valuesOf).filter((value) => value.row === row || value.row.number + value.delay < row.number);
  const latest = new Map(known.map((value) => [value.tree.key, value]));
  return [...latest.values()].filter((value) => value.row !== row).sort((one, other) => other.row.number - one.row.number);
};

/** @type {(subject: CodeSubject, row?: CodeRow, sender?: CodeRow) => void} */
const showValues = (subject, row, sender) => {
  const { run, code, link } = subject;
  const frames = [];
  for (let frame = row; frame; frame = frame.call.caller) {
    const line = link({ row: frame.number }, literalCode(frame.call.name), html("small", "", placeOf(frame)));
    frames.push(Object.assign(line, { title: `${frame.call.name}, ${placeOf(frame)}` }));
  }
  frames[0]?.setAttribute("aria-current", "true");
  if (sender) frames.push(link({ row: sender.number }, html("span", "", `sent by ${ownerOf(run, sender.turn.node)}`), html("small", "", placeOf(sender))));
  refill(elementOf("stack"), [html("h3", "", "Call stack"), htmlWith("ol", "", ...frames.map((frame) => htmlWith("li", "", frame)))]);

  // A value is listed only in the first section that has it.
  const listed = new Set();
  const isNew = (/** @type {Tree} */ { key, text }) => listed.size < listed.add(`${key} ${text}`).size;
  const values = (row ? code.valuesOf(row) : []).filter(({ tree }) => isNew(tree)).map((value) => valueElement(subject, value));
  const earlier = (row ? earlierValues(code, row) : []).filter(({ tree }) => isNew(tree)).map((value) => valueElement(subject, value, `line ${value.row.line}`));
  const parameters = (row?.call.parameters() ?? []).filter(isNew).map((tree) => treeElement(tree, tree.key));
  const executions = row && link({ row: row.number, runs: `${row.file.number}.${row.line}` }, "executions");
  refill(elementOf("values"), [
    htmlWith("h3", "", row ? `Values at line ${row.line}` : "Values", executions),
    ...values,
    row && listed.size === 0 && html("p", "values", "None were recorded."),
    row && row.omitted > 0 && html("p", "values", `${row.omitted} more are left out.`),
    parameters.length > 0 && html("h3", "", "Arguments"),
    ...parameters,
    earlier.length > 0 && html("h3", "", "Earlier in this call"),
    ...earlier,
  ]);
};
