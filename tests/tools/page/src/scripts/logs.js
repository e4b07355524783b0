// @ts-check
// Draws the servers' whole logs below each other, as in Figures 6 to 8 of the paper. The diagram and the player share
// this panel.

/**
 * @typedef {{ lives: (Life | null)[], former: (Life | null)[], down: boolean[] }} ClusterView
 * @typedef {{ server: number, field: string, index: number | null }} Fact
 * @typedef {(term: number) => string} TermColour
 * @typedef {{ colour: TermColour, facts: Fact[], entry?: number }} LogLook `entry` is the selected index.
 */

const RULER_HEIGHT = 21;
const LOG_ROW = 21;
const LOG_BAR = 15;
/** The room on the right of the longest log, for its last index. */
const LOG_MARGIN = 50;
/** The width of a character in the panel. */
const LOG_LETTER = 6.6;

/** @type {(forms: string[], width: number) => string | undefined} */
const formWithin = (forms, width) => forms.find((form) => form.length * LOG_LETTER + 2 <= width);

/**
 * Describes the entry that a server has at an index.
 * @type {(run: PageRun, log: Log, index: number) => string}
 */
const entryWords = (run, log, index) => {
  const [base, baseTerm] = log.life.base;
  if (index <= base) return index === base ? `term ${baseTerm}, the last entry of its snapshot` : "in its snapshot";
  const entry = entryOf(log, index);
  if (!entry) return `none; its log ends at ${lastIndex(log.life)}`;
  const live = index <= log.commit ? "committed" : "not known to be committed";
  const status = log.isFormer ? "before its crash" : live;
  return `term ${entry[0]}, ${status}, command ${run.commandOf(entry[1]) ?? `with the digest ${entry[1].toString(16)}`}`;
};

/**
 * Returns the indexes above the logs. The `first` ones have priority, and the others fill the room that remains.
 * @type {(scale: LogScale, first: number[], entry?: number) => Element[]}
 */
const rulerOf = ({ edges, xs }, first, entry) => {
  /** @type {number[][]} */
  const taken = [];
  const ticks = [];
  const labels = [];
  for (const index of new Set([...first, ...edges])) {
    const at = lastUpTo(edges, index, Number);
    if (at < 1) continue;
    const width = `${index}`.length * LOG_LETTER;
    // An index stands above the middle of its cell, or at the end of a squeezed stretch.
    const x = edges[at - 1] === index - 1 ? (xs[at - 1] + xs[at]) / 2 : xs[at] - 2;
    const middle = edges[at - 1] === index - 1 ? x : x - width / 2 + 2;
    if (taken.some(([other, room]) => Math.abs(other - middle) < (room + width) / 2 + 5)) continue;
    taken.push([middle, width]);
    ticks.push(`M${x} ${RULER_HEIGHT - 5}v4`);
    labels.push(svg("text", { class: index === entry ? "index now" : "index", x: middle, y: RULER_HEIGHT - 7 }, `${index}`));
  }
  return [svg("path", { class: "ticks", d: ticks.join("") }), ...labels];
};

/**
 * Returns a box for each stretch of a log. If the stretches are narrow, neighbours that look the same share a box.
 * @type {(log: Log, scale: LogScale, colour: TermColour) => Element[]}
 */
const entryBoxes = (log, { edges, xs, hasCells }, colour) => {
  const elements = [];
  let from = lastUpTo(edges, log.life.base[0], Number);
  for (let to = from + 1; edges[to] <= lastIndex(log.life); to += 1) {
    const last = edges[to];
    const term = entryOf(log, last)?.[0] ?? 0;
    if (!hasCells && last !== log.commit && entryOf(log, last + 1)?.[0] === term) continue;
    const width = xs[to] - xs[from];
    const count = last - edges[from];
    const look = last <= log.commit ? " committed" : "";
    const style = `--c:${colour(term)}`;
    const box = { x: xs[from] + 0.5, width: Math.max(0.5, width - 2), height: LOG_BAR, rx: 2 };
    elements.push(svg("rect", { ...box, class: `stretch${look}`, style, "data-term": term, "data-last": last }));
    const forms = count > 1 ? [`term ${term}, ${count} entries`, `${term} \u00d7${count}`, `${term}`] : [`${term}`];
    const words = formWithin(forms, width);
    const x = xs[from] + width / 2 - 0.5;
    if (words) elements.push(svg("text", { class: `term${look}`, style, x, y: 11.5 }, words));
    // A narrow box has its term on its side.
    else if (width >= LOG_LETTER && term < 100) elements.push(svg("text", { class: `term turned${look}`, style, transform: `translate(${x + 3} ${LOG_BAR / 2}) rotate(-90)` }, `${term}`));
    from = to;
  }
  return elements;
};

