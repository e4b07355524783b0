//! Tests that the links and the commands in the project's Markdown pages are valid.
//!
//! A link within the workspace must point to an existing file, and its `#` fragment must match a heading in that file.
//! Every subcommand, flag, test, example and make target that a command mentions must exist.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

use course_config::Course;
use pulldown_cmark::{CodeBlockKind, Event, Options, Parser, Tag, TagEnd, TextMergeStream};
use starter::{CHANGELOG, Files, collect, is_page, linked_file};
use tests::suites::{PARTS, Registry};

use super::lab_command::{lab, stdout};
use super::root;
use super::starter::{ALL_PARTS, starter};

/// The placeholder words that may stand for an argument in a command on a Markdown page.
const PLACEHOLDERS: [&str; 8] = ["TEST", "NAME", "S", "FILE", "FILE..", "DIR", "PART", "N"];
/// Names of tests and examples that a page tells the reader to write, so they need not exist.
const TO_BE_WRITTEN: [&str; 4] = ["mine", "muted_leader", "muted_leader_2b", "demo"];

/// Returns the path and text of each Markdown page in `files`.
fn pages_in(files: &Files) -> BTreeMap<PathBuf, String> {
    let pages = files.iter().filter(|(path, _)| is_page(path));
    pages.map(|(path, bytes)| (path.clone(), String::from_utf8_lossy(bytes).into_owned())).collect()
}

/// Returns the repository's Markdown pages and the files that they may link to.
pub(crate) fn repository() -> Files {
    let course = Course::read(root()).unwrap_or_else(|error| panic!("{error}"));
    let names = course.starter.copied.iter().map(String::as_str).chain(["README.md", CHANGELOG, ".ci", ".github"]);
    collect(root(), names).unwrap_or_else(|error| panic!("{error}"))
}

pub(crate) fn events(page: &str) -> impl Iterator<Item = Event<'_>> {
    TextMergeStream::new(Parser::new_ext(page, Options::ENABLE_TABLES))
}

/// Returns the link anchor that GitHub generates for a Markdown heading.
fn anchor(heading: &str) -> String {
    let kept = heading.trim().chars().filter(|char| char.is_alphanumeric() || " -_".contains(*char));
    kept.map(|char| if char == ' ' { '-' } else { char.to_ascii_lowercase() }).collect()
}

fn anchors(page: &str) -> BTreeSet<String> {
    let (mut anchors, mut text) = (BTreeSet::new(), String::new());
    for event in events(page) {
        match event {
            Event::Start(Tag::Heading { .. }) => text.clear(),
            Event::Text(words) | Event::Code(words) => text += &words,
            Event::End(TagEnd::Heading(_)) => _ = anchors.insert(anchor(&text)),
            _ => {}
        }
    }
    anchors
}

/// Returns the targets of a page's links and pictures.
fn links(page: &str) -> Vec<String> {
    let target = |event| match event {
        Event::Start(Tag::Link { dest_url, .. } | Tag::Image { dest_url, .. }) => Some(dest_url.to_string()),
        _ => None,
    };
    events(page).filter_map(target).collect()
}

struct Outline {
    links: Vec<String>,
    anchors: BTreeSet<String>,
}

/// A cache of outlines, keyed by page text. Starters share most pages, so this avoids parsing them repeatedly.
#[derive(Default)]
struct Outlines(BTreeMap<String, Outline>);

impl Outlines {
    fn of(&mut self, page: &str) -> &Outline {
        self.0.entry(page.to_owned()).or_insert_with(|| Outline { links: links(page), anchors: anchors(page) })
    }
}

/// Asserts that each local link in the Markdown pages of `files` leads to a file, folder or heading in `files`.
#[track_caller]
fn check_links(files: &Files, whose: &str, outlines: &mut Outlines) {
    let (pages, mut count, mut broken) = (pages_in(files), 0, Vec::new());
    // Skip the starter's templates. Their links are checked in the generated starters.
    for (page, text) in pages.iter().filter(|(page, _)| !page.starts_with("tests/starter")) {
        for link in outlines.of(text).links.clone().into_iter().filter(|link| !link.contains("://")) {
            count += 1;
            let (file, heading) = link.split_once('#').unwrap_or((&link, ""));
            let target = if file.is_empty() { page.clone() } else { linked_file(page, file) };
            let leads = match heading {
                "" => files.range(target.clone()..).next().is_some_and(|(file, _)| file.starts_with(&target)),
                _ => pages.get(&target).is_some_and(|text| outlines.of(text).anchors.contains(heading)),
            };
            broken.extend((!leads).then(|| format!("{}: {link}", page.display())));
        }
    }
    assert!(count > 40, "{whose}: {count} links");
    assert!(broken.is_empty(), "{whose}: links that lead nowhere:\n{}", broken.join("\n"));
}

