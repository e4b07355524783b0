// @ts-check
// Tests the books that `make book` has built: their links, search, runs and layout, and that students see no solution.
"use strict";
const assert = require("node:assert/strict");
const { execFileSync } = require("node:child_process");
const fs = require("node:fs");
const path = require("node:path");
const { fileURLToPath, pathToFileURL } = require("node:url");
/** @type {typeof import("playwright-core")} */
const { chromium } = require(path.resolve("target/browser/node_modules/playwright-core"));
const { checkOnPhone } = require("./book_on_phone.js");
const { checkCodeSearch } = require("./book_search.js");

/** @typedef {import("playwright-core").Page} Page */
/** @typedef {{ text: string, links: string[], ids: string[] }} Contents */

/** A shorter line of code may be the same by chance. */
const LETTERS_MIN = 40;

/** @param {string} file */
const read = (file) => fs.readFileSync(file, "utf8");
/** @param {string} text */
const lettersOf = (text) => text.replace(/[^a-zA-Z0-9]/g, "");

/**
 * Reads each file of a book. The browser parses the HTML, and the text of a page includes its scripts.
 * @param {Page} page
 * @param {string} book
 */
const contentsOf = async (page, book) => {
  /** @type {Map<string, Contents>} */
  const contents = new Map();
  const files = fs.readdirSync(book, { recursive: true, encoding: "utf8" }).map((name) => path.join(book, name));
  /** @param {string} html */
  const parse = (html) => {
    const parsed = new DOMParser().parseFromString(html, "text/html");
    /** @param {string} name */
    const values = (name) => [...parsed.querySelectorAll(`[${name}]:not(base)`)].map((it) => it.getAttribute(name) ?? "");
    return { text: parsed.documentElement.textContent ?? "", links: [...values("href"), ...values("src")], ids: values("id") };
  };
  for (const file of files.filter((file) => fs.statSync(file).isFile())) {
    contents.set(file, file.endsWith(".html") ? await page.evaluate(parse, read(file)) : { text: read(file), links: [], ids: [] });
  }
  return contents;
};

/** @param {Map<string, Contents>} contents */
const deadLinks = (contents) =>
  [...contents].flatMap(([file, { links }]) => {
    const dead = links.filter((link) => {
      const address = new URL(link, pathToFileURL(file));
      if (address.protocol !== "file:") return false;
      const target = contents.get(fileURLToPath(address));
      const anchor = decodeURIComponent(address.hash.slice(1));
      return !target || (anchor !== "" && !anchor.startsWith("event=") && !target.ids.includes(anchor));
    });
    return dead.map((link) => `${file}: ${link}`);
  });

/**
 * Returns the modules that a source page declares but does not link to.
 * @param {Map<string, Contents>} contents
 */
