//! The pages in Markdown: links lead somewhere, and commands are ones that there are.
//!
//! A link within the workspace must name a file, and behind `#` a heading of it. Of a command
//! its verb, its flags and the tests that it names must exist; so must examples, tests and
//! targets of make.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Component, Path, PathBuf};

use course::starter::{Course, Starter};
use tests::suites::{PARTS, all};

use super::command::{lab, stdout};
use super::root;

/// Words in commands that stand for something.
const PLACEHOLDERS: [&str; 8] = ["TEST", "NAME", "S", "FILE", "FILE..", "DIR", "PART", "N"];
/// Pages that say so of a program that the reader is to write.
const TO_BE_WRITTEN: [&str; 2] = ["mine", "muted_leader"];

/// Every page, by its path from the root on.
fn pages() -> BTreeMap<PathBuf, String> {
    let mut pages = BTreeMap::new();
    let mut folders = vec![root().to_owned()];
    while let Some(folder) = folders.pop() {
        for entry in fs::read_dir(&folder).unwrap_or_else(|error| panic!("{}: {error}", folder.display())) {
            let path = entry.expect("the folder can be read").path();
            let name = path.file_name().unwrap_or_default().to_string_lossy().into_owned();
            if path.is_dir() && name != "target" && !name.starts_with('.') {
                folders.push(path);
            } else if name.ends_with(".md") {
                let text = fs::read_to_string(&path).unwrap_or_else(|error| panic!("{}: {error}", path.display()));
                pages.insert(path.strip_prefix(root()).expect("it lies there").to_owned(), text);
            }
        }
    }
    pages
}

/// A page's lines outside of blocks of code, and those inside of blocks of that language.
fn split<'a>(text: &'a str, language: &str) -> (Vec<&'a str>, Vec<&'a str>) {
    let (mut prose, mut code) = (Vec::new(), Vec::new());
    let mut block: Option<&str> = None;
    for line in text.lines() {
        match (block, line.strip_prefix("```")) {
            (None, Some(begun)) => block = Some(begun),
            (Some(_), Some(_)) => block = None,
            (None, None) => prose.push(line),
            (Some(begun), None) if begun == language => code.push(line),
            _ => {}
        }
    }
    (prose, code)
}

/// What a heading is called behind `#`, as GitHub does it.
fn anchor(heading: &str) -> String {
    let kept = heading.trim().chars().filter(|char| char.is_alphanumeric() || " -_".contains(*char));
    kept.map(|char| if char == ' ' { '-' } else { char.to_ascii_lowercase() }).collect()
}

fn anchors(text: &str) -> BTreeSet<String> {
    let (prose, _) = split(text, "");
    prose.into_iter().filter(|line| line.starts_with('#')).map(|line| anchor(line.trim_start_matches('#'))).collect()
}

/// The targets of links in a text: what stands in `](..)`.
fn links(text: &str) -> Vec<String> {
    // A link may be broken over two lines.
    let (prose, _) = split(text, "");
    let prose = prose.join("\n");
    prose.split("](").skip(1).filter_map(|rest| Some(rest.split_once(')')?.0.to_owned())).collect()
}

/// Links that lead nowhere, of so many. `read` has what there is, files and folders, by their
/// paths from the root on.
fn broken_links(pages: &BTreeMap<PathBuf, String>, read: &dyn Fn(&Path) -> Option<String>) -> (usize, Vec<String>) {
    let (mut count, mut broken) = (0, Vec::new());
    for (page, text) in pages {
        let folder = page.parent().unwrap_or(Path::new(""));
        for link in links(text).into_iter().filter(|link| !link.contains("://") && !link.starts_with('{')) {
            count += 1;
            let (file, heading) = link.split_once('#').unwrap_or((&link, ""));
            let target = if file.is_empty() { page.clone() } else { without_detours(&folder.join(file)) };
            let leads = read(&target).is_some_and(|text| heading.is_empty() || anchors(&text).contains(heading));
            if !leads {
                broken.push(format!("{}: {link}", page.display()));
            }
        }
    }
    (count, broken)
}

/// `a/../b` is `b`.
fn without_detours(path: &Path) -> PathBuf {
    path.components().fold(PathBuf::new(), |mut whole, part| {
        if part == Component::ParentDir {
            whole.pop();
        } else {
            whole.push(part);
        }
        whole
    })
}

