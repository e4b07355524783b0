//! Takes apart and shortens the text that `Debug` produces. Text in any other form is treated as a single word.

use std::borrow::Cow;

/// What stands for the part of a text that is left out.
pub const CUT: &str = "..";
/// Deeper parts of a value are left as they are.
const DEPTH_MAX: usize = 16;
/// The most characters of a string that has to be shortened.
const STRING_CHARS_MAX: usize = 24;

/// A text such as `Name { a: 1 }`, `Some(1)` or `[1, 2]`.
pub struct Group<'t> {
    /// What precedes the opening bracket, without a space.
    pub name: &'t str,
    open: char,
    /// The texts between the commas.
    pub items: Vec<&'t str>,
}

/// Returns the replacement for a part of a value, if it has one.
pub type Rule<'r> = &'r dyn Fn(&str) -> Option<String>;

impl<'t> Group<'t> {
    /// Returns `None` unless `text` ends with its first pair of brackets.
    pub fn of(text: &'t str) -> Option<Self> {
        let mut brackets = outermost(text).filter(|(_, byte)| b"([{}])".contains(byte));
        let (start, open) = brackets.next().filter(|(_, byte)| b"([{".contains(byte))?;
        let (end, _) = brackets.next().filter(|(end, _)| end + 1 == text.len())?;
        let inside = text[start + 1..end].trim();
        let mut items = Vec::new();
        let mut begin = 0;
        for (comma, _) in outermost(inside).filter(|(_, byte)| *byte == b',') {
            items.push(inside[begin..comma].trim());
            begin = comma + 1;
        }
        items.extend(Some(inside[begin..].trim()).filter(|last| !last.is_empty()));
        Some(Self { name: text[..start].trim_end(), open: open.into(), items })
    }

    /// Returns the text of the field with this name or number.
    pub fn field(&self, name: &str) -> Option<&'t str> {
        match self.open {
            '(' => self.items.get(name.parse::<usize>().ok()?).copied(),
            _ => self.items.iter().find_map(|item| item.strip_prefix(name)?.strip_prefix(": ")),
        }
    }

    /// Returns each item's key, which is empty in a list or a tuple, and its value.
    pub fn parts(&self) -> impl Iterator<Item = (&'t str, &'t str)> {
        self.items.iter().map(|item| key_and_value(item)).map(|(key, value)| (key.trim_end_matches(": "), value))
    }

    /// Returns true for a list, a set or a map.
    fn is_collection(&self) -> bool {
        let is_field = |item: &&str| item.split_once(": ").is_some_and(|(key, _)| key.starts_with(char::is_lowercase));
        let is_partial = self.items.contains(&CUT);
        self.name.is_empty() && self.open != '(' && !self.items.first().is_some_and(is_field) && !is_partial
    }

    /// Returns the number of a collection's items, including those that are left out.
    fn length(&self) -> usize {
        let omitted = |item: &str| item.strip_circumfix(".. ", " more")?.parse().ok();
        let counted = |item: &str| item.strip_suffix(" items")?.parse().ok();
        self.items
            .iter()
            .map(|item| omitted(item).or_else(|| counted(item)).unwrap_or(1))
            .fold(0, usize::saturating_add)
    }

    fn with_items(&self, items: &[impl AsRef<str>]) -> String {
        let items = Vec::from_iter(items.iter().map(AsRef::as_ref)).join(", ");
        match (self.open, self.name) {
            ('(', name) => format!("{name}({items})"),
            ('[', name) => format!("{name}[{items}]"),
            (_, "") if self.is_collection() => format!("{{{items}}}"),
            (_, "") => format!("{{ {items} }}"),
            (_, name) => format!("{name} {{ {items} }}"),
        }
    }
}

/// Returns the bytes of `text` that are outside all quotes and brackets, and the outermost brackets themselves.
fn outermost(text: &str) -> impl Iterator<Item = (usize, u8)> {
    let mut depth = 0_usize;
    let mut quote = None;
    let mut is_escaped = false;
    text.bytes().enumerate().filter(move |(_, byte)| {
        if quote.is_some() {
            quote.take_if(|quote| quote == byte && !is_escaped);
            is_escaped = *byte == b'\\' && !is_escaped;
            return false;
        }
        match byte {
            b'"' | b'\'' => quote = Some(*byte),
            b'(' | b'[' | b'{' => depth += 1,
            b')' | b']' | b'}' => depth = depth.saturating_sub(1),
            _ => {}
        }
        quote.is_none() && depth == usize::from(b"([{".contains(byte))
    })
}

