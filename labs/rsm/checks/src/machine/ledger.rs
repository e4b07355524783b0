//! Records every command that is submitted or applied, and checks SameCommands, OwnResult and TrueSnapshot.
//!
//! Each command increments a counter, so a machine's counter is the number of commands that it has applied. The first
//! machine to reach a value defines which command produces that value, and all other machines must agree.

use std::collections::BTreeMap;
use std::fmt;
use std::panic::Location;

use labsim::record;
use labsim::time::Duration;
use serde::{Deserialize, Serialize};
use testbed::{Finding, WrongFact, narrate, narrate_as};

use crate::codes::{COMMAND_APPLIED_TWICE, REPLICAS_DIVERGE, RESULT_LOST, WRONG_RESULT, WRONG_STATE_RESTORED};

/// How long a leader's `submit` must wait before it may give up. The handout asks for at least 0.5 s.
const WAIT_MIN: Duration = Duration::from_millis(400);
/// How long an applied command's result may take to reach the call that waits for it.
const DELIVERY_MAX: Duration = Duration::from_millis(150);
/// A finding about a lost result cites at most this many of the commands that were applied during the call.
const APPLIED_CITED_MAX: usize = 4;

/// The name of a command. Several calls may submit commands with the same label, and those commands are equal.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default, Debug, Serialize, Deserialize)]
pub(super) struct Label(pub(super) u64);

impl fmt::Display for Label {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "#{}", self.0)
    }
}

/// The result of a command. A student's code is generic over this type, so only the machine can create one.
#[derive(Clone, Copy, Debug)]
pub(super) struct Output {
    label: Label,
    /// The counter's value after the command was applied.
    value: usize,
}

/// A call to `submit` that has begun.
#[derive(Clone, Copy)]
pub(super) struct Call {
    pub(super) server: usize,
    pub(super) label: Label,
    pub(super) at: Duration,
    /// The highest counter value that any machine had reached when the call began.
    highest_before: usize,
}

#[derive(Default)]
pub(super) struct Ledger {
    /// The commands in the order in which they were first applied. The command at position `n` raises the
    /// counter to `n + 1`.
    order: Vec<Applied>,
    /// For each label, the number of submitted commands that are not in `order` yet.
    unapplied: BTreeMap<Label, u64>,
    /// For each label, the time at which it was last submitted.
    submitted_at: BTreeMap<Label, Duration>,
    /// The machine of each server's current incarnation.
    machines: BTreeMap<usize, MachineState>,
    snapshots: BTreeMap<Vec<u8>, Snapshot>,
    /// For each value that `submit` has returned, the call that returned it and when.
    returned: BTreeMap<usize, (Call, Duration)>,
}

#[derive(Clone, Copy)]
pub(super) struct Applied {
    pub(super) label: Label,
    server: usize,
    pub(super) at: Duration,
}

impl Applied {
    /// Describes which server applied this command, for a message about the server `lagging`, which has yet to apply
    /// it. The text says "applied" because the ledger cannot tell whether Raft committed the command.
    pub(super) fn as_seen_from(self, lagging: usize) -> String {
        if self.server == lagging {
            return "it had applied that command before it restarted".to_owned();
        }
        format!("S{} had applied it", self.server)
    }
}

#[derive(Default)]
struct MachineState {
    value: usize,
    /// The snapshot that the machine has restored since its last command, with the time of the restore.
    restored: Option<(Snapshot, Duration)>,
    /// When the machine reached each counter value by applying a command.
    applied_at: BTreeMap<usize, Duration>,
}

#[derive(Clone, Copy)]
struct Snapshot {
    value: usize,
    at: Duration,
}

impl Ledger {
    /// Returns the highest counter value that any machine has reached.
    pub(super) fn highest(&self) -> usize {
        self.order.len()
    }

    pub(super) fn value_of(&self, server: usize) -> usize {
        self.machines[&server].value
    }

    /// Returns the first command that `server` has yet to apply.
    pub(super) fn next_for(&self, server: usize) -> Option<Applied> {
        self.order.get(self.value_of(server)).copied()
    }

    pub(super) fn snapshots_taken(&self) -> usize {
        self.snapshots.len()
    }

    /// Returns when the call's server applied the latest command with the call's label, if that can be determined.
    pub(super) fn applied_at(&self, call: &Call) -> Option<Duration> {
        // If any command with this label is still unapplied, it may be the one that this call submitted.
        if self.unapplied[&call.label] > 0 {
            return None;
        }
        let position = self.order.iter().rposition(|applied| applied.label == call.label)?;
        self.machines[&call.server].applied_at.get(&(position + 1)).copied()
    }

    pub(super) fn start_machine(&mut self, server: usize) {
        self.machines.insert(server, MachineState::default());
    }

