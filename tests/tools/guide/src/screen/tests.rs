//! Tests what the screen shows after each sequence of results and key presses.

use course_config::Course;
use proptest::prelude::*;

use super::*;
use crate::message::PartState;

fn standing(test: &str, text: impl Fn(&str) -> String) -> Standing {
    let obstacle = Obstacle {
        test: test.to_owned(),
        headline: text("headline"),
        situation: text("situation"),
        steps_passed: 2,
        steps: 5,
        place: text("place"),
        task: text("task"),
        hints: vec![text("first"), text("second")],
        report: text("report"),
        ..Obstacle::default()
    };
    let parts = vec![("2a".to_owned(), PartState::Done), ("2b".to_owned(), PartState::Current)];
    Standing { parts, obstacle: Some(obstacle), ..Standing::default() }
}

fn shown(screen: &mut Screen) -> String {
    console::strip_ansi_codes(&screen.lines(24, 80).join("\n")).into_owned()
}

#[test]
fn each_press_gives_one_more_hint_until_another_test_fails() {
    let mut screen = Screen::default();
    screen.show(standing("one", str::to_owned));
    assert!(shown(&mut screen).starts_with("2A done  2B [##---]\nheadline\nsituation\n\nplace\ntask\n\nreport\n"));
    screen.give_hint();
    screen.show(standing("one", str::to_owned));
    assert!(shown(&mut screen).contains("Hint 1 of 2: first\n\nplace"));
    (0..2).for_each(|_| screen.give_hint());
    assert!(shown(&mut screen).contains("first\nHint 2 of 2: second") && shown(&mut screen).contains("last hint"));
    screen.show(standing("two", str::to_owned));
    assert!(!shown(&mut screen).contains("Hint"));
}

#[test]
fn a_long_task_is_whole_at_first_and_then_leaves_room_for_the_report_and_every_line_can_be_reached() {
    let mut screen = Screen::default();
    let long = |word: &str| (1..=30).map(|number| format!("- {word} {number}.\n")).collect();
    let result = standing("one", |word| if ["task", "report"].contains(&word) { long(word) } else { word.into() });
    screen.show(result.clone());
    assert!(shown(&mut screen).contains("task 15."));
    screen.show(result);
    let first = shown(&mut screen);
    assert!(first.contains("report 1.") && !first.contains("task 5.") && first.contains("19 more lines"), "{first}");
    screen.scroll(isize::MAX);
    assert!(shown(&mut screen).contains("report 30."));
    screen.scroll(-1);
    assert!(shown(&mut screen).contains("1 more line below"));
    screen.toggle_task();
    assert!(shown(&mut screen).contains("task 5."));
}

#[test]
fn no_line_of_a_long_header_is_lost() {
    let mut screen = Screen::default();
    let notes = Vec::from_iter((1..=14).map(|number| format!("note {number}")));
    screen.show(Standing { notes: notes.clone(), ..standing("one", str::to_owned) });
    assert!(shown(&mut screen).contains(&format!("{}\n\nplace", notes.join("\n"))));
}

#[test]
fn errors_of_the_compiler_replace_the_report_until_the_next_result() {
    let mut screen = Screen::default();
    screen.show(standing("one", str::to_owned));
    screen.show_trouble(Trouble::Build("error: expected `;`".to_owned()));
    assert!(shown(&mut screen).contains("expected `;`\n\nplace") && !shown(&mut screen).contains("report"));
    screen.show(standing("one", str::to_owned));
    assert!(!shown(&mut screen).contains("expected"));
}

#[test]
fn the_line_to_edit_is_that_of_the_displayed_error() {
    let mut screen = Screen::default();
    let marked = |screen: &Screen| screen.marked_place().map(|place| place.to_string());
    screen.show(standing("one", |name| format!("{name}\n --> {name}.rs:4:1")));
    assert_eq!(marked(&screen).unwrap(), "report.rs:4");
    screen.show_trouble(Trouble::Build("error: expected `;`\n  --> raft/src/log.rs:9:2".to_owned()));
    assert_eq!(marked(&screen).unwrap(), "raft/src/log.rs:9");
    assert!(shown(&mut screen).contains("e edit   d handout"));
    screen.show_trouble(Trouble::Other("the test process crashed".to_owned()));
    assert_eq!(marked(&screen), None);
}

