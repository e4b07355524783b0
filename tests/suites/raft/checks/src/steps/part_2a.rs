//! The steps of part 2A.
//!
//! The network delivers no RequestVote calls before task 3, and no AppendEntries calls before task 5.

use labsim::time::Duration;
use raft_interface::RoleName;

use super::awaited::Awaited::{Answer, Kill, Reaction, Request};
use super::awaited::Side::{Receiver, ReplyHandler, Sender};
use super::calls::{ANY, Call, Fate, Reply, appends, votes};
use super::cluster::{Cluster, S0, S1, S2, S3, TIMEOUT_MAX, heartbeats, timeouts};
use super::expectations::check;
use grading::harness::{Lab, TIME_LIMIT};
use grading::student::student;
use grading::suites::PART_2A;
use grading::suites::{HandoutStep, Setup, step};
use testbed::check::at;

const THREE: Setup = Setup::reliable(3).volatile();

/// The maximum number of heartbeats that a leader may send to one peer in a second.
const HEARTBEATS_MAX: u32 = 30;
/// The maximum delay of a request on an unreliable network.
const TRAVEL_MAX: Duration = Duration::from_millis(27);
/// How long a server may take to adopt the higher term in a reply.
const ADOPTION_TIME: Duration = Duration::from_millis(50);
/// How long a candidate may take to become the leader once it has received a majority of the votes.
const VICTORY_TIME: Duration = Duration::from_millis(200);