#[test]
fn links_lead_somewhere() {
    let outlines = &mut Outlines::default();
    check_links(&repository(), "the repository", outlines);
    let usual = ["", "1a", "1a,1b,3a", "2a", "2a,2b", "2a,2b,2c,2d,2e,3a", "2a,2b,2c,2d,3a,3b", "3a,3b", "3a"];
    for parts in usual.into_iter().chain(["4a,4b,4c", "2a,2b,2c,2d,4a", ALL_PARTS]) {
        let starter = starter(parts);
        check_links(starter.files(), &format!("the starter {parts}"), outlines);
        assert!(!starter.files()[Path::new("README.md")].contains(&b'{'), "{parts}: something is not filled in");
    }
}

#[test]
fn the_manual_is_short() {
    for (whose, files, limit) in [("the repository", &repository(), 82_000), ("a starter", starter("").files(), 55_000)]
    {
        let mut pages = pages_in(files);
        pages.remove(Path::new(CHANGELOG));
        let words: usize = pages.values().map(|page| page.split_whitespace().count()).sum();
        assert!(words <= limit, "the pages of {whose} have {words} words; shorten them to {limit}");
    }
}

/// For every part that adds a function, the skeleton has a `not implemented yet` panic that names the part's handout.
#[test]
fn the_skeletons_name_the_page_of_each_part() {
    // Bonus parts have no skeleton, and part 4C only changes the functions of 4A and 4B.
    for part in Course::read(root()).unwrap().parts.iter().filter(|part| !part.bonus && part.name != "4c") {
        let panics = format!("{}: not implemented yet: {}\"", part.name.to_uppercase(), part.page);
        let skeleton = collect(&root().join(&part.package), ["skeleton/src"]).unwrap();
        assert!(
            skeleton.values().any(|bytes| String::from_utf8_lossy(bytes).contains(&panics)),
            "no skeleton says {panics}"
        );
    }
}

/// Returns the `cargo` and `make` commands in a Markdown page's shell blocks and inline code.
fn commands(page: &str) -> Vec<String> {
    let (mut lines, mut is_shell) = (Vec::new(), false);
    for event in events(page) {
        match event {
            Event::Start(Tag::CodeBlock(CodeBlockKind::Fenced(language))) => is_shell = &*language == "sh",
            Event::End(TagEnd::CodeBlock) => is_shell = false,
            Event::Text(block) if is_shell => lines.extend(block.lines().map(str::to_owned)),
            Event::Code(code) => lines.push(code.to_string()),
            _ => {}
        }
    }
    let commands = lines.iter().map(|line| without_settings(line.split(" #").next().unwrap_or_default().trim()));
    commands
        .filter(|command| command.starts_with("cargo ") || command.starts_with("make "))
        .map(str::to_owned)
        .collect()
}

/// Returns the `cargo` and `make` commands of all pages.
#[cfg(unix)]
pub(crate) fn documented_commands() -> BTreeSet<String> {
    pages_in(&repository()).into_values().flat_map(|text| commands(&text)).collect()
}

/// Strips leading environment variables, such as `LAB_SEED=17`, from a shell command.
fn without_settings(command: &str) -> &str {
    match command.split_once(' ') {
        Some((setting, rest)) if setting.contains('=') && !setting.starts_with('-') => {
            without_settings(rest.trim_start())
        }
        _ => command,
    }
}

/// Checks a `cargo` or `make` command from the docs, and returns what is wrong with it, such as an unknown flag or
/// test. `help` gives a `lab` subcommand's help text.
fn misfit(command: &str, help: &mut impl FnMut(&str) -> String) -> Option<String> {
    let words: Vec<&str> = command.split([' ', ',']).filter(|word| !word.is_empty()).collect();
    let after = |flag: &str| words.iter().position(|word| *word == flag).and_then(|at| words.get(at + 1)).copied();
    match words[..] {
        ["make", target, ..] => {
            let files = ["Makefile", "tests/tools/audit/targets.mk"].map(|file| fs::read_to_string(root().join(file)));
            let makefile = files.map(Result::unwrap_or_default).concat();
            let is_there = makefile.lines().any(|line| line.starts_with(&format!("{target}:")))
                || PARTS.iter().any(|part| part.name == target);
            (!is_there).then(|| format!("the Makefile has no {target}"))
        }
        ["cargo", "lab"] => None,
        ["cargo", "lab", verb, ref rest @ ..] => {
            let told = help(verb);
            if told.is_empty() {
                return Some(format!("lab has no {verb}"));
            }
            let flag = rest.iter().map(|word| word.trim_matches(['[', ']']));
            let flag = flag.map(|word| word.split_once('=').map_or(word, |(flag, _)| flag)).find(|word| {
                word.starts_with("--")
                    && word.len() > 2
                    && ![" ", "\n", "["].iter().any(|after| told.contains(&format!("{word}{after}")))
            });
            if let Some(flag) = flag {
                return Some(format!("lab {verb} takes no {flag}"));
            }
            let named = rest.first().filter(|word| !word.starts_with('-') && ["run", "replay", "why"].contains(&verb));
            let is_there = |word: &&&str| {
                PLACEHOLDERS.contains(word)
                    || TO_BE_WRITTEN.contains(word)
                    || word.ends_with(".scenario") && (!word.starts_with("raft/") || root().join(word).is_file())
                    || PARTS.iter().any(|part| part.name == **word)
                    || PARTS.iter().any(|part| word.strip_prefix("steps_") == Some(part.name))
                    || Registry::labs().with_steps().any(|test| test.name.contains(**word))
            };
            named.filter(|word| !is_there(word)).map(|word| format!("no test is called {word}"))
        }
        ["cargo", "run" | "test" | "bench" | "build" | "clippy" | "doc", ..] => {
            let package = after("-p").or(after("--package"))?;
            let folder = package_folders().get(package);
            let Some(folder) = folder else {
                return (!package.contains('{')).then(|| format!("there is no package {package}"));
            };
            let tests = if folder.ends_with("tests") && package != "tests" { "." } else { "tests" };
            let (kind, name) = [("examples", "--example"), (tests, "--test"), ("benches", "--bench")]
                .into_iter()
                .find_map(|(folder, flag)| Some((folder, after(flag)?)))?;
            let stem = folder.join(kind).join(name);
            let is_there = stem.with_extension("rs").is_file() || stem.join("main.rs").is_file();
            (!is_there && !TO_BE_WRITTEN.contains(&name) && !PLACEHOLDERS.contains(&name))
                .then(|| format!("{package} has no {name} in {kind}"))
        }
        _ => None,
    }
}