#[test]
fn links_lead_somewhere() {
    let read = |path: &Path| {
        let whole = root().join(path);
        if whole.is_dir() { Some(String::new()) } else { fs::read(whole).ok().map(lossy) }
    };
    // A starter's first page is read where the starter has it.
    let mut pages = pages();
    pages.retain(|page, _| !page.starts_with("tests/starter"));
    let (count, broken) = broken_links(&pages, &read);
    assert!(count > 40, "{count} links");
    assert!(broken.is_empty(), "links that lead nowhere:\n{}", broken.join("\n"));
}

fn lossy(bytes: Vec<u8>) -> String {
    String::from_utf8_lossy(&bytes).into_owned()
}

/// Whatever its parts are.
#[test]
fn links_of_a_starter_lead_somewhere() {
    let course = Course::read(root()).unwrap_or_else(|error| panic!("{error}"));
    for parts in
        [PARTS, &PARTS[..1], &PARTS[..2], &PARTS[..6], &[&PARTS[..4], &PARTS[5..]].concat(), &PARTS[5..], &PARTS[5..6]]
    {
        let names: Vec<&str> = parts.iter().map(|part| part.name).collect();
        let starter = Starter::new(&course, &names).unwrap_or_else(|error| panic!("{error}"));
        let read = |path: &Path| match starter.files().get(path) {
            Some(bytes) => Some(lossy(bytes.clone())),
            None => starter.files().keys().any(|file| file.starts_with(path)).then(String::new),
        };
        let is_page = |path: &&PathBuf| path.extension().is_some_and(|extension| extension == "md");
        let pages = starter.files().keys().filter(is_page);
        let pages: BTreeMap<PathBuf, String> =
            pages.map(|page| (page.clone(), read(page).unwrap_or_default())).collect();
        let (count, broken) = broken_links(&pages, &read);
        assert!(count > 40, "{names:?}: {count} links");
        assert!(broken.is_empty(), "{names:?}: links that lead nowhere:\n{}", broken.join("\n"));
        assert!(!pages[Path::new("README.md")].contains('{'), "{names:?}: something is not filled in");
    }
}

/// A panic of the skeletons names the part's page.
#[test]
fn each_part_has_a_page_that_the_skeleton_names() {
    for part in PARTS {
        let package = if part.name.starts_with('2') { "raft" } else { "kvraft" };
        let page = format!("{package}/docs/{}.md", part.name);
        assert!(pages().contains_key(Path::new(&page)), "there is no {page}");
        if part.name == "2e" {
            continue; // The bonus has no function of its own.
        }
        let panics = format!("{}: not implemented yet: {page}\"", part.name.to_uppercase());
        let sources = fs::read_dir(root().join(package).join("skeleton/src")).expect("it is there");
        let sources = sources.filter_map(|file| fs::read_to_string(file.ok()?.path()).ok());
        assert!(sources.into_iter().any(|text| text.contains(&panics)), "no skeleton says {panics}");
    }
}

/// What a page shows of a debugger that is not so: a line of source under a number that no file
/// has which the page names, or a thread that waits where nothing waits. And how much it shows.
fn stale_quotes(page: &str) -> (usize, Vec<String>) {
    let places: BTreeSet<&str> = page.split_whitespace().filter(|word| word.contains(".rs:")).collect();
    let places: Vec<(&str, &str)> = places.into_iter().filter_map(|place| place.split_once(':')).collect();
    let files: BTreeSet<&str> = places.iter().map(|(file, _)| *file).collect();
    let files: BTreeMap<&str, String> =
        files.into_iter().filter_map(|file| Some((file, fs::read_to_string(root().join(file)).ok()?))).collect();
    let source = |file: &str, line: usize| files.get(file)?.lines().nth(line.checked_sub(1)?);
    let number = |text: &str| text.chars().take_while(char::is_ascii_digit).collect::<String>().parse::<usize>().ok();
    let (mut count, mut stale) = (0, Vec::new());
    for line in page.lines() {
        let quoted = line.trim_start_matches("->").trim_start().split_once('\t');
        let is_right = if let Some((at, code)) = quoted.and_then(|(at, code)| Some((number(at)?, code))) {
            files.keys().any(|file| source(file, at) == Some(code))
        } else if let Some((_, waits)) = line.split_once(" waits (") {
            let place = waits.split_whitespace().find_map(|word| word.split_once(".rs:"));
            let Some((file, at)) = place else { continue };
            let code = number(at).and_then(|at| source(&format!("{file}.rs"), at)).unwrap_or_default();
            ["wait", "sleep", "recv", " in "].iter().any(|word| code.contains(word))
        } else {
            continue;
        };
        count += 1;
        stale.extend((!is_right).then(|| line.to_owned()));
    }
    (count, stale)
}

