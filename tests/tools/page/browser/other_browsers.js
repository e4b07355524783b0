// @ts-check
// Uses three pages in Firefox, through WebDriver BiDi, or in WebKitGTK, through classic WebDriver. Playwright drives only
// its own builds of these browsers. The arguments are `firefox` or `webkit`, and the folder of the runs.
"use strict";
const assert = require("node:assert/strict");
const { spawn } = require("node:child_process");
const { once } = require("node:events");
const fs = require("node:fs");
const net = require("node:net");
const os = require("node:os");
const path = require("node:path");
const { setTimeout: sleep } = require("node:timers/promises");
const { pathToFileURL } = require("node:url");
const { writePage } = require("./write_page.js");

/**
 * @typedef {object} Driver
 * @property {string} version
 * @property {(url: string) => Promise<unknown>} open
 * @property {(expression: string) => Promise<string>} evaluate The expression must be a string.
 * @property {(actions: object[]) => Promise<unknown>} perform Both protocols have the same input actions.
 * @property {() => Promise<string>} screenshot A PNG file in base 64.
 * @property {() => Promise<unknown>} close
 */

const PATIENCE_MS = 300_000;
const scratch = fs.mkdtempSync(path.join(os.tmpdir(), "raftlab-browser-"));
/** @type {import("node:child_process").ChildProcess | undefined} */
let program;

/**
 * Repeats `attempt` until it does not throw.
 * @type {<T>(attempt: () => Promise<T>) => Promise<T>}
 */
const eventually = async (attempt) => {
  for (const deadline = Date.now() + PATIENCE_MS; ; await sleep(200)) {
    try {
      return await attempt();
    } catch (error) {
      if (Date.now() > deadline || program?.exitCode !== null) throw error;
    }
  }
};

/** @type {(command: string, options: string[]) => void} */
const startProgram = (command, options) => {
  program = spawn(command, options, { stdio: "ignore", env: { ...process.env, HOME: scratch } });
};

/** @type {() => Promise<Driver>} */
const firefox = async () => {
  startProgram("firefox-esr", ["--headless", "--no-remote", "--profile", scratch, "--remote-debugging-port=0", "about:blank"]);
  const { ws_port: port } = await eventually(async () => JSON.parse(fs.readFileSync(path.join(scratch, "WebDriverBiDiServer.json"), "utf8")));
  const socket = new WebSocket(`ws://127.0.0.1:${port}/session`);
  await once(socket, "open");
  let id = 0;
  /** @type {(method: string, params: object) => Promise<any>} */
  const call = async (method, params) => {
    id += 1;
    socket.send(JSON.stringify({ id, method, params }));
    const [{ data }] = await once(socket, "message", { signal: AbortSignal.timeout(PATIENCE_MS) });
    const { type, result } = JSON.parse(data);
    assert.ok(type === "success" && result.type !== "exception", data);
    return result;
  };
  const { capabilities } = await call("session.new", { capabilities: {} });
  const { context } = await call("browsingContext.create", { type: "tab" });
  await call("browsingContext.setViewport", { context, viewport: { width: 683, height: 768 } });
  return {
    version: `Firefox ${capabilities.browserVersion}`,
    open: (url) => call("browsingContext.navigate", { context, url, wait: "complete" }),
    evaluate: async (expression) => (await call("script.evaluate", { expression, target: { context }, awaitPromise: false })).result.value,
    perform: (actions) => call("input.performActions", { context, actions }),
    screenshot: async () => (await call("browsingContext.captureScreenshot", { context })).data,
    close: () => call("browser.close", {}),
  };
};

/** @type {() => Promise<Driver>} */
const webkit = async () => {
  const server = net.createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  const { port } = /** @type {net.AddressInfo} */ (server.address());
  await once(server.close(), "close");
  startProgram("WebKitWebDriver", ["--host=127.0.0.1", `--port=${port}`]);
  /** @type {(method: string, route: string, body?: object) => Promise<any>} */
  const call = async (method, route, body) => {
    const response = await fetch(`http://127.0.0.1:${port}${route}`, { method, body: JSON.stringify(body) });
    const { value } = await response.json();
    assert.ok(response.ok, JSON.stringify(value));
    return value;
  };
  await eventually(() => call("GET", "/status"));
  const { sessionId, capabilities } = await call("POST", "/session", { capabilities: {} });
  const session = `/session/${sessionId}`;
  return {
    version: `WebKitGTK ${capabilities.browserVersion}`,
    open: (url) => call("POST", `${session}/url`, { url }),
    evaluate: (expression) => call("POST", `${session}/execute/sync`, { script: `return ${expression}`, args: [] }),
    perform: (actions) => call("POST", `${session}/actions`, { actions }),
    screenshot: () => call("GET", `${session}/screenshot`),
    close: () => call("DELETE", session),
  };
};

