// @ts-check
// What a reader finds out on a page with code.
"use strict";
const assert = require("node:assert/strict");
const fs = require("node:fs");
const { openChanged } = require("./inspector.js");
const { click, count, drawn, eventsOfKind, goTo, press, text, texts } = require("./reader.js");
const { HALF_SCREEN, flawsOfLayout, nothingIsCutOff, tabReachesEveryControl, tabTo } = require("./small_window.js");

/**
 * @typedef {import("playwright-core").Page} Page
 * @typedef {(page: Page, file: string, address: string) => Promise<void>} Use
 */

const HEADING = "#turn";
const SELECTED = "#source .now > code";
const READ = 'const run = readRun(JSON.parse(elementOf("run").textContent)), code = readCode(run, JSON.parse(elementOf("code").textContent));';

/** @type {(page: Page, kind: string) => Promise<Record<string, any>[]>} */
const eventsOf = eventsOfKind;

const hashOf = (/** @type {Page} */ page) => page.evaluate(() => location.hash);

/** @type {(page: Page, address: string) => Promise<Record<string, any>>} Opens the first vote, and returns its request. */
const openVote = async (page, address) => {
  const [sent] = (await eventsOf(page, "send")).filter(({ method }) => method === "RequestVote");
  await goTo(page, address, `event=${sent.number}`);
  await click(page, "#inspector .handler a");
  await click(page, "#tabs button", /^election\.rs$/);
  await click(page, "#source .line:has-text('let is_free =') .notes");
  return sent;
};

/** @type {Use} */
const theEditorShowsWholeFiles = async (page, _file, address) => {
  await openVote(page, address);
  const source = fs.readFileSync("raft/src/election.rs", "utf8").trimEnd().split("\n");
  assert.deepEqual(await texts(page, "#source .line > code"), source);
  assert.deepEqual(await texts(page, `${SELECTED} .keyword`), ["let ", "self"]);
  assert.equal(await text(page, "#source .now .count"), "2", "both followers vote");
  assert.match(await text(page, "#source .now .notes"), /is_free = true/);
  const never = await texts(page, "#source .never .count");
  assert.ok(never.length > 0 && never.every((/** @type {string} */ times) => times === "0"));
  const [code, pane] = await Promise.all([SELECTED, "#source"].map((it) => page.locator(it).boundingBox()));
  const column = Number(code?.width) / (await text(page, SELECTED)).length;
  assert.ok(code && pane && code.x + 100 * column <= pane.x + pane.width, "100 columns fit");
  const cut = await page.locator("#source .notes").evaluateAll((all) => all.filter((notes) => notes.scrollWidth > notes.clientWidth).length);
  assert.equal(cut, 0, "no values are cut");
  await page.locator("#source").evaluate((editor) => editor.scrollTo(0, 0));
  assert.equal(await count(page, "#source [data-line='1'] .comment"), 1, "a line has its colors when it scrolls into view");
  assert.match(await page.locator("#editor").innerText(), /contains your whole source files/);

  await press(page, "f");
  await page.keyboard.type("NOTIFY_one(");
  const [, total] = /^1 of (\d+)$/.exec(await text(page, "#code-matches")) ?? [];
  await press(page, "Shift+Enter");
  assert.deepEqual([await text(page, "#code-matches"), await text(page, "#source mark")], [`${total} of ${total}`, "notify_one("]);
  assert.ok(Number(total) > 1);
};

/** @type {Use} */
const anArrowLeadsToItsHandlerAndAValueToItsSender = async (page, _file, address) => {
  const sent = await openVote(page, address);
  const handler = await text(page, HEADING);
  assert.match(handler, new RegExp(`S${sent.to}: thread .* handles call ${sent.call} `));
  assert.match((await texts(page, "#stack code")).join(), /^handle_request_vote,.*answer_request_vote/);
  await click(page, "#values summary", "RequestVoteArgs");
  assert.match(await page.locator("#values [open]").innerText(), /^last\s*entry 0 of term 0$/m, "a field that the closed value hides");

  const before = await hashOf(page);
  await click(page, `#source .value[title*="comes from the request of call ${sent.call}"]`);
  assert.match(await text(page, HEADING), new RegExp(`^[\\d.]+ S${sent.from}: thread`));
  const { x } = await page.locator("#picture .turn").boundingBox() ?? { x: 0 };
  const column = await page.locator("#states > div:not(.time)").nth(sent.from).boundingBox();
  assert.ok(column && column.x - 20 < x && x < column.x + column.width - 20, "the diagram marks the sender");
  const panes = () => texts(page, `#inspector, #values, #stack, ${SELECTED}`);
  const sender = await panes();
  await page.reload();
  assert.deepEqual(await panes(), sender, "the address restores the row");
  await page.goBack();
  await page.waitForURL((url) => url.hash === before);
  await drawn(page);
  assert.equal(await text(page, HEADING), handler);
};

