//! Merges several edited versions of a source file into one file, whose functions select a body at run time.
//!
//! ```text
//! fn vote(&self) -> bool {
//! match () {
//! () if crate::has_habit("always-votes") => {
//! //~fn vote(&self) -> bool {
//!     true
//! }
//! //~
//! () => {
//! //~fn vote(&self) -> bool {
//!     self.is_free
//! }
//! //~
//! }}
//! ```
//!
//! Each body is surrounded by commented-out copies of its original neighboring lines. Once [`COPY_MARK`] is stripped, a
//! report therefore quotes the same source text as it would if that version had been built alone.
//!
//! Bodies are copied as whole lines, so the braces around them must be placed as rustfmt places them.

use super::declarations::{Declaration, declarations};
use super::switch;

/// The prefix of the comments that hold copies of the lines before and after a function body.
pub const COPY_MARK: &str = "//~";

/// A source file, together with the function bodies from its edited versions.
#[derive(Clone, Debug)]
pub(super) struct MergedFile {
    items: Vec<Item>,
    /// The functions that edited versions add, each with the index in `items` before which it is inserted.
    additions: Vec<(usize, Function)>,
}

#[derive(Clone, Debug)]
enum Item {
    Line(String),
    Function(Function),
}

#[derive(Clone, PartialEq, Debug)]
struct Function {
    /// The lines up to the opening brace.
    signature: Vec<String>,
    body: Vec<String>,
    /// The edited bodies, each with the name of the switch that selects it.
    variants: Vec<(String, Vec<String>)>,
}

impl MergedFile {
    pub(super) fn new(source: &str) -> Self {
        Self { items: items_of(source), additions: Vec::new() }
    }

    /// Adds a version of the file, which the switch `name` selects. Returns `None` if that version does more than change
    /// the bodies of functions and add new functions.
    pub(super) fn with_version(mut self, name: &str, source: &str) -> Option<Self> {
        let mut position = 0;
        for item in items_of(source).into_iter().filter(Item::is_code) {
            let next = position + self.items[position..].iter().take_while(|own| !own.is_code()).count();
            match (self.items.get_mut(next), item) {
                (Some(Item::Line(own)), Item::Line(line)) if code_of(own) == code_of(&line) => {}
                (Some(Item::Function(own)), Item::Function(function)) if own.signature == function.signature => {
                    own.add_variant(name, function.body)?;
                }
                (_, Item::Function(function)) => {
                    self.add_function(position, function)?;
                    continue;
                }
                (_, Item::Line(_)) => return None,
            }
            position = next + 1;
        }
        let has_removed_code = self.items[position..].iter().any(Item::is_code);
        (!has_removed_code).then_some(self)
    }

    /// Records a new function. Returns `None` if another version added a different function with the same signature.
    fn add_function(&mut self, position: usize, function: Function) -> Option<()> {
        match self.additions.iter().find(|(_, known)| known.signature == function.signature) {
            Some((_, known)) => (*known == function).then_some(()),
            None => {
                self.additions.push((position, function));
                Some(())
            }
        }
    }

    /// Returns the source code that contains all versions.
    pub(super) fn source(&self) -> String {
        let mut lines = Vec::new();
        for position in 0..=self.items.len() {
            for (_, added) in self.additions.iter().filter(|(next, _)| *next == position) {
                lines.extend(added.lines(""));
            }
            match &self.items[position..] {
                [Item::Line(line), ..] => lines.push(line.clone()),
                [Item::Function(function), Item::Line(next), ..] => lines.extend(function.lines(next)),
                [Item::Function(function), ..] => lines.extend(function.lines("")),
                [] => {}
            }
        }
        lines.join("\n") + "\n"
    }
}

impl Item {
    fn is_code(&self) -> bool {
        !matches!(self, Self::Line(line) if code_of(line).is_empty())
    }
}

impl Function {
    /// Takes the `declared` function from the `lines` of its file. Returns `None` unless its body has lines of its own.
    fn new(declared: &Declaration, lines: &[&str]) -> Option<Self> {
        let signature = &lines[declared.lines.start() - 1..declared.opening_line?];
        let (closing, body) = lines[declared.opening_line?..*declared.lines.end()].split_last()?;
        if !code_of(signature.last()?).ends_with('{') || *closing != format!("{}}}", indentation(signature[0])) {
            return None;
        }
        let owned = |lines: &[&str]| Vec::from_iter(lines.iter().map(|line| (*line).to_owned()));
        Some(Self { signature: owned(signature), body: owned(body), variants: Vec::new() })
    }

    /// Adds `body` as a variant if it differs. Returns `None` if the function cannot select a body at run time.
    fn add_variant(&mut self, name: &str, body: Vec<String>) -> Option<()> {
        if body == self.body {
            return Some(());
        }
        self.variants.push((name.to_owned(), body));
        // An `impl Trait` return type must be the same for all bodies, and a `const fn` cannot read a switch.
        let is_fixed = self.signature.iter().any(|line| line.contains("-> impl ") || line.contains("const fn "));
        (!is_fixed).then_some(())
    }

