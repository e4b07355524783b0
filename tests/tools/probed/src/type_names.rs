//! Interprets the names that `std::any::type_name` returns.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use crate::protocol::TypeDefinition;

/// The ends of the names of types whose text says nothing about the line that uses them, and the crates that define them.
const HANDLES: [&str; 9] =
    ["Guard", "Mutex", "RwLock", "Condvar", "Sender", "Receiver", "ClientEnd", "Responder", "Disk"];
const LIBRARIES: [&str; 7] = ["std", "core", "alloc", "labsim", "labrpc", "lock_api", "crossbeam_channel"];
const PLAIN: [&str; 13] =
    ["bool", "u8", "u16", "u32", "u64", "u128", "usize", "i8", "i16", "i32", "i64", "i128", "isize"];
/// The ends of the names of the libraries' types through which a field can be reached.
const POINTERS: [&str; 7] = ["Box", "Arc", "Rc", "Guard", "Ref", "RefMut", "Pin"];
const CONTAINERS: [&str; 5] = ["Box", "Vec", "VecDeque", "BTreeMap", "HashMap"];

pub(crate) struct Type {
    /// The path of the type, or of the one that it points to, without generic arguments. It is empty for a tuple.
    pub(crate) path: &'static str,
    /// The last segment of `path`.
    pub(crate) name: &'static str,
    /// The student's definition, with its position.
    pub(crate) definition: Option<(usize, &'static TypeDefinition)>,
    pub(crate) is_pointer: bool,
    /// True for a lock, a channel, an iterator, and anything that contains one.
    pub(crate) is_handle: bool,
    /// True for an atomic, a cell, and anything that contains one.
    pub(crate) is_shared: bool,
    /// True for an integer or a boolean.
    pub(crate) is_plain: bool,
    /// True if formatting the type may run `Debug` code that the student has written.
    pub(crate) has_own_debug: bool,
    /// True if the type is the only owner of values on the heap.
    pub(crate) is_container: bool,
    /// The names of the other types that a value of this type may contain, at any depth.
    pub(crate) contents: Vec<&'static str>,
}

/// Interprets each name only once.
pub(crate) struct Types {
    definitions: &'static [TypeDefinition],
    known: BTreeMap<(usize, usize), Arc<Type>>,
}

impl Types {
    pub(crate) fn new(definitions: &'static [TypeDefinition]) -> Self {
        Self { definitions, known: BTreeMap::new() }
    }

    pub(crate) fn get(&mut self, name: &'static str) -> Arc<Type> {
        let known = self.known.entry((name.as_ptr().addr(), name.len()));
        Arc::clone(known.or_insert_with(|| Arc::new(Type::new(name, self.definitions))))
    }
}

impl Type {
    fn new(whole: &'static str, definitions: &'static [TypeDefinition]) -> Self {
        let target = target_of(whole);
        let path = head_of(target);
        let name = last_segment(path);
        let is_meant = |it: &TypeDefinition| it.name == name && path.split("::").next() == Some(&it.owner);
        let is_handle = |path: &str| path.contains("::iter::") || HANDLES.iter().any(|it| path.ends_with(it));

        let mut contents = BTreeSet::new();
        let mut due = Vec::from_iter(paths_in(whole).map(last_segment));
        while let Some(inner) = due.pop() {
            if inner.starts_with(char::is_uppercase) && contents.insert(inner) {
                let defined = definitions.iter().filter(|it| it.name == inner);
                due.extend(defined.flat_map(|it| &it.mentions).map(String::as_str));
            }
        }
        let is_handwritten = |it: &TypeDefinition| !it.is_alias && it.derives.iter().all(|name| name != "Debug");
        let has_own_debug = definitions.iter().any(|it| contents.contains(&*it.name) && is_handwritten(it));
        let is_shared = contents.iter().any(|name| name.starts_with("Atomic") || name.ends_with("Cell"));
        contents.remove(last_segment(head_of(whole.trim_start_matches("&mut "))));
        Self {
            path,
            name,
            definition: definitions.iter().enumerate().find(|(_, it)| is_meant(it)),
            is_pointer: target != whole,
            is_handle: paths_in(whole).filter(|path| is_of_library(path)).any(is_handle),
            is_shared,
            is_plain: PLAIN.contains(&whole.trim_start_matches('&').trim_start_matches("mut ")),
            has_own_debug,
            is_container: is_of_library(whole) && CONTAINERS.contains(&last_segment(head_of(whole))),
            contents: Vec::from_iter(contents),
        }
    }

    pub(crate) fn derives(&self, name: &str) -> bool {
        self.definition.is_some_and(|(_, definition)| definition.derives.iter().any(|it| it == name))
    }
}

/// Removes references and smart pointers from a type's name.
fn target_of(name: &str) -> &str {
    if let Some(target) = name.strip_prefix('&') {
        return target_of(target.trim_start_matches("mut "));
    }
    let head = head_of(name);
    let is_pointer = is_of_library(head) && POINTERS.iter().any(|pointer| head.ends_with(pointer));
    let arguments = name[head.len()..].strip_prefix('<').and_then(|rest| rest.strip_suffix('>'));
    let Some(arguments) = arguments.filter(|_| is_pointer) else { return name };
    let mut depth = 0;
    let last_comma = arguments.char_indices().rev().find(|(_, letter)| {
        depth += i32::from(">)]".contains(*letter)) - i32::from("<([".contains(*letter));
        depth == 0 && *letter == ','
    });
    target_of(last_comma.map_or(arguments, |(comma, _)| arguments[comma + 1..].trim_start()))
}

fn head_of(name: &str) -> &str {
    paths_in(name).next().unwrap_or_default()
}

fn paths_in(name: &str) -> impl Iterator<Item = &str> {
    name.split(|letter: char| !letter.is_alphanumeric() && !"_:".contains(letter))
}

fn last_segment(path: &str) -> &str {
    path.rsplit("::").next().unwrap_or(path)
}

fn is_of_library(path: &str) -> bool {
    LIBRARIES.contains(&path.split("::").next().unwrap_or(path))
}

#[cfg(test)]
mod tests {
    use std::any::type_name;

    use super::*;

    struct Peer;

    #[test]
    fn a_pointer_stands_for_its_target() {
        let guard = Type::new(type_name::<&mut labsim::sync::MutexGuard<'_, Arc<Peer>>>(), &[]);
        assert_eq!((guard.path, guard.name), (type_name::<Peer>(), "Peer"));
        assert!(guard.is_pointer && guard.is_handle && !guard.is_container);
        let tuple = Type::new(type_name::<Box<(u8, Peer)>>(), &[]);
        assert!(tuple.name.is_empty() && tuple.is_pointer && tuple.is_container);
    }

    #[test]
    fn a_type_contains_what_its_definition_mentions() {
        let mentions = vec!["next".to_owned(), "Progress".to_owned()];
        let peer = TypeDefinition {
            owner: "probed".to_owned(),
            name: "Peer".to_owned(),
            mentions,
            derives: Vec::new(),
            is_alias: false,
        };
        let definitions = vec![peer].leak();
        assert_eq!(Type::new(type_name::<Vec<Peer>>(), definitions).contents, ["Peer", "Progress"]);
        assert_eq!(Type::new(type_name::<Peer>(), definitions).contents, ["Progress"]);
    }
}
