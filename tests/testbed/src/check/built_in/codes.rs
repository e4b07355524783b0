//! Lists the built-in codes: each problem with its code, rule, severity, exit code and message template.
//!
//! The pages of rules have the reason for each class. `finding_formatter.rs` explains the marks in the texts.

use serde::{Deserialize, Serialize};

use crate::check::rule_book::pages;
use crate::check::{Kind, Rule};

/// The severity of a finding. The most severe class comes first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Class {
    /// A violation of safety, which ends the run. Such a mistake can cause two leaders, a lost or changed
    /// committed entry, a wrong apply or a wrong answer, even if the rest of the program is correct.
    Safety,
    /// A missed goal of the test, a panic, a deadlock or an exceeded limit. It ends the run.
    Failure,
    /// A finding that is neither a safety violation nor a failure. The run goes on.
    Warning,
}

impl Class {
    /// Returns the name of the class, as JSON and `tests/docs/rules.md` spell it.
    pub fn name(self) -> &'static str {
        match self {
            Self::Safety => "safety",
            Self::Failure => "failure",
            Self::Warning => "warning",
        }
    }
}

struct Row {
    name: &'static str,
    rule: Option<Rule>,
    class: Class,
    kind: Kind,
    text: &'static str,
}

const REGISTERED: Row =
    Row { name: "registered", rule: None, class: Class::Failure, kind: Kind::Liveness, text: "{subject}" };

macro_rules! codes {
    ($($variant:ident = $name:literal, $rule:expr, $class:ident, $kind:ident, $text:expr;)*) => {
        /// Identifies the check that reported a [`Finding`](crate::Finding). A rule can be broken in several ways that
        /// differ in severity, and each way has its own code.
        #[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
        #[non_exhaustive]
        pub enum Code {
            $(#[doc = concat!("`", $name, "`.")] #[serde(rename = $name)] $variant,)*
            /// Stands for every code that a lab has registered. [`Finding::definition`](crate::Finding::definition) has
            /// that code. This variant is not in [`ALL`](Self::ALL).
            #[serde(rename = "registered")]
            Registered,
        }

        const TABLE: &[Row] =
            &[$(Row { name: $name, rule: $rule, class: Class::$class, kind: Kind::$kind, text: $text },)* REGISTERED];

        impl Code {
            /// All built-in codes, in the order of their rules.
            pub const ALL: &[Self] = &[$(Self::$variant,)*];
        }
    };
}

impl Code {
    /// The stable name of the code, such as `match-index-too-high`.
    pub fn name(self) -> &'static str {
        self.row().name
    }

    /// The code with this [name](Self::name).
    pub fn from_name(name: &str) -> Option<Self> {
        Self::ALL.iter().copied().find(|code| code.name() == name)
    }

    /// Returns the severity of findings with this code.
    pub fn class(self) -> Class {
        self.row().class
    }

    /// The rule that a finding with this code violates. A finding may name a more exact rule.
    pub fn rule(self) -> Option<Rule> {
        self.row().rule
    }

    /// Returns the kind of failure, which decides the exit code when a finding with this code ends a run.
    pub fn kind(self) -> Kind {
        self.row().kind
    }

    /// Returns the text from a page of rules that explains why this code matters and why it has its severity. It is empty
    /// in a workspace without the code's lab.
    pub fn reason(self) -> &'static str {
        self.cells_on_page().last().unwrap_or_default()
    }

    pub(crate) fn text(self) -> &'static str {
        self.row().text
    }

    fn row(self) -> &'static Row {
        &TABLE[self as usize]
    }

    /// Returns the rule, the class and the reason that a page of rules has for this code.
    #[doc(hidden)]
    pub fn cells_on_page(self) -> impl Iterator<Item = &'static str> {
        let begin = format!("| `{}` |", self.name());
        let row = pages().flat_map(str::lines).find_map(|line| line.strip_prefix(&begin));
        row.unwrap_or_default().split_terminator('|').map(str::trim)
    }
}

impl std::fmt::Display for Code {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.pad(self.name())
    }
}

// Texts that several codes have.
const OTHER_COMMIT: &str = "{node} commits index {index} with an entry of term {actual}[ at {at}]|; |{peer} committed one of term {expected} there[ at {since}]";
const NEW_ENTRY: &str = "{node} has a new entry {index} of term {actual}[ at {at}], in term {term}";
const GOES_BACK: &str = "{node}'s {figure} goes back from {expected} to {actual}[ at {at}]";
const LAST_ENTRY: &str = "{node} asks {peer} for its vote in term {term}[ at {at}], and says that its last entry is {index} of term {actual}|; |it is {subject}";
const FEW_VOTES: &str =
    "{node} leads term {term}[ at {at}]|, and |was given {actual} of {subject} votes in it, its own included";
