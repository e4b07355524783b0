// @ts-check
// The player's list of servers, with their roles, votes, commit indexes and timers.

/** @type {(timer?: Timer) => string} */
const timerWords = (timer) => (timer ? `${timer.isEstimate ? "\u2248" : ""}${Math.round(timer.left / 1000)} ms` : "");

/**
 * Fills `target`, and returns the function that shows a frame in it.
 * @type {(target: Element, run: PageRun, colour: (term: number) => string) => (frame: Frame) => void}
 */
const rosterOf = (target, run, colour) => {
  /** @type {(state: NodeState) => string} */
  const statusOf = ({ life, isDown, isPaused }) => {
    const known = life ? [voteWords(life.vote), `commit ${life.isPartial ? "not recorded" : life.commit}`] : [];
    return [isDown && "down", isPaused && "paused", ...known].filter(Boolean).join(" \u00b7 ") || "up";
  };

  /** @type {(server: NodeInFrame) => Element} */
  const rowOf = ({ node, state: { life, values } }) => {
    const pill = life ? html("span", `pill ${life.role}`, `${life.role} t${life.term}`) : undefined;
    pill?.style.setProperty("--c", colour(life?.term ?? -1));
    const head = htmlWith("div", "head", html("b", "", shortNameOf(run, node)), pill, html("span", "values left"));
    const lines = values.map(([name, value]) => html("div", "values", `${name} ${value}`));
    const row = htmlWith("div", "server", head, html("div", "values status"), life && hasDisks(run) ? html("div", "unsaved") : undefined, ...lines);
    row.dataset.node = `${node}`;
    return row;
  };

  target.replaceChildren();
  /** @type {Map<number, (servers: NodeInFrame[], keyOf: () => string) => Element[]>} */
  const keepRows = new Map();
  for (const group of serverGroupsOf(run)) {
    if (group.name) target.append(html("h2", "", group.name));
    for (let own = 0; own < group.servers; own += 1) keepRows.set(group.first + own, keptIn(target.appendChild(html("div")), rowOf));
  }

  return (frame) => {
    for (const server of frame.nodes) {
      const { life, values } = server.state;
      const [row] = keepRows.get(server.node)?.([server], () => `${life?.role} ${life?.term} ${values}`) ?? [];
      if (!row) continue;
      setText(row.getElementsByClassName("left")[0], timerWords(server.timer));
      setText(row.getElementsByClassName("status")[0], statusOf(server.state));
      if (life && hasDisks(run)) setText(row.getElementsByClassName("unsaved")[0], unsavedWords(run, life));
    }
  };
};
