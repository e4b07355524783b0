// What a reader does with the page of a run that has named groups.
"use strict";
const assert = require("node:assert/strict");
const { band, click, count, goTo, names, openParties, press, text, texts } = require("./reader.js");

const theGroupOfTheFindingIsOpen = async (page, file, address) => {
  // A crash would not open the group by itself.
  await goTo(page, address, "step=8");
  assert.match(await text(page, "#steps .now"), /S1 crashes/);
  assert.deepEqual([await openParties(page), await names(page)], [["shard"], ["S0", "S1", "S2", "S3", "S4"]]);
  assert.match(await text(page, "#headline"), /^Group shard: S1 /);
  assert.match(await text(page, "#states .closed"), /S1 down/, "the closed group has lost a server too");
  const [pin, cell] = await Promise.all([page.locator("#picture .pin.now"), page.locator("#states > div:not(.closed)", { hasText: "S1 down" })].map((it) => it.boundingBox()));
  assert.ok(pin.x + pin.width / 2 > cell.x && pin.x < cell.x + cell.width, "the step is in the column of its server");
  await band(page, "shard").click();
  await page.reload();
  assert.deepEqual(await openParties(page), [], "the address overrules the finding");
};

const aGroupOpensAndCloses = async (page) => {
  await click(page, "#steps button", /^\d+shard: S\d leads term/);
  const [, leader, term] = (await text(page, "#steps .now")).match(/(S\d) leads term (\d)/);
  assert.deepEqual([await openParties(page), await count(page, "#states .closed"), await count(page, "#picture .message")], [[], 2, 0]);
  assert.equal((await texts(page, "#states .closed"))[1], `${leader} leads \u00b7 term ${term}`);

  await band(page, "shard").click();
  assert.deepEqual([await openParties(page), (await names(page)).length], [["shard"], 5]);
  assert.ok(await count(page, "#picture .message.vote") > 0);
  assert.match(page.url(), /#step=\d+&open=shard$/);
  await press(page, "Enter");
  assert.deepEqual(await openParties(page), [], "the button has kept the focus");
  await press(page, "g");
  await page.reload();
  assert.deepEqual(await openParties(page), ["shard"]);
  await press(page, "g");
  assert.deepEqual([await openParties(page), await count(page, "#picture .message")], [[], 0]);
};

const aStepOpensTheGroupThatHidesIt = async (page) => {
  await click(page, "#steps button", "controller: S0 crashes");
  assert.deepEqual(await openParties(page), [], "a closed group shows a crash");
  assert.match((await texts(page, "#states .closed"))[0], /S0 down/);
  await click(page, "#steps button", "controller: Partition");
  assert.deepEqual(await openParties(page), ["controller"]);
  await click(page, "#steps button", "shard: Partition");
  assert.match(await text(page, "#inspector"), /partition: .*S2 \| .*S3/);
  assert.deepEqual(await openParties(page), ["shard"]);
  await press(page, "g");
  assert.match((await texts(page, "#states .closed"))[1], /S3 S4 cut off/);
};

const eachGroupHasItsOwnIsolatedServers = async (page) => {
  const isolated = (open) => page.evaluate((parties) => {
    const { cuts } = drawnOf(readRun(JSON.parse(document.getElementById("run").textContent)), { open: parties });
    return cuts.filter(({ from, to }) => to.at - from.at > 1e6).map(({ column }) => column).sort();
  }, open);
  assert.deepEqual(await isolated(["controller", "shard"]), [1, 2, 6, 7]);
  assert.deepEqual(await isolated([]), [0], "the second group keeps a majority");
};

const aStateThatIsNotRaftsHasNamesAndValues = async (page) => {
  assert.deepEqual([await openParties(page), (await names(page)).slice(0, 2)], [["desk"], ["S0", "S1"]]);
  assert.equal((await texts(page, "#states .values")).includes("ticket 1"), true);
  assert.equal(await count(page, "#states .pill"), 0);
  assert.match(await text(page, "#picture"), /ticket to 1/);
  assert.ok(await count(page, "#picture .message") >= 4, "the calls of clients are drawn");
  await press(page, "?");
  assert.deepEqual(await Promise.all(["#help", "#legend .of-raft >> nth=0"].map((part) => page.locator(part).isVisible())), [true, false]);
  await press(page, "Escape");
  await click(page, "#steps button", "crashes");
  assert.ok((await texts(page, "#states > div")).some((cell) => /^S\d down$/.test(cell)), "a crash takes the values away");
};

const uses = [
  ["red/lost_disk_2c.html", theGroupOfTheFindingIsOpen],
  ["red/two_groups_2c.html", aGroupOpensAndCloses],
  ["red/two_groups_2c.html", aStepOpensTheGroupThatHidesIt],
  ["red/two_groups_2c.html", eachGroupHasItsOwnIsolatedServers],
  ["red/unsynced_tickets_0a.html", aStateThatIsNotRaftsHasNamesAndValues],
];

module.exports = { uses };
