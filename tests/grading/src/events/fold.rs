//! Events into states: the state of every server after any event.
//!
//! Boundary: adds up. Does not know what a state means.

use labsim::record::Event;

use super::words::numbers;

/// The servers after the events so far.
#[derive(Clone, PartialEq, Debug)]
pub struct Fold {
    /// Each server's state; None before its first view.
    pub servers: Vec<Option<Life>>,
    /// Which ones are down.
    pub down: Vec<bool>,
    /// Which directed links are cut: from, to.
    pub cut: Vec<(u64, u64)>,
}

/// The state of a server since its last start.
#[derive(Clone, PartialEq, Debug, Default)]
pub struct Life {
    /// Its term.
    pub term: u64,
    /// `follower`, `candidate` or `leader`.
    pub role: String,
    /// The candidate that has its vote in that term.
    pub vote: Option<u64>,
    /// The last index and term in its snapshot.
    pub base: (u64, u64),
    /// The terms and digests of the entries after that.
    pub entries: Vec<(u64, u64)>,
    /// The highest index that it knows to be committed.
    pub commit: u64,
    /// The highest index that its service has received.
    pub applied: u64,
    /// The last index of its log that may be on its disk.
    pub saved: u64,
    /// The term and vote that may be on its disk, if the record has them.
    pub disk: Option<(u64, Option<u64>)>,
    /// For each peer of a leader: next and match index.
    pub progress: Vec<(u64, u64, u64)>,
}

impl Life {
    /// The last index and its term.
    pub fn last(&self) -> (u64, u64) {
        let index = self.base.0 + self.entries.len() as u64;
        (index, self.entries.last().map_or(self.base.1, |(term, _)| *term))
    }

    /// The term and digest of the entry at an index. None if the log is shorter, or the snapshot covers it.
    pub fn entry(&self, index: u64) -> Option<(u64, u64)> {
        self.entries.get(self.slot(index)).copied().filter(|_| index > self.base.0)
    }

    /// A whole state, from a `boot` or `state` event.
    fn whole(event: &Event) -> Self {
        let number = |name| event.number_of(name).unwrap_or_default();
        let mut life = Self {
            term: number("term"),
            role: event.text_of("role").unwrap_or_default().to_owned(),
            vote: event.number_of("vote"),
            base: (number("base"), number("base_term")),
            commit: number("commit"),
            applied: number("applied"),
            ..Self::default()
        };
        life.replace_entries(event);
        life.saved = life.last().0;
        life.progress = progress(event);
        life
    }

    /// Takes the next event about this server.
    fn step(&mut self, event: &Event) {
        let number = |name| event.number_of(name).unwrap_or_default();
        match event.kind {
            "term" => {
                self.term = number("term");
                self.vote = None;
            }
            "role" => self.role = event.text_of("role").unwrap_or_default().to_owned(),
            "vote" => self.vote = event.number_of("candidate"),
            "snapshot" => {
                let covered = self.slot(number("index") + 1).min(self.entries.len());
                self.entries.drain(..covered);
                self.base = (number("index"), number("term"));
            }
            "truncate" | "append" => self.replace_entries(event),
            "commit" => self.commit = number("index"),
            "applied" => self.applied = number("index"),
            "saved" => {
                self.saved = number("index");
                self.disk = event.number_of("term").map(|term| (term, event.number_of("vote")));
            }
            "progress" => self.progress = progress(event),
            _ => {}
        }
    }

    /// Removes the entries from `from` on, and adds the new ones.
    fn replace_entries(&mut self, event: &Event) {
        self.entries.truncate(self.slot(event.number_of("from").unwrap_or_default()));
        self.entries.extend(numbers(event, "terms").into_iter().zip(numbers(event, "digests")));
    }

    /// The place of an index in `entries`.
    fn slot(&self, index: u64) -> usize {
        usize::try_from(index.saturating_sub(self.base.0 + 1)).unwrap_or(usize::MAX)
    }
}

