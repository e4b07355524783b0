// What the page shows of a lab's own events, without a script of that lab and with the example script of the manual.
// @ts-check
"use strict";
const assert = require("node:assert/strict");
const fs = require("node:fs");
const path = require("node:path");
const { count, drawn, goTo, text, texts } = require("./reader.js");

/** @typedef {(page: import("playwright-core").Page, file: string, address: string) => Promise<void>} Use */

/** @type {Use} */
const narrationsAreDrawnAndDescribed = async (page) => {
  for (const sentence of ["a ballot begins", "a file is written", "a line is appended", "the values differ"]) {
    await page.locator("#picture text", { hasText: sentence }).click();
    assert.ok((await text(page, "#inspector .of-heading")).includes(sentence), sentence);
    assert.match(await text(page, "#debug"), /^cargo lab debug own_events --seed 0 --at (\d\.\d{6}s|line:\d)$/);
  }
  assert.equal(await count(page, "#states .chart"), 0);
};

/** @type {Use} */
const theExampleOfTheManualAddsItsChart = async (page, _file, address) => {
  const manual = fs.readFileSync(path.join(__dirname, "../src/scripts/lab_hooks.js"), "utf8");
  const example = manual.match(/^\/\/ {3}extendPage[^]*?^\/\/ {3}\}\);/m)?.[0].replace(/^\/\//gm, "");
  // The first script fails on a run that is not its own, and the last one comes too late.
  const scripts = ["console.error = () => {}; extendPage((run) => run.no.such.field);", example, "extendPage(() => ({}));"];
  const original = address.replace("file://", "");
  const extended = original.replace(/\.html$/, "-extended.html");
  fs.writeFileSync(extended, fs.readFileSync(original, "utf8").replace("<script>start();", `<script>${scripts.join("\n")}</script>$&`));
  await goTo(page, `file://${extended}`, "");
  assert.deepEqual(await texts(page, "#picture .round"), ["7"]);
  const sign = page.locator("#picture .round");
  assert.equal(await sign.evaluate((element) => getComputedStyle(element).fontWeight), "700");
  await sign.click();
  await drawn(page);
  assert.match(await text(page, "#inspector .of-heading"), /a ballot begins.*round 7/);
  const head = await page.locator("#states .chart").boundingBox();
  const firstBar = await page.locator("#picture rect").first().boundingBox();
  assert.ok(head && firstBar && head.width === 60 && firstBar.x > head.x + head.width, "the nodes make room for the chart");
};

/** @type {Use} */
const everyClientHasAColumn = async (page, _file, address) => {
  // In this copy, no line of the story names a client.
  const original = address.replace("file://", "");
  const copy = path.join(path.dirname(original), "../../unnamed-clients.html");
  const source = fs.readFileSync(original, "utf8");
  assert.ok(source.includes('"steps":['));
  fs.writeFileSync(copy, source.replace('"steps":[', '"steps":[],"unused":['));
  await goTo(page, `file://${copy}`, "");
  assert.match(await text(page, "#states"), /(C|client )0[^]*(C|client )1[^]*(C|client )2/);
  assert.ok((await count(page, "#picture .arrow")) > 0);
};

/** @type {Use} */
const aStallIsDrawnAndNoArrowEndsInALabel = async (page) => {
  assert.match((await texts(page, "#picture text")).join("\n"), /stalls$[^]*continues$/m);
  const boxesOf = (/** @type {string} */ selector) => page.locator(selector).evaluateAll((all) => all.map((one) => one.getBoundingClientRect().toJSON()));
  const arrows = await boxesOf("#picture .arrow");
  for (const mark of await boxesOf("#picture .mark")) {
    const isBeside = (/** @type {DOMRect} */ arrow) => arrow.x > mark.x && arrow.x < mark.x + 30 && Math.abs(arrow.y - mark.y) < 6;
    assert.ok(!arrows.some(isBeside), `an arrow ends in the label at ${mark.x}, ${mark.y}`);
  }
};

/** @type {[string, Use][]} */
const uses = [
  ["red/lossy_tk.html", everyClientHasAColumn],
  ["red/stall.html", aStallIsDrawnAndNoArrowEndsInALabel],
  ["red/own_events.html", narrationsAreDrawnAndDescribed],
  ["red/own_events.html", theExampleOfTheManualAddsItsChart],
];

module.exports = { uses };
