//! Resolves a path to the external item that it refers to, by following imports, aliases, globs and modules.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};

use crate::access::ACCESSES;
use crate::table::{ESCAPES, REEXPORTS};
use crate::tokens::{Token, Tree, before, between, list, next, next_in_type, path, text};

/// The module of labsim that takes precedence over the `rand` crate when a glob imports it.
const LABSIM_RAND: &str = "labsim::rand";

#[derive(Clone)]
enum Meaning<'a> {
    /// An import or alias. The path is resolved in the scope of the declaration.
    Import(Vec<&'a str>),
    Module(usize),
    /// Any other item of this crate.
    Own,
}

#[derive(Clone)]
enum Target {
    /// An item of another crate, such as `std::thread::sleep`.
    Foreign(String),
    Module(usize),
    Own,
}

/// The declarations of a block or a module. The flag beside each is true if it is `pub` in any way.
#[derive(Clone, Default)]
struct Scope<'a> {
    parent: Option<usize>,
    is_module: bool,
    names: BTreeMap<&'a str, (Meaning<'a>, bool)>,
    globs: Vec<(Vec<&'a str>, bool)>,
    /// Function names are stored separately, because a function does not shadow a type or module.
    functions: BTreeSet<&'a str>,
}

/// The names looked up during one resolution. A lookup that is still in progress maps to `None`, which breaks cycles of
/// glob imports.
type Lookups = BTreeMap<(usize, String, bool), Option<Target>>;

pub(crate) struct Names<'a> {
    scopes: Vec<Scope<'a>>,
    known: RefCell<BTreeMap<(usize, String), String>>,
    /// The crate that provides a macro that is not imported by name. `#[macro_use] extern crate labsim;` changes it.
    pub(crate) source_of_macros: &'static str,
}

impl<'a> Names<'a> {
    pub(crate) fn of(tree: &'a Tree) -> Self {
        let scopes = vec![Scope::default(); tree.blocks + 1];
        let mut names = Self { scopes, known: RefCell::default(), source_of_macros: "std" };
        names.scopes[0].is_module = true;
        names.declare(&tree.tokens, 0, false);
        names
    }

    /// Returns the full path of the external item that `path` refers to in `scope`, or "" if the item is not external.
    pub(crate) fn resolve(&self, path: &[&str], mut scope: usize) -> String {
        // Most blocks declare nothing, so they can share the cached results of the enclosing block.
        while let Scope { parent: Some(parent), is_module: false, names, globs, functions } = &self.scopes[scope]
            && names.len() + globs.len() + functions.len() == 0
        {
            scope = *parent;
        }
        let resolved = || match self.follow(path, scope, &mut Lookups::new()) {
            Target::Foreign(path) => path,
            Target::Module(_) | Target::Own => String::new(),
        };
        self.known.borrow_mut().entry((scope, path.join("::"))).or_insert_with(resolved).clone()
    }

    /// Records the declarations in `tokens`. Items in an `impl` or trait (`is_associated`) add no names to the scope.
    fn declare(&mut self, tokens: &'a [Token], scope: usize, is_associated: bool) {
        let mut item = "";
        for (at, token) in tokens.iter().enumerate() {
            let is_pub = before(tokens, at) == "pub" || text(tokens, at.wrapping_sub(2)) == "pub";
            let name = text(tokens, at + 1);
            let own = &mut self.scopes[scope];
            match token.text.as_str() {
                "use" => own.import(&[], between(tokens, at + 1, next(tokens, at, &[";"])), is_pub),
                "crate" if before(tokens, at) == "extern" && text(tokens, at + 2) == "as" => {
                    own.names.insert(text(tokens, at + 3), (Meaning::Import(vec![name]), true));
                }
                "crate" if before(tokens, at) == "extern" && name == "labsim" => self.source_of_macros = "labsim",
                "type" if !is_associated => {
                    let (path, _) = path(tokens, next_in_type(tokens, at, &["=", ";"]) + 1);
                    own.names.insert(name, (Meaning::Import(path), is_pub));
                }
                "struct" | "enum" => _ = own.names.insert(name, (Meaning::Own, is_pub)),
                "fn" if !is_associated => _ = own.functions.insert(name),
                "{" => {
                    if item == "mod" {
                        let is_pub = [3, 4].iter().any(|back| text(tokens, at.wrapping_sub(*back)) == "pub");
                        own.names.insert(before(tokens, at), (Meaning::Module(token.scope), is_pub));
                    }
                    self.scopes[token.scope].parent = Some(scope);
                    self.scopes[token.scope].is_module = item == "mod";
                    self.declare(&token.inner, token.scope, ["impl", "trait"].contains(&item));
                }
                _ => self.declare(&token.inner, scope, false),
            }
            match token.text.as_str() {
                "{" | ";" => item = "",
                word @ ("mod" | "fn" | "impl" | "trait") if item.is_empty() => item = word,
                _ => {}
            }
        }
    }

    /// Returns `scope` and its enclosing scopes, innermost first.
    fn around(&self, scope: usize) -> impl Iterator<Item = usize> {
        std::iter::successors(Some(scope), |scope| self.scopes[*scope].parent)
    }

