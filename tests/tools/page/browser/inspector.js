// @ts-check
// What a reader finds out with the inspector and the logs.
"use strict";
const assert = require("node:assert/strict");
const fs = require("node:fs");
const { seek } = require("./film.js");
const { click, count, drawn, eventsOfKind, goTo, press, text, texts } = require("./reader.js");

/**
 * @typedef {import("playwright-core").Page} Page
 * @typedef {(page: Page, file: string, address: string) => Promise<void>} Use
 */

/** @type {(page: Page, kind: string) => Promise<Record<string, any>[]>} */
const eventsOf = eventsOfKind;

/** @type {(page: Page, section: string) => Promise<Record<string, string>>} */
const pairs = async (page, section) => Object.fromEntries(
  await page.locator(`#inspector .of-${section} dt`).evaluateAll((names) => names.flatMap(
    (name) => `${name.textContent}`.split(" ").map((key) => [key, `${name.nextSibling?.textContent}`]),
  )),
);

/**
 * Opens a copy of a page in which the data with this `id` is changed.
 * @type {(page: Page, address: string, change: (run: any) => void, view: string, id?: string) => Promise<void>}
 */
const openChanged = async (page, address, change, view, id = "run") => {
  const copy = new URL("changed.html", address.replace(/\/pages\/.*/, "/"));
  fs.writeFileSync(copy, fs.readFileSync(new URL(address), "utf8").replace(new RegExp(`(?<=id="${id}">).*?(?=</script>)`, "s"), (packed) => {
    const run = JSON.parse(packed);
    change(run);
    return JSON.stringify(run).replaceAll("<", "\\u003c");
  }));
  await page.goto("about:blank");
  await goTo(page, copy.href, view);
};

