// How a lab adds its own chart and words to the page of a run.
//
// WITHOUT A SCRIPT. An event that a lab records with the field `narration` is a mark with that sentence, in the column of
// its node, or in the first column if it has no node. The lab's other events are in the list of events. Choose kinds that
// the framework does not record: an event of such a kind counts as the lab's only if it has a narration.
//
// WITH A SCRIPT. Pass the script to `LinkedLab::with_page_script(include_str!("page.js"))`. Every page has the scripts of
// all labs, so a script first finds out whether the run is its own. The first script that returns hooks gets the page.
//
//   extendPage((run) => {
//     const ballots = run.events.filter((event) => event.kind === "ballot");
//     if (ballots.length === 0) return undefined;
//     const signOf = (event, { left, heightOf }) => {
//       const y = heightOf(event);
//       return { event, from: y, to: y, draw: (add) => add("text", { class: "round", x: left + 8, y }, event.round) };
//     };
//     return {
//       style: "#picture .round { font-weight: 700; }",
//       about: (event) => (event.kind === "ballot" ? `round ${event.round}` : undefined),
//       chart: { title: "ballots", width: 60, layers: (axis) => ({ signs: ballots.map((event) => signOf(event, axis)) }) },
//     };
//   });
//
// `LabHooks` below lists the hooks. Each is optional, and a hook that returns undefined keeps what the page would show.
// The hooks `tint`, `call`, `notableCalls` and `reply` apply only to a run with named groups.
//
// An event has all fields that the lab has recorded. A field named `number`, `at`, `kind`, `node`, `thread`, `causes`,
// `groups`, `labels` or `isolated` gets the prefix `own_`. A field `server` moves the mark to that node's column.
//
// A script runs in strict mode, and its names are private. It may use these functions of the page. Make elements only
// with the first two, so that a student's text never becomes markup.
//
//   html(tag, className, text), svg(tag, attributes, text)   a new element
//   nameOf(run, node), groupOf(run, node)                    a node's name, and its `ServerGroup` if it is a server
//   rpcsOf(run)                                              each request with its replies, as `{ request, replies }`
//   momentOf(run, at)                                        a time as the page prints it
//   once(compute), grouped(things, keyOf)                    a function of a run that caches its value; a Map of lists
//
// CSS may use the colours at the top of `page.css`, which follow the dark theme. The chart lies in `#picture`, its head in
// `#states`, and its small form in `#overview`. The browser's console shows a script's errors.
//
// `.ci/browser` runs the checks in a lab's `browser/*.js`. Each file exports `uses`, as `../../browser/groups.js` does.
// In place of the path of a page, a use may name a passing run as `{ test, seed }`, whose page is then written for it.
// `.ci/browser` also lints and type-checks those files, and those in the lab's `checks/src/page`, if they have this line:
// @ts-check

