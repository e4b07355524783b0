//! Captures call stacks for failure reports, and trims them to the frames of the student's own code.
//!
//! Of a stack in a simulation, most frames are the simulator's, std's and the machine's. What
//! matters is the innermost line of the program's own code, its callers, and the call in which it
//! is stuck.

use std::fmt::Write;
use std::path::{Path, PathBuf};
use std::sync::{LazyLock, OnceLock};

/// The most frames that are read from a stack. A recursion that overflows a stack has thousands.
pub(crate) const DEPTH_MAX: usize = 128;

const FRAMES_SHOWN: usize = 12;

/// The function that [`set_provided_code`] has registered.
static IS_PROVIDED: OnceLock<fn(&str) -> bool> = OnceLock::new();

/// Registers a function that recognizes the source locations of a test framework and its libraries. A report of the CPU
/// limit skips such a location in favor of its caller, and a record has no `flow` events for it. Only the first call in
/// a process has an effect.
pub fn set_provided_code(is_provided: fn(&str) -> bool) {
    IS_PROVIDED.get_or_init(|| is_provided);
}

/// Returns true if the function from [`set_provided_code`] recognizes `place`.
pub(crate) fn is_provided(place: &str) -> bool {
    IS_PROVIDED.get().is_some_and(|test| test(place))
}

/// The stack of one thread, innermost frame first.
pub(crate) struct Stack {
    frames: Vec<Frame>,
    /// True if the stack had more than [`DEPTH_MAX`] frames.
    cut: bool,
}

struct Frame {
    function: String,
    place: Option<String>,
    /// True if the frame's place has a line number, and not only a file.
    has_line: bool,
    /// True if the frame belongs neither to labsim nor to a library.
    is_students: bool,
}

/// The return addresses on the calling thread's stack.
pub(crate) fn addresses() -> Vec<usize> {
    let mut addresses = Vec::new();
    backtrace::trace(|frame| {
        addresses.push(frame.ip() as usize);
        addresses.len() < DEPTH_MAX
    });
    addresses
}

/// Like [`addresses`], but on Unix it avoids the process-wide lock of the `backtrace` crate. A run must not wait for that
/// lock, and a run that is abandoned must not keep it.
pub(crate) fn addresses_without_lock() -> Vec<u64> {
    let mut addresses = Vec::new();
    let collect = |frame: &backtrace::Frame| {
        addresses.push(frame.ip() as u64);
        addresses.len() < DEPTH_MAX
    };
    if cfg!(unix) {
        // SAFETY: on Unix, this calls `_Unwind_Backtrace`, which reads only the calling thread's stack and is thread-safe.
        unsafe { backtrace::trace_unsynchronized(collect) }
    } else {
        backtrace::trace(collect);
    }
    addresses
}

/// Converts the exact address of an instruction for [`Stack::from_addresses`]. Both that function and the `backtrace`
/// crate step back by one byte, which would leave a function that was interrupted at its first instruction.
#[cfg(unix)]
pub(crate) fn as_return_address(instruction: usize) -> usize {
    instruction + 2
}

impl Stack {
    /// Resolves return addresses that were captured earlier, perhaps by another thread.
    pub(crate) fn from_addresses(addresses: &[usize]) -> Self {
        let mut frames = Vec::new();
        for address in addresses {
            // A return address is that of the next instruction, which may belong
            // to another line. Where a thread was interrupted the address is
            // exact, and what lies before it may have no line.
            let called = resolve(address.saturating_sub(1));
            let has_line = |found: &[Frame]| found.iter().any(|frame| frame.has_line);
            let found = if has_line(&called) {
                called
            } else {
                Some(resolve(*address)).filter(|f| has_line(f)).unwrap_or(called)
            };
            frames.extend(found);
        }
        Self { frames, cut: addresses.len() >= DEPTH_MAX }
    }

    /// Stops counting two kinds of frames as the student's: provided code, and trait methods that are usually derived,
    /// along with their callees. A student can only change the line that calls them.
    pub(crate) fn without_provided_code(mut self) -> Self {
        const DERIVED: [&str; 3] = ["serialize", "deserialize", "clone"];
        let is_derived = |frame: &Frame| frame.is_students && DERIVED.contains(&own_name(&frame.function));
        let outermost_derived = self.frames.iter().rposition(is_derived);
        for (depth, frame) in self.frames.iter_mut().enumerate() {
            let is_provided = frame.place.as_deref().is_some_and(is_provided);
            frame.is_students &= !is_provided && Some(depth) > outermost_derived;
        }
        self
    }