/// The peers of a leader, each with its next and match index.
pub(super) fn progress(event: &Event) -> Vec<(u64, u64, u64)> {
    let [peers, next, matched] = ["peers", "next", "matched"].map(|name| numbers(event, name));
    peers.into_iter().zip(next).zip(matched).map(|((peer, next), matched)| (peer, next, matched)).collect()
}

/// The node that caused an event, or that the event is about.
pub fn node_of(event: &Event) -> Option<u64> {
    let about = match event.kind {
        "crash" | "restart" | "pause" | "resume" => event.number_of("target"),
        "call" => None,
        _ => event.number_of("server"),
    };
    about.or_else(|| event.node.map(|node| node.0.into()))
}

impl Fold {
    /// This number of servers, before any event.
    pub fn new(servers: usize) -> Self {
        Self { servers: vec![None; servers], down: vec![false; servers], cut: Vec::new() }
    }

    /// The server that caused an event, or that the event is about.
    pub fn server_of(&self, event: &Event) -> Option<usize> {
        usize::try_from(node_of(event)?).ok().filter(|server| *server < self.servers.len())
    }

    /// The other servers that one reaches, in both directions.
    pub fn joined_to(&self, server: u64) -> Vec<u64> {
        let is_joined = |peer: &u64| !self.cut.contains(&(server, *peer)) && !self.cut.contains(&(*peer, server));
        (0..self.servers.len() as u64).filter(|peer| *peer != server && is_joined(peer)).collect()
    }

    /// The servers in groups. Each is in the first group in which it reaches all others.
    pub fn groups(&self) -> Vec<Vec<u64>> {
        let mut groups: Vec<Vec<u64>> = Vec::new();
        for server in 0..self.servers.len() as u64 {
            let joined = self.joined_to(server);
            match groups.iter_mut().find(|group| group.iter().all(|peer| joined.contains(peer))) {
                Some(group) => group.push(server),
                None => groups.push(vec![server]),
            }
        }
        groups
    }

    /// Takes the next event.
    pub fn step(&mut self, event: &Event) {
        if matches!(event.kind, "cut" | "heal" | "link") {
            let link = event.number_of("from").zip(event.number_of("to"));
            self.cut.retain(|cut| Some(*cut) != link);
            let is_cut = event.kind == "cut" || event.field("up") == Some(&false.into());
            self.cut.extend(link.filter(|_| is_cut));
        }
        let Some(server) = self.server_of(event) else { return };
        match event.kind {
            "crash" => {
                self.down[server] = true;
                self.servers[server] = None;
            }
            "restart" => self.down[server] = false,
            // It has read this from its disk.
            "boot" => {
                let whole = Life::whole(event);
                self.servers[server] = Some(Life { disk: Some((whole.term, whole.vote)), ..whole });
            }
            // The state of a server that is down no longer counts.
            "state" if self.down[server] => {}
            "state" => {
                let whole = Life::whole(event);
                let known = self.servers[server].as_ref();
                let saved = event.number_of("saved").or(known.map(|life| life.saved)).unwrap_or(whole.saved);
                let term = event.number_of("saved_term").map(|term| (term, event.number_of("saved_vote")));
                let disk = term.or(known.and_then(|life| life.disk));
                self.servers[server] = Some(Life { saved, disk, ..whole });
            }
            _ => {
                if let Some(life) = &mut self.servers[server] {
                    life.step(event);
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::events::testing::Written;

    /// All states are recorded from time to time, including the last state of a server that has crashed.
    #[test]
    fn a_server_that_is_down_has_no_state() {
        let mut written = Written::default();
        written.boots(1, 1, 0);
        written.add(0, "crash", 0, &[("target", 1_u64.into())]);
        let state = [("server", 1_u64.into()), ("role", "leader".into())];
        written.add(0, "state", 0, &state);
        let mut fold = Fold::new(3);
        written.0.iter().for_each(|event| fold.step(event));
        assert_eq!((&fold.servers[1], fold.down[1]), (&None, true));
        written.add(0, "restart", 0, &[("target", 1_u64.into())]);
        written.add(0, "state", 0, &state);
        written.0[3..].iter().for_each(|event| fold.step(event));
        assert_eq!(fold.servers[1].as_ref().map(|life| life.role.as_str()), Some("leader"));
    }
}
