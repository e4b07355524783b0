// @ts-check
// Steps through reactions in the browser, and compares each line with what a terminal lists for the same position.
"use strict";
const assert = require("node:assert/strict");
const { execFileSync } = require("node:child_process");
const { goTo, press, text } = require("./reader.js");

/**
 * @typedef {import("playwright-core").Page} Page
 * @typedef {(page: Page, file: string, address: string) => Promise<void>} Use
 * @typedef {{ place: string, code: string, notes: string, depth: number }} Line
 */

const RUN = { test: "basic_agree_2b", seed: 0, why: ["--call", "1"] };
const REACTIONS = 20;

/**
 * In the page: the rows of seeded reactions, straight from the packed data.
 * @type {(wanted: number) => { number: number, turn: number, order: number, place: string, code: string, notes: string }[][]}
 */
const recordedReactions = (wanted) => {
  const packed = JSON.parse(`${document.getElementById("code")?.textContent}`);
  const reactions = new Map();
  let number = 0;
  for (const [node, , , [first], stretches, , rows] of packed.turns) {
    const shares = stretches.flatMap((/** @type {number[]} */ [length, share]) => Array(length).fill(share));
    for (const [position, shape] of rows.entries()) {
      const [file, line, order, , , , notes] = packed.shapes[shape];
      const { name, text: source } = packed.files[file];
      const key = `${packed.inputs[shares[position]]} ${node}`;
      const row = { number, turn: first, share: shares[position], order: first + order, place: `${name}:${line}`, code: source.split("\n")[line - 1], notes: packed.texts[notes] };
      (reactions.get(key) ?? reactions.set(key, []).get(key)).push(row);
      number += 1;
    }
  }
  const all = [...reactions.values()].filter((rows) => rows.length > 10 && rows.length < 400);
  let seed = 1;
  return Array.from({ length: wanted }, () => {
    seed = (seed * 48271) % 2147483647;
    return all.splice(seed % all.length, 1)[0].sort((/** @type {any} */ one, /** @type {any} */ other) => one.share - other.share);
  });
};

/**
 * In the page: presses a key some times, and returns the selected line before the first time and after each.
 * @type {(given: { key: string, shiftKey?: boolean, times: number }) => Line[]}
 */
const linesAlong = ({ times, ...key }) => Array.from({ length: times + 1 }, (_, done) => {
  if (done > 0) document.body.dispatchEvent(new KeyboardEvent("keydown", { ...key, bubbles: true }));
  const textOf = (/** @type {string} */ selector) => `${document.querySelector(selector)?.textContent}`;
  const place = `${textOf("#tabs [aria-current]")}:${textOf("#source .now .number")}`;
  return { place, code: textOf("#source .now > code"), notes: textOf("#source .now .notes"), depth: document.querySelectorAll("#stack code").length };
});

/** @type {Use} */
const stepsVisitExactlyTheRecordedLines = async (page, _file, address) => {
  // A browser ignores changes of the address that follow each other this quickly, and warns about them.
  await page.evaluate("history.replaceState = history.pushState = () => {}");
  for (const [position, rows] of (await page.evaluate(recordedReactions, REACTIONS)).entries()) {
    await goTo(page, address, `row=${rows[0].number}`);
    const times = rows.length - 1;
    const forward = await page.evaluate(linesAlong, { key: "ArrowRight", times });
    const recorded = rows.map(({ place, code, notes }) => ({ place, code, notes }));
    assert.deepEqual(forward.map(({ depth: _, ...line }) => line), recorded);
    assert.deepEqual((await page.evaluate(linesAlong, { key: "ArrowUp", shiftKey: true, times })).reverse(), forward);
    if (position % 5 > 0) continue;

    // The terminal lists the same turn, up to a position, from a replay of its own.
    const last = rows.findLast(({ number, turn }, at) => turn === rows[0].turn && number === rows[0].number + at) ?? rows[0];
    const listing = execFileSync("cargo", ["lab", "why", RUN.test, "--seed", "0", "--at", `${last.order}`, "--verbose"], { stdio: "pipe", encoding: "utf8" });
    const listed = [...listing.split("\n\n")[0].matchAll(/^[ >] (\S+\.rs:\d+) /gm)].map(([, place]) => place).join(" ");
    const stepped = forward.slice(0, rows.indexOf(last) + 1).map(({ place }) => place).join(" ");
    assert.ok(listed.includes(stepped), `${stepped}\n${listing}`);
  }
  await page.reload();
};

/** @type {Use} */
const nextAndOutStayAboveCalls = async (page, _file, address) => {
  const rows = (await page.evaluate(recordedReactions, REACTIONS)).flat();
  const call = rows.find(({ code }) => code.includes("self.observe_term(args.term)"));
  await goTo(page, address, `row=${call?.number}`);
  const [start, next] = await page.evaluate(linesAlong, { key: "ArrowDown", times: 1 });
  assert.ok(next.depth === start.depth && next.place !== start.place);
  await page.locator("[data-move=back]").click();
  await page.locator("[data-move=into]").click();
  assert.equal(await text(page, "#stack code >> nth=0"), "observe_term");
  assert.deepEqual((await page.evaluate(linesAlong, { key: "ArrowLeft", times: 1 }))[1], next);

  const entries = () => page.evaluate(() => history.length);
  const before = await entries();
  for (const key of ["ArrowDown", "ArrowDown", "ArrowUp"]) await press(page, key);
  assert.equal(await entries(), before, "a series of steps is one entry in the history");
  await page.goBack();
  await page.waitForURL(new RegExp(`row=${call?.number}$`));
};

module.exports.uses = [[RUN, stepsVisitExactlyTheRecordedLines], [RUN, nextAndOutStayAboveCalls]];