#[test]
fn what_a_debugger_shows_is_there() {
    let (mut count, mut stale) = (0, Vec::new());
    for (path, page) in pages() {
        let (quotes, wrong) = stale_quotes(&page);
        count += quotes;
        stale.extend(wrong.into_iter().map(|line| format!("{}: {line}", path.display())));
    }
    assert!(count > 20, "{count} lines");
    assert!(stale.is_empty(), "not so any more; make the session of the page again:\n{}", stale.join("\n"));
}

/// The commands of a page: lines of its shell blocks, and what stands between backticks.
fn commands(text: &str) -> Vec<String> {
    let (prose, shell) = split(text, "sh");
    let prose = prose.join("\n");
    let inline = prose.split('`').skip(1).step_by(2).map(|code| code.replace('\n', " "));
    let lines = shell.iter().map(|line| line.split(" #").next().unwrap_or_default().trim().to_owned());
    let is_command = |command: &String| command.starts_with("cargo ") || command.starts_with("make ");
    lines.chain(inline).map(|line| without_settings(&line).to_owned()).filter(is_command).collect()
}

/// A command without what is set for it alone: `LAB_SEED=17 ..`.
fn without_settings(command: &str) -> &str {
    match command.split_once(' ') {
        Some((setting, rest)) if setting.contains('=') && !setting.starts_with('-') => {
            without_settings(rest.trim_start())
        }
        _ => command,
    }
}

/// Why a command cannot be what its page says. `help` tells what a verb of `lab` takes.
fn misfit(command: &str, help: &mut impl FnMut(&str) -> String) -> Option<String> {
    let words: Vec<&str> = command.split([' ', ',']).filter(|word| !word.is_empty()).collect();
    let after = |flag: &str| words.iter().position(|word| *word == flag).and_then(|at| words.get(at + 1)).copied();
    match words[..] {
        ["make", target, ..] => {
            let files = ["Makefile", "tests/course/targets.mk"].map(|file| fs::read_to_string(root().join(file)));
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
                    || PARTS.iter().any(|part| part.name == **word)
                    || all().any(|test| test.name.contains(**word))
            };
            named.filter(|word| !is_there(word)).map(|word| format!("no test is called {word}"))
        }
        ["cargo", "run" | "test" | "bench" | "build" | "clippy" | "doc", ..] => {
            let package = after("-p").or(after("--package"))?;
            let folders =
                ["", "tests", "kvraft"].map(|folder| root().join(folder).join(package.replace("-tests", "/tests")));
            let folder = folders.iter().find(|folder| folder.join("Cargo.toml").is_file());
            let Some(folder) = folder else {
                return (!package.contains('{')).then(|| format!("there is no package {package}"));
            };
            let tests = if package.ends_with("-tests") { "." } else { "tests" };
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

/// What `lab VERB --help` says; nothing if there is no such verb.
fn helps() -> impl FnMut(&str) -> String {
    let mut known: BTreeMap<String, String> = BTreeMap::new();
    move |verb| {
        let ask = || {
            let told = lab(&[verb, "--help"]);
            if told.status.success() { stdout(&told) } else { String::new() }
        };
        known.entry(verb.to_owned()).or_insert_with(ask).clone()
    }
}

#[test]
fn commands_are_ones_that_there_are() {
    let mut help = helps();
    let (mut count, mut wrong) = (0, Vec::new());
    for (page, text) in pages() {
        // A starter's page is filled in when the starter is made; its Raft is given, or not.
        let filled = [("2a", "reelection", "reelection_2a"), ("3a", "basic", "basic_3a")]
            .map(|(first, word, test)| text.replace("{first}", first).replace("{word}", word).replace("{test}", test));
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
