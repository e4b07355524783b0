// @ts-check
// The inspector's sections about the code that ran: the selected turn, the origins of its values, and other turns.

/**
 * The selected row, or else the one that is running at the selected event or has spawned its thread.
 * @type {(subject: Subject) => CodeRow | undefined}
 */
const selectedRow = ({ code, chosen, event }) => code?.rows[chosen.row ?? -1] ?? code?.rowAt(event) ?? code?.spawnerOf(event);

/** @type {Section} */
const turnSection = (given) => {
  const { code, run, event, chosen } = given;
  if (!code) return [];
  const subject = { ...given, code };
  const row = selectedRow(subject);
  const arrivals = chosen.row === undefined && event.kind === "send" ? messageOf(run, event)?.arrived ?? [] : [];
  const handlers = arrivals.filter(code.rowAt).map((arrival) => {
    const taker = code.takerOf(arrival);
    const target = taker ? { row: taker.number } : { event: arrival.number };
    return htmlWith("p", "handler", subject.link(target, `The code that handled it on ${nameOf(run, arrival.to)}`));
  });
  const mayBeOmitted = code.omission && event.at <= code.omission.at;
  const absence = mayBeOmitted ? "This page has no code for this event." : "None of your code runs at this event.";
  if (!row) return [...handlers, html("p", "values", absence)];
  const isSpawner = chosen.row === undefined && !code.rowAt(event);
  const isSilent = chosen.row !== undefined && row.turn.events.length === 0;
  return [
    ...handlers,
    isSpawner && html("p", "values", `${absence} Its thread was spawned here:`),
    html("h3", "", row.turn.heading),
    turnElement(subject, row),
    isSilent && html("p", "values", "The diagram has no event of this turn."),
  ];
};

/** @type {Section} */
const originsSection = (subject) => {
  const { code, run } = subject;
  if (!code?.origins.length || selectedRow(subject)?.turn !== code.start.turn) return [];
  return [html("h3", "", "Where its values come from"), htmlWith("ol", "", ...code.origins.map(([sentence, number]) => {
    const row = code.rows[number];
    const words = htmlWith("span", "", `${sentence} ${whereOf(run, row)}`, html("code", "", row.code));
    return htmlWith("li", "", rowLink(subject, row, words));
  }))];
};

/**
 * The fields that select a turn by its server and time.
 * @type {(subject: CodeSubject, node: number | null, at: number) => HTMLElement}
 */
const turnFinder = ({ code, run, select }, node, at) => {
  const nodes = [...new Set(code.turns.map((turn) => turn.node))].sort((one, other) => (one ?? Infinity) - (other ?? Infinity));
  const server = Object.assign(document.createElement("select"), { id: "turn-server", ariaLabel: "Server" });
  server.append(...nodes.map((other) => new Option(ownerOf(run, other), "", false, other === node)));
  const time = Object.assign(document.createElement("input"), { id: "turn-time", type: "number", step: "any", ariaLabel: "Time in seconds" });
  time.value = (Math.floor(at / 1000) / 1000).toFixed(3);
  const find = () => {
    // A report cuts its times off after three digits, so a time stands for all that begin with its digits.
    const digits = Math.min(6, Math.max(3, time.value.split(".")[1]?.length ?? 0));
    const row = rowAtTime(code, nodes[server.selectedIndex], Math.round(Number(time.value) * 1e6) + 10 ** (6 - digits) - 1);
    if (row) select({ row: row.number });
  };
  const button = Object.assign(html("button", "", "Show"), { id: "turn-show" });
  button.addEventListener("click", find);
  time.addEventListener("keydown", ({ key }) => key === "Enter" && find());
  return htmlWith("p", "finder", "The turn of", server, "at", time, "s", button);
};

/** @type {Section} */
const otherTurnsSection = (given) => {
  const { code, run, event } = given;
  if (!code?.turns.length) return [];
  const subject = { ...given, code };
  const row = selectedRow(subject);
  const node = row ? row.turn.node : event.node;
  const own = code.turns.filter((turn) => turn.node === node);
  const position = row ? own.indexOf(row.turn) : -1;
  const neighbors = position < 0 ? [] : [own[position - 1], own[position + 1]].filter(Boolean);
  const lines = neighbors.map((turn) => rowLink(subject, turn.rows[0], `${own.indexOf(turn) < position ? "Earlier" : "Later"}: ${turn.heading}`));
  if (code.start && row?.turn !== code.start.turn) lines.push(rowLink(subject, code.start, `Where this page opens: ${whereOf(run, code.start)}`));
  return [
    html("h3", "", "Other turns"),
    htmlWith("ol", "", ...lines.map((line) => htmlWith("li", "", line))),
    turnFinder(subject, node, row && !row.turn.isCopy ? row.at : event.at),
  ];
};

/** @type {Section} */
const addCodeSection = ({ code, run }) => (
  code || !run.header.code_command ? [] : [html("h3", "", "See the code that ran, with its values"), commandElement("add-code", run.header.code_command)]
);
