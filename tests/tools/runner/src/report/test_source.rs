//! Finds the source line that declares a test, and the test's doc comment.
//!
//! A compiled test has only a title. The sources are read on demand, so each text exists once and the line number is
//! always current.

use std::fs;
use std::path::Path;

use course_config::layout::lab_folders;
use grading::suites;
use proc_macro2::{Delimiter, Group, TokenStream, TokenTree};
use walkdir::{DirEntry, WalkDir};

/// The folder of the adversary and swarm tests of the Raft-based labs.
const SHARED_TESTS: &str = "tests/framework/grading/src/suites";

/// The functions, macros and struct whose arguments or fields declare a test.
const DECLARING: [&str; 6] = ["test", "step", "lab_test", "lab_step", "swarm", "LabTest"];

/// What the sources say about a test.
#[derive(PartialEq, Eq, Debug)]
pub(super) struct TestSource {
    /// The file and the line that name the test, as `FILE:LINE`.
    pub(super) place: String,
    /// The test's body, if it is a closure around a function that other tests may share.
    pub(super) closure: Option<String>,
    /// The paragraphs of the doc comment of the test's function.
    pub(super) doc: Vec<String>,
}

/// A source file, with its path relative to the workspace.
struct SourceFile {
    path: String,
    tokens: TokenStream,
}

/// A place where a test's name occurs.
struct Mention {
    line: usize,
    /// The function or macro that declares the test here, and its arguments.
    declaration: Option<(String, Group)>,
}

impl TestSource {
    /// Searches the workspace at `root` for the test called `name`.
    pub(super) fn find(root: &Path, name: &str) -> Option<Self> {
        let of_labs = lab_folders(root).into_iter().map(|lab| format!("{lab}/checks/src"));
        let students_crates = suites::course().parts.iter().map(|part| part.package.as_str());
        let of_users = ["tests"].into_iter().chain(students_crates);
        let of_users = of_users.flat_map(|package| ["tests", "src"].map(|folder| format!("{package}/{folder}")));
        let mut folders = of_labs.chain([SHARED_TESTS.to_owned()]).chain(of_users);
        folders.find_map(|folder| {
            let texts = read_below(root, &folder);
            texts.iter().any(|(_, text)| text.contains(name)).then(|| Self::in_files(&texts, name))?
        })
    }

    /// Searches the files of one crate, each given as its path and text. Files that are not valid Rust are skipped.
    fn in_files(texts: &[(String, String)], name: &str) -> Option<Self> {
        let files =
            texts.iter().filter_map(|(path, text)| Some(SourceFile { path: path.clone(), tokens: text.parse().ok()? }));
        let files = Vec::from_iter(files);
        let mut mentions = Vec::new();
        for file in &files {
            visit(file.tokens.clone(), None, &mut |tokens, call| {
                mentions.extend(mentions_in(tokens, call, name).map(|mention| (file, mention)));
            });
        }
        let (file, mention) = mentions.iter().min_by_key(|(_, mention)| mention.declaration.is_none())?;

        let body = mention.declaration.as_ref().map_or(Vec::new(), |(_, arguments)| body_among(arguments));
        let mut candidates = Vec::new();
        visit(body.iter().cloned().collect(), None, &mut |tokens, _| candidates.extend(words_of(tokens)));
        // A closure such as `|lab| play(lab, join)` names its most specific function last.
        candidates.reverse();
        // A struct names its body, and a function with the test's name is then only the `#[test]` that starts it.
        let is_struct = mention.declaration.as_ref().is_some_and(|(_, group)| group.delimiter() == Delimiter::Brace);
        candidates.insert(if is_struct { candidates.len() } else { 0 }, name.to_owned());
        candidates.extend(mention.declaration.as_ref().map(|(callee, _)| callee.clone()));
        let doc = candidates.iter().find_map(|item| doc_in_crate(&files, file, item)).unwrap_or_default();

        let is_shared = is_punct(body.first(), '|') && !doc.is_empty();
        let closure = is_shared.then(|| body[0].span().join(body.last()?.span())?.source_text()).flatten();
        Some(Self { place: format!("{}:{}", file.path, mention.line), closure, doc })
    }
}

