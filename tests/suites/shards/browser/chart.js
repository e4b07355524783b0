// What a reader does with the page of a sharded store. `tests/tools/audit/tests/project/html_pages.rs` writes the pages.
"use strict";
const assert = require("node:assert/strict");
const { band, click, count, drawn, eventsOfKind, goTo, names, openParties, press, text, texts } = require("../../../tools/page/browser/reader.js");
const { nothingIsCutOff } = require("../../../tools/page/browser/small_window.js");

const theChartShowsAMove = async (page, file, address) => {
  const [freeze, install, deletion] = await eventsOfKind(page, "shard");
  const { shard } = freeze;
  const rows = [[freeze, "g1", 1, "frozen at g1"], [install, "g2", 0, "frozen at g1 and served by g2"], [deletion, "g2", 0, "served by g2"]];
  for (const [event, owner, frozen, words] of rows) {
    await goTo(page, address, `event=${event.number}`);
    assert.deepEqual(await texts(page, ".owners i"), Array.from({ length: 12 }, (_, other) => (other === shard ? owner : "g1")));
    assert.equal(await count(page, ".owners .frozen"), frozen);
    assert.match(await text(page, "#states .chart"), /configuration 1 is current/);
    // The strip begins at its step, below the number of its shard.
    const [sign, head] = await Promise.all([`#picture [data-event="${event.number}"] .shard-step`, `.owners span >> nth=${shard}`].map((it) => page.locator(it).boundingBox()));
    assert.ok(Math.abs(sign.x - head.x) < 3);
    await page.mouse.move(sign.x + 4, sign.y + 21);
    assert.match(await text(page, "#about"), new RegExp(`^shard ${shard} is ${words}, from ${(event.at / 1e6).toFixed(4)}`));
    assert.equal(await page.locator(`#picture [data-about*="is ${words},"] .frozen`).count(), words.includes("frozen") ? 1 : 0);
    await page.mouse.move(0, 0);
  }
  assert.ok((await texts(page, "#picture text.configuration")).includes("configuration 2"));
};

const lateStepsHaveTheirOwnSigns = async (page, file, address) => {
  const late = (await eventsOfKind(page, "shard")).slice(3);
  assert.deepEqual(late.map(({ step, turn }) => `${step} ${turn}`).sort(), ["Delete repeated", "Freeze refused", "Install repeated"]);
  for (const { number, turn, step } of late) {
    await goTo(page, address, `event=${number}`);
    assert.equal(await text(page, `#picture [data-event="${number}"] .letter.${turn}`), step[0]);
    assert.match(await text(page, "#inspector .of-heading"), /(rejects .* as outdated|answers Ok to a repeated).*shard \d+ is served by g2, .* to the end/);
  }
};

const aCallIsFollowedAcrossAMove = async (page) => {
  assert.equal(await count(page, "#picture .dimmed"), 0);
  await page.locator("#followables").selectOption({ index: 1 });
  const lines = await texts(page, ".of-operation span");
  const inOrder = [/^C0 calls/, /^g1 answers Write: Ok.*the reply is lost/, /^g1 answers Write: Err.* \(2.times\)/, /Ok to Freeze/, /Ok to Install/, /makes configuration 2 current/,
    /^reads the store, where configuration 2/, /^g2 answers Write: Ok\(\(\)\)$/, /^the call returns Done/];
  assert.match(lines.join("\n"), new RegExp(inOrder.map(({ source }) => source).join("[^]*"), "m"));
  await click(page, ".of-operation a", "Ok to Install");
  await page.reload();
  assert.deepEqual(await texts(page, ".of-operation span"), lines);
  assert.match((await texts(page, "#picture .followed .saying")).join("\n"), /^Install to S\d/m);
  assert.equal(await count(page, "#picture .followed .shard-step"), 3);
  assert.deepEqual([await count(page, '#picture .dimmed[data-about*="served by g2"]'), await count(page, "#picture .dimmed .held")], [0, 11]);
  assert.ok(await count(page, "#picture .dimmed .message") > 0);
  assert.ok(await page.locator("#picture .dimmed").first().evaluate((element) => getComputedStyle(element).opacity) < 0.5);

  await press(page, "Escape");
  assert.deepEqual([await count(page, "#picture .dimmed"), await count(page, ".of-operation li"), page.url().includes("follow=")], [0, 0, false]);
  await press(page, "c");
  assert.deepEqual(await texts(page, ".of-operation span"), lines);
  await page.locator("#unfollow").click();
  await click(page, "#picture .call.notable");
  assert.deepEqual(await texts(page, ".of-operation span"), lines);
};

