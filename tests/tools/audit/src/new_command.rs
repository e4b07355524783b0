//! Implements `cargo lab new`, which creates a lab from the files in `tests/tools/audit/lab-template`.
//!
//! Crates, parts, codes and rules share their namespaces with all other labs, so the template derives their names from
//! the name of the lab. Every name is checked before the first file is written.

use std::fs;
use std::path::Path;
use std::process::ExitCode;

use course_config::layout::{LAB_FILE, LABS};
use course_config::{Course, Lab};
use grading::check::{CodeDefinition, RuleId};
use plumbing::cargo;
use runner::cli;
use starter::Files;

/// The path of each file in the new lab's folder, with its contents. Both may contain placeholders.
const TEMPLATE: [(&str, &str); 13] = [
    (LAB_FILE, include_str!("../lab-template/lab.toml.in")),
    ("Cargo.toml", include_str!("../lab-template/Cargo.toml.in")),
    ("README.md", include_str!("../lab-template/README.md.in")),
    ("bugs/{{part}}01-missing-sync.bug", include_str!("../lab-template/bugs/missing-sync.bug.in")),
    ("checks/Cargo.toml", include_str!("../lab-template/checks/Cargo.toml.in")),
    ("checks/clippy.toml", include_str!("../lab-template/checks/clippy.toml.in")),
    ("checks/src/cluster.rs", include_str!("../lab-template/checks/src/cluster.rs.in")),
    ("checks/src/lib.rs", include_str!("../lab-template/checks/src/lib.rs.in")),
    ("docs/{{part}}.md", include_str!("../lab-template/docs/handout.md.in")),
    ("docs/rules.md", include_str!("../lab-template/docs/rules.md.in")),
    ("skeleton/Cargo.toml", include_str!("../lab-template/skeleton/Cargo.toml.in")),
    ("skeleton/src/lib.rs", include_str!("../lab-template/skeleton/src/lib.rs.in")),
    ("src/lib.rs", include_str!("../lab-template/src/lib.rs.in")),
];
const PACKAGES: [&str; 3] = ["{{name}}", "{{name}}-checks", "{{name}}-skeleton"];
const CODES: [&str; 2] = ["{{name}}-wrong-reply", "{{name}}-no-reply"];
const RULES: [&str; 2] = ["{{Name}}Safety", "{{Name}}Progress"];

/// With longer names, rustfmt would wrap the template's lines differently.
const NAME_CHARS_MAX: usize = 20;

/// The words that cannot name a lab or a part, grouped by reason.
const RESERVED: [(&str, &str); 4] = [
    (
        "a Rust keyword",
        "abstract as async await become box break const continue crate do dyn else enum extern false final fn for gen \
         if impl in let loop macro match mod move mut override priv pub ref return self static struct super trait true \
         try type typeof unsafe unsized use virtual where while yield",
    ),
    (
        "reserved by Rust or Cargo",
        "alloc benches build clippy core deps examples incremental rustfmt src std target test",
    ),
    ("reserved by Raftlab", "bugs checks docs habits lab rules skeleton solutions steps student"),
    (
        "a reserved file name on Windows",
        "aux con nul prn com1 com2 com3 com4 com5 com6 com7 com8 com9 lpt1 lpt2 lpt3 lpt4 lpt5 lpt6 lpt7 lpt8 lpt9",
    ),
];

/// Create a new lab from a template
///
/// Writes a small working lab to labs/NAME, registers it with the tests, and stages its folder in git. See
/// tests/docs/write-a-lab.md for a tutorial.
#[derive(clap::Args)]
pub(crate) struct New {
    /// The name of the lab's folder and crate: lowercase letters and digits, starting with a letter
    name: String,
    /// The name of the lab's part, as in `cargo lab run PART`; defaults to NAME
    #[arg(long)]
    part: Option<String>,
}

impl New {
    pub(crate) fn execute(&self) -> Result<ExitCode, String> {
        let root = cli::workspace()?;
        let course = Course::read(&root)?;
        let lock = fs::read_to_string(root.join("Cargo.lock")).map_err(|error| format!("Cargo.lock: {error}"))?;
        self.check_name(&root, &course, &lock)
            .map_err(|reason| format!("cannot name a lab `{}`: {reason}; choose another name", self.name))?;
        self.check_part(&root, &course).map_err(|reason| {
            format!("cannot name a part `{}`: {reason}; choose another part name with --part", self.part())
        })?;

        let files = Files::from(TEMPLATE.map(|(path, text)| (self.fill(path).into(), self.fill(text).into_bytes())));
        starter::add_lab(&root, &self.name, &files, || update_lock(&root))?;
        cli::print(&self.fill(
            "Created labs/{{name}} and registered its part `{{part}}`.\n\n\
             Run its tests:     cargo lab run {{part}}\n\
             Create a starter:  cargo lab starter ../{{name}}-course --parts {{part}}\n\
             Read the tutorial: tests/docs/write-a-lab.md\n",
        ));
        Ok(ExitCode::SUCCESS)
    }

