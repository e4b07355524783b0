//! Checks a job's output files and, if they are wrong, finds the events that explain why.
//!
//! Every call to reduce returns a unique string, and every call to map emits a unique value. Each output line can
//! therefore be traced back to one reduce call, and from there to the map calls that supplied its values.

use std::collections::BTreeMap;

use labsim::time::Duration;
use mapreduce_interface::{decode, output_name, partition};
use testbed::{CodeDefinition, Finding, WrongFact};

use crate::codes::{KEY_LOST, MIXED_ATTEMPTS, OUTPUT_DAMAGED, WRONG_OUTPUT, WRONG_VALUES, WRONG_VALUES_UNUSED};

use crate::ledger::{Flaw, Ledger, ReduceCall, Worker};

/// The maximum number of characters that a message quotes from a string produced by the student's code.
const QUOTED_CHARS_MAX: usize = 40;

/// One way in which the outputs differ from those of a sequential run.
pub(crate) struct Defect {
    /// The finding code, or `None` if the defect is a missing line that may still be written later.
    code: Option<CodeDefinition>,
    pub(crate) message: String,
    pub(crate) evidence: Vec<Duration>,
    /// The reduce call with wrong values that caused the defect, if there is one.
    flaw: Option<Box<Flaw>>,
}

impl Ledger {
    /// Checks the outputs when the student's code claims, at time `at`, that the job is done. `claim` describes that
    /// event, and `too_early` is the code to report if a key has not been written yet.
    pub(crate) fn check_claim(&mut self, claim: &str, at: Duration, too_early: CodeDefinition) -> Option<Finding> {
        self.finished_at.get_or_insert(at);
        let Defect { code, message, evidence, flaw } = self.find_defect()?;
        let finding = match code {
            Some(code) => code.finding(message),
            None => self.with_unfinished_file(too_early.finding(format!("{claim}, but {message}"))),
        };
        // If reduce received wrong values, the report should end at that call rather than at the claim.
        let end = (code != Some(WRONG_VALUES)).then_some(at);
        Some(with_origin(finding, flaw.as_deref()).evidence(self.with_incidents(evidence.into_iter().chain(end))))
    }

    /// If the result for a missing key was written to some other file, points `finding` at the last change
    /// to that file.
    fn with_unfinished_file(&self, finding: Finding) -> Finding {
        let name = self.check_lines().ok().and_then(|missing| self.file_with_result_of(missing.first()?));
        match name.and_then(|name| self.files.history(name).pop()) {
            Some(changed_at) => finding.wrong(WrongFact::File(changed_at)),
            None => finding,
        }
    }

    /// Rechecks the outputs after the file operation at time `at`, if the job has already been declared done.
    pub(crate) fn check_change(&self, operation: &str, at: Duration) -> Option<Finding> {
        let finished_at = self.finished_at?;
        let Defect { code, message, mut evidence, flaw } = self.find_defect()?;
        let message = match code {
            Some(_) => message,
            None => {
                evidence.clear();
                self.describe_missing(&self.check_lines().ok()?)
            }
        };
        let evidence = self.with_incidents(evidence.into_iter().chain([finished_at, at]));
        let finding = OUTPUT_DAMAGED.finding(format!("{operation} after the job had finished: {message}"));
        Some(with_origin(finding.evidence(evidence), flaw.as_deref()))
    }

    /// Returns a warning for the first reduce call that received wrong values while its result was still needed.
    /// Redundant calls are exempt: a late worker may find that its files have been deleted, which is harmless if its
    /// result is discarded.
    pub(crate) fn check_unused_calls(&self) -> Option<Finding> {
        let calls = || self.reduce_calls.values();
        let is_late = |call: &ReduceCall| {
            calls().any(|other| other.key == call.key && other.at < call.at && other.flaw.is_none())
        };
        let call = calls().filter(|call| call.flaw.is_some() && !is_late(call)).min_by_key(|call| call.at)?;
        let flaw = call.flaw.as_ref()?;
        let finding = WRONG_VALUES_UNUSED.finding(format!("{}; the result is not in the final output", flaw.message));
        Some(with_origin(finding.evidence(flaw.evidence.clone()), Some(flaw)))
    }

    pub(crate) fn find_defect(&self) -> Option<Defect> {
        match self.check_lines() {
            Ok(missing) if missing.is_empty() => None,
            Ok(missing) => Some(self.explain_missing(&missing)),
            Err(defect) => Some(defect),
        }
    }

