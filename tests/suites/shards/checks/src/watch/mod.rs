//! Checks the sharded store's rules by observing the messages between groups, clerks and controllers.
//!
//! The watcher never inspects a server's state, and it reads only messages of the provided types. A reply proves only
//! that the request took effect at some point after it was sent. The watcher can therefore rely on the order of two
//! requests only if the first was answered before the second was sent.
//!
//! | File | Purpose | Rules |
//! |---|---|---|
//! | `shard_history.rs` | Detects wrongly served shards and out-of-order move phases | ShardOwner, ShardMove, Fencing |
//! | `configurations.rs` | Detects premature, stale or conflicting configurations | OneConfiguration, CompleteChange |
//! | `step_numbers.rs` | Detects wrong or reused numbers, and explains rejected phases | Fencing, OneConfiguration |
//! | `abandoned_moves.rs` | Detects frozen shards left behind by a recovered change | CompleteChange |
//! | `doubtful_puts.rs` | Records puts that return `Maybe`, for other findings to cite | |
//! | `given_types.rs` | Detects calls and moves that do not use the provided message types | |
//! | `diagnosis.rs` | Explains stuck calls and non-linearizable histories | Routing, and the rules above |
//!
//! In a recorded run, the watcher emits the following events. Each has a `narration` field, and findings refer to
//! events by timestamp.
//!
//! - `shard`: a group answers a phase of a move with `Ok`, or rejects it as outdated. The fields are `shard`,
//!   `configuration`, `step` (`Freeze`, `Install` or `Delete`), `group` (such as `g1`) and `turn`. For an `Ok` reply,
//!   `turn` is `first`, `repeated` or `outdated`. For a rejection, `turn` is `refused`.
//! - `configuration`: a configuration becomes current. The fields are `configuration` (its number), `owners` (a group
//!   ID for each shard) and `group_ids`.
//! - `remark`: a controller's call starts or returns, a claim is stored or overwritten, a put returns `Maybe`, a
//!   controller sends a phase whose number is already published, or a finding adds the final line of its story.
//!
//! The watcher also adds a `shard` field to the `send` event of each request that concerns a shard.

mod abandoned_moves;
mod configurations;
mod diagnosis;
mod doubtful_puts;
mod given_types;
mod shard_history;
mod step_numbers;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::Arc;
use std::time::Duration;

use shard_config::{CURRENT, ConfigNumber, GroupId, SHARD_COUNT, ShardConfig, ShardId, shard_of};
use testbed::check::Finding;
use testbed::events::narrate_as as narrate;

use self::abandoned_moves::AbandonedMove;
pub(crate) use self::abandoned_moves::FROZEN_SHARD_LEFT;
use self::configurations::Configurations;
pub(crate) use self::diagnosis::{Diagnosis, OpenCall};
use self::shard_history::ShardHistory;
use crate::student::{Reply, Request, Step, StepKind};

/// The watcher of one run. Its methods collect findings, which the caller takes and reports.
pub(crate) struct Watcher {
    /// The clerks' and controllers' RPCs, keyed by number. None are removed, because a duplicate request may arrive at
    /// any time.
    rpcs: BTreeMap<u64, Rpc>,
    /// The tick at which each write was first sent, keyed by a digest of its clerk, its key and its value.
    writes: BTreeMap<u64, u64>,
    shards: Vec<ShardHistory>,
    configurations: Configurations,
    /// Each controller's current call.
    calls: BTreeMap<Arc<str>, ControllerCall>,
    /// A logical clock that orders events, since several may have the same timestamp.
    tick: u64,
    /// The last time that any group executed a new phase of a move.
    last_step_at: Duration,
    abandoned: Vec<AbandonedMove>,
    findings: Vec<Finding>,
}

/// A call of `change_to` or of `recover` that has not returned yet.
struct ControllerCall {
    /// The number of the configuration that was given to `change_to`.
    number: Option<ConfigNumber>,
    /// The timestamp of the event that records the start of the call.
    begun_at: Duration,
    /// The highest configuration number that was current when the call began.
    current_before: ConfigNumber,
    /// The configuration number of a claim that returned `Maybe`. It is cleared when the controller reads the
    /// configuration store or requests a phase of a move.
    doubt: Option<ConfigNumber>,
}

/// The caller, server and method of an RPC.
#[derive(Clone, Debug)]
pub(crate) struct Route {
    pub(crate) caller: Arc<str>,
    pub(crate) server: Arc<str>,
    /// The group of the server, or `None` for the configuration store.
    pub(crate) group: Option<GroupId>,
    pub(crate) method: &'static str,
}

