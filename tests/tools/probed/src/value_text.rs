//! Formats the values of a probe, within limits that keep a replay's time proportional to the run's.

use std::fmt::{self, Debug, Write};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;

use crate::debug_text::{CUT, cut, shortened};
use crate::protocol::Detail;
use crate::type_names::Type;

/// The most bytes of a value's text outside the turns that are kept, and inside them.
const BYTES_MAX: usize = 1 << 10;
const KEPT_BYTES_MAX: usize = 1 << 20;
/// The most bytes of all texts inside those turns. Later texts get the smaller limit.
const TOTAL_BYTES_MAX: usize = 16 << 20;
/// The most characters of a value in a recording.
pub(crate) const CHARS_MAX: usize = 300;

/// What `Debug` makes of a value.
#[derive(Clone, Default)]
pub(crate) enum Text {
    Whole(Arc<str>),
    /// The start of a text that is too long.
    Start(Arc<str>),
    /// The value was not formatted, or cannot be shown.
    #[default]
    Absent,
}

pub(crate) struct Formatter {
    detail: Detail,
    total_bytes: usize,
    /// True if formatting a value twice has given two different texts.
    pub(crate) is_disturbing: bool,
}

impl Text {
    pub(crate) fn whole(&self) -> Option<&str> {
        if let Self::Whole(text) = self { Some(text) } else { None }
    }

    /// Returns `None` if it is unknown whether the two texts are equal.
    pub(crate) fn equals(&self, other: &Self) -> Option<bool> {
        match (self, other) {
            (Self::Whole(own), Self::Whole(other)) => Some(own == other),
            (Self::Whole(own) | Self::Start(own), Self::Whole(other) | Self::Start(other)) => {
                (!own.starts_with(&**other) && !other.starts_with(&**own)).then_some(false)
            }
            _ => None,
        }
    }

    /// Returns the text for a recording.
    pub(crate) fn shown(&self) -> Option<String> {
        match self {
            Self::Whole(text) => Some(shortened(text, CHARS_MAX)),
            Self::Start(text) => Some(cut(&format!("{text}{CUT}"), CHARS_MAX)),
            Self::Absent => None,
        }
    }
}

impl Formatter {
    pub(crate) fn new(detail: Detail) -> Self {
        Self { detail, total_bytes: 0, is_disturbing: false }
    }

    /// Formats `value`, which has the type `kind`. It `is_kept` if it belongs to a turn that is kept.
    pub(crate) fn text(&mut self, value: Option<&dyn Debug>, kind: &Type, is_kept: bool) -> Text {
        let is_wanted = match self.detail {
            Detail::All => !kind.is_handle,
            Detail::Plain => kind.is_plain,
            Detail::Nothing => false,
        };
        let Some(value) = value.filter(|_| is_wanted) else { return Text::Absent };
        // A reference to a student's own type often stands for a server's whole state.
        let is_state = kind.is_pointer && kind.definition.is_some();
        let has_room = is_kept && !is_state && self.total_bytes < TOTAL_BYTES_MAX;
        let text = text_of(value, if has_room { KEPT_BYTES_MAX } else { BYTES_MAX });
        if let (Text::Whole(text) | Text::Start(text), true) = (&text, is_kept) {
            self.total_bytes += text.len();
        }
        self.is_disturbing |= kind.has_own_debug && text.equals(&text_of(value, BYTES_MAX)) == Some(false);
        text
    }
}

fn text_of(value: &dyn Debug, bytes_max: usize) -> Text {
    let mut bounded = Bounded { text: String::new(), bytes_max, is_full: false };
    match catch_unwind(AssertUnwindSafe(|| write!(bounded, "{value:?}"))) {
        _ if bounded.is_full => Text::Start(bounded.text.into()),
        Ok(Ok(())) => Text::Whole(bounded.text.into()),
        _ => Text::Absent,
    }
}

/// A text that rejects whatever exceeds its limit.
struct Bounded {
    text: String,
    bytes_max: usize,
    is_full: bool,
}

impl Write for Bounded {
    fn write_str(&mut self, text: &str) -> fmt::Result {
        let room = if self.is_full { 0 } else { self.bytes_max - self.text.len() };
        if text.len() <= room {
            self.text += text;
            return Ok(());
        }
        let end = text.floor_char_boundary(room);
        self.text += &text[..end];
        self.is_full = true;
        Err(fmt::Error)
    }
}
