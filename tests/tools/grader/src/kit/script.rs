//! Fills in shell script templates.

use std::ffi::OsStr;

/// Returns the template with each `@NAME@` replaced by its value. Placeholders inside a value are not expanded.
pub(super) fn fill(template: &str, values: &[(&str, String)]) -> String {
    let (mut text, mut rest) = (String::new(), template);
    while let Some((before, after)) = rest.split_once('@') {
        let known =
            values.iter().find_map(|(name, value)| Some((&**value, after.strip_prefix(name)?.strip_prefix('@')?)));
        let value;
        (value, rest) = known.unwrap_or(("@", after));
        text.extend([before, value]);
    }
    text + rest
}

/// Quotes the `words` for a shell, and joins them with spaces.
pub(super) fn quote(words: impl IntoIterator<Item = impl AsRef<OsStr>>) -> Result<String, String> {
    let quoted = |word: &OsStr| {
        let quoted = word.to_str().and_then(|word| shlex::try_quote(word).ok()).map(String::from);
        quoted.ok_or_else(|| {
            format!("{} cannot be used in a script because it is not valid UTF-8; rename it", word.display())
        })
    };
    Ok(words.into_iter().map(|word| quoted(word.as_ref())).collect::<Result<Vec<_>, _>>()?.join(" "))
}
