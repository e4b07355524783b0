//! Checks the rules of the sharded store, from the messages between groups, clerks and controllers.
//!
//! The watcher never looks into a server, and reads only messages of the given types. A reply proves that its request
//! took effect at some moment after the request was sent, and no more. So a finding needs two requests of which the
//! first was answered before the second began.
//!
//! | file | reports when | rules |
//! |---|---|---|
//! | `shard_history.rs` | a group serves a shard that it does not hold, or a step comes out of turn | ShardOwner, ShardMove, Fencing |
//! | `configurations.rs` | a configuration is current too early, again, or beside another one | OneConfiguration, CompleteChange |
//! | `step_numbers.rs` | a step has another number than its change, or the change has a number that is taken | Fencing, OneConfiguration |
//! | `abandoned_moves.rs` | a recovered change leaves a frozen shard behind | CompleteChange |
//! | `doubtful_puts.rs` | (tells of each put that ends in `Maybe`, for the stories of the other findings) | |
//! | `given_types.rs` | a call or a move travels in other messages than the given ones | |
//! | `diagnosis.rs` | (asked when a call does not return, or a history is not linearizable) | Routing, and the rules above |
//!
//! In a recorded run the watcher writes these events. Each has a `narration`, and findings cite them by their times.
//!
//! | kind | fields | when |
//! |---|---|---|
//! | `shard` | `shard`, `configuration`, `step` (`Freeze`, `Install` or `Delete`), `group` (such as `g1`), `turn` | a group answers `Ok` to a step (`turn` is `first`, `repeated` or `outdated`), or refuses it as outdated (`refused`) |
//! | `configuration` | `configuration` (its number), `owners` (a group's id for each shard), `group_ids` | a configuration becomes current |
//! | `remark` | | a controller's call begins or ends, a claim is stored, a put ends in `Maybe`, or a finding needs a last line |
//!
//! It also adds the field `shard` to the `send` of each request that concerns a shard.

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
    /// The RPCs of clerks and controllers, by their numbers. A copy of a request may arrive at any time, so all are kept.
    rpcs: BTreeMap<u64, Rpc>,
    /// The tick at which each write was first sent, by a digest of its clerk, its key and its value.
    writes: BTreeMap<u64, u64>,
    shards: Vec<ShardHistory>,
    configurations: Configurations,
    /// The call that each controller is in.
    calls: BTreeMap<Arc<str>, ControllerCall>,
    /// Counts the events, since several may happen at the same time.
    tick: u64,
    /// The time at which a group has last executed a new step.
    last_step_at: Duration,
    abandoned: Vec<AbandonedMove>,
    findings: Vec<Finding>,
}

/// A call of `change_to` or of `recover` that has not returned yet.
struct ControllerCall {
    /// The number of the configuration that was given to `change_to`.
    number: Option<ConfigNumber>,
    /// The highest number that was current when the call began.
    current_before: ConfigNumber,
    /// The number of a claim that has ended in `Maybe`, until the controller's next request.
    doubt: Option<ConfigNumber>,
}

/// The two ends of an RPC.
#[derive(Clone, Debug)]
pub(crate) struct Route {
    pub(crate) caller: Arc<str>,
    pub(crate) server: Arc<str>,
    /// The group of the server, or `None` for the store of configurations.
    pub(crate) group: Option<GroupId>,
    pub(crate) method: &'static str,
}

/// What an RPC asks for.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Purpose {
    Read(ShardId),
    Write(ShardId),
    Step(Step),
    /// A put of the current configuration. It is `None` if the value has another encoding than the given one.
    Publish(Option<ShardConfig>),
    /// Any other put into the store of configurations.
    Claim(Option<ShardConfig>),
    /// A get from the store of configurations.
    Lookup,
    /// A request of the student's own to a group.
    Other,
}

struct Rpc {
    route: Route,
    purpose: Purpose,
    sent_at: Duration,
    /// The tick before which the request cannot have taken effect. For a write that is the tick of its first try.
    begun: u64,
    /// The highest number that was current when the request was sent.
    current_before: ConfigNumber,
    /// The number of the request's copies that have arrived and have no reply, and the tick at which the first arrived.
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

    /// Removes the findings that have not been reported yet.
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

    /// Notes that a controller calls `change_to` with `next`, or else `recover`.
    pub(crate) fn call_begins(&mut self, caller: &Arc<str>, next: Option<&ShardConfig>) {
        match next {
            Some(next) => {
                self.propose(next, remark(|| format!("{caller} calls change_to with configuration {}", next.number)));
            }
            None => _ = remark(|| format!("{caller} calls recover")),
        }
        let number = next.map(|next| next.number);
        self.calls
            .insert(Arc::clone(caller), ControllerCall { number, current_before: self.current_number(), doubt: None });
    }

    /// Notes that a controller's call of `method` returns, and returns the time by which a finding cites that.
    pub(crate) fn call_ends(&mut self, caller: &str, method: &str) -> Duration {
        let text = || format!("{caller}'s {method} returns");
        let at = self.acts_in_doubt(caller, text).unwrap_or_else(|| remark(text));
        self.calls.remove(caller);
        at
    }

    /// Judges a request as it leaves a clerk or a controller.
    pub(crate) fn request_leaves(&mut self, number: u64, route: Route, request: Option<Request<'_>>) {
        let mut begun = self.next_tick();
        let purpose = match (request, route.group) {
            (Some(Request::Get { key }), Some(_)) => Purpose::Read(shard_of(key)),
            (Some(Request::Write { key, value }), Some(_)) => {
                // A group may answer a retry from its memory of the first try, also after a Freeze.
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
            (Some(Request::Store { value, .. }), None) => Purpose::Claim(ShardConfig::decode(value)),
            (_, None) => Purpose::Lookup,
            _ => Purpose::Other,
        };
        let (sent_at, current_before) = (labsim::elapsed(), self.current_number());
        if purpose == Purpose::Lookup {
            self.reads_the_store(&route.caller);
        }
        let rpc = Rpc {
            route,
            purpose,
            sent_at,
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

    /// Judges a reply as it leaves its server. It counts whether or not it arrives.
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
                    let finding = self.configurations.check_installs(step.number, &self.shards);
                    self.add(finding);
                }
            }
            (Purpose::Step(step), Some(group), rejection) => {
                let finding = self.shards[step.shard].step_is_rejected(&route, group, step, rejection);
                self.add(finding);
            }
            (Purpose::Publish(Some(config)), _, Reply::Done(_)) => {
                let text = format!("{} makes configuration {} current", route.caller, config.number);
                self.is_current(&config, floor, &text);
            }
            (Purpose::Claim(Some(config)), _, Reply::Done(_)) => self.configurations.claimed(&route.caller, &config),
            _ => {}
        }
    }

    fn next_tick(&mut self) -> u64 {
        self.tick += 1;
        self.tick
    }
}

/// Records an event with a sentence for stories, and returns the time by which a finding cites it.
pub(crate) fn remark(text: impl FnOnce() -> String) -> Duration {
    testbed::narrate(text)
}

fn digest(value: impl Hash) -> u64 {
    let mut hasher = DefaultHasher::new();
    value.hash(&mut hasher);
    hasher.finish()
}
