//! Predicts the servers' logs during a history of terms, and therefore who can vote for whom.

/// The entries that each server has gained since the history began. An entry is represented by its term's position in
/// the history.
#[derive(Clone)]
pub(super) struct Logs {
    entries: Vec<Vec<usize>>,
    terms_played: usize,
}

impl Logs {
    pub(super) fn new(servers: usize) -> Self {
        Self { entries: vec![Vec::new(); servers], terms_played: 0 }
    }

    pub(super) fn of(&self, server: usize) -> &[usize] {
        &self.entries[server]
    }

    /// Returns the other servers whose logs are no more up-to-date than that of `candidate` (§5.4.1).
    pub(super) fn voters(&self, candidate: usize) -> impl Iterator<Item = usize> {
        let last = |server| (self.of(server).last(), self.of(server).len());
        (0..self.entries.len()).filter(move |server| *server != candidate && last(*server) <= last(candidate))
    }

    pub(super) fn is_electable(&self, candidate: usize) -> bool {
        self.voters(candidate).count() >= self.entries.len() / 2
    }

    /// Plays the next term, in which `leader` appends `count` entries and sends its log to `receivers`.
    pub(super) fn play(&mut self, leader: usize, count: usize, receivers: &[usize]) {
        self.entries[leader].extend(std::iter::repeat_n(self.terms_played, count));
        self.terms_played += 1;
        for receiver in receivers {
            // A follower deletes entries only if there is a conflict (AppendEntries.3).
            if !self.of(*receiver).starts_with(self.of(leader)) {
                self.entries[*receiver] = self.of(leader).to_vec();
            }
        }
    }
}
