// @ts-check
// The list of all events, which can be searched. Its rows wrap, so it shows one batch of them at a time.

const ROWS_MAX = 200;

/**
 * The text of each event, in which a search looks. It has the values of the fields, but not their names.
 * @type {(run: PageRun) => string[]}
 */
const searchedTexts = once((/** @type {PageRun} */ run) => run.events.map((event) => [
  momentOf(run, event.at, 6), nodeOf(run, event), event.kind, eventWords(run, event), event.label, event.labels?.[0], event.thread,
  ...fieldsOf(event).map(([, value]) => value),
].join(" ").toLowerCase()));

/**
 * The events that have all words of a query. The words `kind:KIND` and `node:NAME` stand for the two menus.
 * @type {(run: PageRun, query: string) => RunEvent[]}
 */
const eventsMatching = (run, query) => {
  const words = query.toLowerCase().split(/\s+/).filter(Boolean);
  return run.events.filter((event, place) => words.every((word) => {
    if (word.startsWith("kind:")) return word === `kind:${event.kind}`.toLowerCase();
    return word.startsWith("node:") ? word === `node:${nodeOf(run, event).replaceAll(" ", "_")}`.toLowerCase() : searchedTexts(run)[place].includes(word);
  }));
};

/**
 * Returns the function that opens the list at an event.
 * @type {(run: PageRun, choose: { event: (number: number) => void, matches: (query: string) => void }) => (number: number) => void}
 */
const eventsOf = (run, choose) => {
  const dialog = /** @type {HTMLDialogElement} */ (elementOf("events"));
  const rows = elementOf("rows");
  const filter = /** @type {HTMLInputElement} */ (elementOf("filter"));
  const [kind, node] = ["kind", "node"].map((id) => /** @type {HTMLSelectElement} */ (elementOf(id)));
  /** @type {RunEvent[]} */
  let found = [];
  /** The indexes in `found` of the batch's first row, and of the highlighted row. */
  let [first, active] = [0, 0];
  /** @type {HTMLElement[]} */
  let batch = [];

  /** @type {(event: RunEvent, at: number) => HTMLElement} */
  const rowOf = (event, at) => {
    const words = htmlWith("span", "", eventWords(run, event), event.thread && html("small", "", ` (${event.thread})`));
    const row = htmlWith("button", "row", html("time", "", momentOf(run, event.at, 6)), html("code", "", event.kind), words);
    row.tabIndex = -1;
    row.addEventListener("focus", () => highlight(first + at));
    row.addEventListener("click", () => {
      dialog.close();
      choose.event(event.number);
    });
    return row;
  };

  /** @type {(words: string, at: number) => HTMLElement} */
  const moreButton = (words, at) => {
    const button = html("button", "more", words);
    button.addEventListener("click", () => moveTo(at, true));
    return button;
  };

  /** @type {(at: number) => void} */
  const highlight = (at) => {
    active = at;
    batch.forEach((row, own) => {
      row.classList.toggle("now", first + own === at);
      row.tabIndex = first + own === at ? 0 : -1;
    });
  };

  /** @type {(wanted: number, takesFocus: boolean) => void} */
  const moveTo = (wanted, takesFocus) => {
    const at = Math.max(0, Math.min(found.length - 1, wanted));
    const isNew = !batch[at - first];
    if (isNew) {
      first = Math.max(0, at - ROWS_MAX / 2);
      batch = found.slice(first, first + ROWS_MAX).map(rowOf);
      const end = first + batch.length;
      rows.replaceChildren(...(first > 0 ? [moreButton("First match", 0), moreButton("Earlier events", first - 1)] : []), ...batch, ...(end < found.length ? [moreButton("Later events", end), moreButton("Last match", Infinity)] : []));
    }
    highlight(at);
    batch[at - first]?.scrollIntoView({ block: isNew ? "center" : "nearest" });
    if (takesFocus) batch[at - first]?.focus();
  };

  const query = () => [kind.value && `kind:${kind.value}`, node.value && `node:${node.value.replaceAll(" ", "_")}`, filter.value].filter(Boolean).join(" ");
  elementOf("highlight").addEventListener("click", () => {
    dialog.close();
    choose.matches(query());
  });

  /** @type {(from: number) => void} Highlights the first match from this event on. */
  const search = (from) => {
    found = eventsMatching(run, query());
    elementOf("highlight").hidden = found.length === 0 || found.length === run.events.length;
    setText(elementOf("count"), `${found.length < run.events.length ? `${found.length} of ` : ""}${run.events.length} events`);
    batch = [];
    moveTo(1 + lastUpTo(found, from - 1, ({ number }) => number), false);
  };

  dialog.addEventListener("input", () => search(0));
  dialog.addEventListener("keydown", (press) => {
    const isInRows = rows.contains(/** @type {Node} */ (press.target));
    if (!isInRows && press.target !== filter) return;
    /** @type {Record<string, number>} */
    const moves = { ArrowDown: 1, ArrowUp: -1, PageDown: 20, PageUp: -20, ...(isInRows && { Home: -Infinity, End: Infinity }) };
    if (press.key in moves) moveTo(active + moves[press.key], isInRows);
    else if (press.key === "Enter" && !isInRows) batch[active - first]?.click();
    else return;
    press.preventDefault();
  });

  /** @type {(select: HTMLSelectElement, valueOf: (event: RunEvent) => string) => void} */
  const offer = (select, valueOf) => select.append(...[...new Set(run.events.map(valueOf))].sort().map((value) => new Option(value)));
  return (number) => {
    if (kind.length === 1) {
      offer(kind, (event) => event.kind);
      offer(node, (event) => nodeOf(run, event));
    }
    dialog.showModal();
    search(number);
    filter.focus();
  };
};