/** @type {Use} */
const aValueShowsTheWritesOfItsField = async (page, _file, address) => {
  const sent = await openVote(page, address);
  await click(page, "#values a", "self.voted_for");
  assert.equal(await text(page, ".of-value h3"), `Writes of State.voted_for on S${sent.to}`);
  assert.deepEqual(await texts(page, ".of-value li :is(code:not(.quiet), b)"), ["None", "used here", `None -> Some(S${sent.from})`]);
  await click(page, ".of-value li a", "None -> Some");
  assert.match(await text(page, SELECTED), /self\.voted_for = Some/);
  await press(page, "ArrowDown");
  assert.equal(await count(page, ".of-value li"), 3, "the list stays while the reader steps");
};

/** @type {Use} */
const aCallByTheTestShowsTheCodeThatItRuns = async (page, _file, address) => {
  const [append] = await eventsOf(page, "append");
  const call = (await eventsOf(page, "call")).findLast(({ number }) => number < append.number);
  await goTo(page, address, `event=${call?.number}`);
  assert.match(await text(page, HEADING), new RegExp(`S${append.server}: thread main`));
};

/** @type {Use} */
const aNumberListsTheExecutionsOfItsLine = async (page, _file, address) => {
  const appends = (await eventsOf(page, "append")).filter(({ server }, _, [first]) => server === first.server);
  await goTo(page, address, `event=${appends[1].number}`);
  const [line, heading, box] = [await text(page, SELECTED), await text(page, HEADING), await page.locator(SELECTED).boundingBox()];
  const total = Number(await text(page, "#source .now .count"));
  await click(page, "#source .now .number");
  assert.deepEqual([await text(page, HEADING), await page.locator(SELECTED).boundingBox()], [heading, box], "the line stays where it is");
  const elsewhere = (await texts(page, ".of-executions p a")).map((/** @type {string} */ link) => Number(/\((\d+)/.exec(link)?.[1]));
  assert.equal(elsewhere.reduce((/** @type {number} */ sum, /** @type {number} */ some) => sum + some, await count(page, ".of-executions li")), total);
  await click(page, ".of-executions li a");
  assert.equal(await text(page, SELECTED), line);
  assert.notEqual(await text(page, HEADING), heading);
  await click(page, "#source .never .number");
  assert.match(await text(page, ".of-executions"), /never began/);
};

/** @type {Use} */
const theStateIsThatAtTheEndOfTheSection = async (page, _file, address) => {
  const note = (await eventsOf(page, "note")).find((event) => /votes for/.test(event.text));
  await goTo(page, address, `event=${note?.number}`);
  assert.match(await text(page, ".of-state"), /at the end of this critical section.*follower in term 1, vote S\d/);
};

/** @type {Use} */
const eventsAndTurnsNeedNotHaveEachOther = async (page, _file, address) => {
  const { eventless, codeless } = await page.evaluate(`{
    ${READ}
    const isAlone = (turn) => code.turns.every((other) => other === turn || other.node !== turn.node || other.rows[0].at !== turn.rows[0].at);
    const { node, heading, rows } = code.turns.findLast((turn) => turn.events.length === 0 && turn.node !== null && isAlone(turn));
    ({ eventless: { node, heading: plain(heading), at: rows[0].at }, codeless: run.events.find(({ kind }) => kind === "check").number });
  }`);
  await goTo(page, address, `event=${codeless}`);
  assert.deepEqual([await text(page, HEADING), await count(page, "#source .ran")], ["None of your code runs at this event.", 0]);

  await page.locator("#turn-server").selectOption({ label: `S${eventless.node}` });
  await page.locator("#turn-time").fill((eventless.at / 1e6).toFixed(6));
  await press(page, "Enter");
  assert.equal(await text(page, HEADING), eventless.heading);
  assert.equal(await count(page, "#inspector .of-heading"), 0, "another turn's event is not described");
};

/** @type {Use} */
const aTurnWithoutEventsHighlightsNoMessage = async (page, _file, address) => {
  const row = await page.evaluate(`{ ${READ} code.rows.find((row) => row.turn.events.length === 0 && isTransfer(eventOfRow(run, row))).number; }`);
  await goTo(page, address, `row=${row}`);
  assert.equal(await count(page, "#picture :is(.chosen, .cause)"), 0);
};

/** @type {Use} */
const theKeyboardFollowsAValue = async (page) => {
  await page.setViewportSize(HALF_SCREEN);
  for (let presses = 0; await count(page, "#values p > a") === 0; presses += 1) {
    assert.ok(presses < 40, "no row has a value with a source");
    await press(page, "ArrowRight");
  }
  await tabTo(page, "#values p > a");
  const target = await page.locator(":focus").getAttribute("href");
  await press(page, "Enter");
  assert.equal(await hashOf(page), target);
  assert.deepEqual(await page.evaluate(flawsOfLayout), []);
  await press(page, "ArrowDown");
  assert.notEqual(await hashOf(page), target, "the arrows still step");
  await press(page, "x");
  assert.deepEqual(await Promise.all(["#source", "#scroll"].map((pane) => page.locator(pane).isVisible())), [false, true]);
  assert.deepEqual(await page.evaluate(flawsOfLayout), []);
};

/** @type {Use} */
const sourceAndValuesStayText = async (page, _file, address) => {
  const odd = "</script><b id=markup>\"double\" 'single' &amp; <!-- \u00e9\u65e5\u672c\u{1f980}";
  await openVote(page, address);
  await click(page, "#values a", "self.voted_for");
  const view = (await hashOf(page)).slice(1);
  await openChanged(page, address, (code) => {
    code.texts.fill(odd);
    for (const turn of code.turns) for (const stretch of turn[4]) stretch[2] = odd;
    for (const file of code.files) Object.assign(file, { name: odd, path: odd, text: `\`${odd}\`\n`.repeat(2000) });
    for (const field of code.fields) field.name = odd;
  }, view, "code");
  const places = [HEADING, "#tabs button", "#source .now .notes", "#stack code", "#stack small", "#values .key", "#values code:not(.key)", ".claim", ".of-value h3", ".rows code"];
  for (const place of places) assert.ok((await page.locator(place).first().textContent())?.includes(odd), place);
  assert.equal(await text(page, SELECTED), `\`${odd}\``);
  await page.locator("#code-search").fill("<b id=");
  assert.deepEqual([await text(page, "#source mark"), await count(page, "#markup")], ["<b id=", 0]);
};

/** @type {Use} */
const aLongRunSaysWhatItsPageOmits = async (page) => {
  assert.match(await text(page, "#sharing"), /Before [\d.]+ s, it has only the code that the report cites.*From [\d.]+ s on, it has no code/);
  await click(page, "#source .now .number");
  assert.match(await text(page, ".of-executions"), /only the code that the report cites/);
  await click(page, "#steps li:nth-child(3) button");
  assert.equal(await text(page, HEADING), "This page has no code for this event.");
  await page.locator("#turn-time").fill("2.5");
  await press(page, "Enter");
  assert.match(await text(page, "#notice"), /^2\.5 s is in the omitted part/);
};

/** @type {Use} */
const anOrdinaryPageNamesTheCommandThatAddsCode = async (page) => {
  assert.equal(await text(page, "#add-code"), "cargo lab why basic_agree_2b --seed 0 --lines --open");
  assert.equal(await page.locator("#editor").isVisible(), false);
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
    const [line, pane] = await Promise.all(["#source .now", "#source"].map((it) => page.locator(it).boundingBox()));
    assert.ok(line && pane && line.y >= pane.y && line.y + line.height <= pane.y + pane.height, "the deciding line is in view");
    for (const link of links) await click(page, ":is(#values, #stack, .of-origins) a", link);
    assert.notEqual(await text(page, HEADING), decisive, "the cause is in an earlier turn");
    assert.ok((await text(page, SELECTED)).includes(faulty), await text(page, SELECTED));
    assert.deepEqual(await page.evaluate(flawsOfLayout), []);
  }
};

