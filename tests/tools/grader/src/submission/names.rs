//! Decodes file names from archives and file systems, and recognizes special names, such as those of backups.

use unicode_normalization::UnicodeNormalization;

/// The upper half of code page 437, which a zip archive uses unless it says otherwise.
const CP437: &str = "ÇüéâäàåçêëèïîìÄÅÉæÆôöòûùÿÖÜ¢£¥₧ƒáíóúñÑªº¿⌐¬½¼¡«»░▒▓│┤╡╢╖╕╣║╗╝╜╛┐\
                     └┴┬├─┼╞╟╚╔╩╦╠═╬╧╨╤╥╙╘╒╓╫╪┘┌█▄▌▐▀αßΓπΣσµτΦΘΩδ∞φε∩≡±≥≤⌠⌡÷≈°∙·√ⁿ²■\u{a0}";
/// The endings that are not part of a student's name.
const ENDINGS: [&str; 14] =
    [".zip", ".gz", ".tgz", ".bz2", ".xz", ".zst", ".tar", ".7z", ".rar", ".pdf", ".docx", ".txt", ".md", ".html"];
/// The most characters of a name in a message.
const SHOWN_MAX: usize = 160;

/// The path of an entry in a folder or an archive.
#[derive(PartialEq, Eq, Debug)]
pub(super) struct EntryPath {
    /// The names between the separators, without empty names and `.`.
    pub(super) names: Vec<String>,
    /// True if the path is absolute or has `..`.
    pub(super) escapes: bool,
}

impl EntryPath {
    /// Splits a path at both kinds of slash, since some programs of Windows write backslashes into archives.
    pub(super) fn parse(path: &str) -> Self {
        let names = Vec::from_iter(path.split(['/', '\\']).filter(|name| !matches!(*name, "" | ".")).map(String::from));
        let has_drive = matches!(path.as_bytes(), [letter, b':', b'/' | b'\\', ..] if letter.is_ascii_alphabetic());
        let escapes = has_drive || path.starts_with(['/', '\\']) || names.iter().any(|name| name == "..");
        Self { names, escapes }
    }
}

/// Decodes a name of a file system or a tar archive: as UTF-8, or else as Latin-1.
pub(super) fn decoded(bytes: &[u8]) -> String {
    composed(bytes).unwrap_or_else(|| bytes.iter().copied().map(char::from).collect())
}

/// Decodes a name of a zip archive. Many programs write UTF-8 without setting its flag, so the flag is not consulted.
pub(super) fn decoded_from_zip(bytes: &[u8]) -> String {
    let letter =
        |byte: &u8| byte.checked_sub(128).and_then(|at| CP437.chars().nth(at.into())).unwrap_or((*byte).into());
    composed(bytes).unwrap_or_else(|| bytes.iter().map(letter).collect())
}

/// Joins each accent with its letter, since macOS stores them apart.
fn composed(bytes: &[u8]) -> Option<String> {
    let text = str::from_utf8(bytes).ok()?;
    Some(if text.is_ascii() { text.to_owned() } else { text.nfc().collect() })
}

/// Returns true for what git, an editor or an operating system leaves in a folder.
pub(super) fn is_litter(name: &str) -> bool {
    matches!(name, ".git" | "__MACOSX" | ".DS_Store" | "Thumbs.db" | "desktop.ini")
        || name.starts_with("._")
        || name.starts_with(".#")
}

/// Returns the name of a file without endings such as `.tar.gz`.
pub(super) fn stem(name: &str) -> &str {
    ENDINGS.iter().fold(name, |name, ending| match name.split_at_checked(name.len().saturating_sub(ending.len())) {
        Some((stem, end)) if !stem.is_empty() && end.eq_ignore_ascii_case(ending) => stem,
        _ => name,
    })
}

/// Returns true for the name of a spare copy, such as `lab-old` or `Backup 2`.
pub(super) fn is_spare(name: &str) -> bool {
    const WORDS: [&str; 8] = ["old", "backup", "bak", "copy", "orig", "original", "skeleton", "starter"];
    words(name).any(|word| WORDS.contains(&word.as_str()))
}

/// Returns true if `name` describes the assignment instead of its author, as `raftlab-main` and `lab2a` do.
pub(super) fn is_impersonal(name: &str) -> bool {
    const WORDS: [&str; 14] = [
        "raftlab",
        "raft",
        "lab",
        "labs",
        "hand",
        "in",
        "handin",
        "submission",
        "workspace",
        "code",
        "solution",
        "project",
        "main",
        "master",
    ];
    let words = Vec::from_iter(words(name).filter(|word| word.len() > 1));
    !words.is_empty() && words.iter().all(|word| WORDS.contains(&word.as_str()))
}

fn words(name: &str) -> impl Iterator<Item = String> {
    name.split(|letter: char| !letter.is_alphabetic()).map(str::to_lowercase)
}

/// Returns text of a student as one short line without control characters.
pub(super) fn printable(text: &str) -> String {
    let is_control =
        |letter: char| letter.is_control() || matches!(letter, '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}');
    let mut letters = text.chars().map(|letter| if is_control(letter) { '?' } else { letter });
    let line = String::from_iter(letters.by_ref().take(SHOWN_MAX));
    if letters.next().is_some() { line + ".." } else { line }
}

/// Quotes a path for a message.
pub(super) fn shown(path: &[String]) -> String {
    format!("`{}`", printable(&path.join("/")))
}

/// Joins the first few of `items` for a message.
pub(super) fn listed(items: impl IntoIterator<Item = String>) -> String {
    let mut items = items.into_iter();
    let first = Vec::from_iter(items.by_ref().take(4)).join(", ");
    match items.count() {
        0 => first,
        more => format!("{first} and {more} more"),
    }
}
