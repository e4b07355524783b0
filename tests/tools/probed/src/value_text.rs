//! Formats the values of a probe.

use std::cell::RefCell;
use std::fmt::{self, Debug, Write};

use labsim::line_probes::{Reader, read};

use crate::protocol::{CUT, Detail};

/// The most characters of a value. Formatting stops there, so a long log costs no more than a short one.
const CHARS_MAX: usize = 200;
/// Parts of the names of types whose text says nothing about the line that uses them.
const HANDLES: [&str; 10] = [
    "Guard<",
    "::Arc<",
    "::Mutex<",
    "::Condvar",
    "::Sender<",
    "::Receiver<",
    "::ClientEnd",
    "::Responder<",
    "::Disk",
    "::iter::",
];
const PLAIN_TYPES: [&str; 13] =
    ["bool", "u8", "u16", "u32", "u64", "u128", "usize", "i8", "i16", "i32", "i64", "i128", "isize"];

/// Returns the text of each value that `reader` has, or `None` for one that cannot be shown.
pub(crate) fn texts(reader: Reader<'_>, detail: Detail) -> Vec<Option<String>> {
    let texts = RefCell::new(Vec::new());
    let print = |type_name: &'static str, value: Option<&dyn Debug>| {
        let is_wanted = match detail {
            Detail::AllValues => HANDLES.iter().all(|handle| !type_name.contains(handle)),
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
