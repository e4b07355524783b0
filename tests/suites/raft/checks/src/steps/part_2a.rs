//! The steps of part 2A. Before task 3 no RequestVote arrives, and before task 5 no AppendEntries.

use labsim::time::Duration;

use super::calls::{ANY, Call, Fate, appends, votes};
use super::cluster::{Cluster, S0, S1, S2, S3, TIMEOUT_MAX, check, heartbeats, timeouts};
use grading::harness::Lab;
use grading::student::student;
use grading::suites::PART_2A;
use grading::suites::{HandoutStep, Setup, step};
use testbed::check::at;

const THREE: Setup = Setup::reliable(3).volatile();

/// The most heartbeats that a leader may send to one peer in a second.
const HEARTBEATS_MAX: u32 = 30;
/// The longest time that a request takes in an unreliable network.
const TRAVEL_MAX: Duration = Duration::from_millis(27);

pub(crate) const STEPS: &[HandoutStep] = &[
    step(PART_2A, 1, "step_timeouts_2a", Setup::empty(), constants)
        .shows("has timeouts that fit together")
        .situation("No server runs. The step reads `ELECTION_TIMEOUT` and `HEARTBEAT_INTERVAL` in raft/src/peer.rs.")
        .hints(&[
            "A follower cannot tell a dead leader from a lost heartbeat. How many heartbeats should it miss before it \
             starts an election?",
            "Two servers that time out together split the votes. The wider the range of timeouts is, the less often that \
             happens; but several of the longest timeouts have to fit into three seconds.",
            "Ten heartbeats a second are usual. Let the range begin at about three heartbeat intervals, and end at about \
             twice its beginning.",
        ]),
    step(PART_2A, 2, "step_asks_for_votes_2a", THREE, asks_for_votes)
        .shows("times out and asks for votes")
        .situation("Three servers start. No RequestVote arrives, and no such call returns.")
        .hints(&[
            "The rules for candidates in Figure 2 list four things that happen when an election starts.",
            "`run_elections` is a loop like that of the watchdog in raft/docs/working.md: it waits until the deadline, and \
             looks again. Somebody has to set the first deadline.",
            "Under the lock: raise the term, change the role, vote for yourself, set a new deadline, and build the request. \
             Then release the lock, and start one thread for each other server, which makes the call.",
        ]),
    step(PART_2A, 2, "step_asks_again_2a", THREE, asks_again)
        .shows("starts a new election after each random timeout")
        .situation("Every RequestVote is lost, so no election has a winner.")
        .hints(&[
            "The last rule for candidates in Figure 2 says what happens if an election has no winner.",
            "A candidate has an election timer too. It starts when the election starts, and the election thread does not \
             wait for the replies.",
            "Draw a new timeout with `rand::between` each time that you set the deadline, and not once for each server.",
        ]),
    step(PART_2A, 3, "step_grants_vote_2a", THREE, grants_vote)
        .shows("grants its vote, and adopts the candidate's term")
        .situation("S0 times out first, and only its RequestVotes to S1 arrive. Every AppendEntries is lost.")
        .hints(&[
            "The candidate is in a higher term than the voter. Which rule for all servers in Figure 2 comes before the \
             rules of the box \"RequestVote RPC\"?",
            "A vote belongs to a term. Write one method that adopts a higher term, clears the vote and becomes a follower: \
             you will call it for every request and every reply.",
            "In the handler, first adopt the term. Then grant the vote if you have given none in this term, note to whom, \
             and restart the election timer.",
        ]),
    step(PART_2A, 3, "step_one_vote_2a", THREE, one_vote_per_term)
        .shows("votes once in each term")
        .situation("S2 votes for S0. Then S1, which has not heard of that election, asks S2 for its vote. \
             S2 must refuse in this term, and grant its vote in a later one.")
        .hints(&[
            "Two majorities share a server. What does that server have to do, so that a term has only one leader?",
            "Note the candidate in `voted_for` when you grant a vote. Clear it whenever the term rises, but not for a \
             request of the same term.",
        ]),
    step(PART_2A, 3, "step_old_candidate_2a", THREE, old_candidate)
        .shows("refuses a request for votes of an earlier term")
        .situation("The first RequestVotes of S0 are late. They arrive when S1 has voted for S0 in a later term.")
        .hints(&[
            "Read rule 1 of the box \"RequestVote RPC\" in Figure 2.",
            "Your vote is that of your current term. It says nothing about an earlier term, even for the same candidate: \
             refuse, and put your own term into the reply.",
        ]),
    step(PART_2A, 4, "step_leads_2a", THREE, leads)
        .shows("leads with the votes of a majority")
        .situation("S2 is cut off. S0 times out first, and asks S1. Every AppendEntries is lost.")
        .hints(&[
            "How many votes does a candidate need among three servers, and whose vote does it have from the start?",
            "Do not wait for all replies: one server never answers. Let each thread that asks count its own reply.",
            "After the call, take the lock again, and add the vote to those of this election. With more than half of all \
             servers, change the role to leader, and switch the election timer off.",
        ]),
    step(PART_2A, 4, "step_needs_majority_2a", Setup::reliable(4).volatile(), needs_majority)
        .shows("does not lead with half of the votes")
        .situation("Of four servers, S2 and S3 are cut off. S0 asks S1 in several elections. Then S2 returns.")
        .hints(&[
            "Two halves share no server, so each could elect a leader. A majority is more than half of all servers.",
            "Each election begins with one vote, your own. Do the votes of the election before still count in your code?",
        ]),
    step(PART_2A, 4, "step_old_votes_2a", THREE, old_votes)
        .shows("ignores the votes of an earlier election")
        .situation("The votes for S0 are late. They arrive when S0 is a candidate in a later term.")
        .hints(&[
            "The lock is open while a call is on its way. What can have changed when the reply comes?",
            "Keep the request with its reply. Count the vote only if you are still a candidate, and your term is still \
             that of the request.",
        ]),
    step(PART_2A, 5, "step_heartbeats_2a", THREE, sends_heartbeats)
        .shows("sends heartbeats without waiting for replies")
        .situation("S0 is elected. No AppendEntries arrives, and no such call returns.")
        .hints(&[
            "The first rule for leaders in Figure 2 says what a leader sends, and when.",
            "One thread waits until this server leads, and then wakes once in each interval. Notify it where the server \
             becomes the leader.",
            "That thread makes no call itself. It builds the request under the lock, and starts a new thread for each \
             peer in each round.",
        ]),
    step(PART_2A, 5, "step_follows_2a", THREE, follows)
        .shows("follows a leader, and starts no election")
        .situation("Three servers run, and nothing is lost.")
        .hints(&[
            "What keeps a follower from starting an election, according to the rules for followers in Figure 2?",
            "A heartbeat may bring a higher term, and it may reach a candidate of its own term. In both cases the server \
             follows. A leader has no election timer.",
            "In `answer_append_entries`: adopt a higher term, become a follower, set a new deadline, and reply with success \
             and your term.",
        ]),
    step(PART_2A, 5, "step_old_leader_2a", THREE, old_leader)
        .shows("refuses the heartbeats of an earlier term")
        .situation("The leader is cut off, and another server is elected. Then the old leader's heartbeats arrive again.")
        .hints(&[
            "Read rule 1 of the box \"AppendEntries RPC\" in Figure 2.",
            "Compare the terms before you change anything. A request of an earlier term changes neither your role nor your \
             timer, and your reply has your own term.",
        ]),
    step(PART_2A, 6, "step_steps_down_2a", THREE, steps_down)
        .shows("steps down when a reply has a higher term")
        .situation(
            "The leader is cut off, and another server is elected. Then the old leader gets replies to its heartbeats, \
             and no requests.",
        )
        .hints(&[
            "The second rule for all servers in Figure 2 is about requests and about replies.",
            "The thread that sends a heartbeat takes the lock after its call, and looks at the term of the reply.",
            "A leader that becomes a follower needs an election timer again. Set a deadline, and notify the election \
             thread, which waits without a deadline while the server leads.",
        ]),
    step(PART_2A, 6, "step_candidate_learns_2a", THREE, candidate_learns)
        .shows("gives up an election when a reply has a higher term")
        .situation("S2 is cut off while the others reach a later term. It returns, asks for votes, and is refused.")
        .hints(&[
            "A refusal is no vote, but it has a term. What does the candidate learn from that term?",
            "Look at the term of each reply to a RequestVote before you look at `granted`.",
        ]),
    step(PART_2A, 7, "step_kill_2a", THREE, kill)
        .shows("ends its threads when it is killed")
        .situation("A leader is elected. Then the step calls `kill` on all servers, and waits for eight seconds.")
        .hints(&[
            "`kill` only sets `State::killed`. Which of your threads run in a loop, and does each look at that flag?",
            "Each loop ends when it finds the flag set. A thread that waits on a Condvar has the flag in its condition, and \
             `kill` has to notify it.",
        ]),
];