/// Splits an item of a struct or a map into its key with the colon, and its value.
fn key_and_value(item: &str) -> (&str, &str) {
    let colon = outermost(item).find(|(position, byte)| *byte == b':' && item[position + 1..].starts_with(' '));
    item.split_at(colon.map_or(0, |(position, _)| position + 2))
}

/// Returns true if `whole` contains the struct `owner`, and the `field` of each such struct has this `text`.
pub(crate) fn has_field(whole: &str, owner: &str, field: &str, text: &str) -> bool {
    let mut found = Vec::new();
    let mut due = vec![(whole, 0)];
    while let Some((part, depth)) = due.pop() {
        let Some(group) = Group::of(part).filter(|_| depth < DEPTH_MAX) else { continue };
        found.extend(group.field(field).filter(|_| group.name == owner && !group.is_collection()));
        due.extend(group.items.iter().map(|item| (key_and_value(item).1, depth + 1)));
    }
    !found.is_empty() && found.iter().all(|found| *found == text)
}

/// Applies `rule` to `text`, and then to each part of the result.
pub fn rewritten(text: &str, rule: Rule<'_>) -> String {
    rewritten_at(text, rule, 0)
}

fn rewritten_at(text: &str, rule: Rule<'_>, depth: usize) -> String {
    let text = rule(text).map_or(Cow::Borrowed(text), Cow::Owned);
    let Some(group) = Group::of(&text).filter(|_| depth < DEPTH_MAX) else { return text.into_owned() };
    let items = group.items.iter().map(|item| {
        let (key, value) = key_and_value(item);
        rewritten_at(key.trim_end_matches(": "), rule, depth + 1)
            + if key.is_empty() { "" } else { ": " }
            + &rewritten_at(value, rule, depth + 1)
    });
    group.with_items(&Vec::from_iter(items))
}

