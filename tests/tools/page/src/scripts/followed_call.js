// The list of the calls that meet a move, and the lines about the call that is followed.

// Returns the function that shows a call, or none, and marks the line of the chosen event.
const callPanelOf = (run, choose, follow) => {
  const [panel, select, title, lines] = ["calls", "crossing", "call-title", "itinerary"].map((id) => document.getElementById(id));
  const crossing = crossingCallsOf(run);
  // The highlights of a run that passed are many, and the steps to a failure matter more than any call.
  if (run.header.verdict === "pass") document.getElementById("facts").before(panel);
  select.hidden = crossing.length === 0;
  select.append(new Option(`Follow a call across a move (${crossing.length})`, ""));
  for (const [isDuring, calls] of grouped(crossing, (call) => call.isDuring)) {
    const options = Object.assign(html("optgroup"), { label: isDuring ? "while its shard moves" : "after its shard has moved" });
    options.append(...calls.map((call) => new Option(`${momentOf(run, call.invoke.at, 3)} ${titleOf(run, call)}, shard ${call.shard}`, call.invoke.number)));
    select.append(options);
  }
  select.addEventListener("change", () => follow(clientCallsOf(run).get(Number(select.value))));
  document.getElementById("unfollow").addEventListener("click", () => follow(undefined));

  let shown;
  return (call, chosen) => {
    panel.hidden = !call && crossing.length === 0;
    title.parentElement.hidden = !call;
    select.value = crossing.includes(call) ? call.invoke.number : "";
    if (call !== shown) {
      shown = call;
      title.textContent = call ? `${titleOf(run, call)}${call.shard === undefined ? "" : `, shard ${call.shard}`}` : "";
      lines.replaceChildren(...(call ? itineraryOf(run, call) : []).map(({ event, text, count, isOfMove }) => {
        const button = html("button", isOfMove ? "of-move" : "");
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
