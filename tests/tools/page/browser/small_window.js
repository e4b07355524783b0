// @ts-check
// Uses the page in half of a laptop's screen, in both color schemes, and with the keyboard alone.
"use strict";
const assert = require("node:assert/strict");
const { drawn, goTo, press, text } = require("./reader.js");

/**
 * @typedef {import("playwright-core").Page} Page
 * @typedef {(page: Page, file: string, address: string) => Promise<void>} Use
 */

const HALF_SCREEN = { width: 683, height: 768 };

/** In the page: returns what is cut off, has no room, or covers another text. */
const flawsOfLayout = () => {
  /** @type {(selector: string) => HTMLElement[]} */
  const visible = (selector) => /** @type {HTMLElement[]} */ ([...document.querySelectorAll(selector)]).filter((element) => element.checkVisibility({ visibilityProperty: true }));
  const nameOf = (/** @type {Element} */ element) => `${element.id || element.getAttribute("class")} "${element.textContent?.slice(0, 40)}"`;
  const flaws = [];
  for (const element of visible("#story, #inspector, #logs, #scroll, #stage, #roster, #top > *, #editor, #editor button:not(#tabs *), #code-search, #stack, #values, footer > *, #controls > *, dialog, dialog form > *")) {
    const { left, right, top, bottom } = element.getBoundingClientRect();
    if (left < 0 || top < 0 || right > innerWidth + 0.5 || bottom > innerHeight + 0.5) flaws.push(`outside the window: ${nameOf(element)}`);
  }
  for (const element of visible("body:not(.traced) #story, #inspector, #scroll, #stage, #source")) {
    if (element.clientWidth < 270 || element.clientHeight < 150) flaws.push(`too small: ${element.id}`);
  }
  // Only the diagram and preformatted text may scroll sideways.
  for (const element of visible("#story, #inspector, #stack, #values, #roster, #rows, #rows .row, #states > div:not(.chart), #states .values:not([title])")) {
    if (element.scrollWidth > element.clientWidth + 1) flaws.push(`cut off: ${nameOf(element)}`);
  }
  for (const element of visible("#states > div:not(.chart)")) {
    if (element.scrollHeight > element.clientHeight + 1) flaws.push(`cut off below: ${nameOf(element)}`);
  }
  for (const selector of ["#picture text:not(.pin-number)", "#logs text"]) {
    const boxes = visible(selector).filter(({ textContent }) => textContent).map((element) => ({ element, box: element.getBoundingClientRect() }));
    boxes.forEach(({ element, box }, at) => {
      /** @type {(other: { box: DOMRect }) => boolean} */
      const overlaps = ({ box: other }) => Math.min(box.right, other.right) - Math.max(box.left, other.left) > 1
        && Math.min(box.bottom, other.bottom) - Math.max(box.top, other.top) > 4;
      const other = boxes.slice(0, at).find(overlaps);
      if (other) flaws.push(`${nameOf(element)} overlaps ${nameOf(other.element)}`);
      if (box.right > Number(element.closest("svg")?.getBoundingClientRect().right) + 1) flaws.push(`cut off: ${nameOf(element)}`);
    });
  }
  const overlap = (/** @type {DOMRect} */ one, /** @type {DOMRect} */ other) => one.left < other.right - 1 && other.left < one.right - 1
    && one.top < other.bottom - 3 && other.top < one.bottom - 3;
  const bars = visible("#picture rect:is([width='18'], [width='14']):not(.of-chart *)").map((bar) => bar.getBoundingClientRect());
  for (const label of visible("#picture text:not(.pin-number, .plate + *, .backdrop + g *)")) {
    if (bars.some((bar) => overlap(label.getBoundingClientRect(), bar))) flaws.push(`a bar shows through ${nameOf(label)}`);
  }
  const values = visible("#values > :is(p, details)").map((value) => (value.querySelector("summary") ?? value).textContent?.replace(/ line \d+$/, ""));
  flaws.push(...values.filter((value, at) => values.indexOf(value) < at).map((value) => `listed twice: ${value}`));
  return flaws;
};

/** @type {Use} */
const nothingIsCutOff = async (page, file) => {
  /** @type {(what: string) => Promise<void>} */
  const check = async (what) => {
    await drawn(page);
    assert.deepEqual(await page.evaluate(flawsOfLayout), [], `${file}: ${what}, at ${page.url().split("#")[1]}`);
  };
  for (const size of [{ width: 1440, height: 790 }, { width: 1024, height: 700 }, HALF_SCREEN]) {
    await page.setViewportSize(size);
    await check(`${size.width} pixels`);
  }
  for (const colorScheme of /** @type {const} */ (["light", "dark"])) {
    await page.emulateMedia({ colorScheme });
    for (const key of ["n", "n", "ArrowRight", "v", "v", "/", "Escape", "i", "Escape", "?", "Escape"]) {
      await page.keyboard.press(key);
      await check(`${colorScheme}, after ${key}`);
    }
  }
};

/** @type {Use} */
const theRuleAndAllLogsAreInView = async (page, file, address) => {
  await page.setViewportSize(HALF_SCREEN);
  await page.goto("about:blank");
  await goTo(page, address, "");
  const [rule, story] = await Promise.all(["#rule", "#story"].map((it) => page.locator(it).boundingBox()));
  assert.ok(rule && story && rule.y + rule.height <= story.y + story.height + 1, `${file}: the rule needs scrolling`);
  assert.equal(await page.locator("#log-rows").evaluate((rows) => rows.scrollHeight - rows.clientHeight), 0, `${file}: a log needs scrolling`);
};

