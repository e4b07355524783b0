//! Detects the events that a script's steps wait for, by observing every server's messages, writes and state changes.

use std::collections::BTreeSet;
use std::sync::Arc;

use labrpc::{CallPhase, ObservedMessage};
use labsim::node::Node;
use scenario_file::{Action, Change, Event, Moment, Phase, Repeat, Rpc, Script, Step, Target};

use super::super::injector::{Injector, Leader, State};
use super::super::script_state::{Call, Context, Party, ScriptState};
use super::super::triggers;
use crate::harness::{Lab, ServerEvent};
use crate::student::{Contents, student};

/// The RPC methods in Figures 2 and 13 of the Raft paper.
const PAPER_RPCS: [&str; 3] = ["RequestVote", "AppendEntries", "InstallSnapshot"];

/// An observed event, to be matched against the events that a script's steps wait for.
#[derive(Clone, Copy)]
enum Occurrence<'a> {
    Change(Change),
    Message { phase: Phase, method: &'a str, call: Call },
}

impl Injector {
    /// Creates an injector that runs the triggered steps of `script`. `is_added` is true if they are added to a test.
    pub(super) fn of_script(lab: &Lab, script: &Arc<Script>, is_added: bool) -> Arc<Self> {
        let injector = Self::new(lab);
        injector.state.lock().script = Some(ScriptState {
            script: Arc::clone(script),
            has_drift: script.actions().any(|action| matches!(action, Action::Drift(..))),
            lacks_player: is_added,
            ..ScriptState::default()
        });
        let [of_events, of_messages, of_views, of_syncs] = [(); 4].map(|()| Arc::clone(&injector));
        lab.on_event_for_script(move |event| of_events.observe(event));

        let (group, testbed) = (lab.layout().clone(), lab.weak());
        let party = move |node: Node| match group.server(node.id()) {
            Some(server) => Some(Party::Server(server as usize)),
            None => testbed.get()?.client_number(node).map(Party::Client),
        };
        lab.network().observe(move |message| {
            if let Some((caller, server)) = party(message.caller).zip(party(message.server)) {
                of_messages.observe_message(message, caller, server);
            }
        });
        let at = |server, is_in_lock| Context { it: Some(Party::Server(server)), is_in_lock, ..Context::default() };
        lab.on_state_change(move |server, change| {
            if change == Change::BecomesLeader {
                of_views.note_lone_leader(server);
            }
            of_views.notice(Occurrence::Change(change), at(server, true));
        });
        let group = lab.layout().clone();
        labsim::disk::observe_sync_start(move |node| {
            if let Some(server) = group.server(node) {
                of_syncs.notice(Occurrence::Change(Change::Syncs), at(server as usize, false));
            }
        });
        injector
    }

    /// Records a new leader of a single-member cluster. Other leaders are detected by the messages that they send.
    fn note_lone_leader(&self, server: usize) {
        if let Some(term) = self.lab.get().and_then(|lab| lab.term_if_alone(server)) {
            let leader = &mut self.state.lock().leader;
            *leader = leader.filter(|known| known.term > term).or(Some(Leader { server, term }));
            self.wake_up.announce();
        }
    }

    /// Activates the step at this position, so that it triggers when its event occurs.
    pub(super) fn arm_step(&self, step: usize) {
        self.with_script(|state| {
            state.armed.push(step);
            state.missed.insert(step);
        });
    }

    pub(super) fn with_script<T>(&self, read: impl FnOnce(&mut ScriptState) -> T) -> T {
        read(self.state.lock().script.as_mut().expect("the injector was made for a script"))
    }

