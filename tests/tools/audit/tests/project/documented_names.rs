//! Compiles the Rust names that the manual of release a02c425c shows, which later releases promise to keep.
//!
//! The list is frozen: it does not follow today's pages. Remove a name only together with an upgrade step in
//! `CHANGELOG.md`. It omits private items, which the pages mention to explain our code, and the crates that students
//! write, because an update does not change those. Nothing here runs. Generic functions are called as the pages call
//! them, because they cannot be named without their types.

#![allow(dead_code, unused_imports, unused_must_use, clippy::let_underscore_lock)]

use std::time::Duration;

/// Requires each module to have these items, or each enum to have these variants.
macro_rules! items {
    ($($module:path { $($name:ident)* })*) => {
        $(const _: () = {
            use $module as module;
            use module::{$($name as _),*};
        };)*
    };
}

/// Requires each type to have these methods and constants.
macro_rules! members {
    ($($type:ty { $($name:ident)* })*) => {
        const _: fn() = || { $($(let _ = <$type>::$name;)*)* };
    };
}

/// Requires each struct to have these public fields.
macro_rules! fields {
    ($($type:ty { $($name:ident)* })*) => {
        $(const _: fn(&$type) = |value| { $(let _ = &value.$name;)* };)*
    };
}

/// Stands for an argument whose value does not matter.
fn any<T>() -> T {
    unreachable!("these names are only compiled")
}

/// The names in labsim's pages and in the handouts.
mod simulator {
    use labsim::channel::{self, Receiver, Sender, Timer};
    use labsim::disk::Disk;
    use labsim::links::{self, Link};
    use labsim::node::Node;
    use labsim::sync::{Condvar, Mutex};
    use labsim::{Config, Outcome, rand, std_like, thread, watch};

    use super::{Duration, any};

    items! {
        labsim {
            Check Config Failure FailureKind LeftBehind Outcome Preemption Rules Scheduler check elapsed exit fail
            interpose lazy_static note run_real select simulate thread_local
        }
        labsim::FailureKind { BusyLoop Deadlock Limit LockHeld Memory OutsideWorld Panic Raised Stuck TimeLimit }
        labsim::LeftBehind { Drain Finish Stop }
        labsim::Preemption { Never }
        labsim::Scheduler { Delays Operations Priorities Rate SelectiveWalk Walk }
        labsim::channel { Receiver Sender Timer after bounded tick unbounded }
        labsim::decision { keeps }
        labsim::disk { Disk image_of observe }
        labsim::environment { get }
        labsim::links { Link change send wait_until_released }
        labsim::node { Crashed Node }
        labsim::rand { Stream below between next_u64 rng }
        labsim::record { emit }
        labsim::stall { at_unlocks current_thread }
        labsim::std_like { hint }
        labsim::std_like::sync { Arc Condvar LazyLock Mutex Once OnceLock RwLock atomic mpsc }
        labsim::std_like::thread { park scope sleep spawn yield_now }
        labsim::std_like::time { Duration Instant }
        labsim::sync { Condvar LazyLock Mutex MutexGuard Once OnceLock RwLock atomic brief_wait }
        labsim::thread { park sleep spawn yield_now }
        labsim::time { Duration Instant }
        labsim::watch { Watch fail subscribe subscribe_outside tolerate }
    }

    members! {
        Config { seed }
        Disk { append len load read replace restore save set_sync_delay sync truncate }
        Link { PERFECT }
        Mutex<u8> { lock new try_lock }
        Condvar { new notify_all notify_one }
        Node { advance_clock crash disk name pause restart resume set_clock_rate set_start_delay }
        Receiver<u8> { recv recv_deadline recv_timeout }
        Sender<u8> { send }
        Timer { reset stop }
        labsim::time::Instant { now }
        rand::Stream { below chance }
        std_like::sync::Condvar { default notify_one }
        std_like::sync::Mutex<u8> { default lock }
    }

    fields! {
        Config {
            busy_limit cpu_limit delay_limit lock_order memory_limit record rules scheduler stack_bytes stacks
            stall_limit step_limit stuck_after time_limit trace wait_limit
        }
        Link { delay duplicate held loss reorder reorder_delay up }
        Outcome<()> { abandoned elapsed fatal hash notes result steps trace }
        labsim::Rules { caught_panics left_behind spurious_wake_ups unjoined_panics waits_with_lock }
    }

