//! Finds the server groups in a recorded run and extracts the events of a single group.
//!
//! The code that builds stories and diagram labels assumes that the servers have the lowest node numbers. For a named
//! group, this module therefore creates a copy of the record in which the nodes are renumbered to put that group's
//! servers first. The events of servers in other groups are omitted from the copy.

use std::borrow::Cow;

use grading::check::Finding;
use grading::topology::{GroupLayout, Topology};
use labsim::node::NodeId;
use labsim::record::{Event, Record};
use raft_interface::ServerId;

use super::Trace;
use super::decode::{TypedEvent, What, rewriting, server_id};

/// Reads from a record which groups of servers the run had. The first group is the `servers` servers of the test's
/// setup, and the test may have added more. A group with unknown nodes, or one that overlaps the previous group, can
/// only come from a damaged file and is left out.
pub fn topology(record: &Record, servers: usize) -> Topology {
    let mut topology = Topology::default();
    topology.groups.extend((servers > 0).then(|| GroupLayout::unnamed(servers)));
    for event in record.events.iter().filter(|event| event.kind == "group") {
        let What::Group { name, first, servers: count, is_raft } = TypedEvent::decode(event).what else { continue };
        let free = topology.groups.last().map_or(0, |last| last.first + last.servers);
        if first >= free.into() && first.saturating_add(count) <= record.nodes.len() as u64 {
            let mut group = GroupLayout::unnamed(count as usize);
            group.name = name.map(str::to_owned);
            group.first = first as u32;
            group.is_raft = is_raft;
            topology.groups.push(group);
        }
    }
    topology
}

/// Returns the node number of the server with a name such as `0`, `S0` or `g1/S0`. `servers` is the number of servers
/// in the test's setup. If the setup has none, a name without a group means the first Raft group.
///
/// # Errors
///
/// If the run has no such server. The message lists the servers that it has.
pub fn find_server(record: &Record, servers: usize, name: &str) -> Result<usize, String> {
    let topology = topology(record, servers);
    let (group, server) = name.rsplit_once('/').unwrap_or(("", name));
    let server = server.trim_start_matches(['S', 's']).parse::<u32>().ok();
    let first_raft = || topology.groups.iter().find(|known| known.is_raft && group.is_empty());
    let found = topology.find(group).or_else(first_raft).zip(server).filter(|(group, server)| *server < group.servers);
    found.map(|(group, server)| (group.first + server) as usize).ok_or_else(|| {
        let range = |group: &GroupLayout| match (&group.name, group.servers.saturating_sub(1)) {
            (None, last) => format!("0 to {last}"),
            (Some(name), 0) => format!("{name}/S0"),
            (Some(name), last) => format!("{name}/S0 to {name}/S{last}"),
        };
        match &topology.groups[..] {
            [] => "this run has no servers".to_owned(),
            groups => format!("the servers in this run are {}", Vec::from_iter(groups.iter().map(range)).join(", ")),
        }
    })
}

/// The recorded events of one server group and of all clients. The group's servers are renumbered to be the first
/// nodes.
pub(crate) struct GroupRecord<'a> {
    pub(crate) layout: GroupLayout,
    pub(crate) record: Cow<'a, Record>,
}

impl<'a> GroupRecord<'a> {
    /// Splits the recorded events of a run by server group. A run without servers yields one empty group.
    pub(crate) fn all(record: &'a Record, servers: usize) -> Vec<Self> {
        let topology = topology(record, servers);
        if topology.groups.is_empty() {
            return vec![Self::new(record, &topology, GroupLayout::unnamed(0))];
        }
        topology.groups.iter().map(|group| Self::new(record, &topology, group.clone())).collect()
    }

    /// Extracts the events of the server group that a finding is about, for tests with several groups. If the finding
    /// names no group, it takes the group of the thread at fault, or else the test's initial group, or else the group
    /// that acted last.
    pub(crate) fn of_finding(record: &'a Record, topology: &Topology, finding: &Finding) -> Self {
        let group_of = |event: &Event| Some(topology.locate(event.node?)?.0);
        let mut before = record.events.iter().rev().filter(|event| event.at <= finding.at);
        let is_by_thread = finding.node.is_none() && !finding.is_omission;
        let end = before.clone().find(|event| is_by_thread && matches!(event.kind, "fail" | "violation" | "warning"));
        let group = (finding.group.as_deref().and_then(|name| topology.find(name)))
            .or_else(|| group_of(end?))
            .or_else(|| topology.find(""))
            .or_else(|| before.find_map(group_of))
            .or(topology.groups.first());
        Self::new(record, topology, group.map_or_else(|| GroupLayout::unnamed(0), Clone::clone))
    }