const unlinkedModules = (contents) =>
  [...contents].filter(([file]) => file.endsWith(".rs.html")).flatMap(([file, { text, links }]) => {
    const modules = [...text.matchAll(/^(?:#\[path.*\n)?(?:pub\S* )?mod (\w+);$/gm)].filter(([line]) => !line.startsWith("#"));
    const unlinked = modules.filter(([, name]) => !links.some((link) => new RegExp(`\\b${name}(/mod)?\\.rs\\.html$`).test(link)));
    return unlinked.map(([, name]) => `${file}: ${name}`);
  });

/** Returns the Rust files of the solutions, and the other Rust files that students may see. */
const sourceFiles = () => {
  const files = execFileSync("git", ["ls-files", "*.rs"], { encoding: "utf8" }).trim().split("\n");
  const crates = files.filter((file) => file.endsWith("/skeleton/src/lib.rs")).map((file) => file.split("/skeleton/")[0]);
  const folders = [...crates, "kvraft/replica", "kvraft/versioned"].map((crate) => `${crate}/src/`);
  /** @param {string} file */
  const isSolution = (file) => file.includes("/solutions/") || folders.some((folder) => file.startsWith(folder));
  const others = files.filter((file) => !isSolution(file) && !file.startsWith("tests/tools/audit/"));
  return { solutions: files.filter(isSolution), others };
};

/** Returns the statements that only a solution has, by their first letters. A signature is interface, and no secret. */
const solutionLines = () => {
  const { solutions, others } = sourceFiles();
  const lines = solutions.flatMap((file) => read(file).split("\n"));
  const code = lines.map((line) => line.split("//")[0].trim()).filter((line) => !/^(pub\b|fn |impl\b|use |#\[)/.test(line));
  const long = code.filter((line) => lettersOf(line).length >= LETTERS_MIN);
  const secrets = new Map(long.map((line) => [lettersOf(line).slice(0, LETTERS_MIN), line]));
  for (const shared of others.flatMap((file) => occurring(secrets, read(file)))) secrets.delete(shared);
  return secrets;
};

/**
 * Returns the keys of `secrets` that occur in `text`, whatever its markup and line breaks.
 * @param {Map<string, string>} secrets
 * @param {string} text
 */
const occurring = (secrets, text) => {
  const letters = lettersOf(text);
  const found = [];
  for (let at = 0; at + LETTERS_MIN <= letters.length; at++) {
    const key = letters.slice(at, at + LETTERS_MIN);
    if (secrets.has(key)) found.push(key);
  }
  return found;
};

/**
 * Returns the rows of listings, such as `log.rs:12 | code`, that quote a solution's file of that name, however briefly.
 * @param {Map<string, Contents>} contents
 */
const listedSolutionLines = (contents) => {
  const { solutions } = sourceFiles();
  const rows = [...contents.values()].flatMap(({ text }) => [...text.matchAll(/(\w+\.rs):\d+ {2}[ |]*(.+?)(?: +\/\/.*)?$/gm)]);
  const quotes = rows.filter(([, name, code]) =>
    solutions.some((file) => path.basename(file) === name && read(file).split("\n").some((line) => line.trim() === code)));
  return quotes.map(([row]) => row);
};

/**
 * Searches the book as a reader does, follows a result, and opens the runs of that page.
 * @param {Page} page
 * @param {string} book
 */
const searchAndOpenRuns = async (page, book) => {
  await page.goto(pathToFileURL(path.join(book, "index.html")).href);
  await page.keyboard.press("s");
  await page.getByPlaceholder("Search this book").pressSequentially("split vote");
  await page.locator('#mdbook-searchresults a[href*="study.html"]').first().click();
  await page.waitForURL(/study\.html/);
  const links = page.getByRole("link", { name: "Open this run" });
  const runs = await links.evaluateAll((all) => all.map((link) => /** @type {HTMLAnchorElement} */ (link).href));
  assert.equal(new Set(runs).size, 5);
  for (const run of runs) {
    await page.goto(run);
    await page.locator("#states b", { hasText: "S0" }).waitFor();
  }
};

(async () => {
  const browser = await chromium.launch({ executablePath: process.env.BROWSER });
  try {
    const page = await browser.newPage({ offline: true });
    page.setDefaultTimeout(120_000);
    /** @type {string[]} */
    const errors = [];
    page.on("pageerror", (error) => errors.push(error.message));
    page.on("request", (request) => request.url().startsWith("http") && errors.push(request.url()));
    const secrets = solutionLines();
    for (const edition of ["students", "instructors"]) {
      const book = path.resolve("target/book", edition);
      await page.goto("about:blank");
      const contents = await contentsOf(page, book);
      assert.deepEqual(deadLinks(contents), []);
      // Some tools for instructors declare modules whose files are generated or renamed.
      if (edition === "students") assert.deepEqual(unlinkedModules(contents), []);
      const shown = [...contents].flatMap(([file, { text }]) => occurring(secrets, text).map((key) => `${file}: ${secrets.get(key)}`));
      if (edition === "students") assert.deepEqual(shown, [], `the students' edition has lines of a solution:\n${shown.join("\n")}`);
      else assert.ok(shown.length > 50, "the same search finds the solution where it is");
      assert.equal(listedSolutionLines(contents).length > 0, edition === "instructors", listedSolutionLines(contents).join("\n"));
      await searchAndOpenRuns(page, book);
      await checkCodeSearch(page, book);
      // All source pages have the same layout, so one of them stands for the rest.
      const chapters = [...contents].filter(([, { ids }]) => ids.includes("mdbook-content")).map(([file]) => file);
      await checkOnPhone(browser, [...chapters, path.join(book, "tests/suites/raft/checks/src/lib.rs.html")]);
      assert.deepEqual(errors, []);
      console.log(`${edition}: ${contents.size} files, with ${shown.length} of ${secrets.size} lines of solutions`);
    }
  } finally {
    await browser.close();
  }
})();
