//! Masks the parts of a report that depend on the machine, or on the other bugs that share the build.

/// Returns `report` with `LL` for each line number, and with each step of the story on one line.
///
/// The width of the line numbers determines the report's margin and where its steps wrap, so both are normalized too.
pub(crate) fn masked(report: &str) -> String {
    let mut lines: Vec<String> = Vec::new();
    let mut margin = 0;
    let mut is_in_story = false;
    let mut is_in_path = false;
    for line in report.lines() {
        let text = line.trim_start();
        let indent = line.len() - text.len();
        let after_number = text.trim_start_matches(|letter: char| letter.is_ascii_digit());
        if text.starts_with("= ") {
            is_in_story = text.starts_with("= story: ");
            is_in_path = false;
        }

        if let Some((label, _)) = text.split_once("/rustc/") {
            // The path names the toolchain's commit, and wraps in the middle of a word.
            lines.push(format!("   {label}(the standard library)"));
            margin = indent;
            is_in_path = true;
        } else if is_in_path && indent > margin {
            continue;
        } else if after_number.starts_with(" |") {
            lines.push(format!("LL{after_number}"));
        } else if indent > 0 && text.starts_with("--> ") {
            lines.push(format!("  {text}"));
        } else if indent > 0 && text.starts_with(['|', '=']) {
            margin = indent;
            lines.push(format!("   {text}"));
        } else if is_in_story && indent > margin + "= story: ".len() {
            *lines.last_mut().unwrap() += &format!(" {text}");
        } else if margin > 0 && indent > margin {
            lines.push(format!("   {}", &line[margin..]));
        } else {
            margin = 0;
            is_in_story = false;
            lines.push(line.to_owned());
        }
    }
    without_line_numbers(&lines.join("\n"))
}

fn without_line_numbers(text: &str) -> String {
    let mut pieces = text.split(".rs:");
    let mut masked = pieces.next().unwrap_or_default().to_owned();
    for piece in pieces {
        let rest = piece.trim_start_matches(|letter: char| letter.is_ascii_digit());
        masked += if rest.len() < piece.len() { ".rs:LL" } else { ".rs:" };
        masked += rest;
    }
    masked
}

#[test]
fn the_width_of_line_numbers_changes_nothing() {
    let narrow = "\
error[a]: b
 --> a.rs:9:5
  |
9 |     lock();
  |     ^^^^
  = story: 0.100 S0 votes (a.rs:9)
           0.200 S0 crashes
  = rule: one
          two";
    let wide = "\
error[a]: b
   --> a.rs:109:5
    |
109 |     lock();
    |     ^^^^
    = story: 0.100 S0 votes
                   (a.rs:109)
             0.200 S0 crashes
    = rule: one
            two";
    assert_eq!(masked(narrow), masked(wide));
    assert!(masked(wide).contains("   = story: 0.100 S0 votes (a.rs:LL)\n            0.200 S0 crashes\n"));
}
