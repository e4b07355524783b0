//! Renders source files and folders as HTML pages, because a browser would download the raw files instead of displaying
//! them.

use std::path::{Path, PathBuf};

use starter::{Files, is_page};

/// The file name of the generated page that lists a folder's contents.
pub(super) const LISTING: &str = "files.html";

const STYLE: &str = ":root { color-scheme: light dark; font: 15px/1.5 sans-serif } li { font-family: monospace; \
                     white-space: pre-wrap; min-height: 1lh } ::marker { color: gray } ol { padding-left: 4em }";

/// Renders a text file as an HTML page with line numbers. Returns the page's path and contents.
pub(super) fn of_file(path: &Path, bytes: &[u8]) -> (PathBuf, Vec<u8>) {
    let lines =
        String::from_iter(String::from_utf8_lossy(bytes).lines().map(|line| format!("<li>{}</li>\n", escaped(line))));
    (format!("{}.html", path.display()).into(), page(path, &format!("<ol>\n{lines}</ol>")))
}

/// Renders each source file below `folder` as an HTML page, and adds a page that links to all of them.
pub(super) fn of_folder(folder: &Path, files: &Files) -> Files {
    let (mut pages, mut items) = (Files::new(), String::new());
    for (path, bytes) in files.iter().filter(|(path, _)| !is_page(path)) {
        if let Ok(name) = path.strip_prefix(folder)
            && str::from_utf8(bytes).is_ok()
        {
            items += &format!("<li><a href=\"./{0}.html\">{0}</a></li>\n", escaped(&name.to_string_lossy()));
            pages.extend([of_file(path, bytes)]);
        }
    }
    pages.insert(folder.join(LISTING), page(folder, &format!("<ul>\n{items}</ul>")));
    pages
}

fn page(path: &Path, body: &str) -> Vec<u8> {
    let title = escaped(&path.to_string_lossy());
    let head = format!("<meta charset=\"utf-8\"><title>{title}</title><style>{STYLE}</style>");
    format!("<!doctype html>\n<html lang=\"en\">{head}\n<h1>{title}</h1>\n{body}\n</html>\n").into_bytes()
}

fn escaped(text: &str) -> String {
    text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;").replace('"', "&quot;")
}
