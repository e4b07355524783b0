//! Describes the values and results that probes report on one line.

use probed::debug_text::{CUT, Group, contrasted, counted_bytes, cut, difference, rewritten, shortened};
use probed::protocol::{Former, Hit, Part, Value};

use crate::probe::{Kind, Named, Outcome, Role, Showing};

/// The most characters of a value, of an operand of a comparison, of an input, and of a quoted condition.
const VALUE_CHARS_MAX: usize = 80;
const OPERAND_CHARS_MAX: usize = 40;
const INPUT_CHARS_MAX: usize = 24;
const LABEL_CHARS_MAX: usize = 36;
/// The most notes and the most inputs on a line. A closure may be called many times.
const NOTES_MAX: usize = 5;
const INPUTS_MAX: usize = 3;
const VERBOSE_NOTES_MAX: usize = 32;

/// How much of a line's values is shown.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Length {
    /// Values are shortened, and most inputs appear only if the line has no other values.
    Brief,
    /// Values are shortened.
    WithInputs,
    Whole,
}

#[derive(Clone, Default)]
pub(crate) struct Notes {
    inputs: Vec<(String, Showing)>,
    /// The call whose lines follow, with its arguments.
    callee: Option<String>,
    results: Vec<String>,
    has_values: bool,
    /// True if the line tests a condition or changes a value.
    has_decision: bool,
    /// True if some of the line has run, so that further inputs would not be from before it.
    has_begun: bool,
    /// The position of the first result that is known only later.
    deferred: Option<usize>,
}

impl Length {
    fn limit(self, chars: usize) -> usize {
        if self == Self::Whole { usize::MAX / 2 } else { chars }
    }

    /// Formats a value in at most `chars` characters, unless it is shown whole.
    pub(crate) fn value(self, text: &str, chars: usize) -> String {
        shortened(&self.plain(text), self.limit(chars))
    }

    /// Formats two values that are compared. `shorten` gets their texts, and the most characters of each.
    fn pair(self, texts: [&str; 2], shorten: fn([&str; 2], usize) -> [String; 2]) -> [String; 2] {
        let [left, right] = texts.map(|text| self.plain(text));
        shorten(
            if left == right && texts[0] != texts[1] { texts } else { [&left, &right] },
            self.limit(OPERAND_CHARS_MAX),
        )
    }

    /// Writes the labs' own types as a report does.
    pub(crate) fn plain(self, text: &str) -> String {
        rewritten(text, &|part| {
            let Some(group) = Group::of(part) else {
                return counted_bytes(part).filter(|_| self != Self::Whole && part.contains("\\x"));
            };
            match (group.name, group.items.len()) {
                ("ServerId", 1) => Some(format!("S{}", group.field("0")?)),
                ("EntryId", 2) => Some(format!("entry {} of term {}", group.field("index")?, group.field("term")?)),
                _ => None,
            }
        })
    }
}

impl Notes {
    /// Adds what `hit` reports for a probe of this `kind`. Of a struct literal, it adds only the fields on `line`.
    pub(crate) fn add(&mut self, kind: &Kind, hit: &Hit, line: Option<usize>, length: Length) {
        let answer = if hit.holds == Some(true) { "yes" } else { "no" };
        let operand = |position: usize| hit.values.get(position).and_then(|value| value.text.as_deref());
        self.has_decision |= hit.holds.is_some() || hit.values.iter().any(|it| matches!(it.former, Former::Other(_)));
        match kind {
            Kind::Function { .. } | Kind::Iteration { .. } => {}
            Kind::Closure { .. } => self.has_begun = true,
            Kind::Step { remark, .. } => self.results.extend(remark.clone()),
            Kind::Outcome(outcome) => self.results.push(outcome.words().to_owned()),
            Kind::Condition { label: None } => self.results.push(answer.to_owned()),
            Kind::Comparison { operator, .. } if operand(0).or(operand(1)).is_some() => {
                let [left, right] = length.pair([0, 1].map(|it| operand(it).unwrap_or("_")), contrasted);
                let looks_equal = left == right && hit.holds != Some(["==", "<=", ">="].contains(&&**operator));
                let remark = if looks_equal { " (they differ in what is not printed)" } else { "" };
                self.results.push(format!("{left} {operator} {right}: {answer}{remark}"));
                self.has_values = true;
            }
            Kind::Condition { label: Some(label) } | Kind::Comparison { label, .. } => {
                self.results.push(format!("{}: {answer}", cut(label, length.limit(LABEL_CHARS_MAX))));
            }
            Kind::Values { role: Role::Inputs | Role::Parameters, .. } if self.has_begun => {}
            Kind::Values { role, values } => {
                let is_shown = |(named, _): &(&Named, &Value)| {
                    let is_here = !matches!(role, Role::Literal) || named.line == line && line.is_some();
                    named.showing != Showing::Never && named.place.part == Part::Whole && is_here
                };
                for (named, value) in values.iter().zip(&hit.values).filter(is_shown) {
                    self.add_value(*role, named, value, length);
                }
                self.has_begun |= !matches!(role, Role::Inputs | Role::Parameters | Role::Index);
            }
        }
    }

