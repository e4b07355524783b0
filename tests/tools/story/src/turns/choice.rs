//! Chooses the turns whose code `lab why --lines` lists.

use std::collections::BTreeSet;

use grading::check::{Class, Code, Finding, Kind};
use plumbing::listing_request::{Choice, ChosenTurn, DiskCopy, Moment, Relevance};

use super::Turns;
use crate::events::Action::{Encode, Load, Lock, Put, Spawn, Take};
use crate::events::What::{
    self, Apply, Boot, Call, Compact, Deliver, End, Flow, Installed, Invoke, Kill, NoReply, Probe, Restart, Return,
    ThreadBegin, ThreadEnd, Timer, Write,
};
use crate::events::{Body, Event, Key, Trace, Wait, topology};
use crate::facts::{Model, Run};
use crate::frames::line_sending;
use crate::{Mark, MarkKind, Story};

/// The most turns that are added only because they are the latest of their kind.
const LATEST_TURNS_MAX: usize = 8;

/// The serial number of the thread that runs the test.
const TEST_THREAD: u32 = 0;

/// The most shares of the decisive reaction that are examined.
const SHARES_MAX: usize = 8;

struct Chooser<'a> {
    turns: &'a Turns<'a>,
    trace: &'a Trace<'a>,
    /// An event of the turn that the report marks.
    marked: Option<Event<'a>>,
    chosen: Choice,
}

impl<'a> Turns<'a> {
    /// Chooses the turns behind `finding`, whose report has this `story` and this `mark`. The test has started
    /// with this number of `servers`.
    pub fn of_failure(&'a self, servers: usize, finding: &Finding, story: &Story, mark: Option<&Mark>) -> Choice {
        let trace = &self.trace;
        let model = Model::new(trace, topology(self.record, servers));
        let Some(run) = Run::new(&model, finding) else { return Choice::default() };
        let mut chooser = Chooser { turns: self, trace, marked: None, chosen: Choice::default() };

        let steps = Vec::from_iter(story.steps.iter().filter_map(|step| trace.event(step.event)));
        let marked = mark.and_then(|mark| trace.event(mark.event?));
        chooser.marked = marked;
        if let Some(marked) = marked {
            chooser.add_with_calls(&run, marked, Relevance::Marked);
        }
        // The run may be stopped before the turn of a busy thread has run any line.
        if let Some(marked) = marked.filter(|_| finding.code == Code::BusyLoop)
            && let Some(earlier) = chooser.end_of_previous_turn(marked)
        {
            chooser.add(earlier, Relevance::Marked);
        }
        let has_stopped = mark.is_some_and(|mark| matches!(mark.kind, MarkKind::LastRequest | MarkKind::Exit));
        if let Some(marked) = marked.filter(|_| has_stopped) {
            chooser.add_last_turn(&run, marked);
        }
        // Any thread may happen to notice that something is missing, or that a history is not linearizable.
        let is_end_by_chance = finding.is_omission || finding.kind == Kind::NotLinearizable;
        for step in steps.iter().filter(|step| !is_end_by_chance || !matches!(step.what, End)) {
            chooser.add_with_calls(&run, step, Relevance::Cited);
        }
        // Probes are slow until the last chosen turn, which matters in a run that is too long to record.
        if marked.is_none() || finding.is_omission && trace.is_complete() {
            chooser.add_latest(&run);
        }

        // What a reaction does after its mark matters only if the failure is that it has done too little.
        let is_incomplete = finding.is_omission || finding.class() == Class::Warning;
        let reaction = marked.map(|marked| self.rest_of_reaction(marked, is_incomplete)).unwrap_or_default();
        let is_omission = is_incomplete || finding.waited_since.is_some();
        let dispatcher = mark.and_then(|mark| Some(mark.dispatcher.as_ref()?.place.clone()));

        let late_leader = marked.filter(|_| finding.code == Code::CommandSentLate);
        let request = late_leader.and_then(|it| trace.on_node_before(it).find(is!(What::Send(it) if it.is_request)));
        let skipped = request.and_then(|it| line_sending(&run, it).or_else(|| run.own_line(it))).map(str::to_owned);

        let is_cited = |probe: &Event<'_>| steps.iter().any(|step| probe.is_caused_by(step));
        let failed_probe = run.before.iter().filter(is!(Probe { lacks: Some(_) })).find(is_cited);
        let copy = failed_probe.map(|probe| (probe, probe.node));
        let copy = copy.or(finding.rests_on_copy.then(|| (run.end, run.server())));
        let copy = copy.and_then(|(event, server)| {
            let save = self.last_save(server, event.number).and_then(|save| self.moment(save));
            Some(DiskCopy { event: event.number, server: server?.0 - run.group_with(server?)?.first, save })
        });
        let stack = run.end.stack().into_iter().chain(finding.place.as_deref()).map(str::to_owned);
        let panic = self.moment(run.end).filter(|_| finding.kind == Kind::Panic).map(|end| (end.turn, stack.collect()));
        let is_of_clients = finding.kind == Kind::NotLinearizable;
        Choice { reaction, dispatcher, skipped, is_omission, copy, panic, is_of_clients, ..chooser.chosen }
    }

