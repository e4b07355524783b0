// How the tests read a page, and press its keys.
"use strict";

const drawn = (page) => page.evaluate(() => new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(done))));
const text = (page, selector) => page.locator(selector).textContent();
const count = async (page, selector) => {
  await drawn(page);
  return page.locator(selector).count();
};
const press = async (page, key) => {
  await page.keyboard.press(key);
  await drawn(page);
};

module.exports = { count, drawn, press, text };
