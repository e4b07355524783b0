// @ts-check
// Compares the chart of tasks and files with the events of its run.
"use strict";
const assert = require("node:assert/strict");
const { accountsOf, recordOf } = require("../../../tests/tools/page/browser/following.js");
const { click, count, eventsOfKind, goTo, text, texts } = require("../../../tests/tools/page/browser/reader.js");
const { nothingIsCutOff } = require("../../../tests/tools/page/browser/small_window.js");

/**
 * @typedef {import("playwright-core").Page} Page
 * @typedef {(page: Page, file: string, address: string) => Promise<void>} Use
 */

/** @type {(page: Page, kind: string) => Promise<Record<string, any>[]>} */
const eventsOf = eventsOfKind;

/** @type {(page: Page, selector: string) => Promise<(string | null)[]>} */
const titles = (page, selector) => page.locator(selector)
  .evaluateAll((all) => all.map((it) => it.getAttribute("title")));

/** @type {Use} */
const aSecondAttemptStandsBesideAPausedOne = async (page, file, address) => {
  const [pause] = await eventsOf(page, "pause");
  const calls = await eventsOf(page, "task");
  const first = calls.findLast(({ node, number }) => node === pause.node && number < pause.number);
  const second = calls.find(({ subject, number }) => subject === first?.subject && number > pause.number);
  assert.ok(first && second, `${file} repeats the task of a paused worker`);
  await goTo(page, address, `event=${second.number}`);
  const paused = `map of ${first.subject}: an attempt by W${first.node - 1}, which is paused`;
  const repeated = `map of ${first.subject}: an attempt by W${second.node - 1}`;
  assert.deepEqual(await titles(page, "#states .asleep"), [paused]);
  const boxOf = (/** @type {string} */ about) => page.locator(`#picture [data-about^="${about}"] rect`).boundingBox();
  const [left, right] = [await boxOf(paused), await boxOf(repeated)];
  assert.ok(left && right && Math.abs(left.x + left.width - right.x) < 3 && right.y < left.y + left.height);
  assert.match(await text(page, "#states"), /S0 ?coordinatorW0 ?worker/);
};

/** @type {Use} */
const onlyKilledWorkersHaveACross = async (page) => {
  const kills = (await eventsOf(page, "fault_of_worker")).filter(({ narration }) => !/reads? /.test(narration));
  assert.ok(kills.length > 0);
  await page.evaluate(() => dispatchEvent(new Event("beforeprint")));
  const killed = await page.locator("#picture g[data-about]:has(.killed)")
    .evaluateAll((all) => all.map((it) => it.dataset.about?.replace(/.* by (W\d+) .* to (\S+) s$/, "$1 $2")));
  assert.deepEqual(killed.sort(), kills.map(({ node, at }) => `W${node - 1} ${(at / 1e6).toFixed(4)}`).sort());
  await page.evaluate(() => dispatchEvent(new Event("afterprint")));
};

/** @type {Use} */
const theHeadFollowsTheFiles = async (page, file, address) => {
  const [job] = await eventsOf(page, "job");
  assert.equal(await count(page, "#states .track"), job.inputs.length + job.reduces);
  const operations = await eventsOf(page, "file");
  const rename = operations.find(({ to, size }) => to?.startsWith("out-") && size > 0);
  const done = (await eventsOf(page, "claim")).find(({ node }) => node === 0);
  assert.ok(rename && done, file);
  const [create, half, append] = operations.filter(({ inode }) => inode === rename.inode);
  for (const { event, newest } of [
    { event: create, newest: `${create.name} is empty` },
    { event: half, newest: `${half.name} is half written (${half.size} bytes)` },
    { event: append, newest: `${append.name} is written (${append.size} bytes)` },
    { event: rename, newest: `${rename.to} is written (${rename.size} bytes)` },
  ]) {
    await goTo(page, address, `event=${event.number}`);
    assert.equal((await titles(page, ".files i"))[0], newest);
    const outputs = await titles(page, ".slots-of-tasks .file");
    assert.ok(outputs.includes(event === rename ? newest : `${rename.to} is missing`));
    assert.doesNotMatch(await text(page, ".file-count"), /done/);
  }
  await goTo(page, address, `event=${done.number}`);
  const names = [...job.inputs, ...operations.flatMap(({ to }) => to ?? [])];
  assert.deepEqual((await texts(page, ".files i")).sort(), names.sort());
  const sliced = await page.locator(".files").evaluate((list) => {
    list.append(...[...list.children].map((file) => file.cloneNode(true)));
    const edge = list.getBoundingClientRect().bottom;
    return [...list.children].map((file) => file.getBoundingClientRect()).filter(({ top, bottom }) => top < edge && edge < bottom).length;
  });
  assert.equal(sliced, 0, "a longer list shows only whole rows");
  assert.match(await text(page, ".file-count"), /done is true/);
  assert.equal(await count(page, `#picture [data-event="${done.number}"] .done`), 1);
};

