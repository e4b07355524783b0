//! Renders a recorded run as a single HTML page that shows what went wrong, every message, and each server's state over
//! time. The page offers two views of the run: a diagram, and a player that animates the messages. Read the function
//! `write` in this file first, and then `scripts/main.js`.
//!
//! The page is self-contained and works offline. It consists of `page.html` with its styles, the scripts, and the run's
//! data. The page is not tied to any lab, but a lab can supply a script that adds a chart and descriptions, as
//! explained at the top of `scripts/lab_hooks.js`.
//!
//! | File | Purpose |
//! |---|---|
//! | `event_choice.rs`, `event_packing.rs` | Choose the events that the page contains, and pack them into columns |
//! | `commands.rs` | Finds the command of each log entry |
//! | `scripts/elements.js` | Makes elements from text |
//! | `scripts/data.js` | Unpacks the events |
//! | `scripts/fold.js` | Computes every server's state after any given event |
//! | `scripts/marks.js`, `axis.js`, `draw.js` | Select the diagram's elements, position them and render the SVG |
//! | `scripts/columns.js`, `groups.js`, `parties.js` | Build the columns, contents and headers for named groups |
//! | `scripts/lab_hooks.js` | Defines the extension points for lab scripts |
//! | `scripts/calls.js`, `following.js` | Trace a client's call, and follow it or one of the lab's own things |
//! | `scripts/label_places.js` | Places the labels of arrows so that none overlap |
//! | `scripts/about.js`, `event_words.js` | Describe a message or an event |
//! | `scripts/log_scale.js`, `logs.js` | Compare the servers' logs, and draw them on one scale |
//! | `scripts/states.js`, `story.js`, `locks.js`, `overview.js`, `events.js` | Render the panels around the diagram |
//! | `scripts/inspector.js`, `*_sections.js` | Explain the selection, in one panel with a list of sections |
//! | `scripts/code.js`, `stepping.js` | Unpack the code that ran, if the page has it, and say where each step leads |
//! | `scripts/editor.js`, `source_lines.js`, `code_search.js` | Show and search the source files |
//! | `scripts/code_values.js` | Shows the call stack and the selected line's values |
//! | `scripts/causes.js` | Finds an event's causes and effects |
//! | `scripts/what_if.js` | Offers a file that changes a message's fate, or a command that removes its fault |
//! | `scripts/tracks.js`, `timers.js`, `flights.js` | Track nodes, links, election timers and messages for the player |
//! | `scripts/pace.js`, `seats.js` | Decide when the player shows each event and where it draws each node |
//! | `scripts/scene.js`, `stage.js`, `roster.js` | Compute a player frame, and render its SVG and the list of servers |
//! | `scripts/player.js` | Controls playing, pausing, speed and stopping points |
//! | `scripts/address.js` | Stores the selection and the view in the URL and the browser's history |
//! | `scripts/keyboard.js` | Decides which pane gets a key |
//! | `scripts/main.js` | Connects the other scripts |
//!
//! Boundary: this crate only displays a run's record and story. It does not decide whether the run passed.

mod commands;
mod event_choice;
mod event_packing;

use std::io::{self, Write};

use labsim::record::{Event, Record};
use serde::Serialize;

use self::event_packing::pack;

const FRAME: &str = include_str!("page.html");
/// The element of the frame that [`with_code`] fills.
const NO_CODE: &str = r#"<script type="application/json" id="code">null</script>"#;
const STYLE: &str = concat!(
    include_str!("page.css"),
    include_str!("logs.css"),
    include_str!("inspector.css"),
    include_str!("code.css"),
    include_str!("player.css")
);
/// The page's JavaScript sources, in dependency order.
const SCRIPTS: &[&str] = &[
    include_str!("scripts/elements.js"),
    include_str!("scripts/data.js"),
    include_str!("scripts/fold.js"),
    include_str!("scripts/marks.js"),
    include_str!("scripts/columns.js"),
    include_str!("scripts/lab_hooks.js"),
    include_str!("scripts/calls.js"),
    include_str!("scripts/groups.js"),
    include_str!("scripts/axis.js"),
    include_str!("scripts/about.js"),
    include_str!("scripts/label_places.js"),
    include_str!("scripts/draw.js"),
    include_str!("scripts/log_scale.js"),
    include_str!("scripts/logs.js"),
    include_str!("scripts/locks.js"),
    include_str!("scripts/states.js"),
    include_str!("scripts/parties.js"),
    include_str!("scripts/story.js"),
    include_str!("scripts/following.js"),
    include_str!("scripts/event_words.js"),
    include_str!("scripts/causes.js"),
    include_str!("scripts/event_sections.js"),
    include_str!("scripts/message_sections.js"),
    include_str!("scripts/state_sections.js"),
    include_str!("scripts/code.js"),
    include_str!("scripts/stepping.js"),
    include_str!("scripts/source_lines.js"),
    include_str!("scripts/code_search.js"),
    include_str!("scripts/code_values.js"),
    include_str!("scripts/editor.js"),
    include_str!("scripts/code_sections.js"),
    include_str!("scripts/inspector.js"),
    include_str!("scripts/overview.js"),
    include_str!("scripts/events.js"),
    include_str!("scripts/what_if.js"),
    include_str!("scripts/tracks.js"),
    include_str!("scripts/timers.js"),
    include_str!("scripts/flights.js"),
    include_str!("scripts/pace.js"),
    include_str!("scripts/seats.js"),
    include_str!("scripts/stage.js"),
    include_str!("scripts/roster.js"),
    include_str!("scripts/scene.js"),
    include_str!("scripts/player.js"),
    include_str!("scripts/address.js"),
    include_str!("scripts/keyboard.js"),
    include_str!("scripts/main.js"),
];