/** @type {(driver: Driver, folder: string, name: string) => Promise<void>} */
const usePages = async (driver, folder, name) => {
  const element = (/** @type {string} */ selector) => `document.querySelector(${JSON.stringify(selector)})`;
  /** @type {(selector: string, words: RegExp) => Promise<void>} */
  const expect = async (selector, words) => {
    let shown = "";
    await eventually(async () => {
      shown = await driver.evaluate(`errors.join() || ${element(selector)}.textContent`);
      assert.ok(words.test(shown) || await driver.evaluate("errors.join()"), `${selector} shows: ${shown}`);
    });
    assert.equal(await driver.evaluate("errors.join()"), "");
  };
  /** @type {(file: string) => Promise<unknown>} */
  const open = (file) => {
    // Classic WebDriver cannot report errors, so a copy of the page collects its own.
    const collect = "<script>const errors = []; onerror = console.error = (error) => errors.push(`${error}`);</script>";
    const copy = path.join(scratch, path.basename(file));
    fs.writeFileSync(copy, fs.readFileSync(path.join(folder, file), "utf8").replace("<body>", () => `<body>${collect}`));
    return driver.open(pathToFileURL(copy).href);
  };
  /** @type {(selector: string) => Promise<unknown>} */
  const click = async (selector) => {
    const { x, y, width, height } = JSON.parse(await driver.evaluate(`JSON.stringify(${element(selector)}.getBoundingClientRect())`));
    const move = { type: "pointerMove", x: Math.round(x + width / 2), y: Math.round(y + height / 2) };
    return driver.perform([{ type: "pointer", id: "mouse", actions: [move, { type: "pointerDown", button: 0 }, { type: "pointerUp", button: 0 }] }]);
  };
  /** @type {(value: string) => Promise<unknown>} */
  const press = (value) => driver.perform([{ type: "key", id: "keys", actions: [{ type: "keyDown", value }, { type: "keyUp", value }] }]);

  const withCode = writePage(folder, { test: "basic_agree_2b", seed: 0, why: ["--call", "1"] });

  await open("red/version-2.html");
  await expect("#steps .now", /The test fails here/);
  await expect("#picture", /withdraws its vote/);
  await click("#inspector .of-causes li:nth-child(2) a");
  await expect("#inspector", /S0 receives AppendEntries from S2.*leader_commit.*arrives after/);
  await driver.evaluate("`${history.back()}`");
  await expect("#steps .now", /The test fails here/);

  await open("backup_2b.html");
  for (const key of "nnnn") await press(key);
  await expect("#steps .now", /^5/);
  await click("#logs .stretch");
  await expect("#inspector .of-entry", /^Entry \d+.*S4term \d+, committed, command \d+/);
  fs.writeFileSync(path.join(folder, `${name}.png`), await driver.screenshot(), "base64");
  for (const key of "vk") await press(key);
  await expect("#caption.now", /^6/);

  await open(withCode);
  await expect("#turn", /S\d: thread .* receives/);
  await click("[data-move=into]");
  await expect("#stack", /^Call stackwith_state/);
  await click("[data-move=next]");
  await click("[data-move=next]");
  await click("#values p > a");
  await expect("#inspector .of-value", / = .* at \w+\.rs:\d+/);
  await click("#source .now .number");
  await expect("#inspector .of-executions", /^Executions of/);
  fs.writeFileSync(path.join(folder, `${name}-code.png`), await driver.screenshot(), "base64");
};

(async () => {
  const [name, folder] = process.argv.slice(2);
  try {
    const driver = await (name === "webkit" ? webkit() : firefox());
    try {
      await usePages(driver, folder, name);
    } finally {
      await driver.close();
    }
    console.log(`${driver.version} shows the pages; see ${path.join(folder, `${name}.png`)}`);
  } finally {
    if (program?.kill()) await once(program, "exit");
    fs.rmSync(scratch, { recursive: true, force: true, maxRetries: 5 });
  }
})();