    /// Checks every line of every output file. Returns the keys that are missing from the output.
    fn check_lines(&self) -> Result<Vec<&'static str>, Defect> {
        let mut file_by_key: BTreeMap<String, String> = BTreeMap::new();
        for name in (0..self.scenario.workload.reduces).map(output_name) {
            let Some(file) = self.files.get(&name) else { continue };
            let wrong =
                |message| Defect { code: Some(WRONG_OUTPUT), message, evidence: file.changes.clone(), flaw: None };
            let pairs = decode(&file.bytes)
                .map_err(|error| wrong(format!("the output file {name} cannot be decoded: {error}")))?;

            // Each line must hold a result that reduce returned for its key, and no key may appear twice.
            let mut attempts = BTreeMap::new();
            for (key, value) in pairs {
                let Some(call) = self.reduce_calls.get(&value).filter(|call| call.key == key) else {
                    let pair = format!("the value {} for the key {}", quoted(&value), quoted(&key));
                    let message = format!("{name} contains {pair}, but reduce never returned that value for that key");
                    return Err(wrong(message));
                };
                let previous_file = file_by_key.insert(key, name.clone());
                if let Some(first) = previous_file {
                    let places =
                        if first == name { format!("twice in {name}") } else { format!("in both {first} and {name}") };
                    let mut defect = wrong(format!("the key {:?} appears {places}", call.key));
                    defect.evidence.extend(self.files.history(&first));
                    return Err(defect);
                }
                self.check_sources(&name, call, &mut attempts)?;
            }
        }
        Ok(self.scenario.workload.keys().into_iter().filter(|key| !file_by_key.contains_key(*key)).collect())
    }

    /// Checks the values passed to `call`, which produced a line of `output`. `attempts` records, for each input, which
    /// map call supplied the values for the earlier lines.
    fn check_sources(
        &self,
        output: &str,
        call: &ReduceCall,
        attempts: &mut BTreeMap<usize, Duration>,
    ) -> Result<(), Defect> {
        if let Some(flaw @ Flaw { message, evidence, .. }) = &call.flaw {
            let message = format!("{message}; the result is in {output}");
            return Err(Defect {
                code: Some(WRONG_VALUES),
                message,
                evidence: evidence.clone(),
                flaw: Some(Box::new(flaw.clone())),
            });
        }

        // Map may be nondeterministic, so an output file must not mix values from two attempts at the same input.
        for &(input, attempt) in &call.sources {
            let first = *attempts.entry(input).or_insert(attempt);
            if first != attempt {
                let input = &self.scenario.workload.inputs[input].name;
                let message = format!("{output} mixes values from two calls to map({input:?})");
                return Err(Defect {
                    code: Some(MIXED_ATTEMPTS),
                    message,
                    evidence: vec![first, attempt, call.at],
                    flaw: None,
                });
            }
        }
        Ok(())
    }

    /// Describes how many keys are missing from the output, so that the reader does not suspect a bug that affects only
    /// the example key. `missing` must not be empty.
    fn describe_missing(&self, missing: &[&str]) -> String {
        let (example, total) = (missing[0], self.scenario.workload.keys().len());
        match missing.len() {
            1 => format!("the key {example:?} is missing from the output"),
            count if count == total => format!("all {total} keys are missing from the output"),
            count => format!("{count} of {total} keys are missing from the output, such as {example:?}"),
        }
    }

    /// Explains an incomplete output by finding the last stage of the job that processed the first `missing` key.
    fn explain_missing(&self, missing: &[&str]) -> Defect {
        let key = missing[0];
        let workload = &self.scenario.workload;
        let mut evidence = self.files.history(&output_name(partition(key, workload.reduces)));
        let mut code = None;
        let progress = if let Some(call) = self.last_reduce_of(key) {
            evidence.push(call.at);
            match self.file_with_result_of(key) {
                Some(name) => {
                    evidence.extend(self.files.history(name).last());
                    let last = output_name(workload.reduces - 1);
                    let outputs = if workload.reduces == 1 { last } else { format!("out-0 to {last}") };
                    format!("the result for {key:?} is in {name} instead of {outputs}")
                }
                None => format!("W{} called reduce({key:?}), but no output file contains the result", call.worker),
            }
        } else if let Some(input) = (0..workload.inputs.len())
            .find(|input| !workload.inputs[*input].keys.is_empty() && !self.mapped.contains(input))
        {
            format!("no call to map({:?}) has returned", workload.inputs[input].name)
        } else {
            // If all reduce tasks appear to have run, the key was lost between map and reduce.
            let has_all_outputs = (0..workload.reduces).all(|reduce| self.files.get(&output_name(reduce)).is_some());
            code = (has_all_outputs && !self.workers.iter().any(Worker::is_in_function)).then_some(KEY_LOST);
            if self.reduce_calls.is_empty() {
                "reduce was never called".to_owned()
            } else {
                format!("map returned {key:?}, but reduce was never called for it")
            }
        };
        Defect { code, message: format!("{}; {progress}", self.describe_missing(missing)), evidence, flaw: None }
    }

    fn file_with_result_of(&self, key: &str) -> Option<&str> {
        let has_result = |bytes: &[u8]| {
            let pairs = decode(bytes).unwrap_or_default();
            pairs.iter().any(|(own, value)| own == key && self.reduce_calls.contains_key(value))
        };
        let (name, _) = self.files.names.iter().find(|(_, inode)| has_result(&self.files.files[**inode].bytes))?;
        Some(name)
    }
}