/**
 * Returns the elements of one log, which is compared with the log `reference`.
 * @type {(run: PageRun, log: Log, reference: Log, scale: LogScale, look: LogLook, width: number) => Element[]}
 */
const logElements = (run, log, reference, scale, { colour, facts }, width) => {
  const { xOf } = scale;
  const [base, baseTerm] = log.life.base;
  const last = lastIndex(log.life);
  const elements = entryBoxes(log, scale, colour);
  if (base > 0) {
    const room = xOf(base) - xOf(0);
    const forms = [`snapshot up to ${base}, term ${baseTerm}`, `snapshot ${base} t${baseTerm}`, `${base} t${baseTerm}`];
    elements.push(
      svg("rect", { class: "snapshot", x: xOf(0) + 0.5, width: Math.max(0.5, room - 2), height: LOG_BAR, rx: 7, "data-term": baseTerm, "data-last": base }),
      svg("text", { class: "snapshot", x: xOf(0) + room / 2, y: 11.5 }, formWithin(forms, room)),
    );
  }
  if (log.differs) elements.push(svg("path", { class: "differs", d: `M${xOf(log.differs - 1)} ${LOG_BAR + 2.5}H${xOf(last) - 1}` }));
  if (log.commit > 0) elements.push(svg("path", { class: "commit", d: `M${xOf(log.commit) - 0.5} -2V${LOG_BAR + 2}` }));
  if (log.match) elements.push(svg("path", { class: "match", d: `M${xOf(log.match) - 5} ${LOG_BAR - 2}l5 7h-10Z`, "data-last": log.match }));
  for (const { server, field, index } of facts) {
    if (server !== log.node || field !== "entry" || !index || !entryOf(log, index)) continue;
    elements.push(svg("rect", { class: "wrong", x: xOf(index - 1) - 1, y: -1.5, width: xOf(index) - xOf(index - 1) + 1, height: LOG_BAR + 3, rx: 3 }));
  }
  const end = last > 0 ? `last ${last}` : "empty";
  const notes = [log.isFormer && "before its crash", log.differs && `differs from ${shortNameOf(run, reference.node)} at ${log.differs}`].filter(Boolean);
  const words = formWithin([[end, ...notes].join(", "), ...notes.map((note) => `${end}, ${note}`), end], width - xOf(last) - 4) ?? `${last}`;
  elements.push(svg("text", { class: "end", x: xOf(last) + 4, y: 11.5 }, words));
  return elements;
};

/**
 * Draws the logs of a group into `target`, and returns what the pointer needs.
 * @param {Element} target
 * @param {PageRun} run
 * @param {ServerGroup} group
 * @param {ClusterView} state
 * @param {LogLook} look
 * @param {number} width
 */
const drawGroupLogs = (target, run, group, state, look, width) => {
  const { logs, reference } = comparedLogs(group, state);
  const longest = Math.max(0, ...logs.map(({ life }) => lastIndex(life)));
  const cited = look.facts.filter(({ server, field }) => field === "entry" && groupOf(run, server)?.first === group.first);
  const marked = [look.entry ?? 0, ...cited.map(({ index }) => index ?? 0)].filter((index) => index > 0 && index <= longest);
  const scale = logScaleOf(logs, marked, GUTTER + 4, width - LOG_MARGIN);
  const bands = marked.map((index) => svg("rect", {
    class: index === look.entry ? "band now" : "band",
    x: scale.xOf(index - 1) - 1.5,
    y: 2,
    width: CELL_MAX + 2,
    height: RULER_HEIGHT + group.servers * LOG_ROW - 3,
    rx: 3,
  }));
  const rows = Array.from({ length: group.servers }, (_, own) => {
    const node = group.first + own;
    const log = logs.find((other) => other.node === node);
    const life = state.lives[node];
    const row = svg("g", { class: log?.isFormer ? "row former" : "row", "data-node": node, transform: `translate(0 ${RULER_HEIGHT + own * LOG_ROW})` });
    const name = svg("text", { class: "name", x: 8, y: 12 }, shortNameOf(run, node));
    if (life?.role === "leader") name.append(svg("tspan", { class: "leads", dx: 3, fill: look.colour(life.term) }, "leads"));
    const absent = (life ?? state.former[node]) ? "the log was not recorded here" : state.down[node] ? "down" : "has published no state";
    row.append(name, ...(log && reference ? logElements(run, log, reference, scale, look, width) : [svg("text", { class: "end", x: GUTTER + 8, y: 11.5 }, absent)]));
    return row;
  });
  const notable = [...marked, ...logs.flatMap(({ differs }) => differs ?? []), ...logs.flatMap(({ life, commit, match }) => [commit, life.base[0], match ?? 0])];
  const isEven = scale.hasCells && scale.edges.length > longest - 1;
  target.replaceChildren(...bands, ...rulerOf(scale, isEven ? marked : notable, look.entry), ...rows);
  return { logs, scale };
};

