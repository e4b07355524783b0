// @ts-check
// The inspector: the one panel that explains the selection. It is a list of sections. Each section is a function that
// returns its elements, or none if it has nothing to say about the selection.

/**
 * @typedef {Partial<Chosen> & { follow?: number }} Target The parts of the selection that a link changes.
 *
 * @typedef {object} Subject What a section may use.
 * @property {PageRun} run
 * @property {Code} [code]
 * @property {Chosen} chosen
 * @property {RunEvent} event The selected event.
 * @property {ClusterView} state The servers after that event.
 * @property {(event: number) => ClusterView} stateAfter
 * @property {any} drawn What the diagram shows.
 * @property {ServerGroup[]} groups The groups whose logs are shown.
 * @property {(target: Target, ...content: (Node | string)[]) => HTMLElement} link
 * @property {(target: Target) => void} select
 *
 * @typedef {(subject: Subject) => (Node | string | false | undefined)[]} Section
 */

/** @type {() => Record<string, Section>} */
const eventSections = () => ({
  heading: headingSection,
  message: messageSection,
  switch: switchSection,
  handler: handlerSection,
  source: sourceSection,
  causes: causesSection,
  effects: effectsSection,
  operation: lifeSection,
  stages: stagesSection,
  folded: foldedSection,
  state: stateSection,
  "add-code": addCodeSection,
  record: recordSection,
});

/**
 * The sections by their CSS classes, from top to bottom. What the reader follows comes before the event, which is left out
 * if it only marks the place of a row from another turn.
 * @type {(subject: Subject) => Record<string, Section>}
 */
const inspectorSections = ({ chosen, drawn }) => ({
  value: valueSection,
  executions: executionsSection,
  entry: entrySection,
  ...(drawn.followed && { operation: lifeSection }),
  origins: originsSection,
  ...(!chosen.isOfOtherTurn && eventSections()),
  turns: turnFinderSection,
});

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
 * Returns a link that selects `target`. With a modifier, the browser opens its address in another tab.
 * @type {(page: { select: (target: Target) => void, addressOf: (target: Target) => string }) => Subject["link"]}
 */
const linkerOf = (page) => (target, ...content) => {
  const anchor = htmlWith("a", "", ...content);
  anchor.setAttribute("href", page.addressOf(target));
  anchor.addEventListener("click", (click) => {
    if (click.metaKey || click.ctrlKey || click.shiftKey) return;
    click.preventDefault();
    page.select(target);
  });
  return anchor;
};

const inspectorOf = () => {
  const panel = elementOf("inspector");
  let shown = "";
  return {
    /** @type {(subject: Subject) => void} */
    show: (subject) => {
      const { scrollTop } = panel;
      const listTop = panel.querySelector(".rows")?.scrollTop;
      refill(panel, Object.entries(inspectorSections(subject)).map(([name, section]) => {
        const element = htmlWith("section", `of-${name}`, ...section(subject));
        return element.hasChildNodes() && element;
      }));
      // A list that the reader follows keeps its place.
      const { value, runs } = subject.chosen;
      const selection = `${value ?? runs ?? subject.drawn.followed?.title ?? selectionAddress(subject.chosen)}`;
      panel.scrollTop = selection === shown ? scrollTop : 0;
      const current = /** @type {HTMLElement | null} */ (panel.querySelector(".rows [aria-current]"));
      const list = current?.closest(".rows");
      if (current && list) {
        const room = list.clientHeight - current.offsetHeight;
        list.scrollTop = Math.min(current.offsetTop, Math.max(current.offsetTop - room, (selection === shown ? listTop : undefined) ?? current.offsetTop - room / 2));
      }
      shown = selection;
    },
    /** While the player runs, nothing is selected. */
    clear: () => panel.replaceChildren(html("p", "values", "Pause to inspect a moment, or click a message.")),
  };
};

/**
 * Says that the page could not do exactly what was asked. The next selection removes the notice.
 * @type {(words: string) => void}
 */
const showNotice = (words) => setText(elementOf("notice"), words);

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
