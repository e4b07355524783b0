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
const texts = async (page, selector) => {
  await drawn(page);
  return page.locator(selector).allTextContents();
};
const band = (page, name) => page.locator("#bands button", { hasText: name });
const openParties = (page) => texts(page, '#bands [aria-expanded="true"]');
const names = (page) => texts(page, "#states > div:not(.time) > b");
const click = async (page, selector, hasText) => {
  await page.locator(selector, { hasText }).first().click();
  await drawn(page);
};
const eventsOfKind = (page, kind) => page.evaluate((wanted) => readRun(JSON.parse(document.getElementById("run").textContent)).events.filter((event) => event.kind === wanted), kind);
const goTo = async (page, address, view) => {
  await page.goto(`${address}#${view}`);
  await drawn(page);
};

module.exports = { band, click, count, drawn, eventsOfKind, goTo, names, openParties, press, text, texts };
