// @ts-check
// How the tests watch the player. They give it its frames themselves, so that no test depends on the machine's speed.
"use strict";

/**
 * @typedef {import("playwright-core").Page} Page
 * @typedef {ReturnType<typeof readPicture>} Picture
 */

/** In the page: what the player shows, read from its elements alone. */
const readPicture = () => {
  /** @type {(selector: string, within?: ParentNode) => HTMLElement[]} */
  const all = (selector, within = document) => Array.from(within.querySelectorAll(selector));
  /** @type {(selector: string, within?: ParentNode) => string} */
  const text = (selector, within) => all(selector, within)[0]?.textContent ?? "";
  /** @type {(element: Element) => number[]} */
  const pointOf = (element) => `${element.getAttribute("transform")}`.split(/[( )]/).slice(1, 3).map(Number);
  return {
    ms: parseFloat(text("#clock")) * 1000,
    button: text("#go"),
    line: text("#caption.now span"),
    skipping: text("#skipping"),
    cut: all("#stage .cut").map(({ dataset }) => dataset.link).sort(),
    held: all("#stage .held").map(({ dataset }) => dataset.link),
    servers: all("#roster .server").map((row) => {
      const [node] = all(`#stage [data-node="${row.dataset.node}"]`);
      const stretches = all(`#logs [data-node="${row.dataset.node}"] .stretch`);
      return {
        point: pointOf(node),
        role: text(".role", node),
        log: stretches.map(({ dataset }) => Number(dataset.term)),
        committed: stretches.filter(({ classList }) => classList.contains("committed")).length,
        timer: text(".left", row),
        ring: parseFloat(`${all(".timer", node)[0].getAttribute("stroke-dasharray")}`),
      };
    }),
    flights: all("#stage .flight").map((flight) => ({
      sent: Number(flight.dataset.sent),
      point: pointOf(all(".packet", flight)[0]),
      words: text(".words", flight),
      isLost: flight.classList.contains("lost"),
    })),
  };
};

/** In the page: replaces the browser's frames by a function `tick`, which returns false if no frame was requested. */
const replaceFrames = () => {
  /** @type {Map<number, FrameRequestCallback>} */
  const requests = new Map();
  let [now, last] = [0, 0];
  window.requestAnimationFrame = (callback) => {
    last += 1;
    requests.set(last, callback);
    return last;
  };
  window.cancelAnimationFrame = (request) => requests.delete(request);
  const tick = (/** @type {number} */ ms) => {
    const due = [...requests.values()];
    requests.clear();
    now += ms;
    for (const callback of due) callback(now);
    return due.length > 0;
  };
  Object.assign(window, { tick });
};

/**
 * Goes to a view of the open page, and takes over its clock.
 * @type {(page: Page, view: string) => Promise<void>}
 */
const seek = (page, view) => page.evaluate(`
  if (!window.tick) (${replaceFrames})();
  history.replaceState(null, "", ${JSON.stringify(`#${view}`)});
  dispatchEvent(new HashChangeEvent("hashchange", { newURL: location.href }));
`);

/** @type {(page: Page) => Promise<Picture>} */
const picture = (page) => page.evaluate(readPicture);

/**
 * The pictures of the next frames, which are 100 ms apart. The film ends early if the player stops.
 * @type {(page: Page, frames?: number) => Promise<Picture[]>}
 */
const film = async (page, frames = 2000) => JSON.parse(await page.evaluate(`{
  const pictures = [];
  while (pictures.length < ${frames} && tick(100)) pictures.push((${readPicture})());
  JSON.stringify(pictures);
}`));

/** @type {(page: Page, view: string, frames?: number) => Promise<Picture[]>} */
const playFrom = async (page, view, frames) => {
  await seek(page, `${view}&play`);
  await page.keyboard.press("k");
  return film(page, frames);
};

module.exports = { film, picture, playFrom, seek };
