// The top of the page and its left side: what happened, in steps.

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

const storyOf = (run, choose) => {
  const { header } = run;
  const { story } = header;
  const put = (id, text) => document.getElementById(id).replaceChildren(...prose(text).filter(Boolean));
  document.body.classList.toggle("failed", header.verdict === "fail");
  document.body.classList.toggle("history", run.columns === 0);
  document.body.classList.toggle("no-raft", header.groups?.every((group) => !group.is_raft) ?? false);
  document.body.classList.toggle("grouped", run.hasNamedGroups);
  document.title = header.seed ? `${header.test} seed ${header.seed}` : header.test;
  put("verdict", { fail: "FAILED", pass: "PASSED" }[header.verdict] ?? "UNKNOWN");
  document.getElementById("run-name").textContent = [header.test, header.seed && `seed\u00a0${header.seed}`].filter(Boolean).join(", ");
  put("headline", story.headline);
  document.getElementById("headline").classList.toggle("long", story.headline.length > 60);
  const lacksViews = serverGroupsOf(run).some(({ is_raft }) => is_raft) && run.events.length > 0 && !hasViews(run);
  document.getElementById("banner").classList.toggle("error", Boolean(header.error || header.ends_at));
  const missing = [header.error, header.dropped > 0 && `${header.dropped} older events are missing`, header.whole_from_us && `Before ${momentOf(run, header.whole_from_us)} s, this long run shows only ${document.body.classList.contains("no-raft") ? "the lab's own events" : "elections"} and faults${run.hasNamedGroups ? " inside the groups" : ""}`, header.ends_at && `The file is unreadable starting at ${header.ends_at}`, lacksViews && "No server has published a view, so the page has no roles and no logs"];
  put("banner", missing.filter(Boolean).map((sentence) => sentence.replace(/\.?$/, ".")).join(" "));
  // A line does not end within an option.
  document.getElementById("again").replaceChildren(...(header.rerun ?? "").split(/ (?=--)/).flatMap((part) => [Object.assign(html("span"), { textContent: part }), " "]));
  // The states are above the diagram already, and with facts, the headline says what the first line does.
  const states = run.events.findLast((event) => event.kind === "violation")?.finding?.servers ?? [];
  const details = (header.message ?? "").split("\n").slice(story.facts?.length > 0 || run.columns === 0 ? 1 : 0).filter((line) => !states.includes(line) && !story.headline.includes(line.replace(/ at [\d.]+s\b/g, "")) && !(story.hint && line.startsWith("guess: ")));
  put("details", story.lock_orders ? "" : details.join("\n"));
  put("beside", story.lock_orders ? "" : (story.beside ?? []).join("\n"));
  document.getElementById("open-report").hidden = !header.report;
  document.getElementById("open-report").addEventListener("click", () => openDialog("report"));
  document.querySelector("#report pre").textContent = header.report ?? "";
  put("hint", story.hint ? `Guess: ${story.hint}` : "");
  // A test that has waited in vain marks no line, and an earlier warning may be all that names the mistake.
  document.getElementById("causes").replaceChildren(...(header.possible_causes ?? []).map((cause) => {
    const button = html("button");
    button.append(html("b", "", "Possible cause: "), ...prose(cause));
    const warning = run.events.find((event) => event.kind === "warning" && cause.includes(`[${event.code}]`));
    if (warning) button.addEventListener("click", () => choose.event(warning.number));
    return button;
  }));
  if (story.rule) {
    const rule = document.getElementById("rule");
    rule.hidden = false;
    rule.children[0].textContent = `${header.rule ?? header.kind}:`;
    rule.children[1].append(...prose(story.rule));
  }
  if (story.lock_orders?.length > 1) document.getElementById("facts").append(locksOf(story.lock_orders));
  if (story.neighbour) {
    const button = document.getElementById("neighbour");
    button.hidden = false;
    button.lastChild.append(...prose(story.neighbour.text));
    button.addEventListener("click", () => choose.event(story.neighbour.event));
  }
  const alike = grouped(story.steps, ({ text }) => text);
  const buttons = story.steps.map((step, at) => {
    const button = html("button");
    const words = html("span", "", step.text === story.headline ? "The test fails here" : step.text);
    // Lines with the same words differ by their times.
    const event = alike.get(step.text).length > 1 && run.eventOf(step.event);
    if (event) words.append(html("time", "values", ` at\u00a0${momentOf(run, event.at, 3)}`));
    if (step.place && step.place !== story.steps[at - 1]?.place) words.append(htmlWith("code", "place", ...breakable(step.place, /(?<=\/)/)));
    button.append(html("b", "", `${at + 1}`), words);
    button.addEventListener("click", () => choose.step(at));
    return button;
  });
  document.getElementById("steps").replaceChildren(...buttons.map((button) => {
    const item = html("li");
    item.append(button);
    return item;
  }));
  document.body.classList.toggle("ordered", run.events.some((event) => event.kind === "order" && event.calls));
  document.getElementById("open-help").addEventListener("click", () => openDialog("help"));
  document.getElementById("copy").addEventListener("click", ({ target }) => copyText(document.getElementById("again"), header.rerun, target));
  document.getElementById("legend-paused").hidden = !run.events.some((event) => event.kind === "pause");
  // A possible cause stays in view when the page opens.
  let shown = header.possible_causes?.length > 0 ? undefined : -1;
  return (chosen) => {
    buttons.forEach((button, at) => {
      button.classList.toggle("now", at === chosen.step);
      // A story may have more lines than there is room for, and Tab should not have to visit them all.
      if (at === chosen.step && at !== (shown ?? at)) {
        // The last line comes with the rule that it breaks.
        if (story.rule && at === buttons.length - 1) elementOf("rule").scrollIntoView({ block: "nearest" });
        button.scrollIntoView({ block: "nearest" });
      }
      button.tabIndex = at === Math.max(0, chosen.step) ? 0 : -1;
      button.ariaCurrent = at === chosen.step ? "step" : null;
    });
    if (buttons.includes(document.activeElement)) buttons[chosen.step]?.focus({ preventScroll: true });
    shown = chosen.step;
  };
};