pub(crate) const STEPS: &[HandoutStep] = &[
    step(PART_2A, 1, "step_timeouts_2a", Setup::empty(), constants)
        .shows("uses suitable timeouts")
        .situation(
            "This step starts no servers. It checks `ELECTION_TIMEOUT` and `HEARTBEAT_INTERVAL` in raft/src/peer.rs.",
        )
        .hints(&[
            "A follower cannot tell a dead leader from a lost heartbeat. How many heartbeats should it miss before \
             it starts an election?",
            "Two servers that time out together can split the vote. A wider timeout range makes that less likely, \
             but keep the longest timeout short enough for several elections to fit into three seconds.",
            "Ten heartbeats per second is typical. Make the shortest election timeout about three heartbeat \
             intervals, and the longest about twice the shortest.",
        ]),
    step(PART_2A, 2, "step_asks_for_votes_2a", THREE, asks_for_votes)
        .shows("times out and asks for votes")
        .situation("Three servers start. RequestVote calls are never delivered and never return.")
        .hints(&[
            "The rules for candidates in Figure 2 list four things that happen when an election starts.",
            "`run_elections` is a loop like the watchdog in raft/docs/working.md: it waits until the deadline has \
             passed. Remember to set the first deadline. Use labsim's threads, and do not sleep while holding the \
             lock.",
            "While holding the lock, increment the term, become a candidate, vote for yourself, set a new deadline, \
             and build the request. Then release the lock and spawn one thread per peer to send the request.",
        ]),
    step(PART_2A, 2, "step_asks_again_2a", THREE, asks_again)
        .shows("starts a new election after each random timeout")
        .situation("Every RequestVote is lost, so no election has a winner. Later, the calls no longer return.")
        .hints(&[
            "The last rule for candidates in Figure 2 says what happens if an election has no winner.",
            "A candidate needs an election timer too. Reset it when the election starts, and do not let the election \
             thread block waiting for replies.",
            "Choose a new timeout with `rand::between` every time you set the deadline, not just once at startup.",
        ]),
    step(PART_2A, 3, "step_grants_vote_2a", THREE, grants_vote)
        .shows("grants its vote and adopts the candidate's term")
        .situation(
            "S1 starts an election, but its RequestVotes are lost. Then S0 asks for S1's vote in several later terms. \
             Every AppendEntries is lost.",
        )
        .hints(&[
            "The candidate's term is higher than the voter's. Figure 2 lists rules for all servers. Which one must \
             the voter apply before it follows the \"RequestVote RPC\" box?",
            "A vote is valid for only one term. Write a method that adopts a higher term, clears the vote and makes \
             the server a follower. You will call it for every request and every reply.",
            "In the handler, adopt the term first. Then, if you have not voted in this term, grant the vote, record \
             the candidate, and reset the election timer. Reply with your updated term.",
        ]),
    step(PART_2A, 3, "step_one_vote_2a", THREE, one_vote_per_term)
        .shows("votes only once per term")
        .situation(
            "S2 votes for S0. Then S1, which missed that election, asks S2 for its vote. S2 must refuse in this term \
             but grant its vote in a later one.",
        )
        .hints(&[
            "Any two majorities have at least one server in common. What must that server do to ensure that a term \
             has only one leader?",
            "Record the candidate in `voted_for` when you grant a vote. Clear the field whenever the term increases, \
             but not when a request carries your current term.",
        ]),
    step(PART_2A, 3, "step_old_candidate_2a", THREE, old_candidate)
        .shows("rejects a RequestVote from an earlier term")
        .situation("S0's first RequestVotes are delayed until S1 has voted for S0 in a later term.")
        .hints(&[
            "Read rule 1 in the \"RequestVote RPC\" box of Figure 2.",
            "Your vote applies only to your current term. Reject a request from an earlier term even if it comes \
             from the candidate you voted for, and include your own term in the reply.",
        ]),
    step(PART_2A, 4, "step_leads_2a", THREE, leads)
        .shows("becomes leader with a majority of the votes")
        .situation(
            "S0 times out first and asks for votes. Its calls to S2 never return. Every AppendEntries is lost. Then \
             S2 asks for votes, although the others have already voted. Finally, any server may win.",
        )
        .hints(&[
            "How many votes does a candidate need in a three-server cluster, and whose vote does it start with?",
            "Do not wait for all the replies, because one server never answers. Each thread that sends a request \
             should count the vote in the reply that it receives.",
            "When the call returns, reacquire the lock. If the vote was granted, add it to this election's count. \
             Once more than half of all servers have voted for you, become the leader.",
        ]),
    step(PART_2A, 4, "step_needs_majority_2a", Setup::reliable(4).volatile(), needs_majority)
        .shows("does not win with only half of the votes")
        .situation(
            "S0 is one of four servers. It reaches only S1 in several elections, then only S2, and finally both.",
        )
        .hints(&[
            "If half of the votes were enough, each half of the cluster could elect its own leader. A majority is \
             more than half of all servers.",
            "Each election begins with one vote: your own. Does your code still count votes from the previous \
             election?",
        ]),
    step(PART_2A, 4, "step_old_votes_2a", THREE, old_votes)
        .shows("ignores votes from an earlier election")
        .situation("The votes for S0 are delayed until S0 is a candidate in a later term.")
        .hints(&[
            "You do not hold the lock while a call is in flight. What might have changed by the time the reply \
             arrives?",
            "Keep the request until you have handled its reply. Count the vote only if your current term equals \
             the request's term.",
        ]),
    step(PART_2A, 5, "step_heartbeats_2a", THREE, sends_heartbeats)
        .shows("sends heartbeats without waiting for replies")
        .situation("S0 is elected, and later another server. AppendEntries calls are never delivered and never return.")
        .hints(&[
            "The first rule for leaders in Figure 2 says what a leader sends, and when.",
            "Use a heartbeat thread that waits until this server is the leader and then wakes once per interval. \
             Notify the thread when the server wins an election.",
            "The heartbeat thread should not make calls itself. In each round, it should build the request while \
             holding the lock and then spawn one sending thread per peer.",
        ]),
    step(PART_2A, 5, "step_follows_2a", THREE, follows)
        .shows("follows a leader without starting an election")
        .situation(
            "Three servers run on a reliable network. Later, a heartbeat reaches a leader that has been replaced, and \
             then a candidate that has lost the election.",
        )
        .hints(&[
            "What keeps a follower from starting an election, according to the rules for followers in Figure 2? The \
             deadline can move while the election thread sleeps, so the thread must check the deadline again.",
            "A server becomes a follower when a heartbeat carries a higher term. A candidate also becomes a follower \
             when the heartbeat's term equals its own. Remember that a leader has no election timer. A leader sends \
             one heartbeat per interval, and stops when it steps down.",
            "In `answer_append_entries`, adopt the term if it is higher, become a follower, set a new deadline, and \
             reply with success and your term.",
        ]),
    step(PART_2A, 5, "step_old_leader_2a", THREE, old_leader)
        .shows("rejects heartbeats from an earlier term")
        .situation(
            "The leader is cut off, and another server is elected. Then the old leader's heartbeats get through again. \
             Finally, the new leader's heartbeats are lost.",
        )
        .hints(&[
            "Read rule 1 in the \"AppendEntries RPC\" box of Figure 2.",
            "Compare the terms before you change any state. A request from an earlier term must not affect your role \
             or your timer. Include your own term in the reply.",
        ]),
    step(PART_2A, 6, "step_steps_down_2a", THREE, steps_down)
        .shows("steps down when a reply has a higher term")
        .situation(
            "The leader is cut off, and another server is elected. Then the old leader receives replies to its \
             heartbeats, but no requests.",
        )
        .hints(&[
            "The second rule for all servers in Figure 2 applies to replies as well as requests.",
            "When a heartbeat call returns, the sending thread should reacquire the lock and check the reply's term.",
            "A leader that steps down needs an election timer again. Set a deadline and notify the election thread, \
             which waits indefinitely while the server is the leader.",
        ]),
    step(PART_2A, 6, "step_candidate_learns_2a", THREE, candidate_learns)
        .shows("abandons an election when a reply has a higher term")
        .situation(
            "S2 is cut off while the others reach a later term. It reconnects and asks for their votes, but they \
             refuse.",
        )
        .hints(&[
            "Even a reply that denies the vote carries a term. What can the candidate learn from that term?",
            "Check the term of every RequestVote reply before you check `granted`.",
        ]),
    step(PART_2A, 7, "step_kill_2a", THREE, kill)
        .shows("stops its threads when it is killed")
        .situation("A leader is elected. Then the step calls `kill` on all servers and waits for eight seconds.")
        .hints(&[
            "`kill` only sets `State::killed`. Which of your threads run in a loop, and do they all check that flag?",
            "Every loop should exit once the flag is set. If a thread waits on a Condvar, include the flag in its \
             wait condition and make sure that `kill` notifies that Condvar. A thread that waits forever does not fail \
             this step, but it triggers a warning that costs points in the graded tests.",
        ]),
];

