// @ts-check
// Compares the player with the record of its run, which `html_pages.rs` has written beside the page.
"use strict";
const assert = require("node:assert/strict");
const fs = require("node:fs");
const { film, picture, playFrom, seek } = require("./film.js");

/**
 * @typedef {(page: import("playwright-core").Page, file: string, address: string) => Promise<void>} Use
 * @typedef {import("./film.js").Picture} Picture
 * @typedef {Record<string, any>} Recorded An event with its fields.
 */

/** @type {(address: string) => Recorded[]} */
const recordOf = (address) => fs.readFileSync(new URL(address.replace(/html$/, "ndjson")), "utf8")
  .trim().split("\n").slice(1).map((line) => JSON.parse(line)).map((event) => ({ ...event.fields, ...event }));

/** @type {(events: Recorded[], fields: Recorded, after?: number) => Recorded} */
const find = (events, fields, after = 0) => {
  const found = events.find((event) => event.number > after && Object.keys(fields).every((name) => event[name] === fields[name]));
  assert.ok(found, `the record has ${JSON.stringify(fields)}`);
  return found;
};

/**
 * The appearances of a message in a film. `way` is 0 at its sender, and 1 at its receiver.
 * @param {Picture[]} pictures
 * @param {Recorded} sent
 */
const tripOf = (pictures, sent) => pictures.flatMap(({ flights, servers }, frame) => {
  const [from, to] = [servers[sent.from].point, servers[sent.to].point];
  const distance = (/** @type {number[]} */ [x, y]) => Math.hypot(x - to[0], y - to[1]);
  const own = flights.filter((flight) => flight.sent === sent.number);
  return own.map((flight) => ({ ...flight, frame, way: 1 - distance(flight.point) / distance(from) }));
});

/**
 * The five servers, the cut links and the messages under way after these events. It uses no code of the page.
 * @param {Recorded[]} events
 */
const stateAfter = (events) => {
  /** @type {Recorded[]} */
  const servers = [];
  const [cut, underWay] = [new Set(), new Set()];
  for (const event of events) {
    const { kind } = event;
    const server = servers[event.server ?? event.target];
    if (kind === "boot") servers[event.server] = { ...event };
    else if (kind === "term" || kind === "role") server[kind] = event[kind];
    else if (kind === "commit") server.commit = event.index;
    else if (kind === "deadline") server.due_us = event.due_us;
    else if (kind === "crash") Object.assign(server, { role: "down", due_us: null, commit: 0 });
    else if (kind === "append" || kind === "truncate") server.terms = server.terms.slice(0, event.from - 1).concat(event.terms ?? []);
    else if (kind === "cut") cut.add(`${event.from} ${event.to}`);
    else if (kind === "heal") cut.delete(`${event.from} ${event.to}`);
    else if (kind === "send") underWay.add(event.number);
    else if (kind === "deliver" || kind === "loss") underWay.delete(event.causes[0]);
  }
  return { servers, cut: [...cut].sort(), underWay };
};

/** @type {Use} */
const threeMomentsOfFigure8AreAsRecorded = async (page, _file, address) => {
  const events = recordOf(address);
  const thirdLeader = events.filter(({ kind, role }) => kind === "role" && role === "leader")[2];
  const moments = {
    "(a) the entry reaches only one follower": find(events, { kind: "loss", leg: "request" }, find(events, { kind: "append" }).number),
    "(c) a majority has the old entry": find(events, { kind: "append" }, thirdLeader.number),
    "(d) the old entry is overwritten": find(events, { kind: "append" }, find(events, { kind: "truncate" }).number),
  };
  for (const [name, { number, at_us }] of Object.entries(moments)) {
    await seek(page, `event=${number}&after=0.001&play&heartbeats`);
    const shown = await picture(page);
    const { servers, cut, underWay } = stateAfter(events.filter((event) => event.number <= number));
    assert.ok(Math.abs(shown.ms - at_us / 1000) < 0.1, name);
    assert.deepEqual(shown.cut, cut, name);
    const arriving = shown.flights.filter(({ isLost }) => !isLost).map(({ sent }) => sent);
    assert.deepEqual(new Set(arriving), underWay, name);
    assert.equal(shown.servers.length, 5, name);
    servers.forEach(({ role, term, terms, commit, due_us }, server) => {
      const own = shown.servers[server];
      assert.deepEqual([own.role, own.log, own.committed], [role === "down" ? role : `${role} \u00b7 term ${term}`, terms, commit], name);
      assert.ok(due_us === null ? own.timer === "" : Math.abs(parseFloat(own.timer) - (due_us - at_us) / 1000) < 1, name);
    });
  }
};