    /// Passes an event that the adversary's triggers have recognized, such as a vote, on to the script's steps.
    pub(in crate::adversary) fn observe_moment(
        &self,
        moment: triggers::Moment,
        server: usize,
        event: &ServerEvent<'_>,
    ) {
        let change = match moment {
            triggers::Moment::VoteLeaves => Change::Votes,
            triggers::Moment::AckLeaves => Change::Acknowledges,
            triggers::Moment::Takes => Change::Accepts,
            triggers::Moment::Commits => Change::Applies,
            triggers::Moment::Writes => Change::Writes,
            triggers::Moment::SnapshotSaved => Change::SavesSnapshot,
            triggers::Moment::SnapshotTold => Change::InstallsSnapshot,
            _ => return,
        };
        let mut context = Context { it: Some(Party::Server(server)), ..Context::default() };
        if let ServerEvent::Message(reply) = event {
            context.peer = Some(Party::Server(reply.to.0 as usize));
            context.message = Some((reply.call, CallPhase::ReplyLeaves));
        }
        self.notice(Occurrence::Change(change), context);
    }

    fn observe_message(&self, message: &ObservedMessage<'_>, caller: Party, server: Party) {
        let ObservedMessage { method, value, .. } = *message;
        let (phase, it, peer) = match message.phase {
            CallPhase::RequestLeaves => (Phase::Sends, caller, server),
            CallPhase::RequestArrives => (Phase::Receives, server, caller),
            CallPhase::ReplyLeaves => (Phase::Replies, server, caller),
            CallPhase::ReplyArrives => (Phase::ReceivesReply, caller, server),
        };
        let has_entries = phase == Phase::Sends
            && matches!(student().read(value), Some(Contents::AppendEntriesArgs(args)) if !args.entries.is_empty());
        let call = self.with_script(|state| {
            let index = message.call as usize;
            if index >= state.calls.len() {
                state.calls.resize(2 * index + 1, Call::default());
            }
            if phase == Phase::Sends {
                let count = state.counts.entry((caller, server, method)).or_default();
                *count += 1;
                state.calls[index] = Call { number: *count, has_entries };
            } else if let Party::Client(client) = caller {
                state.heard_clients.insert(client);
            }
            state.calls[index]
        });
        if let (Phase::Sends, Party::Client(client)) = (phase, caller) {
            self.delay_request(client, message);
        }
        let context =
            Context { it: Some(it), peer: Some(peer), message: Some((message.call, message.phase)), is_in_lock: false };
        self.notice(Occurrence::Message { phase, method, call }, context);
    }

    /// Triggers the steps that wait for this event. Does not return if a step crashes the calling thread's server.
    fn notice(&self, occurrence: Occurrence<'_>, context: Context) {
        let triggered = {
            let state = &mut *self.state.lock();
            let Some(own) = state.script.as_ref().filter(|own| !own.armed.is_empty()) else { return };
            let is_met = |step: &usize| matches!(&own.script.steps[*step], Step::On(_, moment, _) if state.is_met(moment, occurrence, context));
            let mut triggered: Vec<usize> = own.armed.iter().copied().filter(is_met).collect();
            let Some(own) = state.script.as_mut().filter(|_| !triggered.is_empty() && !labsim::record::is_dying())
            else {
                return;
            };
            triggered.retain(|step| own.is_last_occurrence(*step, context));
            if triggered.is_empty() {
                return;
            }
            own.armed.retain(|step| {
                !triggered.contains(step) || matches!(own.script.steps[*step], Step::On(Repeat::Always, ..))
            });
            own.missed.retain(|step| !triggered.contains(step));
            triggered
        };
        if let Some(lab) = self.lab.get() {
            self.trigger(&lab, &triggered, context);
        }
    }

    /// Deactivates all waiting steps, except those that drop, delay or duplicate one numbered message.
    pub(super) fn disarm_steps(&self) {
        self.with_script(|ScriptState { armed, script, .. }| {
            armed.retain(|step| script.steps[*step].diverts_one_message())
        });
    }

