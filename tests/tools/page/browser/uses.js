// What a reader does with a page, each with a run that has something to show for it.
"use strict";
const assert = require("node:assert/strict");
const fs = require("node:fs");
const { count, drawn, eventsOfKind, press, text, texts } = require("./reader.js");

const theViolatedRuleIsSelected = async (page) => {
  assert.match(await text(page, "#headline"), /withdraws its vote|has no vote in that term/);
  assert.match(await text(page, "#steps li:last-child .now"), /The test fails here/);
  assert.equal(await count(page, "#picture .pin.now.wrong"), 1);
  assert.equal(await text(page, "#states s"), "S2", "the vote that is gone");
};

const twoOrdersOfLocksAreDrawn = async (page) => {
  assert.deepEqual(await page.locator("#locks .lock").allTextContents(), ["lock A", "lock B", "lock B", "lock A"]);
  assert.deepEqual([await count(page, "#locks path"), await count(page, "#picture .pin"), await count(page, "#markup")], [2, 2, 0]);
};

const aStallIsMarked = async (page) => {
  assert.match(await text(page, "#steps"), /sends Work\(7\) \d+ times/);
  assert.ok(await count(page, "#picture .repeated") > 1, "the repetitions are drawn");
  assert.ok(await count(page, "#picture .lasts") > 0, "the stall has a red edge");
};

const theNeighbourIsMarked = async (page) => {
  assert.match(await text(page, "#neighbour"), /^The run passes without this: S1 crashes/);
  await page.locator("#neighbour").click();
  assert.equal(await count(page, "#picture path.parting"), 1);
  assert.match(await text(page, "#again"), /^cargo lab replay planted.run/);
};

const aCitedPreemptionIsExplained = async (page) => {
  await page.locator("#neighbour").click();
  assert.match(await text(page, "#inspector .of-switch"), /^Switch (\d+).* is preempted .*strategy .*lowest rank.*--switch \1 --without/s);
};

const theBannerSays = (cause) => async (page) => {
  assert.match(await text(page, "#banner"), cause);
  for (const key of ["n", "+", "ArrowRight", "End", "/"]) await press(page, key);
};

const theAddressKeepsTheView = async (page) => {
  const look = async () => ({
    height: (await page.locator("#paper").boundingBox()).height,
    story: await page.locator("#story").isVisible(),
    note: (await text(page, "#picture")).includes("S2 leads term 1"),
    folded: /\d+ heartbeats/.test(await text(page, "#picture")),
  });
  assert.ok(await count(page, "#picture .note") > 0, "notes are marks");
  const { height, ...usual } = await look();
  assert.deepEqual(usual, { story: true, note: false, folded: true });
  await press(page, "+");
  assert.ok((await look()).height > 1.8 * height);
  await page.locator("#notes").click();
  for (const key of ["h", "w"]) await press(page, key);
  const changed = await look();
  assert.deepEqual(changed, { height: changed.height, story: false, note: true, folded: false });
  await page.reload();
  await drawn(page);
  assert.deepEqual(await look(), changed);
};

// WebKit throws if a page changes its address too often.
const aRejectedAddressIsWrittenLater = async (page) => {
  await page.evaluate(() => {
    history.replaceState = () => {
      throw new DOMException("too many calls", "SecurityError");
    };
  });
  for (const key of ["+", "+"]) await press(page, key);
  await page.evaluate(() => delete history.replaceState);
  await page.waitForURL(/zoom=4/);
};

const thePointerPreviews = async (page) => {
  await drawn(page);
  const [states, address] = [await text(page, "#states"), page.url()];
  await page.locator("#picture text", { hasText: "votes for" }).first().hover();
  assert.notEqual(await text(page, "#states"), states);
  assert.equal(await count(page, "#picture.tracing .cause"), 1, "the request for that vote");
  await page.locator("#headline").hover();
  assert.deepEqual([await text(page, "#states"), page.url(), await count(page, ".tracing")], [states, address, 0]);
  for (const key of ["Home", "ArrowRight"]) await press(page, key);
  assert.match(await text(page, "#inspector"), /^S2 sends RequestVote to S\d.*term1.*arrives after/);
};

