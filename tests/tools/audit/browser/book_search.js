// @ts-check
// Tests that searching a book for a finding code leads to the rule of that code.
"use strict";
const assert = require("node:assert/strict");
const { execFileSync } = require("node:child_process");
const fs = require("node:fs");
const path = require("node:path");
const { pathToFileURL } = require("node:url");

/** Returns the codes that a rules page lists or a lab registers, with their rules. A rule may be empty. */
const codesAndRules = () => {
  const files = execFileSync("git", ["ls-files", "*/docs/rules.md", "labs/*.rs"], { encoding: "utf8" }).trim().split("\n");
  const patterns = [/^\| `([a-z-]+)` \| *([\w.]*) *\|/gm, /::(?:safety|failure|warning)\(\s*"([a-z-]+)",\s*"([\w.]+)"/g];
  return files.flatMap((file) => patterns.flatMap((pattern) => [...fs.readFileSync(file, "utf8").matchAll(pattern)]));
};

/**
 * In the page: types a query, and returns the title and the anchor of the first result.
 * @param {string} query
 */
const firstResult = (query) => {
  const bar = /** @type {HTMLInputElement} */ (document.getElementById("mdbook-searchbar"));
  bar.value = query;
  bar.dispatchEvent(new KeyboardEvent("keyup"));
  const link = /** @type {HTMLAnchorElement | null} */ (document.querySelector("#mdbook-searchresults a"));
  return { title: link?.text.split(" » ").at(-1), anchor: link?.hash };
};

/**
 * Searches for each code, both alone and as a report prints it.
 * @param {import("playwright-core").Page} page
 * @param {string} book
 */
const checkCodeSearch = async (page, book) => {
  await page.goto(`${pathToFileURL(path.join(book, "index.html"))}?search=vote`);
  const first = page.locator("#mdbook-searchresults a").first();
  await first.waitFor();
  const codes = codesAndRules();
  assert.ok(codes.length > 200, `only ${codes.length} codes`);
  const missed = [];
  for (const [, code, rule] of codes) {
    for (const query of [code, `error[${code}]`, `warning[${code}]:`]) {
      const { title, anchor } = await page.evaluate(firstResult, query);
      if (rule ? anchor !== `#${rule.toLowerCase().replace(".", "")}` : title !== code) missed.push(`${query} finds ${title}`);
    }
  }
  assert.equal(missed.length, 0, `${missed.length} of ${3 * codes.length} searches miss:\n${missed.slice(0, 30).join("\n")}`);

  await page.evaluate(firstResult, "error[second-vote]");
  await first.click();
  await page.waitForURL(/rules\.html/);
  await page.waitForFunction(() => {
    const advice = [...document.querySelectorAll("main p")].find((it) => it.textContent.startsWith("Clear the vote when"));
    const box = advice?.getBoundingClientRect();
    return box && box.top > 0 && box.bottom < innerHeight;
  });
};

module.exports = { checkCodeSearch };
