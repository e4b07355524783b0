//! Detects pre-votes (§9.6 of the thesis) that are sent as RequestVote calls with a flag that the tests cannot read.
//!
//! A pre-vote request carries a term that its sender has not yet entered, and a positive reply is not a real vote. A
//! watcher that mistook it for a real request would report votes that were never cast. Instead, the sender gets a
//! warning, and the call is treated as an RPC that the paper does not define.
//!
//! If the sender's view is stale, a pre-vote cannot be distinguished from a real vote, because the current critical
//! section may be starting the election or granting the vote. Such a message is classified again when the next view is
//! published (`deferred_events.rs`).
//!
//! A thread may also send a pre-vote late, after its server's state has changed. In that case, only the reply reveals
//! that the request was a pre-vote. A program gets this benefit of the doubt only if it has already sent an unambiguous
//! pre-vote in the same run.

use std::collections::{BTreeMap, BTreeSet};

use raft_interface::{RoleName, Term};

use super::{ClusterModel, LastView, MessageEvent, RaftMessage};
use testbed::check::{Code, Finding, Rule};

/// Tracks which RequestVote calls are pre-votes, and which cannot be classified yet.
#[derive(Debug, Default)]
pub(super) struct PreVotes {
    /// The requested term of each pre-vote, by call number.
    calls: BTreeMap<u64, Term>,
    doubtful: BTreeSet<u64>,
}

/// Whether a message belongs to a real election or to a pre-vote.
#[derive(Debug)]
pub(super) enum MessageKind {
    /// The message is an ordinary Raft message, not part of a pre-vote.
    Real,
    /// The message looks like part of a pre-vote, but its sender's view is stale.
    Doubtful,
    /// The message is a pre-vote request or its reply. The field holds a warning for a request whose sender is
    /// certainly not a candidate.
    PreVote(Option<Box<Finding>>),
}

/// Returns a note about the rule on pre-votes, if an undetected one would explain `finding`. Without a view, a pre-vote looks
/// like a real request.
pub(super) fn hint(model: &ClusterModel, finding: &Finding) -> Option<String> {
    use Rule::*;
    let is_about_log = finding.index.is_some();
    let is_about_votes =
        matches!(finding.rule, Some(OneVotePerTerm | PersistedBeforePromised | Persistent | Monotone | AllServers2));
    (model.has_extra_vote_fields == Some(true) && !model.has_views && is_about_votes && !is_about_log).then(|| {
        "the tests cannot read the fields that you added to `RequestVoteArgs`; if one marks a pre-vote, send pre-votes as a \
         separate RPC instead (raft/docs/interface.md)"
            .to_owned()
    })
}

impl PreVotes {
    #[inline]
    pub(super) fn classify(&mut self, model: &mut ClusterModel, event: &MessageEvent<'_>) -> MessageKind {
        // Reclassify an outgoing request even if its reply has revealed a pre-vote, so that a deferred request still
        // gets its warning.
        let is_new_request = event.leaves && matches!(event.payload, RaftMessage::RequestVote(_));
        if let Some(asked) = self.calls.get(&event.call).filter(|_| !is_new_request) {
            // If the voter's view shows the vote, it is real: the candidate was only late in publishing its new term.
            let is_shown = |view: LastView| (view.term, view.voted_for) == (*asked, Some(event.to));
            // A reply with an earlier term was built before that real vote, even if it is sent afterwards.
            let is_vote = matches!(event.payload, RaftMessage::Vote(reply) if reply.granted && reply.term == *asked);
            let is_real = is_vote && model.server(event.from).last_view.is_some_and(is_shown);
            return if is_real { MessageKind::Real } else { MessageKind::PreVote(None) };
        }
        let (sender, has_sent_some) = (model.server(event.from), model.has_pre_votes);
        let Some(LastView { term: own, voted_for, .. }) = sender.last_view.filter(|_| event.leaves) else {
            return MessageKind::Real;
        };
        let is_pre_vote = match event.payload {
            RaftMessage::RequestVote(args) if own < args.term && sender.is_stale => {
                if sender.is_synced && !has_sent_some {
                    return MessageKind::Real;
                }
                self.doubtful.insert(event.call);
                true
            }
            // The server has synced since its last view, so it may have saved its candidacy without publishing it yet.
            RaftMessage::RequestVote(args) if own < args.term && sender.is_synced => false,
            RaftMessage::RequestVote(args) if own < args.term => {
                self.calls.insert(event.call, args.term);
                model.has_pre_votes = true;
                let warning = Finding::of(Code::VoteRequestWithoutCandidacy, event.from, event.at).peer(event.to);
                let warning = warning.term(own).actual(args.term).expected(own).evidence([event.at]);
                return MessageKind::PreVote(Some(Box::new(warning)));
            }
            RaftMessage::RequestVote(args) => {
                self.doubtful.remove(&event.call);
                has_sent_some && !sender.was(RoleName::Candidate, args.term)
            }
            RaftMessage::Vote(reply) if has_sent_some || self.doubtful.contains(&event.call) => {
                let asked = asked_term(model, event);
                let has_not_voted = own < asked || own == asked && voted_for != Some(event.to);
                // A rejection promises nothing, and could equally be the reply to a pre-vote.
                if reply.granted { has_not_voted } else { has_sent_some }
            }
            _ => false,
        };
        if !is_pre_vote {
            return MessageKind::Real;
        }
        if sender.is_stale {
            return MessageKind::Doubtful;
        }
        self.calls.insert(event.call, asked_term(model, event));
        MessageKind::PreVote(None)
    }
}

/// Returns the term of the request that `event` sends or answers. The reply to a pre-vote carries an earlier term.
fn asked_term(model: &ClusterModel, event: &MessageEvent<'_>) -> Term {
    model.asked(event.call).map_or(event.term(), |asked| asked.term())
}
