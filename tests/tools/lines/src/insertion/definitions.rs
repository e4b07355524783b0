//! Describes the types that a file defines, as far as the listener needs to know them.

use probed::protocol::TypeDefinition;
use proc_macro2::TokenStream;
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
        derives.extend(words_of(&list.tokens));
    }
    Some(TypeDefinition {
        owner: String::new(),
        name: name.to_string(),
        mentions: mentions.0,
        derives,
        is_alias: matches!(item, Item::Type(_)),
    })
}

/// Returns the words of `tokens`, including those inside strings.
pub(super) fn words_of(tokens: &TokenStream) -> Vec<String> {
    let text = tokens.to_string();
    let words = text.split(|letter: char| !letter.is_alphanumeric() && letter != '_');
    words.filter(|word| !word.is_empty()).map(str::to_owned).collect()
}
