//! Converts the manual's pages into book chapters, rewriting their links to point to files inside the book.

use std::ops::Range;
use std::path::Path;

use pulldown_cmark::{Event, Options, Parser, Tag, TagEnd};
use starter::{Files, is_page, linked_file};

use super::{Edition, PicturedRuns, code_sections, source_pages};

pub(super) struct Chapters<'a> {
    edition: &'a Edition,
    runs: &'a PicturedRuns,
    /// The Markdown that mdBook reads.
    pub(super) pages: Files,
    /// The pictures, run pages and source pages that the chapters link to. They bypass mdBook and are copied as is.
    pub(super) attachments: Files,
}

struct Link {
    is_picture: bool,
    is_in_link: bool,
    target: String,
    whole: Range<usize>,
    text: Range<usize>,
}

impl<'a> Chapters<'a> {
    pub(super) fn of(edition: &'a Edition, runs: &'a PicturedRuns) -> Result<Self, String> {
        let mut chapters = Self { edition, runs, pages: Files::new(), attachments: Files::new() };
        for (page, bytes) in edition.pages() {
            let text = str::from_utf8(bytes).map_err(|_| format!("{} must be saved as UTF-8", page.display()))?;
            let (mut chapter, mut copied) = (String::new(), 0);
            for link in local_links(text) {
                if let Some(replacement) = chapters.follow(page, text, &link)?.filter(|_| !link.is_in_link) {
                    chapter.extend([&text[copied..link.whole.start], &replacement]);
                    copied = link.whole.end;
                }
            }
            chapters
                .pages
                .insert(page.clone(), code_sections::added_to(page, &(chapter + &text[copied..])).into_bytes());
        }
        Ok(chapters)
    }

    /// Adds the target of `link` to the attachments. Returns replacement Markdown if the link has to change.
    fn follow(&mut self, page: &Path, text: &str, link: &Link) -> Result<Option<String>, String> {
        let Edition { files, withheld, .. } = self.edition;
        let target = link.target.split('#').next().unwrap_or_default().trim_end_matches('/');
        let (path, label) = (linked_file(page, &target.replace("%20", " ")), &text[link.text.clone()]);
        if withheld.iter().any(|folder| path.starts_with(folder)) {
            return Ok(Some(label.to_owned()));
        }
        match files.get(&path) {
            Some(_) if is_page(&path) => Ok(None),
            Some(bytes) if link.is_picture || str::from_utf8(bytes).is_err() => {
                self.attachments.insert(path.clone(), bytes.clone());
                if !link.is_picture {
                    return Ok(None);
                }
                // A picture links to its own file, which a reader on a small screen can enlarge.
                let picture = format!("[{}](<{target}>)", &text[link.whole.clone()]);
                let Some(run) = self.runs.of_picture(&path) else { return Ok(Some(picture)) };
                self.attachments.insert(path.with_extension("html"), run.page.clone());
                let address = format!("{}.html#event={}", target.trim_end_matches(".png"), run.view);
                Ok(Some(format!("{picture}\n\n**[Open this run](<{address}>)**")))
            }
            Some(_) => {
                source_pages::add_file(&path, files, &mut self.attachments);
                Ok(Some(format!("[{label}](<{target}.html>)")))
            }
            None if files.keys().any(|file| file.starts_with(&path)) => {
                source_pages::add_folder(&path, files, &mut self.attachments);
                Ok(Some(format!("[{label}](<{target}/{}>)", source_pages::LISTING)))
            }
            None => Err(format!("{} links to {target}, which does not exist; fix the link", page.display())),
        }
    }
}

/// Returns the links and pictures that lead to other files of the workspace, in the order in which they begin.
fn local_links(page: &str) -> Vec<Link> {
    let (mut links, mut open) = (Vec::<Link>::new(), Vec::<usize>::new());
    for (event, whole) in Parser::new_ext(page, Options::ENABLE_TABLES).into_offset_iter() {
        if matches!(event, Event::End(TagEnd::Link | TagEnd::Image)) {
            open.pop();
        }
        if let Some(innermost) = open.last() {
            links[*innermost].text.end = whole.end;
        }
        if let Event::Start(tag @ (Tag::Link { dest_url, .. } | Tag::Image { dest_url, .. })) = &event {
            let is_picture = matches!(tag, Tag::Image { .. });
            let start = whole.start + if is_picture { "![".len() } else { "[".len() };
            let is_in_link = !open.is_empty();
            open.push(links.len());
            links.push(Link { is_picture, is_in_link, target: dest_url.to_string(), whole, text: start..start });
        }
    }
    links.retain(|link| !link.target.is_empty() && !link.target.starts_with('#') && !link.target.contains([':', '@']));
    links
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the chapter of `page`, and its attachments.
    fn chapter(page: &str) -> Result<(String, Files), String> {
        let files = [("docs/a.md", page), ("src/b.rs", "Vec<u8>"), ("src/unlinked/c.rs", ""), ("docs/d.png", "")];
        let named = [
            ("src/e.rs", "//! See `f.rs`, `docs/a.md`, `gone.rs`.\npub mod g;"),
            ("src/f.rs", "`e.rs`"),
            ("src/e/g.rs", ""),
        ];
        let files = Files::from_iter(files.into_iter().chain(named).map(|(path, text)| (path.into(), text.into())));
        let (edition, runs) =
            (Edition { name: "", title: "", files, withheld: vec!["secret".into()] }, PicturedRuns::default());
        let Chapters { pages, attachments, .. } = Chapters::of(&edition, &runs)?;
        Ok((String::from_utf8_lossy(&pages[Path::new("docs/a.md")]).into_owned(), attachments))
    }

    #[test]
    fn a_linked_source_becomes_a_page_unless_it_is_withheld() {
        let unchanged = "[a](a.md#b) [c](#c) <https://example.org> `[d](code)`";
        let (text, attachments) =
            chapter(&format!("[![é](d.png) `b`](../src/b.rs) [*s*](../secret/s.rs) {unchanged}")).unwrap();
        assert_eq!(text, format!("[![é](d.png) `b`](<../src/b.rs.html>) *s* {unchanged}"));
        assert_eq!(Vec::from_iter(attachments.keys()), ["docs/d.png", "src/b.rs.html"].map(Path::new));
        assert!(String::from_utf8_lossy(&attachments[Path::new("src/b.rs.html")]).contains("Vec&lt;u8&gt;"));
    }

    #[test]
    fn a_source_page_links_to_the_files_that_it_names_and_declares() {
        let (_, attachments) = chapter("[e](../src/e.rs)").unwrap();
        assert_eq!(
            Vec::from_iter(attachments.keys()),
            ["src/e/g.rs.html", "src/e.rs.html", "src/f.rs.html"].map(Path::new)
        );
        let page = String::from_utf8_lossy(&attachments[Path::new("src/e.rs.html")]);
        let links = Vec::from_iter(page.split("href=\"./../").skip(1).filter_map(|rest| rest.split('"').next()));
        assert_eq!(links, ["src/f.rs.html", "docs/a.html", "src/e/g.rs.html"]);
    }

    #[test]
    fn a_picture_links_to_its_file_unless_it_is_in_a_link() {
        let (text, _) = chapter("![d](d.png) [![d](d.png)](a.md)").unwrap();
        assert_eq!(text, "[![d](d.png)](<d.png>) [![d](d.png)](a.md)");
    }

    #[test]
    fn a_dead_link_is_rejected_with_its_page() {
        assert_eq!(
            chapter("[a](gone.md)").unwrap_err(),
            "docs/a.md links to gone.md, which does not exist; fix the link"
        );
    }
}
