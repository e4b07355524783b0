//! Tests that the manual's advice for an upgrade matches the current release.

use super::lab_command::solution;
use super::project_file;

fn advice() -> String {
    let page = project_file("tests/docs/formats.md");
    page.split("\n## ").find(|section| section.starts_with("When you upgrade")).unwrap().to_owned()
}

#[test]
fn the_advice_names_the_round_that_can_lower_a_score() {
    assert!(advice().contains("*idle catch-up* round of `adversary_2b` (`--only 13`)"));
    // The error for an unknown scenario lists the test's scenarios.
    solution().run("run adversary_2b --only 99").rejects("13 idle catch-up");
}

#[test]
fn the_advice_quotes_the_editor_setting_of_a_new_starter() {
    let settings = project_file("tests/starter/templates/.vscode/settings.json");
    let line = settings.lines().find(|line| line.contains("extraTestBinaryArgs")).unwrap();
    assert!(advice().contains(line.trim().trim_end_matches(',')), "{line}");
}