    /// Returns the function's source with all its variants. `next_line` is the line after the function in its file.
    fn lines(&self, next_line: &str) -> Vec<String> {
        let indent = indentation(&self.signature[0]);
        let mut lines = self.signature.clone();
        if self.variants.is_empty() {
            lines.extend_from_slice(&self.body);
            lines.push(format!("{indent}}}"));
            return lines;
        }

        let guarded = self.variants.iter().map(|(name, body)| (format!(" if {}", switch::condition(name)), body));
        lines.push(format!("{indent}match () {{"));
        for (guard, body) in guarded.chain([(String::new(), &self.body)]) {
            lines.push(format!("{indent}(){guard} => {{"));
            lines.extend(self.signature.last().map(|line| copy_of(line)));
            lines.extend_from_slice(body);
            lines.push(format!("{indent}}}"));
            lines.push(copy_of(next_line));
        }
        lines.push(format!("{indent}}}}}"));
        lines
    }
}

fn items_of(source: &str) -> Vec<Item> {
    let lines = Vec::from_iter(source.lines());
    let plain = |lines: &[&str]| Vec::from_iter(lines.iter().map(|line| Item::Line((*line).to_owned())));
    let mut items = Vec::new();
    let mut taken = 0;
    for declared in declarations(source) {
        let Some(function) = Function::new(&declared, &lines) else { continue };
        items.extend(plain(&lines[taken..declared.lines.start() - 1]));
        items.push(Item::Function(function));
        taken = *declared.lines.end();
    }
    items.extend(plain(&lines[taken..]));
    items
}

fn copy_of(line: &str) -> String {
    format!("{}{COPY_MARK}{}", indentation(line), line.trim_start())
}

/// Returns a line without its comment. A `//` after a quotation mark may be part of a string, so it stays.
fn code_of(line: &str) -> &str {
    line.split_once("//").map(|(code, _)| code).filter(|code| !code.contains('"')).unwrap_or(line).trim()
}

fn indentation(line: &str) -> &str {
    &line[..line.len() - line.trim_start().len()]
}

#[cfg(test)]
mod tests {
    use labsim::rand::Stream;

    use super::*;

    const SOURCE: &str = "\
const NAME: &str = \"a//b\";

impl Raft {
    /// Votes.
    fn vote(
        &self,
    ) -> bool {
        self.is_free
    }

    fn peers(&self) -> impl Iterator<Item = u8> {
        0..3
    }
}
";

    fn merged(versions: &[(&str, &str)]) -> Option<String> {
        let add = |file: MergedFile, (old, new): &(&str, &str)| file.with_version("bug", &SOURCE.replace(old, new));
        Some(versions.iter().try_fold(MergedFile::new(SOURCE), add)?.source())
    }

    #[test]
    fn each_body_has_its_own_neighboring_lines() {
        let source = merged(&[("self.is_free", "true")]).unwrap().replace(COPY_MARK, "");
        let with_bug = "() if crate::has_habit(\"bug\") => {\n    ) -> bool {\n        true\n    }\n\n";
        let without_bug = "    () => {\n    ) -> bool {\n        self.is_free\n    }\n\n    }}\n";
        assert!(source.contains(&format!("{with_bug}{without_bug}")), "{source}");
    }

    #[test]
    fn a_new_function_is_added_once_unless_its_versions_differ() {
        let helper = ("    /// Votes.", "    fn help() {\n        1\n    }");
        let source = merged(&[helper, helper]).unwrap();
        assert_eq!(source, SOURCE.replace(helper.0, &format!("{}\n{}", helper.1, helper.0)));
        assert_eq!(merged(&[helper, (helper.0, &helper.1.replace('1', "2"))]), None);
    }

    #[test]
    fn a_version_that_changes_more_than_bodies_is_rejected() {
        let last_function = "    fn peers(&self) -> impl Iterator<Item = u8> {\n        0..3\n    }\n";
        for change in [("a//b", "a//c"), ("&self,", "&mut self,"), ("0..3", "0..4"), (last_function, "")] {
            assert_eq!(merged(&[change]), None, "{change:?}");
        }
    }

    #[test]
    fn any_text_is_reproduced_if_no_version_changes_it() {
        let lines = Vec::from_iter(SOURCE.lines());
        for seed in 0..300 {
            let mut random = Stream::new(seed, "lines", 0, 0);
            let shuffled = (0..12).map(|_| format!("{}\n", lines[random.below(lines.len() as u64) as usize]));
            let text = String::from_iter(shuffled);
            assert_eq!(MergedFile::new(&text).with_version("same", &text).unwrap().source(), text, "seed {seed}");
        }
    }
}