fn constants(lab: &Lab) {
    let (timeout, heartbeat) = (student().election_timeout(), student().heartbeat_interval());
    let seen = format!("`ELECTION_TIMEOUT` is {timeout:?}, and `HEARTBEAT_INTERVAL` is {heartbeat:?}");
    // The skeleton sets both constants to zero. The tools recognize this message as a sign of unimplemented code.
    let is_chosen = !timeout.end.is_zero() || !heartbeat.is_zero();
    check(lab, is_chosen, "nonzero timeouts in raft/src/peer.rs", "2A: not implemented yet: raft/docs/2a.md");
    let check = |holds, what: &str| check(lab, holds, what, &seen);
    check(!timeout.is_empty(), "`ELECTION_TIMEOUT` to be a non-empty range");
    check(timeout.end <= TIMEOUT_MAX, &format!("election timeouts of at most {TIMEOUT_MAX:?}"));
    let shortest = Duration::from_millis(u64::from(1000 / HEARTBEATS_MAX));
    check(heartbeat >= shortest, &format!("a `HEARTBEAT_INTERVAL` of at least {shortest:?}"));
    let what =
        format!("the shortest election timeout to cover a heartbeat interval plus {TRAVEL_MAX:?} of network delay");
    check(heartbeat.saturating_add(TRAVEL_MAX) <= timeout.start, &what);
}

/// Waits for the first RequestVote, and checks that its sender does not start the next election immediately.
fn first_request(cluster: &Cluster<'_>) -> Call {
    let what = "a server to time out and ask for votes";
    let first = cluster.expect(what, Request(votes(ANY, ANY)), || cluster.calls(votes(ANY, ANY)).into_iter().next());
    let candidate = first.route.from;
    let is_hasty = |call: &Call| call.term > first.term && call.sent_at < first.sent_at + heartbeats(0) / 2;
    if let Some(next) = cluster.wait(heartbeats(0) / 2, || cluster.find(votes(candidate, ANY), is_hasty)) {
        let what = format!("S{candidate} to wait for a new election timeout before it starts another election");
        cluster.check_call(Sender, &next, false, &what);
    }
    first
}

fn asks_for_votes(lab: &Lab) {
    let cluster = Cluster::start(lab, &[(votes(ANY, ANY), Fate::Held), (appends(ANY, ANY), Fate::Lost)]);
    let first = first_request(&cluster);
    let (candidate, shortest) = (first.route.from, student().election_timeout().start);
    let what = format!("S{candidate} to wait for an election timeout (at least {shortest:?}) before asking for votes");
    cluster.check_call(Sender, &first, first.sent_at >= shortest, &what);
    cluster.check_call(
        Sender,
        &first,
        first.term > 0,
        &format!("S{candidate} to increment its term before asking for votes"),
    );
    let what = format!("S{candidate} to name itself as the candidate, not S{}", first.sender);
    cluster.check_call(Sender, &first, first.sender == candidate, &what);
    // Skip the view checks if the request was only a pre-vote, since the server is then still in the previous term.
    if cluster.published_term(candidate) == Some(first.term) {
        let what = format!("S{candidate} to become a candidate before asking for votes");
        cluster.check_view(Sender.of(&first), &what, |view| view.role != RoleName::Follower);
        let what = format!("S{candidate} to vote for itself by setting `voted_for`");
        cluster.check_view(Sender.of(&first), &what, |view| view.voted_for.is_some());
    }
    for peer in cluster.peers(candidate) {
        let what = format!("S{candidate} to ask for S{peer}'s vote without waiting for another server's reply");
        cluster.expect_call(&what, Request(votes(candidate, peer)), |call| call.term == first.term);
    }
}

