//! Implements `Job` for the tests. The job is a word count in which each value identifies the call that produced it.
//!
//! A `task` event marks the start of a call to map or reduce, and a `task_end` event marks its end. Both have the
//! fields `function`, `subject` (the input name or key) and `task` (the input's index or the key's default partition).

use std::collections::BTreeSet;
use std::panic::Location;

use labsim::time::Duration;
use labsim::{record, thread};
use mapreduce_interface::{Job, Pair, partition};

use crate::codes::{ENDLESS_WORK, TASK_REPEATED, TASKS_IN_TURN, WRONG_MAP_INPUT};
use crate::faults::{Function, Point, Wake};
use crate::file_table::{File, Origin};
use crate::ledger::{Flaw, Ledger, MapCall, Read, ReduceCall};
use crate::machine::{self, Machine, Place};
use crate::outputs::quoted;
use crate::scenario::{Goal, Requirement};

/// The duration of most reduce calls. One call per task takes the task's whole running time instead.
const QUICK_CALL: Duration = Duration::from_millis(1);
/// Extra time added to a call that wakes a paused worker, which gives that worker a head start.
const HEAD_START: Duration = Duration::from_secs(1);
/// How long the first call to map or reduce waits for a concurrent call when the test requires parallelism.
const OVERLAP_TIMEOUT: Duration = Duration::from_secs(8);
/// The maximum total number of map and reduce calls in one run. Without faults, the largest job needs 24.
const CALLS_MAX: usize = 2000;
const OVERLAP_POLL: Duration = Duration::from_millis(100);

struct Call<'a> {
    function: Function,
    /// The input name for map, or the key for reduce.
    subject: &'a str,
    task: usize,
    time: Duration,
    /// The time of the previous call with the same subject, if any.
    earlier: Option<Duration>,
    place: Place,
}

impl Job for Machine {
    fn map(&self, name: &str, contents: &str) -> Vec<Pair> {
        machine::take_time();
        let place = Location::caller();
        let mut ledger = self.ledger.lock();
        let input = match ledger.find_input(name, contents) {
            Ok(input) => input,
            Err(flaw) => {
                let at = self.narrate(&mut ledger, "remark", &format!("calls map({})", quoted(name)), place, Vec::new);
                let evidence = ledger.files.history(name).into_iter().chain([at]);
                drop(ledger);
                let finding = WRONG_MAP_INPUT.finding(format!("{} called map with {flaw}", self.node.name()));
                testbed::report(finding.evidence(evidence).place(Some(place)));
                return Vec::new();
            }
        };
        let workload = &ledger.scenario.workload;
        // Repeated words produce identical pairs, so an implementation that drops duplicates gets the wrong counts.
        let value = format!("map#{}{}", ledger.map_calls.len(), workload.value_suffix);
        let pairs = workload.inputs[input].keys.iter().map(|key| ((*key).to_owned(), value.clone())).collect();
        let time = workload.inputs[input].map_time;
        let earlier = ledger.maps_of(input).max();
        let call = Call { function: Function::Map, subject: name, task: input, time, earlier, place };
        let at = self.begin_call(&mut ledger, &call);
        ledger.map_calls.insert(value, MapCall { input, at });
        let goal = ledger.scenario.goal;
        drop(ledger);
        if goal == Goal::MapCall {
            machine::cut_short(&self.ledger, self.node);
        }
        self.compute(&call, at);
        self.ledger.lock().mapped.insert(input);
        pairs
    }

