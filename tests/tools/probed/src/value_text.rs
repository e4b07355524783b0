//! Formats the values of a probe.

use std::cell::RefCell;
use std::fmt::{self, Debug, Write};

use labsim::line_probes::{Reader, read};

use crate::protocol::{CUT, Detail};

/// The most characters of a value. Formatting stops there, so a long log costs no more than a short one.
const CHARS_MAX: usize = 200;
/// The ends of the names of types whose text says nothing about the line that uses them, and the crates that define them.
const HANDLES: [&str; 9] =
    ["Guard", "Mutex", "RwLock", "Condvar", "Sender", "Receiver", "ClientEnd", "Responder", "Disk"];
const LIBRARIES: [&str; 6] = ["std", "core", "labsim", "labrpc", "lock_api", "crossbeam_channel"];
const PLAIN_TYPES: [&str; 13] =
    ["bool", "u8", "u16", "u32", "u64", "u128", "usize", "i8", "i16", "i32", "i64", "i128", "isize"];

/// Returns the text of each value that `reader` has, or `None` for one that cannot be shown.
pub(crate) fn texts(reader: Reader<'_>, detail: Detail) -> Vec<Option<String>> {
    let texts = RefCell::new(Vec::new());
    let print = |type_name: &'static str, value: Option<&dyn Debug>| {
        let is_wanted = match detail {
            Detail::AllValues => !has_handle(type_name),
            Detail::PlainValues => PLAIN_TYPES.contains(&type_name.trim_start_matches('&')),
            Detail::NoValues => false,
        };
        let text = value.filter(|_| is_wanted).and_then(text_of);
        texts.borrow_mut().push(text);
    };
    if detail != Detail::NoValues {
        read(reader, &print);
    }
    texts.into_inner()
}

fn has_handle(type_name: &str) -> bool {
    let paths = type_name.split(|letter: char| !letter.is_alphanumeric() && !"_:".contains(letter));
    let mut of_library = paths.filter(|path| LIBRARIES.contains(&path.split("::").next().unwrap_or(path)));
    of_library.any(|path| path.contains("::iter::") || HANDLES.iter().any(|handle| path.ends_with(handle)))
}

/// Returns `None` if the value's `Debug` code fails or panics.
fn text_of(value: &dyn Debug) -> Option<String> {
    let mut bounded = Bounded::default();
    let written = std::panic::catch_unwind(std::panic::AssertUnwindSafe(|| write!(bounded, "{value:?}")));
    match written {
        _ if bounded.chars > CHARS_MAX => Some(bounded.text + CUT),
        Ok(Ok(())) => Some(bounded.text),
        _ => None,
    }
}

/// A single line of text that rejects whatever exceeds `CHARS_MAX`.
#[derive(Default)]
struct Bounded {
    text: String,
    chars: usize,
}

impl Write for Bounded {
    fn write_str(&mut self, text: &str) -> fmt::Result {
        for letter in text.chars() {
            self.chars += 1;
            if self.chars > CHARS_MAX {
                return Err(fmt::Error);
            }
            self.text.push(if letter.is_control() { ' ' } else { letter });
        }
        Ok(())
    }
}