#[test]
fn a_hint_or_the_task_appears_above_compiler_errors_that_fill_the_screen() {
    let mut screen = Screen::default();
    screen.show(standing("one", |name| format!("<{name}>")));
    for (press, expected) in [(Screen::give_hint as fn(&mut Screen), "<first>"), (Screen::toggle_task, "<task>")] {
        screen.show_trouble(Trouble::Build("error: expected `;`\n".repeat(200)));
        assert!(!shown(&mut screen).contains(expected));
        press(&mut screen);
        assert!(shown(&mut screen).contains(expected), "{expected}");
    }
}

#[test]
fn the_welcome_text_does_not_assume_a_first_build() {
    let text = shown(&mut Screen::new(None, Vec::new()));
    assert!(text.contains("Building the workspace") && !text.contains("first build"), "{text}");
}

#[test]
fn the_first_task_is_shown_until_the_tests_have_a_result() {
    let root = tempfile::tempdir().unwrap();
    for (folder, file, text) in [
        ("raft/src", "lib.rs", r#"panic!("2A: not implemented yet")"#),
        ("raft/docs", "2a.md", "## Task\n1. Choose *timeouts*."),
    ] {
        let folder = root.path().join(folder);
        std::fs::create_dir_all(&folder).unwrap();
        std::fs::write(folder.join(file), text).unwrap();
    }
    let task = "Task 1 in raft/docs/2a.md:2\n1. Choose timeouts.";
    let mut screen = Screen::new(FirstTask::find(root.path(), None), Vec::new());
    assert!(shown(&mut screen).contains(task));
    screen.show_trouble(Trouble::Build("error: expected `;`".to_owned()));
    assert!(shown(&mut screen).starts_with("error: expected") && shown(&mut screen).contains(task));
    screen.show(standing("one", str::to_owned));
    assert!(!shown(&mut screen).contains(task));
}

#[test]
fn errors_in_another_labs_crate_hide_the_task() {
    let course = Course::read(&Path::new(env!("CARGO_MANIFEST_DIR")).join("../../..")).unwrap();
    let place = "Task 1 in kvraft/single/docs/1a.md:13";
    let task = FirstTask { introduction: String::new(), place: place.to_owned(), text: String::new() };
    for (file, is_task_shown) in [
        ("raft/src/election.rs", false),
        ("kvraft/src/server.rs", false),
        ("kvraft/single/src/server.rs", true),
        ("tests/src/student_adapter.rs", true),
    ] {
        let during_first_build = Screen::new(Some(task.clone()), course.parts.clone());
        let mut after_a_result = Screen::new(None, course.parts.clone());
        after_a_result.show(standing("one", |_| place.to_owned()));
        for mut screen in [during_first_build, after_a_result] {
            screen.show_trouble(Trouble::Build(format!("error: expected `;`\n  --> {file}:9:2")));
            let text = shown(&mut screen);
            assert!(text.contains("expected `;`") && text.contains("1a.md") == is_task_shown, "{text}");
            screen.show(standing("one", |_| place.to_owned()));
            assert!(shown(&mut screen).contains(place));
        }
    }
}

#[test]
fn a_stub_is_one_line_above_its_task() {
    let obstacle = Obstacle {
        report: "error[panic]: panicked: 2A: not implemented yet\n --> raft/src/a.rs:1:9\n = again: x".to_owned(),
        is_unwritten: true,
        place: "Task 2".to_owned(),
        task: "Ask *all* servers.".to_owned(),
        ..Obstacle::default()
    };
    let mut screen = Screen::default();
    screen.show(Standing { obstacle: Some(obstacle), ..Standing::default() });
    let text = shown(&mut screen);
    assert!(text.contains("2A is not implemented yet (stub at raft/src/a.rs:1:9).\nTask 2\nAsk all"), "{text}");
    assert!(!["error", "again", "failed"].iter().any(|word| text.contains(word)), "{text}");
}

proptest! {
    #[test]
    fn any_text_stays_text_and_fits_any_terminal(
        text in r"(\x1b\[2J|\x07|\x{9b}|\r|\n|\t|```|\]\(|[\[)|*`# -]|1\. |[a-z]{1,30}|\x{e9}|\x{4e16}){0,80}",
        rows in 0..50_usize,
        columns in 2..130_usize,
        scrolled in 0..60_isize,
    ) {
        let mut screen = Screen { activity: Some(text.clone()), ..Screen::default() };
        screen.show(Standing { notes: vec![text.clone()], ..standing("one", |_| text.clone()) });
        screen.give_hint();
        screen.scroll(scrolled);
        console::set_colors_enabled(false);
        let lines = screen.lines(rows, columns);
        prop_assert_eq!(lines.len(), rows);
        for line in lines {
            prop_assert!(!line.contains(char::is_control) && console::measure_text_width(&line) <= columns, "{line:?}");
        }
    }
}