/**
 * The solution never empties a file, so this check gives the chart events of its own.
 * @type {Use}
 */
const anEmptiedFileIsMarkedAndItsNameStaysText = async (page) => {
  const name = "<b id=markup>";
  const events = [
    { kind: "job", inputs: [], reduces: 1 },
    { kind: "file", operation: "half", name, inode: 0, size: 5 },
    { kind: "file", operation: "create", name, inode: 0, size: 0 },
  ].map((event, number) => ({ ...event, number }));
  const head = `labOf(${JSON.stringify({ events })}).chart.head({ number: 2 })`;
  await page.evaluate(`document.getElementById("details").append(...${head})`);
  assert.deepEqual(await texts(page, "#details .emptied"), [name]);
  assert.equal(await count(page, "#markup"), 0);
};

/** @type {Use} */
const eachTaskAgreesWithTheRecord = async (page, _file, address) => {
  const record = recordOf("crashes_mr");
  const accounts = await accountsOf(page, "tasks");
  const calls = record.filter(({ kind }) => kind === "task");
  const nameOf = (/** @type {typeof calls[0]} */ { fields }) => (fields.function === "map" ? `The map of ${fields.subject}` : `The reduce of partition ${fields.task}`);
  assert.deepEqual(accounts.map(({ title }) => title), [...new Set(calls.map(nameOf))]);
  for (const { title, events } of accounts) {
    // In this run, a worker is busy with a task from its first call until it asks for another task, or is killed.
    const expected = calls.filter((call) => nameOf(call) === title).flatMap((call) => {
      const own = record.filter(({ node, fields }) => (fields.target ?? node) === call.node);
      const isTurn = (/** @type {typeof call} */ { kind }) => ["send", "task", "crash"].includes(kind);
      if (own.findLast((event) => event.number < call.number && isTurn(event))?.kind === "task") return [];
      const later = own.filter(({ number }) => number > call.number);
      const end = later.find(({ kind }) => kind === "send" || kind === "crash")?.number ?? Infinity;
      const isListed = (/** @type {typeof call} */ { kind, fields }) => ["file", "crash", "pause", "resume"].includes(kind) || (kind === "task_end" && fields.function === "map");
      return [call, ...later.filter((event) => event.number <= end && isListed(event))];
    });
    assert.deepEqual(events, expected.map(({ number }) => number).sort((one, other) => one - other), title);
  }
  await goTo(page, address, "step=1");
  await click(page, '#picture [data-about^="map of in-1: an attempt"][data-about*="until killed"] text');
  assert.equal(await text(page, ".of-operation h3"), "The map of in-1");
  assert.match(await text(page, ".of-operation [aria-current]"), /W\d calls map$/);
  assert.match(await text(page, ".of-operation"), /W\d calls map, 10\.\d+ s after W\d, whose attempt was killed/);
};

module.exports.uses = [
  [{ test: "crashes_mr", seed: 0 }, nothingIsCutOff],
  [{ test: "crashes_mr", seed: 0 }, eachTaskAgreesWithTheRecord],
  [{ test: "step_half_written_mr", seed: 0 }, aSecondAttemptStandsBesideAPausedOne],
  [{ test: "step_half_written_mr", seed: 0 }, anEmptiedFileIsMarkedAndItsNameStaysText],
  [{ test: "crashes_mr", seed: 0 }, onlyKilledWorkersHaveACross],
  [{ test: "odd_input_mr", seed: 0 }, theHeadFollowsTheFiles],
];
