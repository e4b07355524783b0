// @ts-check
// Tests that the table in a class overview can be sorted by each of its columns.
"use strict";
const assert = require("node:assert/strict");

/** @typedef {import("playwright-core").Page} Page */

/**
 * Returns the cells of a column in the order in which they are displayed.
 * @param {Page} page
 * @param {number} column
 */
const displayed = (page, column) =>
  page.locator(`tbody td:nth-child(${column + 1})`).evaluateAll((cells) => {
    const placed = cells.map((cell) => ({ top: cell.getBoundingClientRect().top, text: cell.textContent }));
    return placed.sort((one, other) => one.top - other.top).map(({ text }) => text);
  });

/**
 * Sorts by each column in both directions with the mouse, and then by one column with the keyboard.
 * @param {Page} page
 * @param {string} file
 */
const checkSorting = async (page, file) => {
  for (const [column, heading] of (await page.locator("th").all()).entries()) {
    const isNumber = await heading.evaluate((cell) => cell.classList.contains("number"));
    /** @param {string} text */
    const keyOf = (text) => (isNumber ? Number(text.replace("-", "-1")) : text.replace(/ run$/, "").toLowerCase());
    const keys = async () => (await displayed(page, column)).map(keyOf);
    const ascending = (await keys()).sort((one, other) => Number(one > other) - Number(one < other));
    for (const expected of [ascending, ascending.toReversed(), ascending]) {
      await heading.click();
      assert.deepEqual(await keys(), expected, `${file}: column ${column}`);
    }
  }
  await page.getByRole("radio", { name: "Sort by total" }).first().focus();
  await page.keyboard.press("ArrowRight");
  const totals = (await displayed(page, (await page.locator("th").count()) - 3)).map(Number).filter(Number.isFinite);
  assert.deepEqual(totals, totals.toSorted((one, other) => other - one), file);
};

module.exports = { checkSorting };
