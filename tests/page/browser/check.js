// Opens pages of runs in a browser, and compares what they show with what Rust has written beside them.
"use strict";
const assert = require("node:assert/strict");
const fs = require("node:fs");
const path = require("node:path");
const { chromium } = require(path.resolve("target/browser/node_modules/playwright-core"));
const { drawn, uses } = require("./uses.js");

const folder = path.resolve(process.argv[2]);

// In the page: compares its states and messages with those that Rust has counted, and returns what differs. The states of
// a long run are too large to be handed over.
const differences = (expected) => {
  const same = (one, other) => one === other || (one !== null && other !== null && typeof one === "object" && typeof other === "object"
    && Object.keys(one).length === Object.keys(other).length && Object.keys(one).every((key) => same(one[key], other[key])));
  const run = readRun(window.given?.run ?? JSON.parse(document.getElementById("run").textContent));
  expected ??= window.given.expected;
  const stateAt = foldRun(run);
  const found = [];
  // Of a long run, only the end is whole.
  const { whole_from: first = 0 } = run.header;
  for (const { number, ...state } of expected.states.filter((one) => one.number >= first)) {
    const { lives, down, cut } = stateAt(run.events.findLastIndex((event) => event.number <= number));
    if (!same({ lives, down, cut: cut.size }, state)) found.push(`another state at event ${number}`);
  }
  const messages = messagesOf(run);
  const count = (name) => messages.flatMap((message) => message[name]).length;
  if (first === 0 && count("arrived") !== expected.arrived) found.push(`${count("arrived")} messages arrive, not ${expected.arrived}`);
  if (first === 0 && count("losses") !== expected.lost) found.push(`${count("losses")} messages are lost, not ${expected.lost}`);
  const drawn = drawnOf(run);
  const axis = axisOf(run, drawn, 0);
  const isUpwards = ({ sent, arrived }) => arrived.some((event) => event.at < sent.at || axis.heightOf(event) <= axis.heightOf(sent));
  if (drawn.messages.some(isUpwards)) found.push("a message arrives before it was sent");
  if (expected.states.length === 0) found.push("nothing to compare");
  return found;
};

// Opens a page and uses it. It may neither write to the console nor ask for anything.
const visit = async (page, file, use) => {
  const complaints = [];
  page.removeAllListeners();
  page.on("console", (message) => complaints.push(message.text()));
  page.on("pageerror", (error) => complaints.push(error.stack));
  page.on("request", (request) => request.url().startsWith("file:") || complaints.push(`asks for ${request.url()}`));
  await page.goto("about:blank");
  await page.setViewportSize({ width: 1440, height: 900 });
  await page.emulateMedia({ colorScheme: "light", media: "screen" });
  const address = `file://${path.join(folder, file)}`;
  await page.goto(address);
  assert.deepEqual(complaints, [], file);
  await use(page, file, address);
  assert.deepEqual(complaints, [], file);
};

// What holds for the page of every run.
const check = async (page, file, address) => {
  const expected = JSON.parse(fs.readFileSync(path.join(folder, file.replace(".html", ".json"))));
  assert.deepEqual(await page.evaluate(differences, expected), [], file);

  // Steps by key and by button, which the address names.
  const step = () => page.evaluate(() => [...document.querySelectorAll("#steps button")].findIndex((button) => button.classList.contains("now")));
  const steps = await page.locator("#steps button").count();
  assert.equal(await page.locator("#steps").innerText().then((text) => text.includes("undefined")), false, file);
  if (steps > 1) {
    await page.locator("#steps button").first().click();
    assert.equal(await step(), 0, file);
    await page.keyboard.press("n");
    assert.equal(await step(), 1, file);
    assert.match(page.url(), /#step=2$/);
    await page.locator("#back").click();
    assert.equal(await step(), 0, file);
    await page.goto("about:blank");
    await page.goto(`${address}#step=2`);
    assert.equal(await step(), 1, `${file}: the address names the step`);
  }

  // All events, by words.
  await page.keyboard.press("/");
  await page.locator("#filter").fill("id=markup");
  assert.match(await page.locator("#rows").innerText(), /<\/script><b id=markup>x/, file);
  assert.equal(await page.locator("#markup").count(), 0, `${file}: a text has become markup`);
  await page.locator("#filter").fill("leader term");
  const found = page.locator("#rows button");
  if (await found.count() > 0) {
    await found.first().click();
    assert.match(page.url(), /#(event|step)=\d+$/);
  } else await page.keyboard.press("Escape");
  await page.evaluate(() => dispatchEvent(new Event("beforeprint")));
  const printed = await page.evaluate(() => [document.querySelectorAll("#picture .mark, #picture .pin").length, drawnOf(readRun(JSON.parse(document.getElementById("run").textContent))).marks.length]);
  assert.ok(printed[0] >= printed[1], `${file}: ${printed} marks are printed`);
  const rightmost = await page.evaluate(() => Math.max(...[...document.querySelectorAll("#picture circle")].map((mark) => mark.cx.baseVal.value)));
  await page.emulateMedia({ media: "print" });
  const { width } = await page.locator("main").boundingBox();
  assert.ok(rightmost < width && width <= 718, `${file}: a column is beside a sheet of A4`);
  await page.emulateMedia({ media: "screen" });
  await page.evaluate(() => dispatchEvent(new Event("afterprint")));
  await page.locator("#scroll").evaluate((scroll) => scroll.scrollTo(0, scroll.scrollHeight));
  await page.emulateMedia({ colorScheme: "dark" });
  await page.setViewportSize({ width: 1024, height: 700 });
  await drawn(page);
  assert.ok(await page.locator("#picture path").count() > 0, `${file}: nothing is drawn`);
};

(async () => {
  const pages = fs.readdirSync(folder).filter((file) => file.endsWith(".html"));
  assert.ok(pages.length > 0, `no pages in ${folder}`);
  const generated = path.join(folder, "generated");
  const runs = fs.readdirSync(generated);
  const browser = await chromium.launch({ executablePath: process.env.BROWSER, args: ["--no-sandbox"] });
  try {
    const tab = await browser.newPage();
    for (const file of pages) await visit(tab, file, check);
    for (const [file, use] of uses) await visit(tab, file, use);
    // A page loads no other file: this is the test's own doing.
    const page = await browser.newPage({ bypassCSP: true });
    await page.goto(`file://${path.join(folder, pages[0])}`);
    for (const file of runs) {
      // The browser reads them itself: they are too large to be handed over.
      const script = await page.addScriptTag({ url: `file://${path.join(generated, file)}` });
      assert.deepEqual(await page.evaluate(differences), [], file);
      await script.evaluate((element) => element.remove());
    }
  } finally {
    await browser.close();
  }
  console.log(`${pages.length} pages show what they must, ${uses.length} uses work, and the states of ${runs.length} more runs are right`);
})();
