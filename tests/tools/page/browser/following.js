// @ts-check
// Compares the inspector's account of each call with the run's event file, and follows things in the diagram.
"use strict";
const assert = require("node:assert/strict");
const { execFileSync } = require("node:child_process");
const { click, count, goTo, press, text, texts } = require("./reader.js");

/**
 * @typedef {import("playwright-core").Page} Page
 * @typedef {(page: Page, file: string, address: string) => Promise<void>} Use
 * @typedef {{ number: number, node: number | null, kind: string, causes: number[], fields: Record<string, any> }} Recorded
 * @typedef {{ first: number, title: string, events: number[], lines: string[], fates: string[] }} Account
 */

/** @type {(test: string) => Recorded[]} */
const recordOf = (test) => execFileSync("cargo", ["lab", "replay", test, "--seed", "0", "--ndjson", "-"], { stdio: "pipe", encoding: "utf8", maxBuffer: 2 ** 30 })
  .trimEnd().split("\n").slice(1).map((line) => JSON.parse(line));

/**
 * Selects the first event of each thing in one group of the menu, and reads its life in the inspector.
 * @type {(page: Page, heading: string) => Promise<Account[]>}
 */
const accountsOf = async (page, heading) => {
  const accounts = await page.evaluate(readAccounts, heading);
  await page.reload();
  return accounts;
};

/** @type {(heading: string) => Account[]} In the page, which it leaves without a history. */
const readAccounts = (wanted) => {
  history.replaceState = history.pushState = () => {};
  const { steps } = JSON.parse(`${document.getElementById("run")?.textContent}`).header.story;
  /** @type {(selector: string) => any[]} */
  const all = (selector) => [...document.querySelectorAll(selector)];
  return all(`#followables optgroup[label^="${wanted}"] option`).map(({ value }) => {
    dispatchEvent(new HashChangeEvent("hashchange", { newURL: `file:///#event=${value}` }));
    const events = all(".of-operation li a").map(({ hash }) => {
      const [, name, number] = /(event|step)=(\d+)/.exec(hash) ?? [];
      return name === "event" ? Number(number) : steps[Number(number) - 1].event;
    });
    const [[title], lines, fates] = ["h3", "li span", ".fate"].map((part) => all(`.of-operation ${part}`).map(({ textContent }) => textContent));
    return { first: Number(value), title, events, lines, fates };
  });
};

/**
 * Returns a check of every call in a run of `test`.
 * @type {(test: string) => Use}
 */
const callsAgreeWithTheRecord = (test) => async (page) => {
  const record = recordOf(test);
  const byNumber = new Map(record.map((event) => [event.number, event]));
  const byRpc = Map.groupBy(record.filter(({ fields }) => fields.leg), ({ fields }) => fields.call);
  const accounts = await accountsOf(page, "calls");
  assert.equal(accounts.length, record.filter(({ kind }) => kind === "invoke").length);
  for (const { first, title, events, lines, fates } of accounts) {
    const result = record.find(({ kind, fields }) => kind === "result" && fields.invoke === first);
    const own = record.filter(({ number, node }) => node === byNumber.get(first)?.node && number >= first && number <= (result?.number ?? Infinity));
    const rpcs = own.filter(({ kind, fields }) => kind === "send" && fields.leg === "request").map(({ fields }) => byRpc.get(fields.call) ?? []);
    const endOf = (/** @type {Recorded[]} */ rpc) => ["deliver", "send"].map((kind) => rpc.find((it) => it.kind === kind && it.fields.leg === "reply")).find(Boolean) ?? rpc[0];
    const expected = [...own.filter(({ kind, fields }) => kind === "invoke" || kind === "result" || fields.narration), ...rpcs.map(endOf)];
    const numbers = expected.map(({ number }) => number).sort((one, other) => one - other);

    // A line with a count stands for as many events, and the lines about entries and moves are checked below.
    const counts = lines.map((line) => Number(/\((\d+).times\)$/.exec(line)?.[1] ?? 1));
    let next = 0;
    events.forEach((event, line) => {
      if (!numbers.includes(event)) return;
      assert.equal(event, numbers[next], `${title}: ${lines.join("\n")}`);
      next += counts[line];
    });
    assert.equal(next, numbers.length, title);
    assert.deepEqual(events, events.toSorted((one, other) => one - other), title);

    const entries = rpcs.flat().filter(({ kind, fields }) => kind === "deliver" && fields.entry).map(({ fields }) => `${fields.entry} of term ${fields.entry_term}`);
    assert.deepEqual(fates.map((fate) => /\d+ of term \d+/.exec(fate)?.[0]), entries, title);
    const committed = fates.filter((fate) => /is committed/.test(fate));
    assert.equal(committed.filter((fate) => !/later copy/.test(fate)).length, Math.min(1, committed.length), title);
  }
};

