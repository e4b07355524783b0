//! Lists the built-in finding codes, each with its rule, severity class, exit code and message template.
//!
//! The rule documentation explains why each code has the severity that it does. `finding_formatter.rs` describes the
//! template syntax.

use serde::{Deserialize, Serialize};

use crate::check::rule_book::pages;
use crate::check::{Kind, Rule};

/// The severity of a finding. The most severe class comes first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Class {
    /// A violation of safety, which ends the run. Such a bug can cause two leaders, a lost or changed committed entry,
    /// a wrong apply or a wrong answer, even if the rest of the program is correct.
    Safety,
    /// A missed goal of the test, a panic, a deadlock or an exceeded limit. It ends the run.
    Failure,
    /// A finding that is neither a safety violation nor a failure. The run continues.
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
            /// A placeholder for any registered code, which is not in [`ALL`](Self::ALL).
            /// [`Finding::definition`](crate::Finding::definition) returns the actual code.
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
    pub(crate) fn from_name(name: &str) -> Option<Self> {
        Self::ALL.iter().copied().find(|code| code.name() == name)
    }

    /// Returns the severity of findings with this code.
    pub fn class(self) -> Class {
        self.row().class
    }

    /// The rule that findings with this code violate. An individual finding may name a more specific rule.
    pub fn rule(self) -> Option<Rule> {
        self.row().rule
    }

    /// Returns the kind of failure, which decides the exit code when a finding with this code ends a run.
    pub fn kind(self) -> Kind {
        self.row().kind
    }

    /// Returns the explanation, taken from the rules page, of why this code matters and why it has its severity. The
    /// text is empty if the workspace does not include the code's lab.
    pub fn reason(self) -> &'static str {
        self.cells_on_page().last().unwrap_or_default()
    }

    pub(crate) fn text(self) -> &'static str {
        self.row().text
    }

    fn row(self) -> &'static Row {
        &TABLE[self as usize]
    }

    /// Returns the cells of this code's table row on its rules page. The last one is its reason.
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

// Message templates that several codes share.
const OTHER_COMMIT: &str = "{node} committed entry {index} of term {actual}[ at {at}]|, but |{peer} committed \
     entry {index} of term {expected}[ at {since}]";
const NEW_ENTRY: &str = "{node}'s log gained entry {index} of term {actual}[ at {at}] while it was in term {term}";
const GOES_BACK: &str = "{node}'s {figure} decreased from {expected} to {actual}[ at {at}]";
const LAST_ENTRY: &str = "{node}'s RequestVote to {peer} in term {term}[ at {at}] claimed that its last entry \
     was {index} of term {actual}|, but |its `View` implies {subject}";
const FEW_VOTES: &str = "{node} acted as the leader of term {term}[ at {at}]|, but |it had only {actual} of \
     {subject} votes";
const MATCH_INDEX: &str = "{node}, the leader of term {term}, had match index {actual} for {peer}[ at {at}]";
const FEW_COPIES: &str =
    "leader {node} committed index {index} in term {term}[ at {at}]|, but |that requires {expected} servers";

