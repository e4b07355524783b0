//! Checks that each message is consistent with its sender's role, term and log. The rules are Candidates.1,
//! Candidates.3, Leaders.1 (§5.2), RequestVote.1, AppendEntries.1 (§5.1), RequestVote.2, and AppendEntries.2 to .4
//! (§5.3, §5.4.1).
//!
//! A server that requests votes must be a candidate in that term, and a server that sends entries must be that term's
//! leader. This must hold when the message is built, although the role may change before it is sent. A server that
//! replies to the leader of its term must no longer be a candidate in that term.
//!
//! A server that grants a vote or accepts an AppendEntries request must have been in the request's term at some point.
//! A vote belongs to the term of its request, even if the reply is sent in a later term.
//!
//! A candidate must describe its log accurately, and a leader must send only entries from its own log.
//!
//! By granting a vote, a server claims that the candidate's log is at least as up to date as its own. By accepting an
//! AppendEntries request, it claims that its log contains all the new entries and the entry that precedes them. Each
//! claim must have been true at some point between the request and the reply.

use raft_interface::{EntryId, RoleName};

use super::AboutEntry;
use super::watcher::{CheckResult, Watcher};
use super::{ClusterModel, LastView, MessageEvent, RaftMessage, RequestSummary, of_term};
use testbed::check::{Code, Finding};

/// The watcher that checks a message against its sender's role, log and term.
#[derive(Debug, Default)]
pub(super) struct Senders;

impl Watcher for Senders {
    fn reads_view(&self) -> bool {
        true
    }

    #[inline]
    fn hear(&mut self, model: &ClusterModel, event: &MessageEvent<'_>) -> CheckResult {
        if !event.leaves {
            return Ok(());
        }
        roles(model, event)?;
        own_log(model, event)?;
        terms(model, event)
    }
}

/// The watcher that checks a granted vote or an accepted AppendEntries against the log of the server that replies.
#[derive(Debug, Default)]
pub(super) struct Replies;

impl Watcher for Replies {
    fn reads_view(&self) -> bool {
        true
    }

    #[inline]
    fn hear(&mut self, model: &ClusterModel, event: &MessageEvent<'_>) -> CheckResult {
        if event.leaves { logs(model, event) } else { Ok(()) }
    }
}

// The functions below are called only for a message that is leaving its sender.

/// Reports a message that needs a role that its sender never had in that term. Also reports a candidate that answers
/// the leader of its term and stays a candidate.
fn roles(model: &ClusterModel, event: &MessageEvent<'_>) -> CheckResult {
    let (me, term, server) = (event.from, event.term(), model.server(event.from));
    let Some(last_view) = server.last_view else { return Ok(()) };
    let finding = |code| Finding::of(code, me, event.at).peer(event.to).term(term).evidence([last_view.at, event.at]);
    let (role, code) = match event.payload {
        RaftMessage::RequestVote(_) => (RoleName::Candidate, Code::VoteRequestOfFollower),
        RaftMessage::AppendEntries(_) | RaftMessage::InstallSnapshot(_) => {
            (RoleName::Leader, Code::LeaderMessageOfNonLeader)
        }
        RaftMessage::Appended(_) | RaftMessage::Installed(_) => {
            let asked = model.asked(event.call).map(|asked| asked.term());
            if asked == Some(term) && (last_view.role, last_view.term) == (RoleName::Candidate, term) {
                return Err(Box::new(finding(Code::CandidateIgnoresLeader)));
            }
            return Ok(());
        }
        RaftMessage::Vote(_) => return Ok(()),
    };
    if !server.has_missed(role, term) {
        return Ok(());
    }
    let vote = last_view.voted_for.map_or("had not voted".to_owned(), |candidate| format!("had voted for {candidate}"));
    let own = last_view.term;
    let finding = finding(code).actual(term).expected(own).detail(format!(": it was in term {own} and {vote}"));
    let has_started_election = (own, last_view.voted_for) == (term, Some(me));
    let may_be_pre_vote = role == RoleName::Candidate && !has_started_election;
    Err(Box::new(finding.guess_if(may_be_pre_vote, "if this request is a pre-vote, it needs a separate RPC")))
}