fn asks_again(lab: &Lab) {
    /// The narrowest timeout range that is checked for randomness. In a narrower range, random timeouts may look
    /// constant if the program checks its deadline only every 10 ms.
    const RANGE_MIN: Duration = Duration::from_millis(30);
    /// The minimum number of elections for the randomness check. With fewer, the timeouts could be equal by chance.
    const ELECTIONS_MIN: usize = 15;
    /// Measurements of the same timeout usually differ by less than this, although scheduling delays cause a few
    /// outliers.
    const JITTER: Duration = Duration::from_millis(3);

    let cluster = Cluster::start(lab, &[(votes(ANY, ANY), Fate::Lost), (appends(ANY, ANY), Fate::Lost)]);
    let first = first_request(&cluster);
    if cluster.term(first.route.from) < first.term {
        return; // The request is a pre-vote, so no election begins without a reply.
    }
    cluster.run_for(timeouts(16));
    let range = student().election_timeout();
    let mut count = 0;
    let mut repeated = 0;
    for server in cluster.connected() {
        let mut elections = cluster.calls(votes(server, ANY));
        // Count each election once. A candidate may resend a request, even after its next election has begun.
        elections.dedup_by(|call, latest| call.term <= latest.term);
        let mut gaps = Vec::from_iter(elections.windows(2).map(|pair| pair[1].sent_at - pair[0].sent_at));
        for (gap, call) in gaps.iter().zip(elections.iter().skip(1)) {
            let what = format!("S{server} to wait for a timeout between elections, but it waited only {gap:.0?}");
            cluster.check_call(Sender, call, *gap >= range.start / 2, &what);
        }
        count += gaps.len();
        gaps.sort_unstable();
        repeated += gaps.iter().filter(|gap| gap.abs_diff(gaps[gaps.len() / 2]) < JITTER).count();
    }
    let last = cluster.find(votes(ANY, ANY), |_| true).unwrap_or(first);
    cluster.check_call(
        Sender,
        &last,
        count > 0,
        "a candidate to start an election in a new term when its timer expires",
    );
    let is_constant = repeated * 5 >= count * 4;
    let is_random = !is_constant || count < ELECTIONS_MIN || range.end - range.start < RANGE_MIN;
    let seen = format!("{repeated} of {count} gaps between elections were within {JITTER:?} of their server's median");
    cluster.check(Sender.of(&last), is_random, "a new random timeout for each election", &seen);

    // From now on, RequestVote calls never return, not even with an error. The candidate must still start two more
    // elections.
    cluster.set(votes(ANY, ANY), Fate::Held);
    let candidate = last.route.from;
    let term = cluster.term(candidate);
    let what = format!("S{candidate} to start another election while its calls have not returned");
    cluster.expect(&what, Request(votes(candidate, ANY)), || (cluster.term(candidate) >= term + 2).then_some(()));
}

/// Lets `candidate` run elections until `voter` votes for it. The candidate must not be able to reach any other voter,
/// or the candidate could win first and stop asking.
fn gets_vote(cluster: &Cluster<'_>, candidate: usize, voter: usize) {
    let route = votes(candidate, voter);
    cluster.favor(candidate);
    cluster.expect_call(&format!("S{voter} to vote for S{candidate}"), Answer(route), Call::is_accepted);
    // A pre-vote does not change the voter's term, so wait for the real vote.
    cluster.expect(&format!("S{voter} to adopt the term in which it votes"), Answer(route), || {
        cluster.find(route, Call::is_accepted).filter(|call| cluster.term(voter) >= call.term)
    });
}

