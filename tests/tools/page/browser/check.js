// Opens pages of runs and of classes in a browser, and compares what they show with what Rust has written beside them.
// The arguments are the folder of the classes and the folder of the runs. Without the second, only the classes are checked.
"use strict";
const assert = require("node:assert/strict");
const fs = require("node:fs");
const path = require("node:path");
const { chromium } = require(path.resolve("target/browser/node_modules/playwright-core"));
const { itPlays } = require("./player.js");
const { drawn } = require("./reader.js");
const { writePage } = require("./write_page.js");

const entriesOf = (folder) => (fs.statSync(folder, { throwIfNoEntry: false })?.isDirectory() ? fs.readdirSync(folder).sort().map((name) => path.resolve(folder, name)) : []);
// Each of these files exports `uses`: pairs of a page's path in the folder of the runs, and a function that uses the page.
// A passing run, given as `{ test, seed }`, may stand in place of the path. See `write_page.js`.
const filesOfLabs = ["tests/suites", "labs"].flatMap(entriesOf).filter((lab) => fs.statSync(lab).isDirectory())
  .flatMap((lab) => entriesOf(path.join(lab, "browser"))).filter((file) => file.endsWith(".js"));
const uses = ["./uses.js", "./groups.js", "./lab_hooks.js", "./player.js", "./inspector.js", "./small_window.js", "./code.js", "./stepping.js", "./following.js", "./truth.js", "./moments.js", ...filesOfLabs].flatMap((file) => {
  assert.ok(Array.isArray(require(file).uses), `${file} must export the list \`uses\``);
  return require(file).uses;
});

const [classes, folder] = process.argv.slice(2).map((argument) => path.resolve(argument));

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
    const whole = lives.map((life) => life && Object.fromEntries(Object.keys(state.lives.find(Boolean) ?? {}).map((key) => [key, key === "entries" ? entriesOf(life) : life[key]])));
    if (!same({ lives: whole, down, cut: cut.size }, state)) found.push(`another state at event ${number}`);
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
  const address = `file://${path.resolve(folder ?? "", file)}`;
  await page.goto(address);
  await drawn(page);
  assert.deepEqual(complaints, [], file);
  await use(page, file, address);
  assert.deepEqual(complaints, [], file);
};