    pub(super) fn begin_call(&mut self, server: usize, label: Label) -> Call {
        *self.unapplied.entry(label).or_default() += 1;
        let at = narrate(|| format!("the test calls submit({label}) on S{server}"));
        self.submitted_at.insert(label, at);
        Call { server, label, at, highest_before: self.highest() }
    }

    /// Checks that `output` is the result of the command that `call` submitted.
    pub(super) fn end_call(&mut self, call: Call, output: Output) -> Result<(), Box<Finding>> {
        let Call { server, label, .. } = call;
        let Output { label: returned, value } = output;
        let now = narrate(|| format!("submit({label}) on S{server} returns {value}, the result of {returned}"));
        let source = self.order[value - 1];
        let mut evidence = vec![call.at, source.at, now];
        evidence.extend(self.machines[&server].applied_at.get(&value));

        let problem = if returned != label {
            evidence.push(self.submitted_at[&returned]);
            format!("the result of {returned}")
        } else if value <= call.highest_before {
            "the result of an equal command that was applied before this call began".to_owned()
        } else if let Some((other, at)) = self.returned.insert(value, (call, now)) {
            evidence.extend([other.at, at]);
            format!("the same result as a separate call to submit({label}) on S{}", other.server)
        } else {
            return Ok(());
        };
        let finding = WRONG_RESULT.finding(format!("submit({label}) on S{server} returned {problem}"));
        Err(Box::new(finding.evidence(evidence).wrong(WrongFact::Result(now))))
    }

    /// Checks a call that returned `NoResult`, although its server was the leader of `term` throughout. `now` is the
    /// timestamp of the event that recorded this result.
    pub(super) fn check_no_result(&self, call: &Call, term: u64, now: Duration) -> Result<(), Box<Finding>> {
        let Call { server, label, at, .. } = *call;
        let applied_at = self.applied_at(call);
        let waited = now - at;
        let reason = match applied_at {
            Some(applied_at) if applied_at + DELIVERY_MAX < now => {
                format!("S{server} had applied the command {} ms earlier", (now - applied_at).as_millis())
            }
            _ if waited < WAIT_MIN => format!("S{server} was still the leader of term {term}"),
            _ => return Ok(()),
        };
        let message = format!("submit({label}) returned NoResult after {} ms, although {reason}", waited.as_millis());

        let machine = &self.machines[&server];
        let is_during_call = |moment: &Duration| (at..=now).contains(moment);
        let applied = Vec::from_iter(machine.applied_at.values().copied().filter(is_during_call));
        let restored = machine.restored.map(|(_, restored_at)| restored_at).filter(is_during_call);
        let mut evidence = vec![at, now];
        evidence.extend(applied.iter().rev().take(APPLIED_CITED_MAX).copied().chain(applied_at).chain(restored));
        let mut finding = RESULT_LOST.finding(message).evidence(evidence).wrong(WrongFact::Result(now));
        if applied.len() > APPLIED_CITED_MAX {
            finding.notes.push(format!("S{server} applied {} commands during the call", applied.len()));
        }
        Err(Box::new(finding))
    }

    /// Applies a command to the state machine on `server`. `place` is the source location of the caller.
    pub(super) fn apply(
        &mut self,
        server: usize,
        label: Label,
        place: &'static Location<'static>,
    ) -> Result<Output, Box<Finding>> {
        let position = self.value_of(server);
        let value = position + 1;
        let at = narrate_at(place, || format!("S{server} applies {label}, so its counter is {value}"));
        let applied = Applied { label, server, at };

        // The first machine to reach a position determines its command, and all other machines must match it.
        let unapplied = self.unapplied.entry(label).or_default();
        if position == self.order.len() && *unapplied > 0 {
            *unapplied -= 1;
            self.order.push(applied);
        }
        if self.order.get(position).is_none_or(|first| first.label != label) {
            return Err(Box::new(self.explain_wrong_command(applied)));
        }

        let machine = self.machines.entry(server).or_default();
        machine.value = value;
        machine.restored = None;
        machine.applied_at.insert(value, at);
        Ok(Output { label, value })
    }