    /// Returns the innermost source line of the student's code. A frame without a line number, as at the entry of a
    /// function, is skipped in favour of its caller.
    pub(crate) fn place(&self) -> Option<&str> {
        let students = || self.frames.iter().filter(|frame| frame.is_students);
        students().find(|frame| frame.has_line).or_else(|| students().next())?.place.as_deref()
    }

    /// Returns the source lines of the student's code, outermost first.
    pub(crate) fn lines(&self) -> impl Iterator<Item = &str> {
        let students = self.frames.iter().rev().filter(|frame| frame.is_students && frame.has_line);
        students.filter_map(|frame| frame.place.as_deref())
    }

    /// Returns the name of the library function that the innermost frame of the student's code is calling, if any.
    pub(crate) fn callee(&self) -> Option<&str> {
        let at = self.frames.iter().position(|frame| frame.is_students)?;
        let callee = self.frames[..at].iter().rev().find(|frame| frame.function != "?")?;
        Some(&callee.function)
    }

    pub(crate) fn is_in_printing(&self) -> bool {
        self.mentions("std::io::") && ["print", "Stdout", "Stderr"].iter().any(|part| self.mentions(part))
    }

    /// True if the stack is inside a write or a sync of a [`Disk`](crate::disk::Disk).
    pub(crate) fn is_writing_to_disk(&self) -> bool {
        self.frames.iter().filter(|frame| !frame.is_students).any(|frame| {
            let is_of_disk = frame.place.as_ref().is_some_and(|place| place.contains("src/disk.rs:"));
            is_of_disk && ["write", "sync"].contains(&own_name(&frame.function))
        })
    }

    /// True if the student's innermost function or one of its callees encodes or copies data, judging by their names.
    pub(crate) fn is_encoding_or_copying(&self) -> bool {
        const VERBS: [&str; 4] = ["encode", "serialize", "clone", "to_vec"];
        let Some(innermost) = self.frames.iter().position(|frame| frame.is_students) else { return false };
        self.frames[..=innermost].iter().any(|frame| VERBS.iter().any(|verb| frame.function.contains(verb)))
    }

    /// True if the stack is inside the memory allocator, judging by the names of its Rust and C functions.
    pub(crate) fn is_in_allocator(&self) -> bool {
        const RUST: [&str; 5] = ["alloc::alloc::", "__rust_alloc", "__rust_dealloc", "__rust_realloc", "__rdl_"];
        const C: [&str; 5] = ["malloc", "calloc", "realloc", "memalign", "free"];
        // A thread whose allocation has failed is no longer in the allocator.
        let is_out = |function: &str| function.contains("error") || function.contains("oom");
        self.frames.iter().filter(|frame| !is_out(&frame.function)).any(|Frame { function, .. }| {
            let is_c = !function.contains("::");
            RUST.iter().any(|name| function.starts_with(name)) || is_c && C.iter().any(|name| function.contains(name))
        })
    }

    pub(crate) fn mentions(&self, part: &str) -> bool {
        self.frames.iter().any(|frame| frame.function.contains(part))
    }

    /// Formats the student's frames, one on each line, as `function at file:line`. A frame that repeats is listed once.
    pub(crate) fn render(&self) -> String {
        let mut text = String::new();
        let mut shown: Vec<(&str, Option<&str>)> = Vec::new();
        let mut left_out = 0;
        for frame in self.frames.iter().filter(|frame| frame.is_students) {
            let line = (frame.function.as_str(), frame.place.as_deref());
            if shown.contains(&line) {
                continue;
            }
            if shown.len() == FRAMES_SHOWN {
                left_out += 1;
                continue;
            }
            shown.push(line);
            let place = frame.place.as_deref().map_or(String::new(), |place| format!(" at {place}"));
            let _ = writeln!(text, "  {}{place}", own_name(&frame.function));
        }
        if left_out > 0 || self.cut {
            let _ = writeln!(text, "  .. more frames omitted");
        }
        text
    }
}