const manyClientsShareColumns = async (page, file, address) => {
  const overflow = () => page.locator("#scroll").evaluate((scroll) => scroll.scrollWidth - scroll.clientWidth);
  const clients = new Set((await eventsOfKind(page, "invoke")).map(({ node }) => node)).size;
  assert.ok(clients > 20 && await overflow() === 0);
  // The steps alone have led the chart to the owners of each configuration.
  for (const { number, owners } of await eventsOfKind(page, "configuration")) {
    await goTo(page, address, `event=${number}`);
    assert.deepEqual(await texts(page, ".owners i"), owners.map((owner) => `g${owner}`));
  }
  await band(page, "clients").click();
  const lanes = (await names(page)).filter((name) => /^C\d+$/.test(name)).length;
  assert.ok(lanes > 1 && lanes < clients, `${lanes} columns for ${clients} clients`);
  assert.ok(await overflow() > 0);
  await page.locator("#scroll").evaluate((scroll) => scroll.scrollTo(scroll.scrollWidth, scroll.scrollTop));
  await drawn(page);
  const [cell, guide, main] = await Promise.all(["#states > div >> nth=-1", "#picture .guide >> nth=-1", "main"].map((it) => page.locator(it).boundingBox()));
  assert.ok(guide.x > cell.x && guide.x < cell.x + cell.width && cell.x < main.x + main.width, "the heads scroll with their columns");
  await page.evaluate(() => dispatchEvent(new Event("beforeprint")));
  assert.ok(await page.evaluate(() => [...document.querySelectorAll("#picture .guide")].every((line) => line.getBBox().x < 700)), "a column is beside the paper");
};

const aClosedGroupIsDown = async (page, file, address) => {
  const crashes = await eventsOfKind(page, "crash");
  await goTo(page, address, `event=${crashes[2].number}`);
  assert.deepEqual([await openParties(page), (await texts(page, "#states .closed"))[0]], [[], "down"]);
  const downs = await page.evaluate(() => drawnOf(readRun(JSON.parse(document.getElementById("run").textContent))).bars.filter(({ look }) => look === "down").map(({ from }) => from.number));
  assert.equal(downs[0], crashes[1].number, "the bar changes when the majority is gone");
};

const aClosedGroupHasOneColor = async (page) => {
  await press(page, "End");
  const colorsOf = (selector) => page.locator(selector).evaluateAll((all) => all.map((element) => getComputedStyle(element).backgroundColor));
  assert.deepEqual(await colorsOf("#states .closed .pill"), await colorsOf("#bands button:text-matches('^g')"));
};

const uses = [
  ["red/step_session_moves_4a.html", aClosedGroupHasOneColor],
  ["red/step_session_moves_4a.html", nothingIsCutOff],
  ["red/step_session_moves_4a.html", theChartShowsAMove],
  ["red/step_session_moves_4a.html", aCallIsFollowedAcrossAMove],
  ["red/step_late_install_4a.html", lateStepsHaveTheirOwnSigns],
  ["red/join_basic_4a.html", manyClientsShareColumns],
  ["red/join_basic_4a.html", aClosedGroupIsDown],
];

module.exports = { uses };
