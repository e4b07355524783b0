//! Parses a crate into a single token tree that represents the code as it is compiled for the lab tests.
//!
//! Each `mod name;` declaration is expanded inline with the contents of its file. Attributes are removed, as are items
//! that are compiled only for the crate's own unit tests.

use proc_macro2::{Delimiter, Spacing, TokenStream, TokenTree};

/// The placeholder token that replaces an attribute that derives `Serialize` or `Encode`.
pub(crate) const ENCODED: &str = "#encoded";
/// The placeholder token that replaces `#[serde(skip)]`.
pub(crate) const SKIPPED: &str = "#skipped";
/// The two-character operators that are kept as one token, so that `->` is not mistaken for `>`, for example.
const OPERATORS: [&str; 6] = ["::", "->", "=>", "..", "==", "!="];

/// Where a token begins.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) struct Place {
    /// An index into [`Tree::files`].
    pub(crate) file: usize,
    pub(crate) line: usize,
    pub(crate) column: usize,
}

/// A word, an operator, a literal, or a pair of brackets with its contents.
#[derive(Clone, Debug)]
pub(crate) struct Token {
    /// The text of the token. For a pair of brackets, this is the opening bracket.
    pub(crate) text: String,
    pub(crate) inner: Vec<Token>,
    /// The number of the innermost block around the token. For a block it is the block's own number.
    pub(crate) scope: usize,
    pub(crate) place: Place,
}

impl Token {
    pub(crate) fn is_word(&self) -> bool {
        self.text.starts_with(|first: char| first.is_alphabetic() || first == '_')
            && !self.text.ends_with(['"', '#', '\''])
    }
}

/// Returns the text of the token at index `at`, or "" if the index is out of range.
pub(crate) fn text(tokens: &[Token], at: usize) -> &str {
    tokens.get(at).map_or("", |token| &token.text)
}

pub(crate) fn before(tokens: &[Token], at: usize) -> &str {
    text(tokens, at.wrapping_sub(1))
}

/// Returns the index of the first token at or after `from` that is one of `ends`, or `tokens.len()` if there is none.
pub(crate) fn next(tokens: &[Token], from: usize, ends: &[&str]) -> usize {
    (from..tokens.len()).find(|at| ends.contains(&text(tokens, *at))).unwrap_or(tokens.len())
}

/// Like [`next`], but skips everything between `<` and `>`.
pub(crate) fn next_in_type(tokens: &[Token], from: usize, ends: &[&str]) -> usize {
    let mut depth = 0_usize;
    let is_end = |at: &usize| {
        let is_end = depth == 0 && ends.contains(&text(tokens, *at));
        match text(tokens, *at) {
            "<" => depth += 1,
            ">" => depth = depth.saturating_sub(1),
            _ => {}
        }
        is_end
    };
    (from..tokens.len()).find(is_end).unwrap_or(tokens.len())
}

/// Returns `tokens[from..to]`, clamping the range instead of panicking.
pub(crate) fn between(tokens: &[Token], from: usize, to: usize) -> &[Token] {
    tokens.get(from..to.min(tokens.len())).unwrap_or_default()
}

/// Splits a list of types, fields or imports at its commas.
pub(crate) fn list(mut tokens: &[Token]) -> Vec<&[Token]> {
    let mut items = Vec::new();
    while !tokens.is_empty() {
        let end = next_in_type(tokens, 0, &[","]);
        items.push(&tokens[..end]);
        tokens = between(tokens, end + 1, usize::MAX);
    }
    items
}

/// Returns the names of the path that begins at `at`, and the index after it. Generic arguments after `::` are skipped.
pub(crate) fn path(tokens: &[Token], mut at: usize) -> (Vec<&str>, usize) {
    let mut names = Vec::new();
    at += usize::from(text(tokens, at) == "::");
    while tokens.get(at).is_some_and(Token::is_word) {
        names.push(text(tokens, at));
        at += 1;
        if text(tokens, at) == "::" && text(tokens, at + 1) == "<" {
            at = next_in_type(tokens, at + 2, &[">"]) + 1;
        }
        if text(tokens, at) != "::" || !tokens.get(at + 1).is_some_and(Token::is_word) {
            break;
        }
        at += 1;
    }
    (names, at)
}

