//! Tests that the solution's comments cite every rule in the Raft paper, and that every cited rule exists.

use std::fs;

use tests::check::Rule;

use super::root;

/// The ids of the Figure 13 rules about sending a snapshot in chunks, which no lab asks for.
const CHUNK_RULES: [&str; 3] = ["InstallSnapshot.2", "InstallSnapshot.3", "InstallSnapshot.4"];

/// Returns the ids of the rules in Figures 2 and 13, including two implicit ones, and of the membership rules.
fn rules() -> impl Iterator<Item = &'static str> {
    let is_numbered = |id: &str| id.contains('.') && !id.starts_with("Figure3.");
    Rule::ALL
        .iter()
        .map(|rule| rule.id())
        .filter(move |id| is_numbered(id) || ["Persistent", "StaleReply"].contains(id))
}

/// Returns the file, line number and text of each source line in these folders, without unit tests.
fn lines(folders: &[&str]) -> Vec<(String, usize, String)> {
    let mut lines = Vec::new();
    for entry in folders.iter().flat_map(|folder| fs::read_dir(root().join(folder)).expect("it has sources")) {
        let path = entry.expect("it can be read").path();
        let name = path.strip_prefix(root()).expect("it is in the project").to_string_lossy().into_owned();
        if path.is_dir() || name.ends_with("tests.rs") {
            continue;
        }
        let text = fs::read_to_string(&path).expect("it is text");
        let code = text.split("#[cfg(test)]\nmod tests").next().unwrap_or_default();
        lines.extend(code.lines().zip(1..).map(|(line, number)| (name.clone(), number, line.trim().to_owned())));
    }
    lines
}

/// Returns the words in `line` that look like the id of a rule from the paper's figures, such as `Leaders.4`.
fn cited(line: &str) -> Vec<&str> {
    let is_part = |c: char| c.is_ascii_alphanumeric() || c == '.';
    let ids = line.split(|c| !is_part(c)).map(|word| word.trim_end_matches('.'));
    let families: Vec<&str> = rules().filter_map(|rule| rule.split_once('.')).map(|(family, _)| family).collect();
    ids.filter(|word| word.split_once('.').is_some_and(|(family, _)| families.contains(&family))).collect()
}

/// Returns the ids of the Raft rules that no comment in the code of `folder` cites.
fn uncited(folder: &str) -> Vec<&'static str> {
    let lines = lines(&[folder]);
    assert!(lines.len() > 500, "{folder} was not found");
    let comments: Vec<_> = lines.iter().filter(|(.., line)| line.contains("//")).collect();
    let is_uncited = |&rule: &&str| {
        let is_cited = |line: &str| match rule.contains('.') {
            true => cited(line).contains(&rule),
            false => line.contains(&format!("({rule})")) || line.contains(&format!("{rule}:")),
        };
        // Ignore module docs, because a citation must be next to the code that implements the rule.
        !comments.iter().any(|(.., line)| !line.starts_with("//!") && is_cited(line))
    };
    rules().filter(is_uncited).collect()
}

#[test]
fn every_rule_is_cited_at_a_line_that_obeys_it() {
    assert_eq!(uncited("raft/src"), CHUNK_RULES, "all other rules are obeyed outside of extensions/");
    assert!(!uncited("raft/src/extensions").iter().any(|rule| CHUNK_RULES.contains(rule)));
}

#[test]
fn the_raft_of_the_handouts_cites_every_rule_of_its_parts() {
    let left_out = rules().filter(|rule| CHUNK_RULES.contains(rule) || rule.starts_with("Membership."));
    assert_eq!(uncited("tests/suites/raft/solutions/handout"), Vec::from_iter(left_out));
}

#[test]
fn no_rule_is_cited_that_the_paper_does_not_have() {
    for (file, number, line) in lines(&["raft/src", "raft/src/extensions", "tests/suites/raft/solutions/handout"]) {
        for id in cited(&line) {
            assert!(rules().any(|rule| rule == id), "{file}:{number} cites {id}");
        }
    }
}

/// A majority already stores the entries in a snapshot, so no follower can lose them.
#[test]
fn an_unsaved_snapshot_is_not_said_to_lose_entries() {
    let output = super::lab_command::solution().run("explain snapshot-not-saved").exits(0);
    let (reason, _) = output.stdout.split_once("PersistedBeforePromised\n").unwrap_or((&output.stdout, ""));
    let words = Vec::from_iter(reason.split_whitespace()).join(" ");
    assert!(words.contains("behind the leader's match index") && !words.contains("could be lost"), "{output}");
}
