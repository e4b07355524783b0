//! Finds threads that have exited, and servers that have stopped sending.

use std::collections::{BTreeMap, BTreeSet};

use super::threads::Thread;
use super::{Clue, Rank, Stall};
use crate::MarkKind;
use crate::events::Action::{Lock, Spawn, Take};
use crate::events::What::{Invoke, ThreadEnd};
use crate::events::descriptions::seconds;
use crate::events::{Event, Key};

impl<'a> Stall<'a> {
    /// Returns the *permanent* threads, which a server or client spawns at startup and usually keeps until it stops.
    pub(super) fn permanent_threads(&self) -> Vec<Thread<'_, 'a>> {
        let mut first_uses = BTreeMap::new();
        let mut spawns = BTreeMap::<_, usize>::new();
        for event in &self.events {
            let is_server = self.run.group_of(event).is_some();
            if matches!(event.what, Invoke { .. }) || is_server && event.message().is_some() {
                first_uses.entry(event.node).or_insert(event.number);
            } else if event.does(Spawn) && !is_server {
                *spawns.entry((event.node, event.place())).or_default() += 1;
            }
        }
        let is_at_start = |spawn: Event<'a>| {
            first_uses.get(&spawn.node).is_none_or(|first| spawn.number < *first)
                && spawns.get(&(spawn.node, spawn.place())) <= Some(&1)
                && self.trace.spawn_of(spawn.thread).is_none()
        };
        let permanent =
            self.threads.iter().filter(|(thread, _)| self.trace.spawn_of(**thread).is_some_and(is_at_start));
        permanent.map(|(_, events)| &events[..]).collect()
    }

    /// Describes the permanent threads that have exited. It skips a thread that never waited for input, which had a
    /// single task, and a thread that waited at the same line as a later thread, which replaced it (such as a per-term
    /// timer).
    pub(super) fn exits(&self) -> Vec<Clue<'a>> {
        let mut threads = self.permanent_threads();
        let permanent = BTreeSet::from_iter(threads.iter().map(|thread| thread[0].thread));
        let of_others = self.events.iter().filter(|it| it.wait().is_some() && !permanent.contains(&it.thread));
        let shared = BTreeSet::from_iter(of_others.map(|wait| (wait.node, wait.place())));
        threads.retain(|thread| thread.iter().any(is!(ThreadEnd)) && self.awaited.is_expected(thread[0]));
        let is_unshared = |input: &Event<'_>| !shared.contains(&(input.node, input.place()));
        threads.retain(|thread| thread.iter().find(|it| it.is_input()).is_some_and(is_unshared));
        threads.into_iter().filter_map(|thread| self.stopped(Rank::Exit, thread, None)).collect()
    }

    /// Describes the servers that used to send requests, but have not sent or received one for a long time.
    pub(super) fn silences(&self) -> Vec<Clue<'a>> {
        let of_raft = self.unwoken_senders().or_else(|| self.overdue_raft_request());
        if let Some(clue) = of_raft.or_else(|| self.silent_candidate()) {
            return vec![clue];
        }
        let mut last_sends = BTreeMap::new();
        for &event in self.events.iter().filter(|event| event.message().is_some_and(|message| message.is_request)) {
            if !self.is_old(event) {
                last_sends.remove(&event.node);
            } else if event.sent().is_some() && self.run.group_of(event).is_some() && self.awaited.is_expected(event) {
                last_sends.insert(event.node, event);
            }
        }
        last_sends.into_values().filter_map(|send| self.silence(send, "")).collect()
    }

    /// Describes a server's last request, and what became of the thread that chose to send it.
    pub(super) fn silence(&self, send: Event<'a>, receiver: &str) -> Option<Clue<'a>> {
        self.run.own_place(send)?;
        let choice = self.step_choosing(send);
        let thread = self.thread_of(choice)?;
        let request = send.sent()?;
        let lasted = seconds(self.run.end.at.saturating_sub(send.at));
        let text =
            format!("{} sends {}{receiver}, and then no other for {lasted} s", self.trace.actor(send), request.method);
        // A Raft server should never be silent, but another server may have finished its work before the stall.
        let rank = if request.is_of_raft() || send.at >= self.since { Rank::Silence } else { Rank::Doubtful };
        let mut clue = self.clue(rank, choice, text, "this leads to the last request").at(send);
        clue.mark = clue.mark.map(|mark| mark.of_kind(MarkKind::LastRequest));
        if !self.is_old(thread.last()?) && !thread.iter().any(is!(ThreadEnd)) {
            clue.lines[0].text += &format!("; its thread `{}` keeps running", self.trace.thread_name(choice));
        } else if let Some(stopped) = self.stopped(rank, thread, None) {
            clue.lines.extend(stopped.lines);
            clue.mark = stopped.mark;
        }
        Some(clue)
    }

    /// Returns the critical section or other event that led to a request, skipping a thread spawned only to send it.
    pub(super) fn step_choosing(&self, send: Event<'a>) -> Event<'a> {
        let inputs = self.thread_of(send).unwrap_or_default().iter().filter(|it| it.is_input() && !it.does(Take));
        let step = self.trace.linked(send, Key::WAKER).filter(|_| inputs.count() == 1).unwrap_or(send);
        let mut earlier = [step].into_iter().chain(self.trace.in_thread_before(step));
        earlier.find(|event| event.does(Lock) && self.run.own_place(event).is_some()).unwrap_or(step)
    }
}