    fn reduce(&self, key: &str, values: &[String]) -> String {
        machine::take_time();
        let worker = self.worker_number();
        let mut ledger = self.ledger.lock();
        let workload = &ledger.scenario.workload;
        let result = format!("{}:reduce#{}{}", values.len(), ledger.reduce_calls.len(), workload.value_suffix);
        let task = partition(key, workload.reduces);
        // With a custom partition function, one task may contain several slow keys. Apply the delay only once per task.
        let task_time = workload.reduce_time(key).filter(|_| !ledger.workers[worker].has_spent_task_time);
        ledger.workers[worker].has_spent_task_time |= task_time.is_some();
        let time = task_time.unwrap_or(QUICK_CALL);
        let earlier = ledger.last_reduce_of(key).map(|call| call.at);
        let call = Call { function: Function::Reduce, subject: key, task, time, earlier, place: Location::caller() };
        let at = self.begin_call(&mut ledger, &call);

        // Record wrong values without reporting them yet. They are a violation only if the result reaches the output.
        let sources = values.iter().filter_map(|value| ledger.map_calls.get(value));
        let sources = BTreeSet::from_iter(sources.map(|source| (source.input, source.at)));
        let flaw = ledger.find_flaw(worker, key, values, at);
        ledger.reduce_calls.insert(result.clone(), ReduceCall { worker, key: key.to_owned(), at, sources, flaw });
        drop(ledger);
        self.compute(&call, at);
        result
    }
}

impl Machine {
    fn worker_number(&self) -> usize {
        self.worker.expect("only workers are given the job")
    }

    fn begin_call(&self, ledger: &mut Ledger, call: &Call<'_>) -> Duration {
        // Concurrent calls on two threads of the same worker also count as parallelism.
        if call.earlier.is_none()
            && ledger.workers.iter().any(|worker| worker.is_computing && worker.task == call.function)
        {
            ledger.overlapped.insert(call.function);
        }
        let worker = &mut ledger.workers[self.worker_number()];
        let is_first_of_task = std::mem::take(&mut worker.is_reading);
        worker.task = call.function;
        worker.input = (call.function == Function::Map).then_some(call.task);
        worker.is_computing = true;
        self.narrate(ledger, "task", &format!("calls {}", call.text()), call.place, || {
            let mut fields = call.fields();
            fields.extend(is_first_of_task.then(|| ("is_highlight", true.into())));
            fields
        })
    }

    /// Simulates the running time of a call and checks the scenario's requirement, if any.
    #[track_caller]
    fn compute(&self, call: &Call<'_>, at: Duration) {
        let mut ledger = self.ledger.lock();
        let mut wakes_a_worker = false;
        if call.earlier.is_some() {
            wakes_a_worker |= ledger.end_pauses(Wake::RepeatedCall);
        }
        if call.function == Function::Reduce {
            wakes_a_worker |= ledger.end_pauses(Wake::ReduceCall);
        }
        let requirement = ledger.scenario.requirement;
        let calls = ledger.map_calls.len() + ledger.reduce_calls.len();
        drop(ledger);
        if calls > CALLS_MAX {
            let finding =
                ENDLESS_WORK.finding(format!("map and reduce were called {CALLS_MAX} times during one small job"));
            testbed::report(finding.evidence(call.earlier.into_iter().chain([at])).place(Some(call.place)));
        }
        match (requirement, call.earlier) {
            (Some(Requirement::Parallel), _) => self.wait_for_overlap(call, at),
            (Some(Requirement::NoNeedlessWork), Some(earlier)) => {
                let gap = (at - earlier).as_secs_f64();
                let repeats = format!("{} called {} again", self.node.name(), call.text());
                let message = format!("{repeats} {gap:.1} s after the first call, although nothing had failed");
                testbed::report(TASK_REPEATED.finding(message).evidence([earlier, at]));
            }
            _ => {}
        }

        // Faults are injected at the end of the call, just before the worker would receive the result.
        thread::sleep(if wakes_a_worker { call.time + HEAD_START } else { call.time });
        let kind = if call.earlier.is_some() { Point::InRepeatedCall } else { Point::InFunction };
        self.reach_point(&[Point::InFunction, kind], || format!("inside of {}", call.text()));
        self.ledger.lock().workers[self.worker_number()].is_computing = false;
        record::emit("task_end", || call.fields());
    }

