// @ts-check
// Takes the README's picture. The arguments are a page with code, and the file for its picture.
"use strict";
const path = require("node:path");
const { pathToFileURL } = require("node:url");
const { drawn } = require("./reader.js");

/** @type {typeof import("playwright-core")} */
const { chromium } = require(path.resolve("target/browser/node_modules/playwright-core"));

(async () => {
  const [file, picture] = process.argv.slice(2);
  const browser = await chromium.launch({ executablePath: process.env.BROWSER, args: ["--no-sandbox", "--disable-lcd-text"] });
  try {
    const page = await browser.newPage({ viewport: { width: 1400, height: 740 }, colorScheme: "light" });
    await page.goto(pathToFileURL(file).href);
    await drawn(page);
    await page.screenshot({ path: picture });
  } finally {
    await browser.close();
  }
})();