/// Describes an event of a record, without its time, node and thread.
pub type Words = fn(&Record, &Event) -> String;

/// Writes the HTML page that shows a recorded run. `header` must have a `story` field, with the lines that led to the
/// failure. If the run is of a cluster, the events in `record` must first have gone through `story::labelled`, which
/// adds fields that the page needs. `lab_scripts` has the JavaScript of each lab that extends the page.
///
/// # Errors
///
/// If writing to `to` fails.
pub fn write(
    header: &impl Serialize,
    record: &Record,
    words: Words,
    lab_scripts: &[&str],
    to: &mut dyn Write,
) -> io::Result<()> {
    let run = escaped(&serde_json::to_string(&pack(header, record, words)?)?);
    let script = format!("\"use strict\";\n{}", SCRIPTS.concat());
    let labs: String = lab_scripts.iter().map(|script| script_element(script)).collect();
    let mut rest = FRAME;
    for (mark, text) in [("/*STYLE*/", STYLE), ("/*RUN*/", &run), ("/*SCRIPT*/", &script), ("<!--LABS-->", &labs)] {
        let (before, after) = rest.split_once(mark).expect("the frame has a place for each");
        to.write_all(before.as_bytes())?;
        to.write_all(text.as_bytes())?;
        rest = after;
    }
    to.write_all(rest.as_bytes())
}

/// Adds the code that ran to a `page` that [`write()`] has written. `scripts/code.js` describes the JSON text `code`.
pub fn with_code(page: &str, code: &str) -> String {
    page.replacen(NO_CODE, &NO_CODE.replace("null", &escaped(code)), 1)
}

/// Escapes `<`, the only character that can begin markup inside a script. In JSON, it occurs only within strings.
fn escaped(json: &str) -> String {
    json.replace('<', "\\u003c")
}

/// Wraps a lab's script in its own element and block, so that its names and syntax errors cannot affect other labs.
fn script_element(script: &str) -> String {
    let mut element = "<script>\"use strict\";{\n".to_owned();
    for (at, character) in script.char_indices() {
        let is_next = |text: &str| script.get(at..at + text.len()).is_some_and(|next| next.eq_ignore_ascii_case(text));
        // `</script` would end the element, and `<!--` can hide its end tag. Within a string, `\x3c` still means `<`.
        if is_next("</script") || is_next("<!--") {
            element.push_str("\\x3c");
        } else {
            element.push(character);
        }
    }
    element + "\n}</script>\n"
}

#[cfg(test)]
mod tests {
    use super::*;

    fn page_with(lab_scripts: &[&str]) -> String {
        let mut page = Vec::new();
        write(&serde_json::json!({}), &Record::default(), |_, _| String::new(), lab_scripts, &mut page)
            .expect("memory takes it");
        String::from_utf8(page).expect("a page is text")
    }

    #[test]
    fn the_script_of_a_lab_cannot_end_its_element() {
        let page = page_with(&["say('é</ScRiPt><!--<b>', 1 < 2); // The end", "other();"]);
        assert!(page.contains("say('é\\x3c/ScRiPt>\\x3c!--<b>', 1 < 2); // The end\n}</script>"));
        let ends = |page: &str| page.to_lowercase().matches("</script").count();
        assert_eq!(ends(&page), ends(&page_with(&[])) + 2);
        assert!(page.find("other();") < page.rfind("start();"), "the labs come before the first drawing");
    }

    #[test]
    fn code_cannot_end_its_element() {
        let page = with_code(&page_with(&[]), r#"["é</script><!--"]"#);
        assert!(page.contains(r#"id="code">["é\u003c/script>\u003c!--"]</script>"#));
    }

    #[test]
    fn the_page_itself_knows_no_shards() {
        assert!(!page_with(&[]).to_lowercase().contains("shard"));
    }
}