    /// Warns about each statement of a scenario file that never triggered.
    pub(super) fn report_missed_moments(&self, lab: &Lab) {
        lab.report_missed_stalls();
        self.with_script(|state| {
            state.armed.clear();
            let methods: BTreeSet<&str> = state.counts.keys().map(|(_, _, method)| *method).collect();
            for step in &state.missed {
                let (Some(line), Step::On(_, moment, _)) = (state.script.lines.get(*step), &state.script.steps[*step])
                else {
                    continue;
                };
                let hint = match &moment.event {
                    Event::Message { rpc: Rpc::Named(name), .. }
                        if !methods.iter().any(|method| method.eq_ignore_ascii_case(name)) =>
                    {
                        format!("; no RPC named {name} was sent, only {}", Vec::from_iter(methods.clone()).join(", "))
                    }
                    _ => String::new(),
                };
                lab.warn(format!("line {line}: this statement never triggered: {}{hint}", state.script.steps[*step]));
            }
        });
    }
}

impl ScriptState {
    /// Counts an event that a step is waiting for. Returns true if the same party has now caused it as many times as
    /// the step requires.
    fn is_last_occurrence(&mut self, step: usize, context: Context) -> bool {
        let times = self.script.steps[step].moment().map_or(1, |moment| moment.times);
        let count = self.occurrences.entry((step, context.it)).or_default();
        *count += 1;
        count.is_multiple_of(times)
    }
}

impl State {
    fn is_met(&self, moment: &Moment, occurrence: Occurrence<'_>, context: Context) -> bool {
        let is_event = match (&moment.event, occurrence) {
            (Event::Any, _) => true,
            (Event::Change(wanted), Occurrence::Change(change)) => *wanted == change,
            (Event::Message { phase: wanted, rpc, number, peer }, Occurrence::Message { phase, method, call }) => {
                let is_rpc = || match rpc {
                    Rpc::Any => true,
                    Rpc::Entries => call.has_entries,
                    Rpc::Heartbeat => method == "AppendEntries" && !call.has_entries,
                    Rpc::Other => !PAPER_RPCS.contains(&method),
                    Rpc::Named(name) => name.eq_ignore_ascii_case(method),
                };
                *wanted == phase
                    && is_rpc()
                    && number.is_none_or(|number| number == call.number)
                    && peer.as_ref().is_none_or(|peer| self.is(peer, context.peer))
            }
            _ => false,
        };
        is_event && self.is(&moment.subject, context.it) && labsim::elapsed() >= moment.after
    }

    /// Returns true if `party`, a server or client, matches `target`.
    fn is(&self, target: &Target, party: Option<Party>) -> bool {
        match (target, party) {
            (Target::Client(wanted), Some(Party::Client(client))) => wanted.is_none_or(|wanted| wanted == client),
            (Target::Follower, Some(Party::Server(server))) => self.leader.is_none_or(|leader| leader.server != server),
            (Target::All, Some(Party::Server(_))) => true,
            (_, Some(Party::Server(server))) => self.server(target, Context::default()) == Some(server),
            _ => false,
        }
    }

    /// Resolves `target` to a single server. Returns `None` if it does not currently refer to exactly one server.
    fn server(&self, target: &Target, context: Context) -> Option<usize> {
        let (names, leader) = (&self.script.as_ref()?.names, self.leader.map(|leader| leader.server));
        let of_party = |party| if let Some(Party::Server(server)) = party { Some(server) } else { None };
        match target {
            Target::Server(server) => Some(*server).filter(|server| *server < self.apart.len()),
            Target::Named(name) => names.get(name).copied(),
            Target::Leader => leader,
            Target::Follower => {
                let followers = || (0..self.apart.len()).filter(|server| Some(*server) != leader);
                followers().find(|server| names.values().all(|named| named != server)).or(followers().next())
            }
            Target::It => of_party(context.it),
            Target::Peer => of_party(context.peer),
            Target::All | Target::Client(_) => None,
        }
    }

    /// Resolves `targets` to a sorted list of distinct servers.
    pub(super) fn servers<'a>(&self, targets: impl IntoIterator<Item = &'a Target>, context: Context) -> Vec<usize> {
        let of = |target: &Target| match target {
            Target::All => (0..self.apart.len()).collect(),
            _ => Vec::from_iter(self.server(target, context)),
        };
        Vec::from_iter(targets.into_iter().flat_map(of).collect::<BTreeSet<usize>>())
    }
}
