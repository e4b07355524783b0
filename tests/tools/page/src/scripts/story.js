// The left side: what happened, in steps.

// Selects an element, copies its text, and says so on the button.
const copyText = async (element, text, button) => {
  getSelection().selectAllChildren(element);
  // A page that was opened from a file may not be allowed to copy.
  const done = await navigator.clipboard?.writeText(text).then(() => true, () => false);
  button.textContent = done ? "Copied" : "Selected";
  setTimeout(() => {
    button.textContent = "Copy";
  }, 1500);
};

const storyOf = (run, choose, code) => {
  const { header } = run;
  const { story } = header;
  const put = (id, text) => {
    document.getElementById(id).textContent = text;
  };
  document.body.classList.toggle("failed", header.verdict === "fail");
  document.body.classList.toggle("history", run.columns === 0);
  document.body.classList.toggle("no-raft", header.groups?.every((group) => !group.is_raft) ?? false);
  document.body.classList.toggle("grouped", run.hasNamedGroups);
  document.title = header.seed ? `${header.test} seed ${header.seed}` : header.test;
  put("verdict", { fail: "FAILED", pass: "PASSED" }[header.verdict] ?? "UNKNOWN");
  put("run-name", [header.test, header.seed && `seed\u00a0${header.seed}`, header.clock ? "" : `${momentOf(run, header.end_us, 1)}\u00a0s`].filter(Boolean).join(", "));
  put("headline", story.headline);
  document.getElementById("headline").classList.toggle("long", story.headline.length > 60);
  put("figures", [header.rpcs !== undefined && `${header.rpcs} ${header.rpcs === 1 ? "RPC" : "RPCs"}`, header.scheduler && `scheduler: ${header.scheduler}`].filter(Boolean).join(", "));
  const missing = [header.error, header.dropped > 0 && `${header.dropped} older events are missing`, header.whole_from_us && `Before ${momentOf(run, header.whole_from_us)} s, this long run shows only ${document.body.classList.contains("no-raft") ? "the lab's own events" : "elections"} and faults${run.hasNamedGroups ? " inside the groups" : ""}`, header.ends_at && `the file is unreadable starting at ${header.ends_at}`, code?.omission?.sentence];
  put("banner", missing.filter(Boolean).join("; "));
  // A line does not end within an option.
  document.getElementById("again").replaceChildren(...(header.rerun ?? "").split(/ (?=--)/).flatMap((part) => [html("span", "", part), " "]));
  // The states are on the right already, and two facts say what the first line does.
  const states = run.events.findLast((event) => event.kind === "violation")?.finding?.servers ?? [];
  const details = (header.message ?? "").split("\n").slice(story.facts?.length > 0 || run.columns === 0 ? 1 : 0).filter((line) => !states.includes(line) && !(story.hint && line.startsWith("guess: ")));
  put("details", story.lock_orders ? "" : [...details, ...story.beside ?? []].join("\n"));
  document.getElementById("open-report").hidden = !header.report;
  document.getElementById("open-report").addEventListener("click", () => document.getElementById("report").showModal());
  document.querySelector("#report pre").textContent = header.report ?? "";
  put("hint", story.hint ? `Guess: ${story.hint}` : "");
  // A test that has waited in vain marks no line, and an earlier warning may be all that names the mistake.
  document.getElementById("causes").replaceChildren(...(header.possible_causes ?? []).map((cause) => {
    const button = html("button");
    button.append(html("b", "", "Possible cause: "), cause);
    const warning = run.events.find((event) => event.kind === "warning" && cause.includes(`[${event.code}]`));
    if (warning) button.addEventListener("click", () => choose.event(warning.number));
    return button;
  }));
  if (story.rule) {
    const rule = document.getElementById("rule");
    rule.hidden = false;
    rule.children[0].textContent = `${header.rule ?? header.kind}:`;
    rule.children[1].textContent = story.rule;
  }
  const facts = (story.facts ?? []).map((fact) => {
    const button = html("button", "", fact.text);
    button.addEventListener("click", () => choose.event(fact.event));
    return button;
  });
  if (facts.length === 2) facts.splice(1, 0, html("b", "", story.relation === "same" ? "=" : "\u2260"));
  document.getElementById("facts").replaceChildren(...(story.lock_orders?.length > 1 ? [locksOf(story.lock_orders)] : facts));
  if (story.neighbour) {
    const button = document.getElementById("neighbour");
    button.hidden = false;
    button.lastChild.textContent = story.neighbour.text;
    button.addEventListener("click", () => choose.event(story.neighbour.event));
  }
  const buttons = story.steps.map((step, at) => {
    const button = html("button");
    const words = html("span", "", step.text);
    if (step.place && step.place !== story.steps[at - 1]?.place) words.append(html("code", "", step.place));
    button.append(html("b", "", `${at + 1}`), words);
    button.addEventListener("click", () => choose.step(at));
    return button;
  });
  document.getElementById("steps").replaceChildren(...buttons.map((button) => {
    const item = html("li");
    item.append(button);
    return item;
  }));
  document.querySelector(".buttons").hidden = buttons.length < 2;
  document.body.classList.toggle("ordered", run.events.some((event) => event.kind === "order" && event.calls));
  document.getElementById("back").addEventListener("click", () => choose.next(-1));
  document.getElementById("next").addEventListener("click", () => choose.next(1));
  document.getElementById("copy").addEventListener("click", ({ target }) => copyText(document.getElementById("again"), header.rerun, target));
  document.getElementById("legend-paused").hidden = !run.events.some((event) => event.kind === "pause");
  // The page of a failure opens at its headline.
  let shown = header.verdict === "pass" ? -1 : undefined;
  return (chosen) => {
    buttons.forEach((button, at) => {
      button.classList.toggle("now", at === chosen.step);
      // A story may have more lines than there is room for, and Tab should not have to visit them all.
      if (at === chosen.step && at !== (shown ?? at)) button.scrollIntoView({ block: "nearest" });
      button.tabIndex = at === Math.max(0, chosen.step) ? 0 : -1;
      button.ariaCurrent = at === chosen.step ? "step" : null;
    });
    if (buttons.includes(document.activeElement)) buttons[chosen.step]?.focus({ preventScroll: true });
    shown = chosen.step;
  };
};
