//! Checks that the public names of earlier releases still compile. It does not check fields or signatures.
//!
//! Each module lists the items that a release added to the documentation of its crates. Never remove a name: keep a
//! deprecated alias in the crate's `compat.rs` instead.

#![allow(unused_imports, deprecated)]

/// Imports each name anonymously, because several modules export the same name.
macro_rules! names {
    ($($module:path { $($name:ident)* })*) => {
        $(const _: () = {
            use $module as module;
            use module::{$($name as _),*};
        };)*
    };
}

mod eb12d98 {
    names! {
        labrpc {
            Arrival CallError ClientEnd DecodeError Message Moment Network Passing Responder Service
            Traffic decode encode
        }
        labrpc::tcp { Server Serving end split }
        labsim {
            Check Config Failure FailureKind LeftBehind Outcome Preemption Rules Scheduler
            ThreadStack Trace TraceStep check elapsed exit interpose is_simulated lazy_static note
            run_real seed select select_biased simulate thread_local
        }
        labsim::channel {
            IntoIter Iter ReadyTimeoutError Receiver RecvError RecvTimeoutError Select
            SelectTimeoutError SelectedOperation SendError SendTimeoutError Sender TryIter
            TryReadyError TryRecvError TrySelectError TrySendError after at bounded never select
            select_biased tick unbounded
        }
        labsim::decision { Decider Decision Kept Kind Name Taken keeps keeps_all may_calm recall }
        labsim::disk {
            Activity Change Disk Image OpenError Staged Written image_of observe version_of
        }
        labsim::environment { get set }
        labsim::links {
            Fate Link change get is_instant is_up send send_as travel wait_until_released
        }
        labsim::node { Crashed Node NodeId visit }
        labsim::note { Note write }
        labsim::rand { Stream below between chance next_u64 }
        labsim::record {
            Class Event Field Record ThreadName Value amend emit emit_as emit_caused_by emit_dying
            is_dying is_on last place quietly set_class
        }
        labsim::shrink { RunFile Runner Shrunk Trial Tried Verdict shrink }
        labsim::std_like { thread_local }
        labsim::std_like::hint { assert_unchecked black_box spin_loop unreachable_unchecked }
        labsim::std_like::sync {
            Arc Condvar LockResult Mutex MutexGuard Once OnceState PoisonError RwLock
            RwLockReadGuard RwLockWriteGuard TryLockError TryLockResult Weak
        }
        labsim::std_like::sync::mpsc {
            Receiver RecvError RecvTimeoutError SendError Sender SyncSender TryRecvError
            TrySendError channel sync_channel
        }
        labsim::std_like::thread {
            Builder JoinHandle Scope ScopedJoinHandle Thread current scope spawn
        }
        labsim::std_like::time { Duration Instant }
        labsim::sync {
            Arc Barrier BarrierWaitResult Condvar FairMutex FairMutexGuard LazyLock
            MappedFairMutexGuard MappedGuard MappedMutexGuard MappedReentrantMutexGuard
            MappedRwLockReadGuard MappedRwLockWriteGuard Mutex MutexGuard Once OnceLock OnceState
            ReentrantMutex ReentrantMutexGuard RwLock RwLockGuard RwLockReadGuard
            RwLockUpgradableReadGuard RwLockWriteGuard WaitTimeoutResult Weak assert_no_lock_held
            const_fair_mutex const_mutex const_reentrant_mutex const_rwlock locks_held
        }
        labsim::sync::atomic {
            AtomicBool AtomicI16 AtomicI32 AtomicI64 AtomicI8 AtomicIsize AtomicPtr AtomicU16
            AtomicU32 AtomicU64 AtomicU8 AtomicUsize Ordering compiler_fence fence
        }
        labsim::thread {
            AccessError Builder BuilderOf JoinHandle LocalKey Named Result Scope ScopedJoinHandle
            Thread ThreadId Unnamed available_parallelism current panicking park park_timeout scope
            sleep sleep_until spawn spawn_off_node yield_now
        }
        labsim::time { Duration Instant }
        labsim::watch { Seen Watch fail publish subscribe subscribe_outside waiting_threads }
        tests::adversary {
            Allowed Client Deed Episode Kind Moment Plan RECIPE_2A RECIPE_2B RECIPE_2C RECIPE_2D
            RECIPE_2E RECIPE_3A RECIPE_3B Recipe ScenarioKind Trigger Weather run
        }
        tests::check {
            Broken IDS Id Kind MEMBERSHIP PROMISES RULES Spent often says section sections
        }
        tests::cli {
            COURSE_VERBS finish main main_with print processors progress_bar with_own_code workspace
        }
        tests::events {
            Fold Header Life LogFormat Recorded Recorder Story VERSION amend applies calls chain
            checks complete explains installs invokes kills node_of read_ndjson results returns
            short_digest violation why words write_log write_ndjson
        }
        tests::harness {
            Client ELECTION_TIME Events Happening Lab Reports Retry Service Setup TIME_LIMIT Trail
            Watching WeakLab Working advice command
        }
        tests::linear {
            Breach BreachKind Call Clock History Judgement Limits Malformed Model Operation Outcome
            Verdict check decode initial missing_initial parse quoted read
        }
        tests::report {
            Card RunLine Tally Told Verdict announce are_alike failure file_of keep_page micros
            notices page_of passed run_line summary_line test_line to_stderr way_to_fail
            write_history write_page write_page_of write_record
        }
        tests::run {
            CARGO_TEST_SEEDS CausedBy Died Effort Job Jobs Limits Mode Output Patience Pool
            RunResult Saved SeedRange Setting Shrinker Smaller VERB again_alone cargo_test
            cargo_test_of had_to_be_stopped has_ended interrupted note_signals parse_seed run_alone
            run_once run_recorded run_until_known run_watching serve smaller supervise
            supervise_after sweep
        }
        tests::run::sources {
            Difference difference digest digest_of_program has_raft listed_packages root version
        }
        tests::story {
            Fact Field LockOrder NamedLock Relation Step Story between_faults diff first_effect
            repairs stepped
        }
        tests::suites {
            LabTest PARTS PART_2A PART_2B PART_2C PART_2D PART_2E PART_3A PART_3B Part Registry all
            find
        }
        tests::watch {
            Applies Applying Asked Campaigns Commit Committed Coverage ElectionSafety Face Goal
            Heeded Known LastView Liveness Log LogMatching OnDisk OneVotePerTerm Open Persisted
            Promise Prompt Quorum Reason Said Server Shadows Sight Sights Step Terms ViewDiff
            Watcher Watchers Wire install show
        }
        tests::watch::threads { SERVICE listed waiting }
    }
}

