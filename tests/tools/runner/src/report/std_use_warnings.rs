//! Warns when the student's crates use `std` features that bypass the simulator and may go undetected in a test run.
//!
//! Some features are intercepted only on Linux, so code that uses them may pass on another platform and fail when it is
//! graded on Linux, or vice versa. The others, such as locks and statics, are reported on every platform. These
//! warnings affect neither the score nor the exit code, because the flagged code might never run.

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::LazyLock;

use grading::suites::course;
use std_uses::{ALLOW, Kind, StdUse};

use super::diagnostic::{Diagnostic, Note, SourceLines, Style};
use crate::run::{scan_cache, sources, submission, variable};

/// True if `labsim::interpose!` intercepts std on this system.
const IS_INTERCEPTED: bool = cfg!(all(target_os = "linux", target_env = "gnu"));
/// How many further places a warning lists.
const PLACES_MAX: usize = 20;

/// The problematic uses of `std` in the lab crates. `LAB_STD_USES=1` reports all kinds on any system, and `0` none.
static USES: LazyLock<BTreeSet<StdUse>> = LazyLock::new(|| {
    let asked = variable("LAB_STD_USES").map(|value| value != "0");
    // Skip the scan when grading on Linux, because the warnings do not affect the score.
    let is_wanted = asked.unwrap_or(!(IS_INTERCEPTED && submission::is_graded()));
    let Some(root) = is_wanted.then(sources::root).flatten() else { return BTreeSet::new() };
    let crates = BTreeSet::from_iter(course().parts.iter().map(|part| &part.package));
    let is_intercepted = IS_INTERCEPTED && asked.is_none();
    crates.iter().flat_map(|folder| uses_in(&root, folder, is_intercepted)).collect()
});

/// Scans the crate in `folder` for problematic uses of `std`. With `is_intercepted`, it skips those that Linux
/// intercepts.
fn uses_in(root: &Path, folder: &str, is_intercepted: bool) -> Vec<StdUse> {
    let find = if is_intercepted { std_uses::find_unintercepted } else { std_uses::find };
    let version = format!("{} {folder} {is_intercepted}", sources::build_id());
    scan_cache::cached(root, &format!("std-uses-{folder}"), &version, |inputs| {
        find(&format!("{folder}/src/lib.rs"), &|path| inputs.read(path))
    })
}

/// The text of the warning for one kind of `std` use.
struct Wording {
    code: &'static str,
    title: &'static str,
    effect: Effect,
    instead: &'static str,
}