const aMessageSaysWhatTheNetworkDid = async (page, file, address) => {
  const found = await page.evaluate(() => {
    const run = readRun(JSON.parse(document.getElementById("run").textContent));
    const { messages } = drawnOf(run);
    const overtakes = (one, other) => ["from", "to"].every((end) => one.sent[end] === other.sent[end]) && one.sent.number > other.sent.number && one.arrived[0]?.number < other.arrived[0]?.number;
    // A call does not return if its caller crashes first.
    const returns = ({ call }) => eventsByCall(run).get(call).some(({ life }) => life.some((line) => line.includes("the call returns")));
    return {
      "a copy": messages.find(({ arrived }) => arrived.length > 1).arrived[1].number,
      waited: messages.find(({ sent, arrived }) => arrived[0]?.at > sent.at + 100000).arrived[0].number,
      overtaken: messages.find((other) => messages.some((one) => overtakes(one, other))).arrived[0].number,
      cut: messages.find(({ sent, losses }) => losses[0]?.why === "cut" && returns(sent)).sent.number,
    };
  });
  for (const [words, event] of Object.entries(found)) {
    await page.goto(`${address}#event=${event}&zoom=2`);
    await page.locator("#picture .saying.selected", { hasText: words }).first().waitFor();
  }
  const cuts = (await eventsOfKind(page, "cut")).filter(({ number }) => number < found.cut);
  assert.ok(cuts.length < 2 * 4, "a partition of five servers cuts at least four links in both directions");
  assert.match(await text(page, "#inspector"), /some links are cut.*lost: the link from S\d to S\d is cut\b/);
  assert.match(await text(page, "#inspector .of-stages"), /^Call \d+.* calls .*link: the (request|reply) is lost, because .*call\.rs:\d+.*returns Lost.*The handler/s);
  await press(page, "i");
  assert.match(await text(page, "#what-if-help"), /^This message is lost because the link from S\d to S\d is cut\b[^.]*\. This command/);
  assert.match(await text(page, "#what-if-lines"), /^cargo lab why \S.* --call \d+ --without loss$/);
};

const eventsAreFilteredAndEntriesNamed = async (page) => {
  await press(page, "/");
  await page.locator("#kind").selectOption("append");
  await page.locator("#node").selectOption("S1");
  const rows = await page.locator("#rows .row").allTextContents();
  assert.ok(rows.length > 1 && rows.every((row) => /appendS1: /.test(row)), rows.join("\n"));
  await page.locator("#rows .row").first().click();
  await page.locator("#logs .row").nth(1).locator(".stretch").first().hover({ force: true });
  assert.match(await text(page, "#about"), /^Entry 1 of S1: .* command \d+\u2026\d+$/);
};

// The contrast of each colour of text on each ground, as WCAG 2 defines it.
const bothThemesAreLegible = async (page) => {
  const luminance = async (name) => {
    const colour = await page.evaluate((it) => getComputedStyle(document.body).getPropertyValue(`--${it}`), name);
    const [red, green, blue] = colour.match(/\w\w/g).map((hex) => parseInt(hex, 16) / 255).map((it) => (it <= 0.04045 ? it / 12.92 : ((it + 0.055) / 1.055) ** 2.4));
    return 0.2126 * red + 0.7152 * green + 0.0722 * blue + 0.05;
  };
  for (const colorScheme of ["light", "dark"]) {
    await page.emulateMedia({ colorScheme });
    const grounds = await Promise.all(["ground", "card", "soft", "red-ground", "on", "now", "chosen"].map(luminance));
    for (const name of ["ink", "muted", "red", "green", "t0", "t1", "t2", "t3", "t4", "t5"]) {
      const own = await luminance(name);
      assert.ok(grounds.every((ground) => (colorScheme === "light" ? ground / own : own / ground) >= 4.5), `${name}, ${colorScheme}`);
    }
  }
};

