//! Adds story lines that show how each [`Subject`] of a finding, such as a server's term or vote, got its value.

use std::collections::BTreeSet;

use labsim::shared_sort;
use raft_interface::{EntryId, Index, PeerProgress, ServerId};

use super::Weight::{Cited, Context, Evidence};
use super::{Subject, Walk};
use crate::events::What::{
    self, Append, Applied, Apply, Boot, Call, Commit, Crash, Deliver, Installed, Members, Progress, Restart, Role,
    Snapshot, Sync, Term, Timer, Truncate, Values, Vote, Write,
};
use crate::events::descriptions::role_name;
use crate::events::sentences::{entry, log};
use crate::events::{Body, Event, Message, TypedEvent};
use crate::facts::{Verdict, incoming_snapshot};
use crate::{Fact, Field, Relation};
use grading::check::Code;

const EVENTS_MAX: usize = 3;

impl<'a> Walk<'a> {
    pub(super) fn show_subject(&mut self, subject: Subject) -> Option<()> {
        let run = self.run;
        match subject {
            Subject::Cited => {
                // Show a reply as its request, because a request's line also describes the reply.
                let cited = run.cited().filter(|event| event.is_evidence_for(run.finding));
                self.show_latest(cited.map(|event| run.trace.request_for(event).unwrap_or(event)));
            }
            Subject::LastCommand => self.show_last_command()?,
            Subject::Snapshots => {
                self.show_snapshots(run.server().or_else(|| run.before.iter().rfind(is!(Snapshot(_)))?.node)?)
            }
            _ => self.show_subject_of(run.server()?, subject)?,
        }
        Some(())
    }

    fn show_subject_of(&mut self, server: ServerId, subject: Subject) -> Option<()> {
        let run = self.run;
        let mut own = run.events_of(server);
        match subject {
            Subject::Input => self.show(Evidence, self.input()),
            Subject::Sender => {
                let request = self.input()?.arrived_request()?;
                let has_role = |event: Event<'_>| event.won_term().or(event.candidacy()) == Some(request.term);
                self.show(Context, run.last(request.from, has_role));
            }
            Subject::Output => self.show(Evidence, run.noticed().filter(|event| event.sent().is_some())),
            Subject::Office => self.show_office(server, self.input().filter(is!(Deliver(_))).unwrap_or(run.end))?,
            Subject::OfficeChange => {
                let change = own.rfind(is!(Role { .. } | Term { .. }))?;
                self.show_office(server, change);
                self.show(Evidence, run.input_of(change));
                self.show_change(change)?;
            }
            Subject::Votes => self.show_votes(server),
            Subject::Election => self.show_election(server)?,
            Subject::Rival => self.show_rival(server)?,
            Subject::Entry => self.show_entry(server, 1)?,
            Subject::PeerEntry => self.show_entry(run.peer()?, 0)?,
            Subject::LastEntry => {
                let request = self.input().unwrap_or(run.end);
                let shown =
                    run.state_after(server, |event| event.number <= request.number).map(|state| state.log.last());
                let last = shown.or_else(|| run.accepted_before(request).iter().map(|(_, it)| it.end()).max())?;
                self.show(Evidence, run.sources_of(server, last.index, None, request).next());
            }
            Subject::Acknowledgments => {
                let mut peers = BTreeSet::new();
                let mut all = run.support(own.next_back()?, run.finding.index?).acknowledgments;
                all.retain(|(_, request)| peers.insert(request.to));
                self.show_latest(all.into_iter().map(|(arrival, _)| arrival).rev());
            }
            Subject::StaleReply => self.show_stale_reply(server)?,
            Subject::HigherTerm => {
                let finding = run.finding;
                let term = if finding.code == Code::CandidateIgnoresLeader { finding.term } else { finding.expected };
                let mut in_time = own.filter(|event| finding.since.is_none_or(|since| event.at <= since));
                self.show(Evidence, in_time.rfind(is!(Deliver(message) if Some(message.term) == term)));
            }
            Subject::LowerTerm => self.show(Evidence, run.reply_of_passed_term(server).filter(|_| !run.has_views())),
            Subject::Author => {
                let index = run.finding.index?;
                let entry = run.now(server)?.log.at(index)?;
                let created = run.before.iter().find(|event| event.appended(index) == Some(entry))?;
                self.show(Evidence, created);
                self.show(Context, self.end_of_office(created));
            }
            Subject::MatchIndex => self.show_progress(run.peer()?, "match index", |progress| progress.matched),
            Subject::Decrease => self.show_decrease(server)?,
            Subject::Indexes => {
                let mut current = own.rev().take_while(|event| !matches!(event.what, Restart));
                self.show(Evidence, current.clone().find(is!(Commit { .. })));
                self.show(Evidence, current.clone().find(is!(Applied { .. })));
                self.show(Evidence, current.find(is!(Apply { .. })));
            }
            Subject::Deliveries => self.show_latest(own.filter(is!(Apply { .. } | Installed { .. } | Restart))),
            Subject::Configurations => {
                let changes = own.rev().filter(is!(Members { .. })).filter(|event| event.at < run.end.at);
                changes.take(2).for_each(|change| self.show(Evidence, change));
            }
            Subject::Save => self.show_save(server)?,
            Subject::Disk => {
                self.show(Evidence, own.clone().rfind(is!(Write { .. })));
                self.show(Evidence, own.rfind(is!(Sync { .. })));
            }
            Subject::Restart => {
                let crash = own.clone().rfind(is!(Crash))?;
                let mut earlier = self.trace.on_node_before(crash);
                self.show(Context, earlier.clone().find(is!(Vote { .. } | Append { .. } | Truncate(_) | Snapshot(_))));
                self.show(Context, earlier.find(is!(Sync { .. })));
                self.show(Evidence, crash);
                self.show(Evidence, own.rfind(is!(Boot(_))).filter(|boot| boot.number > crash.number));
            }
            Subject::Cited | Subject::LastCommand | Subject::Snapshots => {}
        }
        Some(())
    }

