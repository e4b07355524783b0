//! Checks that a follower catches up on a missed command although no further command arrives. This is the last round of
//! part 2B.
//!
//! Only the leader's heartbeats can reveal that the follower is behind, so the leader has to act on their replies.

use super::director::{Director, LEADER_LIMIT_MS, NEXT_LIMIT_MS};
use super::heal::catch_up_test;
use crate::harness::for_declared_timeouts;

/// The scenario name of this round.
pub(crate) const IDLE_CATCH_UP: &str = "idle catch-up";
/// How long the follower is isolated, in milliseconds. It is too short for an election, whose new leader would hide the bug.
const ISOLATION_MS: u64 = 60;

/// Returns `None` if a wait times out before the check.
pub(super) fn play(director: &mut Director<'_>) -> Option<()> {
    let lab = director.lab;
    lab.note_fault(format!("{:.3}s a follower misses the last command", labsim::elapsed().as_secs_f64()));
    let leader = director.leader_after(0, LEADER_LIMIT_MS)?;
    let follower = director.other(&[leader.server], 0);
    director.isolate(follower);
    let (index, _) = lab.start(leader.server, director.next_command())?;
    let is_committed = |director: &Director<'_>| (director.lab.applied(leader.server) >= index).then_some(());
    director.sleep(ISOLATION_MS);
    director.wait(for_declared_timeouts(NEXT_LIMIT_MS), is_committed)?;
    catch_up_test(director);
    Some(())
}