const aWarningIsMarked = async (page) => {
  await drawn(page);
  await page.locator("#picture text.warning", { hasText: "thrift" }).hover();
  assert.match(await text(page, "#about"), /7 biscuits; an efficient solution needs at most 2/);
};

// `what_if_lines.rs` has played these lines, and has found that each hits its message.
const aMessageOffersItsLines = async (page, file, address) => {
  const offers = JSON.parse(fs.readFileSync(new URL(address.replace(/html$/, "json"))));
  assert.ok(offers.length > 0);
  for (const { event, fate, lines } of offers) {
    await page.goto("about:blank");
    await page.goto(`${address}#event=${event}&heartbeats`);
    await page.locator("#ask").click();
    await page.locator("#fate").selectOption(fate);
    assert.equal(await text(page, "#what-if-lines"), lines, file);
  }
  await page.locator("#copy-lines").click();
  assert.equal(await page.evaluate(() => getSelection().toString().trim()), offers.at(-1).lines.trim());
};

const theLinesOfAFileStayText = async (page) => {
  for (const key of ["Home", "i"]) await press(page, key);
  assert.match(await text(page, "#what-if-help"), /^First choose a message/);
  for (const key of ["Escape", "ArrowRight", "i"]) await press(page, key);
  assert.match(await text(page, "#what-if-lines"), /RequestVote number 1 .*<b\/id=markup>x/s);
  assert.equal(await count(page, "#markup"), 0);
};

const aShrunkRunOffersTheWholeRun = async (page) => {
  for (const key of ["Home", "i"]) await press(page, key);
  assert.match(await text(page, "#what-if-lines"), /^cargo lab replay \S+\.scenario --seed 0 --open$/);
  assert.equal(await page.locator("#fate").isVisible(), false);
  // The scenario drops the first message, and the saved run lists that decision.
  for (const key of ["Escape", "ArrowRight", "i"]) await press(page, key);
  assert.match(await text(page, "#what-if-help"), /scenario.*repeats the run without/);
};

// `without_commands.rs` has found that the message arrives with these arguments.
const aLossOffersItsCommand = async (page, file, address) => {
  const { event, command } = JSON.parse(fs.readFileSync(new URL(address.replace(/html$/, "json"))));
  await page.goto(`${address}#event=${event}&heartbeats`);
  await page.locator("#ask").click();
  assert.match(await text(page, "#what-if-help"), /drops 10% of all messages\. This command repeats the run without/);
  assert.equal(await text(page, "#what-if-lines"), `cargo lab ${command}`);
};

const labelsDescribeTheArrowsBesideThem = async (page) => {
  const [labels, beside] = await page.evaluate(() => {
    const { beats, messages } = drawnOf(readRun(JSON.parse(document.getElementById("run").textContent)));
    const isBeside = ({ event }) => messages.some(({ sent }) => sent.leg === "request" && sent.from === event.from && Math.abs(sent.at - event.at) < 500);
    return [beats.flatMap((count) => count.labels), beats.filter(isBeside).length];
  });
  assert.equal(beside, 0, "no count of hidden messages stands at the start of an arrow");
  assert.ok(labels.length > 0 && labels.every((label) => / (hidden|lost)$/.test(label)), `${labels}`);
  const forms = await page.evaluate(() => drawnOf(readRun(JSON.parse(document.getElementById("run").textContent))).marks.flatMap((mark) => mark.labels.slice(1)));
  assert.deepEqual(forms.filter((form) => /^(\d|for |leads \d)/.test(form)), [], "even a short label says what happens");
  await press(page, "Home");
  assert.ok((await texts(page, "#picture .saying")).includes("asks for a vote"), "a request is labelled without zooming");
};

const aPauseIsDrawn = async (page) => {
  await page.locator("#steps button", { hasText: "is paused" }).click();
  assert.equal(await count(page, "#picture rect.paused"), 1);
  assert.match(await text(page, "#states"), /paused/);
  assert.match(await text(page, "#picture"), /is paused.*resumes/s);
};

