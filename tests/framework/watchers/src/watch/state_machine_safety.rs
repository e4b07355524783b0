//! Checks that all services receive the same commands in order, and snapshots that match them. The rules are
//! ApplyOrder, Figure3.StateMachineSafety and SnapshotMatches (§5.3, §5.4.3, §7).
//!
//! To an outside observer, the first server to apply an index determines which command is committed there. Every other
//! server must apply the same command at that index, even after a restart. Each server must apply commands in order,
//! and a snapshot must reflect exactly the commands that it covers.

use std::collections::BTreeSet;
use std::time::Duration;

use raft_interface::{Bytes, Index, ServerId, Term};

use super::at;
use super::watcher::CheckResult;
use crate::model::item_after;
use testbed::check::{Code, Finding};

/// The commands that each server's service has received, and those on which all servers agree.
#[derive(Debug, Default)]
pub struct Applies {
    /// For each server, the last log index that its service has received since the server last started, in a command or
    /// in a snapshot.
    last: Vec<Index>,
    /// For each index from 1 on, the command that was first applied there, the server that applied it, and the time.
    agreed: Vec<(Bytes, ServerId, Duration)>,
    /// The encodings of the agreed commands, concatenated. Each snapshot copies a prefix of these bytes.
    encoded: Vec<u8>,
    /// For each index from 1 on, the position in `encoded` at which its command ends.
    encoded_ends: Vec<usize>,
    /// The log indexes at which leaders have accepted clients' commands.
    offered: BTreeSet<Index>,
    /// The highest term of any applied entry.
    highest_term: Term,
    /// The last indexes of the snapshots that services have made.
    snapshots: BTreeSet<Index>,
    /// The servers whose service was restored from its own snapshot, and has received nothing since.
    restored: BTreeSet<ServerId>,
}

impl Applies {
    /// Creates an empty history of applied commands for `count` servers.
    pub fn new(count: usize) -> Self {
        Self { last: vec![0; count], ..Self::default() }
    }

    /// Resets the last applied index of a server when it starts, because its service has forgotten everything.
    pub fn begin_life(&mut self, server: ServerId) {
        self.last[slot(server)] = 0;
        self.restored.remove(&server);
    }

    /// Notes that a leader has accepted a client's command at `index`.
    pub fn offer(&mut self, index: Index) {
        self.offered.insert(index);
    }

    /// The likely cause to report when an index that `start` never returned is skipped, or has a command.
    pub const NO_OP_GUESS: &str =
        "a new leader appends a no-op; give it an empty command, and apply it like any other entry";

    /// Returns a clause to append to a failure message if `start` has never returned `index`, and otherwise an empty
    /// string. [`NO_OP_GUESS`](Self::NO_OP_GUESS) is the usual cause.
    pub fn explain(&self, index: Index) -> String {
        if self.offered.contains(&index) {
            return String::new();
        }
        format!("; no call to `start` returned index {index}")
    }

    /// Records that a service receives `command`, and checks that `index` is the next one and that other services got
    /// the same command there.
    pub fn receive(&mut self, moment: Duration, server: ServerId, index: Index, command: &Bytes) -> CheckResult {
        let due = self.last(server) + 1;
        if index != due {
            let own = if index > due { self.explain(due) } else { String::new() };
            return Err(Box::new(
                Finding::of(Code::ApplyOutOfOrder, server, moment)
                    .index(index)
                    .actual(index)
                    .expected(due)
                    .guess_if(!own.is_empty(), Self::NO_OP_GUESS)
                    .detail(own),
            ));
        }
        self.last[slot(server)] = index;
        self.restored.remove(&server);
        self.agree(moment, server, index, command)
    }

    /// Treats a restarted server's service as having loaded its snapshot up to `index` without Raft delivering it, as
    /// the services in the Go labs do. Returns false if the service has already received something, or if no service
    /// took a snapshot at `index`.
    pub fn restore(&mut self, server: ServerId, index: Index) -> bool {
        let can_restore = self.last(server) == 0 && self.snapshots.contains(&index);
        if can_restore {
            self.last[slot(server)] = index;
            self.restored.insert(server);
        }
        can_restore
    }