/// What an RPC asks for.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Purpose {
    Read(ShardId),
    Write(ShardId),
    Step(Step),
    /// A put of the current configuration. Contains `None` if the value does not use the provided encoding.
    Publish(Option<ShardConfig>),
    /// Any other put into the configuration store. If it contains a configuration, it is a *claim*, which reserves that
    /// configuration's number. Faults target all of these puts, since a controller may use its own encoding.
    Claim(Option<ShardConfig>),
    /// A get from the configuration store.
    Lookup,
    /// A request to a group that uses a student-defined type.
    Other,
}

struct Rpc {
    route: Route,
    purpose: Purpose,
    /// The key and the value of a [`Purpose::Claim`].
    put: Option<Box<(String, String)>>,
    sent_at: Duration,
    /// The time at which the sender's call of `change_to` or `recover` began.
    called_at: Option<Duration>,
    /// The earliest tick at which the request could have taken effect. For a write, this is the tick of its first
    /// attempt.
    begun: u64,
    /// The highest configuration number that was current when the request was sent.
    current_before: ConfigNumber,
    /// How many copies of the request have arrived but are still unanswered, and the tick at which that count last rose
    /// from zero.
    open: (u32, u64),
    /// The last reply, without its data.
    reply: Option<Reply<'static>>,
    /// True if any copy of the request was answered with `Ok`.
    was_done: bool,
    /// True once a reply has reached the caller.
    is_answered: bool,
}

impl Watcher {
    pub(crate) fn new() -> Self {
        Self {
            rpcs: BTreeMap::new(),
            writes: BTreeMap::new(),
            shards: (0..SHARD_COUNT).map(ShardHistory::new).collect(),
            configurations: Configurations::default(),
            calls: BTreeMap::new(),
            tick: 0,
            last_step_at: Duration::ZERO,
            abandoned: Vec::new(),
            findings: Vec::new(),
        }
    }

    /// Removes and returns the findings that have not been reported yet.
    pub(crate) fn take_findings(&mut self) -> Vec<Finding> {
        std::mem::take(&mut self.findings)
    }

    pub(crate) fn purpose(&self, rpc: u64) -> Purpose {
        self.rpcs.get(&rpc).map_or(Purpose::Other, |rpc| rpc.purpose.clone())
    }

    pub(crate) fn last_step_at(&self) -> Duration {
        self.last_step_at
    }

    /// Returns true if `caller` has sent a request to any group at or after the time `since`.
    pub(crate) fn has_called_a_group(&self, caller: &str, since: Duration) -> bool {
        let mut recent = self.rpcs.values().rev().take_while(|rpc| rpc.sent_at >= since);
        recent.any(|rpc| &*rpc.route.caller == caller && rpc.route.group.is_some())
    }

    /// Records that a controller calls `change_to` with `next`, or `recover` if `next` is `None`.
    pub(crate) fn call_begins(&mut self, caller: &Arc<str>, next: Option<&ShardConfig>) {
        let number = next.map(|next| next.number);
        let begun_at = remark(|| match number {
            Some(number) => format!("{caller} calls change_to with configuration {number}"),
            None => format!("{caller} calls recover"),
        });
        if let Some(next) = next {
            self.propose(next, begun_at);
        }
        let call = ControllerCall { number, begun_at, current_before: self.current_number(), doubt: None };
        self.calls.insert(Arc::clone(caller), call);
    }

    /// Records that a controller's call to `method` has returned. Returns the event's timestamp for use in findings.
    pub(crate) fn call_ends(&mut self, caller: &str, method: &str) -> Duration {
        let text = || format!("{caller}'s {method} returns");
        let at = self.acts_in_doubt(caller, text).unwrap_or_else(|| remark(text));
        self.calls.remove(caller);
        at
    }

    /// Checks a request as it leaves a clerk or a controller.
    pub(crate) fn request_leaves(&mut self, number: u64, route: Route, request: Option<Request<'_>>) {
        let mut begun = self.next_tick();
        let mut put = None;
        let purpose = match (request, route.group) {
            (Some(Request::Get { key }), Some(_)) => Purpose::Read(shard_of(key)),
            (Some(Request::Write { key, value }), Some(_)) => {
                // A group may answer a retry with the cached result of the first attempt, even after a Freeze.
                begun = *self.writes.entry(digest((&route.caller, key, value))).or_insert(begun);
                Purpose::Write(shard_of(key))
            }
            (Some(Request::Step { step, data }), Some(group)) if step.shard < SHARD_COUNT => {
                self.step_leaves(&route.caller, group, step, data);
                Purpose::Step(step)
            }
            (Some(Request::Store { key: CURRENT, value }), None) => {
                let config = ShardConfig::decode(value);
                self.configurations.sent.extend(config.as_ref().map(|config| config.number));
                Purpose::Publish(config)
            }
            (Some(Request::Store { key, value }), None) => {
                put = Some(Box::new((key.to_owned(), value.to_owned())));
                Purpose::Claim(ShardConfig::decode(value))
            }
            (_, None) => Purpose::Lookup,
            _ => Purpose::Other,
        };
        let (sent_at, current_before) = (labsim::elapsed(), self.current_number());
        if purpose == Purpose::Lookup {
            self.reads_the_store(&route.caller);
        }
        let called_at = self.calls.get(&route.caller).map(|call| call.begun_at);
        let rpc = Rpc {
            route,
            purpose,
            put,
            sent_at,
            called_at,
            begun,
            current_before,
            open: (0, 0),
            reply: None,
            was_done: false,
            is_answered: false,
        };
        self.rpcs.insert(number, rpc);
    }

