//! Captures call stacks for failure reports, and trims them to the frames of the student's own code.
//!
//! In a simulation, most stack frames belong to the simulator, std or system libraries. A report only needs the
//! innermost line of the program's own code, its callers, and the library call that it is stuck in.

use std::fmt::Write;
use std::path::{Path, PathBuf};
use std::sync::{LazyLock, OnceLock};

/// The maximum number of frames to capture. After a stack overflow, a stack may contain thousands.
pub(crate) const DEPTH_MAX: usize = 128;

const FRAMES_SHOWN: usize = 12;

/// The function through which std calls `main`, a test or a thread's closure.
const PROGRAM_ENTRY: &str = "__rust_begin_short_backtrace";

/// The function registered with [`set_provided_code`].
static IS_PROVIDED: OnceLock<fn(&str) -> bool> = OnceLock::new();

/// Registers a function that recognizes source locations in a test framework and its libraries. CPU limit reports skip
/// these locations and point to the caller instead, and no `flow` events are recorded for them. Only the first call in
/// a process has an effect.
pub fn set_provided_code(is_provided: fn(&str) -> bool) {
    IS_PROVIDED.get_or_init(|| is_provided);
}

/// Returns true if the function from [`set_provided_code`] recognizes `place`.
pub(crate) fn is_provided(place: &str) -> bool {
    IS_PROVIDED.get().is_some_and(|test| test(place))
}

/// Returns true if `file` belongs neither to provided code nor to a library.
pub(crate) fn is_programs_own(file: &str) -> bool {
    is_students(file, "") && !is_provided(file)
}

/// Returns a note for failure reports if this program's location prevents its stacks from having source lines.
pub fn missing_lines_note() -> Option<&'static str> {
    missing_lines_note_for(std::env::consts::OS, &std::env::current_exe().ok()?)
}

/// On macOS, debug information stays in the libraries, and a program refers to it as `PATH/libraft.rlib(member.o)`. The
/// `object` crate splits that text at the first parenthesis.
fn missing_lines_note_for(system: &str, program: &Path) -> Option<&'static str> {
    const NOTE: &str = "stack traces have no source lines on macOS if the workspace's path contains `(`; rename that \
                        folder, and then run `cargo clean`";
    (system == "macos" && program.to_string_lossy().contains('(')).then_some(NOTE)
}

/// The stack of one thread, innermost frame first.
pub(crate) struct Stack {
    frames: Vec<Frame>,
    /// True if the stack had more than [`DEPTH_MAX`] frames.
    is_truncated: bool,
}

struct Frame {
    function: String,
    place: Option<String>,
    /// True if `place` includes a line number as well as a file.
    has_line: bool,
    /// True if the frame belongs neither to labsim nor to a library.
    is_students: bool,
}

/// Captures the return addresses on the calling thread's stack.
pub(crate) fn addresses() -> Vec<usize> {
    let mut addresses = Vec::new();
    backtrace::trace(collect_into(&mut addresses));
    addresses
}

/// Like [`addresses`], but avoids the `backtrace` crate's process-wide lock on Unix. A run must not block on that lock,
/// or be abandoned while holding it.
pub(crate) fn addresses_without_lock() -> Vec<u64> {
    let mut addresses = Vec::new();
    let collect = collect_into(&mut addresses);
    if cfg!(unix) {
        // SAFETY: on Unix, this calls `_Unwind_Backtrace`, which reads only the calling thread's stack and is
        // thread-safe.
        unsafe { backtrace::trace_unsynchronized(collect) }
    } else {
        backtrace::trace(collect);
    }
    addresses.into_iter().map(|address| address as u64).collect()
}

/// Returns a callback for a stack walk that appends each frame's address to `addresses`, up to [`DEPTH_MAX`] frames.
/// The caller starts the walk itself, so this helper adds no frame to the trace.
fn collect_into(addresses: &mut Vec<usize>) -> impl FnMut(&backtrace::Frame) -> bool {
    |frame| {
        addresses.push(frame.ip() as usize);
        addresses.len() < DEPTH_MAX
    }
}

/// Adjusts an exact instruction address for use with [`Stack::from_addresses`]. That function and the `backtrace` crate
/// each subtract one byte. Without the adjustment, the address of a function's first instruction would resolve to the
/// code before that function.
#[cfg(unix)]
pub(crate) fn as_return_address(instruction: usize) -> usize {
    instruction + 2
}