    /// Notes that a server's service has taken a snapshot at its last applied index.
    pub fn note_snapshot(&mut self, server: ServerId) {
        self.snapshots.insert(self.last(server));
    }

    fn agree(&mut self, moment: Duration, server: ServerId, index: Index, command: &Bytes) -> CheckResult {
        let Some((first, by, since)) = item_after(&self.agreed, 0, index) else {
            // Copy the bytes. Tests count the commands that are still in memory, and a clone would keep this one alive.
            self.agreed.push((Bytes::copy_from_slice(command), server, moment));
            labrpc::encode_into(command, &mut self.encoded);
            self.encoded_ends.push(self.encoded.len());
            return Ok(());
        };
        if first == command {
            return Ok(());
        }
        let [first, second] = show_both(first, command);
        let (then, now) = (at(*since), at(moment));
        let finding = Finding::of(Code::CommandsAppliedDiffer, server, moment).peer(*by).index(index).since(*since);
        Err(Box::new(
            finding.detail(format!(": {by} applied {first} at {then}, but {server} applied {second} at {now}")),
        ))
    }

    /// Records that a service installs the snapshot `data` taken at `index`. Checks that this moves the service
    /// forward, and that the snapshot holds the commands applied up to there. A snapshot that changes nothing is
    /// a warning.
    pub fn install(&mut self, moment: Duration, server: ServerId, index: Index, data: &[u8]) -> CheckResult {
        let last = self.last(server);
        let is_its_own = self.restored.remove(&server) && index == last;
        let finding = |code| Finding::of(code, server, moment).index(index).expected(last);
        if index < last {
            return Err(Box::new(finding(Code::SnapshotBehindService)));
        }
        // A server that has never saved a snapshot may deliver an empty one.
        if index > 0 || !data.is_empty() {
            self.check_snapshot(moment, server, index, data)?;
        }
        self.last[slot(server)] = index;
        if index == last && !is_its_own { Err(Box::new(finding(Code::SnapshotRepeated))) } else { Ok(()) }
    }

    fn check_snapshot(&self, moment: Duration, server: ServerId, index: Index, data: &[u8]) -> CheckResult {
        // Comparing bytes is much cheaper than decoding. A recorded run still decodes, because that emits an event.
        if !labsim::record::is_on() && index <= self.highest() && data == self.snapshot_at(index) {
            return Ok(());
        }
        let wrong =
            |what: String| Err(Box::new(Finding::of(Code::SnapshotDiffers, server, moment).index(index).subject(what)));
        let Ok((payload, commands)) = labrpc::decode::<(Index, Vec<Bytes>)>(data) else {
            return wrong(if data.is_empty() { "was empty" } else { "was not written by a service" }.to_owned());
        };
        if payload != index || commands.len() as Index != index {
            let subject = format!("actually ended at index {payload} and contained {} commands", commands.len());
            return wrong(subject).map_err(|finding| Box::new(finding.actual(payload)));
        }
        for (at_index, (command, agreed)) in (1..).zip(commands.iter().zip(&self.agreed)) {
            let (first, by, since) = agreed;
            if command != first {
                let [has, was] = show_both(command, first);
                return wrong(format!(
                    "contained {has} at index {at_index}, where {by} applied {was} at {}",
                    at(*since)
                ));
            }
        }
        if commands.len() > self.agreed.len() {
            return wrong(format!("contained more than the {} commands applied so far", self.agreed.len()));
        }
        Ok(())
    }

    /// Encodes a snapshot of a server's service, which holds every command that it has received.
    pub fn write_snapshot(&self, server: ServerId) -> Vec<u8> {
        self.snapshot_at(self.last(server))
    }

    /// Encodes a snapshot of the agreed commands up to index `last`.
    #[doc(hidden)]
    pub fn snapshot_at(&self, last: Index) -> Vec<u8> {
        let count = usize::try_from(last).expect("a log fits in memory");
        let end = self.encoded_ends[..count].last().copied().unwrap_or(0);
        // This is the encoding of `(last, commands)`, because a sequence starts with its length.
        let mut snapshot = labrpc::encode(&(last, count));
        snapshot.extend_from_slice(&self.encoded[..end]);
        snapshot
    }