/** In the page: notes the element that has the focus, and returns a flaw if the reader cannot see it. */
const noteFocus = () => {
  const focused = /** @type {HTMLElement} */ (document.activeElement);
  const isKnown = focused.hasAttribute("data-visited");
  focused.toggleAttribute("data-visited", true);
  const [{ left, right, top, bottom }] = focused.getClientRects();
  const isSeen = [0.1, 0.5, 0.9].some((share) => focused.contains(document.elementFromPoint((left + right) / 2, top + (bottom - top) * share)));
  const hasRing = focused === document.body || getComputedStyle(focused).outlineStyle !== "none";
  return { isKnown, flaw: isSeen && hasRing ? undefined : focused.outerHTML.slice(0, 100) };
};

/** @type {Use} */
const tabReachesEveryControl = async (page, file, address) => {
  await page.setViewportSize(HALF_SCREEN);
  for (const view of ["entry=1", "play"]) {
    await page.goto("about:blank");
    await goTo(page, address, view);
    for (let isKnown = false; !isKnown;) {
      await page.keyboard.press("Tab");
      const focus = await page.evaluate(noteFocus);
      assert.equal(focus.flaw, undefined, `${file}: the focus is not visible`);
      isKnown = focus.isKnown;
    }
    // The keys n and p move among the lines of the story, of which Tab visits one. The values in the source are in a pane too.
    const missed = await page.locator(":is(a, button, input, select, summary):not([data-visited], #steps *, #source *):visible").evaluateAll((all) => all.map(({ outerHTML }) => outerHTML));
    assert.deepEqual(missed, [], file);
  }
};

const hashOf = (/** @type {Page} */ page) => page.evaluate(() => location.hash);

/** @type {(page: Page, selector: string) => Promise<void>} */
const tabTo = async (page, selector) => {
  for (let presses = 0; await page.locator(`${selector}:focus`).count() === 0; presses += 1) {
    assert.ok(presses < 60, `Tab does not reach ${selector}`);
    await page.keyboard.press("Tab");
  }
};

/** @type {(page: Page, selector: string, key: string) => Promise<void>} */
const scrollsWith = async (page, selector, key) => {
  const address = await hashOf(page);
  await page.keyboard.press(key);
  await page.waitForFunction((panel) => {
    const { scrollTop, scrollLeft } = /** @type {Element} */ (document.querySelector(panel));
    return scrollTop + scrollLeft > 0;
  }, selector);
  assert.equal(await hashOf(page), address, "scrolling selects nothing");
};

/** @type {Use} */
const theKeyboardScrollsAndSelects = async (page) => {
  await page.setViewportSize({ ...HALF_SCREEN, height: 360 });
  await drawn(page);
  await tabTo(page, "#story");
  await page.locator("#story").evaluate((story) => story.scrollTo(0, 0));
  await scrollsWith(page, "#story", "PageDown");
  await page.setViewportSize(HALF_SCREEN);
  await drawn(page);
  await tabTo(page, "#open-report");
  await press(page, "Enter");
  await scrollsWith(page, "#report pre", "ArrowRight");
  await press(page, "Escape");

  await press(page, "/");
  await tabTo(page, "#rows .row");
  for (const key of ["Home", "ArrowDown", "PageDown", "ArrowUp"]) await press(page, key);
  const time = await text(page, "#rows .row:focus time");
  const words = await page.locator("#rows .row:focus span").evaluate((span) => span.firstChild?.textContent);
  assert.equal(await text(page, "#rows .row >> nth=20"), await text(page, "#rows .row:focus"));
  await press(page, "Enter");
  assert.ok((await text(page, "#inspector .of-heading .values")).startsWith(time), `${time} ${words}`);

  await press(page, "ArrowRight");
  await press(page, "d");
  await scrollsWith(page, "#inspector", "End");
  const selected = await hashOf(page);
  await tabTo(page, "#inspector a:not([aria-current])");
  await press(page, "Enter");
  assert.notEqual(await hashOf(page), selected);
  assert.equal(await page.locator("#inspector:focus").count(), 1, "the focus stays in the inspector");
  await press(page, "Escape");
  assert.equal(await page.locator("#scroll:focus").count(), 1);
};

/** @type {[string, Use][]} */
const uses = [
  ["red/smaller.html", nothingIsCutOff],
  ["many_elections_2a.html", nothingIsCutOff],
  ["unreliable_one_key_3a.html", nothingIsCutOff],
  ["snapshot_install_unreliable_2d.html", nothingIsCutOff],
  ["red/moments-figure8_unreliable_2c.html", nothingIsCutOff],
  ["red/lost_disk_2c.html", nothingIsCutOff],
  ["red/smaller.html", theRuleAndAllLogsAreInView],
  ["red/lost_disk_2c.html", theRuleAndAllLogsAreInView],
  ["red/smaller.html", tabReachesEveryControl],
  ["backup_2b.html", tabReachesEveryControl],
  ["red/smaller.html", theKeyboardScrollsAndSelects],
];

module.exports = { HALF_SCREEN, flawsOfLayout, nothingIsCutOff, tabReachesEveryControl, tabTo, uses };
