//! Tests that the commands in the project's pages can be pasted into a shell.
//!
//! An interactive zsh, which is the default shell on macOS, does not treat `#` as the start of a comment. It also expands
//! some characters that bash leaves alone. `.ci/quick-start` pastes a starter's commands into a real zsh.

use std::path::Path;

use pulldown_cmark::{CodeBlockKind, Event, Tag, TagEnd};
use starter::Files;

use super::markdown_pages::{events, repository};
use super::project_file;
use super::starter::{ALL_PARTS, starter, text};

/// The languages of code blocks that contain only commands.
const SHELLS: [&str; 4] = ["sh", "bash", "zsh", "shell"];
/// Text outside a shell block counts as a command if it begins with one of these.
const BEGINNINGS: [&str; 7] = ["cargo ", "lab ", "cluster ", "make ", "git ", ".ci/", "LAB_"];

/// Returns the commands in a page's code blocks and inline code.
fn commands(page: &str) -> Vec<String> {
    let is_command = |line: &&str| BEGINNINGS.iter().any(|beginning| line.starts_with(beginning));
    let (mut commands, mut language) = (Vec::new(), None);
    for event in events(page) {
        match (event, language.as_deref()) {
            (Event::Start(Tag::CodeBlock(CodeBlockKind::Fenced(name))), _) => language = Some(name.to_string()),
            (Event::Start(Tag::CodeBlock(CodeBlockKind::Indented)), _) => language = Some(String::new()),
            (Event::End(TagEnd::CodeBlock), _) => language = None,
            // A script is saved in a file, where comments work.
            (Event::Text(block), Some(_)) if block.starts_with("#!") => {}
            (Event::Text(block), Some(name)) if SHELLS.contains(&name) => {
                commands.extend(block.lines().map(str::to_owned));
            }
            (Event::Text(block), Some(_)) => {
                let typed = block.lines().filter_map(|line| line.strip_prefix("$ ").or(Some(line).filter(is_command)));
                commands.extend(typed.map(str::to_owned));
            }
            (Event::Code(code), _) if is_command(&&*code) => commands.push(code.to_string()),
            _ => {}
        }
    }
    commands
}

/// Returns a command with `_` in place of each character that is in quotes.
fn outside_quotes(command: &str) -> String {
    let mut open_quote = None;
    let mask = |char| match open_quote {
        Some(quote) => {
            open_quote = (char != quote).then_some(quote);
            '_'
        }
        None => {
            open_quote = ['"', '\''].contains(&char).then_some(char);
            char
        }
    };
    command.chars().map(mask).collect()
}

/// Returns the reason why a command cannot be pasted. `*` is allowed, because the pages use it to match files.
fn obstacle(command: &str) -> Option<&'static str> {
    outside_quotes(command).split_whitespace().find_map(|word| match word {
        _ if word.starts_with('#') => Some("zsh does not accept a comment"),
        _ if word.contains(['?', '[']) => Some("zsh rejects a pattern that matches no file"),
        _ if word.contains('!') => Some("the shell expands `!` from its history"),
        _ if word.starts_with('=') => Some("zsh expands `=word` to a program's path"),
        _ if word.contains('<') && word.contains('>') => Some("the shell reads `<word>` as a redirection"),
        "&&" => Some("PowerShell 5.1 rejects `&&`"),
        _ => None,
    })
}

/// Returns the Markdown in a page, in a template for a page, or in the module comment of a Rust file.
fn markdown(path: &Path, bytes: &[u8]) -> Option<String> {
    let (name, text) = (path.to_str()?, str::from_utf8(bytes).ok()?);
    if name.ends_with(".rs") {
        let comment = text.lines().filter_map(|line| line.strip_prefix("//!"));
        return Some(comment.map(|line| format!("{}\n", line.strip_prefix(' ').unwrap_or(line))).collect());
    }
    (name.ends_with(".md") || name.ends_with(".md.in")).then(|| text.to_owned())
}

#[track_caller]
fn assert_can_be_pasted(files: &Files) {
    let (mut count, mut wrong) = (0, Vec::new());
    for (path, bytes) in files {
        for command in commands(&markdown(path, bytes).unwrap_or_default()) {
            count += 1;
            wrong.extend(obstacle(&command).map(|why| format!("{}: `{command}`: {why}", path.display())));
        }
    }
    assert!(count > 100, "{count} commands");
    assert!(wrong.is_empty(), "{} commands cannot be pasted:\n{}", wrong.len(), wrong.join("\n"));
}

#[test]
fn the_repositorys_commands_can_be_pasted() {
    assert_can_be_pasted(&repository());
}

#[test]
fn a_starters_commands_can_be_pasted() {
    assert_can_be_pasted(starter(ALL_PARTS).files());
}

#[test]
fn both_quick_starts_select_a_seed_in_powershell() {
    for page in [project_file("README.md"), text(&starter(""), "README.md")] {
        let quick_start = page.split("\n## ").find(|section| section.contains("LAB_SEED=7")).unwrap();
        assert!(quick_start.contains("cargo test --config \"env.LAB_SEED='7'\""), "{quick_start}");
    }
}

#[test]
fn a_comment_is_noticed_in_every_kind_of_block() {
    let obstacles = |page| commands(page).iter().filter_map(|command| obstacle(command)).count();
    for page in [
        "```sh\ncd raft  # the lab\n```",
        "```bash\n# the lab\ncd raft\n```",
        "```console\n$ ls # all\n# output\n```",
        "1. Run:\n\n   ```sh\n   ls # all\n   ```",
        "Run:\n\n    cargo test # all",
        "Run `cargo test # all`.",
    ] {
        assert_eq!(obstacles(page), 1, "{page}");
    }
    assert_eq!(obstacles("```sh\n#!/bin/sh\n# a script\n```\n```scenario\n# a scenario\n```"), 0);
}

#[test]
fn special_characters_are_accepted_only_in_quotes() {
    for word in ["#", "a?", "[--real]", "!a", "=a", "<TEST>", "&&"] {
        assert!(obstacle(&format!("lab run {word}")).is_some(), "{word}");
        assert_eq!(obstacle(&format!("lab run '{word}' >out-*.txt")), None, "{word}");
    }
}