/** @type {Use} */
const aLostMessageEndsOnItsWay = async (page, _file, address) => {
  const events = recordOf(address);
  for (const [why, words] of [["lost", "lost"], ["cut", "lost: cut"]]) {
    const sent = find(events, { number: find(events, { kind: "loss", why }).causes[0] });
    const trip = tripOf(await playFrom(page, `event=${sent.number}&nonstop&heartbeats`, 30), sent);
    const last = trip[trip.length - 1];
    assert.deepEqual([trip[0].isLost, last.isLost, last.words], [false, true, words]);
    assert.ok(trip[0].way < last.way && last.way < 0.5 && last.frame < 29, why);
  }
};

/** @type {Use} */
const aMessageWaitsForItsLinkOrItsReceiver = async (page, _file, address) => {
  const events = recordOf(address);
  const obstacles = { held: find(events, { kind: "link", held: true }), waits: find(events, { kind: "pause" }) };
  for (const [word, { number, from, target, to = target }] of Object.entries(obstacles)) {
    const sent = find(events, { kind: "send", to }, number);
    const pictures = await playFrom(page, `event=${sent.number}&nonstop`, 50);
    const trip = tripOf(pictures, sent);
    const [before, last] = trip.filter(({ words }) => words.endsWith(word)).slice(-2);
    assert.ok(last && last.way === before.way, `${word}: it stands still`);
    assert.ok(trip[trip.length - 1].way > last.way, `${word}: it goes on`);
    if (word === "held") assert.deepEqual(pictures[last.frame].held, [`${from} ${to}`]);
    else assert.match(pictures[last.frame].servers[to].role, /^paused/);
  }
};

/** @type {Use} */
const aLaterMessageOvertakes = async (page, _file, address) => {
  const events = recordOf(address);
  const arrivalOf = (/** @type {Recorded} */ { call }) => find(events, { kind: "deliver", call });
  const slow = events.find((event) => event.kind === "send" && arrivalOf(event).at_us > event.at_us + 100000);
  assert.ok(slow);
  const pictures = await playFrom(page, `event=${slow.number}&nonstop`, 150);
  const first = tripOf(pictures, slow);
  const second = tripOf(pictures, find(events, { kind: "send", to: slow.to }, slow.number));
  const isAhead = second.map(({ way, frame }) => way > first[frame].way);
  assert.deepEqual([isAhead[0], isAhead.at(-1)], [false, true]);
  assert.match(first[0].words, /delayed$/);
  assert.match(first[first.length - 1].words, /overtaken$/);
};

/** @type {Use} */
const aCopyFollowsItsOriginal = async (page, _file, address) => {
  const events = recordOf(address);
  const sent = find(events, { number: find(events, { kind: "duplicate" }).causes[0] });
  const trip = tripOf(await playFrom(page, `event=${sent.number}&nonstop`, 6), sent);
  const [original, copy] = trip.filter(({ frame }) => frame === 5);
  assert.ok(copy && copy.way < original.way);
  assert.match(copy.words, /a copy/);
};

/** @type {Use} */
const aTimerRunsDownToItsElection = async (page, _file, address) => {
  const events = recordOf(address);
  const { server } = find(events, { kind: "role", role: "candidate" });
  const pictures = await playFrom(page, `event=${find(events, { kind: "boot", server }).number}`);
  const states = pictures.map(({ servers }) => servers[server]);
  const rings = states.filter(({ role }) => role.startsWith("follower")).map(({ ring }) => ring);
  assert.ok(rings.length > 5 && rings[0] > 0.9 && rings[rings.length - 1] < 0.1, `${rings}`);
  assert.ok(rings.every((ring, frame) => frame === 0 || ring < rings[frame - 1]), `${rings}`);
  assert.deepEqual([states.at(-1)?.role, states.at(-1)?.ring], ["leader \u00b7 term 1", 0]);
  await page.keyboard.press("?");
  assert.doesNotMatch(await page.locator("#player-legend").innerText(), /estimated/);
  await page.keyboard.press("Escape");
};

