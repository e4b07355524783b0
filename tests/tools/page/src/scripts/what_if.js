// "What if?": the scenario file that repeats the run and drops, delays or duplicates one of its messages, or the saved
// run in which a lost message is not lost.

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

// What the dialog says about a message that is lost. Only a saved run can leave out a single random loss.
const offerForLoss = (run, loss) => {
  const cause = `This message is lost because ${reasonOf(loss)}.`;
  const saved = run.header.run?.split("\n") ?? [];
  const kept = saved.filter((line) => !line.endsWith(`[${loss.decision}]`));
  if (kept.length < saved.length) {
    const command = `cargo lab replay what-if.run${flagOf(run)} --open`;
    return { help: `${cause} To see the run without this loss, save these lines as what-if.run and run \`${command}\`.`, lines: kept.join("\n") };
  }
  const isRandom = loss.why === "lost" && ["link", "rules", undefined].includes(loss.by);
  if (!isRandom) return { help: `${cause} That is not a random loss, so there is none to undo.` };
  return { help: `${cause} A single loss can be undone only in a shrunk run that lists it, such as the one in a failed test's \`again\` command.` };
};

// What the dialog says about a message: a text, and the lines to copy if there are any.
const offerOf = (run, message, fate) => {
  const { before, after, whole } = run.header.what_if ?? {};
  if (message?.arrived.length === 0 && message.losses.length > 0) return offerForLoss(run, message.losses[0]);
  if (run.header.groups?.every((group) => !group.is_raft)) return { help: "Scenario files work only for Raft runs." };
  if (whole) return { help: "This run was shrunk, so its seed alone produces different messages. Open the original run and choose a message there:", lines: whole };
  if (before === undefined) return { help: "This recording has no message numbers. Record the run again with `cargo lab replay`." };
  if (!message) return { help: "First choose a message: click on its arrow, or press the right arrow key." };
  const moment = momentOfMessage(run, message.sent);
  if (!moment) return { help: "A scenario file cannot refer to this message. Choose another message." };
  return {
    help: `Save these lines as what-if.scenario and run \`cargo lab replay what-if.scenario${flagOf(run)} --open\`. If your code is unchanged, the new run is identical to this one up to the selected message.`,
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
