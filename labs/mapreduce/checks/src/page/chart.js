// @ts-check
// Draws a strip for each task and each output, the head above the strips, and their small form in the overview.

/**
 * @typedef {{ x: number, width: number }} Extent In pixels from the left edge of the first strip.
 * @typedef {Span & Extent & { look: string, about: string, worker?: string, isKilled?: boolean, event?: RunEvent }} Bar
 */

const MARGIN = 8;
/** The least width of all strips together, which leaves room for the list of files. */
const STRIPS_WIDTH_MIN = 340;
const TASK_WIDTH_MIN = 15;
/** The distance at which an attempt repeats the name of its worker. */
const NAMES_APART = 240;
const NAME_WIDTH = 20;

/** @type {(file: FilePeriod) => string} */
const aboutFile = ({ name, state, size }) => {
  if (state === "given") return `${name} is an input`;
  return `${name} is ${state}${state.endsWith("written") ? ` (${size} bytes)` : ""}`;
};

/** @type {(file: FilePeriod) => string} */
const lookOfFile = ({ state }) => `file ${state.replace(" ", "-")}`;

/** @type {(element: HTMLElement, extent: Extent) => HTMLElement} */
const placed = (element, { x, width }) => {
  Object.assign(element.style, { left: `${x}px`, width: `${width}px` });
  return element;
};

/** @type {(className: string, children: (Element | string)[]) => Element} */
const rowOf = (className, children) => {
  const row = html("div", className);
  row.append(...children);
  return row;
};

/** @type {(bar: Bar) => string} */
const workerLabel = ({ worker = "", width }) => (width < NAME_WIDTH ? worker.slice(1) : worker);

