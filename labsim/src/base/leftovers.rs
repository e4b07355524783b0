//! Whether a run has left anything in the thread-locals of its OS thread.
//!
//! std and rand keep state there (the keys of every `HashMap`, for one), and so may the program. What one run leaves
//! must not reach the next. All thread-locals of a program lie in one block of memory for each thread, which begins as
//! a copy of an image in the executable. If the block has the same bytes after a run as before, nothing is left.
//!
//! Boundary: only reads, through `/proc` on Linux. Does not see the state of shared libraries.

use std::cell::Cell;
use std::fs::File;
use std::hash::RandomState;
use std::sync::LazyLock;

/// Bytes by which one thread-local is found in the image.
const MARK: [u8; 16] = *b"labsim was here.";
/// To compare a larger block costs more than a new thread.
const BYTES_MAX: u64 = 64 << 10;

thread_local! {
    static MARKED: Cell<[u8; 16]> = const { Cell::new(MARK) };
}

/// Where the block of thread-locals is.
pub(crate) struct Block {
    memory: File,
    /// How far `MARKED` lies from the block's start.
    marked_at: u64,
    bytes: u64,
}

impl Block {
    /// `None` if it cannot be read. The first call makes keys for a `HashMap` on the calling thread.
    pub(crate) fn of_this_program() -> Option<&'static Self> {
        static BLOCK: LazyLock<Option<Block>> = LazyLock::new(|| Block::find().filter(Block::includes_std));
        BLOCK.as_ref()
    }

    /// The bytes of the calling thread's block.
    pub(crate) fn read(&self) -> Option<Vec<u8>> {
        let marked = MARKED.with(|marked| std::hint::black_box(marked.as_ptr()).addr()) as u64;
        read_at(&self.memory, marked - self.marked_at, self.bytes)
    }

    /// Reads the program header `PT_TLS` of a 64-bit, little-endian executable: see elf(5).
    fn find() -> Option<Self> {
        const PT_TLS: u64 = 7;
        let program = File::open("/proc/self/exe").ok()?;
        let number =
            |at, bytes| Some(read_at(&program, at, bytes)?.iter().rfold(0, |sum, byte| sum << 8 | u64::from(*byte)));
        if read_at(&program, 0, 6)? != b"\x7fELF\x02\x01" {
            return None;
        }
        let (first, size, count) = (number(32, 8)?, number(54, 2)?, number(56, 2)?);
        let header = (0..count).map(|nth| first + nth * size).find(|header| number(*header, 4) == Some(PT_TLS))?;
        let bytes = number(header + 40, 8).filter(|bytes| *bytes <= BYTES_MAX)?;
        let image = read_at(&program, number(header + 8, 8)?, number(header + 32, 8)?)?;
        let marked_at = image.windows(MARK.len()).position(|bytes| bytes == MARK)? as u64;
        Some(Self { memory: File::open("/proc/self/mem").ok()?, marked_at, bytes })
    }

    /// False if std is a shared library, with a block of its own.
    fn includes_std(&self) -> bool {
        let before = self.read();
        std::hint::black_box(RandomState::new());
        before != self.read()
    }
}

#[cfg(unix)]
fn read_at(file: &File, offset: u64, count: u64) -> Option<Vec<u8>> {
    let mut bytes = vec![0; usize::try_from(count).ok()?];
    std::os::unix::fs::FileExt::read_exact_at(file, &mut bytes, offset).ok().map(|()| bytes)
}

#[cfg(not(unix))]
fn read_at(_file: &File, _offset: u64, _count: u64) -> Option<Vec<u8>> {
    None
}
