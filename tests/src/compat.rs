//! Re-exports names from earlier releases so that existing code still compiles. These names are hidden from the
//! documentation, and new tests do not need them. Do not add to these lists.
//!
//! Each renamed struct has a deprecated alias. Renamed enums are exported under both names instead, because `use`
//! cannot import variants through an alias.

/// Declares a deprecated alias with the former name of a renamed struct.
macro_rules! renamed {
    ($($former:ident $(<$parameter:tt>)? = $module:ident :: $present:ident;)*) => {$(
        #[doc(hidden)]
        #[deprecated = concat!("it is called ", stringify!($present))]
        pub type $former $(<$parameter>)? = $module::$present $(<$parameter>)?;
    )*};
}

pub(crate) mod adversary {
    use grading::adversary;
    #[doc(hidden)]
    pub use grading::adversary::{Client, Episode, FaultAction as Deed, Plan, ScenarioKind as Kind};

    renamed! { Weather = adversary::FaultProfile; }
}

pub(crate) mod check {
    use grading::check;
    #[doc(hidden)]
    pub use grading::check::{Id, Signature, sections};
    #[doc(hidden)]
    pub use testbed::compat::{IDS, MEMBERSHIP, PROMISES, RULES, often, says, section};

    renamed! {
        Broken = check::Violation;
        Spent = check::ResourceUsage;
    }
}

pub(crate) mod cli {
    #[doc(hidden)]
    pub use runner::cli::{finish, print, processors, progress_bar, with_own_code, workspace};
}

#[doc(hidden)]
pub mod events {
    pub use grading::events::{
        Recorder, amend, applies, calls, checks, explains, installs, invokes, kills, results, returns, short_digest,
        violation,
    };
    pub use story::events::{
        Fold, Header, Life, LogFormat, Recorded, VERSION, chain, complete, node_of, read_ndjson, why, words,
        write_events, write_log, write_ndjson,
    };

    #[deprecated = "it is in `story`"]
    pub type Story = story::Story;
}

pub(crate) mod harness {
    #[doc(hidden)]
    pub use crate::observed_events::ServerEvent as Happening;
    use grading::harness;
    #[doc(hidden)]
    pub use grading::harness::{Events, Reports, advice};

    renamed! {
        Trail = harness::RunArtifacts;
        Working<T> = harness::ClientHandle;
    }
}

#[doc(hidden)]
pub mod report {
    #[expect(deprecated, reason = "programs may use it")]
    pub use runner::compat::are_alike;
    pub use runner::compat::{
        failure, file_of, keep_page, micros, notices, page_of, passed, run_line, summary_line, way_to_fail, write_page,
        write_record,
    };
    use runner::report;
    pub use runner::report::{
        Card, PartPoints, ReportDeduplicator, RunLine, RunSummary, Tally, Verdict, announce, test_line, to_stderr,
        write_history, write_page_of,
    };

    renamed! { Told = report::ReportDeduplicator; }
}

pub(crate) mod run {
    #[doc(hidden)]
    pub use runner::compat::{
        Died, Job, Jobs, Pool, Run, RunResult, Shrinker, ShrunkRun, Smaller, again_alone, had_to_be_stopped, has_ended,
        run_alone, run_once, run_recorded, run_until_known, run_watching, smaller, supervise, supervise_after,
        supervise_runs, sweep,
    };
    use runner::run;
    #[doc(hidden)]
    pub use runner::run::{
        CausedBy, FailFast, Limits, Mode, Output, Saved, SeedRange, Setting, ShrinkBudget, VERB, interrupted,
        note_signals, parse_seed, sources,
    };
    #[doc(hidden)]
    pub use runner::worker::serve;

    renamed! {
        Effort = run::ShrinkBudget;
        Patience = run::FailFast;
    }
}

#[doc(hidden)]
pub mod story {
    pub use story::{
        Fact, Field, LockOrder, NamedLock, Relation, Step, Story, between_faults, diff, first_effect, labelled,
        repairs, stepped,
    };
}

pub(crate) mod suites {
    #[doc(hidden)]
    pub use grading::suites::Weights;
}

pub(crate) mod watch {
    use crate::observed_events;
    #[doc(hidden)]
    pub use crate::observed_events::RaftMessage as Said;
    use grading::watch;
    #[doc(hidden)]
    pub use grading::watch::{
        Applies, ApplyProgress, ClusterModel, Commit, Committed, Coverage, ElectionSafety, ElectionTimeout, FindingLog,
        LastView, Liveness, Log, LogMatching, OnDisk, OneVotePerTerm, PendingRequest, Persisted, Promise, Quorum,
        Reason, RecoveryCheck, RequestSummary, RequestSummary as Asked, SendDeadline, Server, StepDown, Strictness,
        Terms, ViewDiff, Watcher, Watchers, install, show, threads,
    };

    renamed! {
        Applying = watch::ApplyProgress;
        Campaigns = watch::ElectionTimeout;
        Face = watch::LastView;
        Heeded = watch::StepDown;
        Known = watch::ClusterModel;
        Open = watch::PendingRequest;
        Prompt = watch::SendDeadline;
        Shadows = watch::RecoveryCheck;
        Sight = watch::Goal;
        Sights = watch::Coverage;
        Step = watch::ViewDiff;
        Wire<'a> = observed_events::MessageEvent;
    }
}
