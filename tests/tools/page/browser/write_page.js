// @ts-check
// Writes the page of a run of the reference solution.
"use strict";
const { execFileSync } = require("node:child_process");
const fs = require("node:fs");
const path = require("node:path");

/** @typedef {{ test: string, seed: number, why?: string[] }} PassingRun With `why`, the further options of `--lines`, its page has code. */

const written = new Set();

/**
 * Returns the path of the page in `folder`.
 * @type {(folder: string, run: PassingRun) => string}
 */
const writePage = (folder, { test, seed, why }) => {
  const file = `replayed/${[path.basename(test), seed, ...(why ? ["code", ...why] : [])].join("-")}.html`;
  if (written.has(file)) return file;
  fs.mkdirSync(path.join(folder, "replayed"), { recursive: true });
  const command = why ? ["why", test, "--lines", ...why] : ["replay", test];
  execFileSync("cargo", ["lab", ...command, "--seed", `${seed}`, "--html", path.join(folder, file)], { stdio: "pipe", encoding: "utf8" });
  written.add(file);
  return file;
};

module.exports = { writePage };