/// Reports a request that misdescribes its sender's log, such as a RequestVote with a wrong last entry. The check is
/// skipped if the sender's last published role or term is not that of the request.
fn own_log(model: &ClusterModel, event: &MessageEvent<'_>) -> CheckResult {
    let (me, to, term, server) = (event.from, event.to, event.term(), model.server(event.from));
    let is_present = |last_view: &LastView| last_view.term == term;
    let Some(last_view) = server.last_view.filter(is_present) else { return Ok(()) };
    let differs = |id: &EntryId| server.log.term_at(id.index).is_some_and(|own| own != id.term);
    let finding = |code, id| Finding::of(code, me, event.at).peer(to).term(term).seen_entry(id);
    let (code, id) = match (event.payload, last_view.role) {
        (RaftMessage::RequestVote(args), RoleName::Candidate) if args.last != server.log.last() => {
            let own = server.log.last();
            let code = if args.last > own { Code::LastEntryOverstated } else { Code::LastEntryUnderstated };
            return Err(Box::new(finding(code, args.last).subject(of_term(own)).evidence([last_view.at, event.at])));
        }
        (RaftMessage::AppendEntries(args), RoleName::Leader) => {
            let new = (args.prev.index + 1..).zip(&args.entries);
            let mut new = new.map(|(index, entry)| EntryId { term: entry.term, index });
            let Some(id) = Some(args.prev).filter(differs).or_else(|| new.find(differs)) else { return Ok(()) };
            (Code::EntryDiffersFromOwn, id)
        }
        (RaftMessage::InstallSnapshot(args), RoleName::Leader) if differs(&args.last_included) => {
            (Code::SnapshotSentWithOtherTerm, args.last_included)
        }
        _ => return Ok(()),
    };
    Err(Box::new(finding(code, id).expected(server.log.term_at(id.index).unwrap_or_default()).evidence([event.at])))
}

/// Reports a server that grants a vote or accepts entries for a request from a term below its own.
fn terms(model: &ClusterModel, event: &MessageEvent<'_>) -> CheckResult {
    let (me, to) = (event.from, event.to);
    let Some(open) = model.open(me, event.call) else { return Ok(()) };
    let (asked, own) = (open.asked.term(), open.term_before);
    if asked >= own {
        return Ok(());
    }
    let code = match event.payload {
        RaftMessage::Vote(reply) if reply.granted => Code::StaleVoteGranted,
        RaftMessage::Appended(reply) if reply.success => Code::StaleAppendAccepted,
        _ => return Ok(()),
    };
    Err(Box::new(
        Finding::of(code, me, event.at).peer(to).term(own).actual(asked).expected(own).evidence([open.since, event.at]),
    ))
}

