// @ts-check
// Measures the player's frames on the pages that the arguments name. `.ci/browser frames` runs it on a short and a long run.
// A frame's time is the CPU time of the page's main thread, with script, style, layout and paint, but without rastering.
"use strict";
const path = require("node:path");
const { pathToFileURL } = require("node:url");
/** @type {typeof import("playwright-core")} */
const { chromium } = require(path.resolve("target/browser/node_modules/playwright-core"));
const { seek } = require("./film.js");

/** The player starts at each of these positions of its slider, and plays `FRAMES` frames. */
const STARTS = [50, 250, 450, 650, 850];
const FRAMES = 60;

/** @type {(page: import("playwright-core").Page, file: string) => Promise<void>} */
const measure = async (page, file) => {
  await page.goto(pathToFileURL(file).href);
  const session = await page.context().newCDPSession(page);
  await session.send("Performance.enable");
  const cpuMs = async () => {
    const { metrics } = await session.send("Performance.getMetrics");
    return 1000 * (metrics.find(({ name }) => name === "ThreadTime")?.value ?? NaN);
  };
  /** @type {(action: () => Promise<unknown>) => Promise<number>} */
  const timed = async (action) => {
    const before = await cpuMs();
    await action();
    await session.send("Runtime.evaluate", { expression: "new Promise((done) => realFrame(() => setTimeout(done)))", awaitPromise: true });
    return (await cpuMs()) - before;
  };
  await page.evaluate("window.realFrame = requestAnimationFrame.bind(window); 0");
  const { header, columns } = JSON.parse(`${await page.textContent("#run")}`);
  const opening = await timed(() => seek(page, "play"));
  console.log(`${file}: ${header.events} events, ${columns.kind.length} on the page; the player opens in ${opening.toFixed(0)} ms`);
  for (const speed of [1, 16]) {
    await seek(page, `play&nonstop&speed=${speed}`);
    const times = [];
    for (const start of STARTS) {
      await page.locator("#position").fill(`${start}`);
      await timed(() => page.keyboard.press("k"));
      for (let frame = 0; frame < FRAMES; frame += 1) {
        times.push(await timed(() => session.send("Runtime.evaluate", { expression: "tick(1000 / 60)" })));
      }
    }
    times.sort((a, b) => a - b);
    const [median, worst] = [times[times.length >> 1], times[times.length - 1]].map((ms) => ms.toFixed(1));
    const mean = times.reduce((sum, ms) => sum + ms) / times.length;
    console.log(`  speed ${speed}: median ${median} ms, mean ${mean.toFixed(1)} ms, worst ${worst} ms, of ${times.length} frames`);
  }
};

(async () => {
  const browser = await chromium.launch({ executablePath: process.env.BROWSER, args: ["--no-sandbox"] });
  try {
    for (const file of process.argv.slice(2)) await measure(await browser.newPage({ viewport: { width: 1440, height: 900 } }), file);
  } finally {
    await browser.close();
  }
})();
