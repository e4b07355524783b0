//! Describes a test or a handout step for `lab explain`.

use std::collections::BTreeSet;

use grading::suites::{self, LabTest, Service, Setup};

use super::diagnostic::{COLUMNS, wrapped};
use super::handout_step;
use super::test_source::TestSource;
use crate::run::sources;

/// The width of a fact's label, such as `setup: `, including its indentation.
const LABEL_WIDTH: usize = 13;

/// The number of seeds that are tried to learn which cluster sizes a test can draw.
const SEEDS_SAMPLED: u64 = 200;

/// Formats a test's title, setup, points, seeds, source line and doc comment. A step has its task and hints instead of
/// points and a doc comment.
pub(crate) fn test_description(test: &LabTest) -> String {
    let source = sources::root().and_then(|root| TestSource::find(&root, test.name));
    let step = test.handout_step();

    let mut facts = vec![("setup", setup(&test.setup))];
    facts.push(("scenarios", scenarios(test)));
    if step.is_none() {
        facts.push(("grading", grading(test)));
    }
    facts.extend(source.as_ref().map(|source| ("source", source.place.clone())));

    let mut heading = [test.name, test.title].join(": ").trim_end_matches(": ").to_owned();
    let mut paragraphs = Vec::new();
    if let Some(step) = step {
        heading += &format!(" ({})", handout_step::task(step));
        paragraphs.push(step.situation.to_owned());
        paragraphs.extend((1..).zip(step.hints).map(|(number, hint)| format!("Hint {number}: {hint}")));
    } else if let Some(source) = source {
        facts.extend(source.closure.map(|closure| ("body", Vec::from_iter(closure.split_whitespace()).join(" "))));
        paragraphs = source.doc;
    }

    let facts = facts.iter().filter(|(_, text)| !text.is_empty()).map(|(label, text)| fact(label, text));
    let paragraphs = paragraphs.iter().filter(|text| !text.is_empty()).map(|text| paragraph(text));
    Vec::from_iter([paragraph(&heading), facts.collect()].into_iter().chain(paragraphs)).join("\n")
}

fn paragraph(text: &str) -> String {
    wrapped(text, COLUMNS, 0).join("\n") + "\n"
}

/// Formats a labeled line. A path is never wrapped, so that an editor can open it.
fn fact(label: &str, text: &str) -> String {
    let lines = if text.contains(' ') { wrapped(text, COLUMNS - LABEL_WIDTH, 0) } else { vec![text.to_owned()] };
    let indent = format!("\n{:LABEL_WIDTH$}", "");
    format!("{:>LABEL_WIDTH$}{}\n", format!("{label}: "), lines.join(&indent))
}

/// Describes the servers, the service and the network that a test starts with.
fn setup(setup: &Setup) -> String {
    let sizes = BTreeSet::from_iter((0..SEEDS_SAMPLED).map(|seed| setup.under(seed).servers));
    let sizes = Vec::from_iter(sizes.iter().map(usize::to_string));
    let servers = match &sizes[..] {
        [only] if only == "0" => "the test itself starts any servers that it needs".to_owned(),
        [only] if only == "1" => "1 server".to_owned(),
        [smaller @ .., largest] if !smaller.is_empty() => format!("{} or {largest} servers", smaller.join(", ")),
        _ => format!("{} servers", sizes.concat()),
    };
    let service = match setup.under(0).service {
        Service::KeyValue { .. } if setup.drawn.is_some() => " with the key-value service".to_owned(),
        Service::KeyValue { max_raft_state: None } => " with the key-value service".to_owned(),
        Service::KeyValue { max_raft_state: Some(bytes) } => {
            format!(" with the key-value service, which must take a snapshot when the log reaches {bytes} bytes")
        }
        Service::Recorder { snapshot_every: Some(entries) } if setup.drawn.is_none() => {
            format!(" whose service takes a snapshot every {entries} entries")
        }
        Service::Recorder { .. } => String::new(),
    };
    let network = match setup {
        Setup { drawn: Some(_), .. } => "the seed determines the network's faults",
        Setup { reliable: true, .. } => "the network is reliable, apart from any faults that the test injects",
        Setup { reliable: false, .. } => {
            "the network starts out unreliable, so it delays messages and loses one in ten"
        }
    };
    format!("{servers}{service}; {network}")
}

/// Lists the names of an adversary test's scenarios, each once.
fn scenarios(test: &LabTest) -> String {
    let mut names = test.scenarios();
    names.dedup();
    names.join(", ")
}

fn grading(test: &LabTest) -> String {
    let count = |number: u64, noun: &str| format!("{number} {noun}{}", if number == 1 { "" } else { "s" });
    if suites::find(test.name).is_none() {
        return "not one of the course's graded tests".to_owned();
    }
    let part = test.part.name.to_uppercase();
    format!("{} in part {part}, with {}", count(test.points.into(), "point"), count(test.seeds(), "seed"))
}