const thePossibleCauseComesFirst = async (page) => {
  assert.match(await text(page, "#story > #causes:first-child"), /^Possible cause: warning\[missed-notification\]/);
  await page.locator("#causes button").click();
  assert.match(await text(page, "#inspector h2"), /warning.*missed-notification/);
};

const lostHeartbeatsAreCounted = async (page) => {
  const labels = await page.evaluate(() => {
    const run = readRun(JSON.parse(document.getElementById("run").textContent));
    return drawnOf(run).beats.filter(({ lost }) => lost > 0).flatMap((beats) => beats.labels);
  });
  assert.ok(labels.length > 0 && labels.every((label) => /^\d+ (of \d+ )?((heartbeat|message)s? )?lost$/.test(label)), `${labels}`);
};

const aDelayedMessageIsDrawn = async (page) => {
  assert.match(await text(page, "#steps"), /the scenario delays this request by 120 ms/);
  const delayed = await page.evaluate(() => {
    const run = readRun(JSON.parse(document.getElementById("run").textContent));
    // A story has no room for the messages of a scenario that delays dozens.
    run.header.story.steps = [];
    return drawnOf(run).messages.filter(({ sent }) => sent.diverted).map(({ arrived }) => arrived[0].overtaken);
  });
  assert.deepEqual(delayed, [true]);
};

// The part of a long run that a page shows may append nothing. Its entries then come only from the recorded states.
const theLogsFitTheirCellsWithoutAnyAppend = async (page) => {
  const whole = fs.readFileSync(new URL(page.url()), "utf8");
  await page.goto("about:blank");
  await page.setViewportSize({ width: 1400, height: 900 });
  await page.setContent(whole.replace(/id="run">.*?<\/script>/s, (run) => run.replaceAll('"append"', '"omitted"')));
  await press(page, "End");
  assert.deepEqual(await eventsOfKind(page, "append"), []);
  const overflows = await page.locator("#logs .row:has(.stretch)").evaluateAll((logs) => logs.map((log) => log.getBoundingClientRect().bottom - log.closest("#logs").getBoundingClientRect().bottom));
  assert.ok(overflows.length > 0 && overflows.every((pixels) => pixels <= 0), `the logs overflow by ${overflows} pixels`);
};

const uses = [
  [{ test: "raft/scenarios/overtaking.scenario", seed: 0 }, aDelayedMessageIsDrawn],
  ...["test", "own", "swarm", "clients"].map((name) => [`red/what-if-${name}.html`, aMessageOffersItsLines]),
  ["red/what-if-markup.html", theLinesOfAFileStayText],
  ["red/what-if-shrunk.html", aShrunkRunOffersTheWholeRun],
  ["red/what-if-loss.html", aLossOffersItsCommand],
  ["backup_2b.html", labelsDescribeTheArrowsBesideThem],
  ["red/what-if-own.html", aPauseIsDrawn],
  ["red/warning.html", aWarningIsMarked],
  ["red/waits.html", thePossibleCauseComesFirst],
  ["many_elections_2a.html", lostHeartbeatsAreCounted],
  ["red/version-1.html", theViolatedRuleIsSelected],
  ["red/version-2.html", theViolatedRuleIsSelected],
  ["red/deadlock.html", twoOrdersOfLocksAreDrawn],
  ["red/repetitions.html", aStallIsMarked],
  ["red/smaller.html", theNeighbourIsMarked],
  ["red/preempted.html", aCitedPreemptionIsExplained],
  ["red/newer.html", theBannerSays(/version 9/)],
  ["red/damaged.html", theBannerSays(/line 31/)],
  ["initial_election_2a.html", theAddressKeepsTheView],
  ["initial_election_2a.html", aRejectedAddressIsWrittenLater],
  ["initial_election_2a.html", thePointerPreviews],
  ["initial_election_2a.html", bothThemesAreLegible],
  ["adversary_2c.html", aMessageSaysWhatTheNetworkDid],
  ["backup_2b.html", eventsAreFilteredAndEntriesNamed],
  ["backup_2b.html", theLogsFitTheirCellsWithoutAnyAppend],
];

module.exports = { uses };