    fn runs() {
        labsim::check(|| ());
        labsim::Check::new().seeds(0..50_000).config(|config| config.rules.spurious_wake_ups = true).run(|| ());
        labsim::simulate(Config::seed(7), || ()).result.unwrap();
        labsim::note!("topic", "{}", 1);
        labsim::fail(String::new(), ());
    }

    fn threads(mutex: &Mutex<u8>, changed: &Condvar) {
        thread::spawn("name", || ()).join().unwrap();
        changed.wait(&mut mutex.lock());
        changed.wait_until(&mut mutex.lock(), any());
        changed.wait_while(&mut mutex.lock(), |state| *state == 0);
        let _: Duration = rand::between(Duration::ZERO..Duration::MAX);
        let _ = Mutex::<u8>::coercible;
        let _ = Mutex::observed(0_u8, |state, watch| watch.publish(|| *state));
        watch::subscribe(|_, _: &u8| ());
        std_like::thread::scope(|scope| _ = scope.spawn(|| ()));
        let _ = any::<&std_like::sync::Condvar>().wait(any::<&std_like::sync::Mutex<u8>>().lock().unwrap());
    }

    fn machines() {
        let node = Node::new("server");
        node.spawn("session", || ()).join().unwrap();
        node.visit(|| ());
        Disk::open(std::path::Path::new("folder"));
        links::change(node, node, |link| link.up = false);
        let _ = labsim::environment::get::<raft_config::Timeouts>();
    }
}

/// The names in labrpc's pages, in the cluster's pages and in the handouts.
mod network {
    use labrpc::{Arrival, ClientEnd, Network, ObservedMessage, Responder, Service};

    use super::any;

    items! {
        labrpc { CallError ClientEnd Message Network ObservedMessage Responder Service decode encode }
        labrpc::CallError { Lost Refused }
        labrpc::tcp { Gate Host Limits Server end }
    }

    members! {
        Arrival { bytes bytes_mut link random_stream }
        ClientEnd { last_error }
        Network { divert end new serve set_long_delays set_long_reordering set_reliable traffic }
        labrpc::Traffic { bytes calls }
    }

    fields! {
        Arrival { from is_reply method to }
        ObservedMessage<'_> { caller value }
    }

    fn calls(network: &Network, end: &ClientEnd) {
        Service::new().method("double", |n: u64| 2 * n).method_later("later", |_: u64, _: Responder<u64>| ());
        end.to("address").call::<u64, u64>("double", &21);
        end.call_timeout::<u64, u64>("double", &21, any());
        end.call_then("thread", "double", 21_u64, |_, _: Result<u64, _>| ());
        labrpc::decode::<u64>(&labrpc::encode(&21_u64));
        network.observe(|message| _ = message.value.downcast_ref::<u64>());
        network.add_fault(|arrival| arrival.lose());
    }
}

/// The names of the crates that a starter provides, or may provide already solved.
mod provided_crates {
    use raft::{ApplyMsg, Bytes, Index, Raft};
    use raft_config::{Configuration, Configurations};
    use replica::{Machine, Replica};
    use shard_config::ShardConfig;
    use versioned::KeyValue;

    use super::any;

    items! {
        kvraft { Clerk ClerkError KvServer Settings }
        kvraft::ClerkError { MaybeExecuted NotExecuted }
        kvraft::Why { OutOfPatience SessionExpired }
        raft { Bytes ELECTION_TIMEOUT EntryId HEARTBEAT_INTERVAL Index InstallSnapshotArgs ServerId Term View }
        raft::ReadError { NothingCommitted }
        raft::RoleName { Candidate }
        raft::StartError { Killed NotLeader }
        raft_config { Ends Extensions Limits TRANSFER_LEADERSHIP Timeouts }
        raft_config::Configuration { CatchingUp Joint Stable }
        replica { Sessions }
        shard_config { CURRENT FIRST_GROUP shard_of }
        versioned { Clerk Versioned }
        versioned::PutError { Maybe NoKey WrongVersion }
    }

    members! {
        Configuration { from_command members next voters }
        Configurations { at latest since }
        Raft { kill new read_index service snapshot start state_bytes status }
        ShardConfig { encode moves_to }
        kvraft::Clerk { new with_patience }
        kvraft::KvServer { kill new raft service }
        raft::EntryId { default }
        versioned::Clerk { get new put }
    }