fn constants(lab: &Lab) {
    let (timeout, heartbeat) = (student().election_timeout(), student().heartbeat_interval());
    let seen = format!("`ELECTION_TIMEOUT` is {timeout:?}, and `HEARTBEAT_INTERVAL` is {heartbeat:?}");
    let check = |holds, what: &str| check(lab, holds, what, &seen);
    check(!timeout.is_empty(), "`ELECTION_TIMEOUT` to be a range that ends after it begins");
    check(timeout.end <= TIMEOUT_MAX, &format!("election timeouts of at most {TIMEOUT_MAX:?}"));
    let shortest = Duration::from_millis(u64::from(1000 / HEARTBEATS_MAX));
    check(heartbeat >= shortest, &format!("a `HEARTBEAT_INTERVAL` of at least {shortest:?}"));
    let what = format!("the shortest election timeout to outlast a heartbeat interval and {TRAVEL_MAX:?} of travel");
    check(heartbeat.saturating_add(TRAVEL_MAX) <= timeout.start, &what);
}

fn asks_for_votes(lab: &Lab) {
    let cluster = Cluster::start(lab, &[(votes(ANY, ANY), Fate::Held), (appends(ANY, ANY), Fate::Lost)]);
    let what = "a server to time out and ask for votes";
    let first = cluster.expect(what, Some(votes(ANY, ANY)), || cluster.calls(votes(ANY, ANY)).into_iter().next());
    let (candidate, shortest) = (first.route.from, student().election_timeout().start);
    let what = format!("S{candidate} to wait for an election timeout, at least {shortest:?}, before it asks for votes");
    cluster.check_call(&first, first.sent_at >= shortest, &what);
    cluster.check_call(&first, first.term > 0, &format!("S{candidate} to raise its term before it asks for votes"));
    let what = format!("S{candidate} to name itself as the candidate, and not S{}", first.sender);
    cluster.check_call(&first, first.sender == candidate, &what);
    for peer in cluster.peers(candidate) {
        let what = format!("S{candidate} to ask S{peer} too, without waiting for another server's reply");
        cluster.expect_call(&what, votes(candidate, peer), |call| call.term == first.term);
    }
}