    /// Returns the first moment of each share of the reaction that contains `marked`, apart from its own. Unless
    /// `has_later` is true, these are only the shares that may have led to it.
    fn rest_of_reaction(&'a self, marked: Event<'a>, has_later: bool) -> Vec<Moment> {
        let trace = &self.trace;
        let others = trace.reaction_with(marked).filter(|share| trace.share_of(marked) != Some(share));
        let passes_on = |event: Event<'_>| {
            event.number < marked.number && (matches!(event.what, Flow(Put | Spawn)) || event.notifies())
        };
        let shares = others.filter(|share| has_later || trace.events_in(share).any(passes_on));
        // The test's announcement of a call precedes the turn that serves it.
        let firsts = shares.filter_map(|share| {
            trace.events_in(share).find(|it| it.node == marked.node && !matches!(it.what, Call { .. } | Kill))
        });
        firsts.take(SHARES_MAX).filter_map(|first| self.moment(first)).collect()
    }

    /// Chooses the turns that send, handle and receive the RPC with this number.
    pub fn of_call(&self, call: u64) -> Choice {
        let mut chooser = Chooser { turns: self, trace: &self.trace, marked: None, chosen: Choice::default() };
        chooser.add_call(call, Relevance::Cited);
        chooser.chosen
    }
}

impl<'a> Chooser<'a> {
    /// Adds the last whole turn of the thread of `marked`, if that is a later one.
    fn add_last_turn(&mut self, run: &Run<'a>, marked: Event<'a>) {
        let mut later = self.trace.of_thread(marked.thread, marked.number..run.end.number).rev();
        let end =
            later.find(|event| matches!(event.what, ThreadEnd) || event.wait().is_some_and(|it| it != Wait::Lock));
        if let Some(end) = end.filter(|end| !self.is_same_turn(end, marked)) {
            self.add(end, Relevance::Stalled);
        }
    }

    /// Adds the turn of `event`, the turns of the calls that it is involved in, and the execution of their entries.
    fn add_with_calls(&mut self, run: &Run<'a>, event: Event<'a>, relevance: Relevance) {
        if matches!(event.what, Boot(_) | Restart)
            && let Some(load) = self.load_at_start(event)
        {
            return self.add(load, relevance);
        }
        self.add(event, relevance);
        if let Some(waker) =
            self.waker_of(event).filter(|_| relevance == Relevance::Marked && self.input_of(event).is_none())
        {
            self.add(waker, Relevance::Related);
        }
        let invoke = if let What::Result { invoke, .. } = event.what { self.trace.event(invoke) } else { Some(event) };
        let of_client = invoke.and_then(|invoke| run.call(invoke)?.last_request()).map(|request| request.send);
        let is_output =
            |event: &Event<'_>| event.sent().is_some_and(|it| !it.is_request || relevance == Relevance::Marked);
        let sent = self
            .rest_of_turn(event)
            .find(is_output)
            .or_else(|| self.start_of_turn(event).find(is!(What::Send(it) if !it.is_request)));
        for involved in [Some(event), self.input_of(event), of_client, sent].into_iter().flatten() {
            if involved.does(Take) && involved.is_snapshot_message() {
                self.add_making(run, involved);
            }
            let Some(call) = involved.call() else { continue };
            self.add_call(call, Relevance::Related);
            for arrival in self.trace.arrivals_of(call) {
                self.add_execution(run, arrival);
            }
        }
    }