    fields! {
        ShardConfig { groups number owners }
        kvraft::Settings { max_raft_state reads sessions_max }
        raft::AppendEntriesArgs { entries leader_commit prev }
        raft::AppendEntriesReply { retry_at success }
        raft::EntryId { index term }
        raft::InstallSnapshotArgs { last_included }
        raft::RequestVoteArgs { last }
        raft::RequestVoteReply { granted }
        raft::View {
            base changed changed_from commit_index election_deadline last last_applied progress server term voted_for
        }
        raft_config::Limits { command_bytes uncommitted_bytes }
        shard_config::Move { from to }
        versioned::Versioned { value version }
    }

    fn applies(message: ApplyMsg) -> (Index, raft::Term, Bytes) {
        match message {
            ApplyMsg::Command { index, term, command } => (index, term, command),
            ApplyMsg::Snapshot { index, term, data } => (index, term, data),
        }
    }

    fn calls(clerk: &mut kvraft::Clerk) {
        clerk.get("key");
        clerk.put("key", "value");
        clerk.append("key", "value");
        clerk.try_get("key");
        clerk.try_write("key", any());
    }

    struct Sum;

    impl Machine for Sum {
        type Command = u64;
        type Answer = u64;

        fn apply(&mut self, _: Index, amount: u64) -> u64 {
            amount
        }
        fn snapshot(&self) -> Bytes {
            any()
        }
        fn restore(&mut self, _: &[u8]) {}
    }

    fn replicates() {
        let replica = Replica::new(any(), any(), Sum, None);
        replica.raft().service();
        replica.submit(&1);
    }
}

/// The names in the handouts of the additional labs. Their interfaces are included as modules, so that removing a lab
/// leaves no dependency on it in the workspace.
#[allow(unreachable_pub)]
#[path = "../../../../../labs"]
mod additional_labs {
    #[path = "mapreduce/interface/src/lib.rs"]
    mod mapreduce;
    #[path = "paxos/interface/src/lib.rs"]
    mod paxos;
    #[path = "rsm/interface/src/lib.rs"]
    mod rsm;

    items! {
        mapreduce { decode encode output_name partition }
        paxos { Accept Ballot KeyValue Prepare Promise Proposal Refusal }
        paxos::PutError { Maybe NoKey WrongVersion }
        rsm { KeyValue NoResult }
        rsm::PutError { Maybe NoKey WrongVersion }
    }

    members! {
        dyn mapreduce::Files { append create create_unique list read read_text remove rename }
        dyn mapreduce::Job { map reduce }
    }

    fn machine<M: rsm::Machine>() {
        let _ = (M::apply, M::snapshot, M::restore);
    }
}

/// The names in `tests/README.md`.
mod own_tests {
    use rsm_checks::RsmCluster;
    use tests::harness::{Client, Group, Lab, RaftGroup, Retry, ServerEvent, Testbed, command};
    use tests::suites::{LabTest, Part, Setup, lab_test};

    use super::any;

    items! {
        rsm_checks { VkvCluster }
        tests::cli { main_with }
        tests::harness { ELECTION_TIME }
        tests::harness::Retry { No Yes }
        tests::run { cargo_test_of }
        tests::suites { PART_2B PART_3A Registry }
        tests::watch::Goal { Conflict LeaderDeposed }
    }

    members! {
        Client { append expect get put }
        Group {
            any_server connect connect_all connect_clients crash deafen disconnect heal hold_from hold_to is_up join
            mute name_of release_all restart restart_all separate_from set_start_delay set_sync_delay split
        }
        RaftGroup {
            act_out all_committed any_command applied change_members check_no_leader check_not_committed
            check_one_leader check_terms committed configuration configuration_of connected_leaders count fail_waiting
            judge_history n_committed offer_members state_bytes status wait
        }
        RsmCluster { commit settle start start_calls }
        Setup { empty flexible key_value reliable volatile }
        Testbed { below chance economy fail rounds run_for }
    }

    const TEST: LabTest = LabTest {
        name: "own_2b",
        part: tests::suites::PART_2B,
        title: "",
        points: 0,
        setup: Setup::reliable(3).volatile(),
        must_see: &[],
        body: raft,
    };
    const SHORT_TEST: LabTest = lab_test!(Part::named("rsm"), testbed);

