//! Tests that two large modules have no import cycles, so that their files can be read in dependency order.
//!
//! One file imports another if it contains a `super::` or `crate::` path that resolves to the other file. Using a name
//! that a `mod.rs` defines or re-exports counts as importing that `mod.rs`, which in turn imports its submodules.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;

use super::root;

/// The folders that must be free of import cycles. Each is a top-level module of its crate.
const FOLDERS: [&str; 2] = ["tests/framework/grading/src/adversary", "tests/tools/grader/src/submission"];

/// The code of each module, by the module's path within its crate.
type Modules = BTreeMap<String, String>;

/// Reads the module in `folder` and its submodules, without comments and tests.
fn read(folder: &Path, module: &str, modules: &mut Modules) {
    for entry in fs::read_dir(folder).unwrap_or_else(|error| panic!("{}: {error}", folder.display())) {
        let path = entry.unwrap().path();
        let name = match path.file_stem().unwrap().to_str().unwrap() {
            "tests" => continue,
            "mod" => module.to_owned(),
            stem => format!("{module}::{stem}"),
        };
        if path.is_dir() {
            read(&path, &name, modules);
        } else if path.extension().is_some_and(|extension| extension == "rs") {
            let text = fs::read_to_string(&path).unwrap();
            let lines = text.lines().take_while(|line| *line != "mod tests {");
            modules.insert(name, lines.filter(|line| !line.trim_start().starts_with("//")).collect());
        }
    }
}

/// Parses the path at the start of `code`, expanding braces. For example, `a::{b, c::D}` gives `a::b` and `a::c::D`.
fn paths(code: &str) -> Vec<String> {
    let mut found = Vec::new();
    let mut prefixes = Vec::new();
    let mut path = String::new();
    for letter in code.chars() {
        match letter {
            _ if letter.is_alphanumeric() || "_:*".contains(letter) => path.push(letter),
            '{' if path.ends_with("::") => prefixes.push(std::mem::take(&mut path)),
            _ => {
                if !path.is_empty() {
                    found.push(prefixes.concat() + &std::mem::take(&mut path));
                }
                if letter == '}' {
                    prefixes.pop();
                }
                if prefixes.is_empty() {
                    break;
                }
            }
        }
    }
    found
}

/// Resolves `path` as written in the module `from`, and returns the innermost of `modules` that it leads into.
fn resolve(from: &str, path: &str, modules: &Modules) -> Option<String> {
    let mut names = Vec::from_iter(from.split("::"));
    for name in path.split("::") {
        match name {
            "crate" => names.clear(),
            "super" => _ = names.pop(),
            _ => names.push(name),
        }
    }
    (1..=names.len()).rev().map(|count| names[..count].join("::")).find(|module| modules.contains_key(module))
}

fn imports(module: &str, modules: &Modules) -> BTreeSet<String> {
    let code = &modules[module];
    let starts = code.match_indices("super::").chain(code.match_indices("crate::"));
    let is_import = |before: &str| !before.ends_with("::") && !before.ends_with("pub(in ");
    let written = starts.filter(|(at, _)| is_import(&code[..*at])).flat_map(|(at, _)| paths(&code[at..]));
    let submodules = modules.keys().filter(|other| other.starts_with(&format!("{module}::"))).cloned();
    let all = written.filter_map(|path| resolve(module, &path, modules)).chain(submodules);
    all.filter(|other| other != module).collect()
}

/// Returns the modules of one cycle, or nothing if there is no cycle.
fn cycle(modules: &Modules) -> Vec<String> {
    let mut left = BTreeMap::from_iter(modules.keys().map(|module| (module.clone(), imports(module, modules))));
    while let Some(lowest) = left.keys().find(|module| left[*module].is_empty()).cloned() {
        left.remove(&lowest);
        left.values_mut().for_each(|imports| _ = imports.remove(&lowest));
    }
    // Each remaining module imports another remaining module, so following imports must lead to a cycle.
    let mut chain = Vec::from_iter(left.keys().next().cloned());
    while let Some(next) = chain.last().and_then(|last| left[last].first()) {
        if let Some(start) = chain.iter().position(|module| module == next) {
            return chain.split_off(start);
        }
        chain.push(next.clone());
    }
    chain
}

#[test]
fn the_files_of_the_adversary_and_of_submissions_form_no_cycle() {
    for folder in FOLDERS {
        let mut modules = Modules::new();
        read(&root().join(folder), folder.rsplit('/').next().unwrap(), &mut modules);
        assert!(modules.len() > 10, "{folder} was not read");
        let cycle = cycle(&modules);
        assert!(cycle.is_empty(), "{cycle:?} import each other; move what they share into a file of its own");
    }
}

#[test]
fn a_cycle_is_found_in_each_form_of_import() {
    let cycle_with = |code: &str| {
        let files = [("top", ""), ("top::a", "use super::{b::B, c};"), ("top::b", code), ("top::c", "")];
        cycle(&files.map(|(module, code)| (module.to_owned(), code.to_owned())).into())
    };
    for code in ["use super::a::A;", "use super::{c::{self, C}, a};", "fn f() { crate::top::a::f() }"] {
        assert_eq!(cycle_with(code), ["top::a", "top::b"], "{code}");
    }
    for code in ["use super::*;", "use super::{Exported, c};", "use crate::top::Exported;"] {
        assert_eq!(cycle_with(code), ["top", "top::a", "top::b"], "{code}");
    }
    assert!(cycle_with("use super::c::C; use crate::other::a;").is_empty());
}