/// Strips the module path from a function's name. A closure keeps the name of its enclosing function, if that is known.
fn own_name(function: &str) -> &str {
    let mut suffixes = function.rmatch_indices("::").map(|(at, separator)| &function[at + separator.len()..]);
    suffixes.find(|suffix| !suffix.starts_with('{')).unwrap_or(function)
}

/// Removes the type arguments from a function's name: `<Queue<u8>>::map::<u64>` becomes `<Queue>::map`.
///
/// Symbols contain type arguments under the v0 mangling scheme, and so does debug information. They would hide the
/// function's own name, and a type such as `Mutex` among them would look like a call to that type.
fn without_type_arguments(function: &str) -> String {
    let mut name = String::new();
    let mut depth = 0;
    for (at, char) in function.char_indices() {
        match char {
            // These brackets enclose the type that a method belongs to.
            '<' if depth == 0 && (name.trim_matches('<').is_empty() || function[at..].starts_with("<impl ")) => {
                name.push(char);
            }
            '<' => {
                name.truncate(name.trim_end_matches("::").len());
                depth += 1;
            }
            _ if depth == 0 => name.push(char),
            '>' if !function[..at].ends_with('-') => depth -= 1,
            _ => {}
        }
    }
    name
}

/// Returns the frames for a code address: its function, and then the functions that it was inlined into.
fn resolve(address: usize) -> Vec<Frame> {
    let mut frames = Vec::new();
    backtrace::resolve(address as *mut std::ffi::c_void, |symbol| {
        let function =
            symbol.name().map_or_else(|| "?".to_owned(), |name| without_type_arguments(&format!("{name:#}")));
        let file = symbol.filename();
        let place = file.map(|file| match symbol.lineno() {
            Some(line) => format!("{}:{line}", shown(file)),
            None => shown(file),
        });
        let is_students = file.is_some_and(|file| is_students(&file.to_string_lossy(), &function));
        frames.push(Frame { function, place, has_line: symbol.lineno().is_some(), is_students });
    });
    frames
}

/// Formats a source path for a report: from the workspace's root, and with slashes.
pub(crate) fn shown(file: &Path) -> String {
    with_slashes(&from_workspace(file).to_string_lossy())
}

/// Replaces the backslashes that the compiler writes on Windows, so that a place is the same text on all systems.
pub(crate) fn with_slashes(path: &str) -> String {
    path.replace('\\', "/")
}

/// Makes a path relative to the workspace's root, as cargo prints it. A path outside the workspace stays as it is.
/// Paths are absolute in debug information, and in the caller locations of a package that belongs to no workspace.
fn from_workspace(file: &Path) -> &Path {
    /// The root folders of labsim's Cargo workspace, and of the workspace in which the program was started.
    static ROOTS: LazyLock<Vec<PathBuf>> = LazyLock::new(|| {
        let own = package_folder().parent().map(Path::to_owned);
        let started_in = std::env::current_dir().ok().and_then(|folder| root_of(&folder));
        own.into_iter().chain(started_in).collect()
    });
    ROOTS.iter().find_map(|root| file.strip_prefix(root).ok()).unwrap_or(file)
}

/// Returns the nearest folder at or above `folder` that has a `Cargo.lock`, or `folder` itself if there is none.
fn root_of(folder: &Path) -> Option<PathBuf> {
    let root = folder.ancestors().find(|folder| folder.join("Cargo.lock").is_file()).unwrap_or(folder);
    // Every path lies below the root of all folders, and is clearer with it.
    root.parent().is_some().then(|| root.to_owned())
}

/// Returns labsim's folder. The unit tests are built by the package in its subfolder `tests`.
fn package_folder() -> &'static Path {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR"));
    folder.parent().filter(|_| cfg!(test) && folder.ends_with("tests")).unwrap_or(folder)
}

/// Returns labsim's `src` folder as debug information spells it, with a trailing slash.
fn source_folder() -> String {
    let built_in = env!("CARGO_MANIFEST_DIR");
    if Path::new(built_in) == package_folder() { format!("{built_in}/src/") } else { format!("{built_in}/../src/") }
}

