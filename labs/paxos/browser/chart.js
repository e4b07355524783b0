// @ts-check
// Compares the chart of ballots with the events of its run.
"use strict";
const assert = require("node:assert/strict");
const { accountsOf, recordOf } = require("../../../tests/tools/page/browser/following.js");
const { click, count, eventsOfKind, goTo, text, texts } = require("../../../tests/tools/page/browser/reader.js");
const { nothingIsCutOff } = require("../../../tests/tools/page/browser/small_window.js");

/**
 * @typedef {(page: import("playwright-core").Page, file: string, address: string) => Promise<void>} Use
 * @typedef {Record<string, any>} Recorded An event with its fields.
 */

const ACCEPTORS = [0, 1, 2];

/** @type {(events: Recorded[], actions: RegExp) => Recorded | undefined} */
const highest = (events, actions) => events.filter(({ action }) => actions.test(action))
  .sort((one, other) => parseInt(one.ballot) - parseInt(other.ballot) || one.proposer - other.proposer).at(-1);

/** @type {Use} */
const theHeadHasTheHighestBallotsOfEachKey = async (page, file, address) => {
  /** @type {Recorded[]} */
  const ballots = await eventsOfKind(page, "ballot");
  const keys = [...new Set(ballots.map(({ key }) => key))];
  assert.deepEqual(await texts(page, ".panel .key"), keys.map((key) => `key ${JSON.stringify(key)}`));
  assert.match(await text(page, "#states .chart"), /checker's view/);
  for (const { number } of ballots.filter((_, index) => index % 23 === 0 || index === ballots.length - 1)) {
    await goTo(page, address, `event=${number}`);
    const ofKeys = keys.map((key) => ballots.filter((event) => event.key === key && event.number <= number));
    const cells = ofKeys.flatMap((events) => ACCEPTORS.map((node) => events.filter((event) => event.node === node)));
    const promised = cells.map((events) => highest(events, /promise|accept|choose/));
    const accepted = cells.map((events) => highest(events, /accept|choose/));
    const chosen = ofKeys.map((events) => highest(events, /choose/));
    for (const [row, expected] of Object.entries({ promise: promised, accept: accepted, choice: chosen })) {
      const shown = (await texts(page, `.panel .${row}`)).map((/** @type {string} */ cell) => cell.split(":")[0]);
      assert.deepEqual(shown, expected.map((event) => event?.ballot ?? "\u2013"), `${file}: ${row} at ${number}`);
    }
    assert.deepEqual(await texts(page, ".panel .value"), accepted.map((event) => event?.state.split(" at ")[0] ?? ""));
    assert.deepEqual(await texts(page, ".panel .version"), accepted.map((event) => `${event?.version ?? ""}`));
  }
};

/** @type {Use} */
const eachReplyHasASignBelowItsAcceptor = async (page, file, address) => {
  /** @type {Recorded[]} */
  const ballots = await eventsOfKind(page, "ballot");
  for (const action of ["promise", "accept", "refuse", "choose"]) {
    const event = ballots.find((other) => other.action === action);
    assert.ok(event, `${file} has the action ${action}`);
    await goTo(page, address, `event=${event.number}`);
    const shape = `#picture [data-event="${event.number}"]`;
    assert.equal(await text(page, `${shape} text.${action}.p${event.proposer}`), event.ballot);
    assert.equal(await count(page, `${shape} .choice`), action === "choose" ? 1 : 0);
    const sign = await page.locator(`${shape} .ballot`).first().boundingBox();
    const head = await page.locator(".panel .promise").nth(event.node).boundingBox();
    assert.ok(sign && head && Math.abs(sign.x - head.x) < 8, action);
    if (action !== "choose") continue;
    await page.mouse.move(sign.x + sign.width / 2, sign.y + sign.height + 3);
    const about = `key "k": S${event.node} has accepted ${event.state} in ballot ${event.ballot}`;
    assert.equal(await text(page, "#about"), about);
    await page.mouse.move(0, 0);
  }
};

/**
 * The proposer that the test plays begins no call on its node.
 * @type {Use}
 */
const theRivalHasAColumnAndArrows = async (page, file, address) => {
  const [prepare] = await eventsOfKind(page, "ballot");
  const [sent] = await eventsOfKind(page, "send");
  await goTo(page, address, `event=${prepare.number}`);
  const head = await page.locator("#states > div", { hasText: `C${prepare.proposer}client` }).boundingBox();
  const mark = await page.locator(`#picture [data-event="${prepare.number}"] .mark`).boundingBox();
  assert.ok(head && mark && head.x < mark.x && mark.x < head.x + head.width, file);
  assert.equal(await count(page, `#picture [data-event="${sent.number}"] .arrow`), 1);
};

/** @type {Use} */
const eachBallotAgreesWithTheRecord = async (page, _file, address) => {
  const record = recordOf("duel_px");
  const ballots = Map.groupBy(record.filter(({ kind }) => kind === "ballot"), ({ fields }) => `Ballot ${fields.ballot} for "${fields.key}"`);
  const accounts = await accountsOf(page, "ballots");
  assert.deepEqual(accounts.map(({ title }) => title), [...ballots.keys()]);
  for (const { title, events } of accounts) {
    const own = ballots.get(title) ?? [];
    const replies = own.filter(({ fields }) => !["prepare", "propose"].includes(fields.action)).map(({ causes }) => causes[0]);
    const endings = record.filter(({ kind, causes }) => ["deliver", "loss"].includes(kind) && replies.includes(causes[0]));
    assert.deepEqual(events, [...own, ...endings].map(({ number }) => number).sort((one, other) => one - other), title);
  }
  await goTo(page, address, `event=${accounts[0].events[1]}`);
  await click(page, `#picture .of-chart[data-event="${accounts[0].events[1]}"] text`);
  assert.equal(await text(page, ".of-operation h3"), accounts[0].title);
  assert.deepEqual(new Set(await texts(page, "#picture .followed text.ballot")), new Set([accounts[0].title.split(" ")[1]]));
  assert.ok(await count(page, "#picture .dimmed text.ballot") > 0);
};

module.exports.uses = [
  [{ test: "duel_px", seed: 0 }, nothingIsCutOff],
  [{ test: "duel_px", seed: 0 }, eachBallotAgreesWithTheRecord],
  [{ test: "basic_px", seed: 0 }, theHeadHasTheHighestBallotsOfEachKey],
  [{ test: "duel_px", seed: 0 }, theHeadHasTheHighestBallotsOfEachKey],
  [{ test: "duel_px", seed: 0 }, eachReplyHasASignBelowItsAcceptor],
  [{ test: "minority_down_px", seed: 0 }, theRivalHasAColumnAndArrows],
];
