// @ts-check
// Decides whether a key is one of the page's own, or belongs to the element that has the focus.

/** The steps of the debugger, by their keys. */
const STEP_KEYS = new Map([
  ["ArrowDown", "next"], ["ArrowUp", "back"], ["ArrowRight", "into"], ["ArrowLeft", "out"], ["Shift ArrowUp", "back-into"], ["<", "turn-before"], [">", "turn-after"],
]);

/**
 * True if the element with the focus uses this key itself.
 * @type {(press: KeyboardEvent) => boolean}
 */
const isKeptByFocus = ({ target, key }) => {
  const element = /** @type {Element} */ (target);
  if (element.matches("input:not([type=range], [type=checkbox]), #turn-server")) return key !== "Escape";
  if (key === " ") return element.matches("select, summary, #stopping, button:not(#steps *)");
  if (key.startsWith("Arrow")) return element.matches("input, select");
  // A panel scrolls with these.
  return /^(Page|Home|End)/.test(key) && Boolean(element.closest("input, select, [tabindex='0']:not(#scroll, button), #editor"));
};

/**
 * Calls `actionOf` with each key that is free, and with the debugger's step that it stands for. The arrows step through
 * the code unless the diagram has the focus.
 * @type {(actionOf: (key: string, step?: string) => (() => void) | undefined | false) => void}
 */
const listenForKeys = (actionOf) => addEventListener("keydown", (press) => {
  const { key, metaKey, ctrlKey, altKey, shiftKey } = press;
  // Many keyboards need AltGr or Option for a bracket.
  const isShortcut = metaKey || ((ctrlKey || altKey) && !(altKey && "[]".includes(key)));
  if (isShortcut || isKeptByFocus(press) || document.querySelector("dialog[open]")) return;
  const isInDiagram = key.startsWith("Arrow") && Boolean(/** @type {Element} */ (press.target).closest("main"));
  const action = actionOf(key, isInDiagram ? undefined : (shiftKey && STEP_KEYS.get(`Shift ${key}`)) || STEP_KEYS.get(key));
  if (!action) return;
  press.preventDefault();
  showTip("");
  action();
});
