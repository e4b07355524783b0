//! Computes the score for a lab part, including the deductions for failures, warnings and safety violations.
//!
//! A test earns points in proportion to the number of seeds that pass. Penalties for warnings and safety violations
//! apply to the part as a whole. If only some of the part's tests were run, the penalties are based on those tests'
//! points. Scores are counted in tenths of a point and are never rounded up, so a full score requires every seed to
//! pass.
//!
//! When a violation causes harm, the usual violation penalty is deducted before the score is capped. Otherwise, a
//! harmful violation could receive a higher score than a harmless one.

use std::collections::BTreeSet;

use grading::suites::{Part, Weights};

use super::part_safety::PartSafety;

/// A score. `tenths` is the amount earned in tenths of a point, and `of` is the maximum in whole points.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(super) struct Points {
    pub(super) tenths: u64,
    pub(super) of: u64,
}

impl Points {
    pub(super) fn and(self, other: Self) -> Self {
        Self { tenths: self.tenths + other.tenths, of: self.of + other.of }
    }
}

impl std::fmt::Display for Points {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.pad(&format!("{}.{}/{}", self.tenths / 10, self.tenths % 10, self.of))
    }
}

/// The score of one part of a lab, and why points were lost. All amounts but `of` are tenths of a point.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct PartPoints {
    /// The part of a lab, such as 2A, that this score is for.
    pub part: Part,
    /// The maximum score, in whole points, of those tests of the lab part that were run.
    pub of: u64,
    /// The score that the lab part has earned, in tenths of a point.
    pub tenths: u64,
    /// The points lost to failed runs, in tenths.
    pub lost_to_failures: u64,
    /// The points lost to warnings, in tenths.
    pub lost_to_warnings: u64,
    /// The points lost to Raft safety violations for which no harm was found, in tenths.
    pub lost_to_violations: u64,
    /// The points lost to safety violations if the part's score is capped, in tenths.
    pub lost_to_safety_cap: u64,
    /// The ids of the rules that caused warnings in the runs of this lab part.
    pub warned_rules: BTreeSet<String>,
    /// True if a run has a safety violation.
    pub has_safety_violation: bool,
    /// True if the score is capped, because a run caused harm or violated a safety rule that is not one of Raft's.
    pub is_limited: bool,
    /// True if the cap has lowered the score. A limited part may already be below the cap.
    pub(super) is_capped: bool,
}

/// Returns the total of the parts that were run. Optional parts count only if no other part was run.
pub(super) fn total(parts: &[PartPoints]) -> Points {
    let counted = parts.iter().filter(|part| !part.stands_apart(parts));
    counted.fold(Points::default(), |total, part| total.and(part.points()))
}

impl PartPoints {
    /// Returns true if this part is excluded from the total, because it is optional and `all` includes a required part.
    pub(super) fn stands_apart(&self, all: &[Self]) -> bool {
        self.part.is_optional() && all.iter().any(|other| !other.part.is_optional())
    }

    /// Computes a lab part's score, with the deductions for warnings and violations, and the cap for harm. `passed` is
    /// the points for the seeds that passed.
    pub(super) fn new(
        part: Part,
        passed: Points,
        warned_rules: BTreeSet<String>,
        safety: &PartSafety,
        weights: Weights,
    ) -> Self {
        let of = passed.of;
        // Compute in integer millionths, so that the score does not depend on floating-point rounding.
        let share = |percent: f64| of * 10 * (percent * 10_000.0).round() as u64;
        let percent = (weights.warning_percent * warned_rules.len() as f64).min(weights.warnings_max_percent);
        let after_warnings = passed.tenths.saturating_sub(share(percent).div_ceil(1_000_000));
        let mut tenths = after_warnings;
        if safety.first_violation.is_some() {
            tenths = tenths.saturating_sub(share(weights.violations_percent).div_ceil(1_000_000));
        }
        let cap = share(weights.safety_cap_percent) / 1_000_000;
        let is_capped = safety.is_limited && tenths > cap;
        if is_capped {
            tenths = cap;
        }
        let lost_to_safety = after_warnings - tenths;
        Self {
            part,
            of,
            tenths,
            lost_to_failures: of * 10 - passed.tenths,
            lost_to_warnings: passed.tenths - after_warnings,
            lost_to_violations: if safety.is_limited { 0 } else { lost_to_safety },
            lost_to_safety_cap: if safety.is_limited { lost_to_safety } else { 0 },
            warned_rules,
            has_safety_violation: safety.is_limited || safety.lacks_continuation || safety.first_violation.is_some(),
            is_limited: safety.is_limited,
            is_capped,
        }
    }

    /// Formats the part's points as the report card does, such as `19.2/20`.
    pub(crate) fn score(&self) -> String {
        self.points().to_string()
    }

    pub(super) fn points(&self) -> Points {
        Points { tenths: self.tenths, of: self.of }
    }
}

#[cfg(test)]
mod tests {
    use grading::suites::PART_2A;

    use super::*;

    fn part(tenths: u64, of: u64, rules: usize, is_unsafe: bool, weights: Weights) -> PartPoints {
        let rules = (0..rules).map(|rule| rule.to_string()).collect();
        let safety = PartSafety { is_limited: is_unsafe, ..PartSafety::default() };
        PartPoints::new(PART_2A, Points { tenths, of }, rules, &safety, weights)
    }

    #[test]
    fn a_violation_deducts_its_share_and_harm_never_deducts_less() {
        let first_violation = Some(crate::run::Run::sample("reelection_2a", 0, None).job);
        let earned = |tenths, is_limited| {
            let safety = PartSafety { first_violation, is_limited, ..PartSafety::default() };
            let points = Points { tenths, of: 20 };
            PartPoints::new(PART_2A, points, BTreeSet::new(), &safety, Weights::default()).tenths
        };
        assert_eq!([200, 110, 20].map(|tenths| earned(tenths, false)), [170, 80, 0]);
        assert_eq!([200, 110, 20].map(|tenths| earned(tenths, true)), [100, 80, 0]);
    }

    #[test]
    fn a_part_is_capped_only_if_the_cap_lowers_its_score() {
        let is_capped = |tenths| part(tenths, 30, 0, true, Weights::default()).is_capped;
        assert_eq!([151, 150, 20].map(is_capped), [true, false, false]);
    }

    #[test]
    fn points_follow_the_harm() {
        // Columns: tenths for passing seeds, maximum points, rules with warnings, whether capped, expected tenths.
        let rows = [
            (300, 30, 0, false, 300),
            (300, 30, 1, false, 294),
            (300, 30, 4, false, 276),
            (300, 30, 9, false, 270),
            (200, 30, 1, false, 194),
            (3, 30, 1, false, 0),
            (299, 30, 0, true, 150),
            (299, 30, 9, true, 150),
            (152, 30, 1, true, 146),
            (10, 1, 1, false, 9),
            (10, 1, 9, false, 9),
            (0, 0, 3, true, 0),
        ];
        for (tenths, of, rules, is_unsafe, earned) in rows {
            let part = part(tenths, of, rules, is_unsafe, Weights::default());
            assert_eq!(part.tenths, earned, "{part:?}");
            assert_eq!(earned + part.lost_to_failures + part.lost_to_warnings + part.lost_to_safety_cap, of * 10);
        }
    }

    #[test]
    fn the_weights_are_the_workspaces() {
        let mut weights = Weights::default();
        (weights.warning_percent, weights.safety_cap_percent) = (0.1, 25.0);
        assert_eq!(part(1000, 100, 3, false, weights).tenths, 997);
        assert_eq!(part(1000, 100, 0, true, weights).tenths, 250);
    }
}
