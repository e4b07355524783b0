//! Updates the manual's index to match the pages that a workspace contains.
//!
//! Each section of the index contains a table, and each table row starts with a link to a page.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use crate::Files;
use crate::manifest_trimming::within;
use crate::sources::with_slashes;

/// The path of the page that lists all other pages.
pub const INDEX: &str = "tests/docs/index.md";

/// Removes from the index each page that `files` lacks, and each section that is then empty. Pages that the index does
/// not list, such as those of an instructor's own lab, are added in a final section.
pub fn fit_index(files: &mut Files) {
    let Some(index) = files.get(Path::new(INDEX)).map(|bytes| String::from_utf8_lossy(bytes)) else { return };
    let mut unlisted = BTreeSet::from_iter(files.keys().filter(|path| is_page(path) && *path != Path::new(INDEX)));
    let mut sections = index.split("\n## ");
    let mut fitted = sections.next().unwrap_or_default().to_owned();
    for section in sections {
        let is_kept = |line: &&str| index_row(line).is_none_or(|(_, page)| unlisted.remove(&page));
        let lines = Vec::from_iter(section.lines().filter(is_kept));
        if lines.iter().any(|line| index_row(line).is_some()) {
            fitted += &format!("\n## {}\n", lines.join("\n"));
        }
    }
    if !unlisted.is_empty() {
        fitted += "\n## More pages\n\n| page |\n|---|\n";
        fitted.extend(unlisted.into_iter().map(|page| row_of(page, &files[page])));
    }
    files.insert(INDEX.into(), fitted.into_bytes());
}

/// Parses a row of the index. Returns the page's title in Markdown and its path relative to the workspace root.
pub fn index_row(line: &str) -> Option<(&str, PathBuf)> {
    let (title, rest) = line.strip_prefix("| [")?.split_once("](")?;
    let target = rest.split_once(") |")?.0.trim_matches(['<', '>']);
    Some((title, linked_file(Path::new(INDEX), target)))
}

/// Resolves the relative link `target` on `page` to a path relative to the workspace root.
pub fn linked_file(page: &Path, target: &str) -> PathBuf {
    within(page.parent().unwrap_or(Path::new("")), Path::new(target))
}

/// Returns true for a Markdown file.
pub fn is_page(path: &Path) -> bool {
    path.extension().is_some_and(|extension| extension == "md")
}

fn row_of(page: &Path, bytes: &[u8]) -> String {
    let (text, path) = (String::from_utf8_lossy(bytes), with_slashes(page));
    let heading = text.trim_start_matches('\u{feff}').lines().find_map(|line| line.strip_prefix("# "));
    let title = heading.unwrap_or(&path).replace(['[', ']', '|'], "");
    format!("| [{}](<../../{path}>) |\n", title.trim())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_index_lists_just_the_pages_that_are_there() {
        let index = "# All\n\n## A\n\n| [a](../../a.md) | x |\n| [b](b.md) | y |\n\n## C\n\n| [c](c.md) | z |\n";
        let pages = [(INDEX, index), ("a.md", ""), ("labs/my (own).md", "# My | [lab]\n"), ("a.rs", "")];
        let mut files = Files::from(pages.map(|(path, text)| (path.into(), text.into())));
        let expected = "# All\n\n## A\n\n| [a](../../a.md) | x |\n\n## More pages\n\n| page |\n|---|\n\
                        | [My  lab](<../../labs/my (own).md>) |\n";
        for _ in 0..2 {
            fit_index(&mut files);
            assert_eq!(String::from_utf8_lossy(&files[Path::new(INDEX)]), expected);
        }
    }
}
