// @ts-check
// The words for an event, wherever the page names one. Rust has worded every event except the messages.

/** The fields that only the page's own scripts read. */
const INNER_FIELDS = new Set([
  "number", "at", "node", "thread", "kind", "causes", "digests", "finding", "label", "labels", "joins", "sentence", "life", "conclusion", "reason",
  "section_end", "receipt", "is_replaced", "explanation",
]);

const CONTENTS_MAX = 100;

/** @type {(run: PageRun, event: RunEvent) => string} */
const nodeOf = (run, event) => {
  const node = event.target ?? event.server ?? event.node;
  return node === null ? "-" : nameOf(run, node);
};

/**
 * The names and values of an event's recorded fields.
 * @type {(event: RunEvent) => string[][]}
 */
const fieldsOf = (event) => Object.entries(event).filter(([name]) => !INNER_FIELDS.has(name))
  .map(([name, value]) => [name, typeof value === "object" ? clipped(JSON.stringify(value), 200) : `${value}`]);

/** @type {(run: PageRun, invoke: RunEvent) => string} */
const clientNameOf = (run, { node, client }) => (node === null ? `C${client}` : nameOf(run, node));

/**
 * The name of a client's operation. Its second part is the text that reports and histories use.
 * @type {(run: PageRun, invoke: RunEvent) => string}
 */
const operationName = (run, invoke) => `${clientNameOf(run, invoke)} ${invoke.what}`;

/** @type {(event: RunEvent) => boolean} */
const isTransfer = ({ kind, narration }) => (kind === "send" || kind === "deliver") && !narration;

/**
 * Says who sends or receives a message, without its contents.
 * @type {(run: PageRun, event: RunEvent) => string}
 */
const transferWords = (run, { kind, leg, method, from, to }) => {
  const [sender, receiver] = [from, to].map((node) => nameOf(run, node));
  if (leg === "request") return kind === "send" ? `${sender} sends ${method} to ${receiver}` : `${receiver} receives ${method} from ${sender}`;
  return kind === "send" ? `${sender} replies to ${receiver}'s ${method}` : `${receiver} receives ${sender}'s reply to ${method}`;
};

/**
 * Puts the name of a node before `words`, unless they begin with it.
 * @type {(node: string, words: string) => string}
 */
const withNode = (node, words) => (node === "-" || words.split(/[ :']/)[0] === node ? words : `${node}: ${words}`);

/**
 * Describes one event, with its node.
 * @type {(run: PageRun, event: RunEvent) => string}
 */
const eventWords = (run, event) => {
  if (event.narration) return `${event.narration}`;
  if (isTransfer(event)) {
    const operation = event.leg === "request" && operationAt(run, event);
    if (operation) return `${transferWords(run, event)}, for ${operationName(run, operation.invoke)}`;
    // The inspector has the whole contents.
    return [transferWords(run, event), clipped(contentsOf(event).join(", "), CONTENTS_MAX)].filter(Boolean).join(": ");
  }
  if (event.kind === "invoke") return `${operationName(run, event)} begins`;
  const invoke = event.kind === "result" && run.eventOf(event.invoke);
  if (invoke) return `${operationName(run, invoke)} returns ${event.outcome}`;
  const words = labOf(run).labels?.(event)?.[0] ?? run.wordsOf(event);
  const fields = words === event.kind || event.kind === "link" ? `: ${fieldsOf(event).map((pair) => pair.join(" ")).join(", ")}` : "";
  const node = ["call", "violation", "fail", "check"].includes(event.kind) ? "-" : nodeOf(run, event);
  return withNode(node, words + fields);
};

/**
 * Like `eventWords`, but the first change of a mark gets the words of the whole mark, as in the diagram.
 * @type {(run: PageRun, event: RunEvent) => string}
 */
const markWords = (run, event) => (event.labels?.length > 0 && event.kind !== "warning" ? withNode(nodeOf(run, event), event.labels[0]) : eventWords(run, event));