    /// Returns the number of servers that have applied `index`, and the command at that index.
    pub fn at(&self, index: Index) -> (usize, Option<&Bytes>) {
        let count = self.last.iter().filter(|last| **last >= index).count();
        match item_after(&self.agreed, 0, index) {
            Some((command, ..)) if count > 0 => (count, Some(command)),
            _ => (0, None),
        }
    }

    /// Returns the last index that a server has applied since it last started.
    pub fn last(&self, server: ServerId) -> Index {
        self.last[slot(server)]
    }

    /// The last index that any server has ever applied.
    pub fn highest(&self) -> Index {
        self.agreed.len() as Index
    }

    /// Notes the term of an applied entry.
    pub fn note_term(&mut self, term: Term) {
        self.highest_term = self.highest_term.max(term);
    }

    /// Returns the highest term of any applied entry.
    pub fn highest_term(&self) -> Term {
        self.highest_term
    }

    /// All commands that any server has applied, in order. A no-op's command is empty.
    pub fn agreed(&self) -> impl Iterator<Item = &Bytes> {
        self.agreed.iter().map(|(command, ..)| command)
    }
}

fn slot(server: ServerId) -> usize {
    server.0 as usize
}

/// Formats a command for a report: short text in backticks, or else its length and first bytes.
pub fn show(command: &Bytes) -> String {
    const CHARS_MAX: usize = 24;
    const BYTES_MAX: usize = 8;
    if let Some(configuration) = raft_config::Configuration::from_command(command) {
        return configuration.to_string();
    }
    match std::str::from_utf8(command) {
        Ok("") => "an empty command".to_owned(),
        Ok(text) if text.len() <= CHARS_MAX => format!("`{text}`"),
        _ => format!("{} bytes {:02x?}", command.len(), &command[..command.len().min(BYTES_MAX)]),
    }
}

