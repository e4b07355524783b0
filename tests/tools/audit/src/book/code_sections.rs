//! Adds a section for each finding code to the rules pages, so that a search for a code leads to its rule.
//!
//! mdBook ranks a match in a heading highest, so each code gets a heading below its rule. That heading repeats the
//! rule's anchor. A browser jumps to the first element with that anchor, so a result opens at the rule's advice.

use std::path::Path;

use testbed::CodeDefinition;

/// The page that also receives the codes that have no rule.
const COMMON_PAGE: &str = "tests/docs/rules.md";

/// Returns the `text` of `page` with the sections added. Only rules pages change.
pub(super) fn added_to(page: &Path, text: &str) -> String {
    if !page.ends_with("docs/rules.md") {
        return text.to_owned();
    }
    let parts = text.split("\n## ").map(|part| {
        let rule = part.lines().next().unwrap_or_default().trim();
        part.to_owned() + &sections(Some(rule))
    });
    let text = Vec::from_iter(parts).join("\n## ");
    if page == Path::new(COMMON_PAGE) {
        format!("{text}\n## Findings without a rule\n{}", sections(None))
    } else {
        text
    }
}

fn sections(rule: Option<&str>) -> String {
    let anchor = rule.map_or(String::new(), |rule| {
        format!(" {{#{}}}", rule.to_lowercase().replace(|it: char| !it.is_alphanumeric() && !"-_".contains(it), ""))
    });
    let codes = CodeDefinition::all().filter(|code| code.rule().map(|rule| rule.as_str()) == rule);
    // The search splits words only at spaces and hyphens, so it finds `error[code]` only where that text appears.
    String::from_iter(codes.map(|code| {
        let (class, reason) = (code.class().name(), code.reason());
        format!(
            "\n\n### `{code}`{anchor}\n\nClass: {class}. {reason} <span hidden>error[{code}] warning[{code}]</span>\n"
        )
    }))
}