/** @type {Use} */
const aCallWithTwoEntriesNamesTheFirst = async (page, _file, address) => {
  const twice = (await accountsOf(page, "calls")).find(({ fates }) => fates.some((fate) => /later copy/.test(fate)));
  assert.ok(twice);
  assert.match(twice.lines.join("\n"), /appends it as entry (\d+)[^]*commits entry \1\n[^]*first to receive entry \1\n/);
  await goTo(page, address, `event=${twice.first}`);
  await click(page, ".of-operation a", "Follow it");
  assert.ok(await count(page, "#picture .followed .message") > 0 && await count(page, "#picture .dimmed .message") > 0);
  await page.goBack();
  await page.waitForURL((url) => url.hash === `#event=${twice.first}`);
  assert.equal(await count(page, "#picture .dimmed"), 0, "following has not overwritten the entry in the history");
};

/** @type {Use} */
const anEntryIsShownInItsOwnGroup = async (page, _file, address) => {
  const call = (await accountsOf(page, "calls")).findLast(({ fates }) => fates.some((fate) => fate.startsWith("g2's")));
  await goTo(page, address, `event=${call?.first}&open=g1`);
  await click(page, ".of-operation .fate a", "g2's");
  assert.match(await text(page, ".of-entry h2"), /^Entry \d+ of g2$/);
  assert.ok((await text(page, ".of-entry")).includes(`command for ${/\w+\(.*\)/.exec(`${call?.title}`)?.[0]}`), await text(page, ".of-entry"));
};

/** @type {Use} */
const aSearchNarrowsTheDiagram = async (page) => {
  await press(page, "/");
  /** @type {(words: string) => Promise<string[]>} */
  const found = async (words) => {
    await page.locator("#filter").fill(words);
    return texts(page, "#rows .row span");
  };
  const leaders = await found("leader");
  assert.ok(leaders.length > 0 && leaders.every((line) => /leader/i.test(line)), "the name of a field is no match");
  assert.ok((await found("heartbeat")).length > 0);
  await found("AppendEntries");
  await click(page, "#rows .more", "Last match");
  assert.equal(await count(page, "#rows .now:last-child"), 1);
  await found("votes for");
  await click(page, "#highlight");
  await press(page, "Home");
  assert.ok((await texts(page, "#picture .followed text")).some((/** @type {string} */ label) => /for S\d/.test(label)));
  assert.ok(await count(page, "#picture .dimmed .message") > 0);
  await click(page, "#unfollow");
  assert.equal(await count(page, "#picture .dimmed"), 0);
};

const seed = 0;
module.exports = {
  accountsOf,
  recordOf,
  uses: [
    ...["unreliable_one_key_3a", "step_session_moves_4a", "duel_px", "lossy_tk"].map((test) => [{ test, seed }, callsAgreeWithTheRecord(test)]),
    [{ test: "unreliable_one_key_3a", seed }, aCallWithTwoEntriesNamesTheFirst],
    [{ test: "step_session_moves_4a", seed }, anEntryIsShownInItsOwnGroup],
    ["backup_2b.html", aSearchNarrowsTheDiagram],
  ],
};
