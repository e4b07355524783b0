// @ts-check
// Shows what happens to the RPC of the selected message. The lines are those of `lab why --call`, from `rpcs/stages.rs`.

/** @typedef {{ number: number, at: number, call: number, life?: string[], conclusion?: string }} CallEvent */

/** @type {(run: any) => Map<number, CallEvent[]>} */
const eventsByCall = once((/** @type {{ events: CallEvent[] }} */ run) => grouped(run.events.filter(({ life }) => life), (/** @type {CallEvent} */ { call }) => call));

/**
 * Shows the call that `selected` belongs to, or hides the panel if there is none.
 * @param {any} run
 * @param {CallEvent | undefined} selected
 */
const showLife = (run, selected) => {
  const panel = /** @type {HTMLElement} */ (document.getElementById("life"));
  const events = (selected?.life && eventsByCall(run).get(selected.call)) ?? [];
  // In a long run, the page may lack the beginning of a call.
  panel.hidden = events[0]?.conclusion === undefined;
  if (panel.hidden) return;
  const lines = events.flatMap((event) => (event.life ?? []).map((text, at) => {
    const line = html("p", event === selected && at === 0 ? "now" : "", text);
    if (at === 0) line.prepend(html("time", "", (Math.floor(event.at / 1000) / 1000).toFixed(3)));
    return line;
  }));
  panel.replaceChildren(html("b", "", `Call ${events[0].call}`), ...lines, html("p", "", events[0].conclusion));
};