/// Formats two different commands. If [`show`] omits all the bytes in which they differ, adds the first such byte.
fn show_both(one: &Bytes, other: &Bytes) -> [String; 2] {
    let commands = [one, other];
    let shown = commands.map(show);
    match one.iter().zip(other).position(|(one, other)| one != other) {
        Some(offset) if shown[0] == shown[1] => {
            commands.map(|command| format!("{} with {:02x} at offset {offset}", shown[0], command[offset]))
        }
        _ => shown,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use testbed::check::Harm;
    use testbed::check::Rule;

    const A: ServerId = ServerId(0);
    const B: ServerId = ServerId(1);

    #[test]
    fn long_commands_are_shown_with_the_byte_in_which_they_differ() {
        let [one, other] = ["a", "b"].map(|end| command(&("x".repeat(30) + end)));
        let [one, other] = show_both(&one, &other);
        assert!(one.ends_with("with 61 at offset 30") && other.ends_with("with 62 at offset 30"), "{one}, {other}");
    }

    fn command(text: &str) -> Bytes {
        Bytes::copy_from_slice(text.as_bytes())
    }

    /// Returns the history of two servers, of which the first has applied `x` and `y`.
    fn applied() -> Applies {
        let mut applies = Applies::new(2);
        for (index, text) in [(1, "x"), (2, "y")] {
            applies.receive(Duration::from_millis(100 * index), A, index, &command(text)).unwrap();
        }
        applies
    }

    fn rule(result: CheckResult) -> Option<&'static str> {
        result.err()?.rule.map(Rule::id)
    }

    #[test]
    fn every_server_applies_the_same_commands_2b() {
        let mut applies = applied();
        assert_eq!(applies.at(1), (1, Some(&command("x"))));
        applies.receive(Duration::ZERO, B, 1, &command("x")).unwrap();
        assert_eq!((applies.at(1).0, applies.at(2).0, applies.at(3)), (2, 1, (0, None)));
        // After a restart, the service receives all commands again.
        applies.begin_life(A);
        assert_eq!(applies.at(2), (0, None));
        applies.receive(Duration::ZERO, A, 1, &command("x")).unwrap();
    }

    #[test]
    fn two_commands_at_one_index_are_reported_2b() {
        let mut applies = applied();
        let broken = applies.receive(Duration::from_millis(250), B, 1, &command("z")).unwrap_err();
        assert_eq!(broken.rule, Some(Rule::StateMachineSafety));
        let expected = "two different commands at index 1: S0 applied `x` at 0.100s, but S1 applied `z` at 0.250s";
        assert_eq!(broken.message(), expected);
    }

    #[test]
    fn a_gap_or_a_repetition_is_reported_2b() {
        for index in [1, 2, 4] {
            let broken = rule(applied().receive(Duration::ZERO, A, index, &command("y")));
            assert_eq!(broken, Some("ApplyOrder"), "index {index}");
        }
    }

    #[test]
    fn a_gap_at_an_entry_that_a_leader_added_is_explained_2b() {
        let message = |offered: &[Index]| {
            let mut applies = Applies::new(2);
            offered.iter().for_each(|index| applies.offer(*index));
            applies.receive(Duration::ZERO, A, 2, &command("x")).unwrap_err().message()
        };
        assert_eq!(message(&[1, 2]), "S0 applied index 2 at 0.000s, but index 1 was next");
        assert!(message(&[2]).contains("returned index 1\nguess: a new leader appends a no-op"));
    }

    #[test]
    fn a_service_is_harmed_only_if_it_loses_a_clients_command_2d() {
        let (mut applies, at) = (applied(), Duration::ZERO);
        let (snapshot, harm) = (applies.write_snapshot(A), |judged: CheckResult| Harm::of(&judged.unwrap_err()));
        assert_eq!(harm(applies.install(at, A, 2, &snapshot)), None);
        assert_eq!(harm(applies.install(at, A, 1, &snapshot)), Some(Harm::LostCommand));
        assert_eq!(harm(applies.receive(at, A, 4, &command("z"))), None, "no client has offered entry 3");
        applies.offer(3);
        assert_eq!(harm(applies.receive(at, A, 4, &command("z"))), Some(Harm::LostCommand));
    }

    #[test]
    fn a_snapshot_has_the_applied_commands_2d() {
        let snapshot = applied().write_snapshot(A);
        let take = |index, data: &[u8]| {
            let mut applies = applied();
            let judged = rule(applies.install(Duration::ZERO, B, index, data));
            (judged, applies.last(B))
        };
        assert_eq!(take(2, &snapshot), (None, 2));
        assert_eq!(take(1, &snapshot), (Some("SnapshotMatches"), 0), "it is of another index");
        assert_eq!(take(2, b"?"), (Some("SnapshotMatches"), 0));
        let forged = labrpc::encode(&(2u64, vec![command("x"), command("z")]));
        assert_eq!(take(2, &forged), (Some("SnapshotMatches"), 0));
        let longer = labrpc::encode(&(3u64, vec![command("x"), command("y"), command("z")]));
        assert_eq!(take(3, &longer), (Some("SnapshotMatches"), 0), "nobody has applied index 3");
        let mut applies = applied();
        assert_eq!(rule(applies.install(Duration::ZERO, A, 2, &snapshot)), Some("ApplyOrder"), "it has applied that");
    }

    #[test]
    fn a_lagging_servers_snapshot_contains_only_what_it_applied_2d() {
        let mut applies = applied();
        assert_eq!(applies.write_snapshot(B), labrpc::encode(&(0u64, Vec::<Bytes>::new())));
        applies.receive(Duration::ZERO, B, 1, &command("x")).unwrap();
        assert_eq!(applies.write_snapshot(B), labrpc::encode(&(1u64, vec![command("x")])));
    }

    #[test]
    fn a_snapshot_that_changes_nothing_is_a_warning_2d() {
        let snapshot = applied().write_snapshot(A);
        let code =
            |server, index, data: &[u8]| applied().install(Duration::ZERO, server, index, data).unwrap_err().code;
        assert_eq!([code(A, 2, &snapshot), code(B, 0, b"")], [Code::SnapshotRepeated; 2]);
        assert_eq!(code(A, 2, b""), Code::SnapshotDiffers);
    }
}