    fn step_leaves(&mut self, caller: &str, group: GroupId, step: Step, data: &[u8]) {
        self.acts_in_doubt(caller, || format!("{caller} sends {step}"));
        let current = self.current_number();
        if step.number <= current && self.calls.contains_key(caller) {
            remark(|| format!("{caller} sends {step} to g{group} while configuration {current} is current"));
        }
        let history = &self.shards[step.shard];
        let finding = self.check_number(caller, group, step).or_else(|| match step.kind {
            StepKind::Install => history.check_install(caller, step, digest(data)),
            StepKind::Delete => history.check_delete(caller, group, step),
            StepKind::Freeze => None,
        });
        self.add(finding);
    }

    pub(crate) fn request_arrives(&mut self, number: u64) {
        let tick = self.next_tick();
        let Some(rpc) = self.rpcs.get_mut(&number) else { return };
        rpc.open = (rpc.open.0 + 1, if rpc.open.0 == 0 { tick } else { rpc.open.1 });
        if let (Purpose::Step(step), Some(group)) = (&rpc.purpose, rpc.route.group) {
            self.shards[step.shard].step_arrives(group, *step);
        }
    }

    /// Checks a reply as the server sends it, whether or not it is later delivered.
    pub(crate) fn reply_leaves(&mut self, number: u64, reply: Reply<'_>) {
        let tick = self.next_tick();
        let Some(rpc) = self.rpcs.get_mut(&number) else { return };
        rpc.open.0 = rpc.open.0.saturating_sub(1);
        rpc.was_done |= matches!(reply, Reply::Done(_));
        rpc.reply = Some(match reply {
            Reply::Done(_) => Reply::Done(&[]),
            Reply::NotLeader => Reply::NotLeader,
            Reply::WrongGroup => Reply::WrongGroup,
            Reply::Outdated => Reply::Outdated,
            Reply::WrongVersion => Reply::WrongVersion,
            Reply::Unknown => Reply::Unknown,
        });
        let called_at = rpc.called_at;
        let (route, begun, arrived, floor) = (rpc.route.clone(), rpc.begun, rpc.open.1, rpc.current_before);
        match (rpc.purpose.clone(), route.group, reply) {
            (Purpose::Read(shard) | Purpose::Write(shard), Some(group), Reply::Done(_)) => {
                let finding = self.shards[shard].check_service(&route, group, begun);
                self.add(finding);
            }
            (Purpose::Step(step), Some(group), Reply::Done(data)) => {
                let history = &mut self.shards[step.shard];
                let warning = history.step_is_done(&route, group, step, digest(data), (arrived, tick));
                let is_first = history.was_last_step_new();
                self.add(warning);
                if is_first {
                    self.last_step_at = labsim::elapsed();
                    let finding = self.configurations.check_installs(step.number, &self.shards, called_at);
                    self.add(finding);
                }
            }
            (Purpose::Step(step), Some(group), rejection) => {
                if self.shards[step.shard].is_refused_on_first_arrival(group, step, rejection) {
                    self.add(Some(self.explain_refusal(&self.rpcs[&number], group, step)));
                } else {
                    self.shards[step.shard].step_is_rejected(&route, group, step, rejection);
                }
            }
            (Purpose::Publish(Some(config)), _, Reply::Done(_)) => {
                let text = format!("{} makes configuration {} current", route.caller, config.number);
                self.is_current(&config, floor, &text);
            }
            (Purpose::Claim(config), _, Reply::Done(_)) => {
                if let Some((key, value)) = self.rpcs[&number].put.as_deref() {
                    self.configurations.stored(&route.caller, key, value, config.map(|config| config.number));
                }
            }
            _ => {}
        }
    }

    fn next_tick(&mut self) -> u64 {
        self.tick += 1;
        self.tick
    }
}

/// Records an event that stories show as `text`, and returns its timestamp for use in findings.
pub(crate) fn remark(text: impl FnOnce() -> String) -> Duration {
    testbed::narrate(text)
}

fn digest(value: impl Hash) -> u64 {
    let mut hasher = DefaultHasher::new();
    value.hash(&mut hasher);
    hasher.finish()
}
