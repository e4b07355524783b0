//! Describes the types that a file defines, as far as the listener needs to know them.

use probed::protocol::TypeDefinition;
use proc_macro2::{TokenStream, TokenTree};
use syn::visit::Visit;
use syn::{Ident, Item};

/// Returns the definition in `item`, if it defines a type. The name of its crate is left empty.
pub(super) fn of(item: &Item) -> Option<TypeDefinition> {
    struct Mentions(Vec<String>);
    impl Visit<'_> for Mentions {
        fn visit_ident(&mut self, name: &Ident) {
            self.0.push(name.to_string());
        }
    }
    let (name, attributes) = match item {
        Item::Struct(item) => (&item.ident, &item.attrs),
        Item::Enum(item) => (&item.ident, &item.attrs),
        Item::Type(item) => (&item.ident, &item.attrs),
        _ => return None,
    };
    let mut mentions = Mentions(Vec::new());
    mentions.visit_item(item);

    // `cfg_attr` may derive a trait too.
    let mut derives = Vec::new();
    for list in attributes.iter().filter_map(|attribute| attribute.meta.require_list().ok()) {
        add_words(list.tokens.clone(), &mut derives);
    }
    Some(TypeDefinition {
        owner: String::new(),
        name: name.to_string(),
        mentions: mentions.0,
        derives,
        is_alias: matches!(item, Item::Type(_)),
    })
}

pub(super) fn add_words(tokens: TokenStream, words: &mut Vec<String>) {
    for token in tokens {
        match token {
            TokenTree::Ident(word) => words.push(word.to_string()),
            TokenTree::Group(group) => add_words(group.stream(), words),
            TokenTree::Punct(_) | TokenTree::Literal(_) => {}
        }
    }
}