fn asks_again(lab: &Lab) {
    /// A narrower range may look constant in a program that checks its deadline every 10 ms.
    const RANGE_MIN: Duration = Duration::from_millis(30);
    /// With fewer elections, the timeouts could all be equal by chance.
    const ELECTIONS_MIN: usize = 15;

    let cluster = Cluster::start(lab, &[(votes(ANY, ANY), Fate::Lost), (appends(ANY, ANY), Fate::Lost)]);
    let first = cluster.expect_call("a server to time out and ask for votes", votes(ANY, ANY), |_| true);
    if cluster.term(first.route.from) < first.term {
        return; // It is a pre-vote, and no election begins without a reply.
    }
    cluster.run_for(timeouts(8));
    let (range, mut count, mut is_constant) = (student().election_timeout(), 0, true);
    for server in cluster.connected() {
        let mut elections = cluster.calls(votes(server, ANY));
        // A candidate may ask again, and such a request may even leave after the next election has begun.
        elections.dedup_by(|call, latest| call.term <= latest.term);
        let gaps = Vec::from_iter(elections.windows(2).map(|pair| pair[1].sent_at - pair[0].sent_at));
        for (gap, call) in gaps.iter().zip(elections.iter().skip(1)) {
            let what = format!("S{server} to wait for a timeout between two elections, and not for {gap:.0?}");
            cluster.check_call(call, *gap >= range.start / 2, &what);
        }
        count += gaps.len();
        is_constant &= gaps.iter().all(|gap| gap.abs_diff(gaps[0]) < Duration::from_millis(1));
    }
    let last = cluster.find(votes(ANY, ANY), |_| true).unwrap_or(first);
    cluster.check_call(&last, count > 0, "a candidate to start an election in a new term when its timeout has passed");
    let is_random = !is_constant || count < ELECTIONS_MIN || range.end - range.start < RANGE_MIN;
    check(lab, is_random, "a new random timeout for each election", "each server always waits for the same time");
}

