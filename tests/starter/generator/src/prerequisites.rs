//! Determines the prerequisites of a starter's parts: which other parts must also be assigned, and which crates must be
//! provided already solved.

use std::collections::BTreeSet;

use course_config::{COURSE_FILE, Course, Part};

use crate::Sources;
use crate::markdown_docs::with_and;

/// The prerequisite parts that are missing from a selection of parts.
pub(crate) struct MissingParts {
    /// The names of the missing parts, in course order.
    pub(crate) names: Vec<String>,
    /// An error message that lists the missing parts.
    pub(crate) message: String,
}

impl MissingParts {
    /// Returns the prerequisites of `parts` that are not among them and cannot be provided with their solution.
    pub(crate) fn of(course: &Course, parts: &[&Part]) -> Option<Self> {
        let is_written = |package: &String| parts.iter().any(|part| part.package == *package);
        let mut missing = unselected_prerequisites(course, parts);
        missing.retain(|part| is_written(&part.package) || !course.starter.given_solved.contains(&part.package));
        if missing.is_empty() {
            return None;
        }
        let mut dependents = parts.to_vec();
        dependents.retain(|part| unselected_prerequisites(course, &[part]).iter().any(|need| missing.contains(need)));

        let verb = if dependents.len() == 1 { "needs" } else { "need" };
        let object = if missing.len() == 1 { "that part" } else { "those parts" };
        let mut message = format!("{} {verb} {}; include {object} too", listed(&dependents), listed(&missing));
        let packages = BTreeSet::from_iter(missing.iter().map(|part| part.package.clone()));
        if !packages.iter().any(is_written) {
            let packages = with_and(&Vec::from_iter(packages));
            message += &format!(", or add {packages} to `given_solved` in {COURSE_FILE}");
        }
        Some(Self { names: names(&missing), message })
    }
}

/// Returns the crates that must be provided already solved, because `parts` build on them.
pub(crate) fn solved_crates<'a>(
    sources: &Sources,
    course: &'a Course,
    parts: &[&Part],
) -> Result<BTreeSet<&'a str>, String> {
    if let Some(missing) = MissingParts::of(course, parts) {
        return Err(missing.message);
    }
    for part in parts {
        let needed = unselected_prerequisites(course, &[part]);
        if let Some(needed) = needed.iter().find(|need| !parts.contains(need) && !sources.has_solution(&need.package)) {
            return Err(format!(
                "part {} builds on the crate {}, which you write yourself in this course, so this `lab` does not \
                 include its solution; add that crate's parts too, or omit --parts to get the whole course",
                part.name, needed.package
            ));
        }
    }
    Ok(unselected_prerequisites(course, parts).iter().map(|part| part.package.as_str()).collect())
}

/// Returns the other parts that `parts` need, directly or indirectly, in the order of the course.
fn unselected_prerequisites<'a>(course: &'a Course, parts: &[&Part]) -> Vec<&'a Part> {
    let mut needed = BTreeSet::from_iter(parts.iter().flat_map(|part| &part.needs));
    // A part needs only earlier parts, so one backward pass finds them all.
    for part in course.parts.iter().rev() {
        if needed.contains(&part.name) {
            needed.extend(&part.needs);
        }
    }
    course.parts.iter().filter(|part| needed.contains(&part.name) && !parts.contains(part)).collect()
}

fn names(parts: &[&Part]) -> Vec<String> {
    parts.iter().map(|part| part.name.clone()).collect()
}

/// Formats `parts` as in `part 2a` or `parts 2a and 2b`.
fn listed(parts: &[&Part]) -> String {
    let noun = if parts.len() == 1 { "part" } else { "parts" };
    format!("{noun} {}", with_and(&names(parts)))
}
