// @ts-check
// The player's list of servers, with their logs below each other as in the figures of the paper.

/** @type {(timer?: Timer) => string} */
const timerWords = (timer) => (timer ? `${timer.isEstimate ? "\u2248" : ""}${Math.round(timer.left / 1000)} ms` : "");

/**
 * Fills `target`, and returns the function that shows a frame in it.
 * @type {(target: Element, run: PageRun, colour: (term: number) => string) => (frame: Frame) => void}
 */
const rosterOf = (target, run, colour) => {
  /** @type {(first: number) => number[]} */
  const indexesFrom = (first) => Array.from({ length: TAIL_LENGTH }, (_, offset) => first + offset);

  /** @type {(first: number) => Element} */
  const rulerOf = (first) => {
    const ruler = html("div", "slots ruler");
    // Long numbers have room only in every other slot.
    ruler.append(...indexesFrom(first).map((index) => html("span", "", index < 100 || index % 2 === 0 ? `${index}` : "")));
    return ruler;
  };

  /** @type {(server: NodeInFrame, first: number, frame: Frame) => Element} */
  const logOf = ({ node, state: { life, isDown, last, tail } }, first, { isWhole, facts }) => {
    if (!life && !(isDown && last > 0)) return html("div", "slots values", isDown ? "" : "has published no state");
    if (!isWhole) return html("div", "slots values", "this part of the log is omitted");
    if (last < first) return html("div", "slots values", last === 0 ? "empty log" : `last entry ${last}`);
    const log = html("div", isDown ? "slots former" : "slots");
    for (const index of indexesFrom(first).filter((other) => other <= last)) {
      if (index <= last - tail.length) {
        log.append(Object.assign(html("i", "compacted"), { title: `entry ${index} is in the snapshot` }));
        continue;
      }
      const [term, digest] = tail[tail.length - 1 - (last - index)];
      const entry = html("i", "entry", `${term}`);
      entry.classList.toggle("committed", index <= (life?.commit ?? 0));
      entry.classList.toggle("long", term > 99);
      entry.classList.toggle("wrong", facts.some((fact) => fact.server === node && fact.index === index));
      entry.style.setProperty("--c", colour(term));
      entry.title = [`entry ${index}`, run.commandOf(digest)].filter(Boolean).join(": ");
      log.append(entry);
    }
    return log;
  };

  /** @type {(row: { server: NodeInFrame, first: number, frame: Frame }) => Element} */
  const rowOf = ({ server, first, frame }) => {
    const { node, state: { life, isDown, isPaused, values } } = server;
    const head = html("div", "head");
    head.append(html("b", "", shortNameOf(run, node)));
    if (life) {
      const pill = html("span", `pill ${life.role}`, `${life.role} t${life.term}`);
      pill.style.setProperty("--c", colour(life.term));
      head.append(pill);
    }
    const vote = life && (life.vote === null ? "no vote" : `vote S${life.vote}`);
    const down = server.state.last > 0 ? "down; its log before the crash:" : "down";
    head.append(html("span", "values", isDown ? down : isPaused ? "paused" : vote ?? "up"), html("span", "values left"));
    const row = html("div", "server");
    row.dataset.node = node;
    row.append(head);
    if (groupOf(run, node).is_raft) row.append(logOf(server, first, frame));
    row.append(...values.map(([name, value]) => html("div", "values", `${name} ${value}`)));
    return row;
  };

  target.replaceChildren();
  const sections = serverGroupsOf(run).map((group) => {
    if (group.name) target.append(html("h2", "", group.name));
    const keepRuler = keptIn(target.appendChild(html("div")), rulerOf);
    const keepRows = Array.from({ length: group.servers }, () => keptIn(target.appendChild(html("div")), rowOf));
    return { group, keepRuler, keepRows };
  });

  return (frame) => {
    for (const { group, keepRuler, keepRows } of sections) {
      const servers = frame.nodes.filter(({ node }) => node >= group.first && node < group.first + group.servers);
      const first = Math.max(TAIL_LENGTH, ...servers.map(({ state }) => state.last)) - TAIL_LENGTH + 1;
      keepRuler(group.is_raft && frame.isWhole ? [first] : []);
      servers.forEach((server, index) => {
        const key = `${server.state.place} ${first} ${frame.isWhole} ${frame.facts.length}`;
        const [row] = keepRows[index]([{ server, first, frame }], () => key);
        setText(row.getElementsByClassName("left")[0], timerWords(server.timer));
      });
    }
  };
};
