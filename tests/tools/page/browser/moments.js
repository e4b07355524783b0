// @ts-check
// Compares what the diagram, the player and the inspector show with the states that `page_moments.rs` has taken from
// `ClusterState`. The variable `MOMENTS` says how many of each run's 200 moments to compare.
"use strict";
const assert = require("node:assert/strict");
const fs = require("node:fs");
const { seek } = require("./film.js");

/**
 * @typedef {(page: import("playwright-core").Page, file: string, address: string) => Promise<void>} Use
 * @typedef {{ term: number, role: string, vote: number | null, commit: number, applied: number, base: number[], runs: number[][],
 *   entry: [number, string | null] | null, saved: number, disk: [number, number | null] | null, matched: number[][] }} Server
 * @typedef {{ number: number, entry: number, servers: (Server | null)[], down: boolean[] }} Moment
 */

const MOMENTS = Number(process.env.MOMENTS ?? 20);

/** In the page: what it shows about the servers, read from its elements alone. */
const readServers = () => {
  /** @type {(selector: string, within?: ParentNode) => HTMLElement[]} */
  const all = (selector, within = document) => Array.from(within.querySelectorAll(selector));
  /** @type {(selector: string) => Record<string, string>} */
  const pairs = (selector) => Object.fromEntries(all(`${selector} dt`).flatMap(
    (name) => `${name.textContent}`.split(/ (?=S\d)/).map((key) => [key, `${name.nextSibling?.textContent}`]),
  ));
  for (const old of all("#states s")) old.remove();
  const cells = document.body.classList.contains("play") ? all("#roster .server") : all("#states > div:not(.time)");
  return {
    entries: pairs(".of-entry"),
    inspected: all(".of-state h3")[0]?.textContent,
    state: pairs(".of-state"),
    servers: all("#logs .row").map((row, server) => ({
      words: cells[server].textContent ?? "",
      pill: all(".pill", cells[server]).map(({ className, textContent }) => `${className.split(" ")[1]} ${textContent?.match(/\d+$/)}`)[0],
      values: all(".values", cells[server]).map(({ textContent }) => textContent).join(" "),
      unsaved: all(".unsaved", cells[server]).map(({ title, textContent }) => title || textContent?.replace("paused ", "")).join(""),
      match: Number(all(".match", row)[0]?.dataset.last ?? 0),
      boxes: all("rect[data-last]", row).map((box) => ({
        kind: box.classList.contains("snapshot") ? "snapshot" : box.classList.contains("committed") ? "committed" : "uncommitted",
        term: Number(box.dataset.term),
        last: Number(box.dataset.last),
        left: Number(box.getAttribute("x")),
        right: Number(box.getAttribute("x")) + Number(box.getAttribute("width")),
      })),
    })),
    width: all("#logs svg")[0].clientWidth,
  };
};

/** @typedef {ReturnType<typeof readServers>} Shown */

/** @type {(term: number, vote: number | null) => string} */
const termAndVote = (term, vote) => `term ${term}, ${vote === null ? "no vote" : `vote S${vote}`}`;

/** @type {(shown: Shown["servers"][0], server: Server, hasDisks: boolean) => void} */
const compareServer = ({ pill, values, unsaved, boxes }, { term, role, vote, commit, base, runs, disk }, hasDisks) => {
  assert.equal(pill, `${role} ${term}`);
  const [, shownVote = null, shownCommit] = /(?:no vote|vote +none|vote +S(\d+))\W*commit +(\d+)/.exec(values) ?? [];
  assert.deepEqual([shownVote && Number(shownVote), Number(shownCommit)], [vote, commit], values);
  const differs = hasDisks && disk && (disk[0] !== term || disk[1] !== vote);
  assert.equal(unsaved, differs ? `disk: ${termAndVote(...disk)}` : "");
  assert.deepEqual(boxes.filter(({ kind }) => kind === "snapshot").map((box) => [box.last, box.term]), base[0] > 0 ? [base] : []);
  const entries = boxes.filter(({ kind }) => kind !== "snapshot");
  assert.deepEqual(entries.filter((box, at) => box.term !== entries[at + 1]?.term).map((box) => [box.term, box.last]), runs);
  assert.equal(entries.findLast(({ kind }) => kind === "committed")?.last ?? base[0], Math.max(base[0], commit));
};