    /// Returns what the server was handling when the check raised the finding.
    fn input(&self) -> Option<Event<'a>> {
        let run = self.run;
        let input = run.input_of(run.noticed().unwrap_or(run.end)).filter(|_| !run.finding.is_omission)?;
        (input.node == run.server() || matches!(input.what, Call { .. })).then_some(input)
    }

    /// Shows the last few of `events`, at most one per timestamp.
    fn show_latest(&mut self, events: impl DoubleEndedIterator<Item = Event<'a>>) {
        let trace = self.trace;
        let mut instants = BTreeSet::new();
        let told = events.rev().filter(|event| trace.sentence(event).is_some() && instants.insert(event.at));
        told.take(EVENTS_MAX).for_each(|event| self.show(Evidence, event));
    }

    /// Shows how `server` got the role and the term that it had before the critical section of `until`.
    fn show_office(&mut self, server: ServerId, until: Event<'_>) -> Option<()> {
        let is_change = |event: Event<'_>| event.changes_role_or_term() || matches!(event.what, Boot(_));
        self.show_change(self.run.last(server, |event| event.at < until.at && is_change(event))?)
    }

    fn show_change(&mut self, change: Event<'a>) -> Option<()> {
        let state = self.run.state_after(change.node?, |event| event.at <= change.at);
        let Some(state) = state.filter(|_| matches!(change.what, Term { .. })) else {
            let is_first_start = matches!(&change.what, Boot(whole) if whole.state.term == 0);
            return (!is_first_start).then(|| self.show(Evidence, change));
        };
        let role = role_name(state.role);
        self.tell(Evidence, change, format!("{} is a {role} in term {}", self.trace.actor(change), state.term));
        Some(())
    }

    /// Returns the first event after `event` in which its server crashes or changes its role.
    fn end_of_office(&self, event: Event<'a>) -> Option<Event<'a>> {
        self.trace.on_node_after(event).find(is!(Crash | Role { .. })).filter(|end| end.at < self.run.end.at)
    }

    /// Shows the last successful reply to a request from an earlier term, that request, and the end of that term.
    fn show_stale_reply(&mut self, server: ServerId) -> Option<()> {
        let run = self.run;
        let term = run.now(server).map(|state| state.term).or(run.finding.term)?;
        let is_stale = |reply: Message<'_>| {
            let is_meant =
                !reply.is_request && !reply.is_rejection() && run.peer().is_none_or(|peer| reply.from == peer);
            is_meant && (1..term).contains(&run.trace.term_asked(reply))
        };
        // If there are several stale replies, prefer one that changed the leader's next or match indexes.
        let inputs = run.events_of(server).rev().filter(is!(Progress(_))).filter_map(|it| self.trace.trigger(it));
        let arrival = inputs.chain(run.events_of(server).rev()).find(|event| event.arrived().is_some_and(is_stale))?;
        let send = self.trace.sending_of(arrival.arrived()?)?;
        self.show(Evidence, send);
        self.show(Context, self.end_of_office(send));
        self.show(Evidence, arrival);
        Some(())
    }

    /// Shows the server's last two votes, from its view or else from its replies.
    fn show_votes(&mut self, server: ServerId) {
        let run = self.run;
        let has_views = run.has_views();
        let is_vote = |event: &Event<'_>| match event.what {
            Vote { .. } => true,
            What::Send(reply) => !has_views && reply.body == Body::VoteReply { granted: true },
            _ => event.candidacy().is_some(),
        };
        let votes = Vec::from_iter(run.events_of(server).rev().filter(is_vote).take(2));
        votes.iter().for_each(|vote| self.show(Evidence, *vote));
        if let [second, first] = votes[..] {
            let mut between = self.trace.on_node_after(first).take_while(|event| event.number < second.number);
            self.show(Evidence, between.find(is!(Crash)));
            let fact = |vote| Some(Fact::about(server, vote, Field::Vote, run.trace.sentence(vote)?));
            self.story.facts = [first, second].into_iter().filter_map(fact).collect();
        }
    }

    /// Shows the candidacy of `server` and the votes that it has received, and concludes with its win.
    fn show_election(&mut self, server: ServerId) -> Option<()> {
        let run = self.run;
        let term = run.finding.term.or_else(|| run.wins().next_back()?.won_term())?;
        // An unused majority is detected at the server's next candidacy, so the election was one term earlier.
        let term = term.checked_sub((run.finding.code == Code::MajorityNotUsed).into())?;
        let election = run.election(server, term);
        if let Some(candidacy) = election.candidacy {
            self.show(Evidence, candidacy);
            // Show granted votes first, so that later refusals cannot crowd them out.
            let mut replies = Vec::from_iter(election.replies.iter().rev().copied());
            shared_sort::by_key(&mut replies, |reply| !is_granted(reply));
            for reply in replies.into_iter().take(EVENTS_MAX + 1) {
                self.show(if is_granted(reply) { Evidence } else { Context }, reply);
            }
        } else {
            self.show_subject_of(server, Subject::OfficeChange);
        }

        let won = election.won?;
        let mut text = self.trace.sentence(won)?;
        if election.verdict == Verdict::Wrong(()) && election.candidacy.is_some() && !run.may_have_configurations() {
            let members = run.cluster.configuration(server).members().count();
            text += &format!(", with {} of {members} votes", election.votes.len() + 1);
        }
        self.tell(Cited, won, text);
        self.is_concluded = true;
        Some(())
    }

    /// Shows the election of the other leader of the term, and a server that has voted for both.
    fn show_rival(&mut self, server: ServerId) -> Option<()> {
        let run = self.run;
        let term = run.finding.term.or_else(|| run.wins().next_back()?.won_term())?;
        let won = run.wins().find(|event| event.won_term() == Some(term) && event.node != Some(server))?;
        let rival = won.node?;
        self.show(Evidence, won);
        let own = run.election(server, term);
        for (voter, vote) in run.election(rival, term).votes {
            self.show(if own.votes.contains_key(&voter) { Evidence } else { Context }, vote);
        }
        let leads =
            |event: Event<'_>, leader| Fact::about(leader, event, Field::Role, format!("{leader} leads term {term}"));
        self.story.facts = vec![leads(won, rival), leads(own.won.unwrap_or(run.end), server)];
        self.story.relation = Relation::Same;
        self.story.headline = format!("{rival} and {server} both lead term {term}");
        Some(())
    }

    /// Shows where `server` got its entry at the finding's index, and when it committed or applied it. If the story
    /// compares two entries, `nth` is the position of this one in `Story::facts`.
    fn show_entry(&mut self, server: ServerId, nth: usize) -> Option<()> {
        let run = self.run;
        let mut section = self.trace.in_thread_before(run.end).take_while(|event| event.at == run.end.at);
        let removal = section.find(is!(Truncate(_)));
        let index = match (removal.map(|removal| &removal.what), run.finding.index) {
            (Some(Truncate(gone)), _) if run.peer().is_none() || run.finding.index.is_none() => gone.start,
            (_, index) => index?,
        };

        // The server may have had several entries at this index, so identify the entry by its commit or apply event.
        let mut own = run.events_of(server);
        let is_use = |event: &Event<'_>| match event.what {
            Apply { index: applied, .. } => applied == index && run.finding.code == Code::CommandsAppliedDiffer,
            Commit { index: last, before } => {
                (before + 1..=last).contains(&index) && run.finding.code != Code::CommandsAppliedDiffer
            }
            _ => false,
        };
        let used = if Some(server) == run.server() { own.rfind(is_use) } else { own.find(is_use) };
        // For the finding's own server, ignore earlier commits, because the finding is about its current entry.
        let used =
            used.filter(|it| Some(server) != run.server() || it.at == run.end.at || matches!(it.what, Apply { .. }));
        let until = used.or(removal).unwrap_or(run.end);
        self.show(Evidence, used.filter(|used| used.at < run.end.at || matches!(used.what, Apply { .. })));

        // If the log ends before `index`, show the source of its last entry instead.
        let state = run.state_after(server, |event| event.number < until.number);
        let held = state.as_ref().map_or(index, |state| index.min(state.log.last().index));
        let source = run.sources_of(server, held, used.and_then(TypedEvent::digest), until).next();
        self.show(Evidence, source);
        if state.as_ref().is_some_and(|state| held <= state.log.base.index) {
            let mut earlier = self.trace.on_node_before(until).filter(|it| it.node == Some(server));
            self.show(Evidence, earlier.find(is!(Snapshot(_))));
        }

        let text = match (used.map(|used| &used.what), state) {
            (Some(Apply { command, .. }), _) => format!("{server} executes {command}"),
            (_, Some(state)) => match state.log.at(index) {
                Some(own) => {
                    let command =
                        run.command_with(own.digest).map_or(String::new(), |command| format!(": `{command}`"));
                    format!("{server} has {}{command}", entry(EntryId { index, term: own.term }))
                }
                None => format!("{server} has {}", log(state.log.last())),
            },
            _ => return None,
        };
        self.set_entry_fact(nth, Fact { index: Some(index), ..Fact::about(server, until, Field::Entry, text) });
        Some(())
    }

    /// Records which entry the HTML page should highlight. The text of `fact` is used only if two entries are compared.
    fn set_entry_fact(&mut self, nth: usize, fact: Fact) {
        let is_pair = super::subjects::of(self.run).contains(&Subject::PeerEntry);
        let facts = &mut self.story.facts;
        match facts.last_mut() {
            _ if is_pair && nth == 1 => *facts = vec![fact],
            _ if is_pair => facts.insert(0, fact),
            Some(last) => (last.field, last.index) = (Field::Entry, fact.index),
            None => {}
        }
    }

    /// Shows the last changes of the next index or the match index that the finding's server keeps for `peer`, and the
    /// replies behind them, since its last restart. `index` selects one of the two.
    pub(crate) fn show_progress(&mut self, peer: ServerId, name: &str, index: fn(&PeerProgress) -> Index) {
        let Some(leader) = self.run.server() else { return };
        let mut shown = Vec::new();
        for event in self.run.events_of(leader) {
            match &event.what {
                Restart => shown = vec![(event, None)],
                Progress(all) => shown.push((event, all.iter().find(|it| it.server == peer).map(index))),
                _ => {}
            }
        }
        let changes = shown.windows(2).rev().filter(|pair| pair[0].1 != pair[1].1 && pair[1].1.is_some());
        // Skip the initialization if a later change is shown, because that line already states the previous value.
        for (_, pair) in changes.take(2).enumerate().filter(|(age, pair)| *age == 0 || pair[0].1.is_some()) {
            let (event, now) = (pair[1].0, pair[1].1.unwrap_or_default());
            // A view shows these indexes only in a leader, so a new leader may have kept an old one.
            let text = match pair[0].1 {
                Some(before) => format!("{leader} sets its {name} for {peer} from {before} to {now}"),
                None => format!("{leader}'s {name} for {peer} is now {now}"),
            };
            self.tell(Evidence, event, text);
            self.show(Evidence, self.trace.trigger(event).filter(is!(Deliver(reply) if reply.from == peer)));
        }
    }

    /// For a term or an index that has decreased, shows the event that set its earlier, higher value.
    fn show_decrease(&mut self, server: ServerId) -> Option<()> {
        let run = self.run;
        let sets_it = |event: Event<'_>| match run.finding.code {
            Code::TermFalls => matches!(event.what, Term { .. }),
            Code::CommitIndexFalls => matches!(event.what, Commit { .. }),
            Code::AppliedIndexFalls => matches!(event.what, Applied { .. }),
            _ => matches!(event.what, Snapshot(_)),
        };
        let rise =
            run.last(server, |event| event.at < run.end.at && (sets_it(event) || matches!(event.what, Boot(_))))?;
        self.show(Evidence, rise);
        let name = run.finding.figure.as_ref()?;
        self.story.facts = vec![
            Fact::about(server, rise, Field::Message, format!("{server}'s {name} is {}", run.finding.expected?)),
            Fact::about(server, run.end, Field::Message, format!("later it is {}", run.finding.actual?)),
        ];
        Some(())
    }

    fn show_snapshots(&mut self, server: ServerId) {
        let own = self.run.events_of(server);
        self.show(Evidence, own.clone().rfind(|event| incoming_snapshot(event).is_some()));
        self.show_latest(own.filter(is!(Snapshot(_) | Installed { .. } | Restart)));
    }

    /// Shows the change that is missing from the disk, the input that caused it, and the save that follows it.
    fn show_save(&mut self, server: ServerId) -> Option<()> {
        let run = self.run;
        let crash = run.restart_shown_by(run.end).and_then(|boot| self.trace.on_node_before(boot).find(is!(Crash)));
        let removal = run.finding.index.zip(run.finding.term).filter(|_| run.finding.code == Code::RestartWithOtherLog);
        let removal = removal.and_then(|(index, term)| run.removal_of(server, index, term));
        let change = removal.or_else(|| run.promised_change(server, crash.unwrap_or(run.end)))?;
        self.show(Context, run.input_of(change).filter(|input| !matches!(input.what, Timer { .. })));

        let disk = Vec::from_iter(run.disk_events_for(change));
        let save = disk.split_inclusive(|event| matches!(event.what, Sync { .. })).next().unwrap_or_default();
        save.iter().rev().take(EVENTS_MAX).for_each(|event| self.show(Evidence, *event));
        let outcome = if disk.is_empty() && self.trace.is_complete() { "; no write follows" } else { "" };
        self.tell(Evidence, change, self.trace.sentence(change)? + outcome);
        Some(())
    }

    /// Shows how the last leader received, appended and committed its last command. Without views, shows the last
    /// entries that reached each server instead.
    fn show_last_command(&mut self) -> Option<()> {
        let run = self.run;
        let won = run.wins().next_back()?;
        self.show(Evidence, won);
        if !run.has_views() {
            let mut receivers = BTreeSet::new();
            let mut is_new = |request: Message<'_>| !request.indexes().is_empty() && receivers.insert(request.to);
            let arrivals = run.before.iter().rev().filter(|event| event.arrived().is_some_and(&mut is_new));
            arrivals.take(EVENTS_MAX).for_each(|arrival| self.show(Evidence, arrival));
        }
        let mut own = run.events_of(won.node?).filter(|event| event.number > won.number);
        let append = own.clone().rfind(is!(Append { .. }))?;
        let Append { from, .. } = append.what else { return None };
        self.show(Evidence, run.input_of(append));
        self.show(Evidence, append);
        self.show(Evidence, own.find(is!(Commit { index, .. } if index >= from)));
        Some(())
    }

    /// Shows the last change to a test's own watched values, its input, earlier changes, and the last crash.
    fn show_values(&mut self) -> Option<()> {
        let run = self.run;
        let mut changes = run.before.iter().rev().filter(is!(Values { .. }));
        let last = changes.clone().find(|event| run.server().is_none_or(|server| event.node == Some(server)))?;
        self.show(Evidence, last);
        self.show(Evidence, run.input_of(last));
        self.show(Context, self.trace.on_node_before(last).find(is!(Values { .. })));
        self.show(Context, changes.find(|event| event.node != last.node));
        let own_crash = self.trace.on_node_before(last).find(is!(Crash));
        self.show(Context, own_crash.or_else(|| run.before.iter().rfind(is!(Crash))));
        Some(())
    }

    /// Shows the events that the finding cites, and the chain of recorded causes that leads to it.
    pub(super) fn show_causes(&mut self) {
        let run = self.run;
        let is_of_own_watcher = run.finding.code == Code::TestFindsViolation && run.finding.figure.is_some();
        if (is_of_own_watcher || !run.group.is_raft) && self.show_values().is_some() {
            return;
        }
        self.show_subject(Subject::Cited);
        // If the finding is an omission, the running thread merely detected it, so start from the last cited event.
        let last = self.trace.cause(run.end).filter(|_| !run.finding.is_omission).or(run.cited().next_back());
        let causes = std::iter::successors(last, |event| self.trace.cause(event)).take(200);
        let is_heartbeat = |request: Message<'_>| matches!(request.body, Body::AppendRequest { terms: [], .. });
        let is_notable = |event: &Event<'_>| match event.what {
            Deliver(request) => request.is_request && request.is_of_raft() && !is_heartbeat(request),
            What::Send(_) | Apply { .. } | Timer { .. } | Write { .. } | Sync { .. } => false,
            What::Stall | What::StallEnd => false,
            _ => true,
        };
        self.show_latest(Vec::from_iter(causes.filter(is_notable)).into_iter().rev());
    }
}

fn is_granted(arrival: Event<'_>) -> bool {
    arrival.arrived().is_some_and(|reply| !reply.is_rejection())
}
