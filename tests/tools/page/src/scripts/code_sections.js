// @ts-check
// The inspector's sections about the code that ran: a value's source and its field's writes, a line's executions, and
// the ways to other turns.

/** A list of rows has this many on each side of the selected one. */
const ROWS_AROUND = 50;

/**
 * Lists rows in the order of the run, around the selected one. Each links to its row, and keeps the list.
 * @type {(subject: CodeSubject, lines: { row: CodeRow, cells: (Node | string)[] }[]) => HTMLElement}
 */
const rowList = (subject, lines) => {
  const { run, chosen: { value, runs }, link } = subject;
  const selected = selectedRow(subject);
  const middle = Math.max(0, lastUpTo(lines, selected?.order ?? 0, ({ row }) => row.order));
  const [from, to] = [Math.max(0, middle - ROWS_AROUND), middle + ROWS_AROUND];
  const links = lines.slice(from, to).map(({ row, cells }) => {
    const line = link({ row: row.number, value, runs }, html("time", "", row.turn.isCopy ? "copy" : momentOf(run, row.at)), ...cells);
    if (row === selected) line.setAttribute("aria-current", "true");
    return line;
  });
  if (from > 0) links.unshift(link({ row: lines[from - 1].row.number, value, runs }, `${from} earlier`));
  if (to < lines.length) links.push(link({ row: lines[to].row.number, value, runs }, `${lines.length - to} later`));
  return htmlWith("ol", "rows", ...links.map((line) => htmlWith("li", "", line)));
};

/** @type {(subject: CodeSubject) => HTMLElement | undefined} */
const omissionNote = ({ code }) => (code.omission ? html("p", "values", code.omission.sentence) : undefined);

/** @type {Section} */
const valueSection = (given) => {
  const { code, run, chosen, link } = given;
  const [number, position] = chosen.value?.split(".").map(Number) ?? [];
  const value = code?.rows[number] && code.valuesOf(code.rows[number])[position];
  if (!code || !value) return [];
  const subject = { ...given, code };
  const { row: reader, tree, field, source, rewriter } = value;
  /** @type {(row: CodeRow, words?: string) => HTMLElement} */
  const rowLink = (row, words = `${placeOf(row)}, ${whenOf(run, row)}`) => link({ row: row.number, value: value.id }, words);
  const claim = htmlWith(
    "p", "claim", literalCode(`${tree.key} = ${tree.text}`), " at ", rowLink(reader, placeOf(reader)), ` ${value.predicate}`,
    ...(source ? [": ", rowLink(source)] : []), ...(rewriter ? ["; ", rowLink(rewriter, value.rewrite)] : []),
  );
  if (!field || reader.turn.isCopy) return [claim];

  const writes = code.writesOf(field).filter(({ row }) => row.turn.node === reader.turn.node);
  const lines = writes.map(({ row, text }) => ({ row, cells: [literalCode(text), html("span", "place", placeOf(row)), html("code", "quiet", codeOf(row))] }));
  const use = { row: reader, cells: [html("b", "", "used here"), html("span", "place", placeOf(reader)), html("code", "quiet", codeOf(reader))] };
  if (!writes.some(({ row }) => row === reader)) lines.splice(1 + lastUpTo(lines, reader.order, ({ row }) => row.order), 0, use);
  return [
    claim,
    html("h3", "", `Writes of \`${field.name}\` on ${ownerOf(run, reader.turn.node)}`),
    rowList(subject, lines),
    html("p", "values", "Not listed: assignments that leave the same value, and writes by derived code or through another name."),
    omissionNote(subject),
  ];
};

