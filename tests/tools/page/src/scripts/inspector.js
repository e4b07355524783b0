// @ts-check
// The inspector: the one panel that explains the selection. It is a list of sections. Each section is a function that
// returns its elements, or none if it has nothing to say about the selection.

/**
 * @typedef {{ event?: number, entry?: number, row?: number }} Target The parts of the selection that a link changes.
 *
 * @typedef {object} Subject What a section may use.
 * @property {PageRun} run
 * @property {Code} [code]
 * @property {Chosen} chosen
 * @property {RunEvent} event The selected event.
 * @property {ClusterView} state The servers after that event.
 * @property {any} drawn What the diagram shows.
 * @property {ServerGroup[]} groups The groups whose logs are shown.
 * @property {(target: Target, ...content: (Node | string)[]) => HTMLElement} link
 * @property {(target: Target) => void} select
 *
 * @typedef {(subject: Subject) => (Node | string | false | undefined)[]} Section
 */

/** @type {() => Record<string, Section>} */
const codeSections = () => ({ turn: turnSection, origins: originsSection, turns: otherTurnsSection });

/** @type {() => Record<string, Section>} */
const eventSections = () => ({
  heading: headingSection,
  message: messageSection,
  ...codeSections(),
  causes: causesSection,
  effects: effectsSection,
  source: sourceSection,
  operation: operationSection,
  stages: stagesSection,
  folded: foldedSection,
  state: stateSection,
  "add-code": addCodeSection,
  record: recordSection,
});

/**
 * The sections by their CSS classes, from top to bottom. A selected row of code comes before its event, which is left
 * out if it belongs to another turn.
 * @type {(subject: Subject) => Record<string, Section>}
 */
const inspectorSections = ({ chosen }) => ({
  entry: entrySection,
  ...(chosen.row !== undefined && codeSections()),
  ...(!chosen.isOfOtherTurn && eventSections()),
});

/** @type {(name: string, className: string, ...content: (Node | string | false | undefined)[]) => HTMLElement} */
const htmlWith = (name, className, ...content) => {
  const element = html(name, className);
  element.append(...content.filter(Boolean));
  return element;
};

/**
 * A list of names with their values.
 * @type {(pairs: (Node | string)[][]) => HTMLElement}
 */
const pairList = (pairs) => htmlWith("dl", "", ...pairs.map(([name, ...value]) => htmlWith("div", "", htmlWith("dt", "", name), htmlWith("dd", "", ...value))));

/**
 * A list of links to events, each with its time.
 * @type {(subject: Subject, lines: { event: RunEvent, text?: string, isStrong?: boolean }[]) => HTMLElement}
 */
const eventList = ({ run, event: selected, link }, lines) => htmlWith("ol", "", ...lines.map(({ event, text, isStrong }) => {
  const line = link({ event: event.number }, html("time", "", momentOf(run, event.at)), html("span", "", text ?? markWords(run, event)));
  line.classList.toggle("strong", Boolean(isStrong));
  if (event === selected) line.setAttribute("aria-current", "true");
  return htmlWith("li", "", line);
}));

/**
 * @param {PageRun} run
 * @param {{ select: (target: Target) => void, addressOf: (target: Target) => string }} page
 */
const inspectorOf = (run, page) => {
  const panel = elementOf("inspector");
  let shown = "";
  /** @type {CodeTurn | undefined} */
  let shownTurn;

  /** @type {Subject["link"]} */
  const link = (target, ...content) => {
    const anchor = htmlWith("a", "", ...content);
    anchor.setAttribute("href", page.addressOf(target));
    anchor.addEventListener("click", (click) => {
      // With a modifier, the browser opens the address in another tab.
      if (click.metaKey || click.ctrlKey || click.shiftKey) return;
      click.preventDefault();
      page.select(target);
    });
    return anchor;
  };

  return {
    /** @type {(given: Omit<Subject, "run" | "link" | "select">) => void} */
    show: (given) => {
      const focused = panel.contains(document.activeElement) ? document.activeElement : null;
      const { scrollTop } = panel;
      const codeScrollTop = document.getElementById("code-rows")?.scrollTop;
      const subject = { ...given, run, link, select: page.select };
      panel.replaceChildren(...Object.entries(inspectorSections(subject)).flatMap(([name, section]) => {
        const element = htmlWith("section", `of-${name}`, ...section(subject));
        return element.hasChildNodes() ? [element] : [];
      }));
      const selection = selectionAddress(given.chosen);
      panel.scrollTop = selection === shown ? scrollTop : 0;
      shown = selection;
      const box = document.getElementById("code-rows");
      const turn = selectedRow(subject)?.turn;
      if (box) scrollToRow(box, turn === shownTurn ? codeScrollTop : undefined);
      shownTurn = turn;
      // A link that had the focus is gone now, and the keyboard must not lose its place.
      if (focused) (document.getElementById(given.chosen.row === undefined ? focused.id : "code-rows") ?? panel).focus({ preventScroll: true });
    },
    /** While the player runs, nothing is selected. */
    clear: () => panel.replaceChildren(html("p", "values", "Pause to inspect a moment, or click a message.")),
  };
};

/**
 * Shows a text beside the pointer, or hides it if it is empty.
 * @type {(words: string) => void}
 */
const showTip = (words) => setText(elementOf("about"), words);

addEventListener("pointermove", ({ clientX, clientY }) => {
  const tip = elementOf("about");
  if (!tip.textContent) return;
  const x = Math.min(clientX + 14, innerWidth - tip.offsetWidth - 4);
  const y = clientY + 22 + tip.offsetHeight > innerHeight ? clientY - 12 - tip.offsetHeight : clientY + 18;
  tip.style.translate = `${Math.max(4, x)}px ${y}px`;
});