    fn module_of(&self, scope: usize) -> usize {
        self.around(scope).find(|scope| self.scopes[*scope].is_module).unwrap_or(0)
    }

    fn follow(&self, path: &[&str], from: usize, lookups: &mut Lookups) -> Target {
        let mut target = None;
        for (at, name) in path.iter().enumerate() {
            let is_last = at + 1 == path.len();
            target = Some(match (target, *name) {
                (None, "crate") => Target::Module(0),
                (None, "self") => Target::Module(self.module_of(from)),
                (None, "super") => self.above(from),
                (None, _) => self.first(name, from, is_last, lookups),
                (Some(Target::Module(module)), "super") => self.above(module),
                (Some(Target::Module(module)), _) => self.member(module, name, from, lookups).unwrap_or(Target::Own),
                (Some(Target::Foreign(path)), _) => Target::Foreign(joined(&path, name)),
                (Some(Target::Own), _) => Target::Own,
            });
        }
        target.unwrap_or(Target::Own)
    }

    fn above(&self, scope: usize) -> Target {
        Target::Module(self.scopes[self.module_of(scope)].parent.map_or(0, |parent| self.module_of(parent)))
    }

    /// Looks up a path's first segment in the enclosing scopes. An unknown name is assumed to be an external crate.
    fn first(&self, name: &str, from: usize, is_last: bool, lookups: &mut Lookups) -> Target {
        for scope in self.around(from) {
            if is_last && self.scopes[scope].functions.contains(name) {
                return Target::Own;
            }
            if let Some(target) = self.member(scope, name, from, lookups) {
                return target;
            }
            if self.scopes[scope].is_module {
                break;
            }
        }
        Target::Foreign(name.to_owned())
    }

    /// Looks up a name among the declarations of `scope` that are visible from the scope `from`.
    fn member(&self, scope: usize, name: &str, from: usize, lookups: &mut Lookups) -> Option<Target> {
        let sees_all = self.around(from).any(|around| around == scope);
        let key = (scope, name.to_owned(), sees_all);
        if let Some(known) = lookups.get(&key) {
            return known.clone();
        }
        lookups.insert(key.clone(), None);
        let Scope { names, globs, .. } = &self.scopes[scope];
        let target = match names.get(name) {
            Some((_, false)) if !sees_all => None,
            Some((Meaning::Import(path), _)) => Some(self.follow(path, scope, lookups)),
            Some((Meaning::Module(module), _)) => Some(Target::Module(*module)),
            Some((Meaning::Own, _)) => Some(Target::Own),
            None => globs.iter().filter(|(_, is_pub)| *is_pub || sees_all).find_map(|(path, _)| {
                match self.follow(path, scope, lookups) {
                    Target::Module(module) => self.member(module, name, scope, lookups),
                    Target::Foreign(path) => {
                        is_known(&format!("{path}::{name}")).then(|| Target::Foreign(joined(&path, name)))
                    }
                    Target::Own => None,
                }
            }),
        };
        lookups.insert(key, target.clone());
        target
    }
}

impl<'a> Scope<'a> {
    /// Records the names that a `use` tree imports. `prefix` is the path that precedes the tree.
    fn import(&mut self, prefix: &[&'a str], tree: &'a [Token], is_pub: bool) {
        let (names, end) = path(tree, 0);
        let mut path = [prefix, &names].concat();
        match tree.last().map(|last| (last.text.as_str(), &last.inner)) {
            Some(("{", trees)) => list(trees).into_iter().for_each(|tree| self.import(&path, tree, is_pub)),
            Some(("*", _)) => self.globs.push((path, is_pub)),
            _ => {
                path.pop_if(|last| *last == "self");
                let name = if text(tree, end) == "as" { Some(text(tree, end + 1)) } else { path.last().copied() };
                self.names.extend(name.map(|name| (name, (Meaning::Import(path), is_pub))));
            }
        }
    }
}

/// Returns the path of the member `name` of the external item `parent`, spelled as in the table.
fn joined(parent: &str, name: &str) -> String {
    let path = format!("{parent}::{name}");
    REEXPORTS.iter().find(|(other, _)| *other == path).map_or(path, |(_, listed)| (*listed).to_owned())
}

/// Returns true if the scan looks for this item or one inside it. External globs are assumed to import only these.
fn is_known(path: &str) -> bool {
    let escapes = ESCAPES.iter().flat_map(|escape| escape.paths).copied();
    let reexports = REEXPORTS.iter().map(|(other, _)| *other);
    let accesses = ACCESSES.iter().map(|(call, _)| *call);
    escapes.chain(reexports).chain(accesses).chain([LABSIM_RAND]).any(|known| is_within(known, path))
}

/// Returns true if `path` is `parent`, or names something inside it.
pub(crate) fn is_within(path: &str, parent: &str) -> bool {
    path.strip_prefix(parent).is_some_and(|rest| rest.is_empty() || rest.starts_with("::"))
}