#[derive(Default)]
pub(crate) struct Tree {
    pub(crate) tokens: Vec<Token>,
    /// The path and the text of each file.
    pub(crate) files: Vec<(String, String)>,
    /// The number of blocks. The crate's root is block 0, and is not counted.
    pub(crate) blocks: usize,
}

/// The file and scope of the tokens that are being converted.
#[derive(Clone, Copy)]
struct Context<'a> {
    read: &'a dyn Fn(&str) -> Option<String>,
    file: usize,
    scope: usize,
    /// The folder that contains the file for a `mod name;` declaration.
    folder: &'a str,
    /// The folder that `#[path]` attributes are relative to.
    base: &'a str,
}

impl Tree {
    pub(crate) fn read(lib: &str, read: &dyn Fn(&str) -> Option<String>) -> Self {
        let mut tree = Self::default();
        tree.tokens = tree.file(lib, folder_of(lib), 0, read).unwrap_or_default();
        tree
    }

    fn file(
        &mut self,
        path: &str,
        folder: &str,
        scope: usize,
        read: &dyn Fn(&str) -> Option<String>,
    ) -> Option<Vec<Token>> {
        // Read each file only once, because a `#[path]` attribute can make a module include itself.
        let source = read(path).filter(|_| self.files.iter().all(|(known, _)| known != path))?;
        let stream = source.parse().ok()?;
        self.files.push((path.to_owned(), source));
        Some(self.convert(stream, Context { read, file: self.files.len() - 1, scope, folder, base: folder_of(path) }))
    }

    fn convert(&mut self, stream: TokenStream, context: Context<'_>) -> Vec<Token> {
        let trees = Vec::from_iter(stream);
        let (mut tokens, mut at, mut module_path) = (Vec::<Token>::new(), 0, None);
        while let Some(tree) = trees.get(at) {
            let start = tree.span().start();
            let place = Place { file: context.file, line: start.line, column: start.column + 1 };
            let token = |text: &str| Token { text: text.to_owned(), inner: Vec::new(), scope: context.scope, place };
            let is_inner = is(trees.get(at + 1), "!");
            if let Some(TokenTree::Group(group)) = trees.get(at + 1 + usize::from(is_inner))
                && is(Some(tree), "#")
                && group.delimiter() == Delimiter::Bracket
            {
                at += 2 + usize::from(is_inner);
                match attribute(group.stream()) {
                    Attribute::OnlyForTests if is_inner => return Vec::new(),
                    Attribute::OnlyForTests => at = end_of_item(&trees, at),
                    Attribute::Path(path) => module_path = Some(joined(context.base, &path)),
                    Attribute::Word(word) => tokens.push(token(word)),
                    Attribute::Other => {}
                }
                continue;
            }
            at += 1;
            let module = (text(&tokens, tokens.len().wrapping_sub(2)) == "mod").then(|| before(&tokens, tokens.len()));
            let folder = module.map(|name| joined(context.folder, name));
            tokens.push(match (tree, folder) {
                (TokenTree::Group(group), folder) => {
                    let opening = match group.delimiter() {
                        Delimiter::Brace => "{",
                        Delimiter::Bracket => "[",
                        Delimiter::Parenthesis | Delimiter::None => "(",
                    };
                    let scope = if opening == "{" { self.new_block() } else { context.scope };
                    let folder = folder.map(|folder| module_path.take().unwrap_or(folder));
                    let (folder, base) = folder.as_deref().map_or((context.folder, context.base), |own| (own, own));
                    let inner = self.convert(group.stream(), Context { scope, folder, base, ..context });
                    Token { inner, scope, ..token(opening) }
                }
                (TokenTree::Punct(_), Some(folder)) => {
                    let scope = self.new_block();
                    let inner = match module_path.take() {
                        Some(path) => self.file(&path, folder_of(&path), scope, context.read),
                        None => [".rs", "/mod.rs"]
                            .iter()
                            .find_map(|end| self.file(&format!("{folder}{end}"), &folder, scope, context.read)),
                    };
                    Token { inner: inner.unwrap_or_default(), scope, ..token("{") }
                }
                (TokenTree::Punct(first), None) => {
                    let second = trees.get(at).filter(|_| first.spacing() == Spacing::Joint);
                    let pair = second.map(|second| format!("{first}{second}"));
                    let pair = pair.filter(|pair| OPERATORS.contains(&pair.as_str()));
                    at += usize::from(pair.is_some());
                    token(&pair.unwrap_or_else(|| first.to_string()))
                }
                (TokenTree::Ident(word), _) => token(word.to_string().trim_start_matches("r#")),
                (TokenTree::Literal(literal), _) => token(&literal.to_string()),
            });
        }
        tokens
    }