/** @type {Use} */
const theLastLineLeadsToItsMessageAndBack = async (page) => {
  const failure = await text(page, "#inspector");
  await click(page, "#inspector .of-causes a", "S0 receives AppendEntries from S2");
  const { fate, sent, ...fields } = await pairs(page, "message");
  assert.deepEqual(fields, { term: "1", prev: "entry 0 of term 0", entries: "none", leader_commit: "0" });
  assert.match(`${sent}, ${fate}`, /^at 0\.305\d+ s, arrives after 0\.\d+ ms$/);
  assert.match(await text(page, "#inspector .of-effects"), /withdraws its vote/);
  assert.equal(await count(page, "#picture .message.chosen"), 1);
  const message = await text(page, "#inspector");
  await press(page, "+");
  await page.reload();
  assert.equal(await text(page, "#inspector"), message, "the address restores the selection");
  await page.goBack();
  await page.waitForURL(/#step=5$/);
  await drawn(page);
  assert.equal(await text(page, "#inspector"), failure, "a setting is no entry in the history");
  await page.goForward();
  await drawn(page);
  assert.equal(await text(page, "#inspector"), message);
};

/** @type {Use} */
const aLineOfTheStoryIsRestoredWithItsCall = async (page) => {
  await click(page, "#steps button", "asks S0 for its vote");
  const shown = await text(page, "#inspector");
  assert.match(shown, /Call \d+.* calls RequestVote on S0/);
  await page.reload();
  assert.equal(await text(page, "#inspector"), shown);
};

/** @type {Use} */
const anElectionIsCausedByItsTimer = async (page, _file, address) => {
  const [leader] = (await eventsOf(page, "role")).filter(({ role }) => role === "leader");
  await goTo(page, address, `event=${leader.number}`);
  const causes = (await texts(page, "#inspector .of-causes span")).join("\n");
  assert.match(causes, /^S\d receives S\d's reply to RequestVote: .*\n.*votes for.*\n.*receives RequestVote.*\n.*candidate in term 1$/);
  await click(page, "#inspector .of-causes a", "candidate in term 1");
  assert.match(await text(page, "#inspector .of-causes"), /a timer expires after \d+ ms$/);
  assert.equal((await texts(page, "#inspector .of-effects span")).filter((/** @type {string} */ line) => /sends RequestVote/.test(line)).length, 2);
};

/**
 * The kinds of the events that the inspector links to in a section, while `event` is selected.
 * @type {(page: Page, event: Record<string, any>, section: string) => Promise<string[]>}
 */
const linkedKinds = async (page, event, section) => {
  await seek(page, `event=${event.number}`);
  return page.evaluate(`{
    const run = (window.parsed ??= readRun(JSON.parse(document.getElementById("run").textContent)));
    [...document.querySelectorAll("#inspector .of-${section} a")].map(({ hash }) => {
      const [, name, number] = /(event|step)=(\\d+)/.exec(hash);
      return run.eventOf(name === "event" ? Number(number) : run.header.story.steps[number - 1].event).kind;
    });
  }`);
};

/** @type {Use} */
const aFaultCausesOnlyWhatItAffects = async (page) => {
  const crashes = await eventsOf(page, "crash");
  const [cut] = await eventsOf(page, "cut");
  for (const fault of [cut, ...crashes]) {
    assert.deepEqual(await linkedKinds(page, fault, "causes"), []);
    // An adversary may crash one server from within the thread of another, which then continues.
    const [effect] = await linkedKinds(page, fault, "effects");
    assert.ok([undefined, "loss", "no_reply"].includes(effect), `event ${fault.number} leads to ${effect}`);
  }
  const boot = (await eventsOf(page, "boot")).at(-1) ?? {};
  assert.deepEqual(await linkedKinds(page, boot, "causes"), ["restart"]);
};

/** @type {Use} */
const oneReplyDoesNotCauseTheNext = async (page) => {
  const replies = (await eventsOf(page, "send")).filter(({ thread }) => thread === "service");
  const reply = replies.find(({ causes }, at) => causes[0] === replies[at - 1]?.number) ?? {};
  assert.equal((await linkedKinds(page, reply, "causes"))[0], "commit");
};

/** @type {Use} */
const anEntryIsAppliedBecauseItIsCommitted = async (page) => {
  const [{ server, index }] = await eventsOf(page, "snapshot");
  const apply = (await eventsOf(page, "apply")).find((event) => event.node === server && event.index === index + 1);
  await seek(page, `event=${apply?.number}`);
  const cause = await text(page, "#inspector .of-causes span >> nth=0");
  assert.ok(Number(/commit\D*(\d+)/.exec(cause)?.[1]) > index, cause);
};

/** @type {Use} */
const anEntryBeyondTheCommitIndexMayBeCommitted = async (page) => {
  const [{ number, index }] = await eventsOf(page, "commit");
  await seek(page, `event=${number}&entry=${index}`);
  assert.match(await text(page, "#inspector .of-entry"), /, committed,/);
  assert.doesNotMatch(await page.locator("body").innerText(), /uncommitted/);
};

/** @type {Use} */
const omittedEffectsAreMentioned = async (page) => {
  await seek(page, "step=1");
  assert.match(await text(page, "#inspector .of-effects"), /omits/);
  await seek(page, `step=${await page.locator("#steps button").count()}`);
  assert.doesNotMatch(await text(page, "#inspector .of-effects"), /omits/);
};

/** @type {Use} */
const aHiddenHeartbeatSaysWhyItIsLost = async (page, _file, address) => {
  const { firstLost, event } = await page.evaluate('drawnOf(readRun(JSON.parse(document.getElementById("run").textContent))).beats.find(({ lost }) => lost > 1)');
  await goTo(page, address, `event=${event.causes[0]}`);
  await click(page, `#picture [data-event="${firstLost.number}"] text.quiet`);
  assert.match((await pairs(page, "message")).fate, /^lost: the link from S\d to S\d is cut/);
  assert.match(await text(page, "#inspector .of-stages"), /calls AppendEntries .*is lost, because/s);
  assert.equal(await count(page, "#picture .message.lost.chosen"), 1, "it is drawn while it is selected");
  assert.ok(await count(page, "#inspector .of-folded a") > 1);
};

/** @type {Use} */
const anOperationHasOneName = async (page, _file, address) => {
  const invokes = await eventsOf(page, "invoke");
  const clients = [...new Set(invokes.map(({ client }) => `C${client}`))].sort();
  assert.ok(clients.length > 2);
  assert.equal(await text(page, "#states > div >> nth=-1"), `clients${clients.join(" ")}`);
  const result = (await eventsOf(page, "result")).filter(({ entry }) => entry)[7];
  const invoke = invokes.find(({ number }) => number === result.invoke) ?? {};
  const name = `C${invoke.client} ${invoke.what}`;
  await page.setViewportSize({ width: 1900, height: 900 });
  await goTo(page, address, `event=${invoke.number}&wide`);
  await click(page, `#picture [data-event="${invoke.number}"] text`, name);
  assert.equal(await text(page, "#inspector .of-operation h3"), name);
  await click(page, "#inspector .of-effects a", `for ${name}`);
  assert.match((await pairs(page, "message")).fate, /^(arrives|lost)/);
  assert.equal(await text(page, "#inspector .of-operation h3"), name);
  assert.equal(await count(page, "#picture .message.chosen"), 1);
  await click(page, "#inspector .of-operation .fate a", `Entry ${result.entry} `);
  assert.ok((await pairs(page, "entry"))[`S${result.answered_by}`].includes(`, committed, command for ${invoke.what}`));
};

/** @type {Use} */
const aNewAddressSurvivesAResize = async (page) => {
  const [{ number }] = await eventsOf(page, "commit");
  // The browser announces a new address later than it sets it.
  await page.evaluate(`location.hash = "event=${number}&wide"; dispatchEvent(new Event("resize"))`);
  await page.locator("body.wide").waitFor({ state: "attached" });
  assert.equal(await page.evaluate(() => location.hash), `#event=${number}&wide`);
};

/** @type {Use} */
const aClickOnALogSelectsItsEntry = async (page) => {
  await click(page, "#steps button", "removes entries");
  await press(page, "ArrowUp");
  assert.ok(await count(page, "#logs .differs") > 0);
  const box = await page.locator("#logs .stretch").first().boundingBox();
  assert.ok(box);
  await page.mouse.move(box.x + 4, box.y + 4);
  assert.match(await text(page, "#about"), /^Entry 1 of S0: term \d+, committed, command \d+\u2026\d+$/);
  await page.mouse.click(box.x + 4, box.y + 4);
  await page.waitForURL(/&entry=1$/);
  await click(page, "#inspector .of-entry dd a", "S0");
  assert.match(await text(page, "#inspector .of-heading"), /entry 1 appended/);
  assert.match((await pairs(page, "entry")).S0, /^term \d+, not known to be committed/, "the entry stays selected");
  await press(page, "Escape");
  assert.deepEqual([await count(page, "#inspector .of-entry"), await page.evaluate(() => location.hash.includes("entry="))], [0, false]);
};

/** @type {Use} */
const oneEntryAmongTenThousandIsVisible = async (page, _file, address) => {
  await page.setViewportSize({ width: 683, height: 768 });
  // Each server starts with 10,000 entries. Only the last entry of S1 has another term.
  await openChanged(page, address, (run) => {
    run.digests = Array.from({ length: 10000 }, (_, slot) => [slot, `command ${slot + 1}`]);
    const servers = run.fields.boot.server;
    run.fields.boot.terms.runs = servers.map((/** @type {number} */ server) => (server === 1 ? [1, 9999, 2, 1] : [1, 9999, 3, 1]));
    run.fields.boot.digests.runs = servers.map(() => [0, 10000]);
  }, "step=1");
  assert.deepEqual(await page.locator("#logs .row:has(.differs)").evaluateAll((rows) => rows.map(({ dataset }) => dataset.node)), ["1"]);
  assert.ok(Number((await page.locator('#logs [data-term="2"]').boundingBox())?.width) > 12);
  await press(page, "l");
  await page.keyboard.type("7654\n");
  assert.match((await pairs(page, "entry")).S1, /^term 1, not known to be committed, command command 7654$/);
  await press(page, "ArrowUp");
  assert.equal(await text(page, "#inspector .of-entry h2"), "Entry 7655");
};

/** @type {Use} */
const theStudentsTextStaysText = async (page, _file, address) => {
  const odd = "</script><b id=markup>\"double\" 'single' &amp; <!-- \u00e9\u65e5\u672c\u{1f980}";
  const [append] = await eventsOf(page, "append");
  const [sent] = await eventsOf(page, "send");
  await openChanged(page, address, (run) => {
    run.digests = run.digests.map((/** @type {number[]} */ [digest]) => [digest, odd]);
    run.strings = run.strings.map((/** @type {string} */ known) => (known === append.thread || known === sent.method ? odd : known));
    run.header.story.steps = [{ event: append.number, text: odd, place: "src/odd.rs:2" }];
    run.header.excerpts = [{ place: "src/odd.rs:2", first_line: 1, above: [odd], marked: ["", odd, ""], below: [] }];
    run.header.place = "src/odd.rs:2";
    run.header.report = odd;
  }, "step=1&entry=1");
  const places = ["#steps", ".of-entry", ".of-heading .values", ".of-source mark", ".of-source code >> nth=0", "#report pre"];
  for (const place of places) assert.ok((await text(page, place)).includes(odd), place);
  assert.equal(await text(page, ".of-source h3"), "The report's place to start");
  await press(page, "Home");
  await press(page, "ArrowRight");
  assert.ok((await text(page, ".of-heading h2")).includes(odd));
  await press(page, "/");
  await page.locator("#filter").fill("\u65e5\u672c");
  assert.ok((await text(page, "#rows .now")).includes(odd));
  assert.equal(await count(page, "#markup"), 0);
};

/** @type {Use} */
const smallThingsAreRight = async (page) => {
  assert.deepEqual(await page.locator("a:not([href^='#'])").all(), [], "a copy of the page has no dead link");
  // The labels are collected in the page, so that a slow machine cannot miss one.
  await page.evaluate(`{
    const button = document.getElementById("copy");
    window.labels = [];
    new MutationObserver(() => labels.push(button.textContent)).observe(button, { childList: true });
  }`);
  await press(page, "?");
  await page.locator("#copy").click();
  await page.waitForFunction(() => Reflect.get(window, "labels").length === 2);
  assert.match(await page.evaluate("labels.join()"), /^(Copied|Selected),Copy$/);
  await press(page, "Escape");
  await press(page, "/");
  assert.equal((await page.locator("body").innerText()).match(/\d+ events/g)?.length, 1);
};

/** @type {[string, Use][]} */
const uses = [
  ["red/version-2.html", theLastLineLeadsToItsMessageAndBack],
  ["red/version-2.html", aLineOfTheStoryIsRestoredWithItsCall],
  ["initial_election_2a.html", anElectionIsCausedByItsTimer],
  ["initial_election_2a.html", oneEntryAmongTenThousandIsVisible],
  ["initial_election_2a.html", smallThingsAreRight],
  ["many_elections_2a.html", aHiddenHeartbeatSaysWhyItIsLost],
  ["unreliable_one_key_3a.html", anOperationHasOneName],
  ["unreliable_one_key_3a.html", oneReplyDoesNotCauseTheNext],
  ["adversary_2c.html", aFaultCausesOnlyWhatItAffects],
  ["snapshot_install_unreliable_2d.html", anEntryIsAppliedBecauseItIsCommitted],
  ["backup_2b.html", anEntryBeyondTheCommitIndexMayBeCommitted],
  ["red/moments-figure8_unreliable_2c.html", omittedEffectsAreMentioned],
  ["backup_2b.html", aNewAddressSurvivesAResize],
  ["backup_2b.html", aClickOnALogSelectsItsEntry],
  ["backup_2b.html", theStudentsTextStaysText],
];

module.exports = { openChanged, uses };
