//! Finds the fields and function return types in a crate that contain std's `HashMap` or `HashSet`.

use std::collections::BTreeMap;

use crate::names::Names;
use crate::table::{HASH_MAP, HASH_SET};
use crate::tokens::{ENCODED, Place, SKIPPED, Token, before, between, list, next, next_in_type, path, text};

/// The wrapper types, which have the same shape as the type that they wrap.
pub(crate) const WRAPPERS: [&str; 14] = [
    "Arc",
    "Box",
    "Cell",
    "Cow",
    "LazyLock",
    "Mutex",
    "MutexGuard",
    "OnceLock",
    "Option",
    "Rc",
    "RecursiveRwLock",
    "RefCell",
    "Result",
    "RwLock",
];
/// The maximum depth to which aliases and nested types are followed.
const DEPTH_MAX: usize = 12;

/// The collections nested in a type, outermost first, with `true` for each hash table. For example,
/// `Vec<Mutex<HashSet<u8>>>` is `[false, true]`. The shape is empty if the type is not a collection.
pub(crate) type Shape = Vec<bool>;

/// The shapes of a crate's declarations.
pub(crate) struct HashTypes<'a> {
    names: &'a Names<'a>,
    aliases: BTreeMap<&'a str, &'a [Token]>,
    /// Maps a field name to the owning type and shape of each field with that name. Tuple fields are named by index.
    fields: BTreeMap<String, Vec<(&'a str, Shape)>>,
    /// Maps a function name to the return shape of each function with that name.
    functions: BTreeMap<&'a str, Vec<Shape>>,
    /// The fields that contain a hash table and are serialized by a derived `Serialize` or `Encode`.
    pub(crate) encoded: Vec<Place>,
}

impl<'a> HashTypes<'a> {
    pub(crate) fn of(tokens: &'a [Token], names: &'a Names<'a>) -> Self {
        let (aliases, fields, functions, encoded) = Default::default();
        let mut types = Self { names, aliases, fields, functions, encoded };
        types.add_aliases(tokens);
        types.add_items(tokens);
        types
    }

    /// Returns the shape of the type with which `tokens` begin.
    pub(crate) fn shape(&self, tokens: &[Token]) -> Shape {
        self.shape_within(tokens, DEPTH_MAX)
    }

    /// Returns the number of type arguments of the hash table that `path` names, or `None` if it is not a hash table.
    pub(crate) fn table(&self, path: &[&str], scope: usize) -> Option<usize> {
        match self.names.resolve(path, scope).as_str() {
            HASH_MAP => Some(2),
            HASH_SET => Some(1),
            _ => None,
        }
    }

    /// Returns the shape of a field. If `owner` has no such field, falls back to the fields with this name in other
    /// types, provided that all of them contain a hash table.
    pub(crate) fn field(&self, owner: &str, name: &str) -> Shape {
        let fields = self.fields.get(name).map_or(&[][..], Vec::as_slice);
        let is_named = !name.starts_with(|first: char| first.is_ascii_digit());
        let any = || fields.first().filter(|_| is_named && fields.iter().all(|(_, shape)| shape.contains(&true)));
        fields.iter().find(|(own, _)| *own == owner).or_else(any).map(|(_, shape)| shape.clone()).unwrap_or_default()
    }

    /// Returns the return shape shared by all functions with this name, or an empty shape if they differ.
    pub(crate) fn result(&self, name: &str) -> Shape {
        let shapes = self.functions.get(name).filter(|shapes| shapes.iter().all(|shape| *shape == shapes[0]));
        shapes.map(|shapes| shapes[0].clone()).unwrap_or_default()
    }

    fn shape_within(&self, tokens: &[Token], depth: usize) -> Shape {
        let is_prefix = |at: &usize| ["&", "'", "mut"].contains(&text(tokens, *at)) || before(tokens, *at) == "'";
        let (Some(at), 1..) = ((0..tokens.len()).find(|at| !is_prefix(at)), depth) else { return Shape::new() };
        let within = |tokens: Option<&&[Token]>| self.shape_within(tokens.unwrap_or(&&[][..]), depth - 1);
        if tokens[at].text == "[" {
            return [vec![false], within(Some(&&tokens[at].inner[..]))].concat();
        }
        let (path, end) = path(tokens, at);
        let close = if text(tokens, end) == "<" { next_in_type(tokens, end + 1, &[">"]) } else { end };
        let arguments = list(between(tokens, end + 1, close));
        let name = path.last().copied().unwrap_or_default();
        match (self.aliases.get(name), self.table(&path, tokens[at].scope)) {
            (Some(alias), _) if name != "Result" => within(Some(alias)),
            // An extra type argument is a custom hasher, and such tables are not reported.
            (_, Some(count)) => [vec![arguments.len() <= count], within(arguments.get(count - 1))].concat(),
            _ if name == "Result" => within(arguments.first()),
            _ if WRAPPERS.contains(&name) => within(arguments.last()),
            _ if ["Vec", "VecDeque", "BTreeMap"].contains(&name) => [vec![false], within(arguments.last())].concat(),
            _ => Shape::new(),
        }
    }

    fn add_aliases(&mut self, tokens: &'a [Token]) {
        for (at, token) in tokens.iter().enumerate() {
            if token.text == "type" {
                let end = next(tokens, at, &[";"]);
                self.aliases.insert(text(tokens, at + 1), between(tokens, next_in_type(tokens, at, &["="]) + 1, end));
            }
            self.add_aliases(&token.inner);
        }
    }

    fn add_items(&mut self, tokens: &'a [Token]) {
        let mut is_encoded = false;
        for (at, token) in tokens.iter().enumerate() {
            let name = text(tokens, at + 1);
            let body = || tokens.get(next_in_type(tokens, at, &["{", "(", ";"]));
            match token.text.as_str() {
                ENCODED => is_encoded = true,
                "struct" => self.add_fields(name, body(), std::mem::take(&mut is_encoded)),
                "enum" => {
                    for variant in body().map(|body| list(&body.inner)).unwrap_or_default() {
                        self.add_fields(text(variant, variant.len().wrapping_sub(2)), variant.last(), is_encoded);
                    }
                    is_encoded = false;
                }
                "fn" => {
                    let arrow = next_in_type(tokens, at, &["->", "{", ";"]);
                    let has_result = text(tokens, arrow) == "->";
                    let shape = self.shape(between(tokens, arrow + 1, if has_result { usize::MAX } else { 0 }));
                    self.functions.entry(name).or_default().push(shape);
                }
                _ => self.add_items(&token.inner),
            }
        }
    }

    fn add_fields(&mut self, owner: &'a str, body: Option<&'a Token>, is_encoded: bool) {
        for (number, field) in body.map(|body| list(&body.inner)).unwrap_or_default().into_iter().enumerate() {
            let colon = next(field, 0, &[":"]);
            let (name, begin) = if colon < field.len() {
                (before(field, colon).to_owned(), colon + 1)
            } else {
                (
                    number.to_string(),
                    field.iter().take_while(|token| [SKIPPED, "pub", "("].contains(&&*token.text)).count(),
                )
            };
            let shape = self.shape(between(field, begin, usize::MAX));
            if is_encoded && shape.contains(&true) && text(field, 0) != SKIPPED {
                self.encoded.push(field[begin].place);
            }
            self.fields.entry(name).or_default().push((owner, shape));
        }
    }
}