fn grants_vote(lab: &Lab) {
    let cluster = Cluster::start(lab, &[(appends(ANY, ANY), Fate::Lost), (votes(ANY, ANY), Fate::Lost)]);
    // Let S1 become a candidate first, so that it has to clear its own vote and step down later.
    cluster.wait(timeouts(3), || cluster.find(votes(S1, ANY), |_| true));
    // S0 receives no replies, so it keeps starting elections in new terms.
    cluster.set(votes(S0, S1), Fate::ReplyLost);
    cluster.favor(S0);
    cluster.run_for(timeouts(15));
    check_timer_after_votes(&cluster, S0, S1);
    cluster.set(votes(S0, S1), Fate::Arrives);
    gets_vote(&cluster, S0, S1);

    // S1 may have timed out since that vote, in which case S0 asks again.
    let is_current = |vote: &Call| cluster.published_term(S1) == Some(vote.term);
    let current_vote = || cluster.find(votes(S0, S1), Call::is_accepted).filter(is_current);
    if let Some(vote) = cluster.wait(timeouts(3), current_vote) {
        let what = "S1 to become a follower when it adopts a higher term";
        cluster.check_view(Receiver.of(&vote), what, |view| view.role == RoleName::Follower);
        cluster.check_view(Receiver.of(&vote), "S1 to record its vote in `voted_for`", |view| view.voted_for.is_some());
    }
}

/// Checks that `voter` never started an election shortly after voting for `candidate`.
fn check_timer_after_votes(cluster: &Cluster<'_>, candidate: usize, voter: usize) {
    // Allow an election immediately after the vote, because the timer may already have expired before the vote.
    let too_soon = heartbeats(0)..student().election_timeout().start * 3 / 4;
    let elections = cluster.calls(votes(voter, ANY));
    let mut granted = cluster.calls(votes(candidate, voter));
    granted.retain(Call::is_accepted);
    granted.dedup_by_key(|call| call.term);
    for vote in granted {
        let Some(election) = elections.iter().find(|call| call.term > vote.term) else { continue };
        let waited = election.sent_at.saturating_sub(vote.replies[0].sent_at);
        let what = format!(
            "S{voter} to reset its election timer when it grants a vote, but it started an election {waited:.0?} later"
        );
        cluster.check_call(Receiver, &vote, !too_soon.contains(&waited), &what);
    }
}

