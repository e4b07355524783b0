//! Parses the files in each lab's `habits` folder. A file describes a harmless student quirk, a bug that such quirks
//! must not hide, or a bug in the view of an otherwise correct Raft.
//!
//! ```text
//! # late-first-heartbeat: the first heartbeat comes one interval after the election
//! #
//! # Parts:    2a
//! # Harm:     None: an interval is much shorter than an election timeout.
//! # Findings: first-heartbeat-late in ask, maybe heartbeat-late
//! # Together: yes
//! in tests/suites/raft/solutions/handout/state.rs
//! replace  ..
//! with     if HABIT { .. } else { .. }
//! ```
//!
//! `Findings` is either `none` or a list of finding codes. `in` names the function that must contain the reported line,
//! and `maybe` marks a code as optional. A habit's findings are normally warnings. However, `maybe` can also mark a
//! failure that the habit really does cause in rare swarm runs; no other test may report that failure.
//!
//! For a bug, the list may include `harm`, which means that grading must cap the part's score. For a habit, the list
//! may name steps that are allowed to fail because their task forbids the habit.
//!
//! `Together` specifies whether the habit is also graded in combination with the others. Its value is either `yes`, or
//! `no, since` followed by a reason. In the edits, `HABIT` evaluates to true when this habit is enabled.
//!
//! `sample_programs.rs` applies the edits.

use std::path::Path;

use ::tests::check::{Class, CodeDefinition};

use course_config::layout::HABITS;

use super::{Program, programs};
use crate::catalog::{Edit, header_parser, switch};

/// The effect of an edit on its program. The extension of the edit's file determines the effect.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Effect {
    /// A harmless quirk, in a `.habit` file.
    Quirk,
    /// A bug that breaks safety, in a `.mistake` file.
    Bug,
    /// A bug in the view of an otherwise correct Raft, in a `.slip` file. It may cause any finding, but must not count
    /// as harm.
    ViewBug,
}

/// A habit or bug that is added to a sample student program, and can be switched on at run time.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Habit {
    /// The name of this habit or bug, which is its file's name without the extension.
    pub name: String,
    /// The sample student program whose source code this habit or bug edits.
    pub program: Program,
    /// The lab parts, such as `2a`, whose tests are run to grade the program with this habit or bug switched on.
    pub parts: Vec<String>,
    /// The warnings or failures that the tests are expected to report when this habit or bug is switched on. Each is
    /// either required or merely allowed.
    pub findings: Vec<Expectation>,
    /// Whether grading must find harm caused by this bug.
    pub needs_harm: bool,
    /// The handout steps that are allowed to fail, because their task forbids this habit.
    pub failing_steps: Vec<String>,
    /// Whether this habit or bug is also tested in combination with the program's other habits.
    pub is_compatible: bool,
    /// Whether this is a harmless quirk, a safety bug, or a bug in the view.
    pub effect: Effect,
    /// The search-and-replace edits that add this habit or bug to the program's source. Parsing replaces the
    /// placeholder `HABIT` in them with a call that returns whether it is switched on at run time.
    pub edits: Vec<Edit>,
}

/// A warning or failure that the tests must or may report when a habit or bug is switched on.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Expectation {
    /// The code that identifies the kind of the expected warning or failure.
    pub code: CodeDefinition,
    /// The function that must contain the reported source line, or `None` if any will do.
    pub function: Option<String>,
    /// Whether grading must report this warning or failure. Otherwise it is merely allowed.
    pub is_required: bool,
}

impl Habit {
    /// Parses the `text` of a habit or bug file. `name` is the file name without its extension.
    pub fn parse(name: &str, text: &str, effect: Effect) -> Result<Self, String> {
        let is_bug = effect == Effect::Bug;
        let (_, [parts, _, findings, together]) =
            header_parser::parse(text, name, ["Parts:", "Harm:", "Findings:", "Together:"])?;
        let mut edits = Edit::parse(text, 1)?;
        let program = programs().iter().copied().find(|program| Path::new(&edits[0].file).starts_with(program.folder));
        let program = program.ok_or_else(|| format!("{} is not in a solution that supports habits", edits[0].file))?;
        add_switch(&mut edits, name)?;

        let parts: Vec<String> = parts.split_whitespace().map(str::to_owned).collect();
        if parts.is_empty() || parts.iter().any(|part| !program.parts.contains(&part.as_str())) {
            return Err(format!("`Parts:` must list one or more of {}", program.parts.join(" ")));
        }
        let needs_harm = findings.split(", ").any(|finding| finding == "harm");
        let findings = findings.split(", ").filter(|finding| !["none", "harm"].contains(finding));
        let (failing_steps, findings): (Vec<_>, Vec<_>) = findings.partition(|word| word.starts_with("step_"));
        let failing_steps = failing_steps.into_iter().map(str::to_owned).collect();
        let findings = findings.into_iter().map(Expectation::parse).collect::<Result<Vec<_>, _>>()?;
        let class = if is_bug { Class::Safety } else { Class::Warning };
        let is_rare_failure = |finding: &Expectation| !finding.is_required && finding.code.class() == Class::Failure;
        if let Some(other) = findings.iter().find(|finding| finding.code.class() != class && !is_rare_failure(finding))
        {
            return Err(format!("the class of `{}` is not {}", other.code, class.name()));
        }
        if is_bug && !findings.iter().any(|finding| finding.is_required) {
            return Err("a `.mistake` file must list at least one required finding".to_owned());
        }
        let is_compatible = together == "yes";
        if !is_compatible && !together.starts_with("no, since ") {
            return Err("`Together:` must be `yes` or `no, since REASON`".to_owned());
        }
        Ok(Self {
            name: name.to_owned(),
            program,
            parts,
            findings,
            needs_harm,
            failing_steps,
            is_compatible,
            effect,
            edits,
        })
    }
}