    fn part(&self) -> &str {
        self.part.as_deref().unwrap_or(&self.name)
    }

    /// Replaces the placeholders in `text`. The lab's name must have passed [`check_spelling`].
    fn fill(&self, text: &str) -> String {
        let (initial, rest) = self.name.split_at(1);
        text.replace("{{name}}", &self.name)
            .replace("{{Name}}", &(initial.to_uppercase() + rest))
            .replace("{{part}}", self.part())
            .replace("{{PART}}", &self.part().to_uppercase())
    }

    fn check_name(&self, root: &Path, course: &Course, lock: &str) -> Result<(), String> {
        let name = &self.name;
        check_spelling(name)?;
        if name.starts_with(|first: char| first.is_ascii_digit()) {
            return Err("a crate name must start with a letter".to_owned());
        }
        if let Some(lab) = course.labs.iter().find(|lab| lab.name() == name) {
            return Err(format!("{} already exists", lab.folder));
        }
        // Some file systems ignore case.
        let mut entries = fs::read_dir(root.join(LABS)).into_iter().flatten().flatten();
        if let Some(entry) = entries.find(|entry| entry.file_name().eq_ignore_ascii_case(name)) {
            return Err(format!("{LABS}/{} already exists", entry.file_name().display()));
        }
        let packages = PACKAGES.map(|package| self.fill(package));
        let mut locked = lock.lines().filter_map(|line| line.strip_circumfix("name = \"", '"'));
        if let Some(package) = locked.find(|package| packages.contains(&package.to_lowercase().replace('_', "-"))) {
            return Err(format!("the workspace already uses a crate named `{package}`"));
        }
        let own = Vec::from_iter(CODES.iter().chain(&RULES).map(|id| self.fill(id)));
        let mut ids = CodeDefinition::all().map(|code| code.name()).chain(RuleId::all().map(RuleId::as_str));
        match ids.find(|id| own.iter().any(|own| own.eq_ignore_ascii_case(id))) {
            Some(id) => Err(format!("it would define `{id}`, which is already a code or a rule")),
            None => Ok(()),
        }
    }

    fn check_part(&self, root: &Path, course: &Course) -> Result<(), String> {
        let name = self.part();
        check_spelling(name)?;
        // Check the lab manifests, because they also list the parts that the course has dropped.
        for lab in &course.labs {
            if lab.part(name).is_some() || lab.aliases.iter().any(|alias| alias.name.eq_ignore_ascii_case(name)) {
                return Err(format!("{}/{LAB_FILE} already uses that name", lab.folder));
            }
        }
        // Each part is also a make target.
        for file in ["Makefile", "tests/tools/audit/targets.mk"] {
            if fs::read_to_string(root.join(file)).is_ok_and(|text| text.contains(&format!("\n{name}:"))) {
                return Err(format!("{file} already defines `make {name}`"));
            }
        }
        let own = Lab::parse(&self.name, self.fill(TEMPLATE[0].1).as_bytes())?;
        course.labs.iter().try_for_each(|other| check_filters(&own, other).and_then(|()| check_filters(other, &own)))
    }
}

fn check_spelling(name: &str) -> Result<(), String> {
    if !name.chars().all(|char| char.is_ascii_lowercase() || char.is_ascii_digit()) {
        return Err("only lowercase letters (a to z) and digits are allowed".to_owned());
    }
    if !name.chars().any(|char| char.is_ascii_lowercase()) {
        return Err("the name must contain a letter".to_owned());
    }
    if name.len() > NAME_CHARS_MAX {
        return Err(format!("the name is longer than {NAME_CHARS_MAX} characters"));
    }
    match RESERVED.iter().find(|(_, words)| words.split(' ').any(|word| word == name)) {
        Some((reason, _)) => Err(format!("it is {reason}")),
        None => Ok(()),
    }
}

/// Checks that `cargo test PART` runs no test of `other` for any part of `lab`. Test filters match substrings.
fn check_filters(lab: &Lab, other: &Lab) -> Result<(), String> {
    for test in other.parts.iter().flat_map(|part| part.tests.keys().chain(&part.steps)) {
        if let Some(part) = lab.parts.iter().find(|part| test.contains(&part.name)) {
            return Err(format!("`cargo test {}` would also run `{test}`", part.name));
        }
    }
    Ok(())
}

/// Adds the new crates to the lock file, which starters and the grader rely on. No other version changes.
fn update_lock(root: &Path) -> Result<(), String> {
    let output = cargo::command().args(["update", "--workspace", "--offline"]).current_dir(root).output();
    let output = output.map_err(cargo::unstarted)?;
    if output.status.success() {
        return Ok(());
    }
    Err(format!("cannot update Cargo.lock:\n{}", String::from_utf8_lossy(&output.stderr).trim_end()))
}
