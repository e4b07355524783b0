// All events, as lines that can be searched.

const ROW = 20;
const HIDDEN = new Set(["number", "at", "node", "thread", "kind", "causes", "place", "digest", "digests", "finding", "label", "labels", "joins", "sentence", "life", "conclusion", "reason"]);

const nodeOf = (run, event) => {
  const node = event.target ?? event.server ?? event.node;
  return node === null ? "-" : nameOf(run, node);
};

const lineOf = (run, event) => {
  const value = (it) => (Array.isArray(it) ? `[${it.join(" ")}]` : `${it}`);
  const fields = Object.entries(event).filter(([name]) => !HIDDEN.has(name));
  return `${momentOf(run, event.at, 6).padStart(11)} ${nodeOf(run, event).padEnd(4)} ${event.kind.padEnd(9)} ${fields.map(([name, it]) => `${name} ${value(it)}`).join(", ")}${event.thread ? ` (${event.thread})` : ""}`;
};

const eventsOf = (run, choose) => {
  const dialog = document.getElementById("events");
  const rows = document.getElementById("rows");
  const filter = document.getElementById("filter");
  const [kind, node] = ["kind", "node"].map((id) => document.getElementById(id));
  let found = [];
  let chosen = null;

  const show = () => {
    const first = Math.max(0, Math.floor(rows.scrollTop / ROW) - 5);
    const shown = found.slice(first, first + Math.ceil(rows.clientHeight / ROW) + 10);
    rows.firstElementChild.style.height = `${found.length * ROW}px`;
    rows.firstElementChild.replaceChildren(...shown.map((event, at) => {
      const row = html("button", event.number === chosen ? "now" : "", lineOf(run, event));
      row.style.top = `${(first + at) * ROW}px`;
      row.addEventListener("click", () => {
        dialog.close();
        choose.event(event.number);
      });
      return row;
    }));
  };
  const search = () => {
    const words = filter.value.toLowerCase().split(/\s+/).filter(Boolean);
    const some = run.events.filter((event) => (!kind.value || event.kind === kind.value) && (!node.value || nodeOf(run, event) === node.value));
    found = words.length === 0 ? some : some.filter((event) => {
      const line = lineOf(run, event).toLowerCase();
      return words.every((word) => line.includes(word));
    });
    document.getElementById("count").textContent = `${found.length} events`;
    rows.scrollTop = 0;
    show();
  };
  const offer = (select, valueOf) => select.append(...[...new Set(run.events.map(valueOf))].sort().map((value) => new Option(value)));
  dialog.addEventListener("input", search);
  filter.addEventListener("keydown", (event) => {
    if (event.key !== "Enter") return;
    event.preventDefault();
    rows.querySelector("button")?.click();
  });
  rows.addEventListener("scroll", show);
  return (event) => {
    if (kind.length === 1) {
      offer(kind, (one) => one.kind);
      offer(node, (one) => nodeOf(run, one));
    }
    dialog.showModal();
    search();
    chosen = event;
    rows.scrollTop = Math.max(0, found.findIndex((other) => other.number >= event) * ROW - 200);
    show();
    filter.focus();
  };
};
