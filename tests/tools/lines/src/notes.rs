//! Describes the values and results that probes report on one line.

use crate::probe::{Kind, Role};
use crate::protocol::{CUT, Hit};

/// The most characters of a value, of an operand of a comparison, of an input, and of a quoted condition.
const VALUE_CHARS_MAX: usize = 110;
const OPERAND_CHARS_MAX: usize = 44;
const INPUT_CHARS_MAX: usize = 32;
const LABEL_CHARS_MAX: usize = 36;
/// The most notes and the most inputs on a line. A closure may be called many times.
const NOTES_MAX: usize = 6;
const INPUTS_MAX: usize = 3;
const VERBOSE_NOTES_MAX: usize = 32;

/// How much of a line's values is shown.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Length {
    /// Values are shortened, and inputs appear only if the line has no other values.
    Brief,
    /// Values are shortened.
    WithInputs,
    Whole,
}

#[derive(Default)]
pub(crate) struct Notes {
    inputs: Vec<String>,
    results: Vec<String>,
    has_values: bool,
    /// True if some of the line has run, so that further inputs would not be from before it.
    has_begun: bool,
    /// The position of the first result that is known only later.
    deferred: Option<usize>,
}

impl Notes {
    /// Adds what `hit` reports for a probe of this `kind`.
    pub(crate) fn add(&mut self, kind: &Kind, hit: &Hit, length: Length) {
        let value = |position: usize| hit.values.get(position).and_then(Option::as_deref);
        let cut = |text: &str, chars| if length == Length::Whole { text.to_owned() } else { shortened(text, chars) };
        let answer = if hit.holds == Some(true) { "yes" } else { "no" };
        match kind {
            Kind::Function { .. } | Kind::Iteration { .. } => {}
            Kind::Closure { .. } => self.has_begun = true,
            Kind::Values { role: Role::Inputs, .. } if self.has_begun || !self.results.is_empty() => {}
            Kind::Step { remark, .. } => self.results.extend(remark.clone()),
            Kind::Outcome { remark } => self.results.push((*remark).to_owned()),
            Kind::Condition { label: None } => self.results.push(answer.to_owned()),
            Kind::Comparison { operator, .. } if value(0).or(value(1)).is_some() => {
                let [left, right] = [0, 1].map(|position| cut(value(position).unwrap_or("_"), OPERAND_CHARS_MAX));
                self.results.push(format!("{left} {operator} {right}: {answer}"));
                self.has_values = true;
            }
            Kind::Condition { label: Some(label) } | Kind::Comparison { label, .. } => {
                self.results.push(format!("{}: {answer}", cut(label, LABEL_CHARS_MAX)));
            }
            Kind::Values { role, labels } => {
                let shown = labels.iter().enumerate().filter_map(|(position, label)| Some((label, value(position)?)));
                for (label, text) in shown {
                    let is_long = text.chars().count() > INPUT_CHARS_MAX;
                    self.add_value(*role, &cut(label, LABEL_CHARS_MAX), cut(text, VALUE_CHARS_MAX), is_long, length);
                }
                self.has_begun |= *role == Role::Inputs;
            }
        }
    }

    pub(crate) fn add_remark(&mut self, remark: String) {
        self.results.push(remark);
    }

    /// Says that the next values are known only after the lines below this one have run.
    pub(crate) fn defer(&mut self) {
        self.deferred = Some(self.results.len());
    }

    fn add_value(&mut self, role: Role, label: &str, text: String, is_long: bool, length: Length) {
        match role {
            Role::Inputs if length == Length::Brief && (is_long || self.inputs.len() == INPUTS_MAX) => {}
            Role::Inputs | Role::Parameters => {
                let input = format!("{label} = {text}");
                self.inputs.extend((!self.inputs.contains(&input)).then_some(input));
            }
            Role::Locals | Role::State => self.results.push(format!("{label} = {text}")),
            Role::Result => {
                self.results.pop_if(|last| last == "returns");
                self.results.push(format!("returns {text}"));
            }
        }
        self.has_values |= !matches!(role, Role::Inputs | Role::Parameters);
    }

    /// Returns the notes as one line, which is empty if there are none.
    pub(crate) fn text(&self, length: Length) -> String {
        let most = if length == Length::Whole { VERBOSE_NOTES_MAX } else { NOTES_MAX };
        let mut results = self.results.clone();
        if let Some(result) = self.deferred.and_then(|position| results.get_mut(position)) {
            result.insert_str(0, "in the end, ");
        }
        if results.len() > most {
            // The last note is the line's result.
            results.splice(most - 2..results.len() - 1, [CUT.to_owned()]);
        }
        let shows_inputs = length != Length::Brief || !self.has_values;
        // A condition that is only a flag already shows its value.
        let is_tested = |input: &&String| {
            input.split_once(" = ").is_some_and(|(label, _)| {
                results.iter().any(|result| result.strip_prefix(label).is_some_and(|rest| rest.starts_with(": ")))
            })
        };
        let inputs = self.inputs.iter().filter(|input| shows_inputs && !is_tested(input)).take(most).cloned();
        let inputs = Vec::from_iter(inputs).join(", ");
        let parts = [if inputs.is_empty() { inputs } else { format!("given {inputs}") }, results.join("; ")];
        Vec::from_iter(parts.into_iter().filter(|part| !part.is_empty())).join(" -> ")
    }
}

fn shortened(text: &str, chars: usize) -> String {
    if text.chars().count() <= chars {
        return text.to_owned();
    }
    text.chars().take(chars - CUT.len()).chain(CUT.chars()).collect()
}