    pub(crate) fn add_remark(&mut self, remark: String) {
        self.results.push(remark);
    }

    /// Names the call whose lines follow. Returns false if the line already has one.
    pub(crate) fn add_callee(&mut self, call: String) -> bool {
        let is_first = self.callee.is_none();
        self.callee.get_or_insert(call);
        is_first
    }

    /// Says that the next values are known only after the lines below this one have run. A pattern that is taken
    /// binds its values before its block runs.
    pub(crate) fn defer(&mut self) {
        if self.results.last().is_none_or(|last| last != Outcome::Taken.words()) {
            self.deferred = Some(self.results.len());
        }
    }

    fn add_value(&mut self, role: Role, named: &Named, value: &Value, length: Length) -> Option<()> {
        let text = value.text.as_deref()?;
        let label = match role {
            Role::State | Role::Changed(_) => last_field(&named.label),
            _ => &named.label,
        };
        let label = cut(label, length.limit(LABEL_CHARS_MAX));
        let shown = length.value(text, VALUE_CHARS_MAX);
        match role {
            Role::Index => self.inputs.push((format!("index {shown}"), Showing::Always)),
            Role::Inputs | Role::Parameters => {
                let input = (format!("{label} = {shown}"), named.showing);
                let is_long = length == Length::Brief && shown.chars().count() > INPUT_CHARS_MAX;
                self.inputs.extend(Some(input).filter(|input| !is_long && !self.inputs.contains(input)));
            }
            Role::Result => {
                self.results.pop_if(|last| last == "returns");
                let is_repeated = self.results.last().is_some_and(|last| last.ends_with(&format!(" = {shown}")));
                self.results.push(if is_repeated { "returns it".to_owned() } else { format!("returns {shown}") });
            }
            _ => self.results.push(match &value.former {
                Former::Same if named.place.fields.is_empty() && role != Role::State => return None,
                Former::Same => format!("{label} stays {}", length.value(text, OPERAND_CHARS_MAX)),
                Former::Other(_) => format!("{label}: {}", change_of(value, length)?),
                Former::Unknown => format!("{label} = {shown}"),
            }),
        }
        self.has_values |= !matches!(role, Role::Inputs | Role::Parameters | Role::Index);
        Some(())
    }

    /// Returns the notes without the inputs and the callee, which are not worth a line of their own.
    pub(crate) fn results(&self) -> Self {
        Self { inputs: Vec::new(), callee: None, ..self.clone() }
    }

    /// Returns true if the results are worth a line of their own. A long value that the line only computes is not.
    pub(crate) fn are_worth_a_line(&self) -> bool {
        self.has_decision || self.results.iter().all(|result| result.chars().count() <= INPUT_CHARS_MAX)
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
        let is_brief = length == Length::Brief;
        let shows_all = !is_brief || !self.has_values && self.callee.is_none();
        let inputs = self.inputs.iter().filter(|(_, showing)| shows_all || *showing == Showing::Always);
        let inputs = Vec::from_iter(inputs.take(if is_brief { INPUTS_MAX } else { most }).map(|(input, _)| &**input));
        let given = (!inputs.is_empty()).then(|| format!("given {}", inputs.join(", ")));
        let results = (!results.is_empty()).then(|| results.join("; "));
        Vec::from_iter([given, self.callee.clone(), results].into_iter().flatten()).join("; ")
    }
}

/// Formats the value that a write leaves, after the one that it replaces if that is known.
pub(crate) fn change_of(value: &Value, length: Length) -> Option<String> {
    let text = value.text.as_deref()?;
    let Former::Other([before, after]) = &value.former else { return Some(length.value(text, VALUE_CHARS_MAX)) };
    Some(length.pair([before, after], difference).join(" -> "))
}

/// Formats a call of the function `name`, whose parameters `hit` reports.
pub(crate) fn call_of(name: &str, parameters: &[Named], hit: &Hit, length: Length) -> String {
    let arguments = parameters.iter().zip(&hit.values).map(|(named, value)| {
        let text = value.text.as_deref().map(|text| length.value(text, VALUE_CHARS_MAX));
        match text.filter(|text| length == Length::Whole || text.chars().count() <= INPUT_CHARS_MAX) {
            Some(text) => format!("{} = {text}", named.label),
            None => named.label.clone(),
        }
    });
    format!("{name}({})", Vec::from_iter(arguments).join(", "))
}

/// Returns the end of a target such as `state.next[peer.0]`, from its last named field on.
fn last_field(place: &str) -> &str {
    let mut depth = 0;
    for (position, letter) in place.char_indices().rev() {
        depth += i32::from(")]".contains(letter)) - i32::from("([".contains(letter));
        let rest = &place[position + letter.len_utf8()..];
        let is_field = rest.starts_with(char::is_alphabetic) && !rest.split('[').next().unwrap_or(rest).contains('(');
        if letter == '.' && depth == 0 && is_field {
            return rest;
        }
    }
    place
}