/** @type {Use} */
const withoutAViewTimersAreEstimates = async (page, _file, address) => {
  const events = recordOf(address.replace("no-view", "figure8"));
  const candidate = find(events, { kind: "role", role: "candidate", term: 2 });
  const { number, at_us } = find(events.filter((event) => event.at_us > candidate.at_us - 200000), { kind: "send" });
  await seek(page, `event=${number}&play`);
  const { timer, role } = (await picture(page)).servers[candidate.server];
  assert.deepEqual([timer[0], role], ["\u2248", ""]);
  assert.ok(Math.abs(parseFloat(timer.slice(1)) - (candidate.at_us - at_us) / 1000) < 5, timer);
  await page.keyboard.press("?");
  assert.match(await page.locator("#player-legend").innerText(), /in flight\. A thin ring .* estimated/);
  await page.keyboard.press("Escape");
};

/** @type {Use} */
const theTimerOfADriftingClockIsAnEstimate = async (page, _file, address) => {
  const { number, server } = find(recordOf(address), { kind: "clock" });
  await seek(page, `event=${number}&play`);
  const { servers } = await picture(page);
  assert.deepEqual(servers.map(({ timer }) => timer.startsWith("\u2248")), servers.map((_, other) => other === server));
};

/** @type {Use} */
const idleTimeIsSkipped = async (page) => {
  const pictures = await playFrom(page, "step=1&nonstop");
  const skipping = pictures.filter((shown) => /skipping [\d.]+ s of idle time/.test(shown.skipping));
  assert.ok(skipping.length > 0 && skipping[skipping.length - 1].ms - skipping[0].ms > 1500);
  assert.ok(pictures.length < 60, `${pictures.length} frames`);
  assert.equal((await playFrom(page, "step=1&nonstop&heartbeats", 120)).length, 120, "heartbeats take their time");
};

/** @type {Use} */
const itStopsAtEachLine = async (page) => {
  const lines = await page.locator("#steps span").evaluateAll((all) => all.map((line) => line.firstChild?.textContent));
  await seek(page, "play&speed=16");
  await page.keyboard.press("Home");
  // After the end, it plays from the start again.
  for (const line of [...lines, "The run ends. All checks passed", lines[0]]) {
    await page.keyboard.press("k");
    assert.equal((await film(page)).at(-1)?.line, line);
  }
  assert.equal(await page.evaluate(() => location.hash), "#step=1&play&speed=16");
};