/** @type {Section} */
const executionsSection = (given) => {
  const { code, run, chosen, link } = given;
  const [number, line] = chosen.runs?.split(".").map(Number) ?? [];
  const file = code?.files[number];
  if (!code || !file) return [];
  const subject = { ...given, code };
  const all = code.executionsOf(file, line);
  const count = file.counts[line - 1] ?? undefined;
  const selected = selectedRow(subject);
  /** @type {Map<number | null, CodeRow[]>} */
  const byNode = grouped(all, (/** @type {CodeRow} */ { turn }) => turn.node);
  const own = (selected && byNode.get(selected.turn.node)) ?? all;
  const others = [...byNode].filter(([, rows]) => !own.includes(rows[0])).flatMap(([node, rows]) => {
    const nearest = rows[Math.max(0, lastUpTo(rows, selected?.order ?? 0, ({ order }) => order))];
    return [" ", link({ row: nearest.number, runs: chosen.runs }, `${ownerOf(run, node)} (${rows.length})`)];
  });
  const where = own === all ? "" : ` on ${ownerOf(run, own[0].turn.node)}`;
  return [
    html("h3", "", `Executions of ${file.name}:${line}${where}`),
    all.length === 0 && html("p", "", count === undefined ? "This line has no traced statement." : `${countWords(count)}.`),
    others.length > 0 && htmlWith("p", "", "Also on", ...others),
    rowList(subject, own.map((row) => ({ row, cells: [literalCode(row.notes || ownerOf(run, row.turn.node))] }))),
    count !== 0 && omissionNote(subject),
  ];
};

/** @type {Section} */
const handlerSection = ({ code, run, event, link }) => {
  const arrivals = event.kind === "send" ? messageOf(run, event)?.arrived ?? [] : [];
  return arrivals.filter((arrival) => code?.rowAt(arrival)).map((arrival) => {
    const taker = code?.takerOf(arrival);
    const target = taker ? { row: taker.number } : { event: arrival.number };
    return htmlWith("p", "handler", link(target, `The code that handled it on ${nameOf(run, arrival.to)}`));
  });
};

/** @type {Section} */
const originsSection = (subject) => {
  const { code, run, link } = subject;
  if (!code?.origins.length || selectedRow(subject)?.turn !== code.turnOfOrigins) return [];
  return [html("h3", "", "This reaction has used"), htmlWith("ol", "", ...code.origins.map(([sentence, number]) => {
    const row = code.rows[number];
    const words = htmlWith("span", "", `${sentence} ${placeOf(row)}, ${whenOf(run, row)}`);
    return htmlWith("li", "", link({ row: number }, words));
  }))];
};

/**
 * The fields that select a turn by its server and time.
 * @type {Section}
 */
const turnFinderSection = (subject) => {
  const { code, run, event, link, select } = subject;
  if (!code?.turns.length) return [];
  const row = selectedRow(subject);
  const turns = code.turns.filter(({ isCopy }) => !isCopy);
  const nodes = [...new Set(turns.map((turn) => turn.node))].sort((one, other) => (one ?? Infinity) - (other ?? Infinity));
  const server = Object.assign(document.createElement("select"), { id: "turn-server", ariaLabel: "Server" });
  server.append(...nodes.map((node) => new Option(ownerOf(run, node), "", false, node === (row ? row.turn.node : event.node))));
  const time = Object.assign(document.createElement("input"), { id: "turn-time", type: "number", step: "any", ariaLabel: "Time in seconds" });
  time.value = (Math.floor((row && !row.turn.isCopy ? row : event).at / 1000) / 1000).toFixed(3);
  const find = () => {
    // A report cuts its times off after three digits, so a time stands for all that begin with its digits.
    const digits = Math.min(6, Math.max(3, time.value.split(".")[1]?.length ?? 0));
    const at = Math.round(Number(time.value) * 1e6) + 10 ** (6 - digits) - 1;
    const own = turns.filter(({ node }) => node === nodes[server.selectedIndex]);
    select({ row: (own.findLast(({ rows }) => rows[0].at <= at) ?? own[0]).rows[0].number });
    if (code.mayLack(at)) showNotice(`${time.value} s is in the omitted part of the run. This is the nearest turn that the page has.`);
  };
  const button = Object.assign(html("button", "", "Show"), { id: "turn-show" });
  button.addEventListener("click", find);
  time.addEventListener("keydown", ({ key }) => key === "Enter" && find());
  return [
    html("h3", "", "Other turns"),
    code.start && row?.turn !== code.start.turn && htmlWith("p", "", link({ row: code.start.number }, `Where this page opens: ${placeOf(code.start)}`)),
    htmlWith("p", "finder", "The turn of", server, "at", time, "s", button),
  ];
};

/** @type {Section} */
const addCodeSection = ({ code, run }) => (
  code || !run.header.code_command ? [] : [html("h3", "", "Step through your code"), commandElement("add-code", run.header.code_command)]
);