/// Shortens `text` to `chars` characters. Collections and strings lose their middle before a struct loses a field.
pub fn shortened(text: &str, chars: usize) -> String {
    // The outermost name may be that of an enum's variant.
    let name = Group::of(text).map(|group| group.name);
    let without_inner_name = |part: &str| without_name(part).filter(|_| Group::of(part).map(|it| it.name) != name);
    // The last element of a map or a set is no more important than any other.
    let with_last = |part: &str| with_ends(part, 0).filter(|_| part.starts_with('['));
    let rules: [Rule<'_>; 5] = [&|part| with_ends(part, 1), &shorter_string, &with_last, &counted, &without_inner_name];
    let mut text = text.to_owned();
    for rule in rules {
        if text.chars().nth(chars).is_none() {
            return text;
        }
        text = rewritten(&text, rule);
    }
    without_last_items(&text, chars).unwrap_or_else(|| cut(&text, chars))
}

/// Fits `text` into `chars` characters by leaving out whole items at its end, so that its brackets stay closed.
fn without_last_items(text: &str, chars: usize) -> Option<String> {
    if text.chars().nth(chars).is_none() {
        return Some(text.to_owned());
    }
    // Of a group that is already reduced to its changed items, nothing would remain.
    let group = Group::of(text).filter(|group| group.items.first() != Some(&CUT))?;
    let ending_at = |last: usize| {
        let (key, value) = key_and_value(group.items[last]);
        let rest = (last + 1 < group.items.len()).then_some(CUT);
        let with = |value: &str| {
            let item = format!("{key}{value}");
            group.with_items(&Vec::from_iter(group.items[..last].iter().copied().chain([&*item]).chain(rest)))
        };
        let room = chars.checked_sub(with("").chars().count())?;
        Some(with(&without_last_items(value, room)?))
    };
    let without_any = || Some(group.with_items(&[CUT])).filter(|short| short.chars().count() <= chars);
    (0..group.items.len().min(chars)).rev().find_map(ending_at).or_else(without_any)
}

/// Cuts off the end of `text` if it has more than `chars` characters.
pub fn cut(text: &str, chars: usize) -> String {
    if text.chars().nth(chars).is_none() {
        return text.to_owned();
    }
    text.chars().take(chars.saturating_sub(CUT.len())).chain(CUT.chars()).collect()
}

/// Shortens two texts. If they differ, so do the results.
pub fn contrasted(texts: [&str; 2], chars: usize) -> [String; 2] {
    let [left, right] = texts.map(|text| shortened(text, chars));
    if left != right || texts[0] == texts[1] {
        return [left, right];
    }
    let shared = texts[0].chars().zip(texts[1].chars()).take_while(|(left, right)| left == right).count();
    let skipped = shared.saturating_sub(chars / 2);
    let opening = if skipped == 0 { "" } else { CUT };
    texts.map(|text| cut(&String::from_iter(opening.chars().chain(text.chars().skip(skipped).take(chars + 1))), chars))
}

/// Shortens the texts of a value before and after a change. A long struct or collection first loses its unchanged ends.
pub fn difference(texts: [&str; 2], chars: usize) -> [String; 2] {
    let is_long = texts.iter().any(|text| text.chars().nth(chars).is_some());
    match changed_items(texts).filter(|_| is_long) {
        Some([before, after]) => contrasted([&before, &after], chars),
        None => contrasted(texts, chars),
    }
}

fn changed_items(texts: [&str; 2]) -> Option<[String; 2]> {
    let [old, new] = [Group::of(texts[0])?, Group::of(texts[1])?];
    let start = old.items.iter().zip(&new.items).take_while(|(old, new)| old == new).count();
    let ends = old.items[start..].iter().rev().zip(new.items[start..].iter().rev());
    let end = ends.take_while(|(old, new)| old == new).count();
    // The length of a list tells more than its new items alone.
    let is_resized_list = old.open == '[' && old.length() != new.length();
    let is_partial = old.name == new.name && start + end > 0 && !is_resized_list && old.items != new.items;
    is_partial.then(|| {
        [old, new].map(|group| {
            let changed = &group.items[start..group.items.len() - end];
            let gaps = [start > 0, end > 0 && (start == 0 || !changed.is_empty())].map(|it| it.then_some(CUT));
            let items = Vec::from_iter(gaps[0].into_iter().chain(changed.iter().copied()).chain(gaps[1]));
            Group { name: "", ..group }.with_items(&items)
        })
    })
}

/// Keeps the `first` items of a long collection, and its last one.
fn with_ends(text: &str, first: usize) -> Option<String> {
    let group = Group::of(text).filter(|group| group.is_collection() && group.items.len() > first + 1)?;
    let omitted = format!(".. {} more", group.length().checked_sub(first + 1)?);
    let items = [&group.items[..first], &[&omitted, group.items.last()?]].concat();
    let is_whole = |item: &&str| !item.starts_with(".. ");
    Some(group.with_items(&items)).filter(|short| short.len() < text.len() && items[..first].iter().all(is_whole))
}

fn counted(text: &str) -> Option<String> {
    let group = Group::of(text).filter(Group::is_collection)?;
    let count = match group.length() {
        1 => "1 item".to_owned(),
        length => format!("{length} items"),
    };
    Some(group.with_items(&[count])).filter(|short| short.len() < text.len())
}

fn shorter_string(text: &str) -> Option<String> {
    text.chars().nth(STRING_CHARS_MAX + 2)?;
    let Some(inside) = text.strip_prefix('"') else { return counted_bytes(text) };
    let inside = inside.strip_suffix('"')?;
    let letters = letters(inside);
    let bytes_kept = |letters: &mut dyn Iterator<Item = &&str>| {
        let mut chars = 0;
        let fits = |letter: &&&str| {
            chars += letter.chars().count();
            chars < STRING_CHARS_MAX / 2
        };
        letters.take_while(fits).map(|letter| letter.len()).sum::<usize>()
    };
    let start = &inside[..bytes_kept(&mut letters.iter())];
    let end = &inside[inside.len() - bytes_kept(&mut letters.iter().rev())..];
    Some(format!("\"{start}{CUT}{end}\""))
}

/// Splits the inside of a string literal into its characters and escapes.
fn letters(mut text: &str) -> Vec<&str> {
    let mut letters = Vec::new();
    while !text.is_empty() {
        let end = match text.starts_with("\\u{") {
            true => text.find('}').map(|brace| brace + 1),
            false => text.char_indices().nth(1 + usize::from(text.starts_with('\\'))).map(|(end, _)| end),
        };
        let letter;
        (letter, text) = text.split_at(end.unwrap_or(text.len()));
        letters.push(letter);
    }
    letters
}

fn without_name(text: &str) -> Option<String> {
    let group = Group::of(text).filter(|group| group.open == '{' && !group.name.is_empty())?;
    Some(format!("{{ {} }}", group.items.join(", ")))
}

/// Replaces a byte string by its length.
pub fn counted_bytes(text: &str) -> Option<String> {
    let mut rest = text.strip_circumfix("b\"", '"')?.bytes();
    let mut count = 0;
    while let Some(byte) = rest.next() {
        count += 1;
        if byte == b'\\' && rest.next() == Some(b'x') {
            rest.nth(1);
        }
    }
    Some(format!("{count} byte{}", if count == 1 { "" } else { "s" }))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;

    use super::*;

    const ARGS: &str =
        r#"Args { prev: Id { term: 1, index: 7 }, key: "a, \"}", terms: [10, 20, 30, 40, 50, 60], term: 2 }"#;

    #[test]
    fn a_shortened_string_keeps_its_escapes_whole() {
        let text = format!("{:?}", "{\"a\":\n1,\u{7f} and a long middle \u{7f}\"b\"}");
        assert_eq!(shortened(&text, 30), r#""{\"a\":\n1,..\"b\"}""#);
    }

    #[test]
    fn a_field_is_found_in_its_own_struct_only() {
        assert!(has_field(ARGS, "Args", "term", "2") && has_field(ARGS, "Id", "term", "1"));
        assert!(has_field(ARGS, "Args", "key", r#""a, \"}""#) && has_field("Some((1, 'x'))", "", "1", "'x'"));
        assert!(!has_field(ARGS, "Args", "term", "1") && !has_field(ARGS, "Args", "index", "7"));
        assert!(!has_field("[Id { term: 1 }, Id { term: 2 }]", "Id", "term", "1"));
    }

    #[test]
    fn a_collection_is_shortened_before_a_field_and_keeps_its_length() {
        let shorter = shortened(ARGS, ARGS.len() - 1);
        assert!(shorter.ends_with("terms: [10, .. 4 more, 60], term: 2 }"), "{shorter}");
        let shortest = shortened(&shorter, 80);
        assert_eq!(shortest, r#"Args { prev: { term: 1, index: 7 }, key: "a, \"}", terms: [6 items], term: 2 }"#);
        assert_eq!(counted_bytes(r#"b"\xfd\0a\\x""#).unwrap(), "5 bytes");
    }

    #[test]
    fn a_struct_that_loses_fields_keeps_its_brackets_and_whole_numbers() {
        let log = "Log { base: 0, touched: Cell { value: 18446744073709551615 }, length: 15 }";
        assert_eq!(shortened(log, 68), "Log { base: 0, touched: { value: 18446744073709551615 }, .. }");
        assert_eq!(shortened(log, 54), "Log { base: 0, touched: { .. }, .. }");
        assert_eq!(shortened(log, 24), "Log { base: 0, .. }");
    }

    #[test]
    fn a_change_of_variant_keeps_both_names() {
        let texts = ["Candidate { timeout: 1.130s, votes: {S0, S1} }", "Leader { followers: {S0: 1, S1: 2} }"];
        let [before, after] = difference(texts, 40);
        assert!(before.starts_with("Candidate {") && after.starts_with("Leader {"), "{before} -> {after}");
    }

    #[test]
    fn a_map_is_not_reduced_to_its_last_element() {
        assert_eq!(shortened("{S0: Progress { next: 1 }, S1: Progress { next: 2 }}", 40), "{2 items}");
    }

    #[test]
    fn a_change_shows_the_items_that_differ() {
        let texts = ["{1: 100, 2: 200, 3: 300, 4: 400}", "{1: 100, 2: 201, 3: 300, 4: 400}"];
        assert_eq!(difference(texts, 20), ["{.., 2: 200, ..}", "{.., 2: 201, ..}"]);
        assert_eq!(difference(texts, 40), texts);
        let [_, after] = difference(["{1: 1, 9: 9}", "{1: 1, 5: 18446744073709551615, 9: 9}"], 20);
        assert!(after.contains("5: 1844"), "{after}");
    }

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..ProptestConfig::default() })]

        #[test]
        fn any_two_texts_fit_and_keep_their_difference(
            shared in r#"([\[\](){}"'\\,:é1a ]|\.\. 9 more|, ){0,60}"#, ends in [r"[12\]]{0,30}", r"[12\]]{0,30}"], chars in 12..50_usize,
        ) {
            let texts = ends.map(|end| format!("{shared}{end}"));
            let [left, right] = contrasted([&texts[0], &texts[1]], chars);
            prop_assert!(left.chars().count() <= chars && right.chars().count() <= chars);
            prop_assert_eq!(left == right, texts[0] == texts[1]);
            let [before, after] = difference([&texts[0], &texts[1]], chars);
            prop_assert!(before.chars().count() <= chars && after.chars().count() <= chars);
            has_field(&texts[0], "a", "a", "1");
        }
    }
}