/** @type {Use} */
const keysPlayAndTheAddressKeepsThePosition = async (page) => {
  const press = async (/** @type {string[]} */ ...keys) => {
    for (const key of keys) await page.keyboard.press(key);
  };
  const address = () => page.evaluate(() => location.hash);
  await seek(page, "step=7");
  await press("v", "Space");
  const slow = await film(page, 9);
  await press("p", "]", "]", "[", "s", "k");
  assert.deepEqual((await film(page, 5)).at(-1), slow.at(-1), "twice the speed takes half the frames");
  await press("Space");
  assert.deepEqual(await film(page), []);
  const [paused, kept] = [await picture(page), await address()];
  assert.match(kept, /^#event=\d+&play&after=[\d.]+&speed=2&nonstop$/);
  await press("v");
  assert.deepEqual([await page.isVisible("#picture"), await page.isVisible("#stage")], [true, false]);
  assert.equal(await address(), kept.replace("&play", ""));
  await press("v");
  await page.reload();
  assert.deepEqual(await picture(page), paused);
  await press(".");
  assert.ok((await picture(page)).ms > paused.ms);
  await press(",", ",");
  assert.ok((await picture(page)).ms < paused.ms);
  await page.locator("#position").press("End");
  assert.equal((await picture(page)).button, "Replay");
};

/** @type {Use} */
const withReducedMotionNothingGlides = async (page, _file, address) => {
  const sent = find(recordOf(address), { kind: "send" });
  await page.emulateMedia({ reducedMotion: "reduce" });
  const pictures = await playFrom(page, `event=${sent.number}`);
  await page.emulateMedia({ reducedMotion: "no-preference" });
  const ways = tripOf(pictures, sent).map(({ way }) => way);
  assert.ok(ways.length > 3 && new Set(ways).size === 1, `${ways}`);
  assert.ok(pictures.every(({ servers }) => servers.every(({ ring }) => ring % 0.25 === 0)));
  assert.match(pictures[pictures.length - 1].line, /leads term 1/);
};

/** @type {Use} */
const aFailureIsRedAndTextStaysText = async (page, _file, address) => {
  const original = fs.readFileSync(new URL(address), "utf8");
  // The names of the servers are also in the lines of the story.
  const marked = original.replace(/id="run">.*/, (run) => run.replace(/S0|RequestVote/g, "\\u003cb id=markup>"));
  const copy = new URL(address.replace(/\.html$/, "-markup.html"));
  fs.writeFileSync(copy, marked);
  await page.goto(`${copy}#play`);
  assert.match(await page.locator("#caption.wrong").innerText(), /<b id=markup>/);
  assert.deepEqual([await page.locator("#stage .wrong").count(), await page.locator("#markup").count()], [1, 0]);
  await page.keyboard.press("Home");
  assert.equal(await page.locator("#player .wrong").count(), 0);
};

/** In the page: plays a little at several positions, and returns what is wrong there. */
const flawsOfPlayer = () => {
  const element = (/** @type {string} */ id) => /** @type {HTMLInputElement} */ (document.getElementById(id));
  if (element("play").hidden) return element("player").offsetWidth > 0 ? ["a player without a run"] : [];
  const flaws = [];
  for (const value of [0, 300, 600, 900, 1000]) {
    element("position").valueAsNumber = value;
    element("position").dispatchEvent(new Event("input"));
    if (value < 1000) element("go").click();
    for (let frame = 0; frame < 4; frame += 1) Reflect.get(window, "tick")(100);
    flaws.push(...(element("player").innerHTML.match(/.{0,40}(NaN|undefined|Infinity|id="markup")/) ?? []));
  }
  const stage = element("stage").getBoundingClientRect();
  const nodes = [...document.querySelectorAll("#stage .body")].map((node) => node.getBoundingClientRect());
  /** @type {(node: DOMRect) => boolean} */
  const isOutside = ({ left, right, top, bottom }) => left < stage.left || right > stage.right || top < stage.top || bottom > stage.bottom;
  if (nodes.length === 0 || nodes.some(isOutside) || stage.right > innerWidth) flaws.push("a node is not in view");
  return flaws;
};

/**
 * What holds for the player of every page.
 * @type {Use}
 */
const itPlays = async (page, file) => {
  await seek(page, "play&nonstop&speed=8");
  assert.deepEqual(await page.evaluate(flawsOfPlayer), [], file);
};

/** @type {Use} */
const itPlaysInANarrowWindow = async (page, file, address) => {
  await page.setViewportSize({ width: 420, height: 800 });
  await itPlays(page, file, address);
  assert.equal((await page.locator("#stage").boundingBox())?.width, 420);
};

/** @type {[string, Use][]} */
const uses = [
  ["red/figure8.html", threeMomentsOfFigure8AreAsRecorded],
  ["red/figure8.html", aTimerRunsDownToItsElection],
  ["red/figure8.html", itStopsAtEachLine],
  ["red/figure8.html", keysPlayAndTheAddressKeepsThePosition],
  ["red/figure8.html", withReducedMotionNothingGlides],
  ["red/faults.html", aLostMessageEndsOnItsWay],
  ["red/faults.html", aMessageWaitsForItsLinkOrItsReceiver],
  ["red/faults.html", aLaterMessageOvertakes],
  ["red/faults.html", aCopyFollowsItsOriginal],
  ["red/faults.html", theTimerOfADriftingClockIsAnEstimate],
  ["red/no-view.html", withoutAViewTimersAreEstimates],
  ["red/version-2.html", aFailureIsRedAndTextStaysText],
  ["red/servers-9.html", itPlaysInANarrowWindow],
  ["initial_election_2a.html", idleTimeIsSkipped],
];

module.exports = { itPlays, uses };
