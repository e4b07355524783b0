// Takes the pictures of the handouts. `make pictures` has written the pages, and the event that each of them shows.
"use strict";
const fs = require("node:fs");
const path = require("node:path");
const { chromium } = require(path.resolve("target/browser/node_modules/playwright-core"));

const [pages, pictures] = process.argv.slice(2).map((folder) => path.resolve(folder));

(async () => {
  const browser = await chromium.launch({ executablePath: process.env.BROWSER, args: ["--no-sandbox", "--disable-lcd-text"] });
  try {
    const page = await browser.newPage({ viewport: { width: 1400, height: 700 }, colorScheme: "light" });
    for (const line of fs.readFileSync(path.join(pictures, "digests"), "utf8").trim().split("\n")) {
      const [name, event] = line.split(" ");
      await page.goto("about:blank");
      await page.goto(`file://${path.join(pages, `${name}.html`)}#event=${event}`);
      await page.waitForTimeout(200);
      await page.screenshot({ path: path.join(pictures, `${name}.png`) });
    }
  } finally {
    await browser.close();
  }
})();
