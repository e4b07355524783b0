// @ts-check
// Makes elements. The run's text is always set as text, and never as markup.

const QUOTED = /`([^`\n]+)`/g;
/** The tests' commands are random numbers, whose ends tell them apart. */
const LONG_NUMBER = /\b(\d{3})\d{10,}(\d{3})\b/g;
/** These elements show their text exactly as it is. */
const VERBATIM = new Set(["code", "mark", "pre"]);

const elementOf = (/** @type {string} */ id) => /** @type {HTMLElement} */ (document.getElementById(id));

/**
 * A sentence for a place that can have no elements.
 * @type {(text: string) => string}
 */
const plain = (text) => text.replace(QUOTED, "$1").replace(LONG_NUMBER, "$1\u2026$2");

/**
 * A sentence, with what it quotes between backticks as code.
 * @type {(text: string) => (Node | string)[]}
 */
const prose = (text) => text.replace(LONG_NUMBER, "$1\u2026$2").split(QUOTED).map((part, at) => (at % 2 ? html("code", "", part) : part));

/** @type {(name: string, attributes: Record<string, any>, text?: string) => SVGElement} */
const svg = (name, attributes, text) => {
  const element = document.createElementNS("http://www.w3.org/2000/svg", name);
  for (const [key, value] of Object.entries(attributes)) element.setAttribute(key, value);
  if (text !== undefined) element.textContent = plain(`${text}`);
  return element;
};

/** @type {(name: string, className?: string, ...content: (Node | string | false | undefined)[]) => HTMLElement} */
const htmlWith = (name, className, ...content) => {
  const element = document.createElement(name);
  if (className) element.className = className;
  for (const part of content) {
    if (typeof part === "string" && !VERBATIM.has(name)) element.append(...prose(part).filter(Boolean));
    else if (part) element.append(part);
  }
  return element;
};

/** @type {(name: string, className?: string, text?: string | number) => HTMLElement} */
const html = (name, className, text) => htmlWith(name, className, `${text ?? ""}`);

/**
 * The parts of a path or a line of code, with a possible line break at each match of `gaps`.
 * @type {(text: string, gaps: RegExp) => (Node | string)[]}
 */
const breakable = (text, gaps) => text.split(gaps).flatMap((part) => [html("wbr"), part]).slice(1);

/**
 * Sets a text only if it differs, which saves a layout and keeps a screen reader from repeating it.
 * @type {(element: Element, text: string) => void}
 */
const setText = (element, text) => {
  const shown = plain(text);
  if (element.textContent !== shown) element.textContent = shown;
};

/**
 * Opens a dialog, and lets the keyboard scroll its content.
 * @type {(id: string) => void}
 */
const openDialog = (id) => {
  /** @type {HTMLDialogElement} */ (elementOf(id)).showModal();
  /** @type {HTMLElement} */ (elementOf(id).lastElementChild).focus();
};

/**
 * Replaces the content of a pane. If a part of it had the focus, the keyboard does not lose its place.
 * @type {(pane: HTMLElement, content: (Node | string | false | null | undefined)[]) => void}
 */
const refill = (pane, content) => {
  const focused = pane.contains(document.activeElement) ? document.activeElement : null;
  pane.replaceChildren(...content.flatMap((part) => part || []));
  if (focused) (document.getElementById(focused.id) ?? pane).focus({ preventScroll: true });
};
