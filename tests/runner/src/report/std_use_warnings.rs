//! Warns of the uses of std in the student's crates that Linux intercepts, on the systems that do not.
//!
//! Such a use may pass here and fail for a grader on Linux, or the other way round. A warning costs no points and
//! changes no exit code, since the code that it names may never run.

use std::collections::BTreeSet;
use std::fs;
use std::sync::LazyLock;

use course_config::Course;
use std_uses::{ALLOW, Kind, StdUse};

use super::diagnostic::{Diagnostic, Note, SourceLines, Style};
use crate::run::{sources, variable};

/// True if `labsim::interpose!` intercepts std on this system.
const IS_INTERCEPTED: bool = cfg!(all(target_os = "linux", target_env = "gnu"));
/// How many further places a warning lists.
const PLACES_MAX: usize = 20;

/// The uses in the crates of the course's parts. `LAB_STD_USES=1` asks for them on any system, and `0` on none.
static USES: LazyLock<BTreeSet<StdUse>> = LazyLock::new(|| {
    let is_wanted = variable("LAB_STD_USES").map_or(!IS_INTERCEPTED, |value| value != "0");
    let Some(root) = is_wanted.then(sources::root).flatten() else { return BTreeSet::new() };
    let crates =
        BTreeSet::from_iter(Course::read(&root).unwrap_or_default().parts.into_iter().map(|part| part.package));
    let read = |path: &str| fs::read_to_string(root.join(path)).ok();
    crates.iter().flat_map(|folder| std_uses::find(&format!("{folder}/src/lib.rs"), &read)).collect()
});

/// The words of the warning for one kind of use.
struct Wording {
    code: &'static str,
    title: &'static str,
    on_linux: &'static str,
    elsewhere: &'static str,
    instead: &'static str,
}

fn wording(kind: Kind) -> Wording {
    match kind {
        Kind::Sleep => Wording {
            code: "std-sleep",
            title: "std's sleep stops the whole simulation",
            on_linux: "each run that gets here fails",
            elsewhere: "the run may pass, but no virtual time passes in the sleep",
            instead: "labsim::thread::sleep",
        },
        Kind::Thread => Wording {
            code: "std-thread",
            title: "a thread of std runs outside of the simulation",
            on_linux: "each run that gets here fails",
            elsewhere: "the run may pass, or fail by chance",
            instead: "labsim::thread::spawn, or labsim::std_like::thread for std::thread",
        },
        Kind::Clock => Wording {
            code: "std-clock",
            title: "std's clock shows the machine's time",
            on_linux: "it shows virtual time",
            elsewhere: "it hardly moves during a run, so timeouts come late, and a correct program may fail",
            instead: "labsim::time::Instant",
        },
        Kind::HashOrder => Wording {
            code: "hash-order",
            title: "this may depend on the order of a HashMap or a HashSet",
            on_linux: "the seed decides the order",
            elsewhere: "the order changes with each run, so a seed does not repeat its run",
            instead: "BTreeMap or BTreeSet",
        },
        Kind::Random => Wording {
            code: "os-random",
            title: "these random numbers come from the machine",
            on_linux: "the seed decides them",
            elsewhere: "they change with each run, so a seed does not repeat its run",
            instead: "labsim::rand::between or labsim::rand::below",
        },
    }
}

fn place(found: &StdUse) -> String {
    format!("{}:{}:{}", found.file, found.line, found.column)
}

/// Returns the uses of each kind that has any.
fn by_kind() -> Vec<Vec<&'static StdUse>> {
    Vec::from_iter(USES.iter()).chunk_by(|one, other| one.kind == other.kind).map(<[_]>::to_vec).collect()
}

/// Returns a warning for each kind of use, with all its places. The text is empty if there is nothing to warn of.
pub(crate) fn std_use_warnings(style: Style) -> String {
    let warning = |uses: Vec<&StdUse>| {
        let Wording { code, title, on_linux, elsewhere, instead } = wording(uses[0].kind);
        let notes = vec![
            Note::verbatim("also at", uses[1..].iter().copied().map(place)).at_most(PLACES_MAX),
            Note::of("on Linux", [on_linux], 0),
            Note::of("on macOS and Windows", [elsewhere], 0),
            Note::of("help", [format!("write {instead}")], 0),
            Note::of("note", [format!("if the line does no harm, end it with `// {ALLOW}`")], 0),
        ];
        let (first, source_lines) = (place(uses[0]), SourceLines::Marked);
        let diagnostic =
            Diagnostic { is_warning: true, code, title, place: Some(&first), label: None, source_lines, notes };
        format!("\n{}", diagnostic.render(style))
    };
    by_kind().into_iter().map(warning).collect()
}

/// Returns a line for each kind of use, to follow the report of a failure whose cause it may be.
pub(crate) fn std_use_reminder() -> String {
    let line = |uses: Vec<&StdUse>| {
        let Wording { code, instead, .. } = wording(uses[0].kind);
        format!("warning[{code}]: {}: write {instead}\n", place(uses[0]))
    };
    by_kind().into_iter().map(line).collect()
}