codes! {
    StaleAppendAccepted = "stale-append-accepted", Some(Rule::AppendEntries1), Safety, Safety,
        "{node} accepted {peer}'s AppendEntries from term {actual}[ at {at}]|, but |its own term was {expected}";
    GapAccepted = "gap-accepted", Some(Rule::AppendEntries2), Safety, Safety,
        "{node} accepted {peer}'s AppendEntries[ at {at}] with prev entry {index} of term {expected}|, but |{subject}";
    CommitAfterGap = "commit-after-gap", Some(Rule::AppendEntries2), Safety, Safety,
        OTHER_COMMIT;
    AppendRefused = "append-refused", Some(Rule::AppendEntries2), Warning, Liveness,
        "{node} rejected 3 AppendEntries in a row from {peer}[ between {since} and {at}]|, although |it had the \
         prev entry, {subject}";
    ConflictKept = "conflict-kept", Some(Rule::AppendEntries3), Safety, Safety,
        "{node} accepted entry {index} of term {expected} from {peer}[ at {at}]|, but |it kept a conflicting entry \
         from term {actual}";
    CommitOfConflict = "commit-of-conflict", Some(Rule::AppendEntries3), Safety, Safety,
        OTHER_COMMIT;
    EntriesRemoved = "entries-removed", Some(Rule::AppendEntries3), Safety, Safety,
        "{node} removed {subject} from its log[ at {at}]";
    EntriesNotAppended = "entries-not-appended", Some(Rule::AppendEntries4), Safety, Safety,
        "{node} accepted entry {index} of term {expected} from {peer}[ at {at}]|, but |its `View` implies that \
         its log ended at index {actual}";
    EntryNotSent = "entry-not-sent", Some(Rule::AppendEntries4), Safety, Safety,
        NEW_ENTRY;
    CommitPastLog = "commit-past-log", Some(Rule::AppendEntries5), Safety, Safety,
        "{node} committed index {index}[ at {at}]|, but |its log ended at index {expected}";
    CommitOfOtherEntry = "commit-of-other-entry", Some(Rule::AppendEntries5), Safety, Safety,
        OTHER_COMMIT;
    FollowerCommitsFirst = "follower-commits-first", Some(Rule::AppendEntries5), Safety, Safety,
        "{node} committed index {index}[ at {at}] without being the leader|, but |no leader had committed it";
    StaleVoteGranted = "stale-vote-granted", Some(Rule::RequestVote1), Safety, Safety,
        "{node} voted for {peer} in term {actual}[ at {at}]|, but |its own term was {expected}";
    VoteForShorterLog = "vote-for-shorter-log", Some(Rule::RequestVote2), Safety, Safety,
        "{node} voted in term {term}[ at {at}] for {peer}, whose request gave its last entry as {index} of term \
         {actual}|, but |{subject}";
    VoteRefused = "vote-refused", Some(Rule::RequestVote2), Warning, Liveness,
        "{node} refused to vote for {peer} in term {term}[ at {at} (after another refusal at {since})]|, although \
         |it had not voted in that term";
    StaleSnapshotInstalled = "stale-snapshot-installed", Some(Rule::InstallSnapshot1), Warning, Safety,
        "{node} installed a snapshot up to entry {index}[ at {at}] from the leader of term {actual}|, but |its own \
         term was {expected}";
    OldSnapshotInstalled = "old-snapshot-installed", Some(Rule::InstallSnapshot5), Safety, Safety,
        GOES_BACK;
    SuffixDropped = "suffix-dropped", Some(Rule::InstallSnapshot6), Safety, Safety,
        "{node} removed {subject} from its log[ at {at}]";
    SuffixKept = "suffix-kept", Some(Rule::InstallSnapshot7), Safety, Safety,
        "{node} kept entries {subject}[ at {at}]|, but |they followed entry {index} of term {actual}, and its \
         snapshot ends in term {expected}";
    AppliedPastCommit = "applied-past-commit", Some(Rule::AllServers1), Safety, Safety,
        "{node}'s last applied index was {actual}[ at {at}], but its commit index was only {expected}";
    AppliedWithOtherTerm = "applied-with-other-term", Some(Rule::AllServers1), Safety, Safety,
        "{node} delivered index {index} to its service with term {actual}[ at {at}]|, but |that log entry is from \
         term {expected}";
    PanicBelowSnapshot = "panic-below-snapshot", Some(Rule::AllServers1), Failure, Panic,
        "{node} panicked: {subject}; its {figure} was {actual}, but its snapshot covered entries 1 to {expected}";
    AppendAcceptedInLowerTerm = "append-accepted-in-lower-term", Some(Rule::AllServers2), Safety, Safety,
        "{node} accepted {subject} from {peer} for term {expected}[ at {at}]|, but |it stayed in term {actual}";
    ReplyTermStale = "reply-term-stale", Some(Rule::AllServers2), Warning, Safety,
        "{node} replied to {subject} from {peer}[ at {at}] with term {actual}|, but |it had already seen term {expected}";
    HigherTermIgnored = "higher-term-ignored", Some(Rule::AllServers2), Warning, Safety,
        "{node} was still {subject} term {actual}[ at {at}]|, although |{peer} had replied with term {expected}[ \
         at {since}]";
    HigherTermNotAdopted = "higher-term-not-adopted", Some(Rule::AllServers2), Warning, Safety,
        "{node} sent a message in term {actual}[ at {at}]|, although |it had seen term {expected}[ at {since}]";
    RoleKeptInNewTerm = "role-kept-in-new-term", Some(Rule::AllServers2), Warning, Safety,
        "{node} was {subject} term {term}[ at {since}]|, but |it neither voted for itself nor requested votes in \
         that term";
    TermsDisagree = "terms-disagree", Some(Rule::AllServers2), Failure, Liveness,
        "the servers disagree on the term: {node} is in term {actual}, but {peer} is in term {expected}";
    OldLeaderRemains = "old-leader-remains", Some(Rule::AllServers2), Failure, Safety,
        "expected no leader without a quorum, but {node} claimed to lead term {term}";
    ElectionTooEarly = "election-too-early", Some(Rule::Followers2), Warning, Liveness,
        "[at {at}, ]{node} started the election for term {term} too early, {actual} ms after {subject}";
    ElectionTooLate = "election-too-late", Some(Rule::Followers2), Warning, Liveness,
        "[at {at}, ]{node} started the election for term {term} too late, {actual} ms after {subject}< (the limit is \
         {expected} ms)>";
    NoElection = "no-election", Some(Rule::Followers2), Warning, Liveness,
        "{node}, a follower in term {term}, did not start an election[ by {at}; its timer should have been running \
         since {subject} at {since}]";
    CandidateWithoutOwnVote = "candidate-without-own-vote", Some(Rule::Candidates1), Safety, Safety,
        "{node} was {subject} term {term}[ at {since}]|, but |it did not vote for itself in that term";
    VoteRequestOfFollower = "vote-request-of-follower", Some(Rule::Candidates1), Warning, Safety,
        "{node} requested votes in term {term}[ at {at}]|, but |it had not been a candidate in that term since it \
         last started";
    VoteRequestWithoutCandidacy = "vote-request-without-candidacy", Some(Rule::Candidates1), Warning, Safety,
        "{node} requested {peer}'s vote for term {actual}[ at {at}]|, but |it was not a candidate in that term \
         (its own term was {expected})";
    CandidateInOldTerm = "candidate-in-old-term", Some(Rule::Candidates1), Warning, Safety,
        "{node} became a candidate[ at {at}]|, but |it did not increment its term from {term}";
    LastEntryOverstated = "last-entry-overstated", Some(Rule::Candidates1), Safety, Safety,
        LAST_ENTRY;
    LastEntryUnderstated = "last-entry-understated", Some(Rule::Candidates1), Warning, Safety,
        LAST_ENTRY;
    TooFewVotes = "too-few-votes", Some(Rule::Candidates2), Safety, Safety,
        FEW_VOTES;
    LeaderWithoutQuorum = "leader-without-quorum", Some(Rule::Candidates2), Safety, Safety,
        "expected no leader without a quorum, but {node} claimed to lead term {term}";
    MajorityNotUsed = "majority-not-used", Some(Rule::Candidates2), Warning, Liveness,
        "{node} became a candidate in term {term}[ at {at}]|, although |it had won {subject}";
    CandidateIgnoresLeader = "candidate-ignores-leader", Some(Rule::Candidates3), Warning, Safety,
        "{node} remained a candidate in term {term} after replying to that term's leader, {peer}[, at {at}]";
    NoNewElection = "no-new-election", Some(Rule::Candidates4), Warning, Liveness,
        "{node}, a candidate in term {term}, did not start another election[ by {at}; its timer should have been \
         running since {subject} at {since}]";
    LeaderMessageOfNonLeader = "leader-message-of-non-leader", Some(Rule::Leaders1), Safety, Safety,
        "{node} sent a message as the leader of term {term}[ at {at}]|, but |it had not been the leader of that \
         term since it last started";
    FirstHeartbeatLate = "first-heartbeat-late", Some(Rule::Leaders1), Warning, Liveness,
        "{node} became the leader of term {term}[ at {since}]|, but [by {at} ]|it had sent no AppendEntries to \
         {peer}{subject}";
    HeartbeatLate = "heartbeat-late", Some(Rule::Leaders1), Warning, Liveness,
        "{node} was the leader of term {term}|, but |it sent no AppendEntries to {peer}[ from {since} to {at}]< for \
         an election timeout>";
    EntryNotOfLeader = "entry-not-of-leader", Some(Rule::Leaders2), Safety, Safety,
        NEW_ENTRY;
    EntryDiffersFromOwn = "entry-differs-from-own", Some(Rule::Leaders3), Safety, Safety,
        "{node}, the leader of term {term}, sent entry {index} of term {actual} to {peer}[ at {at}]|, but |its own \
         entry there was from term {expected}";
    MatchIndexTooHigh = "match-index-too-high", Some(Rule::Leaders3), Safety, Safety,
        MATCH_INDEX;
    UnstoredSnapshotCounted = "unstored-snapshot-counted", Some(Rule::Leaders3), Warning, Safety,
        "{node}'s match index for {peer} was {actual}[ at {at}]|, but |{peer} had replied without storing that \
         snapshot";
    CommitByNextIndex = "commit-by-next-index", Some(Rule::Leaders3), Safety, Safety,
        FEW_COPIES;
    LostRequestNotResent = "lost-request-not-resent", Some(Rule::Leaders3), Warning, Limit,
        "{node} did not resend entry {index} to {peer}[ by {at}]|, although |the AppendEntries that carried it[ at \
         {since}] got no reply";
    CommitWithoutMajority = "commit-without-majority", Some(Rule::Leaders4), Safety, Safety,
        FEW_COPIES;
    CommitOfOldTerm = "commit-of-old-term", Some(Rule::Leaders4), Safety, Safety,
        "leader {node} committed index {index} in term {term}[ at {at}]|, but |a majority had acknowledged no \
         entry of that term, only up to entry {subject} of term {actual}";
    AppliedWithoutMajority = "applied-without-majority", Some(Rule::Leaders4), Safety, Safety,
        "{actual} servers applied index {index}, although a majority cannot have stored it";
    DiskInconsistent = "disk-inconsistent", Some(Rule::Persistent), Safety, PromisedBeforePersisted,
        "after {node}'s sync[ at {at}], a restart would restore entry {index} of term {actual}|, but |its log had a \
         different entry {index}, of term {expected}, before that sync";
    RestartFails = "restart-fails", Some(Rule::Persistent), Failure, PromisedBeforePersisted,
        "a server could not start from a copy of {node}'s disk[, made at {at}]";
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
        "{node} removed {subject} from its log[ at {at}]";
    EntriesSentDiffer = "entries-sent-differ", Some(Rule::LogMatching), Safety, Safety,
        "two different entries at index {index} in term {term}";
    CommandStoredDiffers = "command-stored-differs", Some(Rule::LogMatching), Safety, Safety,
        "{node} accepted entry {index} of term {expected} from {peer}[ at {at}]|, but |it stored a different command \
         than that term's leader did";
    CommandCommittedDiffers = "command-committed-differs", Some(Rule::LogMatching), Safety, Safety,
        "{node} committed entry {index} of term {actual}[ at {at}]|, but |{peer} committed a different command \
         with that index and term[ at {since}]";
    LeaderLacksCommittedEntry = "leader-lacks-committed-entry", Some(Rule::LeaderCompleteness), Safety, Safety,
        "{node} led term {term}[ at {at}] with {subject}|, but |{peer} had committed entry {index} (term {expected})";
    ElectableWithoutEntry = "electable-without-entry", Some(Rule::LeaderCompleteness), Safety, Safety,
        "{node} committed entry {index} of term {expected}[ at {at}]|; |{peer} lacks that entry";
    CommittedCommandLost = "committed-command-lost", Some(Rule::LeaderCompleteness), Safety, Safety,
        "{subject}";
    LeaderCommitsOtherEntry = "leader-commits-other-entry", Some(Rule::StateMachineSafety), Safety, Safety,
        OTHER_COMMIT;
    CommandsAppliedDiffer = "commands-applied-differ", Some(Rule::StateMachineSafety), Safety, Safety,
        "two different commands at index {index}";
    NeedlessStepDown = "needless-step-down", Some(Rule::Figure4), Warning, Liveness,
        "{node}, the leader of term {term}, became {subject}[ at {at}]|, although |it had not seen a higher term";
    SecondVote = "second-vote", Some(Rule::OneVotePerTerm), Safety, Safety,
        "{node} voted for both S{expected} and {peer} in term {term}[, as seen at {since} and {at}]";
    VoteTakenBack = "vote-taken-back", Some(Rule::OneVotePerTerm), Safety, Safety,
        "{node} voted for {peer} in term {term}[ at {since}]|, but |it cleared that vote in the same term[ at {at}]";
    VoteLeftOver = "vote-left-over", Some(Rule::OneVotePerTerm), Warning, Safety,
        "{node} was in term {term}[ at {at}]|, but |it still had its vote for {peer} from term {actual}";
    TermFalls = "term-falls", Some(Rule::Monotone), Safety, Safety,
        GOES_BACK;
    AcceptsInPastTerm = "accepts-in-past-term", Some(Rule::Monotone), Safety, Safety,
        "{node} accepted a request from term {actual}[ at {at}]|, although |it had sent a message in term \
         {expected}[ at {since}]";
    MessageOfPastTerm = "message-of-past-term", Some(Rule::Monotone), Warning, Safety,
        "{node} sent a message in term {actual}[ at {at}]|, although |it had already sent one in term {expected}[ \
         at {since}]";
    CommitIndexFalls = "commit-index-falls", Some(Rule::Monotone), Warning, Safety,
        GOES_BACK;
    AppliedIndexFalls = "applied-index-falls", Some(Rule::Monotone), Safety, Safety,
        GOES_BACK;
    SnapshotIndexFalls = "snapshot-index-falls", Some(Rule::Monotone), Safety, Safety,
        GOES_BACK;
    MatchIndexFalls = "match-index-falls", Some(Rule::Monotone), Warning, Safety,
        "{node}'s match index for {peer} decreased from {expected} to {actual} in term {term}[ at {at}]";
    TermNotSaved = "term-not-saved", Some(Rule::PersistedBeforePromised), Safety, PromisedBeforePersisted,
        "{node} told {peer} that its term was {term}[ at {at}]|, but |after a crash it would have {subject}";
    VoteNotSaved = "vote-not-saved", Some(Rule::PersistedBeforePromised), Safety, PromisedBeforePersisted,
        "{node} sent {peer} a message that relies on its vote for S{actual} in term {term}[ at {at}]|, but |after a \
         crash it would have {subject}";
    EntryNotSaved = "entry-not-saved", Some(Rule::PersistedBeforePromised), Safety, PromisedBeforePersisted,
        "{node} told {peer} that it had entry {index} of term {expected}[ at {at}]|, but |after a crash it would \
         have {subject}";
    SnapshotNotSaved = "snapshot-not-saved", Some(Rule::PersistedBeforePromised), Safety, PromisedBeforePersisted,
        "{node} told {peer} that it had the snapshot up to entry {index} of term {expected}[ at {at}]|, but |after \
         a crash it would have {subject}";
    TermForgotten = "term-forgotten", Some(Rule::PersistedBeforePromised), Safety, PromisedBeforePersisted,
        "{node} announced term {term}[ at {since}]|, but |after a restart, it had {subject}[ at {at}]";
    VoteForgotten = "vote-forgotten", Some(Rule::PersistedBeforePromised), Safety, PromisedBeforePersisted,
        "{node} voted for {peer} in term {term}[ and announced it at {since}]|, but |it restarted[ at {at}] with \
         {subject}";
    EntryForgotten = "entry-forgotten", Some(Rule::PersistedBeforePromised), Safety, PromisedBeforePersisted,
        "{node} acknowledged entry {index} of term {expected}[ at {since}]|, but |it restarted[ at {at}] with \
         {subject}";
    OwnUnsavedEntryCounted = "own-unsaved-entry-counted", Some(Rule::PersistedBeforePromised), Safety, PromisedBeforePersisted,
        "{node} committed index {index}[ at {at}] with acknowledgments from {actual} of its followers|, but |entry \
         {index} was not on its own disk";
    CommitNotDurable = "commit-not-durable", Some(Rule::PersistedBeforePromised), Safety, PromisedBeforePersisted,
        "{node} committed entry {index} of term {expected}[ at {at}]|, but |it was on only {actual} of {subject} disks";
    ApplyOutOfOrder = "apply-out-of-order", Some(Rule::ApplyOrder), Safety, Safety,
        "{node} applied index {actual}[ at {at}]|, but |index {expected} was next";
    SnapshotBehindService = "snapshot-behind-service", Some(Rule::ApplyOrder), Safety, Safety,
        "{node}'s service received a snapshot up to index {index}[ at {at}]|, but |it had already applied index \
         {expected}";
    SnapshotNotDelivered = "snapshot-not-delivered", Some(Rule::ApplyOrder), Warning, Safety,
        "{node} restarted with a snapshot up to index {index}|, but |it did not deliver the snapshot to its service";
    SnapshotDiffers = "snapshot-differs", Some(Rule::SnapshotMatches), Safety, Safety,
        "[at {at}, ]{node}'s snapshot up to index {index} {subject}";
    SnapshotSentWithOtherTerm = "snapshot-sent-with-other-term", Some(Rule::SnapshotMatches), Safety, Safety,
        "{node}, the leader of term {term}, sent {peer} a snapshot up to entry {index} of term {actual}[ at \
         {at}]|, but |its own entry there was from term {expected}";
    SnapshotHasOtherTerm = "snapshot-has-other-term", Some(Rule::SnapshotMatches), Safety, Safety,
        "{node}'s snapshot ended with entry {index} of term {actual}[ at {at}]|, but |that entry was from term \
         {expected}, and no leader sent this snapshot";
    WaitUnderLock = "wait-under-lock", Some(Rule::LockHeld), Warning, Panic,
        "thread `{thread}` blocked while holding a lock";
    Deadlock = "deadlock", Some(Rule::Deadlock), Failure, Deadlock,
        "at least one thread can never resume";
    PossibleDeadlock = "possible-deadlock", Some(Rule::Deadlock), Failure, Deadlock,
        "threads take locks in orders that could deadlock";
    ThreadStuck = "thread-stuck", Some(Rule::Stuck), Failure, Stuck,
        "thread `{thread}` is stuck";
    MissedNotification = "missed-notification", Some(Rule::Stuck), Warning, Stuck,
        "thread `{thread}` was not notified when its condition became true";
    ApplyLate = "apply-late", Some(Rule::Stuck), Warning, Stuck,
        "{node} knew[ at {cited}] that index {expected} was committed|, but [by {at} ]|its service had not \
         received it{subject}";
    ThreadLeftAfterKill = "thread-left-after-kill", Some(Rule::Stuck), Warning, Stuck,
        "{node} was killed[ at {since}], but its thread `{thread}` is still waiting";
    BusyLoop = "busy-loop", Some(Rule::BusyLoop), Failure, Stuck,
        "thread `{thread}` keeps running in a loop";
    OutsideWorld = "outside-world", Some(Rule::OutsideWorld), Failure, Panic,
        "thread `{thread}` used something outside the simulation";
    NoLeader = "no-leader", Some(Rule::NoLeader), Failure, Liveness,
        "{subject}";
    NoProgress = "no-progress", Some(Rule::NoProgress), Failure, Liveness,
        "{subject}";
    ClerkGivesUp = "clerk-gives-up", Some(Rule::FindLeader), Failure, Liveness,
        "{subject}";
    LimitExceeded = "limit-exceeded", Some(Rule::Economy), Failure, Limit,
        "{actual} {figure}|, but |the limit is {expected}";
    TooSlow = "too-slow", Some(Rule::Economy), Failure, Limit,
        "one client completed {actual} appends in {subject} ms, but {expected} are required";
    SnapshotNotAskedFor = "snapshot-not-asked-for", Some(Rule::Economy), Failure, Limit,
        "a server saved a snapshot of {actual} bytes|, but |snapshots are disabled in this test";
    NoSnapshotMade = "no-snapshot-made", Some(Rule::Economy), Failure, Limit,
        "{node} had not saved a snapshot[ by {at}]|, although |its log used {actual} bytes and the limit is {expected}";
    SnapshotNotInstalled = "snapshot-not-installed", Some(Rule::Economy), Failure, Limit,
        "{node} needed entries that the other servers had discarded|, but |{subject}";
    MessageStorm = "message-storm", Some(Rule::Economy), Failure, Limit,
        "message storm: {actual} calls|, but |a run should need at most {expected}";
    RunawayElections = "runaway-elections", Some(Rule::Candidates4), Failure, Limit,
        "{node} started {actual} elections within {subject} ms|, but |a candidate must wait for its election timeout";
    SoftLimitExceeded = "soft-limit-exceeded", Some(Rule::Economy), Warning, Limit,
        "{actual} {figure}|, but |the limit is {expected}";
    CommandSentLate = "command-sent-late", Some(Rule::Economy), Warning, Limit,
        "{node} appended entry {index}[ at {since}]|, but [by {at} ]|it had sent nothing to {peer}{subject}";
    RetryLate = "retry-late", Some(Rule::Economy), Warning, Limit,
        "{peer} rejected an AppendEntries from {node}[ at {since}]|, but [by {at} ]|{node} had not retried{subject}";
    BatchTooLong = "batch-too-long", Some(Rule::Economy), Warning, Limit,
        "{node} sent {actual} entries to {peer} in one AppendEntries[ at {at}]|, but |`Settings::batch_entries` is \
         {expected}";
    SlowBacktracking = "slow-backtracking", Some(Rule::Economy), Warning, Limit,
        "{peer} rejected {actual} AppendEntries in a row[ from {since} to {at}]|, and |{node} backed up by only \
         one entry each time";
    SnapshotIgnored = "snapshot-ignored", Some(Rule::Economy), Warning, Limit,
        "{node} was given a snapshot up to entry {index}[ at {since}]|, but [at {at} ]|its log still started at \
         entry {actual}";
    NeedlessSnapshot = "needless-snapshot", None, Warning, Limit,
        "{node}'s first request to {peer} in term {term} was its snapshot up to entry {index}[, at {at}]|, but |{peer} \
         already had that entry";
    Thrift = "thrift", Some(Rule::Economy), Warning, Limit,
        "{actual} {figure}|; |an efficient solution needs at most {expected}";
    NotLinearizable = "not-linearizable", Some(Rule::Linearizable), Safety, NotLinearizable,
        "clients received results that no single store could return";
    MinorityAnswers = "minority-answers", Some(Rule::Linearizable), Safety, Safety,
        "{subject}";
    ExecutedTwice = "executed-twice", Some(Rule::ExactlyOnce), Safety, NotLinearizable,
        "a command took effect more than once";
    WrongMajority = "wrong-majority", Some(Rule::Membership1), Safety, Safety,
        "{node} {subject}";
    MemberNeglected = "member-neglected", Some(Rule::Membership1), Warning, Liveness,
        "{node} {subject}";
    NonMemberCampaigns = "non-member-campaigns", Some(Rule::Membership2), Warning, Safety,
        "{node} became a candidate in term {term}[ at {at}]|, but |it was not a member";
    NewcomerBehind = "newcomer-behind", Some(Rule::Membership2), Warning, Safety,
        "{node} appended {subject}[ at {at}]|, but |{peer} had not caught up to entry {index}, which started the \
         change";
    ChangeOutOfTurn = "change-out-of-turn", Some(Rule::Membership4), Safety, Safety,
        "{node} appended {subject}[ at {at}]";
    RemovedLeaderLeavesEarly = "removed-leader-leaves-early", Some(Rule::Membership5), Warning, Liveness,
        "{node} stepped down[ at {at}]|, but |{subject} was not committed yet";
    RemovedLeaderStays = "removed-leader-stays", Some(Rule::Membership5), Warning, Liveness,
        "{node} was still the leader[ at {at}]|, but |it is not in {subject}, which it committed[ at {since}]";
    RemovedServerDisrupts = "removed-server-disrupts", Some(Rule::Membership6), Failure, Liveness,
        "{subject}";
    SnapshotHasOtherConfiguration = "snapshot-has-other-configuration", Some(Rule::Membership7), Safety, Safety,
        "{node}'s snapshot up to index {index} contains the wrong configuration";
    WrongAnswer = "wrong-answer", Some(Rule::Versions), Safety, NotLinearizable,
        "a call returned the wrong result for the key's version";
    ReturnsWithoutReply = "returns-without-reply", Some(Rule::Retry), Failure, Liveness,
        "a call returned without a reply from the server";
    CallNeverReturns = "call-never-returns", Some(Rule::Retry), Failure, Liveness,
        "a clerk's call never returned";
    RefusedPutTookEffect = "refused-put-took-effect", Some(Rule::Maybe), Safety, NotLinearizable,
        "a put was reported as rejected, but no other put explains the key's state";
    NeedlessMaybe = "needless-maybe", Some(Rule::Maybe), Failure, Safety,
        "a put returned Maybe, although its outcome was certain";
    MaybeMissing = "maybe-missing", Some(Rule::Maybe), Failure, Safety,
        "a put reported a definite outcome after its reply was lost";
    ServerGrows = "server-grows", Some(Rule::NoClientState), Failure, Limit,
        "the server's state grew while clients overwrote one key";
    ServerStateHidden = "server-state-hidden", Some(Rule::NoClientState), Failure, Limit,
        "the server's `Debug` output did not grow with a stored value";
    TwoHolders = "two-holders", Some(Rule::MutualExclusion), Safety, Safety,
        "two clients held the same lock at the same time";
    LockNotStored = "lock-not-stored", Some(Rule::MutualExclusion), Failure, Safety,
        "a client acquired a lock without recording it on the server";
    LockStuck = "lock-stuck", Some(Rule::LockProgress), Failure, Liveness,
        "a lock operation never returned";
    FrozenShardServed = "frozen-shard-served", Some(Rule::ShardOwner), Safety, Safety,
        "a group served a shard that it had frozen";
    ForeignShardServed = "foreign-shard-served", Some(Rule::ShardOwner), Safety, Safety,
        "a group served a shard that it had never received";
    OwnShardRefused = "own-shard-refused", Some(Rule::ShardOwner), Failure, Liveness,
        "a group refused to serve a shard that it holds";
    InstalledDataDiffers = "installed-data-differs", Some(Rule::ShardMove), Safety, Safety,
        "a controller sent an Install without the frozen shard's data";
    DeletedBeforeInstalled = "deleted-before-installed", Some(Rule::ShardMove), Safety, Safety,
        "a controller sent a Delete before the shard's Install was confirmed";
    MovedShardKept = "moved-shard-kept", Some(Rule::ShardMove), Failure, Limit,
        "a group kept the data of shards that had moved away";
    OutdatedStepAccepted = "outdated-step-accepted", Some(Rule::Fencing), Warning, Safety,
        "a group replied Ok to a request from an earlier shard move";
    OutdatedStepExecuted = "outdated-step-executed", Some(Rule::Fencing), Safety, Safety,
        "a group served or refused a shard wrongly after accepting an outdated request";
    NewStepRefused = "new-step-refused", Some(Rule::Fencing), Failure, Liveness,
        "a shard move request got the reply `Outdated` on its first arrival";
    WrongStepNumber = "wrong-step-number", Some(Rule::Fencing), Failure, Safety,
        "a shard move request does not match the configuration whose number it carries";
    TwoConfigurations = "two-configurations", Some(Rule::OneConfiguration), Safety, Safety,
        "two configurations have the same number";
    ConfigurationGoesBack = "configuration-goes-back", Some(Rule::OneConfiguration), Safety, Safety,
        "an older configuration became current again";
    WrongConfiguration = "wrong-configuration", Some(Rule::OneConfiguration), Failure, Safety,
        "the current configuration does not match the requested changes";
    PublishedEarly = "published-early", Some(Rule::CompleteChange), Failure, Safety,
        "a configuration became current before its shards had moved";
    ChangeNotMade = "change-not-made", Some(Rule::CompleteChange), Failure, Liveness,
        "a controller returned without making its change, although no other controller was competing";
    ChangeNotRecovered = "change-not-recovered", Some(Rule::CompleteChange), Failure, Liveness,
        "a shard move or configuration change was left unfinished";
    ChangeStuck = "change-stuck", Some(Rule::CompleteChange), Failure, Liveness,
        "a controller operation never returned";
    CallsRemovedGroup = "calls-removed-group", Some(Rule::Routing), Failure, Liveness,
        "a group that had been shut down was still being called";
    CallsFormerOwner = "calls-former-owner", Some(Rule::Routing), Failure, Liveness,
        "a clerk kept calling a group that does not own the shard";
    GivenMessageMissing = "given-message-missing", None, Failure, Safety,
        "a call or configuration change did not use the provided messages";
    UnknownMethod = "unknown-method", None, Failure, Panic,
        "a clerk called a method that the server does not provide";
    Panic = "panic", None, Failure, Panic,
        "thread `{thread}` panicked";
    CallFromOtherNode = "call-from-other-node", None, Failure, Panic,
        "a call from {subject}";
    TimeLimit = "time-limit", None, Failure, Liveness,
        "the test did not finish within its time limit";
    MachineLimit = "machine-limit", None, Failure, Limit,
        "{subject}";
    NotTried = "not-tried", None, Failure, Limit,
        "{subject}";
    CutShort = "cut-short", None, Failure, Stuck,
        "{subject}";
    ScenarioTooLong = "scenario-too-long", None, Failure, Limit,
        "{subject}";
    NotDeterministic = "not-deterministic", None, Failure, NotDeterministic,
        "the same seed produced two different runs";
    ExpectationMissed = "expectation-missed", None, Failure, Safety,
        "{subject}";
    TestFindsViolation = "test-finds-violation", None, Safety, Safety,
        "{subject}";
    TestFails = "test-fails", None, Failure, Liveness,
        "{subject}";
    HarnessFault = "harness-fault", None, Failure, Harness,
        "{subject}";
    RestartWithOtherLog = "restart-with-other-log", Some(Rule::Persistent), Safety, Safety,
        "{node}'s log ended at index {expected} before its crash|, but |it restarted[ at {at}] with a log it never \
         had, ending at index {actual}";
    CommittedEntriesCounted = "committed-entries-counted", Some(Rule::Leaders3), Warning, Safety,
        MATCH_INDEX;
    SpareVoteChanged = "spare-vote-changed", Some(Rule::OneVotePerTerm), Warning, Safety,
        "{node} voted for S{expected} in term {term}[ at {since}], after the election was decided|, but |it then \
         {subject}[ at {at}]";
    ClerkStuck = "clerk-stuck", Some(Rule::FindLeader), Failure, Liveness,
        "a clerk's call did not return";
    ChangeWithTakenNumber = "change-with-taken-number", Some(Rule::OneConfiguration), Failure, Safety,
        "a controller tried to move shards for a configuration whose number was already taken";
    ImpossibleView = "impossible-view", None, Warning, Safety,
        "a `View` contains an impossible value: {subject}";
    MajorityWithoutLeader = "majority-without-leader", Some(Rule::NoLeader), Warning, Liveness,
        "a connected majority failed to elect a leader during a fault";
    SnapshotRepeated = "snapshot-repeated", Some(Rule::ApplyOrder), Warning, Safety,
        "{node}'s service received a snapshot up to index {index}[ at {at}]|, but |it had already applied exactly \
         those entries";
    TimeoutNotRedrawn = "timeout-not-redrawn", Some(Rule::Candidates1), Warning, Liveness,
        "{node} always waited {actual} ms between elections if no message arrived|, and |no other server was seen to \
         vary its timeout";
    RestartVotesAgain = "restart-votes-again", Some(Rule::OneVotePerTerm), Safety, PromisedBeforePersisted,
        "{node} voted for S{expected} in term {term}[ at {since}]|, but |if restarted[ at {at}], it would also \
         vote for {peer}";
    RestartVotesForShorterLog = "restart-votes-for-shorter-log", Some(Rule::LeaderCompleteness), Safety, PromisedBeforePersisted,
        "{node} {subject} entry {index} of term {expected}[ at {since}]|, but |if restarted[ at {at}], it would \
         vote for a candidate that lacks this entry";
    CommitUnjustified = "commit-unjustified", Some(Rule::Leaders4), Safety, Safety,
        "{node} treated index {index} as committed[ at {at}]|, but |no entry at or after that index had reached a \
         majority during the entry's own term";
    CandidacySavedLate = "candidacy-saved-late", Some(Rule::PersistedBeforePromised), Warning, PromisedBeforePersisted,
        "{node} requested {peer}'s vote in term {term}[ at {at}]|, but |it had not saved its candidacy yet";
    EntryOfLaterTerm = "entry-of-later-term", Some(Rule::EntryIdentity), Safety, Safety,
        "{node}'s {subject} to {peer}[ at {at}] named entry {index} of term {actual}|, but |the request's own term was \
         only {term}";
    SnapshotOnlyAcknowledged = "snapshot-only-acknowledged", Some(Rule::InstallSnapshot7), Safety, Safety,
        "{node} told {peer} that it had the snapshot up to entry {index} of term {expected}[ at {at}]|, but |its log \
         lacks that entry, and still has its `base` at index {actual}";
    EntriesRenumbered = "entries-renumbered", Some(Rule::EntryIdentity), Safety, Safety,
        "{node} moved its log's `base` to index {index}[ at {at}]|, but |it discarded too few entries, so entry \
         {expected} became entry {actual}";
}