/** @type {(run: Run, job: RunEvent) => Chart} */
const chartOf = (run, job) => {
  const attempts = attemptsOf(run);
  const files = filePeriodsOf(run, job);
  const done = run.events.find(({ kind, node }) => kind === "claim" && groupOf(run, node));
  // A task is one unit wide. An output, and the gap between the phases, are half a unit wide.
  const maps = job.inputs.length;
  const units = maps + 0.5 + 1.5 * job.reduces;
  const unit = Math.max(TASK_WIDTH_MIN, STRIPS_WIDTH_MIN / units);
  const width = units * unit;
  const tasks = Array.from({ length: maps + job.reduces }, (_, index) => {
    const [phase, number] = index < maps ? ["map", index] : ["reduce", index - maps];
    return { phase, number, x: unit * (index < maps ? number : maps + 0.5 + 1.5 * number), width: unit - 2 };
  });

  /** @type {(task: typeof tasks[0]) => Bar[]} */
  const barsOf = ({ phase, number, x, width: room }) => {
    const subject = taskName(job, phase, number);
    const own = attempts.filter(({ from }) => from.function === phase && from.task === number);
    const laneWidth = room / (1 + Math.max(0, ...own.map(({ lane }) => lane)));
    const ofAttempts = own.flatMap(({ from, to, lane, pauses, isKilled }) => {
      const worker = nameOf(run, from.node);
      const about = `${subject}: an attempt by ${worker}`;
      const tint = `w${Number(worker.slice(1)) % WORKER_TINTS}`;
      const bar = { x: x + lane * laneWidth, width: laneWidth, worker, event: from };
      return [
        { ...bar, from, to, isKilled, look: `attempt ${tint}`, about: isKilled ? `${about} until killed` : about },
        ...pauses.map((pause) => ({ ...bar, ...pause, look: `asleep ${tint}`, about: `${about}, which is paused` })),
      ];
    });
    const output = phase === "reduce" ? files.filter(({ name }) => name === `out-${number}`) : [];
    const beside = { x: x + room + 1, width: unit / 3 };
    const ofOutput = output.map((file) => ({ ...file, ...beside, look: lookOfFile(file), about: aboutFile(file) }));
    return [{ from: job, x, width: room, look: "track", about: subject }, ...ofAttempts, ...ofOutput];
  };
  const bars = tasks.flatMap(barsOf);

  /** @type {(bar: Bar, axis: ChartAxis) => Shape} */
  const stripOf = (bar, { left, heightOf, end }) => {
    const from = heightOf(bar.from);
    const to = Math.max(from + 4, bar.to ? heightOf(bar.to) : end);
    const x = left + MARGIN + bar.x;
    const middle = x + bar.width / 2;
    const until = bar.to ? `${momentOf(run, bar.to.at)} s` : "the end";
    const times = bar.look === "track" ? "" : `, from ${momentOf(run, bar.from.at)} s to ${until}`;
    /** @type {Shape["draw"]} */
    const draw = (add) => {
      add("rect", { class: `part ${bar.look}`, x, y: from, width: bar.width, height: to - from });
      for (let y = from + 12; bar.worker && y < to - 8; y += NAMES_APART) {
        const transform = `translate(${middle} ${y}) rotate(${bar.width < NAME_WIDTH ? 90 : 0})`;
        add("text", { class: `worker ${bar.look}`, y: 4, transform }, bar.worker);
      }
      if (bar.isKilled) add("text", { class: "killed", x: middle, y: to + 12 }, "\u2716");
    };
    return { from, to, draw, about: bar.about + times, event: bar.event };
  };

  /** @type {(event: RunEvent, axis: ChartAxis) => Shape} */
  const doneLineOf = (event, { left, heightOf }) => {
    const y = heightOf(event);
    /** @type {Shape["draw"]} */
    const draw = (add) => {
      add("path", { class: "done", d: `M${left + MARGIN} ${y}h${width}` });
      add("text", { x: left + MARGIN, y: y - 5 }, "done is true");
    };
    return { event, from: y, to: y, draw };
  };

  /** @type {(event: RunEvent) => Element[]} */
  const head = (event) => {
    /** @type {(className: string, text: string, title: string) => HTMLElement} */
    const chip = (className, text, title) => Object.assign(html("i", `part ${className}`, text), { title });
    const moment = event.number < job.number ? job : event;
    const now = bars.filter((bar) => covers(bar, moment));
    const existing = files.filter((file) => file.state !== "missing" && covers(file, moment)).reverse();
    const verdict = done && done.number <= event.number ? "; done is true" : "";
    const { x } = tasks[maps];
    return [
      rowOf("slots-of-tasks", [
        placed(html("strong", "", "map"), { x: 0, width: maps * unit }),
        placed(html("strong", "", "reduce, output"), { x, width: width - x }),
      ]),
      rowOf("slots-of-tasks", tasks.map((task) => placed(html("span", "", `${task.number}`), task))),
      rowOf("slots-of-tasks", now.map((bar) => placed(chip(bar.look, workerLabel(bar), bar.about), bar))),
      html("div", "file-count", `files: ${existing.length}, most recently changed first${verdict}`),
      rowOf("files", existing.map((file) => chip(lookOfFile(file), file.name, aboutFile(file)))),
    ];
  };

  /** @type {Chart["overview"]} */
  const overview = ({ width: room, yOf, end }) => {
    const scale = (room - MARGIN) / width;
    const small = bars.filter(({ from }) => from !== job).map((bar) => svg("rect", {
      class: `part ${bar.look}`,
      x: MARGIN / 2 + bar.x * scale,
      y: yOf(bar.from.at),
      width: bar.width * scale,
      height: Math.max(1, yOf(bar.to?.at ?? end) - yOf(bar.from.at)),
    }));
    return done ? [...small, svg("path", { class: "done", d: `M0 ${yOf(done.at)}h${room}` })] : small;
  };

  /** @type {Chart["layers"]} */
  const layers = (axis) => ({ strips: bars.map((bar) => stripOf(bar, axis)), signs: done && [doneLineOf(done, axis)] });
  return { title: "tasks", width: width + 2 * MARGIN, head, overview, layers };
};