fn with_origin(mut finding: Finding, flaw: Option<&Flaw>) -> Finding {
    let Some(&Flaw { origin: (at, label), guess, .. }) = flaw else { return finding };
    finding.guess = guess.map(str::to_owned);
    finding.origin(at, label)
}

/// Quotes a string from the student's code. A long string is cut in the middle, because the error is often at its end.
pub(crate) fn quoted(text: &str) -> String {
    let head = text.char_indices().nth(QUOTED_CHARS_MAX / 2);
    let tail = text.char_indices().nth_back(QUOTED_CHARS_MAX / 2 - 1);
    match head.zip(tail) {
        Some(((head_end, _), (tail_start, _))) if head_end < tail_start => {
            format!("{:?}..{:?}", &text[..head_end], &text[tail_start..])
        }
        _ => format!("{text:?}"),
    }
}

#[cfg(test)]
mod tests {
    use mapreduce_interface::encode;

    use super::*;

    /// Returns the ledger of a job with three keys. For each pair in `output`, reduce has returned the key in capitals.
    fn with_output(output: &[(&str, &str)]) -> Ledger {
        let mut ledger = Ledger::after_map(&["a", "b", "c"]);
        for &(key, _) in output {
            let call =
                ReduceCall { worker: 0, key: key.to_owned(), at: Duration::ZERO, sources: [].into(), flaw: None };
            ledger.reduce_calls.insert(key.to_uppercase(), call);
        }
        let pairs = Vec::from_iter(output.iter().map(|&(key, value)| (key.to_owned(), value.to_owned())));
        let inode = ledger.files.open("out-0");
        ledger.files.files[inode].bytes = encode(&pairs);
        ledger
    }

    fn defect(output: &[(&str, &str)]) -> String {
        with_output(output).find_defect().unwrap().message
    }

    #[test]
    fn an_incomplete_output_is_reported_with_the_number_of_missing_keys() {
        assert_eq!(defect(&[]), "all 3 keys are missing from the output; reduce was never called");

        assert!(defect(&[("a", "A")]).starts_with(r#"2 of 3 keys are missing from the output, such as "b"; map"#));
        assert!(defect(&[("a", "A"), ("b", "B")]).starts_with(r#"the key "c" is missing from the output; map"#));
    }

    #[test]
    fn an_output_that_is_removed_after_the_job_has_lost_all_of_its_keys() {
        let outcome = labsim::simulate(labsim::Config::seed(1), || {
            let mut ledger = with_output(&[("a", "A"), ("b", "B"), ("c", "C")]);
            ledger.finished_at = Some(Duration::ZERO);
            ledger.files.unlink("out-0", Duration::ZERO);
            ledger.check_change("W0 modified out-0", Duration::ZERO).unwrap().sentence()
        });
        let sentence = outcome.result.unwrap();
        assert!(sentence.ends_with("had finished: all 3 keys are missing from the output"), "{sentence}");
    }

    #[test]
    fn the_result_of_another_key_is_not_called_a_value_that_reduce_never_returned() {
        let message = defect(&[("a", "B"), ("b", "A")]);
        assert!(message.ends_with("but reduce never returned that value for that key"), "{message}");
    }
}