    fn new_block(&mut self) -> usize {
        self.blocks += 1;
        self.blocks
    }
}

fn is(tree: Option<&TokenTree>, text: &str) -> bool {
    match tree {
        Some(TokenTree::Ident(word)) => word == text,
        Some(TokenTree::Punct(punct)) => text.chars().eq([punct.as_char()]),
        Some(TokenTree::Group(group)) => text == "{" && group.delimiter() == Delimiter::Brace,
        _ => false,
    }
}

fn folder_of(path: &str) -> &str {
    path.rsplit_once('/').map_or("", |(folder, _)| folder)
}

/// Joins two paths, and resolves each `.` and `..`.
fn joined(folder: &str, path: &str) -> String {
    let mut names = Vec::new();
    for name in folder.split('/').chain(path.split(['/', '\\'])).filter(|name| !["", "."].contains(name)) {
        if name != ".." || names.pop().is_none() {
            names.push(name);
        }
    }
    names.join("/")
}

enum Attribute {
    OnlyForTests,
    Path(String),
    Word(&'static str),
    Other,
}

fn attribute(stream: TokenStream) -> Attribute {
    let trees = Vec::from_iter(stream);
    match &trees[..] {
        [name] if is(Some(name), "test") => Attribute::OnlyForTests,
        [name, _, path] if is(Some(name), "path") => Attribute::Path(path.to_string().trim_matches('"').to_owned()),
        [TokenTree::Ident(name), TokenTree::Group(group)] => {
            let arguments = Vec::from_iter(group.stream());
            let has = |words: [&str; 2]| arguments.iter().any(|tree| words.iter().any(|word| is(Some(tree), word)));
            match name.to_string().as_str() {
                "cfg" if holds(&arguments) == Some(false) => Attribute::OnlyForTests,
                "derive" if has(["Serialize", "Encode"]) => Attribute::Word(ENCODED),
                "serde" if has(["skip", "skip_serializing"]) => Attribute::Word(SKIPPED),
                _ => Attribute::Other,
            }
        }
        _ => Attribute::Other,
    }
}

/// Evaluates the condition of a `cfg` for the lab tests. Returns `None` if it depends on the system or on features.
fn holds(condition: &[TokenTree]) -> Option<bool> {
    let [TokenTree::Ident(name), TokenTree::Group(group), ..] = condition else {
        return ["test", "doc", "doctest", "false"].iter().any(|word| is(condition.first(), word)).then_some(false);
    };
    let trees = Vec::from_iter(group.stream());
    let values = Vec::from_iter(trees.split(|tree| is(Some(tree), ",")).filter(|part| !part.is_empty()).map(holds));
    // One true value decides `any`, and one false value decides `all`.
    let deciding = name == "any";
    match &values[..] {
        [value] if name == "not" => value.map(|value| !value),
        _ if values.contains(&Some(deciding)) => Some(deciding),
        _ => (!values.contains(&None)).then_some(!deciding),
    }
}

/// Returns the index after the item, statement, field or arm that begins at `from`.
fn end_of_item(trees: &[TokenTree], from: usize) -> usize {
    let find = |from: usize, texts: &[&str]| {
        (from..trees.len()).find(|at| texts.iter().any(|text| is(trees.get(*at), text))).unwrap_or(trees.len())
    };
    let has = |words: &[&str]| find(from, words) < find(from, &[",", ";", "{", "="]);
    let ends: &[&str] = match () {
        () if has(&["fn", "impl", "struct", "enum", "trait", "if", "while", "for"]) => &[";", "{"],
        () if has(&["let", "use", "static", "const", "type"]) => &[";"],
        () => &[",", ";", "{"],
    };
    let mut end = find(from, ends) + 1;
    while is(trees.get(end), "else") {
        end = find(end, &["{"]) + 1;
    }
    end
}