/// Reports a server that grants a vote or accepts an AppendEntries against its own log: the candidate's log is less up
/// to date, or the server lacks `prev` or the new entries. Any state of the log between the request and the reply may
/// justify the reply.
fn logs(model: &ClusterModel, event: &MessageEvent<'_>) -> CheckResult {
    let (me, to, server) = (event.from, event.to, model.server(event.from));
    let Some(open) = model.open(me, event.call).filter(|_| server.last_view.is_some()) else {
        return Ok(());
    };
    let log = &server.log;
    let finding =
        |code| Finding::of(code, me, event.at).peer(to).term(open.asked.term()).evidence([open.since, event.at]);
    Err(match (event.payload, open.asked) {
        (RaftMessage::Vote(reply), RequestSummary::Vote { last, .. }) if reply.granted && !open.could_accept => {
            let own = format!("its own log was more up to date ({})", of_term(log.last()));
            Box::new(finding(Code::VoteForShorterLog).seen_entry(last).subject(own))
        }
        (RaftMessage::Appended(reply), RequestSummary::Append { prev, .. }) if reply.success && !open.could_accept => {
            let finding = finding(Code::GapAccepted).due_entry(prev);
            match log.term_at(prev.index) {
                Some(term) => {
                    Box::new(finding.actual(term).subject(format!("its own entry there was from term {term}")))
                }
                None => Box::new(finding.subject(format!("its log ended at index {}", log.last().index))),
            }
        }
        (RaftMessage::Appended(reply), RequestSummary::Append { last, .. })
            if reply.success && open.had_last.is_none() =>
        {
            let lacks = open.lacks(log).unwrap_or(last);
            match log.term_at(lacks.index) {
                Some(term) => Box::new(finding(Code::ConflictKept).due_entry(lacks).actual(term)),
                None => Box::new(finding(Code::EntriesNotAppended).due_entry(lacks).actual(log.last().index)),
            }
        }
        (RaftMessage::Appended(reply), RequestSummary::Append { .. }) if reply.success => {
            let is_other = |id: &EntryId| {
                let own = log.at(id.index).filter(|own| own.term == id.term);
                model.written.get(id).zip(own).is_some_and(|(written, own)| *written != own)
            };
            let Some(other) = open.brought().find(is_other) else { return Ok(()) };
            Box::new(finding(Code::CommandStoredDiffers).due_entry(other))
        }
        _ => return Ok(()),
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use raft_interface::View;

    use crate::watch::test_fixtures::{
        Cluster, S0, S1, ViewExt, append, id, install, request_vote, rule_id, view, vote, yes,
    };

    /// Returns the rule that is broken, if any, when S1 receives the request `asked` and sends the reply `answered`. S1
    /// starts with entries of terms 1, 2, and publishes each log in `then` before it replies.
    fn judged(asked: RaftMessage<'_>, then: &[&[u64]], answered: RaftMessage<'_>) -> Option<&'static str> {
        let mut cluster = Cluster::new(2);
        cluster.publish(&view(S1, 2, &[1, 2]));
        let call = cluster.ask(S0, S1, asked);
        for log in then {
            cluster.publish(&view(S1, 3, log));
        }
        let answer = cluster.message_event(call, S1, S0, true, answered);
        terms(&cluster.model, &answer).and_then(|()| logs(&cluster.model, &answer)).err().and_then(rule_id)
    }

    /// Returns the rule that is broken, if any, when S0 publishes the states in `shown` and then sends `payload` to S1.
    fn sends(shown: &[View], payload: RaftMessage<'_>) -> Option<&'static str> {
        let mut cluster = Cluster::new(2);
        for view in shown {
            cluster.publish(view);
        }
        roles(&cluster.model, &cluster.message_event(1, S0, S1, true, payload)).err().and_then(rule_id)
    }

    #[test]
    fn only_candidates_ask_for_votes_and_only_leaders_send_entries_2a() {
        let follows = |term| view(S0, term, &[]);
        let campaigns = |term| View { role: RoleName::Candidate, ..follows(term) };
        let leads = |term| follows(term).leads();
        let (asks, heartbeat) = (request_vote(3, S0, id(0, 0)), append(3, S0, id(0, 0), &[]));
        let (asks, heartbeat) = (RaftMessage::RequestVote(&asks), RaftMessage::AppendEntries(&heartbeat));
        assert_eq!(sends(&[campaigns(3)], asks), None);
        assert_eq!(sends(&[campaigns(3), follows(4)], asks), None, "it was one when the message was made");
        assert_eq!(sends(&[leads(3), follows(3)], asks), None, "it won alone");
        assert_eq!(sends(&[follows(2)], asks), None, "it is not shown yet");
        assert_eq!(sends(&[follows(3)], asks), Some("Candidates.1"));
        assert_eq!(sends(&[campaigns(2), follows(4)], asks), Some("Candidates.1"));
        assert_eq!(sends(&[leads(3), follows(4)], heartbeat), None);
        assert_eq!(sends(&[campaigns(3)], heartbeat), None, "it has just won");
        assert_eq!(sends(&[campaigns(3), follows(3)], heartbeat), Some("Leaders.1"));
        assert_eq!(sends(&[campaigns(2), campaigns(4)], heartbeat), Some("Leaders.1"));
    }

    #[test]
    fn a_sender_describes_its_own_log_correctly_2b() {
        fn says(shown: &View, payload: RaftMessage<'_>) -> Option<&'static str> {
            let mut cluster = Cluster::new(2);
            cluster.publish(shown);
            own_log(&cluster.model, &cluster.message_event(1, S0, S1, true, payload)).err().and_then(rule_id)
        }
        let log = [1, 1, 3];
        let campaigns = |term| View { role: RoleName::Candidate, ..view(S0, term, &log) };
        let leads = |term| view(S0, term, &log).leads();
        let asks = |shown: View, last| says(&shown, RaftMessage::RequestVote(&request_vote(4, S0, last)));
        assert_eq!((asks(campaigns(4), id(3, 3)), asks(campaigns(5), id(1, 2))), (None, None));
        assert_eq!(
            (asks(campaigns(4), id(3, 4)), asks(campaigns(4), id(1, 2))),
            (Some("Candidates.1"), Some("Candidates.1"))
        );
        let sends =
            |shown: View, prev, terms: &[u64]| says(&shown, RaftMessage::AppendEntries(&append(4, S0, prev, terms)));
        assert_eq!((sends(leads(4), id(1, 1), &[1, 3]), sends(leads(5), id(2, 2), &[])), (None, None));
        assert_eq!(sends(leads(4), id(3, 3), &[4]), None, "it is not shown yet");
        assert_eq!(
            (sends(leads(4), id(1, 1), &[1, 4]), sends(leads(4), id(3, 2), &[])),
            (Some("Leaders.3"), Some("Leaders.3"))
        );
        let installs = |shown: View, last| says(&shown, RaftMessage::InstallSnapshot(&install(4, S0, last)));
        let short = || leads(4).with_snapshot(id(1, 2));
        assert_eq!((installs(short(), id(1, 2)), installs(short(), id(1, 1))), (None, None));
        assert_eq!(installs(short(), id(4, 2)), Some("SnapshotMatches"));
    }

    #[test]
    fn a_server_that_answers_a_leader_is_no_candidate_2a() {
        for (then, rule) in [(3, Some("Candidates.3")), (4, None)] {
            let mut cluster = Cluster::new(2);
            let campaigns = |term| View { role: RoleName::Candidate, ..view(S1, term, &[]) };
            cluster.publish(&campaigns(3));
            let call = cluster.ask(S0, S1, RaftMessage::AppendEntries(&append(3, S0, id(0, 0), &[])));
            cluster.publish(&campaigns(then));
            let says_yes = yes(3);
            let answer = cluster.message_event(call, S1, S0, true, RaftMessage::Appended(&says_yes));
            assert_eq!(roles(&cluster.model, &answer).err().and_then(rule_id), rule);
        }
    }

    #[test]
    fn a_vote_is_for_an_up_to_date_log_2b() {
        let asked =
            |last| judged(RaftMessage::RequestVote(&request_vote(3, S0, last)), &[], RaftMessage::Vote(&vote(3)));
        assert_eq!((asked(id(2, 2)), asked(id(2, 3)), asked(id(3, 1))), (None, None, None));
        assert_eq!(asked(id(2, 1)), Some("RequestVote.2"), "shorter");
        assert_eq!(asked(id(1, 9)), Some("RequestVote.2"), "longer, and older");
        // The voter's log was briefly shorter, and it may have compared the logs at that time.
        let args = request_vote(3, S0, id(1, 1));
        assert_eq!(judged(RaftMessage::RequestVote(&args), &[&[1], &[1, 3]], RaftMessage::Vote(&vote(3))), None);
    }

    #[test]
    fn a_request_of_an_earlier_term_is_not_granted_2a() {
        let vote_in = |asked, says| {
            judged(RaftMessage::RequestVote(&request_vote(asked, S0, id(2, 2))), &[], RaftMessage::Vote(&vote(says)))
        };
        assert_eq!((vote_in(2, 2), vote_in(3, 3)), (None, None));
        assert_eq!(vote_in(1, 1), Some("RequestVote.1"), "it was in term 2 when that came");
        assert_eq!(vote_in(1, 2), Some("RequestVote.1"), "and its answer shows that");
        assert_eq!(vote_in(3, 4), None, "it has heard of term 4 since");
        let yes_in = |asked, then: &[&[u64]], says| {
            judged(
                RaftMessage::AppendEntries(&append(asked, S0, id(1, 1), &[])),
                then,
                RaftMessage::Appended(&yes(says)),
            )
        };
        assert_eq!((yes_in(2, &[], 2), yes_in(2, &[&[1, 2]], 3)), (None, None), "it was in term 2 for a moment");
        assert_eq!(yes_in(1, &[], 2), Some("AppendEntries.1"));
    }

    #[test]
    fn an_accepted_entry_has_the_command_that_was_sent_2b() {
        for (digest, rule) in [(None, None), (Some(77), Some("Figure3.LogMatching"))] {
            let mut cluster = Cluster::new(2);
            cluster.publish(&view(S0, 3, &[1, 3]).leads());
            cluster.publish(&view(S1, 3, &[1]));
            let call = cluster.ask(S0, S1, RaftMessage::AppendEntries(&append(3, S0, id(1, 1), &[3])));
            let mut after = view(S1, 3, &[1, 3]);
            after.changed[1].digest = digest.unwrap_or(after.changed[1].digest);
            cluster.publish(&after);
            let says_yes = yes(3);
            let answer = cluster.message_event(call, S1, S0, true, RaftMessage::Appended(&says_yes));
            assert_eq!(logs(&cluster.model, &answer).err().and_then(rule_id), rule);
        }
        // Commands are compared only with entries that a leader appended in its own term.
        let mut cluster = Cluster::new(2);
        let mut leads = view(S0, 3, &[1, 3]).leads();
        leads.changed[0].digest = 77;
        cluster.publish(&leads);
        cluster.publish(&view(S1, 3, &[]));
        let call = cluster.ask(S0, S1, RaftMessage::AppendEntries(&append(3, S0, id(0, 0), &[1, 3])));
        cluster.publish(&view(S1, 3, &[1, 3]));
        let says_yes = yes(3);
        logs(&cluster.model, &cluster.message_event(call, S1, S0, true, RaftMessage::Appended(&says_yes))).unwrap();
    }

    #[test]
    fn accepted_entries_are_in_the_log_2b() {
        let asked = |prev, terms: &[u64], then: &[&[u64]]| {
            judged(RaftMessage::AppendEntries(&append(3, S0, prev, terms)), then, RaftMessage::Appended(&yes(3)))
        };
        assert_eq!(asked(id(2, 2), &[], &[]), None);
        assert_eq!(asked(id(2, 2), &[3], &[&[1, 2, 3]]), None);
        assert_eq!(asked(id(1, 2), &[], &[]), Some("AppendEntries.2"), "another term is there");
        assert_eq!(asked(id(2, 3), &[], &[]), Some("AppendEntries.2"), "nothing is there");
        assert_eq!(asked(id(2, 2), &[3], &[&[1, 2]]), Some("AppendEntries.4"));
        assert_eq!(asked(id(1, 1), &[3, 3], &[&[1, 3, 3]]), None);
        assert_eq!(asked(id(1, 1), &[3, 3], &[&[1, 2, 3]]), Some("AppendEntries.3"), "it keeps what conflicts");
        assert_eq!(asked(id(1, 1), &[3], &[]), Some("AppendEntries.3"));
        assert_eq!(asked(id(2, 2), &[3], &[&[1, 2, 3], &[1, 2]]), None, "it was there for a moment");
    }

    #[test]
    fn the_last_entry_in_a_vote_request_is_only_a_claim_2b() {
        let mut cluster = Cluster::new(2);
        cluster.publish(&view(S0, 3, &[1, 1]));
        cluster.publish(&view(S1, 2, &[1]));
        let call = cluster.ask(S0, S1, RaftMessage::RequestVote(&request_vote(3, S0, id(0, 0))));
        let granted = vote(3);
        let answer = cluster.message_event(call, S1, S0, true, RaftMessage::Vote(&granted));
        let sentence = logs(&cluster.model, &answer).unwrap_err().sentence();
        assert!(sentence.contains("S0, whose request gave its last entry as 0 of term 0"), "{sentence}");
    }

    #[test]
    fn a_message_of_the_wrong_role_has_a_guess_only_if_it_may_be_a_pre_vote_2a() {
        let has_guess = |shown: &[View], payload: RaftMessage<'_>| {
            let mut cluster = Cluster::new(2);
            shown.iter().for_each(|view| drop(cluster.publish(view)));
            roles(&cluster.model, &cluster.message_event(1, S0, S1, true, payload)).unwrap_err().guess.is_some()
        };
        let (asks, heartbeat) = (request_vote(3, S0, id(0, 0)), append(3, S0, id(0, 0), &[]));
        let (asks, heartbeat) = (RaftMessage::RequestVote(&asks), RaftMessage::AppendEntries(&heartbeat));
        let follows = || view(S0, 3, &[]);
        assert!(!has_guess(&[view(S0, 2, &[]).leads(), follows()], heartbeat), "a race is only one possible cause");
        assert!(has_guess(&[follows()], asks));
        assert!(!has_guess(&[follows()], heartbeat), "it has never led");
        assert!(!has_guess(&[follows().votes_for(S0)], asks), "it has started this election");
    }
}
