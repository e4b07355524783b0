//! Reads the files in each lab's `bugs` and `habits` folders, and parses their headers.
//!
//! ```text
//! # LABEL: a title in one line
//! #
//! # First key:  A value, which may
//! #             take several lines.
//! # Second key: Another value.
//! ```

use std::fs;
use std::path::Path;

use labsim::text;

/// Parses the `#` comment at the top of a bug or habit file. Returns the title, which follows `label` on the first
/// line, and the value after each of `keys`, which must appear in this order.
pub(crate) fn parse<const N: usize>(text: &str, label: &str, keys: [&str; N]) -> Result<(String, [String; N]), String> {
    let mut output = text.trim_start().lines().map_while(|line| line.strip_prefix('#')).map(str::trim);
    let title = output.next().and_then(|first| first.strip_prefix(label)?.strip_prefix(": "));
    let title = title.ok_or_else(|| format!("the first line must have the form `# {label}: what is wrong`"))?;

    let mut values: Vec<String> = Vec::new();
    for line in output.filter(|line| !line.is_empty()) {
        if let Some(value) = keys.get(values.len()).and_then(|key| line.strip_prefix(key)) {
            values.push(value.trim().to_owned());
        } else if let Some(value) = values.last_mut() {
            *value = format!("{value} {line}");
        } else {
            return Err(format!("expected `{}`, found `{line}`", keys[0]));
        }
    }
    let values = values.try_into().map_err(|found: Vec<_>| format!("the header is missing `{}`", keys[found.len()]))?;
    Ok((title.to_owned(), values))
}

/// Parses the files with this `extension` in each lab's subfolder `folder`, sorted by file name. `parse` receives a
/// file's name without the extension, and its text.
pub(crate) fn read_all<T>(
    workspace: &Path,
    folder: &str,
    extension: &str,
    parse: impl Fn(&str, &str) -> Result<T, String>,
) -> Result<Vec<T>, String> {
    // Earlier releases kept these folders directly in `tests`, and an instructor may still have files there.
    let parents = course_config::layout::lab_folders(workspace).into_iter().chain(["tests".to_owned()]);
    let mut paths = Vec::new();
    for folder in parents.map(|parent| workspace.join(parent).join(folder)).filter(|folder| folder.is_dir()) {
        let entries = fs::read_dir(&folder).map_err(|error| format!("{}: {error}", folder.display()))?;
        paths.extend(entries.filter_map(|entry| Some(entry.ok()?.path())));
    }
    paths.retain(|path| path.extension().is_some_and(|own| own == extension));
    paths.sort_unstable_by(|one, other| one.file_name().cmp(&other.file_name()));
    let read = |path: &std::path::PathBuf| {
        let name = path.file_stem().unwrap_or_default().to_string_lossy();
        let shown = path.strip_prefix(workspace).unwrap_or(path).display();
        let bytes = fs::read(path).map_err(|error| error.to_string());
        let text = bytes.and_then(|bytes| text::decode(&bytes).map_err(|error| error.to_string())).map(text::unquoted);
        let parsed =
            text.and_then(|text| parse(&name, &text).map_err(|error| text::with_encoding_advice(error, &text)));
        parsed.map_err(|error| format!("{shown}: {error}"))
    };
    paths.iter().map(read).collect()
}