impl Stack {
    /// Resolves return addresses that were captured earlier, perhaps by another thread.
    pub(crate) fn from_addresses(addresses: &[usize]) -> Self {
        let mut frames = Vec::new();
        for address in addresses {
            // A return address points to the instruction after the call, which may be on a different line, so look up
            // the preceding byte first. Fall back to the address itself, because the address at which a thread was
            // interrupted is exact, and the preceding byte may have no line information.
            let called = resolve(address.saturating_sub(1));
            let has_line = |found: &[Frame]| found.iter().any(|frame| frame.has_line);
            let found = if has_line(&called) {
                called
            } else {
                Some(resolve(*address)).filter(|f| has_line(f)).unwrap_or(called)
            };
            let is_entry = found.iter().any(|frame| frame.function.contains(PROGRAM_ENTRY));
            frames.extend(found);
            // The callers belong to std and libc. Resolving them would load libc's debug information, which is slow.
            if is_entry {
                break;
            }
        }
        Self { frames, is_truncated: addresses.len() >= DEPTH_MAX }
    }

    /// Excludes two kinds of frames from the student's code: provided code, and trait methods that are usually derived
    /// (along with their callees). In both cases, the student can only change the calling line.
    pub(crate) fn without_provided_code(mut self) -> Self {
        const DERIVED: [&str; 3] = ["serialize", "deserialize", "clone"];
        let is_derived = |frame: &Frame| frame.is_students && DERIVED.contains(&short_name(&frame.function));
        let outermost_derived = self.frames.iter().rposition(is_derived);
        for (depth, frame) in self.frames.iter_mut().enumerate() {
            let is_provided = frame.place.as_deref().is_some_and(is_provided);
            frame.is_students &= !is_provided && Some(depth) > outermost_derived;
        }
        self
    }

    /// Returns the innermost source line of the student's code. A frame without a line number, as at the entry of a
    /// function, is skipped in favor of its caller.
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

    /// Returns true if the stack is inside a write or a sync of a [`Disk`](crate::disk::Disk).
    pub(crate) fn is_writing_to_disk(&self) -> bool {
        self.frames.iter().filter(|frame| !frame.is_students).any(|frame| {
            let is_in_disk_module = frame.place.as_ref().is_some_and(|place| place.contains("src/disk.rs:"));
            is_in_disk_module && ["write", "sync"].contains(&short_name(&frame.function))
        })
    }

    /// Returns true if the student's innermost function or one of its callees encodes or copies data, judging by their
    /// names.
    pub(crate) fn is_encoding_or_copying(&self) -> bool {
        const VERBS: [&str; 4] = ["encode", "serialize", "clone", "to_vec"];
        let Some(innermost) = self.frames.iter().position(|frame| frame.is_students) else { return false };
        self.frames[..=innermost].iter().any(|frame| VERBS.iter().any(|verb| frame.function.contains(verb)))
    }

    /// Returns true if the stack is inside the memory allocator, judging by the names of its Rust and C functions.
    pub(crate) fn is_in_allocator(&self) -> bool {
        const RUST: [&str; 5] = ["alloc::alloc::", "__rust_alloc", "__rust_dealloc", "__rust_realloc", "__rdl_"];
        const C: [&str; 5] = ["malloc", "calloc", "realloc", "memalign", "free"];
        // A thread whose allocation has failed is no longer in the allocator.
        let is_error_handler = |function: &str| function.contains("error") || function.contains("oom");
        self.frames.iter().filter(|frame| !is_error_handler(&frame.function)).any(|Frame { function, .. }| {
            let is_c = !function.contains("::");
            RUST.iter().any(|name| function.starts_with(name)) || is_c && C.iter().any(|name| function.contains(name))
        })
    }

    pub(crate) fn mentions(&self, part: &str) -> bool {
        self.frames.iter().any(|frame| frame.function.contains(part))
    }

    /// Formats the student's frames as `function at file:line`, one per line. Repeated frames are listed only once.
    pub(crate) fn render(&self) -> String {
        let mut text = String::new();
        let mut shown: Vec<(&str, Option<&str>)> = Vec::new();
        let mut omitted = 0;
        for frame in self.frames.iter().filter(|frame| frame.is_students) {
            let line = (frame.function.as_str(), frame.place.as_deref());
            if shown.contains(&line) {
                continue;
            }
            if shown.len() == FRAMES_SHOWN {
                omitted += 1;
                continue;
            }
            shown.push(line);
            let place = frame.place.as_deref().map_or(String::new(), |place| format!(" at {place}"));
            let _ = writeln!(text, "  {}{place}", short_name(&frame.function));
        }
        if omitted > 0 || self.is_truncated {
            let _ = writeln!(text, "  .. more frames omitted");
        }
        text
    }
}

/// Strips the module path from a function's name. A closure keeps the name of its enclosing function, if that is known.
fn short_name(function: &str) -> &str {
    let mut suffixes = function.rmatch_indices("::").map(|(at, separator)| &function[at + separator.len()..]);
    // MSVC names a closure `closure$0`, and other toolchains use braces.
    suffixes.find(|suffix| !suffix.starts_with('{') && !suffix.starts_with("closure$")).unwrap_or(function)
}

