// "What if?": the scenario file that repeats the run, and drops, delays or duplicates one of its messages.

// The moment at which a message leaves, in the words of a scenario file. Undefined if no file can name the message.
const momentOfMessage = (run, { from, to, method, leg, nth }) => {
  const [sender, receiver] = [from, to].map((node) => nameOf(run, node));
  if (nth === undefined || ![sender, receiver].every((name) => /^[SC]\d+$/.test(name)) || /[\s:,#]/.test(method)) return undefined;
  const isPlain = /^[A-Z]/.test(method) && !/^(request|entries|heartbeat|another)$/i.test(method);
  const call = `${isPlain ? method : `"${method}"`} number ${nth}`;
  return leg === "request" ? `${sender} sends ${call} to ${receiver}` : `${sender} replies to ${call} from ${receiver}`;
};

// What the dialog says about a message: a text, and the lines to copy if there are any.
const offerOf = (run, message, fate) => {
  const { before, after, whole } = run.header.what_if ?? {};
  if (run.header.groups?.every((group) => !group.is_raft)) return { help: "Scenario files work only for Raft runs." };
  if (whole) return { help: "This run was shrunk, so its seed alone produces different messages. Open the original run and choose a message there:", lines: whole };
  if (before === undefined) return { help: "This recording has no message numbers. Record the run again with `cargo lab replay`." };
  if (!message) return { help: "First choose a message: click on its arrow, or press the right arrow key." };
  if (message.arrived.length === 0 && message.losses.length > 0) return { help: "This message is already lost. Choose a message that arrives." };
  const moment = momentOfMessage(run, message.sent);
  if (!moment) return { help: "A scenario file cannot refer to this message. Choose another message." };
  const flag = / --(strict|harm)\S*$/.exec(run.header.rerun)?.[0] ?? "";
  return {
    help: `Save these lines as what-if.scenario and run \`cargo lab replay what-if.scenario${flag} --open\`. If your code is unchanged, the new run is identical to this one up to the selected message.`,
    lines: `${before}when ${moment}: ${fate}\n${after}`,
    hasFate: true,
  };
};

// Returns the function that opens the dialog for the message of an event.
const whatIfOf = (run) => {
  const [dialog, fate, help, lines, copy] = ["what-if", "fate", "what-if-help", "what-if-lines", "copy-lines"].map((id) => document.getElementById(id));
  let message;
  const show = () => {
    // Only a request can be duplicated.
    fate.lastChild.disabled = message?.sent.leg !== "request";
    if (fate.selectedOptions[0].disabled) fate.selectedIndex = 0;
    const offer = offerOf(run, message, fate.value);
    help.replaceChildren(...offer.help.split("`").map((part, at) => html(at % 2 ? "code" : "span", "", part)));
    lines.textContent = offer.lines ?? "";
    lines.hidden = copy.hidden = !offer.lines;
    fate.hidden = !offer.hasFate;
    fate.previousSibling.textContent = offer.hasFate ? "What if this message is" : "What if?";
    copy.textContent = "Copy";
  };
  fate.addEventListener("input", show);
  copy.addEventListener("click", () => copyText(lines, lines.textContent, copy));
  return (event) => {
    // The list of events also has the messages that the picture leaves out, such as those of most clients.
    message = event && messageAt(run, messagesOf(run, { has: () => true }), event);
    show();
    dialog.showModal();
  };
};
