// "What if?": the scenario file that repeats the run and drops, delays or duplicates one of its messages, or the
// command that repeats it without a message's loss, delay or duplicate.

// The moment at which a message leaves, in the words of a scenario file. Undefined if no file can name the message.
const momentOfMessage = (run, { from, to, method, leg, nth }) => {
  const [sender, receiver] = [from, to].map((node) => nameOf(run, node));
  if (nth === undefined || ![sender, receiver].every((name) => /^[SC]\d+$/.test(name)) || /[\s:,#]/.test(method)) return undefined;
  const isPlain = /^[A-Z]/.test(method) && !/^(request|entries|heartbeat|another)$/i.test(method);
  const call = `${isPlain ? method : `"${method}"`} number ${nth}`;
  return leg === "request" ? `${sender} sends ${call} to ${receiver}` : `${sender} replies to ${call} from ${receiver}`;
};

// The flag with which the run was made, if it changes what fails.
const flagOf = (run) => / --(strict|harm)\S*$/.exec(run.header.rerun)?.[0] ?? "";

// The shortest time in transit, in microseconds, for which the dialog offers to remove a delay.
const DELAY_MIN = 1000;

// The command that repeats the run without a `fault` of the message's call.
const commandWithout = (run, { sent }, fault) => `${run.header.rerun.replace("lab replay", "lab why")} --call ${sent.call} --without ${fault}`;

// What the dialog says about a message that is lost.
const offerForLoss = (run, message) => {
  const [loss] = message.losses;
  const cause = `This message is lost because ${reasonOf(loss)}.`;
  if (loss.why === "late" || loss.by === "handler") return { help: `${cause} No fault of the network or the test has dropped it.` };
  return { help: `${cause} This command repeats the run without the decision behind that:`, lines: commandWithout(run, message, "loss") };
};

// A sentence that offers to remove what has happened to a message that arrives, if anything has.
const offerForArrival = (run, message) => {
  const [first, second] = message?.arrived ?? [];
  const fault = second ? "duplicate" : first?.at - message?.sent.at >= DELAY_MIN && "delay";
  return fault ? `To remove this call's ${fault}, run \`${commandWithout(run, message, fault)}\`. ` : "";
};

// What the dialog says about a message: a text, and the lines to copy if there are any.
const offerOf = (run, message, fate) => {
  if (!run.header.rerun) return offerOfScenario(run, message, fate);
  if (message?.arrived.length === 0 && message.losses.length > 0) return offerForLoss(run, message);
  const offer = offerOfScenario(run, message, fate);
  return { ...offer, help: `${offerForArrival(run, message)}${offer.help}` };
};

// The scenario file that gives the message another fate, or the reason why there is none.
const offerOfScenario = (run, message, fate) => {
  const { before, after, whole } = run.header.what_if ?? {};
  if (run.header.groups?.every((group) => !group.is_raft)) return { help: "Scenario files work only for Raft runs." };
  if (whole) return { help: "This run was shrunk, so its seed alone produces different messages. Open the original run and choose a message there:", lines: whole };
  if (before === undefined) return { help: "This recording has no message numbers. Record the run again with `cargo lab replay`." };
  if (!message) return { help: "First choose a message: click on its arrow, or press the right arrow key." };
  const moment = momentOfMessage(run, message.sent);
  if (!moment) return { help: "A scenario file cannot refer to this message. Choose another message." };
  return {
    help: `For the fate above, save these lines as what-if.scenario and run \`cargo lab replay what-if.scenario${flagOf(run)} --open\`. If your code is unchanged, the new run is identical to this one up to the selected message.`,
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
    message = event && messageOf(run, event);
    show();
    dialog.showModal();
  };
};