    /// Returns the event in which a server that starts at `start` first reads its disk, unless it is its first start.
    fn load_at_start(&self, start: Event<'a>) -> Option<Event<'a>> {
        let restart = [start].into_iter().chain(self.trace.on_node_before(start)).find(is!(Restart))?;
        self.trace.on_node_after(restart).find(is!(Flow(Load)))
    }

    /// Adds the turn in which a service handles the entry of the request that `arrival` delivers. The server of the
    /// request is preferred. If the entry is unknown, adds the turn that woke the handler before it replied.
    fn add_execution(&mut self, run: &Run<'a>, arrival: Event<'a>) -> Option<()> {
        let Some(first) = run.first_receipt(arrival) else {
            let reply = self.trace.reply_to(arrival).filter(|reply| !self.is_same_turn(reply, arrival))?;
            let is_of_service = matches!(arrival.arrived()?.body, Body::Other(_));
            self.add(self.waker_of(reply)?, if is_of_service { Relevance::Cited } else { Relevance::Related });
            return Some(());
        };
        let after = |start| self.trace.on_node_after(start).find(|it| it.received_index() == first.received_index());
        // If a server restores a snapshot in the marked turn, it may execute the entry once more.
        let again = self.marked.and_then(after).filter(|receipt| !receipt.is_snapshot_message());
        for receipt in [after(arrival).unwrap_or(first)].into_iter().chain(again) {
            self.add(self.trace.linked(receipt, Key::HANDLED_IN).unwrap_or(receipt), Relevance::Cited);
        }
        Some(())
    }

    /// Adds the turns that made the snapshot which a service receives in `restore`. If those are unknown, adds the turn
    /// in which the snapshot's sender, or else this server, received its last entry.
    fn add_making(&mut self, run: &Run<'a>, restore: Event<'a>) -> Option<()> {
        if let Some((section, encoding)) = run.making_of(restore) {
            [section, encoding].into_iter().for_each(|event| self.add(event, Relevance::Cited));
            return Some(());
        }
        let index = restore.received_index()?;
        let arrival = run.lineage(restore, index).for_index.and_then(|arrival| arrival.arrived());
        let maker = arrival.map_or(restore.node, |request| Some(request.from));
        let mut earlier = self.trace.on_node_until(maker, restore.number);
        let receipt = earlier.rfind(|event| event.received_index() == Some(index) && !event.is_snapshot_message())?;
        self.add(self.trace.linked(receipt, Key::HANDLED_IN).unwrap_or(receipt), Relevance::Cited);
        Some(())
    }

    /// Adds what the finding's server did last. Each kind of thread has a latest turn with an effect, and a latest turn.
    fn add_latest(&mut self, run: &Run<'a>) -> Option<()> {
        let leader = || run.wins().next_back()?.node;
        let server = run.server().or_else(leader).or_else(|| run.before.iter().find_map(|event| event.node))?;
        // A log that is too large, or that lacks a command, may follow from a call that had no effect.
        let call = match run.finding.code {
            Code::LimitExceeded => run.events_of(server).rfind(is!(Compact { .. })).zip(Some(Relevance::Marked)),
            Code::NoProgress => run.events_of(server).rfind(is!(Call { .. })).zip(Some(Relevance::Cited)),
            _ => None,
        };
        if let Some((call, relevance)) = call.filter(|_| self.marked.is_none()) {
            self.add(call, relevance);
        }
        // The test's queries, such as `status`, are not work that the server has chosen to do.
        let trace = self.trace;
        let is_query = move |event: &Event<'a>| {
            let input = trace.input_behind(event);
            let is_of_test = event.thread == TEST_THREAD;
            is_of_test || input.is_some_and(|input| input.thread != event.thread && input.does(Put))
        };
        let events = run.events_of(server).filter(move |event| !is_query(event));
        let effects =
            events.clone().filter(is!(What::Send(_) | Write { .. } | Compact { .. } | Flow(Spawn | Put | Encode)));
        self.add_latest_of_jobs(effects, Relevance::Related);
        self.add_latest_of_jobs(events.filter(is!(Flow(_) | Deliver(_) | Timer { .. } | ThreadBegin)), Relevance::Idle);
        Some(())
    }