/// Returns the path and the text of each Rust file below `folder`, which is relative to `root`. Links are skipped.
fn read_below(root: &Path, folder: &str) -> Vec<(String, String)> {
    let entries = WalkDir::new(root.join(folder)).sort_by_file_name().into_iter().flatten();
    let files = entries.filter(|entry| entry.file_type().is_file()).map(DirEntry::into_path);
    let sources = files.filter(|path| path.extension().is_some_and(|extension| extension == "rs"));
    let texts = sources.filter_map(|path| {
        let name = path.strip_prefix(root).ok()?.to_string_lossy().replace('\\', "/");
        Some((name, labsim::text::decode_lossy(&fs::read(&path).ok()?)))
    });
    texts.collect()
}

/// The name of a function or macro, and the arguments of one of its calls.
type Call<'a> = Option<(&'a str, &'a Group)>;

/// Calls `each` with the tokens of `stream`, and then with those inside each pair of brackets.
fn visit(stream: TokenStream, call: Call<'_>, each: &mut dyn FnMut(&[TokenTree], Call<'_>)) {
    let tokens = Vec::from_iter(stream);
    each(&tokens, call);
    for (at, token) in tokens.iter().enumerate() {
        let TokenTree::Group(group) = token else { continue };
        let callee = tokens[..at].iter().rfind(|token| !is_punct(Some(token), '!'));
        let callee = callee.filter(|_| group.delimiter() != Delimiter::Bracket).map(ToString::to_string);
        visit(group.stream(), callee.as_deref().map(|callee| (callee, group)), each);
    }
}

/// Returns the occurrences of `name` in `tokens`: as a string, or as a word among a declaration's arguments.
fn mentions_in(tokens: &[TokenTree], call: Call<'_>, name: &str) -> impl Iterator<Item = Mention> {
    let declaration = call.filter(|(callee, _)| DECLARING.contains(callee));
    let found = tokens.iter().find(|token| match token {
        TokenTree::Literal(literal) => literal.to_string() == format!("\"{name}\""),
        TokenTree::Ident(word) => declaration.is_some() && word == name,
        _ => false,
    });
    let declaration = declaration.map(|(callee, arguments)| (callee.to_owned(), arguments.clone()));
    found.map(|token| Mention { line: token.span().start().line, declaration }).into_iter()
}

/// Returns the tokens that usually name a test's body: the last argument of a call, or the `body` field of a struct.
fn body_among(arguments: &Group) -> Vec<TokenTree> {
    let tokens = Vec::from_iter(arguments.stream());
    let mut parts = tokens.rsplit(|token| is_punct(Some(token), ',')).filter(|part| !part.is_empty());
    let body = match arguments.delimiter() {
        Delimiter::Brace => parts.find(|field| field[0].to_string() == "body").and_then(|field| field.get(2..)),
        _ => parts.next(),
    };
    body.unwrap_or_default().to_vec()
}

fn words_of(tokens: &[TokenTree]) -> impl Iterator<Item = String> {
    tokens.iter().filter(|token| matches!(token, TokenTree::Ident(_))).map(ToString::to_string)
}

fn is_punct(token: Option<&TokenTree>, expected: char) -> bool {
    matches!(token, Some(TokenTree::Punct(punct)) if punct.as_char() == expected)
}

/// Returns the doc comment of the function or macro `item`. Returns `None` unless `own` defines exactly one such item,
/// or else all of `files` together do.
fn doc_in_crate(files: &[SourceFile], own: &SourceFile, item: &str) -> Option<Vec<String>> {
    let mut docs = docs_of(own, item);
    if docs.is_empty() {
        docs.extend(files.iter().flat_map(|file| docs_of(file, item)));
    }
    docs.pop().filter(|_| docs.is_empty())
}