/// How using a `std` feature affects a run, which may depend on the operating system.
enum Effect {
    Everywhere(&'static str),
    BySystem { on_linux: &'static str, elsewhere: &'static str },
}

fn wording(kind: Kind) -> Wording {
    match kind {
        Kind::Sleep => Wording {
            code: "std-sleep",
            title: "std's sleep blocks the whole simulation",
            effect: Effect::BySystem {
                on_linux: "every run that reaches this line fails",
                elsewhere: "the run may pass, but virtual time does not advance during the sleep",
            },
            instead: "labsim::thread::sleep",
        },
        Kind::Thread => Wording {
            code: "std-thread",
            title: "a std thread runs outside the simulation",
            effect: Effect::BySystem {
                on_linux: "every run that reaches this line fails",
                elsewhere: "the run passes or fails unpredictably",
            },
            instead: "labsim::thread::spawn(\"name\", move || work())",
        },
        Kind::Clock => Wording {
            code: "std-clock",
            title: "std's clock measures real time",
            effect: Effect::BySystem {
                on_linux: "the clock returns virtual time instead",
                elsewhere: "real time barely advances during a run, so timeouts fire late and a correct program may \
                            fail",
            },
            instead: "labsim::time::Instant",
        },
        Kind::HashOrder => Wording {
            code: "hash-order",
            title: "this may depend on HashMap or HashSet iteration order",
            effect: Effect::BySystem {
                on_linux: "the seed determines the order",
                elsewhere: "the order changes with each run, so runs are not reproducible",
            },
            instead: "BTreeMap or BTreeSet",
        },
        Kind::Random => Wording {
            code: "os-random",
            title: "these random numbers come from the operating system",
            effect: Effect::BySystem {
                on_linux: "the seed determines the numbers",
                elsewhere: "the numbers change with each run, so runs are not reproducible",
            },
            instead: "labsim::rand::rng(), or labsim::rand::between(shortest..longest) for a Duration",
        },
        Kind::Lock => Wording {
            code: "std-lock",
            title: "waiting on this std primitive blocks the whole simulation",
            effect: Effect::Everywhere("a run fails if a thread blocks here, which may happen only with rare seeds"),
            instead: "labsim::sync::{Mutex, RwLock, Condvar, Barrier}, as in `let guard = mutex.lock();`, \
                      labsim::sync::{Once, OnceLock, LazyLock} or labsim::thread::park",
        },
        Kind::Channel => Wording {
            code: "std-channel",
            title: "waiting on this channel blocks the whole simulation",
            effect: Effect::Everywhere("a run fails if a thread blocks here, which may happen only with rare seeds"),
            instead: "labsim::channel::unbounded() or labsim::channel::bounded(1)",
        },
        Kind::Static => Wording {
            code: "std-static",
            title: "this static keeps its value from one run to the next",
            effect: Effect::Everywhere("if a run changes the value, a later run may differ when it is replayed alone"),
            instead: "labsim::sync::atomic or labsim::sync::{Once, OnceLock, LazyLock}, which are reset for each run",
        },
        Kind::ThreadLocal => Wording {
            code: "std-thread-local",
            title: "std treats all simulated threads as one thread",
            effect: Effect::Everywhere("the threads of all servers share one ID, one name and each thread-local value"),
            instead: "labsim::thread::current or labsim::thread_local!",
        },
        Kind::Yield => Wording {
            code: "std-yield",
            title: "std's yield_now does not let another simulated thread run",
            effect: Effect::Everywhere("a loop that relies on it to wait for another thread never ends"),
            instead: "labsim::thread::yield_now",
        },
        Kind::Machine => Wording {
            code: "machine-value",
            title: "this value comes from the machine, not from the seed",
            effect: Effect::Everywhere("a run that depends on it may differ when it is replayed or graded"),
            instead: "a constant, or labsim::rand::next_u64() for an ID",
        },
    }
}

fn place(found: &StdUse) -> String {
    format!("{}:{}:{}", found.file, found.line, found.column)
}

/// Groups the uses of `std` by kind.
fn by_kind() -> Vec<Vec<&'static StdUse>> {
    Vec::from_iter(USES.iter()).chunk_by(|one, other| one.kind == other.kind).map(<[_]>::to_vec).collect()
}

/// Returns one warning for each kind of `std` use, listing its locations, or an empty string if there are none.
pub(crate) fn std_use_warnings(style: Style) -> String {
    let warning = |uses: Vec<&StdUse>| {
        let Wording { code, title, effect, instead } = wording(uses[0].kind);
        let mut notes = vec![Note::verbatim("also at", uses[1..].iter().copied().map(place)).at_most(PLACES_MAX)];
        match effect {
            Effect::Everywhere(effect) => notes.push(Note::of("why", [effect], 0)),
            Effect::BySystem { on_linux, elsewhere } => {
                notes.push(Note::of("on Linux", [on_linux], 0));
                notes.push(Note::of("on macOS and Windows", [elsewhere], 0));
            }
        }
        notes.push(Note::of("help", [format!("use {instead}")], 0));
        notes.push(Note::of("note", [format!("to silence this warning, end the line with `// {ALLOW}`")], 0));
        let (first, source_lines) = (place(uses[0]), SourceLines::Marked);
        let diagnostic = Diagnostic {
            is_warning: true,
            code,
            title,
            place: Some(&first),
            source_lines,
            notes,
            ..Diagnostic::default()
        };
        format!("\n{}", diagnostic.render(style))
    };
    by_kind().into_iter().map(warning).collect()
}

/// Returns a one-line warning for each kind of `std` use. These follow a failure report, as they may be its cause.
pub(crate) fn std_use_reminder() -> String {
    let line = |uses: Vec<&StdUse>| {
        let Wording { code, instead, .. } = wording(uses[0].kind);
        format!("warning[{code}]: {}: use {instead}\n", place(uses[0]))
    };
    by_kind().into_iter().map(line).collect()
}
