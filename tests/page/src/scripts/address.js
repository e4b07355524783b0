// The view in the address, behind `#`: the chosen step or event, and each setting that is not the usual one.

const ZOOMS = [1, 2, 4];
const SWITCHES = ["notes", "heartbeats", "wide"];

const readAddress = () => {
  const given = new URLSearchParams(location.hash.slice(1));
  const number = (name) => Number(given.get(name));
  const view = { zoom: ZOOMS.includes(number("zoom")) ? number("zoom") : 1 };
  for (const name of SWITCHES) view[name] = given.has(name);
  return { step: number("step") - 1, event: number("event"), view };
};

const writeAddress = ({ step, event }, view) => {
  const parts = [step >= 0 ? `step=${step + 1}` : `event=${event}`, view.zoom > 1 && `zoom=${view.zoom}`, ...SWITCHES.filter((name) => view[name])];
  history.replaceState(null, "", `#${parts.filter(Boolean).join("&")}`);
};