/** @type {Use} */
const theCitedTurnsAreOnThePage = async (page) => {
  const marked = await texts(page, "#source .now.marked > code");
  for (const button of await page.locator("#causes button, #steps button").all()) {
    await button.click();
    assert.doesNotMatch(await text(page, HEADING), /no code for this event/);
  }
  assert.deepEqual(await texts(page, "#source .now.marked > code"), marked, "the failure opens the marked line");
};

/** @type {Use} */
const theMarkHasItsWordsAndNoValueFromAnotherTime = async (page) => {
  assert.match(await text(page, "#source .now.marked .label"), /^the applied index changes here/);
  // The next line may be in another block. The marked line's number is the next line's index.
  const next = `#source .line >> nth=${await text(page, "#source .now .number")} >> .notes`;
  assert.match(await text(page, next), /^message = Command/, "an earlier iteration has had a snapshot");
  assert.doesNotMatch(await text(page, "#values"), /Command/, "the loop around this line has not yet ended");
};

/** @type {Use} */
const aCallByTheTestHasItsPinOnItsServer = async (page, _file, address) => {
  const call = (await eventsOf(page, "call")).find(({ server }) => server > 0);
  await openChanged(page, address, ({ header }) => header.story.steps.splice(0, Infinity, { event: call?.number, text: "A client submits" }), "step=1");
  const [pin, line] = await Promise.all(["#picture .pin", `#picture .guide >> nth=${call?.server}`].map((it) => page.locator(it).boundingBox()));
  assert.ok(pin && line && pin.x < line.x && line.x < pin.x + pin.width);
};