/// Returns the folder of each package of the repository, by the package's name.
pub(crate) fn package_folders() -> &'static BTreeMap<String, PathBuf> {
    static FOLDERS: std::sync::LazyLock<BTreeMap<String, PathBuf>> = std::sync::LazyLock::new(|| {
        let files = repository();
        let folders =
            files.keys().filter(|path| path.ends_with("Cargo.toml")).filter_map(|path| path.parent()?.to_str());
        let packages = folders.filter(|folder| !folder.is_empty());
        packages.map(|folder| (super::dependencies::package(folder), root().join(folder))).collect()
    });
    &FOLDERS
}

/// Returns a caching function from `VERB` to the output of `lab VERB --help`, which is empty for an unknown verb.
fn helps() -> impl FnMut(&str) -> String {
    let mut known: BTreeMap<String, String> = BTreeMap::new();
    move |verb| {
        let ask = || {
            // Separate programs implement these two subcommands, and `lab` finds them only in a real workspace.
            let told = if ["submit", "grade"].contains(&verb) {
                let mut lab = std::process::Command::new(env!("CARGO_BIN_EXE_course"));
                lab.args([verb, "--help"]).current_dir(root()).output().expect("it starts")
            } else {
                lab(&[verb, "--help"])
            };
            if told.status.success() { stdout(&told) } else { String::new() }
        };
        known.entry(verb.to_owned()).or_insert_with(ask).clone()
    }
}

#[test]
fn the_commands_on_the_pages_exist() {
    let mut help = helps();
    let (mut count, mut wrong) = (0, Vec::new());
    for (page, text) in pages_in(&repository()) {
        // Fill in the placeholders of the starter's README template, for courses that begin with lab 1, 2 or 3.
        let filled =
            [("1a", "lossy_put", "lossy_put_1a"), ("2a", "reelection", "reelection_2a"), ("3a", "basic", "basic_3a")]
                .map(|(first, word, test)| {
                    text.replace("{first}", first).replace("{word}", word).replace("{test}", test)
                });
        let all: BTreeSet<String> = filled.iter().flat_map(|text| commands(text)).collect();
        for command in all {
            count += 1;
            wrong.extend(misfit(&command, &mut help).map(|why| format!("{}: `{command}`: {why}", page.display())));
        }
    }
    assert!(count > 40, "{count} commands");
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
fn wrong_commands_are_noticed() {
    let mut help = helps();
    for (command, why) in [
        ("cargo lab rum 2a", "lab has no rum"),
        ("cargo lab run 2a --sed 1", "lab run takes no --sed"),
        ("cargo lab run 2f", "no test is called 2f"),
        ("cargo run -p labsim --example lost", "labsim has no lost in examples"),
        ("make everything", "the Makefile has no everything"),
        ("cargo clippy -p rafft", "there is no package rafft"),
    ] {
        assert_eq!(misfit(command, &mut help).as_deref(), Some(why), "{command}");
    }
    for command in
        ["cargo lab run reelection --seed 7", "cargo run -p labsim --example lost_update", "make 2a", "cargo lab"]
    {
        assert_eq!(misfit(command, &mut help), None, "{command}");
    }
    assert_eq!(anchor("What you may rely on, and what is asked"), "what-you-may-rely-on-and-what-is-asked");
    let page = "a [b](c.md#d)\n```sh\nLAB_STACKS=1 A=b cargo lab list # all\n```\nuse `cargo lab\nrun 2a`, [x](y)\n";
    assert_eq!(commands(page), ["cargo lab list", "cargo lab run 2a"]);
    assert_eq!(links(page), ["c.md#d", "y"]);
}
