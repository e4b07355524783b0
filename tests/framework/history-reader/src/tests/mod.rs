//! Tests the history reader with an example of each format, with malformed files, and with random histories.

mod errors;
mod file_formats;
mod properties;