impl Expectation {
    fn parse(text: &str) -> Result<Self, String> {
        let optional = text.strip_prefix("maybe ");
        let rest = optional.unwrap_or(text);
        let (code, function) = rest.split_once(" in ").map_or((rest, None), |(code, function)| (code, Some(function)));
        let code = CodeDefinition::find(code).ok_or_else(|| format!("`{code}` is not a known finding code"))?;
        Ok(Self { code, function: function.map(str::to_owned), is_required: optional.is_none() })
    }
}

/// Replaces the placeholder `HABIT` in `edits` with a call that returns whether the switch `name` is on.
pub(super) fn add_switch(edits: &mut [Edit], name: &str) -> Result<(), String> {
    if !edits.iter().any(|edit| edit.with.contains("HABIT")) {
        return Err("no edit checks `HABIT`, so the habit cannot be disabled".to_owned());
    }
    for edit in edits {
        edit.with = edit.with.replace("HABIT", &switch::condition(name));
    }
    Ok(())
}

/// Reads all habits, then all deliberate bugs, and then all view bugs from all labs. They are returned in the order in
/// which their source edits must be applied.
pub fn load(workspace: &Path) -> Result<Vec<Habit>, String> {
    let read = |extension, effect| {
        header_parser::read_all(workspace, HABITS, extension, |name, text| Habit::parse(name, text, effect))
    };
    let mut habits = read("habit", Effect::Quirk)?;
    habits.sort_by(|one, other| one.name.cmp(&other.name)); // Sorts each habit before its variants.
    Ok([habits, read("mistake", Effect::Bug)?, read("slip", Effect::ViewBug)?].concat())
}

#[cfg(test)]
mod tests {
    use ::tests::check::Code;

    use super::*;

    const TEXT: &str = "\
# late: a heartbeat is late
#
# Parts:    2a 2b
# Harm:     None.
# Findings: first-heartbeat-late in ask,
#           maybe heartbeat-late
# Together: yes
in tests/suites/raft/solutions/handout/state.rs
replace  now
with     if HABIT { later } else { now }
";

    #[test]
    fn a_habit_is_read_with_its_switch() {
        let habit = Habit::parse("late", TEXT, Effect::Quirk).unwrap();
        assert_eq!((habit.program, habit.parts.join(" "), habit.is_compatible), (programs()[0], "2a 2b".into(), true));
        let required =
            Expectation { code: Code::FirstHeartbeatLate.into(), function: Some("ask".into()), is_required: true };
        let optional = Expectation { code: Code::HeartbeatLate.into(), function: None, is_required: false };
        assert_eq!(habit.findings, [required, optional]);
        assert_eq!(habit.edits[0].with, r#"if crate::has_habit("late") { later } else { now }"#);
    }

    #[test]
    fn a_wrong_header_is_rejected() {
        for (from, to, error) in [
            ("2a 2b", "2a 3a", "must list one or more of 2a"),
            ("maybe heartbeat-late", "maybe late", "`late` is not a known finding code"),
            ("maybe heartbeat-late", "two-leaders", "the class of `two-leaders` is not warning"),
            ("maybe heartbeat-late", "no-leader", "the class of `no-leader` is not warning"),
            ("Together: yes", "Together: no", "must be `yes` or"),
            ("HABIT", "true", "cannot be disabled"),
            ("tests/suites/raft/solutions/handout", "raft/src", "not in a solution that supports habits"),
        ] {
            let found = Habit::parse("late", &TEXT.replacen(from, to, 1), Effect::Quirk).unwrap_err();
            assert!(found.contains(error), "{to:?}: {found}");
        }
        assert!(Habit::parse("late", TEXT, Effect::Bug).unwrap_err().contains("is not safety"));
    }
}
