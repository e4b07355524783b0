//! Derives a submission's key from the name of its author, folder or archive. Keys are lowercase ASCII, and are safe to
//! use as file names and as unquoted shell arguments.

use sha2::{Digest, Sha256};

const NAME_MAX: usize = 56;

/// Returns the key for a student who is identified only by name. If the name has to be altered, a digest is appended so
/// that `Zoë` and `zoe` get different keys.
pub(super) fn of_name(name: &str) -> String {
    let slug = slug(name);
    if slug == name && !is_device_of_windows(name) {
        return slug;
    }
    let digest = String::from_iter(Sha256::digest(name)[..4].iter().map(|byte| format!("{byte:02x}")));
    format!("{slug}-{digest}")
}

/// Returns the key for a student who has a platform-assigned number of at most 20 digits.
pub(super) fn of_number(name: &str, number: &str) -> String {
    format!("{}-{number}", slug(name))
}

fn slug(name: &str) -> String {
    let ascii = deunicode::deunicode_with_tofu(name, "-").to_ascii_lowercase();
    let words = ascii.split(|letter: char| !letter.is_ascii_alphanumeric() && letter != '_');
    let mut slug = Vec::from_iter(words.filter(|word| !word.is_empty())).join("-");
    slug.truncate(NAME_MAX);
    if slug.is_empty() { "student".to_owned() } else { slug.trim_end_matches('-').to_owned() }
}

fn is_device_of_windows(name: &str) -> bool {
    matches!(name, "con" | "prn" | "aux" | "nul")
        || matches!(name.as_bytes(), [b'c', b'o', b'm', b'0'..=b'9'] | [b'l', b'p', b't', b'0'..=b'9'])
}
