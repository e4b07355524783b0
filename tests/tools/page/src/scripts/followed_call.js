// The list of the calls that the lab finds notable, and the name of the call that is followed.

// Returns the function that shows a call, or none.
const callPanelOf = (run, follow) => {
  const [panel, select, title] = ["calls", "notable", "call-title"].map((id) => document.getElementById(id));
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

  return (call) => {
    panel.hidden = !call && notable.length === 0;
    title.parentElement.hidden = !call;
    select.value = notable.includes(call) ? call.invoke.number : "";
    title.textContent = call ? titleOf(run, call) : "";
  };
};