    #[track_caller]
    fn wait_for_overlap(&self, call: &Call<'_>, at: Duration) {
        while !self.ledger.lock().overlapped.contains(&call.function) {
            if labsim::elapsed() >= at + OVERLAP_TIMEOUT {
                let inside = format!("{} ran {} for {OVERLAP_TIMEOUT:?}", self.node.name(), call.text());
                let message = format!("{inside}, but no other call to {} began in that time", call.function);
                return testbed::report(TASKS_IN_TURN.finding(message).evidence([at]).waited_since(at));
            }
            thread::sleep(OVERLAP_POLL);
        }
    }
}

impl Call<'_> {
    fn text(&self) -> String {
        format!("{}({})", self.function, quoted(self.subject))
    }

    fn fields(&self) -> Vec<record::Field> {
        let function = self.function.to_string();
        vec![("function", function.into()), ("subject", self.subject.to_owned().into()), ("task", self.task.into())]
    }
}

impl Ledger {
    /// Returns the index of the input that matches map's arguments, or an error describing the mismatch.
    fn find_input(&self, name: &str, contents: &str) -> Result<usize, String> {
        let inputs = &self.scenario.workload.inputs;
        let number = inputs.iter().position(|input| input.name == name);
        let number = number.ok_or_else(|| format!("the name {}, which is not an input file", quoted(name)))?;
        let expected = inputs[number].contents();
        if contents != expected {
            return Err(format!(
                "{} bytes that do not match the contents of {name} ({} bytes)",
                contents.len(),
                expected.len()
            ));
        }
        Ok(number)
    }

    /// Checks that the reduce call at time `at` received exactly the values that map produces for `key`.
    fn find_flaw(&self, worker: usize, key: &str, values: &[String], at: Duration) -> Option<Flaw> {
        let flaw = |words: String, mut evidence: Vec<Duration>, origin: Option<Origin>, guess| {
            let origin = origin.unwrap_or((Some(at), "reduce receives the wrong values here"));
            evidence.push(at);
            let message = format!("W{worker} called reduce({}) {words}", quoted(key));
            Some(Flaw { message, evidence, origin, guess })
        };
        // A half-written or mixed file garbles the pairs even if the code that encodes and groups them is correct.
        let has_read_torn_file = self.workers[worker].reads.iter().any(Read::is_torn);
        let garbled = (!has_read_torn_file).then_some("the pairs are encoded, read or grouped incorrectly");
        let inputs = &self.scenario.workload.inputs;
        if inputs[0].count_of(key) == 0 {
            return flaw("although map never returned that key".to_owned(), Vec::new(), None, garbled);
        }

        // Each value identifies the map call that emitted it, so the values can be counted per input.
        let mut counts = vec![0; inputs.len()];
        for value in values {
            let Some(source) = self.map_calls.get(value) else {
                let example = self.map_calls.keys().find(|whole| whole.starts_with(value.as_str()));
                let example = example.map_or_else(String::new, |whole| format!(" (it did return {whole:?})"));
                return flaw(
                    format!("with the value {}, which map never returned{example}", quoted(value)),
                    Vec::new(),
                    None,
                    garbled,
                );
            };
            counts[source.input] += 1;
        }

        // Report the first input that contributed too many or too few values.
        let input = (0..inputs.len()).find(|input| counts[*input] != inputs[*input].count_of(key))?;
        let (evidence, origin, guess) = self.trace_values(worker, input, key);
        // The guess blames a skipped file, so keep it only if reduce received no values at all from this input.
        let guess = guess.filter(|_| counts[input] == 0);
        let values = if counts[input] == 1 { "1 value".to_owned() } else { format!("{} values", counts[input]) };
        let input = &inputs[input];
        flaw(
            format!("with {values} from {}, but map produces {} for that input", input.name, input.count_of(key)),
            evidence,
            origin,
            guess,
        )
    }