// What holds for the page of every run.
const check = async (page, file, address) => {
  const expected = JSON.parse(fs.readFileSync(path.join(folder, file.replace(".html", ".json"))));
  assert.deepEqual(await page.evaluate(differences, expected), [], file);

  // Steps by click and by key, which the address names.
  const step = () => page.evaluate(() => [...document.querySelectorAll("#steps button")].findIndex((button) => button.classList.contains("now")));
  const steps = await page.locator("#steps button").count();
  assert.equal(await page.locator("#steps").innerText().then((text) => text.includes("undefined")), false, file);
  if (steps > 1) {
    await page.locator("#steps button").first().click();
    assert.equal(await step(), 0, file);
    await page.keyboard.press("n");
    assert.equal(await step(), 1, file);
    assert.match(page.url(), /#step=2$/);
    await page.keyboard.press("p");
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
  const found = page.locator("#rows .row");
  if (await found.count() > 0) {
    await found.first().click();
    assert.match(page.url(), /#(event|step)=\d+$/);
  } else await page.keyboard.press("Escape");
  // A browser prints right after this event. Between two calls, the frame of the last click could draw the screen again.
  const { printed, rightmost } = await page.evaluate(() => {
    dispatchEvent(new Event("beforeprint"));
    const { marks } = drawnOf(readRun(JSON.parse(document.getElementById("run").textContent)));
    return {
      printed: [document.querySelectorAll("#picture .mark, #picture .pin").length, marks.length],
      rightmost: Math.max(...[...document.querySelectorAll("#picture circle")].map((mark) => mark.cx.baseVal.value)),
    };
  });
  assert.ok(printed[0] >= printed[1], `${file}: ${printed} marks are printed`);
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

// What holds for the page of every class, by the grades.json beside it.
const checkClass = async (page, file) => {
  const { assignment, grades } = JSON.parse(fs.readFileSync(path.join(path.dirname(file), "grades.json")));
  const texts = (selector) => page.locator(selector).allTextContents();
  assert.equal(await page.locator("script, #markup").count(), 0, `${file}: a text has become markup`);
  assert.doesNotMatch(await page.locator("body").textContent(), /\u202e/, file);
  assert.equal(/secret seeds/.test(await page.locator("#seeds").innerText()), !assignment.public_seeds, file);

  // The table, and where its links lead.
  assert.deepEqual(await texts("tbody td:nth-last-child(3)"), grades.map(({ points }) => points?.toFixed(1) ?? "-"), file);
  const links = await page.locator("tbody a").evaluateAll((all) => all.map((link) => decodeURIComponent(link.pathname)));
  const targets = grades.flatMap((grade) => [grade.report, grade.page ?? []].flat());
  assert.deepEqual(links, targets.map((target) => path.join(path.dirname(file), target)), file);

  // The distributions: the numbers, and the heights of their bars.
  const closed = grades.filter(({ open }) => !open);
  const columns = [[assignment.of, closed], ...assignment.parts.map(({ of }, index) => [of, closed.map(({ parts }) => parts[index])])];
  if (assignment.parts.length === 1) columns.pop();
  assert.equal(await page.locator("figure").count(), closed.length > 0 ? columns.length : 0, file);
  for (const [index, [of, results]] of closed.length > 0 ? columns.entries() : []) {
    const figure = page.locator("figure").nth(index);
    const tenths = results.map(({ points }) => Math.round(points * 10)).sort((one, other) => one - other);
    const bins = Array.from({ length: 11 }, (_, bin) => tenths.filter((one) => Math.floor(one / of) === bin).length);
    assert.deepEqual((await figure.locator("li b").allTextContents()).map(Number), bins, file);
    const heights = await figure.locator("li i").evaluateAll((bars) => bars.map((bar) => bar.offsetHeight));
    const [highest, most] = [Math.max(...heights), Math.max(...bins)];
    assert.ok(highest > 50 && bins.every((count, bin) => Math.abs(heights[bin] - highest * count / most) < 4), `${file}: ${heights}`);
    const median = Math.round((tenths[tenths.length >> 1] + tenths[(tenths.length - 1) >> 1]) / 2) / 10;
    const mean = Math.round(tenths.reduce((sum, one) => sum + one) / tenths.length) / 10;
    assert.ok((await figure.textContent()).includes(`median ${median.toFixed(1)}, mean ${mean.toFixed(1)}`), file);
  }

  // The rankings, and the hand-ins that need attention.
  const ranking = (names) => [...new Set(names)].map((name) => names.filter((other) => other === name).length).sort((one, other) => other - one);
  const codes = grades.flatMap(({ mistakes }) => mistakes.map(({ code }) => code));
  const failed = grades.flatMap(({ parts }) => parts.flatMap(({ tests }) => tests.filter((test) => test.failed > 0).map(({ name }) => name)));
  assert.deepEqual((await texts("#mistakes .share b")).map(Number), ranking(codes), file);
  assert.deepEqual((await texts("#tests .share b")).map(Number), ranking(failed), file);
  assert.equal(await page.locator("#attention .row").count(), grades.filter(({ status, notes }) => status !== "graded" || notes.length > 0).length, file);
  assert.ok((await page.locator("#grades").boundingBox()).y < 3000, `${file}: the summary is too long`);
  if (codes.length > 0) {
    const first = page.locator("#mistakes article").first();
    const [, code] = (await first.innerText()).match(/cargo lab explain (\S+)/);
    assert.equal(await first.locator(".names a").first().isVisible(), false, file);
    await first.locator("summary").click();
    assert.equal(await first.locator(".names a:visible").count(), codes.filter((other) => other === code).length, file);
  }

  await require("../../audit/browser/class.js").checkSorting(page, file);

  const ground = () => page.evaluate(() => getComputedStyle(document.body).backgroundColor);
  const light = await ground();
  await page.emulateMedia({ colorScheme: "dark" });
  assert.notEqual(await ground(), light, file);
  for (const width of [1024, 400]) {
    await page.setViewportSize({ width, height: 700 });
    assert.ok(await page.evaluate(() => document.documentElement.scrollWidth <= innerWidth), `${file} is wider than ${width} pixels`);
  }
};

const checkClasses = async (browser) => {
  const names = fs.readdirSync(classes);
  assert.ok(names.length > 0, `no pages in ${classes}`);
  const tab = await browser.newPage();
  for (const name of names) await visit(tab, path.join(classes, name, "class.html"), checkClass);
  console.log(`the pages of ${names.length} classes show their grades`);
};

const checkRuns = async (browser) => {
  const pages = fs.readdirSync(folder).filter((file) => file.endsWith(".html"));
  assert.ok(pages.length > 0, `no pages in ${folder}`);
  const { ONLY: only = "" } = process.env;
  const generated = path.join(folder, "generated");
  const runs = fs.readdirSync(generated).filter((file) => `generated/${file}`.includes(only));
  const tab = await browser.newPage();
  // Each page also plays once. It does so after its first use, which saves loading it again.
  const played = new Set();
  let used = 0;
  const visitAndPlay = async (run, use) => {
    if (!`${run.test ?? run} ${use?.name}`.includes(only)) return;
    const file = typeof run === "string" ? run : writePage(folder, run);
    await visit(tab, file, async (...given) => {
      await use?.(...given);
      if (!played.has(file)) await itPlays(...given);
      played.add(file);
    });
    if (use) used += 1;
  };
  const others = fs.readdirSync(path.join(folder, "red")).filter((file) => file.endsWith(".html")).map((file) => `red/${file}`);
  for (const file of pages) await visitAndPlay(file, check);
  for (const [run, use] of uses) await visitAndPlay(run, use);
  for (const file of others) if (!played.has(file)) await visitAndPlay(file);
  // A page loads no other file: this is the test's own doing.
  const page = await browser.newPage({ bypassCSP: true });
  await page.goto(`file://${path.join(folder, pages[0])}`);
  for (const file of runs) {
    // The browser reads them itself: they are too large to be handed over.
    const script = await page.addScriptTag({ url: `file://${path.join(generated, file)}` });
    assert.deepEqual(await page.evaluate(differences), [], file);
    await script.evaluate((element) => element.remove());
  }
  assert.ok(played.size + runs.length > 0, `no check has ${only} in its name`);
  console.log(`${used} uses work, ${played.size} pages play, and the states of ${runs.length} more runs are right`);
};

// The pages of planted bugs, which only the tests in the scratch workspace write.
const checkPlanted = async (browser) => {
  const tab = await browser.newPage();
  const { planted } = require("./code.js");
  for (const [file, use] of planted) await visit(tab, file, use);
  console.log(`${planted.length} uses of the pages of planted bugs work`);
};

(async () => {
  const browser = await chromium.launch({ executablePath: process.env.BROWSER, args: ["--no-sandbox"] });
  try {
    if (process.env.PLANTED) return await checkPlanted(browser);
    if (!process.env.ONLY) await checkClasses(browser);
    if (folder !== undefined) await checkRuns(browser);
  } finally {
    await browser.close();
  }
})();