/// Lets `candidate` ask until `voter` has voted for it. It must reach no other voter, or it may win and ask no more.
fn gets_vote(cluster: &Cluster<'_>, candidate: usize, voter: usize) {
    let route = votes(candidate, voter);
    cluster.favour(candidate);
    cluster.expect_call(&format!("S{voter} to vote for S{candidate}"), route, Call::is_accepted);
    // A pre-vote leaves the term as it is, and the real vote follows.
    cluster.expect(&format!("S{voter} to adopt the term in which it votes"), Some(route), || {
        cluster.find(route, Call::is_accepted).filter(|call| cluster.term(voter) >= call.term)
    });
}

fn grants_vote(lab: &Lab) {
    gets_vote(&Cluster::start(lab, &[(appends(ANY, ANY), Fate::Lost), (votes(S0, S2), Fate::Lost)]), S0, S1);
}

/// S2 votes for S0, `meanwhile` happens, and S1 asks S2. That is in the same term, unless S1 uses pre-votes.
pub(super) fn two_candidates(lab: &Lab, meanwhile: fn(&Cluster<'_>)) -> Cluster<'_> {
    let lost = [appends(ANY, ANY), votes(S0, S1), votes(S1, S0)].map(|route| (route, Fate::Lost));
    let cluster = Cluster::start(lab, &lost);
    gets_vote(&cluster, S0, S2);
    cluster.favour(S1);
    meanwhile(&cluster);
    cluster.expect_call("S2 to answer the second candidate, S1", votes(S1, S2), Call::is_answered);
    cluster
}

fn one_vote_per_term(lab: &Lab) {
    gets_vote(&two_candidates(lab, |_| ()), S1, S2);
}

fn old_candidate(lab: &Lab) {
    let cluster = Cluster::start(lab, &[(appends(ANY, ANY), Fate::Lost), (votes(ANY, ANY), Fate::Late(timeouts(3)))]);
    cluster.favour(S0);
    let late = cluster.expect_call("S0 to ask S1 for its vote", votes(S0, S1), |_| true);
    // Without replies S0 goes on to later terms.
    cluster.set(votes(S0, ANY), Fate::ReplyLost);
    let what = "S1 to answer the late request";
    cluster.expect_call(what, votes(S0, S1), |call| call.number == late.number && call.is_answered());
}

fn leads(lab: &Lab) {
    let cluster = Cluster::start(lab, &[(appends(ANY, ANY), Fate::Lost)]);
    cluster.cut_off(S2);
    cluster.wins(S0);
}

fn needs_majority(lab: &Lab) {
    let cluster = Cluster::start(lab, &[(appends(ANY, ANY), Fate::Lost)]);
    cluster.cut_off(S2);
    cluster.cut_off(S3);
    cluster.favour(S0);
    cluster.run_for(timeouts(2));
    check(lab, !cluster.leads(S0), "no leader with two votes of four", "`status` says that S0 leads");
    cluster.connect(S2);
    cluster.wins(S0);
}

fn old_votes(lab: &Lab) {
    let late = Fate::ReplyLate(timeouts(2));
    let cluster = Cluster::start(lab, &[(appends(ANY, ANY), Fate::Lost), (votes(ANY, ANY), late)]);
    cluster.favour(S0);
    cluster.expect_call("a server to vote for S0", votes(S0, ANY), Call::is_accepted);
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
        let first = cluster.expect_call(&format!("the leader, S0, to send S{peer} a heartbeat"), route, |_| true);
        let what = format!("S0 to name itself as the leader, and not S{}", first.sender);
        cluster.check_call(&first, first.sender == S0, &what);
        let what = format!("S0 to send S{peer} the next heartbeat, although the last call has not returned");
        cluster.expect_call(&what, route, |call| call.number != first.number);
    }
}

fn follows(lab: &Lab) {
    let cluster = Cluster::start(lab, &[]);
    let leader = cluster.any_leader();
    let (term, since) = (cluster.term(leader), labsim::elapsed());
    let has_left = |server: &usize| cluster.term(*server) != term || *server == leader && !cluster.leads(leader);
    if let Some(server) = cluster.wait(timeouts(3), || cluster.connected().into_iter().find(has_left)) {
        let what = format!("S{leader} to remain the leader of term {term}, since nothing has failed");
        let election = cluster.find(votes(ANY, ANY), |call| call.term > term);
        election.iter().for_each(|call| cluster.check_call(call, false, &what));
        check(lab, false, &what, &format!("S{server} has changed its role or its term"));
    }
    let lasted = labsim::elapsed() - since;
    for peer in cluster.peers(leader) {
        let sent = cluster.calls(appends(leader, peer)).iter().filter(|call| call.sent_at >= since).count();
        let is_few = sent as f64 <= f64::from(HEARTBEATS_MAX) * lasted.as_secs_f64() + 3.0;
        let what = format!("at most {HEARTBEATS_MAX} heartbeats a second to each peer");
        check(lab, is_few, &what, &format!("S{leader} has sent S{peer} {sent} in {lasted:.1?}"));
    }
}

/// Replaces the leader while it is cut off, and connects it again. Its heartbeats then have the fate `fate`, and no
/// request reaches it. Returns that old leader, which may have given up by itself if it checks for a quorum.
fn replace_leader(cluster: &Cluster<'_>, fate: Fate) -> usize {
    let old = cluster.any_leader();
    cluster.cut_off(old);
    cluster.any_leader();
    [appends(ANY, old), votes(ANY, ANY)].into_iter().for_each(|route| cluster.set(route, Fate::Lost));
    cluster.set(appends(old, ANY), fate);
    cluster.connect(old);
    old
}

fn old_leader(lab: &Lab) {
    let cluster = Cluster::start(lab, &[]);
    let old = replace_leader(&cluster, Fate::ReplyLost);
    let (route, since) = (appends(old, ANY), labsim::elapsed());
    let answered = cluster.expect(&format!("an answer to a heartbeat of the old leader, S{old}"), Some(route), || {
        let call = cluster.find(route, |call| call.sent_at >= since && call.is_answered());
        (call.is_some() || !cluster.leads(old)).then_some(call)
    });
    if let Some(call) = answered {
        let what = format!("S{} to refuse the old leader, and to reply with its own, higher term", call.route.to);
        cluster.check_call(&call, !call.is_accepted() && call.is_outdated(), &what);
    }
}

fn steps_down(lab: &Lab) {
    let cluster = Cluster::start(lab, &[]);
    let old = replace_leader(&cluster, Fate::Arrives);
    let what = format!("the old leader, S{old}, to step down when a reply has a higher term");
    cluster.expect(&what, Some(appends(old, ANY)), || (!cluster.leads(old)).then_some(()));
    let since = labsim::elapsed() + heartbeats(0);
    let what = format!("S{old}, which is a follower now and hears no leader, to start an election");
    cluster.expect(&what, Some(votes(old, ANY)), || cluster.last_request(old).filter(|at| *at > since));
}

fn candidate_learns(lab: &Lab) {
    let cluster = Cluster::start(lab, &[(appends(ANY, ANY), Fate::Lost), (votes(S0, ANY), Fate::ReplyLost)]);
    cluster.cut_off(S2);
    cluster.favour(S0);
    cluster.wait(timeouts(4), || (cluster.term(S1) >= 5).then_some(()));
    cluster.connect(S2);
    cluster.favour(S2);
    let is_refused = |call: &Call| call.has_returned && call.is_outdated();
    // A server that uses pre-votes learns the term before it is a candidate.
    let Some(call) = cluster.wait(timeouts(2), || cluster.find(votes(S2, ANY), is_refused)) else { return };
    let term = call.replies[0].term;
    let adopts = cluster.wait(Duration::from_millis(100), || (cluster.term(S2) >= term).then_some(()));
    cluster.check_call(&call, adopts.is_some(), &format!("S2 to adopt term {term} from the reply to its RequestVote"));
}

/// A thread that waits for ever is only a warning, here as in the graded tests.
fn kill(lab: &Lab) {
    let cluster = Cluster::start(lab, &[]);
    cluster.any_leader();
    let killed = labsim::elapsed();
    lab.kill_all();
    for server in cluster.connected() {
        let last = cluster.last_request(server).unwrap_or_default();
        let seen = format!("it was killed at {}, and still makes calls at {}", at(killed), at(last));
        check(lab, last + TIMEOUT_MAX < labsim::elapsed(), &format!("the threads of S{server} to end"), &seen);
    }
}