    fn add_latest_of_jobs(&mut self, events: impl DoubleEndedIterator<Item = Event<'a>>, relevance: Relevance) {
        let (mut threads, mut jobs) = (BTreeSet::new(), BTreeSet::new());
        let trace = self.trace;
        let latest = events.rev().filter(|event| threads.insert(event.thread) && jobs.insert(trace.job(event)));
        latest.take(LATEST_TURNS_MAX).for_each(|event| self.add(event, relevance));
    }

    /// Adds the turns that build, send, handle and receive an RPC. In some designs, a turn only passes a message on.
    /// The turn of the thread that does the work is then added too.
    fn add_call(&mut self, call: u64, relevance: Relevance) {
        for event in self.trace.of_call(call).filter(is!(What::Send(_) | Deliver(_) | NoReply { .. })) {
            self.add(event, relevance);
            let worker = if event.sent().is_some() { self.producer_of(event) } else { self.trace.handover_of(event) };
            if let Some(worker) = worker {
                self.add(worker, relevance);
            }
        }
    }

    /// If the turn of `send` has neither an input nor a lock, returns the event that spawned or woke its thread.
    fn producer_of(&self, send: Event<'a>) -> Option<Event<'a>> {
        if self.start_of_turn(send).any(is!(Flow(Lock) | Deliver(_) | NoReply { .. } | Timer { .. } | Invoke { .. })) {
            return None;
        }
        self.waker_of(send).or_else(|| self.trace.spawn_of(send.thread))
    }

    /// Returns the event of another thread that has ended the wait before the turn of `event`.
    fn waker_of(&self, event: Event<'a>) -> Option<Event<'a>> {
        self.trace.linked(self.end_of_previous_turn(event)?, Key::WOKEN_BY)
    }

    fn end_of_previous_turn(&self, event: Event<'a>) -> Option<Event<'a>> {
        self.trace.in_thread_before(event).find(|earlier| !self.is_same_turn(earlier, event))
    }

    fn add(&mut self, event: Event<'a>, relevance: Relevance) {
        // The test's own events surround the code that it calls.
        let inner = match event.what {
            Call { .. } | Kill => self.trace.in_thread_after(event).find(is!(Flow(_) | Return { .. })),
            Compact { .. } => self.rest_of_turn(event).find(is!(Flow(_))),
            Return { .. } => self.trace.in_thread_before(event).find(is!(Flow(_) | Call { .. })),
            Apply { .. } | Installed { .. } => {
                self.trace.on_node_before(event).find(|it| it.does(Put) && it.is_apply_message())
            }
            _ => None,
        };
        let served = matches!(event.what, Call { .. } | Kill | Compact { .. }).then(|| self.trace.handover_of(event));
        let moment = self.turns.moment(served.flatten().or(inner).unwrap_or(event));
        self.chosen.turns.extend(moment.map(|moment| ChosenTurn { moment, relevance }));
    }

    /// Returns the input that was passed on to the thread of `event`, or else the latest one up to `event` in its turn,
    /// or else the first one after it.
    fn input_of(&self, event: Event<'a>) -> Option<Event<'a>> {
        let input = self.trace.input_behind(event);
        if input.and_then(|input| self.trace.handover_of(input)).is_some_and(|take| take.thread == event.thread) {
            return input;
        }
        let mut in_turn = [event].into_iter().chain(self.start_of_turn(event)).chain(self.rest_of_turn(event));
        in_turn.find(|event| {
            let is_of_test = matches!(event.what, Call { .. } | Compact { .. } | Kill | Invoke { .. });
            is_of_test || matches!(event.what, Deliver(_) | NoReply { .. }) || event.received_index().is_some()
        })
    }

    /// Returns the events before `event` in its turn, the latest first.
    fn start_of_turn(&self, event: Event<'a>) -> impl Iterator<Item = Event<'a>> {
        let earlier = self.trace.of_thread(event.thread, 0..event.number).rev();
        earlier.take_while(move |earlier| self.is_same_turn(earlier, event))
    }

    fn rest_of_turn(&self, event: Event<'a>) -> impl Iterator<Item = Event<'a>> {
        self.trace.in_thread_after(event).take_while(move |later| self.is_same_turn(later, event))
    }

    fn is_same_turn(&self, one: Event<'_>, other: Event<'_>) -> bool {
        self.turns.is_same_turn(one, other)
    }
}
