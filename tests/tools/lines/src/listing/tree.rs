//! Groups the hits of a turn into calls and iterations.

use std::iter::Peekable;
use std::ops::RangeInclusive;

use probed::protocol::{Former, Hit};

use crate::probe::{Kind, Role};
use crate::source::{Sources, in_same_file};

pub(super) enum Node<'a> {
    Hit(&'a Hit),
    Call(Group<'a>),
    Iteration(Group<'a>),
    /// The turn returns from the function in which it began.
    Return,
    /// The turn has too many hits, and those before this one were not kept.
    Gap(&'a Hit),
}

/// A call or an iteration.
pub(super) struct Group<'a> {
    pub(super) first: &'a Hit,
    pub(super) nodes: Vec<Node<'a>>,
    /// The thread's latest event at the end of the group, or `None` if the turn ends inside it.
    pub(super) last_event: Option<u64>,
    /// The order of the first hit after the group.
    pub(super) end: u64,
    /// True if something inside gives a field or an element another value.
    pub(super) assigns: bool,
    /// True if something inside may change state: it assigns, `matters`, or records an event, as a lock does.
    pub(super) has_effect: bool,
    /// True if something inside is more than an accessor.
    pub(super) computes: bool,
    /// True if this is or contains a call of a function that `ignores_inputs`.
    pub(super) ignores_inputs: bool,
    /// True if the caller is in another crate.
    pub(super) leaves_crate: bool,
    /// True if the caller is itself a helper without an effect.
    pub(super) is_detail: bool,
}

impl<'a> Group<'a> {
    pub(super) fn calls(&self) -> impl Iterator<Item = &Group<'a>> {
        self.nodes.iter().filter_map(|node| if let Node::Call(call) = node { Some(call) } else { None })
    }
}

/// Groups `hits`. If some are omitted, `gap` is the position of the first one after those.
pub(super) fn of<'a>(sources: &Sources, hits: &[&'a Hit], gap: Option<usize>) -> Vec<Node<'a>> {
    let (first, last) = hits.split_at(gap.unwrap_or(hits.len()).min(hits.len()));
    let mut nodes = Parser { sources, hits: first.iter().copied().peekable() }.all();
    nodes.extend(last.first().copied().map(Node::Gap));
    nodes.extend(Parser { sources, hits: last.iter().copied().peekable() }.all());
    nodes
}

struct Parser<'s, I: Iterator> {
    sources: &'s Sources,
    hits: Peekable<I>,
}

impl<'a, I: Iterator<Item = &'a Hit>> Parser<'_, I> {
    fn all(mut self) -> Vec<Node<'a>> {
        let mut nodes = self.sequence(None);
        while self.hits.next().is_some() {
            nodes.push(Node::Return);
            nodes.extend(self.sequence(None));
        }
        nodes
    }

    /// Reads hits until the current call returns, or until one is outside the probes of `iteration`.
    fn sequence(&mut self, iteration: Option<RangeInclusive<u64>>) -> Vec<Node<'a>> {
        let sources = self.sources;
        let is_call = |hit: &Hit| sources.probe(hit.probe).kind.is_call();
        let is_inside = |hit: &Hit| is_call(hit) || iteration.as_ref().is_none_or(|probes| probes.contains(&hit.probe));
        let crate_of = |hit: &Hit| sources.file_of(hit.probe).crate_folder();
        let mut nodes = Vec::new();
        let mut own_crate = None;
        while let Some(hit) = self.hits.next_if(|hit| !hit.is_return && is_inside(hit)) {
            nodes.push(match sources.probe(hit.probe).kind {
                Kind::Iteration { last } => {
                    let last = in_same_file(hit.probe, last);
                    let nodes = self.sequence(Some(hit.probe + 1..=last));
                    let end = self.hits.peek().copied();
                    Node::Iteration(self.group(hit, nodes, end))
                }
                _ if is_call(hit) => {
                    let nodes = self.sequence(None);
                    let end = self.hits.next();
                    let leaves_crate = own_crate.is_some() && own_crate != crate_of(hit);
                    Node::Call(Group { leaves_crate, ..self.group(hit, nodes, end) })
                }
                _ => {
                    own_crate = crate_of(hit);
                    Node::Hit(hit)
                }
            });
        }
        nodes
    }

    /// `end` is the first hit after the `nodes`.
    fn group(&self, first: &'a Hit, mut nodes: Vec<Node<'a>>, end: Option<&Hit>) -> Group<'a> {
        let (matters, computes, ignores_inputs) = match self.sources.probe(first.probe).kind {
            Kind::Function { matters, computes, ignores_inputs, .. } => (matters, computes, ignores_inputs),
            _ => (false, true, false),
        };
        let last_event = end.map(|end| end.event);
        let has_effect = matters || last_event != Some(first.event);
        let end = end.map_or(u64::MAX, |end| end.order);
        let mut group = Group {
            first,
            nodes: Vec::new(),
            last_event,
            end,
            assigns: false,
            has_effect,
            computes,
            ignores_inputs,
            leaves_crate: false,
            is_detail: false,
        };
        for node in &nodes {
            match node {
                Node::Hit(hit) => {
                    group.assigns |= changes_state(self.sources, hit);
                }
                Node::Call(inner) | Node::Iteration(inner) => {
                    group.assigns |= inner.assigns;
                    group.has_effect |= inner.has_effect;
                    group.computes |= inner.computes;
                    group.ignores_inputs |= inner.ignores_inputs;
                }
                Node::Return | Node::Gap(_) => {}
            }
        }
        let has_effect = group.has_effect || group.assigns;
        let is_function = matches!(self.sources.probe(first.probe).kind, Kind::Function { .. });
        for node in &mut nodes {
            if let Node::Call(inner) = node {
                inner.is_detail = is_function && !has_effect;
            }
        }
        Group { nodes, has_effect, ..group }
    }
}

/// Returns true if `hit` may have given a field or an element another value.
pub(super) fn changes_state(sources: &Sources, hit: &Hit) -> bool {
    let Some((Role::State | Role::Changed(_), values)) = sources.probe(hit.probe).values() else { return false };
    let is_field = values.iter().any(|named| !named.place.fields.is_empty() || named.label.starts_with('*'));
    is_field && hit.values.iter().any(|value| value.former != Former::Same)
}