    /// Builds the finding for a machine that applied a command out of sequence.
    fn explain_wrong_command(&self, Applied { label, server, at }: Applied) -> Finding {
        let machine = &self.machines[&server];
        let expected = self.order.get(machine.value);
        let earlier = self.order[..machine.value].iter().rfind(|applied| applied.label == label);
        let repeated = earlier.filter(|_| self.unapplied[&label] == 0);

        // A wrong command immediately after a restore suggests that the snapshot does not match its log index.
        if let Some((snapshot, restored_at)) = machine.restored {
            let problem = match (repeated, expected) {
                (None, Some(next)) => format!("but the next command after that snapshot is {}", next.label),
                _ => "which that snapshot already includes".to_owned(),
            };
            let message = format!("S{server} restored a snapshot and then applied {label}, {problem}");
            let evidence =
                [snapshot.at, restored_at, at].into_iter().chain(repeated.or(expected).map(|other| other.at));
            return WRONG_STATE_RESTORED
                .finding(message)
                .evidence(evidence)
                .origin(Some(snapshot.at), "the restored snapshot was taken here");
        }
        match (repeated, expected) {
            (None, Some(next)) => {
                let message = format!(
                    "S{server} applied {label} as its command number {}, but S{} applied {} at that position",
                    machine.value + 1,
                    next.server,
                    next.label
                );
                let previous = machine.applied_at.get(&machine.value).copied();
                REPLICAS_DIVERGE
                    .finding(message)
                    .evidence([next.at, at].into_iter().chain(previous))
                    .origin(Some(at), format!("S{server} applies {label} here"))
            }
            _ => {
                // An equal command may still come later in `order`, so claim that the command was applied more often
                // than it was submitted only if `order` has no next command.
                let problem = match expected {
                    Some(next) => format!("again, but the next command is {}", next.label),
                    None => "more often than it was submitted".to_owned(),
                };
                COMMAND_APPLIED_TWICE
                    .finding(format!("S{server} applied {label} {problem}"))
                    .evidence(earlier.map(|first| first.at).into_iter().chain([at]))
                    .origin(Some(at), format!("S{server} applies {label} again here"))
            }
        }
    }

    pub(super) fn snapshot(&mut self, server: usize, place: &'static Location<'static>) -> Vec<u8> {
        let value = self.value_of(server);
        let at = narrate_at(place, || format!("S{server} takes a snapshot in which the counter is {value}"));
        let bytes = format!("snapshot {}: the counter is {value}", self.snapshots.len()).into_bytes();
        self.snapshots.insert(bytes.clone(), Snapshot { value, at });
        bytes
    }

    pub(super) fn restore(
        &mut self,
        server: usize,
        bytes: &[u8],
        place: &'static Location<'static>,
    ) -> Result<(), Box<Finding>> {
        let Some(&snapshot) = self.snapshots.get(bytes) else {
            let message = format!("S{server} restored {} bytes that no machine's `snapshot` returned", bytes.len());
            let at = narrate_at(place, || message.clone());
            let finding = WRONG_STATE_RESTORED.finding(message).evidence([at]);
            return Err(Box::new(finding.origin(Some(at), format!("S{server} restores these bytes here"))));
        };
        let at =
            narrate_at(place, || format!("S{server} restores a snapshot in which the counter is {}", snapshot.value));

        let machine = self.machines.entry(server).or_default();
        if snapshot.value < machine.value {
            let message = format!(
                "S{server} restored a snapshot that lowers its counter from {} to {}",
                machine.value, snapshot.value
            );
            let finding = WRONG_STATE_RESTORED.finding(message).evidence([snapshot.at, at]);
            return Err(Box::new(finding.origin(Some(snapshot.at), "the restored snapshot was taken here")));
        }
        machine.value = snapshot.value;
        machine.restored = Some((snapshot, at));
        Ok(())
    }
}

/// Records a call to the machine from the source line `place`, and returns its time.
fn narrate_at(place: &'static Location<'static>, text: impl FnOnce() -> String) -> Duration {
    narrate_as("machine", text, || vec![("place", record::place(place))])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_missing_command_is_described_by_who_applied_it() {
        let applied = Applied { label: Label(1), server: 0, at: Duration::ZERO };
        assert_eq!(applied.as_seen_from(1), "S0 had applied it");
        assert_eq!(applied.as_seen_from(0), "it had applied that command before it restarted");
    }

    #[test]
    fn a_lost_result_cites_what_its_server_applied_during_the_call() {
        let outcome = labsim::simulate(labsim::Config::seed(1).record(true), || {
            let pause = || labsim::thread::sleep(Duration::from_millis(1));
            let mut ledger = Ledger::default();
            (0..2).for_each(|server| ledger.start_machine(server));
            for label in [Label(1), Label(2)] {
                ledger.begin_call(1, label);
            }
            pause();
            ledger.apply(0, Label(1), Location::caller()).unwrap();
            pause();
            let call = ledger.begin_call(0, Label(3));
            for (server, label) in [(1, Label(1)), (0, Label(2))] {
                pause();
                ledger.apply(server, label, Location::caller()).unwrap();
            }
            pause();
            let now = narrate(|| "NoResult".to_owned());
            (ledger.check_no_result(&call, 1, now).unwrap_err(), now)
        });
        let (finding, now) = outcome.result.unwrap();
        let cited = outcome.record.events.iter().filter(|event| finding.moments.contains(&event.at));
        assert_eq!(
            Vec::from_iter(cited.filter_map(|event| event.text_of("narration"))),
            ["the test calls submit(#3) on S0", "S0 applies #2, so its counter is 2", "NoResult"]
        );
        assert_eq!(finding.wrong_fact.as_deref(), Some(&WrongFact::Result(now)));
        assert_eq!((finding.blame, finding.guess), (None, None));
    }
}