/// Removes the type arguments from a function's name: `<Queue<u8>>::map::<u64>` becomes `<Queue>::map`.
///
/// Type arguments appear in v0-mangled symbols and in debug information. They would obscure the function's own name,
/// and an argument such as `Mutex` could be mistaken for a call to one of that type's methods.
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

/// Formats a source path for a report, relative to the workspace root and with forward slashes.
pub(crate) fn shown(file: &Path) -> String {
    with_slashes(&from_workspace(file).to_string_lossy())
}

/// Replaces the backslashes that the compiler emits on Windows, so that source locations look the same on all
/// platforms.
pub(crate) fn with_slashes(path: &str) -> String {
    path.replace('\\', "/")
}

/// Makes a path relative to the workspace root, as cargo does. Paths outside the workspace are unchanged. Absolute
/// paths occur in debug information, and in the caller locations of packages that are not workspace members.
fn from_workspace(file: &Path) -> &Path {
    /// The root folders of labsim's Cargo workspace, and of the workspace in which the program was started.
    static ROOTS: LazyLock<Vec<PathBuf>> = LazyLock::new(|| {
        let own = package_folder().parent().map(Path::to_owned);
        let started_in = std::env::current_dir().ok().and_then(|folder| root_of(&folder));
        own.into_iter().chain(started_in).collect()
    });
    ROOTS.iter().find_map(|root| file.strip_prefix(root).ok()).unwrap_or(file)
}

/// Returns the nearest folder at or above `folder` that contains a `Cargo.lock`, or `folder` itself if there is none.
fn root_of(folder: &Path) -> Option<PathBuf> {
    let root = folder.ancestors().find(|folder| folder.join("Cargo.lock").is_file()).unwrap_or(folder);
    // Never use the file system root: it is a prefix of every absolute path, and stripping it makes paths less clear.
    root.parent().is_some().then(|| root.to_owned())
}

/// Returns labsim's folder. In unit tests, this is the parent of the manifest folder, because the package in
/// `labsim/tests` builds them.
fn package_folder() -> &'static Path {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR"));
    folder.parent().filter(|_| cfg!(test) && folder.ends_with("tests")).unwrap_or(folder)
}

/// Returns labsim's `src` folder as it appears in debug information, with a trailing slash.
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
    fn labsim_frames_are_omitted() {
        let stack = deep(3);
        assert!(stack.mentions("deep"), "the stack was walked");
        assert!(!stack.render().contains("deep"), "{}", stack.render());
    }

    #[cfg(target_os = "linux")]
    #[test]
    fn a_stack_ends_where_std_calls_the_program() {
        let stack = std::thread::spawn(|| deep(0)).join().unwrap();
        assert!(stack.mentions("deep") && !stack.mentions("thread_start"));
    }

    #[cfg(target_os = "linux")]
    #[test]
    fn the_first_instruction_of_a_function_belongs_to_that_function() {
        assert!(Stack::from_addresses(&[as_return_address(deep as *const () as usize)]).mentions("deep"));
    }

    #[test]
    fn paths_are_relative_to_the_workspace_root() {
        let package = package_folder();
        assert_eq!(root_of(&package.join("src")).as_deref(), package.parent());
        assert_eq!(from_workspace(&package.join("src/stack_traces.rs")), Path::new("labsim/src/stack_traces.rs"));
        assert_eq!(from_workspace(Path::new("raft/src/lib.rs")), Path::new("raft/src/lib.rs"));
        assert_eq!(from_workspace(Path::new("/somewhere/else.rs")), Path::new("/somewhere/else.rs"));
        assert_eq!(shown(Path::new(r"raft\src\lib.rs:7:1")), "raft/src/lib.rs:7:1");
        // Check a program that is outside any workspace, and then one in a different workspace.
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
            ("raft::peer::impl$3::new::closure$0", "new::closure$0"),
            (
                "raft::retry::closure$1::closure$0<raft::peer::impl$3::new::closure_env$0>",
                "retry::closure$1::closure$0",
            ),
            ("<raft::Log<u8> as core::ops::Index<usize>>::index", "index"),
        ] {
            assert_eq!(short_name(&without_type_arguments(function)), expected);
        }
    }

    #[test]
    fn student_code_is_recognized_by_file_and_function() {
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

    #[test]
    fn a_parenthesis_in_the_path_is_reported_only_on_macos() {
        let note = |system, folder| missing_lines_note_for(system, &Path::new(folder).join("target/debug/lab"));
        assert!(note("macos", "/Users/x/my-raft (1)").is_some_and(|note| note.contains("rename")));
        assert_eq!(note("macos", "/Users/x/my-raft 1"), None);
        assert_eq!(note("linux", "/home/x/my-raft (1)"), None);
    }
}
