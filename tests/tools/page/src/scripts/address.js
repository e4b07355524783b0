// The view in the address, behind `#`: the chosen step or event, the chosen row of code and log entry, and each unusual
// setting. Each jump is a new entry in the browser's history, and so is each series of steps. The address also has what
// is followed, and the open parties of a run with named groups. The player adds its settings, and `after`: how far it is on the way
// from the chosen event to the next.

const ZOOMS = [1, 2, 4];
const SWITCHES = ["notes", "heartbeats", "wide", "chart", "play", "diagram"];

// A history has no servers, and a file that cannot be read has no events.
const canPlay = (run) => run.columns > 0 && run.events.length > 0;

const entryIndexOf = (text) => (/^[1-9]\d{0,14}$/.test(text) ? Number(text) : undefined);

const readAddress = (run, address) => {
  const given = new URLSearchParams(new URL(address).hash.slice(1));
  const number = (name) => Number(given.get(name));
  const view = { zoom: ZOOMS.includes(number("zoom")) ? number("zoom") : 1 };
  for (const name of SWITCHES) view[name] = given.has(name);
  view.play &&= canPlay(run);
  const playback = { speed: SPEEDS.includes(number("speed")) ? number("speed") : 1, nonstop: given.has("nonstop") };
  const after = given.has("after") && number("after") >= 0 && number("after") < 1 ? number("after") : undefined;
  if (run.hasNamedGroups) {
    // At first, the group of the finding is open.
    const open = given.has("open") ? given.getAll("open") : [run.header.group];
    view.open = partiesOf(run).filter(({ name, canClose }) => canClose && open.includes(name)).map(({ name }) => name);
  }
  view.follow = followablesOf(run).has(number("follow")) ? number("follow") : undefined;
  view.find = given.get("find") ?? undefined;
  const pair = (name) => (/^\d+\.\d+$/.test(given.get(name)) ? given.get(name) : undefined);
  const parts = { entry: entryIndexOf(given.get("entry")), group: given.get("group") ?? undefined, value: pair("value"), runs: pair("runs") };
  const row = /^\d+$/.test(given.get("row")) ? number("row") : undefined;
  const named = ["row", "step", "event", "follow"].find((name) => given.has(name));
  const message = run.eventOf(number("message"))?.number;
  return { step: number("step") - 1, event: number("event"), row, after, message, parts, view, playback, namesOpen: given.has("open"), named: named && `${named}=${given.get(named)}` };
};

// WebKit throws after 100 changes of the address in 10 seconds. The latest address is then retried until it is accepted.
const ADDRESS_RETRY_MS = 1000;
let addressRetry;
const setAddress = (address, isNew) => {
  clearTimeout(addressRetry);
  try {
    history[isNew ? "pushState" : "replaceState"](null, "", address);
  } catch {
    addressRetry = setTimeout(() => setAddress(address, isNew), ADDRESS_RETRY_MS);
  }
};

// The part of the address that names the selection.
const selectionAddress = (chosen) => {
  const parts = ["row", "value", "runs", "entry", "group", "message"].filter((name) => chosen[name] !== undefined);
  return [chosen.step >= 0 ? `step=${chosen.step + 1}` : `event=${chosen.event}`, ...parts.map((name) => `${name}=${encodeURIComponent(chosen[name])}`)].join("&");
};

const addressOf = (chosen, view, { speed, nonstop }) => {
  const parts = [selectionAddress(chosen), view.zoom > 1 && `zoom=${view.zoom}`, ...SWITCHES.filter((name) => view[name])];
  parts.push(chosen.after !== undefined && `after=${chosen.after}`, speed !== 1 && `speed=${speed}`, nonstop && "nonstop");
  if (view.open) parts.push(...(view.open.length > 0 ? view.open : [""]).map((name) => `open=${encodeURIComponent(name)}`));
  parts.push(view.follow && `follow=${view.follow}`, view.find && `find=${encodeURIComponent(view.find)}`);
  return `#${parts.filter(Boolean).join("&")}`;
};

// `how` is "jump", "step", or "stay" if the selection has not come from the reader.
let written = {};
const writeAddress = (chosen, view, playback, how) => {
  const selection = `${selectionAddress(chosen)} ${view.follow} ${view.find}`;
  const isOther = selection !== written.selection;
  setAddress(addressOf(chosen, view, playback), isOther && (how === "jump" || (how === "step" && written.how !== "step")));
  if (isOther || how === "stay") written = { selection, how };
};