    fn new(whole: &'a Record, topology: &Topology, layout: GroupLayout) -> Self {
        if topology.groups.iter().all(|group| group.name.is_none()) {
            return Self { layout, record: Cow::Borrowed(whole) };
        }
        let (first, end) = (layout.first as usize, (layout.first + layout.servers) as usize);
        let mut nodes = whole.nodes.clone();
        nodes.splice(first..end, []);
        nodes.splice(..0, (0..layout.servers).map(|server| ServerId(server).to_string()));
        // Move the group's servers to the front, and shift the nodes that preceded them.
        let renumber = |node: u64| match node as usize {
            node if node < first => (node + end - first) as u64,
            node if node < end => (node - first) as u64,
            _ => node,
        };
        let renumber_node = |node: Option<NodeId>| node.map(|node| NodeId(renumber(node.0.into()) as u32));
        let is_foreign =
            |node: u64| topology.locate(NodeId(server_id(node).0)).is_some_and(|(group, _)| *group != layout);
        let is_own = |node: u64| layout.server(NodeId(server_id(node).0)).is_some();
        let is_kept = |event: &&Event| {
            let mut nodes = rewriting::nodes(event).into_iter().flatten();
            let is_finding = matches!(event.kind, "fail" | "violation" | "warning");
            is_finding || nodes.clone().any(is_own) || !nodes.any(is_foreign)
        };
        let event = |event: &Event| {
            let mut event = Event { node: renumber_node(event.node), ..event.clone() };
            rewriting::renumber_fields(&mut event, &renumber);
            event
        };
        let mut threads = whole.threads.clone();
        threads.iter_mut().for_each(|thread| thread.node = renumber_node(thread.node));
        let events = whole.events.iter().filter(is_kept).map(event).collect();
        Self { record: Cow::Owned(Record { events, threads, nodes, dropped: whole.dropped }), layout }
    }

    /// Decodes the group's events, unless they are those of the whole run.
    pub(crate) fn own_trace(&self) -> Option<Trace<'_>> {
        matches!(self.record, Cow::Owned(_)).then(|| Trace::new(&self.record))
    }

    /// Returns the topology of the renumbered record, in which this group is the only one.
    pub(crate) fn topology(&self) -> Topology {
        let mut own = self.layout.clone();
        own.first = 0;
        let mut topology = Topology::default();
        topology.groups.push(own);
        topology
    }

    pub(crate) fn servers(&self) -> usize {
        self.layout.servers as usize
    }

    /// Converts the ids of servers within this group to their node numbers in the whole recorded run.
    pub(crate) fn nodes(&self, servers: &[ServerId]) -> Vec<u64> {
        servers.iter().map(|server| self.layout.node(*server).0.into()).collect()
    }

    /// Adds the group's name, if it has one, to a sentence. For a Raft group, the name becomes a prefix. Sentences
    /// about other groups may mention clients or several groups, so each server name is qualified instead, as in
    /// `g1/S0`.
    pub(crate) fn named(&self, sentence: &str) -> String {
        let Some(group) = &self.layout.name else { return sentence.to_owned() };
        if self.layout.is_raft {
            return format!("{group}: {sentence}");
        }
        let is_outside_of_names = |letter: char| !letter.is_alphanumeric() && !"/_".contains(letter);
        let qualified = |piece: &str| {
            let number = piece.trim_end_matches(is_outside_of_names).strip_prefix('S').map(str::parse::<u32>);
            let is_own = matches!(number, Some(Ok(server)) if server < self.layout.servers);
            if is_own { format!("{group}/{piece}") } else { piece.to_owned() }
        };
        sentence.split_inclusive(is_outside_of_names).map(qualified).collect()
    }
}
