// @ts-check
// Checks that a page says each thing once, in words, and about the right message and the right time.
"use strict";
const assert = require("node:assert/strict");
const { click, count, drawn, eventsOfKind, goTo, press, text, texts } = require("./reader.js");

/** @typedef {(page: import("playwright-core").Page, file: string, address: string) => Promise<void>} Use */

const RUN = 'readRun(JSON.parse(elementOf("run").textContent))';

/** @type {Use} */
const theFirstScreenIsCalm = async (page, file) => {
  const headline = await text(page, "#headline");
  assert.equal((await page.locator("body").innerText()).split(headline).length, 2, `${file} repeats its headline`);
  const steps = Math.min(6, await count(page, "#steps button"));
  for (let step = 0; step < steps; step += 1) {
    await click(page, `#steps li:nth-last-child(${step + 1}) button`);
    const shown = [await page.locator("body").innerText(), ...await texts(page, "#picture text")].join("\n");
    assert.doesNotMatch(shown, /`|\bflow: |task_end|^stage \d|OneIn|(?<!\d\.)\b\d{16}|see the run page/m, file);
  }
  const repeated = await page.evaluate(`{ const run = ${RUN}; run.events.map((event) => markWords(run, event)).filter((words) => /^(\\S+): \\1 /.test(words)); }`);
  assert.deepEqual(repeated, [], `${file} repeats a name`);
  const columns = await count(page, "#states > div:not(.time, .chart)");
  assert.equal(await count(page, "#picture .guide"), columns, "each node has a lifeline");
  assert.equal(await page.locator("#scroll").evaluate((scroll) => scroll.scrollWidth - scroll.clientWidth), 0, "each node is in view");
  await click(page, "#open-help");
  assert.match(await page.locator("#help").innerText(), /line of the story/);
  await press(page, "Escape");
};

/** @type {Use} */
const theTimesStayInView = async (page) => {
  await page.setViewportSize({ width: 560, height: 768 });
  assert.equal(await count(page, "#states .chart, #picture .of-chart"), 0, "the chart leaves its room to the nodes");
  await click(page, "#chart");
  await page.locator("#scroll").evaluate((scroll) => scroll.scrollTo(scroll.scrollWidth, scroll.scrollTop));
  await drawn(page);
  assert.ok(await page.locator("#scroll").evaluate((scroll) => scroll.scrollLeft) > 50);
  for (const part of ["#picture .backdrop + g text >> nth=0", "#states .time"]) assert.ok(Number((await page.locator(part).boundingBox())?.x) > -20, part);
};

/** @type {Use} */
const aCrossBelongsToOneMessage = async (page, _file, address) => {
  /** @type {number[]} */
  const lost = await page.evaluate(`drawnOf(${RUN}).messages.filter(({ arrived }) => arrived.length === 0).map(({ sent }) => sent.number)`);
  assert.ok(lost.length > 100);
  for (const number of lost.filter((_, at) => at % Math.floor(lost.length / 25) === 0)) {
    await goTo(page, address, `event=${number}`);
    const flaws = await page.evaluate(() => {
      const pane = /** @type {Element} */ (document.getElementById("scroll")).getBoundingClientRect();
      const labels = [...document.querySelectorAll("#picture .saying:not([visibility=hidden])")].map((label) => label.getBoundingClientRect());
      return [...document.querySelectorAll("#picture .cross")].flatMap((cross) => {
        const box = cross.getBoundingClientRect();
        const [x, y] = [box.x + box.width / 2, box.y + box.height / 2];
        const [own, hit] = [cross, document.elementFromPoint(x, y)].map((element) => element?.closest("[data-event]")?.getAttribute("data-event"));
        const isOnLabel = labels.some(({ left, right, top, bottom }) => left < x && x < right && top < y && y < bottom);
        return y > pane.top && y < pane.bottom && (own !== hit || isOnLabel) ? [`${own} at ${hit}`] : [];
      });
    });
    assert.deepEqual(flaws, [], `event=${number}`);
  }
};

/** @type {Use} */
const aClickInThePlayerKeepsThePicture = async (page, _file, address) => {
  const [, , loss] = await eventsOfKind(page, "loss");
  await goTo(page, address, `event=${loss.number}&play&after=0.5`);
  const picture = () => page.locator("#stage .flight").evaluateAll((all) => all.map((flight) => `${flight.getAttribute("data-sent")} ${flight.getAttribute("class")}`));
  const [before, clock] = [await picture(), await text(page, "#clock")];
  await page.locator("#stage .lost .packet").first().dispatchEvent("click");
  assert.match(await text(page, "#inspector .of-message"), /lost/);
  await page.reload();
  assert.deepEqual([await picture(), await text(page, "#clock")], [before, clock]);
  assert.match(await text(page, "#inspector .of-message"), /lost/);
  await click(page, "#nudge-ahead");
  assert.ok(parseFloat(await text(page, "#clock")) - parseFloat(clock) < 0.5);
};

/** @type {Use} */
const noEventCausesItselfAndEachHeartbeatHasACause = async (page) => {
  const { circular, uncaused, heartbeats } = await page.evaluate(`{
    const run = ${RUN};
    const heartbeats = run.events.filter(({ kind, label }) => kind === "send" && label === "heartbeat");
    const isCircular = (event) => event.joins && causesOf(run, event).causes.some((cause) => cause.labels && cause.at === event.at);
    const uncaused = heartbeats.filter((event) => causesOf(run, event).causes.length === 0);
    ({ circular: run.events.filter(isCircular).length, uncaused: uncaused.map(({ number }) => number), heartbeats: heartbeats.length });
  }`);
  assert.deepEqual([circular, uncaused], [0, []]);
  assert.ok(heartbeats > 500);
};

/** @type {Use} */
const theOverviewSelectsItsTime = async (page) => {
  const box = await page.locator("#overview").boundingBox();
  assert.ok(box);
  const end = await page.evaluate(`${RUN}.events.at(-1).at / 1e6`);
  await page.mouse.click(box.x + box.width / 2, box.y + box.height * 0.4);
  await drawn(page);
  assert.ok(Math.abs(Number(await text(page, "#states .time b")) - 0.4 * Number(end)) < 1);
  const [moment, pane] = await Promise.all(["#picture .moment", "#scroll"].map((it) => page.locator(it).boundingBox()));
  assert.ok(moment && pane && moment.y > pane.y && moment.y < pane.y + pane.height);
};

/** @type {Use} */
const anUnknownPlaceIsMentioned = async (page, _file, address) => {
  for (const place of ["event=99999999", "step=999", "row=3"]) {
    await goTo(page, address, place);
    assert.match(await text(page, "#notice"), new RegExp(`does not have "${place}"`));
  }
  await press(page, "n");
  assert.equal(await text(page, "#notice"), "");
};

/** @type {Use} */
const eachBoxOfALogHasItsTerm = async (page) => {
  await press(page, "End");
  const boxes = await count(page, "#logs .row:first-of-type .stretch");
  assert.ok(boxes > 30);
  assert.equal(await count(page, "#logs .row:first-of-type .term"), boxes);
};

/** @type {Use} */
const aLongRunOpensWhereItIsWhole = async (page) => {
  assert.equal(await count(page, "#banner.error"), 0);
  assert.ok(await count(page, "#picture .arrow") > 0 && await count(page, "#logs .stretch") > 0);
};

const [FIGURE8, SNAPSHOTS, PAXOS] = ["figure8_2c", "snapshot_install_unreliable_2d", "duel_px"].map((test) => ({ test, seed: 0 }));
const CALM = ["red/version-2.html", "red/deadlock.html", "red/waits.html", "red/stall.html", "backup_2b.html", PAXOS, { test: "crashes_mr", seed: 0 }];
module.exports.uses = [
  ...CALM.map((run) => [run, theFirstScreenIsCalm]),
  [PAXOS, theTimesStayInView],
  [SNAPSHOTS, aCrossBelongsToOneMessage],
  [SNAPSHOTS, aClickInThePlayerKeepsThePicture],
  [SNAPSHOTS, noEventCausesItselfAndEachHeartbeatHasACause],
  [FIGURE8, theOverviewSelectsItsTime],
  [FIGURE8, eachBoxOfALogHasItsTerm],
  ["backup_2b.html", anUnknownPlaceIsMentioned],
  ["red/moments-persist_partition_unreliable_linearizable_3a.html", aLongRunOpensWhereItIsWhole],
];