/**
 * @typedef {object} LabHooks
 * @property {string} [style] CSS, which comes after that of the page.
 * @property {{ look: string, sign?: string, words: string }[][]} [legend] Lines of the legend. An entry is a sample with
 *   the CSS classes `look` and the text `sign`, followed by its words.
 * @property {Chart} [chart] A chart between the times and the nodes. If the nodes need its room, a button shows it.
 * @property {(event: RunEvent) => string[] | undefined} [labels] The words at the mark of an event with a narration, in
 *   forms from long to short. The page takes the first form that fits. The first form names an event without a narration.
 * @property {{ noun: string, all: Thing[] }} [things] What a reader can follow besides calls, such as ballots.
 * @property {(event: RunEvent) => string | undefined} [about] More words about a mark, for the inspector and the pointer.
 * @property {(node: number) => string | undefined} [role] The word after the name of a node, above its column. It does
 *   not apply to Raft's servers, to clients with recorded calls, or to nodes outside of named groups.
 * @property {(group: ServerGroup) => string | undefined} [tint] The CSS colour of a closed group, which replaces the
 *   colours of its terms.
 * @property {(call: ClientCall) => CallNotes | undefined} [call] What the lab knows about a client's call.
 * @property {{ words: string, headings: string[] }} [notableCalls] The calls WORDS have these headings in the menu.
 * @property {(sent: RunEvent) => { label: string, line: string } | undefined} [reply] The words for a reply to a client:
 *   on its arrow, and in the lines about a followed call.
 *
 * @typedef {object} Thing
 * @property {string} title
 * @property {{ event: RunEvent, text?: string, isStrong?: boolean }[]} lines Its life, in order. The diagram highlights
 *   these events, and their messages. No other thing begins with the same event.
 *
 * @typedef {object} Chart
 * @property {string} title It stands beside the names of the groups, if the run has named groups.
 * @property {number} width In pixels.
 * @property {(axis: ChartAxis, followed?: CallNotes) => { strips?: Shape[], signs?: Shape[] }} layers Signs cover strips.
 * @property {(event: RunEvent) => Element[]} [head] The state at the chosen event, above the chart.
 * @property {(scale: { width: number, yOf: (at: number) => number, end: number }) => Element[]} [overview] SVG of the
 *   whole run for the right margin, in place of the leaders. `end` is the time of the last event.
 *
 * @typedef {object} ChartAxis The picture's time is squeezed, so only events have heights.
 * @property {number} left The left edge of the chart.
 * @property {(event: RunEvent) => number} heightOf
 * @property {number} end The height at which the run ends.
 *
 * @typedef {object} Shape A part of the chart, which is drawn while it is in view.
 * @property {number} from The height of its top.
 * @property {number} to The height of its bottom.
 * @property {(add: typeof svg, tools: ShapeTools) => void} draw `add` makes an SVG element, and adds it to the shape.
 * @property {RunEvent} [event] A click chooses this event, and follows the thing that it belongs to.
 * @property {string} [about] The text that is shown while the pointer is on the shape.
 * @property {boolean} [isFollowed] While something is followed, the other shapes with an `event` or an `about` fade.
 *
 * @typedef {object} ShapeTools
 * @property {(colour: string, lineWidth: number) => string} hatched A `fill` of diagonal lines.
 * @property {(node: number | null) => number} xOf Where a node's line is.
 *
 * @typedef {object} ClientCall
 * @property {RunEvent} invoke Its first event.
 * @property {number} end The number of its `result` event, or Infinity.
 * @property {RunEvent[]} requests The `send` events of its requests.
 *
 * @typedef {object} CallNotes The chart's `layers` gets this object back, with any further fields.
 * @property {string} [topic] Words after the call's title.
 * @property {RunEvent[]} [events] The lab's events whose narrations stand among the lines about the call.
 * @property {number[]} [replies] The numbers of the `send` events of other replies that stand out with the call.
 * @property {string} [heading] A heading of `notableCalls`. The call is listed there, and stands out in the picture.
 *
 * @typedef {{ number: number, at: number, kind: string, node: number | null, causes: number[], [field: string]: any }} RunEvent
 *   `at` is in microseconds, and `causes` has numbers of events.
 * @typedef {{ name: string, first: number, servers: number, is_raft: boolean }} ServerGroup
 * @typedef {{ header: any, events: RunEvent[], eventOf: (number: number) => RunEvent | undefined,
 *   hasNamedGroups: boolean }} Run
 * @typedef {(run: Run) => LabHooks | undefined} Extension
 */

/** @type {Extension[]} */
const extensions = [];

/** @type {(extension: Extension) => void} */
const extendPage = (extension) => {
  extensions.push(extension);
};

/**
 * The hooks of the lab whose run this is; none if no script knows the run.
 * @type {(run: Run) => LabHooks}
 */
const labOf = once((/** @type {Run} */ run) => {
  for (const extension of extensions) {
    try {
      const hooks = extension(run);
      if (hooks) return hooks;
    } catch (error) {
      // A script also sees the runs of other labs, and must not take their pages away.
      console.error(error);
    }
  }
  return {};
});

/**
 * Adds the lab's CSS and legend to the page.
 * @type {(run: Run) => void}
 */
const showLabLook = (run) => {
  const { style, legend = [] } = labOf(run);
  if (style) document.head.append(html("style", "", style));
  const lines = legend.map((entries) => {
    const line = html("p");
    for (const { look, sign, words } of entries) {
      const entry = html("span");
      entry.append(html("i", look, sign), words);
      line.append(entry, " ");
    }
    return line;
  });
  document.getElementById("legend")?.prepend(...lines);
};

/**
 * The cell above the lab's chart, in a list that is empty without a chart.
 * @type {(chart: Chart | undefined, event: RunEvent) => Element[]}
 */
const chartCells = (chart, event) => {
  if (!chart) return [];
  const cell = html("div", "chart");
  cell.append(...(chart.head?.(event) ?? []));
  return [sized(cell, chart.width)];
};
