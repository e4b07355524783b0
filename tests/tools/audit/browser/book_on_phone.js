// @ts-check
// Tests that a book can be read on a phone.
"use strict";
const assert = require("node:assert/strict");
const { pathToFileURL } = require("node:url");

const WIDTH = 400;

/**
 * In the page: describes what a reader cannot see on a screen of this width.
 * @param {number} width
 */
const layoutProblems = (width) => {
  const problems = [];
  if (innerWidth !== width) problems.push(`the page is ${innerWidth} pixels wide`);
  for (const cell of document.querySelectorAll("td")) {
    if (cell.getBoundingClientRect().right > width) problems.push(`a cell is off screen: ${cell.textContent}`);
  }
  for (const picture of document.querySelectorAll("img")) {
    if (!picture.closest("a")) problems.push(`a picture cannot be opened: ${picture.src}`);
  }
  return problems.slice(0, 1);
};

/**
 * @param {import("playwright-core").Browser} browser
 * @param {string[]} files The pages to open.
 */
const checkOnPhone = async (browser, files) => {
  const page = await browser.newPage({ offline: true, isMobile: true, viewport: { width: WIDTH, height: 800 } });
  const problems = [];
  for (const file of files) {
    await page.goto(pathToFileURL(file).href);
    problems.push(...(await page.evaluate(layoutProblems, WIDTH)).map((problem) => `${file}: ${problem}`));
  }
  await page.close();
  assert.deepEqual(problems, []);
};

module.exports = { checkOnPhone };