    /// Traces the values for `key` from `input` to `worker`'s reduce call. Returns the relevant events and, if
    /// known, the origin of the error or a guess at its cause.
    fn trace_values(
        &self,
        worker: usize,
        input: usize,
        key: &str,
    ) -> (Vec<Duration>, Option<Origin>, Option<&'static str>) {
        let reads = &self.workers[worker].reads;
        let suspects = Vec::from_iter(reads.iter().rev().filter(|read| read.input == Some(input)).take(2));
        if !suspects.is_empty() {
            // The report has room for four events, so divide them among the suspect reads.
            let evidence = suspects.iter().flat_map(|read| read.evidence.iter().rev().take(4 / suspects.len()));
            return (evidence.copied().collect(), suspects.iter().find_map(|read| read.damage), None);
        }

        // The worker has read nothing from this input, so look for the file that contains the values.
        let mut evidence = Vec::from_iter(self.maps_of(input).max());
        let has_values = |file: &File| file.input == Some(input) && file.contains_key(key);
        let Some(inode) = self.files.files.iter().rposition(has_values) else {
            evidence.extend(reads.iter().find(|read| read.is_missing).and_then(|read| read.evidence.last()));
            return (
                evidence,
                Some((None, "check that every map task has written its files before a reduce task reads them")),
                None,
            );
        };

        // The values were written, so either the task skipped their file or the file no longer exists.
        let changes = &self.files.files[inode].changes;
        evidence.extend(changes);
        if self.files.names.values().any(|named| *named == inode) {
            // If a read failed, the task may have looked for the right file too early, so do not blame a skipped file.
            let has_failed_read = reads.iter().any(|read| read.is_missing);
            let guess = (!has_failed_read).then_some("the reduce task does not read the file with these values");
            return (evidence, None, guess);
        }
        let failed_read = reads.iter().find(|read| read.is_missing && read.evidence.first() == changes.last());
        evidence.extend(failed_read.and_then(|read| read.evidence.last()));
        let removal = self.files.files[inode].removed_at;
        (evidence, Some((removal, "the file with these values was removed or replaced")), None)
    }
}

#[cfg(test)]
mod tests {
    use labsim::node::Node;

    use super::*;
    use crate::ledger::{Worker, WorkerState};
    use crate::watched_files::{EMPTIED, INCOMPLETE};

    const READ: Read = Read { input: None, damage: None, is_missing: false, was_removed: false, evidence: Vec::new() };

    /// Returns the guessed cause when a worker performs `read` and then passes `values` to reduce. The job's only map
    /// task has written one value to a file.
    fn guess(read: Read, values: &'static [&str]) -> Option<&'static str> {
        let outcome = labsim::simulate(labsim::Config::seed(1), move || {
            let mut ledger = Ledger::after_map(&["a"]);
            let inode = ledger.files.open("map-0-0");
            let bytes = mapreduce_interface::encode(&[("a".to_owned(), "map#0".to_owned())]);
            ledger.files.files[inode] = File { bytes, input: Some(0), ..File::default() };
            ledger.workers.push(Worker { reads: vec![read], ..Worker::new(Node::new("W0"), WorkerState::Running) });
            let values = Vec::from_iter(values.iter().map(|value| (*value).to_owned()));
            ledger.find_flaw(0, "a", &values, Duration::ZERO).unwrap().guess
        });
        outcome.result.unwrap()
    }

    #[test]
    fn the_encoding_is_not_suspected_after_a_read_of_a_half_written_file() {
        let after = |label| guess(Read { damage: Some((None, label)), ..READ }, &["ma"]);
        assert!(after(EMPTIED).is_some());
        assert_eq!(after(INCOMPLETE), None);
    }

    #[test]
    fn a_task_is_suspected_of_skipping_a_file_only_if_it_has_no_value_from_it_and_no_read_failed() {
        assert!(guess(READ, &[]).is_some());
        assert_eq!(guess(READ, &["map#0", "map#0"]), None);
        assert_eq!(guess(Read { is_missing: true, ..READ }, &[]), None);
    }
}
