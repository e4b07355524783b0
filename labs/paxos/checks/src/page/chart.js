// @ts-check
// Draws a panel for each key, in which each acceptor has a thin strip for its promise and a wide strip for the ballot
// that it has accepted.

/** @typedef {{ from: RunEvent, to?: RunEvent, x: number, width: number, look: "promised" | "accepted" }} Bar */

const MARGIN = 8;
const PROMISE_WIDTH = 6;
/** The acceptors of all panels share this width, within the limits for one acceptor. */
const WIDTH = { all: 280, least: 32, most: 62 };
/** The most acceptors in all panels together. If there are more keys, the chart has those that were used last. */
const COLUMNS_MAX = 15;

/** @type {(event: RunEvent) => string} */
const tintOf = ({ proposer }) => `p${proposer % TINTS}`;

/** @type {(event: RunEvent) => string} */
const valueOf = ({ state }) => state.replace(/ at version \d+$/, "");

/** @type {(event: RunEvent) => string} */
const proposalOf = ({ ballot, state }) => `${state} in ballot ${ballot}`;

/**
 * A long ballot loses its first digits, since its last digits tell it from its neighbours.
 * @type {(event: RunEvent, width: number) => string}
 */
const ballotIn = ({ ballot }, width) => {
  const room = Math.floor(width / 6);
  return ballot.length <= room ? ballot : `\u2026${ballot.slice(2 - room)}`;
};

/** @type {(run: Run, history: KeyHistory, event: RunEvent, column: number) => Element} */
const panelHead = (run, { key, acceptors, chosen }, event, column) => {
  /** @type {(className: string, text: string, title?: string) => Element} */
  const cell = (className, text, title = text) => Object.assign(html("span", className, text), { title });
  /** @type {(look: string, reply?: RunEvent) => Element} */
  const ballotCell = (look, reply) => {
    if (!reply) return cell(look, "\u2013");
    return cell(`${look} ${tintOf(reply)}`, ballotIn(reply, column), `ballot ${reply.ballot}`);
  };
  const accepted = acceptors.map((acceptor) => latestAt(acceptor.accepted, event));
  const choice = latestAt(chosen, event);
  const choiceWords = choice ? `${choice.ballot}: ${valueOf(choice)} v${choice.version}` : "\u2013";
  const panel = html("div", "panel");
  panel.style.gridTemplateColumns = `repeat(${acceptors.length}, ${column}px)`;
  panel.append(
    cell(event.key === key ? "key current" : "key", `key ${JSON.stringify(key)}`),
    ...acceptors.map(({ node }) => cell("", nameOf(run, node))),
    ...acceptors.map(({ promised }) => ballotCell("promise", latestAt(promised, event))),
    ...accepted.map((reply) => ballotCell("accept", reply)),
    ...accepted.map((reply) => cell("value", reply ? valueOf(reply) : "", reply?.state)),
    ...accepted.map((reply) => cell("version", `${reply?.version ?? ""}`)),
    cell("choice", choiceWords, choice && proposalOf(choice)),
  );
  return panel;
};

/** @type {(run: Run, histories: KeyHistory[]) => Chart} */
const chartOf = (run, histories) => {
  const count = histories[0].acceptors.length;
  const column = Math.min(WIDTH.most, Math.max(WIDTH.least, Math.floor(WIDTH.all / (count * histories.length))));
  const panelWidth = count * column + MARGIN;
  const width = MARGIN + histories.length * panelWidth;
  const columns = histories.flatMap(({ acceptors }, panel) => acceptors.map((acceptor) => {
    const panelX = MARGIN + panel * panelWidth;
    return { ...acceptor, panelX, x: panelX + acceptor.node * column };
  }));

  /** @type {(rises: RunEvent[], shape: Omit<Bar, "from">) => Bar[]} */
  const barsOf = (rises, shape) => rises.map((from, index) => ({ ...shape, from, to: rises[index + 1] }));
  const bars = columns.flatMap(({ promised, accepted, x }) => [
    ...barsOf(promised, { look: "promised", x: x + 2, width: PROMISE_WIDTH }),
    ...barsOf(accepted, { look: "accepted", x: x + 3 + PROMISE_WIDTH, width: column - PROMISE_WIDTH - 6 }),
  ]);

  /** @type {(bar: Bar, axis: ChartAxis) => Shape} */
  const stripOf = (bar, { left, heightOf, end }) => {
    const [from, to] = [heightOf(bar.from), bar.to ? heightOf(bar.to) : end];
    const what = bar.look === "promised" ? `ballot ${bar.from.ballot}` : proposalOf(bar.from);
    const about = `key ${JSON.stringify(bar.from.key)}: ${nameOf(run, bar.from.node)} has ${bar.look} ${what}`;
    const box = { x: left + bar.x, y: from, width: bar.width, height: to - from };
    return { from, to, about, event: bar.from, draw: (add) => add("rect", { ...box, class: `${bar.look} ${tintOf(bar.from)}` }) };
  };

  /** @type {(event: RunEvent, place: { x: number, panelX: number }, axis: ChartAxis) => Shape} */
  const signOf = (event, { x, panelX }, { left, heightOf }) => {
    const y = heightOf(event);
    const look = `ballot ${event.action} ${tintOf(event)}`;
    /** @type {Shape["draw"]} */
    const draw = (add) => {
      if (event.action === "choose") add("path", { class: "choice", d: `M${left + panelX} ${y}h${count * column}` });
      add("rect", { class: look, x: left + x + 1, y: y - 8, width: column - 2, height: 16, rx: 3 });
      add("text", { class: look, x: left + x + column / 2, y: y + 4 }, ballotIn(event, column));
    };
    return { event, from: y, to: y, draw };
  };

  return {
    title: "ballots",
    width,
    head: (event) => [
      html("div", "origin", "The checker's view, from replies"),
      html("div", "row-names", "promised\naccepted\nvalue\nversion\nchosen"),
      ...histories.map((history) => panelHead(run, history, event, column)),
    ],
    layers: (axis) => ({
      strips: bars.map((bar) => stripOf(bar, axis)),
      signs: columns.flatMap((place) => place.replies.map((event) => signOf(event, place, axis))),
    }),
    overview: ({ width: room, yOf, end }) => {
      const scale = room / width;
      const small = bars.map((bar) => svg("rect", {
        class: `${bar.look} ${tintOf(bar.from)}`,
        x: bar.x * scale,
        y: yOf(bar.from.at),
        width: bar.width * scale,
        height: yOf(bar.to?.at ?? end) - yOf(bar.from.at),
      }));
      const lines = histories.flatMap(({ chosen }, panel) => chosen.map(({ at }) => svg("path", {
        class: "choice",
        d: `M${(MARGIN + panel * panelWidth) * scale} ${yOf(at)}h${count * column * scale}`,
      })));
      return [...small, ...lines];
    },
  };
};
