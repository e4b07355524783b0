// @ts-check
// What a reader finds out on a page with code.
"use strict";
const assert = require("node:assert/strict");
const { openChanged } = require("./inspector.js");
const { click, count, drawn, eventsOfKind, goTo, press, text, texts } = require("./reader.js");
const { HALF_SCREEN, flawsOfLayout, nothingIsCutOff, tabTo } = require("./small_window.js");

/**
 * @typedef {import("playwright-core").Page} Page
 * @typedef {(page: Page, file: string, address: string) => Promise<void>} Use
 */

const HEADING = "#inspector .of-turn h3";
const SELECTED = "#code-rows .now > div > code";

/** @type {(page: Page, kind: string) => Promise<Record<string, any>[]>} */
const eventsOf = eventsOfKind;

const hashOf = (/** @type {Page} */ page) => page.evaluate(() => location.hash);

/** @type {Use} */
const anArrowLeadsToItsHandlerAndAValueToItsSender = async (page, _file, address) => {
  const [sent] = (await eventsOf(page, "send")).filter(({ method }) => method === "RequestVote");
  await goTo(page, address, `event=${sent.number}`);
  assert.match(await text(page, HEADING), new RegExp(`^[\\d.]+ S${sent.from}: thread`));
  assert.match(await text(page, SELECTED), /call_then\(/);
  await click(page, "#inspector .handler a");
  const handler = await text(page, HEADING);
  assert.match(handler, new RegExp(`S${sent.to}: thread .* handles call ${sent.call} `));

  const before = await hashOf(page);
  await click(page, `#code-rows a.value[title*="comes from the request of call ${sent.call}"]`);
  assert.match(await text(page, HEADING), new RegExp(`^[\\d.]+ S${sent.from}: thread`));
  const { x } = await page.locator("#picture .turn").boundingBox() ?? { x: 0 };
  const column = await page.locator("#states > div:not(.time)").nth(sent.from).boundingBox();
  assert.ok(column && column.x - 20 < x && x < column.x + column.width - 20, "the diagram marks the sender");
  const sender = await text(page, "#inspector");
  await page.reload();
  assert.equal(await text(page, "#inspector"), sender, "the address restores the row");
  await page.goBack();
  await page.waitForURL((url) => url.hash === before);
  await drawn(page);
  assert.equal(await text(page, HEADING), handler);
};

/** @type {Use} */
const aCallByTheTestShowsTheCodeThatItRuns = async (page, _file, address) => {
  const [append] = await eventsOf(page, "append");
  const call = (await eventsOf(page, "call")).findLast(({ number }) => number < append.number);
  await goTo(page, address, `event=${call?.number}`);
  assert.match(await text(page, HEADING), new RegExp(`S${append.server}: thread .main.`));
};

/** @type {Use} */
const aLineLinksToItsOtherExecutions = async (page, _file, address) => {
  const appends = (await eventsOf(page, "append")).filter(({ server }, _, [first]) => server === first.server);
  await goTo(page, address, `event=${appends[1].number}`);
  const [line, heading] = [await text(page, SELECTED), await text(page, HEADING)];
  await click(page, ".executions a", "previous");
  const earlier = await hashOf(page);
  assert.equal(await text(page, SELECTED), line);
  await click(page, ".executions a", "next");
  assert.deepEqual([await text(page, SELECTED), await text(page, HEADING)], [line, heading]);
  assert.notEqual(await hashOf(page), earlier);
  await click(page, "#code-rows summary");
  assert.ok((await text(page, "#code-rows .ran b")).includes(line));
};

/** @type {Use} */
const eventsAndTurnsNeedNotHaveEachOther = async (page, _file, address) => {
  const { eventless, codeless } = await page.evaluate(`{
    const run = readRun(JSON.parse(document.getElementById("run").textContent));
    const code = readCode(run, JSON.parse(document.getElementById("code").textContent));
    const { node, heading, rows } = code.turns.findLast((turn) => turn.events.length === 0 && turn.node !== null && rowAtTime(code, turn.node, turn.rows[0].at).turn === turn);
    ({ eventless: { node, heading, at: rows[0].at }, codeless: run.events.find(({ kind }) => kind === "check").number });
  }`);
  await goTo(page, address, `event=${codeless}`);
  assert.equal(await text(page, "#inspector .of-turn"), "None of your code runs at this event.");

  await page.locator("#turn-server").selectOption({ label: `S${eventless.node}` });
  await page.locator("#turn-time").fill((eventless.at / 1e6).toFixed(6));
  await press(page, "Enter");
  assert.equal(await text(page, HEADING), eventless.heading);
  assert.match(await text(page, "#inspector .of-turn"), /The diagram has no event of this turn/);
  assert.equal(await count(page, "#inspector .of-heading"), 0, "another turn's event is not described");
};

/** @type {Use} */
const aTurnWithoutEventsHighlightsNoMessage = async (page, _file, address) => {
  const row = await page.evaluate(`{
    const run = readRun(JSON.parse(document.getElementById("run").textContent));
    const { rows } = readCode(run, JSON.parse(document.getElementById("code").textContent));
    rows.find((row) => row.turn.events.length === 0 && isTransfer(eventOfRow(run, row))).number;
  }`);
  await goTo(page, address, `row=${row}`);
  assert.equal(await count(page, "#picture :is(.chosen, .cause)"), 0);
};

/** @type {Use} */
const theKeyboardFollowsAValue = async (page) => {
  await page.setViewportSize(HALF_SCREEN);
  await press(page, "x");
  await press(page, "Home");
  for (let presses = 0; await count(page, "#code-rows .claim a") === 0; presses += 1) {
    assert.ok(presses < 40, "no row has a value with a writer");
    await press(page, "ArrowDown");
  }
  await tabTo(page, "#code-rows .claim a");
  const target = await page.locator(":focus").getAttribute("href");
  await press(page, "Enter");
  assert.equal(await hashOf(page), target);
  assert.equal(await count(page, "#code-rows:focus"), 1, "the focus stays in the code");

  await press(page, "Home");
  const rows = new Set();
  for (let row; !rows.has(row = await page.locator("#code-rows .now").getAttribute("data-row")); await press(page, "ArrowRight")) rows.add(row);
  assert.deepEqual([...rows].map(Number), [...rows].map((_, at, [first]) => Number(first) + at), "the right arrow visits the folded rows too");
  assert.deepEqual(await page.evaluate(flawsOfLayout), []);
};

/** @type {Use} */
const sourceAndValuesStayText = async (page, _file, address) => {
  const odd = "</script><b id=markup>\"double\" 'single' &amp; <!-- \u00e9\u65e5\u672c\u{1f980}";
  await openChanged(page, address, (code) => {
    code.texts.fill(odd);
    for (const turn of code.turns) turn.heading = odd;
    for (const file of code.files) file.splice(0, 3, odd, odd, `${odd}\n`.repeat(2000));
    code.origins = [[odd, 0]];
  }, "", "code");
  for (const place of [HEADING, SELECTED, ".file", ".value", ".notes", "#code-rows summary", ".ran", ".of-origins a"]) {
    assert.ok((await page.locator(place).first().textContent())?.includes(odd), place);
  }
  assert.equal(await count(page, "#markup"), 0);
};

/** @type {Use} */
const aLongRunSaysWhatItsPageOmits = async (page) => {
  assert.match(await text(page, "#banner"), /last 200000 probe hits of a run\. Before [\d.]+ s/);
  assert.match(await text(page, "#code-rows .executions"), /not on this page/, "the cited turn is kept, but not its neighbors");
  await press(page, "End");
  await click(page, "#steps li:nth-child(3) button");
  assert.equal(await text(page, "#inspector .of-turn"), "This page has no code for this event.");
};

/** @type {Use} */
const anOrdinaryPageNamesTheCommandThatAddsCode = async (page) => {
  assert.equal(await text(page, "#add-code"), "cargo lab why basic_agree_2b --seed 0 --lines --open");
  assert.equal(await count(page, "#inspector .of-turn"), 0);
};

/**
 * Returns a check that the links with these texts lead from the opening of a page to its `faulty` line, in both sizes.
 * @type {(links: string[], faulty: string) => Use}
 */
const leadsTo = (links, faulty) => async (page, _file, address) => {
  for (const size of [{ width: 1440, height: 790 }, HALF_SCREEN]) {
    await page.setViewportSize(size);
    await page.goto("about:blank");
    await goTo(page, address, "");
    const decisive = await text(page, HEADING);
    for (const link of links) await click(page, "#inspector :is(.of-turn, .of-origins) a", link);
    assert.notEqual(await text(page, HEADING), decisive, "the cause is in an earlier turn");
    assert.ok((await text(page, SELECTED)).includes(faulty), `${await texts(page, "#code-rows .row > div > code")}`);
    assert.deepEqual(await page.evaluate(flawsOfLayout), []);
  }
};

const SHORT = { test: "basic_agree_2b", seed: 0, why: ["--call", "1"] };

/** @type {[import("./write_page.js").PassingRun, Use][]} */
module.exports.uses = [
  [SHORT, anArrowLeadsToItsHandlerAndAValueToItsSender],
  [SHORT, aCallByTheTestShowsTheCodeThatItRuns],
  [SHORT, aLineLinksToItsOtherExecutions],
  [SHORT, eventsAndTurnsNeedNotHaveEachOther],
  [SHORT, aTurnWithoutEventsHighlightsNoMessage],
  [SHORT, theKeyboardFollowsAValue],
  [SHORT, sourceAndValuesStayText],
  [SHORT, nothingIsCutOff],
  [{ test: "figure8_2c", seed: 0, why: ["--call", "1"] }, aLongRunSaysWhatItsPageOmits],
  [{ test: "basic_agree_2b", seed: 0 }, anOrdinaryPageNamesTheCommandThatAddsCode],
];

/** @type {[string, Use][]} */
module.exports.planted = [
  ["planted/commit-not-restored.html", leadsTo(["self.commit_index = 0"], "commit_index: 0,")],
  ["planted/commit-not-restored.html", nothingIsCutOff],
  ["planted/flag-not-cleared.html", leadsTo(["].busy = true"], "self.peers[peer].busy = true;")],
  ["planted/old-snapshot-reply.html", leadsTo(["`peer.matched` = 5", "asked_in = 5"], "reply.term, reply.term,")],
];