/// Returns the doc comment of each function or macro called `item` at the top level of `file`, as a list of paragraphs.
fn docs_of(file: &SourceFile, item: &str) -> Vec<Vec<String>> {
    let tokens = Vec::from_iter(file.tokens.clone());
    let ends_item = |token: &TokenTree| {
        is_punct(Some(token), ';') || matches!(token, TokenTree::Group(group) if group.delimiter() == Delimiter::Brace)
    };
    let defines = |head: &&[TokenTree]| {
        let words = Vec::from_iter(words_of(head));
        words.windows(2).any(|pair| ["fn", "macro_rules"].contains(&&*pair[0]) && pair[1] == item)
    };
    tokens.split(ends_item).filter(defines).map(paragraphs).collect()
}

/// Returns the paragraphs of the `///` comments among the tokens of an item's head.
fn paragraphs(head: &[TokenTree]) -> Vec<String> {
    // The lexer turns each comment into an attribute, whose span is still that of the comment.
    let comments =
        head.iter().filter(|token| is_punct(Some(token), '#')).filter_map(|token| token.span().source_text());
    let lines = Vec::from_iter(comments.filter_map(|comment| Some(comment.strip_prefix("///")?.trim().to_owned())));
    lines.split(String::is_empty).filter(|lines| !lines.is_empty()).map(|lines| lines.join(" ")).collect()
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;

    use super::*;

    const LIST: &str = r#"//! The crate.
        const OTHER: &str = "plain_xy";
        const TESTS: &[LabTest] = &[
            test(PART, "plain_xy", SETUP, plain).shows("shared_xy"),
            test(
                PART,
                "shared_xy",
                SETUP,
                |lab| play(lab, Some(1), join),
            ),
            lab_test!(PART, named_xy, Setup::empty()),
            test(PART, "bare_xy", SETUP, bare),
            LabTest { name: "literal_xy", ..OTHER },
            LabTest { name: "fields_xy", body: play, setup: empty() },
        ];
        /// Says "é",
        /// twice.
        ///
        /// And more.
        #[inline]
        pub(crate) fn plain(lab: &Lab) {}
        fn bare(lab: &Lab) { play(lab) }
        /// Plays.
        fn play() {}
        /// Is named.
        fn named_xy() {}
        fn fields_xy() {}
        /// Is empty.
        fn empty() {}
    "#;

    fn find(list: &str, name: &str) -> Option<TestSource> {
        let files = [("a.rs", "/// Joins.\nfn join() {}"), ("b.rs", "fn broken( {"), ("list.rs", list)];
        TestSource::in_files(&files.map(|(path, text)| (path.to_owned(), text.to_owned())), name)
    }

    #[test]
    fn a_test_has_the_line_of_its_declaration_and_the_comment_of_its_function() {
        let rows: [(&str, usize, Option<&str>, &[&str]); 6] = [
            ("plain_xy", 4, None, &["Says \"é\", twice.", "And more."]),
            ("shared_xy", 7, Some("|lab| play(lab, Some(1), join)"), &["Joins."]),
            ("named_xy", 11, None, &["Is named."]),
            ("bare_xy", 12, None, &[]),
            ("literal_xy", 13, None, &[]),
            ("fields_xy", 14, None, &["Plays."]),
        ];
        for list in [LIST.to_owned(), LIST.replace('\n', "\r\n")] {
            for (name, line, closure, doc) in rows {
                let found = find(&list, name).expect(name);
                assert_eq!(found.place, format!("list.rs:{line}"));
                assert_eq!(found.closure.as_deref(), closure, "{name}");
                assert_eq!(found.doc, doc, "{name}");
            }
        }
        assert_eq!(find(LIST, "absent_xy"), None);
    }

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(0), cases: 64, ..ProptestConfig::default() })]

        #[test]
        fn a_damaged_file_gives_a_line_with_the_name_or_nothing(from in 0..LIST.len(), length in 0..40_usize) {
            let damaged = String::from_iter(LIST.chars().take(from).chain(LIST.chars().skip(from + length)));
            if let Some(found) = find(&damaged, "shared_xy") {
                let line: usize = found.place.trim_start_matches("list.rs:").parse().unwrap();
                prop_assert!(damaged.lines().nth(line - 1).unwrap().contains("shared_xy"));
            }
        }
    }
}
