//! The steps of part 2B.
//!
//! No entries are delivered to followers before task 4, and no step checks what a service receives before task 7. The
//! steps use the log indexes that `start` returns instead of assuming particular values.

mod commitment;
mod replication;
mod voting;

pub(super) use self::replication::{repair, repeat_request};
pub(super) use self::voting::add_lone_entries;
use grading::suites::PART_2B;
use grading::suites::{HandoutStep, Setup, step};

const THREE: Setup = Setup::reliable(3).volatile();

pub(crate) const STEPS: &[HandoutStep] = &[
    step(PART_2B, 1, "step_start_2b", THREE, voting::start)
        .shows("accepts commands only as the leader")
        .situation(
            "S0 is the leader, but its AppendEntries are lost. The step calls `start` twice on S0 and once on S1. \
             Then it kills the servers and calls `start` on S0 again.",
        )
        .hints(&[
            "The second rule for leaders in Figure 2 has two parts. `start` implements only the first and returns \
             without waiting.",
            "Log indexes start at 1, but positions in `State::log` start at 0. Write a method that returns the \
             `EntryId` of the last entry. You will need it often.",
            "A new entry has your current term. A killed server may still be the leader, so check `killed` first.",
        ]),
    step(PART_2B, 2, "step_last_entry_2b", THREE, voting::last_entry)
        .shows("identifies its last entry in RequestVote")
        .situation("S0 accepts two commands but cannot replicate them. S1 takes over. Then S0 asks for votes again.")
        .hints(&[
            "A voter compares its own log with the candidate's. Which two RequestVote arguments in Figure 2 describe \
             the candidate's log?",
            "`last` holds the index and term of your last entry. That term may differ from your current term. \
             Remember to handle an empty log, whose `last` has index 0 and term 0.",
        ]),
    step(PART_2B, 2, "step_short_log_2b", THREE, voting::short_log)
        .shows("rejects a candidate whose log is shorter")
        .situation("S0 accepts a command but cannot replicate it. Then S1 and S2 ask for S0's vote in later terms.")
        .hints(&[
            "A leader never fetches entries from its followers. Section 5.4.1 explains why the leader is still \
             guaranteed to have every committed entry.",
            "Rule 2 in the \"RequestVote RPC\" box has two conditions, and 2A needed only the first. Adopt the \
             higher term even if you deny the vote.",
            "A log that is identical to the voter's is up-to-date enough.",
        ]),
    step(PART_2B, 2, "step_later_term_2b", THREE, voting::later_term)
        .shows("rejects a longer log that ends in an earlier term")
        .situation(
            "S0 has three unreplicated entries, and S1 has one from a later term. Each asks for the other's vote.",
        )
        .hints(&[
            "The last paragraph of section 5.4.1 defines which of two logs is more up-to-date.",
            "Compare the terms of the last entries first, and use the log length only to break a tie. `EntryId` \
             values are ordered in exactly this way.",
        ]),
    step(PART_2B, 3, "step_sends_entries_2b", THREE, replication::sends_entries)
        .shows("sends each peer its missing entries")
        .situation("The leader, S0, accepts two commands. Its AppendEntries are lost.")
        .hints(&[
            "The \"State\" box in Figure 2 lists what a leader tracks for each peer, along with the initial values.",
            "Initialize each peer's next index when you become the leader.",
            "A request carries the entries starting at the peer's next index, and `prev` identifies the entry just \
             before them. At the start of the log, `prev` has index 0 and term 0.",
        ]),
    step(PART_2B, 4, "step_stores_2b", THREE, replication::stores)
        .shows("stores the leader's entries")
        .situation(
            "The leader, S0, accepts two commands, one at a time. S2's replies are lost, so it may receive an entry \
             twice. A third command reaches only S1. Then S2 asks for S1's vote.",
        )
        .hints(&[
            "Read rules 2 and 4 in the \"AppendEntries RPC\" box of Figure 2. A `prev` with index 0 matches every log.",
            "A request's first entry belongs at the index after `prev`. The request may include entries that you \
             already have, so append only the new ones.",
            "Two logs can now end in the same term. In that case, the longer log is more up-to-date, and a voter \
             must deny its vote to a candidate with the shorter one.",
        ]),
    step(PART_2B, 4, "step_gap_2b", THREE, replication::gap)
        .shows("rejects a mismatched `prev` but remains a follower")
        .situation(
            "S2 is elected, and S0 has a different entry at the `prev` of S2's heartbeats. Then S1 is elected, and \
             S0's log ends before the `prev` of S1's heartbeats. S0's replies are lost.",
        )
        .hints(&[
            "Rule 2 in the \"AppendEntries RPC\" box also applies to heartbeats. What would the leader conclude from \
             a successful reply?",
            "Reject the request if your log ends before `prev`, or if your entry at that index has a different term.",
            "Even if `prev` does not match, the request still comes from your leader. Reset the election timer \
             before you check your log.",
        ]),
    step(PART_2B, 4, "step_conflict_2b", THREE, replication::conflict)
        .shows("replaces an entry that conflicts with the leader's")
        .situation(
            "S0 accepts three commands while cut off. S1 is elected and accepts a different command. Then S0 \
             reconnects.",
        )
        .hints(&[
            "Read rule 3 in the \"AppendEntries RPC\" box, and look at Figure 7.",
            "Compare each entry in the request with your own entry at the same index. At the first one whose term \
             differs, truncate your log and append the remaining entries from the request.",
        ]),
    step(PART_2B, 4, "step_late_request_2b", THREE, replication::late_request)
        .shows("keeps newer entries after a stale request")
        .situation("S1 stores two entries, one at a time. Then a duplicate of the first request arrives.")
        .hints(&[
            "Rule 3 in the \"AppendEntries RPC\" box begins with \"if\". Does this request conflict with anything in \
             your log?",
            "You have already acknowledged the second entry, so the leader may have committed it. Truncate your log \
             only at an entry whose term differs, never just because the request ends there.",
            "The duplicate also carries an old `leader_commit`. Never lower your commit index.",
        ]),
    step(PART_2B, 5, "step_next_index_2b", THREE, replication::next_index)
        .shows("does not resend entries that a peer has stored")
        .situation(
            "The leader, S0, accepts commands one at a time. One of them arrives while a reply from S1 is delayed.",
        )
        .hints(&[
            "The third rule for leaders in Figure 2 says what to update after a successful reply.",
            "Compute the new match index from the request that you sent, not from your log, which may have grown \
             since. The next index is the match index plus one.",
        ]),
    step(PART_2B, 5, "step_backs_up_2b", THREE, replication::backs_up)
        .shows("backs up until a follower's log matches")
        .situation(
            "A new leader finds that a follower lacks two entries. Another leader receives many delayed rejections of \
             the same request. Later, S0 has two unreplicated entries and lacks four others. S2 is elected, and S0 \
             rejects S2's AppendEntries.",
        )
        .hints(&[
            "A new leader assumes that every peer's log matches its own. The third rule for leaders says what to do \
             when that assumption is wrong. Ignore a rejection if the next index has changed since you sent the \
             request.",
            "When a peer rejects a request in your current term, decrease its next index and wake the thread that \
             sends requests to that peer. Also wake it after a successful reply, and when `start` appends an entry. \
             Waiting for the next heartbeat instead does not fail this step, but it triggers a warning that costs \
             points in the graded tests.",
            "The follower must check the term of `prev` as well as its index. Otherwise it accepts a request too \
             early and keeps its conflicting entries.",
        ]),
    step(PART_2B, 5, "step_old_reply_2b", Setup::reliable(5).volatile(), replication::old_reply)
        .shows("ignores a reply to a request from an earlier term")
        .situation(
            "Of five servers, only S1 stores S0's entries, and its last reply is delayed. S2 is elected and replaces \
             those entries. The reply arrives after S0 has been reelected and has accepted new commands.",
        )
        .hints(&[
            "The reply describes the follower's log in an earlier term. What might another leader have done to that \
             log since?",
            "When the call returns, compare the request's term with your current term; checking that you are the \
             leader is not enough. Also reset the match indexes to 0 every time you are elected.",
        ]),
    step(PART_2B, 6, "step_commits_2b", Setup::reliable(4).volatile(), commitment::commits)
        .shows("commits an entry once a majority stores it")
        .situation(
            "Two of the four servers, S2 and S3, are cut off while S0 accepts a command. S2 reconnects, and S0 \
             accepts a second command.",
        )
        .hints(&[
            "The last rule for leaders in Figure 2 gives the condition for advancing the commit index. Which events \
             can make that condition true?",
            "After each successful reply, find the highest index that is stored on more than half of all servers. \
             Count the leader too: it stores every entry in its log. For the other servers, use the match indexes.",
            "This step reads the commit index from `leader_commit`, so set that field in every AppendEntries.",
        ]),
    step(PART_2B, 6, "step_old_term_2b", Setup { batches: &[2], ..THREE }, commitment::old_term)
        .shows("commits entries from earlier terms only indirectly")
        .situation(
            "S0 accepts two commands and is then deposed and reelected. Its followers store those entries and then a \
             new one. One reply for the old entries arrives after S0 has appended the new one. `batch_entries` is 2.",
        )
        .hints(&[
            "Figure 8 shows how an entry can be overwritten even though a majority has stored it.",
            "Count replicas only for entries from your current term. Committing such an entry also commits all the \
             entries before it.",
            "Check the term of the entry that you are about to commit, not that of your last entry.",
        ]),
    step(PART_2B, 7, "step_applies_2b", THREE, commitment::applies)
        .shows("delivers committed commands to its service")
        .situation(
            "The leader, S0, accepts several commands. No messages are lost. For a while, S1's service is busy. \
             Finally, all servers are killed.",
        )
        .hints(&[
            "The first rule for all servers in Figure 2 also applies to followers. They learn the commit index \
             through rule 5 in the \"AppendEntries RPC\" box. A heartbeat is an ordinary AppendEntries, so it needs \
             `prev` and `leader_commit` too.",
            "In `new`, spawn a single applier thread that owns `apply`. Notify that thread whenever the commit index \
             advances, on both leaders and followers.",
            "The applier thread should copy the committed entries while holding the lock, then release the lock and \
             send the copies. It must advance `last_applied`, and exit after `kill`.",
        ]),
    step(PART_2B, 7, "step_catches_up_2b", Setup { batches: &[2], ..THREE }, commitment::catches_up)
        .shows("catches up after being cut off")
        .situation(
            "S0 has an unreplicated entry, and S1 commits a different one at that index. The step turns S1's \
             requests to S0 into heartbeats, and raises `leader_commit` in those whose `prev` is before that \
             index. Later, S0 is cut off with two unreplicated entries while seven other commands are committed. \
             Then it reconnects. `batch_entries` is 2.",
        )
        .hints(&[
            "A request may end before the leader's commit index, and the follower's later entries may be from a \
             different leader. How far can the follower safely advance its commit index after that request?",
            "Rule 5 in the \"AppendEntries RPC\" box takes the minimum of two indexes. The \"last new entry\" is the \
             last entry in this request. For a heartbeat without entries, it is `prev`.",
        ]),
];