    fn raft(lab: &Lab) {
        let _: (&RaftGroup, &Group, &Testbed) = (lab, lab, lab);
        lab.start(0, command(1));
        lab.one(command(1), 3, Retry::Yes);
        lab.change_link(0, 1, |link| link.up = false);
        lab.with_client(|client| client.put("k", "old"));
        lab.finish(lab.client(&[0], |client| client.get("k")));
        lab.observe(|_: &ServerEvent<'_>| ());
        lab.fail(tests::check::Violation::new(tests::check::Kind::Safety, "Leaders.4", "message"));
    }

    fn testbed(testbed: &Testbed) {
        testbed.warn("message");
        testbed.check(true, String::new);
        testbed.expect(true, "Leaders.4", String::new);
        testbed.plays(0, String::new);
        testbed.keeps(any(), 0, String::new);
        testbed.keeps_fault(String::new);
        testbed.group("name", 3, |_| labrpc::Service::new());
        testbed.raft_group("name", &Setup::reliable(3)).check_one_leader();
        testbed.join_client(testbed.spawn_client(|_| ()));
        testbed.watch("property", |_, _, _: &u8| Ok(()));
        testbed.watch_values(|_, _, _: &u8| None);
        testbed.watch_messages(|_| None);
        let _: &Group = &RsmCluster::start(testbed, 3, None);
    }
}

/// The names in `tests/docs/write-a-lab.md`, at the paths from which `cargo lab new` imports them.
mod own_labs {
    use grading::harness::{Cue, RaftGroup, TermHistory};
    use grading::suites::{HandoutStep, LabTest, Part, RunLimits, Setup};
    use grading::{lab_step, lab_test};
    use testbed::{
        ClientHandle, Clients, CodeDefinition, Fault, FaultRule, Finding, Group, Host, Leg, Messages, Model, Testbed,
    };

    use super::any;

    items! {
        grading { register_lab }
        grading::harness { for_declared_timeouts }
        testbed::Leg { Reply }
        testbed::WrongFact { File Reply Result }
    }

    members! {
        CodeDefinition { failure safety warning }
        Cue<'_> { direct server }
        Finding { by_omission waited_since wrong }
        Host { ends node }
        Leg { leaving }
        Messages { replies requests }
        RaftGroup { allow_delays check_sizes check_snapshot_installed has_dropped stall_random_threads stall_thread }
        RunLimits { USUAL with_time }
        Setup { ADVERSARY_TESTBED UNRELIABLE_TESTBED }
        TermHistory { for_fate new term }
        Testbed { end gather_requests report stall_after_unlocks }
        testbed::Operation<u8, u8> { moment }
    }

    const PART: Part = Part::named("demo");
    const TEST: LabTest = lab_test!(PART, clients, Setup::UNRELIABLE_TESTBED).shows("");
    const STEP: HandoutStep = lab_step!(PART, task 1, clients).shows("").situation("").hints(&[]);

    #[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
    struct State;

    impl Model for State {
        type Call = u8;
        type Reply = String;

        fn apply(&self, _: &u8, _: Option<&String>) -> Option<Self> {
            None
        }
    }

    fn clients(testbed: &Testbed) {
        let _: Group = testbed.only_group(3, |_: &Host| labrpc::Service::new());
        testbed.inject(FaultRule::on(Messages::requests()).chance(0.2).then(Fault::Lose)).remove();
        let clients = Clients::new(testbed);
        let client: ClientHandle<()> = clients.add().spawn(|client| {
            client.host();
            client.keeps_call(0, "");
            client.call(0_u8, String::new);
        });
        clients.finish(client, any(), any::<CodeDefinition>());
        clients.judge(State, any::<CodeDefinition>());
    }

    fn findings(code: CodeDefinition) -> Finding {
        let moments = [testbed::narrate(String::new), testbed::narrate_as("kind", String::new, Vec::new)];
        code.finding("message").evidence(moments).origin(None, "label").guess("guess")
    }

    fn service_on_raft(testbed: &Testbed) -> RaftGroup {
        RaftGroup::with_service(testbed, "", &Setup::reliable(3), |_host, start| {
            let (apply_tx, _) = labsim::channel::bounded(0);
            let settings = raft::Settings { batch_entries: start.settings.batch_entries };
            raft::Raft::new(start.ends, raft::ServerId(start.me.0), start.disk, apply_tx, settings);
            grading::server_on_raft!(any::<std::sync::Arc<kvraft::KvServer>>())
        })
    }
}