const SHORT = { test: "basic_agree_2b", seed: 0, why: ["--call", "1"] };

/** @type {[import("./write_page.js").PassingRun, Use][]} */
module.exports.uses = [
  [SHORT, theEditorShowsWholeFiles],
  [SHORT, anArrowLeadsToItsHandlerAndAValueToItsSender],
  [SHORT, aValueShowsTheWritesOfItsField],
  [SHORT, aCallByTheTestShowsTheCodeThatItRuns],
  [SHORT, aCallByTheTestHasItsPinOnItsServer],
  [SHORT, aNumberListsTheExecutionsOfItsLine],
  [SHORT, theStateIsThatAtTheEndOfTheSection],
  [SHORT, eventsAndTurnsNeedNotHaveEachOther],
  [SHORT, aTurnWithoutEventsHighlightsNoMessage],
  [SHORT, theKeyboardFollowsAValue],
  [SHORT, sourceAndValuesStayText],
  [SHORT, nothingIsCutOff],
  [SHORT, tabReachesEveryControl],
  [{ test: "figure8_2c", seed: 0, why: ["--call", "500"] }, aLongRunSaysWhatItsPageOmits],
  [{ test: "basic_agree_2b", seed: 0 }, anOrdinaryPageNamesTheCommandThatAddsCode],
];

/** @type {[string, Use][]} */
module.exports.planted = [
  ["planted/commit-not-restored.html", leadsTo(["self.commit_index"], "commit_index: 0,")],
  ["planted/commit-not-restored.html", nothingIsCutOff],
  ["planted/commit-not-restored.html", theCitedTurnsAreOnThePage],
  ["planted/commit-not-restored.html", theMarkHasItsWordsAndNoValueFromAnotherTime],
  ["planted/old-snapshot-reply.html", theCitedTurnsAreOnThePage],
  ["planted/flag-not-cleared.html", leadsTo(["].busy"], "self.peers[peer].busy = true;")],
  ["planted/old-snapshot-reply.html", leadsTo(["peer.matched = 5", "answered", "asked_in"], "reply.term, reply.term,")],
];
