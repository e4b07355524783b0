// The state of every server after any event. `tests/tools/story/src/events/state_replay.rs` adds up in the same way.

// A log is a stack of `count` entries, of which `top` is the last. States share the entries that they have in common.
const emptyLife = () => ({
  term: 0, role: "follower", vote: null, base: [0, 0], top: null, count: 0, commit: 0, applied: 0, saved: 0, disk: null, progress: [],
});

const lastIndex = (life) => life.base[0] + life.count;

// The terms and digests of the entries after the snapshot.
const entriesOf = ({ top, count }) => {
  const entries = Array(count);
  for (let slot = count - 1, link = top; slot >= 0; slot -= 1, link = link.below) entries[slot] = link.entry;
  return entries;
};

// The log after an event has replaced the entries from the index `from` on.
const editedLog = ({ base, top, count }, { from = 0, terms = [], digests }) => {
  for (; count > Math.max(0, from - base[0] - 1); count -= 1) top = top.below;
  for (let at = 0; at < terms.length; at += 1) top = { entry: [terms[at], digests[at]], below: top };
  return { top, count: count + terms.length };
};

const progressOf = (event) => (event.peers ?? []).map((peer, at) => [peer, event.next[at], event.matched[at]]);

const wholeLife = (event) => {
  const base = [event.base ?? 0, event.base_term ?? 0];
  const life = { ...emptyLife(), term: event.term, role: event.role, vote: event.vote ?? null, base, commit: event.commit, applied: event.applied };
  Object.assign(life, editedLog(life, event));
  life.saved = lastIndex(life);
  life.progress = progressOf(event);
  return life;
};

const changesOfLife = {
  term: (life, event) => ({ term: event.term, vote: null }),
  role: (life, event) => ({ role: event.role }),
  vote: (life, event) => ({ vote: event.candidate ?? null }),
  snapshot: (life, event) => ({ base: [event.index, event.term], count: Math.max(0, Math.min(life.count, lastIndex(life) - event.index)) }),
  append: editedLog,
  truncate: editedLog,
  commit: (life, event) => ({ commit: event.index }),
  applied: (life, event) => ({ applied: event.index }),
  saved: (life, event) => ({ saved: event.index, disk: event.term === undefined ? null : [event.term, event.vote ?? null] }),
  progress: (life, event) => ({ progress: progressOf(event) }),
};

// The server that an event is about, or that caused it; undefined if there is none.
const serverOf = (event, servers) => {
  const server = event.target ?? event.server ?? event.node;
  return event.kind !== "call" && server !== null && server < servers ? server : undefined;
};

class Fold {
  // A server that starts before the event `partialUntil` has only its term, role and vote recorded, up to its next `state` event.
  constructor(servers, partialUntil = 0) {
    this.partialUntil = partialUntil;
    this.lives = Array(servers).fill(null);
    // The last state of each server that is down.
    this.former = Array(servers).fill(null);
    this.down = Array(servers).fill(false);
    this.paused = Array(servers).fill(false);
    this.cut = new Set();
    // For a state that is not Raft's: pairs of a name and a value.
    this.values = Array(servers).fill([]);
  }

  copy() {
    const copy = new Fold(0, this.partialUntil);
    copy.former = this.former.slice();
    copy.lives = this.lives.slice();
    copy.down = this.down.slice();
    copy.paused = this.paused.slice();
    copy.values = this.values.slice();
    copy.cut = new Set(this.cut);
    return copy;
  }

  step(event) {
    if (event.kind === "cut" || event.kind === "heal" || event.kind === "link") {
      const link = `${event.from} ${event.to}`;
      if (event.kind === "cut" || event.up === false) this.cut.add(link);
      else this.cut.delete(link);
    }
    const server = serverOf(event, this.lives.length);
    if (server === undefined) return;
    const life = this.lives[server];
    if (["pause", "resume", "crash"].includes(event.kind)) this.paused[server] = event.kind === "pause";
    if (event.kind === "crash") {
      this.down[server] = true;
      this.former[server] = life ?? this.former[server];
      this.lives[server] = null;
      this.values[server] = [];
    } else if (event.kind === "values" && event.names) this.values[server] = event.names.map((name, at) => [name, event.values[at]]);
    else if (event.kind === "restart") {
      this.down[server] = false;
      this.former[server] = null;
    } else if (event.kind === "boot") {
      const whole = wholeLife(event);
      this.lives[server] = { ...whole, disk: [whole.term, whole.vote], isPartial: event.number < this.partialUntil };
    } else if (event.kind === "state") {
      if (!this.down[server]) {
        const whole = wholeLife(event);
        this.lives[server] = { ...whole, saved: event.saved ?? life?.saved ?? whole.saved, disk: event.saved_term === undefined ? (life?.disk ?? null) : [event.saved_term, event.saved_vote ?? null] };
      }
    } else if (life && !event.narration && changesOfLife[event.kind]) this.lives[server] = { ...life, ...changesOfLife[event.kind](life, event) };
  }
}

// The first and the last place of the critical section around a place, which changes several things at once.
const sectionAround = (run, place) => {
  const { at, thread } = run.events[place];
  const isSame = (other) => other?.at === at && other.thread === thread;
  let [from, to] = [place, place];
  while (isSame(run.events[from - 1])) from -= 1;
  while (isSame(run.events[to + 1])) to += 1;
  return [from, to];
};

// A function from the place of an event to the servers right after it, or right before it.
const foldRun = (run) => {
  const EVERY = 500;
  const saved = [];
  const step = (fold, place, isBefore) => {
    for (const change of run.hiddenBefore(place)) fold.step(change);
    if (!isBefore) fold.step(run.events[place]);
  };
  const fold = new Fold(run.columns, run.partialUntil);
  for (let place = 0; place < run.events.length; place += 1) {
    if (place % EVERY === 0) saved.push(fold.copy());
    step(fold, place, false);
  }
  return (place, isBefore = false) => {
    const at = Math.floor(place / EVERY);
    const then = (saved[at] ?? new Fold(run.columns)).copy();
    for (let next = Math.max(0, at * EVERY); next <= place; next += 1) step(then, next, isBefore && next === place);
    return then;
  };
};