fn is_students(file: &str, function: &str) -> bool {
    let file = with_slashes(file);
    let own = with_slashes(&source_folder());
    let from_library = ["/rustc/", "/rustlib/src/", "/registry/src/", "/git/checkouts/"];
    file.ends_with(".rs")
        && !file.starts_with(&own)
        && !file.starts_with("library/")
        && !from_library.iter().any(|library| file.contains(library))
        && !function.starts_with("std::")
        && !function.starts_with("core::")
        && !function.starts_with("__")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[inline(never)]
    fn deep(left: u32) -> Stack {
        if left == 0 { Stack::from_addresses(&addresses()) } else { std::hint::black_box(deep(left - 1)) }
    }

    #[test]
    fn frames_of_labsim_are_left_out() {
        let stack = deep(3);
        assert!(stack.mentions("deep"), "the stack was walked");
        assert!(!stack.render().contains("deep"), "{}", stack.render());
    }

    #[cfg(target_os = "linux")]
    #[test]
    fn the_first_instruction_of_a_function_belongs_to_that_function() {
        assert!(Stack::from_addresses(&[as_return_address(deep as *const () as usize)]).mentions("deep"));
    }

    #[test]
    fn a_file_of_the_workspace_is_named_from_its_root() {
        let package = package_folder();
        assert_eq!(root_of(&package.join("src")).as_deref(), package.parent());
        assert_eq!(from_workspace(&package.join("src/stack_traces.rs")), Path::new("labsim/src/stack_traces.rs"));
        assert_eq!(from_workspace(Path::new("raft/src/lib.rs")), Path::new("raft/src/lib.rs"));
        assert_eq!(from_workspace(Path::new("/somewhere/else.rs")), Path::new("/somewhere/else.rs"));
        assert_eq!(shown(Path::new(r"raft\src\lib.rs:7:1")), "raft/src/lib.rs:7:1");
        // A program of another workspace, or of none.
        let other = std::env::temp_dir().join(format!("labsim-roots-{}", std::process::id()));
        std::fs::create_dir_all(other.join("raft/src")).unwrap();
        assert_eq!(root_of(&other.join("raft")), Some(other.join("raft")));
        std::fs::write(other.join("Cargo.lock"), "").unwrap();
        assert_eq!(root_of(&other.join("raft/src")), Some(other.clone()));
        std::fs::remove_dir_all(&other).unwrap();
        assert_eq!(root_of(Path::new("/")), None);
    }

    #[test]
    fn a_function_is_named_without_module_and_types() {
        for (function, expected) in [
            ("with_state<raft::Reply, raft::peer::{impl#3}::promise::{closure_env#0}<u64>>", "with_state"),
            ("{closure#0}<raft::Reply>", "{closure#0}"),
            ("raft::peer::Raft::start", "start"),
            ("raft::peer::Raft::new::{{closure}}", "new::{{closure}}"),
            ("raft::peer::Raft::new::{{closure}}::{{closure}}", "new::{{closure}}::{{closure}}"),
            ("<raft::Raft as core::fmt::Debug>::fmt", "fmt"),
            ("raft::election::<impl raft::Raft>::campaign", "campaign"),
            ("<raft::Raft>::with_state::<u64, <raft::Raft>::start::{closure#0}>", "with_state"),
            ("raft::retry::<fn() -> alloc::vec::Vec<u8>>::{closure#0}", "retry::{closure#0}"),
            ("<raft::Log<u8> as core::ops::Index<usize>>::index", "index"),
        ] {
            assert_eq!(own_name(&without_type_arguments(function)), expected);
        }
    }

    #[test]
    fn students_code_is_recognised_by_file_and_function() {
        let own = &(source_folder() + "thread.rs");
        let rows = [
            ("/home/x/raftlab/raft/src/state.rs", "raft::State::f", true),
            ("/home/x/labsim/tests/facade/main.rs", "main::f", true),
            (own, "labsim::thread::sleep", false),
            ("/rustc/59807616e1fa/library/std/src/sys/thread.rs", "std::sys::sleep", false),
            ("./misc/../sysdeps/unix/sysv/linux/x86_64/syscall.S", "syscall", false),
            ("/home/x/.cargo/registry/src/index/rand-0.10/src/lib.rs", "rand::rng", false),
        ];
        for (file, function, expected) in rows {
            assert_eq!(is_students(file, function), expected, "{file}");
            assert_eq!(is_students(&file.replace('/', "\\"), function), expected, "{file} on Windows");
        }
    }
}