mod e0625d70 {
    names! {
        labrpc { CallPhase Diversion ObservedMessage }
        labrpc::tcp { Gate Host Limits Pass Role Trouble Visitor }
        labsim::channel { Timer }
        labsim::disk { observe_sync_start read_folder read_folder_id }
        labsim::links { travel_unless_killed }
        labsim::note { PRINTED record_printed write_as }
        labsim::shrink { ShrinkResult TrialResult }
        labsim::sync { brief_wait last_section }
        labsim::watch {
            Hazard HazardKind WaitReason WaitingThread is_lock_held_on subscribe_with_owner tolerate
            waiting_thread_infos
        }
        tests::adversary { FaultAction FaultProfile }
        tests::check { Class Code Finding ResourceUsage Rule Violation }
        tests::harness { ClientHandle Group Host RaftGroup RunArtifacts ServerEvent Testbed }
        tests::suites { HandoutStep PART_1A PART_1B Service Setup handout_steps }
        tests::watch { MessageEvent RaftMessage }
    }
}

mod dbbad082 {
    names! {
        grading { lab_step lab_test raft_interface register_lab testbed }
        grading::adversary {
            Allowed Client Episode FaultAction FaultProfile Moment Plan RECIPE_2A RECIPE_2B
            RECIPE_2C RECIPE_2D RECIPE_2E RECIPE_3A RECIPE_3B Recipe ScenarioKind Trigger
            aimed_faults run
        }
        grading::adversary::script { kept_steps }
        grading::check {
            Class Code CodeDefinition Finding Harm Id Kind RULE_BOOKS ResourceUsage Rule RuleBook
            RuleId Signature Violation at sections
        }
        grading::events {
            Recorder amend applies calls checks drifts explains finding installs invokes kills
            results results_in returns short_digest violation warning
        }
        grading::events::value_formatting { from_json intern listed names role_name }
        grading::harness {
            Client ClientHandle ELECTION_TIME Events Lab RaftGroup Reports Retry RunArtifacts
            ServerEvent Service Setup TIME_LIMIT Watching WeakLab advice command
        }
        grading::measurement_labels { CALL_MS DISK_BYTES LEADERS SNAPSHOTS }
        grading::model { Log item_after }
        grading::model::quorum { by_majority majority_of servers_of }
        grading::student {
            Applied Clerk Contents Listener STUDENTS Server Start Student Unstarted digest_of
            student
        }
        grading::suites {
            HandoutStep LabTest PART_1A PART_1B PART_2A PART_2B PART_2C PART_2D PART_2E PART_3A
            PART_3B Part Passage Registry RunLimits Service Setup Weights all check_course
            course find handout_steps points_digest step test workspace_around
        }
        grading::topology { GroupLayout Topology }
        grading::watch {
            Applies ApplyProgress ClusterModel Commit Committed Coverage Diagnosis ElectionSafety
            ElectionTimeout FindingLog Goal LastView Liveness Log LogMatching MessageEvent OnDisk
            OneVotePerTerm PendingRequest Persisted Promise Quorum RaftMessage Reason RecoveryCheck
            RequestSummary SendDeadline Server StepDown Strictness Terms ViewDiff Watchers end_run
            has_past install report servers_of show
        }
        grading::watch::threads { SERVICE listed of_raft waiting }
        labsim { fail }
        labsim::disk { last_sync_of }
        labsim::links { is_released_before }
        labsim::stall { Stall Unlock at_unlocks current_thread }
        labsim::std_like::sync {
            Barrier BarrierWaitResult LazyLock OnceLock WaitTimeoutResult atomic
        }
        labsim::std_like::sync::mpsc { IntoIter Iter TryIter }
        labsim::std_like::thread {
            AccessError LocalKey Result ThreadId available_parallelism panicking park park_timeout
            sleep yield_now
        }
        linear {
            Breach BreachKind Call Clock DisputedWrite Judgement Limits Model Operation Outcome
            Verdict abbreviated check disputed_write may_end_in missing_initial quoted
        }
        linear::versioned { Answer Breach Call Operation check }
        raft_config {
            Base Configuration Configurations Ends Extensions Latest Limits Servers
            TRANSFER_LEADERSHIP Timeouts
        }
        testbed {
            Actor Client ClientHandle Clients Code CodeDefinition Fault FaultRule Finding Group
            History Host Inbox InjectedRule Leg MessageId Messages Model Operation Return TIME_LIMIT
            Testbed Watching narrate narrate_as report
        }
        testbed::check {
            Class Code CodeDefinition Finding Harm Id Kind ResourceUsage Rule RuleId Signature
            Violation sections
        }
        testbed::topology { GroupLayout Topology }
        tests::check { CodeDefinition RuleId }
    }
}
