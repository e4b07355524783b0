//! Renders source files and folders as HTML pages, because a browser would download the raw files instead of displaying
//! them.
//!
//! A source page links to the modules that its file declares and to the files that it names in backticks. Those files
//! get pages too, so a reader can follow a comment such as "start reading at `mod.rs`".

use std::path::{Path, PathBuf};

use starter::{Files, is_page, linked_file};

/// The file name of the generated page that lists a folder's contents.
pub(super) const LISTING: &str = "files.html";

const STYLE: &str = ":root { color-scheme: light dark; font: 15px/1.5 sans-serif; overflow-wrap: anywhere } \
                     h1 { font-size: 1.3em } li { font-family: monospace; white-space: pre-wrap; min-height: 1lh } \
                     ::marker { color: gray } ol { padding-left: 3em }";

/// Adds a page with line numbers for the text file at `path` to `pages`, and one for each file that it leads to.
pub(super) fn add_file(path: &Path, files: &Files, pages: &mut Files) {
    let mut due = vec![path.to_owned()];
    while let Some(path) = due.pop() {
        if is_page(&path) || pages.contains_key(&page_of(&path)) {
            continue;
        }
        let mut link = |text: &str, names: &[String]| {
            let Some(target) = find(&path, names, files) else { return escaped(text) };
            let address = "../".repeat(path.iter().count() - 1) + &page_of(&target).to_string_lossy();
            due.push(target);
            format!("<a href=\"./{}\">{}</a>", escaped(&address), escaped(text))
        };
        let text = String::from_utf8_lossy(&files[&path]);
        let lines = String::from_iter(text.lines().map(|line| {
            let html = match declared_module(line) {
                Some(name) => link(line, &[format!("{name}.rs"), format!("{name}/mod.rs")]),
                None => Vec::from_iter(line.split('`').map(|piece| link(piece, &[piece.to_owned()]))).join("`"),
            };
            format!("<li>{html}</li>\n")
        }));
        pages.insert(page_of(&path), page(&path, &format!("<ol>\n{lines}</ol>")));
    }
}

/// Adds a page for each source file below `folder` to `pages`, and a page that links to all of them.
pub(super) fn add_folder(folder: &Path, files: &Files, pages: &mut Files) {
    let mut items = String::new();
    for (path, bytes) in files.iter().filter(|(path, _)| !is_page(path)) {
        if let Ok(name) = path.strip_prefix(folder)
            && str::from_utf8(bytes).is_ok()
        {
            items += &format!("<li><a href=\"./{0}.html\">{0}</a></li>\n", escaped(&name.to_string_lossy()));
            add_file(path, files, pages);
        }
    }
    pages.insert(folder.join(LISTING), page(folder, &format!("<ul>\n{items}</ul>")));
}

/// Returns the name in a line such as `pub mod steps;`.
fn declared_module(line: &str) -> Option<&str> {
    let (visibility, name) = line.strip_suffix(';')?.split_once("mod ")?;
    (visibility.is_empty() || visibility.starts_with("pub")).then_some(name)
}

/// Returns the text file nearest to `path` that has one of the `names`, starting among the submodules of `path`.
fn find(path: &Path, names: &[String], files: &Files) -> Option<PathBuf> {
    let submodules = path.with_extension("").join("mod.rs");
    let candidates = submodules.ancestors().flat_map(|from| names.iter().map(|name| linked_file(from, name)));
    candidates.filter(|file| file != path).find(|file| files.get(file).is_some_and(|it| str::from_utf8(it).is_ok()))
}

/// Returns the path of the HTML page that displays `file`. mdBook generates the pages of Markdown files.
fn page_of(file: &Path) -> PathBuf {
    if is_page(file) { file.with_extension("html") } else { file.with_added_extension("html") }
}

fn page(path: &Path, body: &str) -> Vec<u8> {
    let title = escaped(&path.to_string_lossy());
    let head = format!(
        "<meta charset=\"utf-8\"><meta name=\"viewport\" content=\"width=device-width\"><title>{title}</title>\
         <style>{STYLE}</style>"
    );
    format!("<!doctype html>\n<html lang=\"en\">{head}\n<h1>{title}</h1>\n{body}\n</html>\n").into_bytes()
}

fn escaped(text: &str) -> String {
    text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;").replace('"', "&quot;")
}
