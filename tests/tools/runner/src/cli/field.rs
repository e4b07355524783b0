//! Decides what the argument of `lab why --field` means, and lists the changes of a field of the view.

use std::collections::BTreeSet;

use course_config::layout;
use labsim::node::NodeId;
use labsim::record::Record;
use proc_macro2::{Delimiter, Spacing, TokenStream, TokenTree};
use story::events::{ViewField, find_node, find_server, topology};

use super::test_selector::suggestion;
use crate::run::{Run, provided_code, sources};

pub(super) enum Field {
    OfView(ViewField),
    /// A field of a type in the student's code.
    Own,
}

impl Field {
    /// Finds the field that `name` means. If it `is_own`, the fields of the view do not count.
    pub(super) fn named(name: &str, is_own: bool) -> Result<Self, String> {
        if let Some(field) = ViewField::named(name).filter(|_| !is_own) {
            return Ok(Self::OfView(field));
        }
        let own = own_names(sources::listed_files().filter(|file| file.ends_with(".rs") && !layout::is_given(file)));
        if own.contains(name) {
            return Ok(Self::Own);
        }
        let is_alike = |other: &&str| other.contains('.') == name.contains('.');
        let known = own
            .iter()
            .map(String::as_str)
            .filter(is_alike)
            .chain(ViewField::names().filter(|_| !is_own).map(|it| it as &str));
        let hint = suggestion(name, known.map(|other| (other.to_owned(), other)));
        let of_view = format!(", or one of the view: {}", Vec::from_iter(ViewField::names()).join(", "));
        let of_view = if is_own { "" } else { &of_view };
        Err(format!("unknown field `{name}`; {hint}name a field of your code as NAME or TYPE.NAME{of_view}"))
    }
}

/// Lists the changes of `field` on one server or on all. Returns `None` if no view has it, but the student's code does.
pub(super) fn changes_in_view(
    (field, name): (ViewField, &str),
    server: Option<&str>,
    run: &Run,
    record: &Record,
) -> Result<Option<String>, String> {
    let own_files = || provided_code::own_files(run.job.case.test.part.name, &provided_code::places_in(record));
    let is_own = || own_names(own_files()).contains(name);
    let node = match server.map(|server| find_server(record, run.stats.servers, server)).transpose() {
        Err(_) if server.is_some_and(|server| find_node(record, server).is_ok()) && is_own() => return Ok(None),
        node => node?,
    };
    let layout = topology(record, run.stats.servers);
    let lacks_raft = node.and_then(|node| layout.locate(NodeId(node as u32))).is_some_and(|(group, _)| !group.is_raft);
    let lines = field.changes(record, node.map(|node| node as u64));
    let server = node.map_or("any server", |node| &record.nodes[node]);
    if (lacks_raft || lines.is_empty()) && is_own() {
        return Ok(None);
    }
    if lacks_raft {
        return Err(format!("only Raft has a view, and {server} does not run it; name a field of your code instead"));
    }
    if lines.is_empty() {
        let scope = if record.dropped == 0 { "this run" } else { "the recorded part of this run" };
        return Ok(Some(format!("no view of {server} shows a change of `{name}` in {scope}\n")));
    }
    Ok(Some(lines.iter().map(|line| format!("{line}\n")).collect()))
}

/// Returns the fields that `files` define, each as `NAME` and as `TYPE.NAME`.
fn own_names<'f>(files: impl IntoIterator<Item = &'f str>) -> BTreeSet<String> {
    let mut names = BTreeSet::new();
    for bytes in files.into_iter().filter_map(sources::compiled_file) {
        add_fields(labsim::text::decode_lossy(&bytes).parse().unwrap_or_default(), None, &mut names);
    }
    names
}

/// Adds the named fields in `tokens`, which are the body of the type `owner`, or else any code.
fn add_fields(tokens: TokenStream, owner: Option<&str>, names: &mut BTreeSet<String>) {
    let tokens = Vec::from_iter(tokens);
    let mut defined = None;
    for (position, token) in tokens.iter().enumerate() {
        match (token, tokens.get(position + 1), owner) {
            (TokenTree::Ident(word), Some(TokenTree::Ident(name)), _) if word == "struct" || word == "enum" => {
                defined = Some(name.to_string());
            }
            (TokenTree::Ident(name), Some(TokenTree::Punct(colon)), Some(owner))
                if colon.as_char() == ':' && colon.spacing() == Spacing::Alone =>
            {
                names.extend([name.to_string(), format!("{owner}.{name}")]);
            }
            (TokenTree::Punct(mark), ..) if mark.as_char() == ';' => defined = None,
            (TokenTree::Group(body), ..) if body.delimiter() == Delimiter::Brace => {
                add_fields(body.stream(), defined.take().as_deref().or(owner), names);
            }
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_fields_of_structs_and_variants_are_found_at_any_depth() {
        let source = "struct Id(u8); fn f(a: u8) { let b: u8; struct Peer<T: Copy> { pub next: std::num::Index } }
                      enum Role { Follower, Leader { votes: u8 } }";
        let mut names = BTreeSet::new();
        add_fields(source.parse().unwrap(), None, &mut names);
        assert_eq!(Vec::from_iter(names), ["Peer.next", "Role.votes", "next", "votes"]);
    }
}