/**
 * @param {PageRun} run
 * @param {(index: number | undefined, group?: string) => void} selectEntry
 */
const logPanelOf = (run, selectEntry) => {
  const panel = elementOf("logs");
  const field = /** @type {HTMLInputElement} */ (elementOf("entry"));
  field.addEventListener("change", () => selectEntry(entryIndexOf(field.value)));
  /** @type {{ group: ServerGroup, target: Element, key: unknown[], drawn?: ReturnType<typeof drawGroupLogs> }[]} */
  let parts = [];
  let width = 0;

  /** @type {(part: typeof parts[0]) => Element[]} */
  const elementsOf = (part) => {
    const { group, target } = part;
    const entryUnder = (/** @type {MouseEvent} */ { clientX, clientY }) => {
      const { x, y } = target.getBoundingClientRect();
      const node = group.first + Math.floor((clientY - y - RULER_HEIGHT + 3) / LOG_ROW);
      return { index: part.drawn?.scale.indexAt(clientX - x), log: part.drawn?.logs.find((log) => log.node === node) };
    };
    target.addEventListener("click", (event) => {
      showTip("");
      selectEntry(entryUnder(/** @type {MouseEvent} */ (event)).index, group.name || undefined);
    });
    target.addEventListener("pointerleave", () => showTip(""));
    target.addEventListener("pointermove", (event) => {
      const { index, log } = entryUnder(/** @type {MouseEvent} */ (event));
      showTip(index && log ? `Entry ${index} of ${nameOf(run, log.node)}: ${entryWords(run, log, index)}` : "");
    });
    return group.name ? [html("h2", "", group.name), target] : [target];
  };

  return {
    /** @type {(groups: ServerGroup[]) => void} */
    setGroups: (groups) => {
      parts = groups.filter((group) => group.is_raft && run.hasEntries).map((group) => {
        const height = RULER_HEIGHT + group.servers * LOG_ROW;
        return { group, target: svg("svg", { height, role: "img", "aria-label": "The servers' logs" }), key: [] };
      });
      panel.hidden = parts.length === 0;
      elementOf("log-legend").hidden = panel.hidden;
      elementOf("log-rows").replaceChildren(...parts.flatMap(elementsOf));
    },
    /** @type {(paperWidth?: number) => void} */
    measure: (paperWidth) => {
      width = paperWidth ?? elementOf("log-rows").clientWidth;
    },
    groups: () => parts.map(({ group }) => group),
    /** @type {(state: ClusterView, look: LogLook) => void} */
    draw: (state, look) => {
      if (document.activeElement !== field) field.value = `${look.entry ?? ""}`;
      for (const part of parts) {
        const { first, servers } = part.group;
        // The player calls this for every frame, and most frames change no log.
        const shown = state.lives.slice(first, first + servers).flatMap((life, own) => [
          state.down[first + own], state.former[first + own], life?.top, life?.count, life?.base, life?.commit, life?.progress, life?.role, life?.term,
        ]);
        const key = [width, look.colour, look.entry, look.facts.length, ...shown];
        if (key.every((value, at) => value === part.key[at])) continue;
        part.key = key;
        part.drawn = drawGroupLogs(part.target, run, part.group, state, look, width);
      }
    },
  };
};