/// Makes S2 vote for S0, runs `meanwhile`, and then lets S1 ask for S2's vote. Both requests are in the same term,
/// unless S1 uses pre-vote.
pub(super) fn two_candidates(lab: &Lab, meanwhile: fn(&Cluster<'_>)) -> Cluster<'_> {
    let lost = [appends(ANY, ANY), votes(S0, S1), votes(S1, S0)].map(|route| (route, Fate::Lost));
    let cluster = Cluster::start(lab, &lost);
    gets_vote(&cluster, S0, S2);
    cluster.favor(S1);
    meanwhile(&cluster);
    cluster.expect_call("S2 to answer the second candidate, S1", Answer(votes(S1, S2)), Call::is_answered);
    cluster
}

fn one_vote_per_term(lab: &Lab) {
    gets_vote(&two_candidates(lab, |_| ()), S1, S2);
}

fn old_candidate(lab: &Lab) {
    let cluster = Cluster::start(lab, &[(appends(ANY, ANY), Fate::Lost), (votes(ANY, ANY), Fate::Late(timeouts(3)))]);
    cluster.favor(S0);
    let late = cluster.expect_call("S0 to ask S1 for its vote", Request(votes(S0, S1)), |_| true);
    // S0 receives no replies, so it advances to later terms.
    cluster.set(votes(S0, ANY), Fate::ReplyLost);
    let what = "S1 to answer the delayed request";
    let late =
        cluster.expect_call(what, Answer(votes(S0, S1)), |call| call.number == late.number && call.is_answered());
    let is_newer = |reply: &Reply| reply.term > late.term && reply.sent_at < late.replies[0].sent_at;
    if cluster.find(votes(S0, S1), |call| call.replies.iter().any(is_newer)).is_some() {
        let what = "S1 to reject the delayed request and reply with its own higher term";
        cluster.check_call(Receiver, &late, !late.is_accepted() && late.is_outdated(), what);
    }
}

fn leads(lab: &Lab) {
    let cluster = Cluster::start(lab, &[(appends(ANY, ANY), Fate::Lost), (votes(S0, S2), Fate::Held)]);
    cluster.with_slow_clock(S2, || cluster.wins(S0));

    // S2 has missed the election, so both of its peers deny its first request.
    cluster.favor(S2);
    cluster.run_for(timeouts(1));
    wins_in_time(&cluster);
}

/// Waits for the next leader, with all clocks at their normal speed, and checks how soon after a peer's vote it leads.
fn wins_in_time(cluster: &Cluster<'_>) {
    cluster.favor_nobody();
    // Heartbeats belong to a later task, so the next leader must not be warned of missing ones.
    cluster.connected().into_iter().for_each(|server| cluster.lab.allow_delays(server, TIME_LIMIT));
    let latest = cluster.connected().into_iter().map(|server| cluster.term(server)).max().unwrap_or_default();
    let next_leader = || cluster.lab.connected_leaders().into_iter().find(|(term, _)| *term > latest);
    let Some((term, leader)) = cluster.wait(timeouts(10), next_leader) else { return };
    let is_vote = |call: &Call| call.term == term && call.is_accepted() && call.replies[0].term == term;
    if let Some(vote) = cluster.calls(votes(leader, ANY)).into_iter().find(is_vote) {
        check_reaction_time(cluster, &vote, VICTORY_TIME, "become the leader");
    }
}

/// Checks that the reply to `call` was sent at most `limit` ago. Its receiver has only just reacted, as `deed` says.
fn check_reaction_time(cluster: &Cluster<'_>, call: &Call, limit: Duration, deed: &str) {
    let taken = labsim::elapsed() - call.replies[0].sent_at;
    let what = format!("S{} to {deed} within {limit:?} of this reply, but it took about {taken:.0?}", call.route.from);
    cluster.check_call(ReplyHandler, call, taken <= limit + heartbeats(0), &what);
}

fn needs_majority(lab: &Lab) {
    let cluster = Cluster::start(lab, &[(appends(ANY, ANY), Fate::Lost)]);
    [S1, S2, S3].into_iter().for_each(|server| cluster.cut_off(server));
    cluster.favor(S0);
    for voter in [S1, S2] {
        cluster.connect(voter);
        cluster.run_for(timeouts(2));
        let seen = "`status` reported that S0 is the leader";
        cluster.check(
            cluster.whom(Reaction(votes(S0, ANY))),
            !cluster.leads(S0),
            "S0 not to win with at most two of four votes",
            seen,
        );
        cluster.cut_off(voter);
        // Wait for a new term. Otherwise a candidate that resends its requests could collect both votes in one term and
        // win legitimately.
        cluster.run_for(timeouts(1));
    }
    cluster.connect(S1);
    cluster.connect(S2);
    cluster.wins(S0);
}

fn old_votes(lab: &Lab) {
    let late = Fate::ReplyLate(timeouts(2));
    let cluster = Cluster::start(lab, &[(appends(ANY, ANY), Fate::Lost), (votes(ANY, ANY), late)]);
    cluster.favor(S0);
    cluster.expect_call("a server to vote for S0", Answer(votes(S0, ANY)), Call::is_accepted);
    cluster.set(votes(S0, ANY), Fate::Lost);
    cluster.run_for(timeouts(2) + heartbeats(1));
    cluster.set(votes(S0, ANY), Fate::Arrives);
    cluster.wins(S0);
}

fn sends_heartbeats(lab: &Lab) {
    let cluster = Cluster::start(lab, &[(appends(ANY, ANY), Fate::Held)]);
    cluster.wins(S0);
    for peer in [S1, S2] {
        let route = appends(S0, peer);
        let first =
            cluster.expect_call(&format!("the leader, S0, to send S{peer} a heartbeat"), Request(route), |_| true);
        let what = format!("S0 to name itself as the leader, not S{}", first.sender);
        cluster.check_call(Sender, &first, first.sender == S0, &what);
        let what = format!("S0 to send S{peer} the next heartbeat without waiting for the previous call to return");
        cluster.expect_call(&what, Request(route), |call| call.number != first.number);
    }

    // The watchers do not warn about S0's timing, because the step has changed its clock. Let another server win, so
    // that a late first heartbeat can trigger a warning.
    cluster.set(votes(S0, ANY), Fate::Lost);
    cluster.favor_nobody();
    cluster.wait(timeouts(3), || cluster.peers(S0).into_iter().find(|peer| cluster.leads(*peer)));
    cluster.run_for(heartbeats(1));
}

fn follows(lab: &Lab) {
    let cluster = Cluster::start(lab, &[]);
    let leader = cluster.any_leader();
    let (term, since) = (cluster.term(leader), labsim::elapsed());
    let has_left = |server: &usize| cluster.term(*server) != term || *server == leader && !cluster.leads(leader);
    if let Some(server) = cluster.wait(timeouts(3), || cluster.connected().into_iter().find(has_left)) {
        let what = format!("S{leader} to remain the leader of term {term}, since nothing has failed");
        if let Some(election) = cluster.find(votes(ANY, ANY), |call| call.term > term) {
            // A follower should have restarted its timer when it handled its last heartbeat.
            let candidate = election.route.from;
            let heartbeat =
                cluster.find(appends(leader, candidate), |call| call.is_answered() && call.sent_at < election.sent_at);
            let whom = heartbeat.map_or_else(|| Sender.of(&election), |heartbeat| Receiver.of(&heartbeat));
            cluster.check(whom, false, &what, &election.describe());
        }
        let whom = cluster.whom(Request(votes(server, ANY)));
        cluster.check(whom, false, &what, &format!("S{server} changed its role or its term"));
    }
    let lasted = labsim::elapsed() - since;
    for peer in cluster.peers(leader) {
        let sent = cluster.calls(appends(leader, peer)).iter().filter(|call| call.sent_at >= since).count();
        let is_few = sent as f64 <= f64::from(HEARTBEATS_MAX) * lasted.as_secs_f64() + 3.0;
        let what = format!("at most {HEARTBEATS_MAX} heartbeats per second to each peer");
        cluster.check(
            cluster.whom(Request(appends(leader, peer))),
            is_few,
            &what,
            &format!("S{leader} sent {sent} heartbeats to S{peer} in {lasted:.1?}"),
        );
    }
    let successor = follows_in_higher_term(&cluster, leader);
    follows_as_candidate(&cluster, successor);
}

/// Replaces the leader `old`, which learns of the new term only from a heartbeat. Returns the new leader.
fn follows_in_higher_term(cluster: &Cluster<'_>, old: usize) -> usize {
    cluster.cut_off(old);
    let new = cluster.any_leader();
    let term = cluster.term(new);
    cluster.set(appends(old, ANY), Fate::Lost);
    cluster.connect(old);
    let what = format!("the old leader, S{old}, to adopt term {term} from a heartbeat and become a follower");
    cluster.expect(&what, Answer(appends(new, old)), || (cluster.term(old) >= term).then_some(()));
    cluster.set(appends(old, ANY), Fate::Arrives);
    cluster.any_leader()
}

/// Drops the heartbeats from `leader` so that both followers become candidates. Then checks that the loser of that
/// election becomes a follower when the winner's heartbeat arrives.
fn follows_as_candidate(cluster: &Cluster<'_>, leader: usize) {
    let [winner, loser] = cluster.peers(leader)[..] else { unreachable!("the leader has two peers") };
    for route in [appends(ANY, loser), appends(leader, ANY), votes(loser, ANY), votes(ANY, loser)] {
        cluster.set(route, Fate::Lost);
    }
    // With pre-vote, for example, the two servers may never be in the same term.
    let shared_term = || cluster.lab.status(winner).filter(|(term, leads)| *leads && *term == cluster.term(loser));
    let Some((term, _)) = cluster.wait(timeouts(2), shared_term) else { return };
    // Drop the replies. The loser may time out first and reply with a higher term, which students do not handle until
    // the next task.
    let route = appends(winner, loser);
    cluster.set(route, Fate::ReplyLost);
    let is_accepted = |call: &Call| call.term == term && call.is_accepted();
    let Some(call) = cluster.wait(heartbeats(2), || cluster.find(route, is_accepted)) else { return };
    cluster.run_for(heartbeats(0));
    let what = format!("the candidate S{loser} to become a follower of the leader of its own term");
    cluster.check_view(Receiver.of(&call), &what, |view| view.term != term || view.role != RoleName::Candidate);
}

/// Disconnects the leader, waits for a new one, and reconnects the old leader. From then on, `fate` applies to the old
/// leader's heartbeats, and no requests reach it. Returns the old and new leaders.
///
/// If the implementation uses check-quorum, the old leader may already have stepped down.
fn replace_leader(cluster: &Cluster<'_>, fate: Fate) -> (usize, usize) {
    let old = cluster.any_leader();
    cluster.cut_off(old);
    let new = cluster.any_leader();
    [appends(ANY, old), votes(ANY, ANY)].into_iter().for_each(|route| cluster.set(route, Fate::Lost));
    cluster.set(appends(old, ANY), fate);
    cluster.connect(old);
    (old, new)
}

fn old_leader(lab: &Lab) {
    // S2 receives no RequestVote at first, so it usually learns the term from a heartbeat that it must answer.
    let cluster = Cluster::start(lab, &[(votes(ANY, S2), Fate::Lost)]);
    cluster.any_leader();
    cluster.set(votes(ANY, S2), Fate::Arrives);

    let (old, new) = replace_leader(&cluster, Fate::ReplyLost);
    let since = labsim::elapsed();
    let status = lab.status(new);
    for peer in cluster.peers(old) {
        let route = appends(old, peer);
        let what = format!("S{peer} to answer a heartbeat from the old leader, S{old}");
        let answered = cluster.expect(&what, Answer(route), || {
            let call = cluster.find(route, |call| call.sent_at >= since && call.is_answered());
            (call.is_some() || !cluster.leads(old)).then_some(call)
        });
        let Some(call) = answered else { return };
        let what = format!("S{peer} to reject the old leader's heartbeat and reply with its own higher term");
        cluster.check_call(Receiver, &call, !call.is_accepted() && call.is_outdated(), &what);
        let what = format!("S{new} to remain the leader after a heartbeat from an earlier term");
        cluster.check_call(Receiver, &call, peer != new || lab.status(new) == status, &what);
    }

    // Only the old leader's heartbeats now reach the third server.
    cluster.set(appends(new, ANY), Fate::Lost);
    let since = labsim::elapsed();
    for follower in cluster.peers(old).into_iter().filter(|peer| *peer != new) {
        let what = format!("S{follower} to start an election, since its only heartbeats are from an earlier term");
        cluster
            .expect(&what, Answer(appends(old, follower)), || cluster.last_request(follower).filter(|at| *at > since));
    }
}

fn steps_down(lab: &Lab) {
    let cluster = Cluster::start(lab, &[]);
    let (old, _) = replace_leader(&cluster, Fate::Arrives);
    let has_led_until_now = cluster.leads(old);
    let reconnected = labsim::elapsed();
    let what = format!("the old leader, S{old}, to step down when a reply has a higher term");
    cluster.expect(&what, Reaction(appends(old, ANY)), || (!cluster.leads(old)).then_some(()));
    let stepped_down = labsim::elapsed();
    let is_news = |call: &Call| call.sent_at > reconnected && call.has_returned && call.is_outdated();
    if let Some(call) = cluster.calls(appends(old, ANY)).into_iter().find(is_news) {
        check_reaction_time(&cluster, &call, ADOPTION_TIME, "step down");
    }
    let since = stepped_down + heartbeats(0);
    let what = format!("S{old} to start an election, since it has stepped down and receives no heartbeats");
    cluster.expect(&what, Request(votes(old, ANY)), || cluster.last_request(old).filter(|at| *at > since));

    // The paper does not say when a deposed leader's timer starts. With check-quorum, it may have started earlier.
    let is_early = |call: &Call| {
        call.sent_at > reconnected && call.sent_at + heartbeats(0) < stepped_down + student().election_timeout().start
    };
    if has_led_until_now && cluster.find(votes(old, ANY), is_early).is_some() {
        lab.warn(format!(
            "S{old} started an election less than a timeout after it stepped down; this is allowed, but a leader that restarts its \
             election timer when it steps down disturbs its successor less"
        ));
    }
}

fn candidate_learns(lab: &Lab) {
    let cluster = Cluster::start(lab, &[(appends(ANY, ANY), Fate::Lost), (votes(S0, ANY), Fate::ReplyLost)]);
    cluster.cut_off(S2);
    cluster.favor(S0);
    cluster.wait(timeouts(4), || (cluster.term(S1) >= 5).then_some(()));
    cluster.connect(S2);
    cluster.favor(S2);
    let is_rejected = |call: &Call| call.has_returned && call.is_outdated();
    // With pre-vote, S2 may learn the term before it becomes a candidate, and then there is nothing to check.
    let Some(call) = cluster.wait(timeouts(2), || cluster.find(votes(S2, ANY), is_rejected)) else { return };
    let term = call.replies[0].term;
    let adopts = cluster.wait(Duration::from_millis(100), || (cluster.term(S2) >= term).then_some(()));
    cluster.check_call(
        ReplyHandler,
        &call,
        adopts.is_some(),
        &format!("S2 to adopt term {term} from the reply to its RequestVote"),
    );
}

/// Checks that killed servers stop making calls. As in the graded tests, a thread that waits forever causes only a
/// warning.
fn kill(lab: &Lab) {
    let cluster = Cluster::start(lab, &[]);
    cluster.any_leader();
    let killed = labsim::elapsed();
    lab.kill_all();
    for server in cluster.connected() {
        let last = cluster.last_request(server).unwrap_or_default();
        let seen = format!("it was killed at {} but was still making calls at {}", at(killed), at(last));
        cluster.check(
            cluster.whom(Kill(server)),
            last + TIMEOUT_MAX < labsim::elapsed(),
            &format!("S{server}'s threads to exit"),
            &seen,
        );
    }
}
