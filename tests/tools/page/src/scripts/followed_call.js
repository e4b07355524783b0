// The list of the calls that the lab finds notable, and the lines about the call that is followed.

// Returns the function that shows a call, or none, and marks the line of the chosen event.
const callPanelOf = (run, choose, follow) => {
  const [panel, select, title, lines] = ["calls", "notable", "call-title", "itinerary"].map((id) => document.getElementById(id));
  const notable = notableCallsOf(run);
  // The highlights of a run that passed are many, and the steps to a failure matter more than any call.
  if (run.header.verdict === "pass") document.getElementById("facts").before(panel);
  select.hidden = notable.length === 0;
  const { words = "" } = labOf(run).notableCalls ?? {};
  select.ariaLabel = `Calls ${words}`;
  select.title = `Follow a call ${words} (key c)`;
  select.append(new Option(`Follow a call ${words} (${notable.length})`, ""));
  for (const [label, calls] of grouped(notable, ({ lab }) => lab.heading)) {
    const options = Object.assign(html("optgroup"), { label });
    options.append(...calls.map((call) => new Option(`${momentOf(run, call.invoke.at, 3)} ${titleOf(run, call)}`, call.invoke.number)));
    select.append(options);
  }
  select.addEventListener("change", () => follow(clientCallsOf(run).get(Number(select.value))));
  document.getElementById("unfollow").addEventListener("click", () => follow(undefined));

  let shown;
  return (call, chosen) => {
    panel.hidden = !call && notable.length === 0;
    title.parentElement.hidden = !call;
    select.value = notable.includes(call) ? call.invoke.number : "";
    if (call !== shown) {
      shown = call;
      title.textContent = call ? titleOf(run, call) : "";
      lines.replaceChildren(...(call ? itineraryOf(run, call) : []).map(({ event, text, count, isOfLab }) => {
        const button = html("button", isOfLab ? "of-lab" : "");
        button.dataset.number = event.number;
        button.append(html("code", "", momentOf(run, event.at, 3)), html("span", "", count > 1 ? `${text} (${count}\u00a0times)` : text));
        button.addEventListener("click", () => choose.event(event.number));
        const item = html("li");
        item.append(button);
        return item;
      }));
      if (call) title.scrollIntoView({ block: "nearest" });
    }
    for (const button of lines.querySelectorAll("button")) button.classList.toggle("now", Number(button.dataset.number) === chosen.event);
  };
};