/** @type {(shown: Shown, moment: Moment, hasDisks: boolean) => void} */
const compareMoment = (shown, { entry: index, servers, down }, hasDisks) => {
  assert.equal(shown.servers.length, servers.length);
  const [leader] = servers.filter((server) => server?.role === "leader").sort((a, b) => Number(b?.term) - Number(a?.term));
  servers.forEach((server, node) => {
    const own = shown.servers[node];
    assert.equal(/down/.test(own.words), down[node]);
    if (!server) return assert.equal(own.pill, undefined);
    compareServer(own, server, hasDisks);
    assert.equal(own.match, server === leader ? 0 : leader?.matched.find(([peer]) => peer === node)?.[1] ?? 0);
    const [term, command] = server.entry ?? [];
    const words = shown.entries[`S${node}`];
    const status = index <= server.commit ? "committed" : "not known to be committed";
    if (term === undefined) assert.match(words, index <= server.base[0] ? /snapshot/ : /^none/);
    else assert.ok(words.startsWith(`term ${term}, ${status}, command ${command ?? ""}`), words);
    if (shown.inspected !== `S${node} afterwards`) return;
    assert.deepEqual([shown.state.role, shown.state.applied], [`${server.role} in ${termAndVote(server.term, server.vote)}`, `${server.applied}`]);
    if (hasDisks && server.disk) assert.equal(shown.state.disk, `${termAndVote(...server.disk)}, log up to ${server.saved}`);
  });
  // On one scale, a box that ends at a higher index never ends further to the left, whichever log it is in.
  const boxes = shown.servers.flatMap((server) => server.boxes).sort((a, b) => a.last - b.last || a.right - b.right);
  assert.ok(boxes.every((box, at) => box.left > 0 && box.right < shown.width && (at === 0 || box.right > boxes[at - 1].right - 2.5)));
};

/** @type {Use} */
const momentsAreAsRecorded = async (page, file, address) => {
  // The page shows the disks only if a server crashes.
  const hasDisks = !file.includes("figure8_unreliable");
  /** @type {Moment[]} */
  const all = JSON.parse(fs.readFileSync(new URL(address.replace(/html$/, "json")), "utf8"));
  const moments = all.filter((_, at) => at % Math.ceil(all.length / MOMENTS) === 0);
  assert.ok(moments.length >= MOMENTS, file);
  for (const view of ["", "&play"]) {
    for (const moment of moments) {
      await seek(page, `event=${moment.number}&entry=${moment.entry}${view}`);
      try {
        compareMoment(await page.evaluate(readServers), moment, hasDisks);
      } catch (cause) {
        throw new Error(`${file}#event=${moment.number}&entry=${moment.entry}${view} shows another state`, { cause });
      }
    }
  }
};

/** @type {Use} */
const whatWasNotRecordedIsNotShown = async (page) => {
  const [early, late] = await page.evaluate(`{
    const run = readRun(JSON.parse(document.getElementById("run").textContent));
    [run.events.find(({ role }) => role === "leader").number, run.events.at(-1).number];
  }`);
  for (const view of ["", "&play"]) {
    await seek(page, `event=${early}${view}`);
    const { servers, state } = await page.evaluate(readServers);
    assert.deepEqual(servers.filter(({ values, unsaved, boxes }) => /commit \d/.test(values) || unsaved || boxes.length > 0), []);
    assert.ok(servers.some(({ pill }) => pill?.startsWith("leader")));
    assert.equal(state["log and disk"], "not recorded here");
    assert.equal(await page.locator("#logs .row", { hasText: "not recorded" }).count(), servers.length);
    await seek(page, `event=${late}${view}`);
    assert.ok((await page.evaluate(readServers)).servers.every(({ boxes }) => boxes.length > 0));
  }
};

/** @type {[string, Use][]} */
module.exports.uses = [
  ["red/moments-figure8_2c.html", momentsAreAsRecorded],
  ["red/moments-adversary_2c.html", momentsAreAsRecorded],
  ["red/moments-snapshot_install_crash_2d.html", momentsAreAsRecorded],
  ["red/moments-figure8_unreliable_2c.html", momentsAreAsRecorded],
  ["red/moments-persist_partition_unreliable_linearizable_3a.html", momentsAreAsRecorded],
  ["red/incomplete.html", whatWasNotRecordedIsNotShown],
];
