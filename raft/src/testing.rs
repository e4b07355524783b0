//! Helpers that build `State` values for the unit tests.

use bytes::Bytes;
use raft_config::{Configuration, Servers};

use crate::interface::Settings;
use crate::membership::Members;
use crate::message::{Entry, Index, RequestVoteReply, ServerId, Term};
use crate::peer::Tuning;
use crate::persist::{HardState, PersistentState};
use crate::progress::Progress;
use crate::state::{Role, State};

pub(crate) const ME: ServerId = ServerId(0);
pub(crate) const A: ServerId = ServerId(1);
pub(crate) const B: ServerId = ServerId(2);

/// Returns one entry with an empty command for each of `terms`.
pub(crate) fn entries_of(terms: &[Term]) -> Vec<Entry> {
    terms.iter().map(|term| Entry { term: *term, command: Bytes::default() }).collect()
}

pub(crate) fn servers(ids: &[u32]) -> Servers {
    ids.iter().map(|id| (*id, format!("S{id}"))).collect()
}

fn restarted(me: ServerId, count: u32, stored: PersistentState) -> State {
    let members = Members::new(Configuration::Stable(servers(&Vec::from_iter(0..count))));
    State::new(me, members, Tuning::from_environment(Settings::default()), stored)
}

/// Returns the initial state of server `me` in a cluster of `count` servers, with an empty log and term 0.
pub(crate) fn server_named(me: u32, count: u32) -> State {
    restarted(ServerId(me), count, PersistentState::default())
}

/// Returns the state of server 0 on its first boot, in a cluster of `count` servers.
pub(crate) fn server_of(count: u32) -> State {
    server_named(ME.0, count)
}

/// Returns the state of server 0 in a cluster of three, restarted with this term and vote.
pub(crate) fn server(current_term: Term, voted_for: Option<ServerId>) -> State {
    let stored = PersistentState { hard_state: HardState { current_term, voted_for }, ..PersistentState::default() };
    restarted(ME, 3, stored)
}

/// Returns the leader of a cluster of `count` servers. Its log has one entry for each of `terms`, and it was elected in
/// the term after the last of them.
pub(crate) fn leader_of(count: u32, terms: &[Term]) -> State {
    leader_in(terms.last().copied().unwrap_or(0) + 1, count, terms)
}

/// Returns the leader of a cluster of `count` servers, elected in `term`. Its log has one entry for each of `terms`.
pub(crate) fn leader_in(term: Term, count: u32, terms: &[Term]) -> State {
    let mut state = server_of(count);
    state.log.merge(0, &entries_of(terms));
    state.observe_term(term - 1);
    state.begin_election();
    let asked = state.request_vote_args();
    for voter in 0..count {
        let granted = RequestVoteReply { term: state.current_term, granted: true };
        state.handle_vote_reply(ServerId(voter), &asked, &granted);
    }
    assert!(state.is_leader());
    state
}

/// Sets the leader's match index for `peer` to `matched` and its next index just after it. Returns the resulting
/// `Progress`.
pub(crate) fn stored(leader: &mut State, peer: ServerId, matched: Index) -> Progress {
    let Role::Leader { progress } = &mut leader.role else { panic!("it does not lead") };
    let progress = progress.get_mut(&peer).expect("it is a peer");
    progress.next = matched + 1;
    progress.matched = matched;
    progress.clone()
}