const MATCH_INDEX: &str = "{node} leads term {term}, and its match index for {peer} is {actual}[ at {at}]";
const FEW_COPIES: &str = "{node} leads term {term} and commits index {index}[ at {at}]|; |it takes {expected} servers";

codes! {
    StaleAppendAccepted = "stale-append-accepted", Some(Rule::AppendEntries1), Safety, Safety,
        "{node} accepts[ at {at}] an AppendEntries of {peer} of term {actual}|, and |its own term is {expected}";
    GapAccepted = "gap-accepted", Some(Rule::AppendEntries2), Safety, Safety,
        "{node} accepts[ at {at}] an AppendEntries of {peer} whose prev is entry {index} of term {expected}|, and |{subject}";
    CommitAfterGap = "commit-after-gap", Some(Rule::AppendEntries2), Safety, Safety,
        OTHER_COMMIT;
    AppendRefused = "append-refused", Some(Rule::AppendEntries2), Warning, Liveness,
        "{node} refuses an AppendEntries of {peer}[ at {at}], the 3rd in a row[ since {since}]|; |the entry before the new ones is {subject}, and its log has that";
    ConflictKept = "conflict-kept", Some(Rule::AppendEntries3), Safety, Safety,
        "{node} accepts[ at {at}] an AppendEntries of {peer} that brings entry {index} of term {expected}|, and |it keeps one of term {actual} there";
    CommitOfConflict = "commit-of-conflict", Some(Rule::AppendEntries3), Safety, Safety,
        OTHER_COMMIT;
    EntriesRemoved = "entries-removed", Some(Rule::AppendEntries3), Safety, Safety,
        "{node} removes {subject} from its log[ at {at}]";
    EntriesNotAppended = "entries-not-appended", Some(Rule::AppendEntries4), Safety, Safety,
        "{node} accepts[ at {at}] an AppendEntries of {peer} that brings entry {index} of term {expected}|, and |its log ends at {actual}";
    EntryNotSent = "entry-not-sent", Some(Rule::AppendEntries4), Safety, Safety,
        NEW_ENTRY;
    CommitPastLog = "commit-past-log", Some(Rule::AppendEntries5), Safety, Safety,
        "{node} commits index {index}[ at {at}]|, and |its log ends at {expected}";
    CommitOfOtherEntry = "commit-of-other-entry", Some(Rule::AppendEntries5), Safety, Safety,
        OTHER_COMMIT;
    FollowerCommitsFirst = "follower-commits-first", Some(Rule::AppendEntries5), Safety, Safety,
        "{node} commits index {index}[ at {at}] as a follower|, and |no leader has committed it";
    StaleVoteGranted = "stale-vote-granted", Some(Rule::RequestVote1), Safety, Safety,
        "{node} votes for {peer} in term {actual}[ at {at}]|, and |its own term is {expected}";
    VoteForShorterLog = "vote-for-shorter-log", Some(Rule::RequestVote2), Safety, Safety,
        "{node} votes for {peer} in term {term}[ at {at}], whose last entry is {index} of term {actual}|; |its own is {subject}, which is more up to date";
    VoteRefused = "vote-refused", Some(Rule::RequestVote2), Warning, Liveness,
        "{node} refuses {peer} its vote in term {term}[ at {at}, and refused one at {since} already]|; |it has voted for nobody in this term";
    StaleSnapshotInstalled = "stale-snapshot-installed", Some(Rule::InstallSnapshot1), Warning, Safety,
        "{node} installs the snapshot up to entry {index}[ at {at}], which a leader of term {actual} has sent|; |its own term is {expected}";
    OldSnapshotInstalled = "old-snapshot-installed", Some(Rule::InstallSnapshot5), Safety, Safety,
        GOES_BACK;
    SuffixDropped = "suffix-dropped", Some(Rule::InstallSnapshot6), Safety, Safety,
        "{node} removes {subject} from its log[ at {at}]";
    SuffixKept = "suffix-kept", Some(Rule::InstallSnapshot7), Safety, Safety,
        "{node} keeps its entries {subject}[ at {at}]|: |its snapshot ends with entry {index} of term {expected}, and they followed one of term {actual}";
    AppliedPastCommit = "applied-past-commit", Some(Rule::AllServers1), Safety, Safety,
        "{node} has applied {actual} and committed {expected}[ at {at}]";
    AppliedWithOtherTerm = "applied-with-other-term", Some(Rule::AllServers1), Safety, Safety,
        "{node}'s service receives[ at {at}] the command at index {index} as one of term {actual}|; |in its log it is of term {expected}";
    PanicBelowSnapshot = "panic-below-snapshot", Some(Rule::AllServers1), Failure, Panic,
        "{node} panicked: {subject}, with {figure} {actual} and a snapshot of entries 1 to {expected}";
    AppendAcceptedInLowerTerm = "append-accepted-in-lower-term", Some(Rule::AllServers2), Safety, Safety,
        "{node} accepts[ at {at}] {subject} of {peer} of term {expected}|, and |stays in term {actual}";
    ReplyTermStale = "reply-term-stale", Some(Rule::AllServers2), Warning, Safety,
        "{node} replies to {subject} of {peer}[ at {at}] with term {actual}|, and |its term is {expected}";
    HigherTermIgnored = "higher-term-ignored", Some(Rule::AllServers2), Warning, Safety,
        "{node} {subject} term {actual} still[ at {at}]|; |{peer} has answered it with term {expected}[ at {since}]";
    HigherTermNotAdopted = "higher-term-not-adopted", Some(Rule::AllServers2), Warning, Safety,
        "{node} sends a message in term {actual}[ at {at}]|, and |received one in term {expected}[ at {since}]";
    RoleKeptInNewTerm = "role-kept-in-new-term", Some(Rule::AllServers2), Warning, Safety,
        "{node} {subject} term {term}[ since {since}]|, and |has not voted for itself in it: it has learned of that term, and has to follow";
    TermsDisagree = "terms-disagree", Some(Rule::AllServers2), Failure, Liveness,
        "servers disagree on the term: {node} is in {actual}, {peer} in {expected}";
    OldLeaderRemains = "old-leader-remains", Some(Rule::AllServers2), Failure, Safety,
        "expected no leader without a quorum, but {node} says it leads term {term}";
    ElectionTooEarly = "election-too-early", Some(Rule::Followers2), Warning, Liveness,
        "{node} becomes a candidate in term {term}[ at {at}], too early: {subject} {actual} ms before";
    ElectionTooLate = "election-too-late", Some(Rule::Followers2), Warning, Liveness,
        "{node} becomes a candidate in term {term}[ at {at}], too late: {subject} {actual} ms before";
    NoElection = "no-election", Some(Rule::Followers2), Warning, Liveness,
        "{node} is a follower in term {term}[; {subject} at {since}, and has had no reason to wait since then; at {at} it]< and> has not become a candidate";
    CandidateWithoutOwnVote = "candidate-without-own-vote", Some(Rule::Candidates1), Safety, Safety,
        "{node} {subject} term {term}[ since {since}]|, and |has not voted for itself in it";
    VoteRequestOfFollower = "vote-request-of-follower", Some(Rule::Candidates1), Warning, Safety,
        "{node} asks for votes in term {term}[ at {at}]|, and |was never a candidate in it";
    VoteRequestWithoutCandidacy = "vote-request-without-candidacy", Some(Rule::Candidates1), Warning, Safety,
        "{node} asks {peer} for its vote in term {actual}[ at {at}]|, and |is no candidate in that term: its own term is {expected}";
    CandidateInOldTerm = "candidate-in-old-term", Some(Rule::Candidates1), Warning, Safety,
        "{node} shows itself as a candidate[ at {at}]|, and |has not incremented its term, {term}";
    LastEntryOverstated = "last-entry-overstated", Some(Rule::Candidates1), Safety, Safety,
        LAST_ENTRY;
    LastEntryUnderstated = "last-entry-understated", Some(Rule::Candidates1), Warning, Safety,
        LAST_ENTRY;
    TooFewVotes = "too-few-votes", Some(Rule::Candidates2), Safety, Safety,
        FEW_VOTES;
    LeaderWithoutQuorum = "leader-without-quorum", Some(Rule::Candidates2), Safety, Safety,
        "expected no leader without a quorum, but {node} says it leads term {term}";
    MajorityNotUsed = "majority-not-used", Some(Rule::Candidates2), Warning, Liveness,
        "{node} became a candidate in term {term}[ at {at}]|, and |was given {subject}";
    CandidateIgnoresLeader = "candidate-ignores-leader", Some(Rule::Candidates3), Warning, Safety,
        "{node} answers {peer}, which leads term {term},[ at {at},] and is still a candidate in that term";
    NoNewElection = "no-new-election", Some(Rule::Candidates4), Warning, Liveness,
        "{node} is a candidate in term {term}[; {subject} at {since}, and has had no reason to wait since then; at {at} it]< and> has not started another election";
    LeaderMessageOfNonLeader = "leader-message-of-non-leader", Some(Rule::Leaders1), Safety, Safety,
        "{node} sends a message as the leader of term {term}[ at {at}]|, and |was never the leader in it";
    FirstHeartbeatLate = "first-heartbeat-late", Some(Rule::Leaders1), Warning, Liveness,
        "{node} leads term {term}[ since {since}]|, and [up to {at} ]|it has sent {peer} nothing";
    HeartbeatLate = "heartbeat-late", Some(Rule::Leaders1), Warning, Liveness,
        "{node} leads term {term}|, and [up to {at} ]|it has sent {peer} nothing[ since {since}]< for an election timeout>";
    EntryNotOfLeader = "entry-not-of-leader", Some(Rule::Leaders2), Safety, Safety,
        NEW_ENTRY;
    EntryDiffersFromOwn = "entry-differs-from-own", Some(Rule::Leaders3), Safety, Safety,
        "{node}, which leads term {term}, sends {index} of term {actual} to {peer}[ at {at}]|; |the one in its own log is of term {expected}";
    MatchIndexTooHigh = "match-index-too-high", Some(Rule::Leaders3), Safety, Safety,
        MATCH_INDEX;
    UnstoredSnapshotCounted = "unstored-snapshot-counted", Some(Rule::Leaders3), Warning, Safety,
        "{node}'s match index for {peer} is {actual}[ at {at}]|, and |{peer} has replied to that snapshot without having stored it";
    CommitByNextIndex = "commit-by-next-index", Some(Rule::Leaders3), Safety, Safety,
        FEW_COPIES;
    LostRequestNotResent = "lost-request-not-resent", Some(Rule::Leaders3), Warning, Limit,
        "{node} has not sent {peer} entry {index} again[ up to {at}]|: |the AppendEntries that carried it[ at {since}] got no reply";
    CommitWithoutMajority = "commit-without-majority", Some(Rule::Leaders4), Safety, Safety,
        FEW_COPIES;
    CommitOfOldTerm = "commit-of-old-term", Some(Rule::Leaders4), Safety, Safety,
        "{node} leads term {term} and commits index {index}[ at {at}]|; |the last entry that a majority has confirmed to it is {subject}, of term {actual}";
    AppliedWithoutMajority = "applied-without-majority", Some(Rule::Leaders4), Safety, Safety,
        "{actual} servers have applied index {index}, which no majority can have stored";
    DiskInconsistent = "disk-inconsistent", Some(Rule::Persistent), Safety, PromisedBeforePersisted,
        "{node} has synced its disk[ at {at}]: a restart would have an entry of term {actual} at index {index}, and a snapshot up to {subject}|; |the entry there was always another one, of term {expected}";
    RestartFails = "restart-fails", Some(Rule::Persistent), Failure, PromisedBeforePersisted,
        "{node} could not restart from its disk[ as it is at {at}]";
    IndexReused = "index-reused", Some(Rule::Persistent), Safety, Safety,
        "{subject}";
    StaleVotesCounted = "stale-votes-counted", Some(Rule::StaleReply), Safety, Safety,
        FEW_VOTES;
    StaleMatchIndex = "stale-match-index", Some(Rule::StaleReply), Safety, Safety,
        MATCH_INDEX;
    CommitByStaleReplies = "commit-by-stale-replies", Some(Rule::StaleReply), Safety, Safety,
        FEW_COPIES;
    TwoLeaders = "two-leaders", Some(Rule::ElectionSafety), Safety, Safety,
        "two leaders in term {term}";
    LeaderRemovesEntries = "leader-removes-entries", Some(Rule::LeaderAppendOnly), Safety, Safety,
        "{node} removes {subject} from its log[ at {at}]";
    EntriesSentDiffer = "entries-sent-differ", Some(Rule::LogMatching), Safety, Safety,
        "two entries of term {term} at index {index}";
    CommandStoredDiffers = "command-stored-differs", Some(Rule::LogMatching), Safety, Safety,
        "{node} accepts[ at {at}] an AppendEntries of {peer} that brings entry {index} of term {expected}|, and |has another command there than the leader of that term";
    CommandCommittedDiffers = "command-committed-differs", Some(Rule::LogMatching), Safety, Safety,
        OTHER_COMMIT;
    LeaderLacksCommittedEntry = "leader-lacks-committed-entry", Some(Rule::LeaderCompleteness), Safety, Safety,
        "{node} leads term {term}[ at {at}] and {subject}|; |{peer} committed index {index}, an entry of term {expected}";
    ElectableWithoutEntry = "electable-without-entry", Some(Rule::LeaderCompleteness), Safety, Safety,
        "{node} commits index {index}, an entry of term {expected}[, at {at}]|; |{peer} does not have it";
    CommittedCommandLost = "committed-command-lost", Some(Rule::LeaderCompleteness), Safety, Safety,
        "{subject}";
    LeaderCommitsOtherEntry = "leader-commits-other-entry", Some(Rule::StateMachineSafety), Safety, Safety,
        OTHER_COMMIT;
    CommandsAppliedDiffer = "commands-applied-differ", Some(Rule::StateMachineSafety), Safety, Safety,
        "two commands at index {index}";
    NeedlessStepDown = "needless-step-down", Some(Rule::Figure4), Warning, Liveness,
        "{node}, which leads term {term}, becomes {subject}[ at {at}]|; |no message with a higher term has reached it";
    SecondVote = "second-vote", Some(Rule::OneVotePerTerm), Safety, Safety,
        "{node} voted for S{expected} and then for {peer} in term {term}[, at {since} and {at}]";
    VoteTakenBack = "vote-taken-back", Some(Rule::OneVotePerTerm), Safety, Safety,
        "{node} voted for {peer} in term {term}[ at {since}]|, and |has no vote in that term any more[ at {at}]";
    VoteLeftOver = "vote-left-over", Some(Rule::OneVotePerTerm), Warning, Safety,
        "{node} is in term {term}[ at {at}]|, and |still has the vote for {peer} that it gave in term {actual}";
    TermFalls = "term-falls", Some(Rule::Monotone), Safety, Safety,
        GOES_BACK;
    AcceptsInPastTerm = "accepts-in-past-term", Some(Rule::Monotone), Safety, Safety,
        "{node} accepts a request of term {actual}[ at {at}]|, and |sent a message in term {expected}[ at {since}]";
    MessageOfPastTerm = "message-of-past-term", Some(Rule::Monotone), Warning, Safety,
        "{node} sends a message in term {actual}[ at {at}]|, and |sent one in term {expected}[ at {since}]";
    CommitIndexFalls = "commit-index-falls", Some(Rule::Monotone), Warning, Safety,
        GOES_BACK;
    AppliedIndexFalls = "applied-index-falls", Some(Rule::Monotone), Safety, Safety,
        GOES_BACK;
    SnapshotIndexFalls = "snapshot-index-falls", Some(Rule::Monotone), Safety, Safety,
        GOES_BACK;
    MatchIndexFalls = "match-index-falls", Some(Rule::Monotone), Warning, Safety,
        "{node}'s match index for {peer} goes back from {expected} to {actual} in term {term}[ at {at}]";
    TermNotSaved = "term-not-saved", Some(Rule::PersistedBeforePromised), Safety, PromisedBeforePersisted,
        "{node} tells {peer} that its term is {term}[ at {at}]|; |after a crash it would know {subject}";
    VoteNotSaved = "vote-not-saved", Some(Rule::PersistedBeforePromised), Safety, PromisedBeforePersisted,
        "{node} tells {peer} its vote of term {term} to S{actual}[ at {at}]|; |after a crash it would know {subject}";
    EntryNotSaved = "entry-not-saved", Some(Rule::PersistedBeforePromised), Safety, PromisedBeforePersisted,
        "{node} tells {peer} that it has entry {index} of term {expected}[ at {at}]|; |after a crash it would know {subject}";
    SnapshotNotSaved = "snapshot-not-saved", Some(Rule::PersistedBeforePromised), Safety, PromisedBeforePersisted,
        "{node} tells {peer} that it has the snapshot up to entry {index} of term {expected}[ at {at}]|; |after a crash it would know {subject}";
    TermForgotten = "term-forgotten", Some(Rule::PersistedBeforePromised), Safety, PromisedBeforePersisted,
        "{node} said that its term is {term}[ at {since}]|; |it restarts[ at {at}] and knows {subject}";
    VoteForgotten = "vote-forgotten", Some(Rule::PersistedBeforePromised), Safety, PromisedBeforePersisted,
        "{node} voted for {peer} in term {term}[, and said so at {since}]|; |it restarts[ at {at}] and knows {subject}";
    EntryForgotten = "entry-forgotten", Some(Rule::PersistedBeforePromised), Safety, PromisedBeforePersisted,
        "{node} said that it has entry {index} of term {expected}[ at {since}]|; |it restarts[ at {at}] and knows {subject}";
    OwnUnsavedEntryCounted = "own-unsaved-entry-counted", Some(Rule::PersistedBeforePromised), Safety, PromisedBeforePersisted,
        "{node} commits index {index}[ at {at}]: {actual} of the others have confirmed it, so it counts itself|; |but its own entry {index} is not on its disk";
    CommitNotDurable = "commit-not-durable", Some(Rule::PersistedBeforePromised), Safety, PromisedBeforePersisted,
        "{node} commits index {index}, an entry of term {expected}[, at {at}]|; |it is on {actual} of {subject} disks";
    ApplyOutOfOrder = "apply-out-of-order", Some(Rule::ApplyOrder), Safety, Safety,
        "{node} applied index {actual}[ at {at}]|, and |{expected} comes next";
    SnapshotBehindService = "snapshot-behind-service", Some(Rule::ApplyOrder), Safety, Safety,
        "{node}'s service receives a snapshot up to index {index}|, after |it had applied {expected}[, at {at}]";
    SnapshotNotDelivered = "snapshot-not-delivered", Some(Rule::ApplyOrder), Warning, Safety,
        "{node} has restarted with a snapshot up to index {index}|, and |has not given that snapshot to its service";
    SnapshotDiffers = "snapshot-differs", Some(Rule::SnapshotMatches), Safety, Safety,
        "the snapshot up to index {index} on {node} {subject}[, at {at}]";
    SnapshotSentWithOtherTerm = "snapshot-sent-with-other-term", Some(Rule::SnapshotMatches), Safety, Safety,
        "{node}, which leads term {term}, sends a snapshot up to {index} of term {actual} to {peer}[ at {at}]|; |the one in its own log is of term {expected}";
    SnapshotHasOtherTerm = "snapshot-has-other-term", Some(Rule::SnapshotMatches), Safety, Safety,
        "{node}'s snapshot ends with entry {index} of term {actual}[ at {at}]|; |the entry there was of term {expected}, and nobody has sent it that snapshot";
    WaitUnderLock = "wait-under-lock", Some(Rule::LockHeld), Warning, Panic,
        "thread `{thread}` waits while it holds a lock";
    Deadlock = "deadlock", Some(Rule::Deadlock), Failure, Deadlock,
        "threads wait for each other for ever";
    ThreadStuck = "thread-stuck", Some(Rule::Stuck), Failure, Stuck,
        "thread `{thread}` waits for something that does not come";
    MissedNotification = "missed-notification", Some(Rule::Stuck), Warning, Stuck,
        "the condition of thread `{thread}` has come true, and the thread is not notified";
    ApplyLate = "apply-late", Some(Rule::Stuck), Warning, Stuck,
        "{node} has known[ since {since}] that index {expected} is committed|, and [by {at} ]|its service was given nothing after index {actual}";
    ThreadLeftAfterKill = "thread-left-after-kill", Some(Rule::Stuck), Warning, Stuck,
        "{node} was killed[ at {since}], and its thread `{thread}` still waits";
    BusyLoop = "busy-loop", Some(Rule::BusyLoop), Failure, Stuck,
        "thread `{thread}` runs in a loop that never waits";
    OutsideWorld = "outside-world", Some(Rule::OutsideWorld), Failure, Panic,
        "thread `{thread}` uses something that is outside of the simulation";
    NoLeader = "no-leader", Some(Rule::NoLeader), Failure, Liveness,
        "{subject}";
    NoProgress = "no-progress", Some(Rule::NoProgress), Failure, Liveness,
        "{subject}";
    ClerkGivesUp = "clerk-gives-up", Some(Rule::FindLeader), Failure, Liveness,
        "{subject}";
    LimitExceeded = "limit-exceeded", Some(Rule::Economy), Failure, Limit,
        "{actual} {figure}|, where |{expected} are allowed";
    TooSlow = "too-slow", Some(Rule::Economy), Failure, Limit,
        "{actual} appends of one client take {subject} ms, in which {expected} have to be done";
    SnapshotNotAskedFor = "snapshot-not-asked-for", Some(Rule::Economy), Failure, Limit,
        "there is a snapshot of {actual} bytes|, and |none was asked for";
    NoSnapshotMade = "no-snapshot-made", Some(Rule::Economy), Failure, Limit,
        "no snapshot was made on {node}[ up to {at}]|, and |its log takes {actual} bytes, where {expected} are allowed";
    SnapshotNotInstalled = "snapshot-not-installed", Some(Rule::Economy), Failure, Limit,
        "{node} lacked entries that the other servers have dropped from their disks|, and |{subject}";
    MessageStorm = "message-storm", Some(Rule::Economy), Failure, Limit,
        "message storm: {actual} calls|, and |{expected} are plenty for a run";
    SoftLimitExceeded = "soft-limit-exceeded", Some(Rule::Economy), Warning, Limit,
        "{actual} {figure}|, where |{expected} are allowed";
    CommandSentLate = "command-sent-late", Some(Rule::Economy), Warning, Limit,
        "{node} has had entry {index}[ since {since}]|, and [up to {at} ]|it has sent {peer} nothing";
    RetryLate = "retry-late", Some(Rule::Economy), Warning, Limit,
        "{peer} refused an AppendEntries of {node}[ at {since}]|, and [up to {at} ]|{node} has sent it nothing";
    BatchTooLong = "batch-too-long", Some(Rule::Economy), Warning, Limit,
        "{node} sends {peer} {actual} entries in one AppendEntries[ at {at}]|, and |`Settings::batch_entries` is {expected}";
    SlowBacktracking = "slow-backtracking", Some(Rule::Economy), Warning, Limit,
        "{peer} has refused {actual} AppendEntries in a row[ from {since} to {at}]|, and |{node} goes back by one entry each time";
    SnapshotIgnored = "snapshot-ignored", Some(Rule::Economy), Warning, Limit,
        "{node} was given a snapshot up to entry {index}[ at {since}]|, and [at {at} ]|its log still begins with entry {actual}";
    Thrift = "thrift", Some(Rule::Economy), Warning, Limit,
        "{actual} {figure}|, where |a frugal program needs at most {expected}";
    NotLinearizable = "not-linearizable", Some(Rule::Linearizable), Safety, NotLinearizable,
        "clients got answers that no single store could give";
    MinorityAnswers = "minority-answers", Some(Rule::Linearizable), Safety, Safety,
        "{subject}";
    ExecutedTwice = "executed-twice", Some(Rule::ExactlyOnce), Safety, NotLinearizable,
        "a command took effect more than once";
    WrongMajority = "wrong-majority", Some(Rule::Membership1), Safety, Safety,
        "{node} {subject}";
    MemberNeglected = "member-neglected", Some(Rule::Membership1), Warning, Liveness,
        "{node} {subject}";
    NonMemberCampaigns = "non-member-campaigns", Some(Rule::Membership2), Warning, Safety,
        "{node} becomes a candidate in term {term}[ at {at}]|, and |is no member";
    NewcomerBehind = "newcomer-behind", Some(Rule::Membership2), Warning, Safety,
        "{node} appends {subject}[ at {at}]|; |{peer} has not caught up: it lacks entry {index}, which began the change";
    ChangeOutOfTurn = "change-out-of-turn", Some(Rule::Membership4), Safety, Safety,
        "{node} appends {subject}[ at {at}]";
    RemovedLeaderLeavesEarly = "removed-leader-leaves-early", Some(Rule::Membership5), Warning, Liveness,
        "{node} steps down[ at {at}]|; |{subject} is not committed yet";
    RemovedLeaderStays = "removed-leader-stays", Some(Rule::Membership5), Warning, Liveness,
        "{node} still leads[ at {at}]|; |it is not in {subject}, which it committed[ at {since}]";
    RemovedServerDisrupts = "removed-server-disrupts", Some(Rule::Membership6), Failure, Liveness,
        "{subject}";
    SnapshotHasOtherConfiguration = "snapshot-has-other-configuration", Some(Rule::Membership7), Safety, Safety,
        "{node}'s snapshot up to index {index} has another configuration than its last entry";
    WrongAnswer = "wrong-answer", Some(Rule::Versions), Safety, NotLinearizable,
        "a call has another result than the key's version demands";
    ReturnsWithoutReply = "returns-without-reply", Some(Rule::Retry), Failure, Liveness,
        "a call returns without a reply of the server";
    CallNeverReturns = "call-never-returns", Some(Rule::Retry), Failure, Liveness,
        "a call of a clerk does not return";
    RefusedPutTookEffect = "refused-put-took-effect", Some(Rule::Maybe), Safety, NotLinearizable,
        "a put that reports a refusal has taken effect";
    NeedlessMaybe = "needless-maybe", Some(Rule::Maybe), Failure, Safety,
        "a put returns Maybe, although its outcome is certain";
    MaybeMissing = "maybe-missing", Some(Rule::Maybe), Failure, Safety,
        "a put claims to know its outcome after a lost reply";
    ServerGrows = "server-grows", Some(Rule::NoClientState), Failure, Limit,
        "the server grows with the number of its clients";
    ServerStateHidden = "server-state-hidden", Some(Rule::NoClientState), Failure, Limit,
        "the server's `Debug` text does not show its keys";
    TwoHolders = "two-holders", Some(Rule::MutualExclusion), Safety, Safety,
        "two clients hold one lock";
    LockNotStored = "lock-not-stored", Some(Rule::MutualExclusion), Failure, Safety,
        "a client acquires a lock, and the server does not know it";
    LockStuck = "lock-stuck", Some(Rule::LockProgress), Failure, Liveness,
        "a call of a lock does not return";
    FrozenShardServed = "frozen-shard-served", Some(Rule::ShardOwner), Safety, Safety,
        "a group serves a shard that it has frozen";
    ForeignShardServed = "foreign-shard-served", Some(Rule::ShardOwner), Safety, Safety,
        "a group serves a shard that it has never received";
    OwnShardRefused = "own-shard-refused", Some(Rule::ShardOwner), Failure, Liveness,
        "a group refuses a shard that it holds";
    InstalledDataDiffers = "installed-data-differs", Some(Rule::ShardMove), Safety, Safety,
        "a controller installs other data than the holder has frozen";
    DeletedBeforeInstalled = "deleted-before-installed", Some(Rule::ShardMove), Safety, Safety,
        "a controller deletes a shard that is not installed yet";
    MovedShardKept = "moved-shard-kept", Some(Rule::ShardMove), Failure, Limit,
        "a group keeps the data of shards that have moved away";
    OutdatedStepAccepted = "outdated-step-accepted", Some(Rule::Fencing), Warning, Safety,
        "a group answers Ok to a phase of an earlier move";
    OutdatedStepExecuted = "outdated-step-executed", Some(Rule::Fencing), Safety, Safety,
        "a phase of an earlier move has changed a shard";
    NewStepRefused = "new-step-refused", Some(Rule::Fencing), Failure, Liveness,
        "a group refuses a new phase as outdated";
    WrongStepNumber = "wrong-step-number", Some(Rule::Fencing), Failure, Safety,
        "a phase does not have the number of its new configuration";
    TwoConfigurations = "two-configurations", Some(Rule::OneConfiguration), Safety, Safety,
        "two configurations have the same number";
    ConfigurationGoesBack = "configuration-goes-back", Some(Rule::OneConfiguration), Safety, Safety,
        "an older configuration becomes current again";
    WrongConfiguration = "wrong-configuration", Some(Rule::OneConfiguration), Failure, Safety,
        "a configuration is current that does not follow from the calls of the controllers";
    PublishedEarly = "published-early", Some(Rule::CompleteChange), Failure, Safety,
        "a configuration is current before its shards have arrived";
    ChangeNotMade = "change-not-made", Some(Rule::CompleteChange), Failure, Liveness,
        "a controller without a rival returns, and has not made its change";
    ChangeNotRecovered = "change-not-recovered", Some(Rule::CompleteChange), Failure, Liveness,
        "an interrupted change is not completed";
    ChangeStuck = "change-stuck", Some(Rule::CompleteChange), Failure, Liveness,
        "a call of a controller does not return";
    CallsRemovedGroup = "calls-removed-group", Some(Rule::Routing), Failure, Liveness,
        "a group that is gone is called for ever";
    CallsFormerOwner = "calls-former-owner", Some(Rule::Routing), Failure, Liveness,
        "a clerk keeps calling a group that does not own the shard";
    GivenMessageMissing = "given-message-missing", None, Failure, Safety,
        "a call or a change takes place without its given messages";
    UnknownMethod = "unknown-method", None, Failure, Panic,
        "a clerk calls a method that the server lacks";
    Panic = "panic", None, Failure, Panic,
        "thread `{thread}` panics";
    CallFromOtherNode = "call-from-other-node", None, Failure, Panic,
        "a call of {subject}";
    TimeLimit = "time-limit", None, Failure, Liveness,
        "the test is not done when its time is over";
    MachineLimit = "machine-limit", None, Failure, Limit,
        "{subject}";
    NotTried = "not-tried", None, Failure, Limit,
        "{subject}";
    NotDeterministic = "not-deterministic", None, Failure, NotDeterministic,
        "one seed gives two different runs";
    ExpectationMissed = "expectation-missed", None, Failure, Safety,
        "{subject}";
    TestFindsViolation = "test-finds-violation", None, Safety, Safety,
        "{subject}";
    TestFails = "test-fails", None, Failure, Liveness,
        "{subject}";
    HarnessFault = "harness-fault", None, Failure, Harness,
        "{subject}";
    RestartWithOtherLog = "restart-with-other-log", Some(Rule::Persistent), Safety, Safety,
        "{node}'s log ended at index {expected} before its crash|; |it restarts[ at {at}] with a log up to index {actual} that it never had";
    CommittedEntriesCounted = "committed-entries-counted", Some(Rule::Leaders3), Warning, Safety,
        MATCH_INDEX;
    SpareVoteChanged = "spare-vote-changed", Some(Rule::OneVotePerTerm), Warning, Safety,
        "{node} voted for S{expected} in term {term}[ at {since}], when the term had its leader already|, and |{subject}[ at {at}]";
    ClerkStuck = "clerk-stuck", Some(Rule::FindLeader), Failure, Liveness,
        "a clerk does not fetch its answer from the leader";
    ChangeWithTakenNumber = "change-with-taken-number", Some(Rule::OneConfiguration), Failure, Safety,
        "a controller moves shards for a configuration whose number is taken";
    ImpossibleView = "impossible-view", None, Warning, Safety,
        "a `View` has an impossible value: {subject}";
    MajorityWithoutLeader = "majority-without-leader", Some(Rule::NoLeader), Warning, Liveness,
        "a majority elects nobody while a fault lasts";
    SnapshotRepeated = "snapshot-repeated", Some(Rule::ApplyOrder), Warning, Safety,
        "{node}'s service receives a snapshot up to index {index}[ at {at}]|, and |has already applied exactly those entries";
    TimeoutNotRedrawn = "timeout-not-redrawn", Some(Rule::Candidates1), Warning, Liveness,
        "{node} always waits {actual} ms between two elections|, and |the other servers also keep their timeouts";
    RestartVotesAgain = "restart-votes-again", Some(Rule::OneVotePerTerm), Safety, PromisedBeforePersisted,
        "{node} voted for S{expected} in term {term}[ at {since}]|; |restarted from its disk[ as it is at {at}], it would also vote for {peer}";
    RestartVotesForShorterLog = "restart-votes-for-shorter-log", Some(Rule::LeaderCompleteness), Safety, PromisedBeforePersisted,
        "{node} {subject} entry {index} of term {expected}[ at {since}]|; |restarted from its disk[ as it is at {at}], it would vote for a candidate that lacks this entry";
    CommitUnjustified = "commit-unjustified", Some(Rule::Leaders4), Safety, Safety,
        "{node} treats index {index} as committed[ at {at}]|, and |no leader has replicated an entry of its own term to a majority at or after that index";
}
