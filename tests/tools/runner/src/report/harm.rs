//! Formats the result of a harm search. The report shows the first safety violation and the damage that it caused, or
//! describes what the search tried if it found no harm.

use grading::check::{Class, Finding, Harm, RuleId};
use serde_json::{Value, json};

use super::diagnostic::{COLUMNS, Style, wrapped};
use super::run_facts;
use super::run_json::FindingFields;
use super::run_report::{full_report, report_of};
use crate::run::{HarmSearch, Report, first_violation};
use crate::units::{micros, seconds};

/// Formats the result of a harm search. `cause` is the report of a rerun that stops at the first violation. It repeats
/// the harmful run if there is one, and otherwise the first violating run. `longer` is the command for a longer search.
pub(crate) fn harm_report(search: &HarmSearch, cause: Option<&Report>, longer: &str, style: Style) -> String {
    let Some(violation) = &search.violation else { return without_violation(search) };
    // If the first violation is itself harm, the report of the harmful run already shows it.
    let cause = cause.and_then(|report| Some((report, report.run.finding()?))).filter(|(_, it)| Harm::of(it).is_none());
    let text =
        cause.map_or(String::new(), |(report, finding)| report_of(report, finding, false, Vec::new(), style) + "\n");
    let Some((harmful, harm)) = search.harmful.as_ref().zip(search.harm()) else {
        return text + &without_harm(search, violation, longer);
    };
    let (ended, clause) = (seconds(harmful.run.stats.elapsed), harm.clause());
    let first = cause.map(|(_, finding)| finding).or(first_violation(&harmful.run)).unwrap_or(violation);
    let mut summary = if Harm::of(first).is_some() {
        format!("harm: this run's first violation ({}) is itself harmful: {clause}.", rule_of(first))
    } else {
        format!(
            "harm: this run violates {} at {}. Later, at {ended}, {clause}. Most rules are not checked after the \
             first violation, so a second bug may have caused the harm.",
            rule_of(first),
            seconds(first.at)
        )
    };
    if first.rule_id() != violation.rule_id()
        && let Some(job) = search.violating
    {
        let rule = rule_of(violation);
        summary += &format!(
            " The search began with a violation of {rule} in {job}. That violation may or may not come from the same \
             bug."
        );
    }
    let of_harm =
        if cause.is_none() || style.is_verbose { full_report(harmful, style) } else { after_cause(harmful, style) };
    text + &of_harm + "\n" + &paragraph(&summary)
}

/// Formats the report of a harmful run whose first violation was reported just above. The report omits that violation,
/// and also the source line where the harm was detected, because that line is seldom at fault.
fn after_cause(harmful: &Report, style: Style) -> String {
    let mut report = harmful.clone();
    let first = first_violation(&harmful.run);
    report.run.warnings.retain(|later| later.class() == Class::Safety && Some(later) != first);
    let Some(mut finding) = harmful.run.finding().cloned() else { return String::new() };
    finding.place = None;
    report_of(&report, &finding, false, Vec::new(), style)
}

fn without_violation(search: &HarmSearch) -> String {
    let text = paragraph(&format!("no safety rule was violated in {}, so there is no harm to show.", all_runs(search)));
    let Some(run) = &search.other_failure else { return text };
    let failure = paragraph(&format!("A run failed for another reason: {}", run.ending()));
    format!("{text}{failure}  full report: cargo lab run {}\n", run.job)
}

fn without_harm(search: &HarmSearch, violation: &Finding, longer: &str) -> String {
    let mut text = paragraph(&format!(
        "no harm was found in {}, of which {} violated a safety rule. The violation of {} is still a bug; it may \
         cause harm only in rare runs.",
        all_runs(search),
        search.violating_runs,
        rule_of(violation)
    ));
    let tried = Vec::from_iter(search.runs.iter().map(|(test, runs)| format!("{test} ({runs})")));
    let (tried, aimed) = (tried.join(", "), search.aimed_runs);
    text += &paragraph(&format!("  tried: {tried}, and faults targeted at a violation ({aimed})"));
    if let Some(test) = search.unfinished {
        let part = test.part.name.to_uppercase();
        text += &paragraph(&format!("  not tried: faults from {part} and later parts, because {} fails", test.name));
    }
    if let Some((run, count)) = &search.panics {
        let place =
            run.finding().and_then(|panic| panic.place.as_ref()).map_or(String::new(), |at| format!(" at {at}"));
        text += &paragraph(&format!(
            "  panics: {count} of the runs ended in a panic after the violation. A panic does not count as harm if \
             the violation was detected only through your view. However, the panic may have ended the run before harm \
             could occur. The first such run ended{place} with: {}",
            run.ending()
        ));
        text += &format!("  to replay the panic: cargo lab replay {} --harm\n", run.job);
    }
    text + &format!("  to search longer: {longer}\n")
}

/// Formats the result of a search for harm as one line of JSON.
pub(crate) fn harm_line(search: &HarmSearch) -> String {
    let fields = |finding: &Finding| {
        let mut fields = json!(FindingFields::of(finding));
        (fields["rule"], fields["at_us"]) = (json!(finding.rule_id()), json!(micros(finding.at)));
        fields
    };
    let harmful = search.harmful.as_ref();
    let first = harmful.and_then(|report| first_violation(&report.run)).or(search.violation.as_ref());
    let line: Value = json!({
        "violation": first.map(fields),
        "harm": search.harm(),
        "finding": harmful.and_then(|report| report.run.finding()).map(fields),
        "again": harmful.map(|report| run_facts::command(report, false, Style::default())),
        "page": harmful.and_then(|report| report.page.as_ref()),
        "runs": search.runs,
        "aimed_runs": search.aimed_runs,
        "violating_runs": search.violating_runs,
        "panics": search.panics.as_ref().map_or(0, |(_, count)| *count),
        "steps": search.steps,
        "cpu_us": micros(search.cpu),
    });
    format!("{line}\n")
}

fn rule_of(finding: &Finding) -> &'static str {
    finding.rule_id().map_or(finding.definition().name(), RuleId::as_str)
}

fn all_runs(search: &HarmSearch) -> String {
    match search.all_runs() {
        1 => "1 run".to_owned(),
        count => format!("{count} runs"),
    }
}

fn paragraph(text: &str) -> String {
    let indent = if text.starts_with(' ') { 4 } else { 0 };
    wrapped(text, COLUMNS, indent).join("\n") + "\n"
}
