//! Computes `fate_table.rs`, by classifying each call in every history of up to four terms.
//!
//! In these histories, each leader gets up to two calls and reaches any set of servers. The last leader gets one call
//! and reaches all servers, which decides the fates of the earlier calls.

use std::cmp::Ordering;
use std::collections::{BTreeMap, BTreeSet};

use super::logs::Logs;

const TERMS_MAX: usize = 4;
const CALLS_MAX: usize = 2;

/// Each term's leader, number of calls and receivers.
type Terms = Vec<(usize, usize, Vec<usize>)>;

/// What happens to a call's entry, as far as its server can tell.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Fate {
    winner: Winner,
    /// True if the entry was deleted from its server's log before the last term.
    is_overwritten: bool,
    /// True if the call's server leads a later term.
    leads_again: bool,
}

/// The entry that is finally committed at a call's index.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Winner {
    Itself,
    Nothing,
    OwnEarlier,
    OwnLater,
    OthersEarlier,
    OthersLater,
}

#[derive(Clone, Copy)]
struct Call {
    server: usize,
    index: usize,
    term: usize,
    is_overwritten: bool,
}

/// The first terms of a history, with the resulting logs and calls.
#[derive(Clone)]
struct Prefix {
    servers: usize,
    terms: Terms,
    logs: Logs,
    calls: Vec<Call>,
    /// How many servers have led or received a log. The rest are interchangeable, so the search uses them in order.
    involved: usize,
}

impl Prefix {
    fn candidates(&self) -> impl Iterator<Item = usize> {
        (0..self.servers.min(self.involved + 1)).filter(|server| self.logs.is_electable(*server))
    }

    fn receiver_sets(&self, leader: usize) -> impl Iterator<Item = Vec<usize>> {
        let involved = self.involved.max(leader + 1);
        let masks = (0..1_u32 << self.servers).filter(move |mask| mask >> leader & 1 == 0);
        let masks = masks.filter(move |mask| ((mask >> involved) + 1).is_power_of_two());
        masks.map(|mask| (0..self.servers).filter(|server| mask >> server & 1 == 1).collect())
    }

    fn then(&self, leader: usize, calls: usize, receivers: &[usize]) -> Self {
        let mut next = self.clone();
        let term = self.terms.len();
        let indexes = (self.logs.of(leader).len()..).take(calls);
        next.calls.extend(indexes.map(|index| Call { server: leader, index, term, is_overwritten: false }));
        next.logs.play(leader, calls, receivers);
        for call in &mut next.calls {
            call.is_overwritten |= next.logs.of(call.server).get(call.index) != Some(&call.term);
        }
        next.involved = receivers.iter().chain([&leader]).map(|server| server + 1).fold(self.involved, usize::max);
        next.terms.push((leader, calls, receivers.to_vec()));
        next
    }

    /// Returns the fate of `call` if `last_leader` ends the history now.
    fn fate(&self, call: &Call, last_leader: usize) -> Fate {
        let last_term = self.terms.len();
        let is_own = |term: usize| self.terms.get(term).map_or(last_leader, |(leader, ..)| *leader) == call.server;
        let committed = self.logs.of(last_leader).iter().copied().chain([last_term]).nth(call.index);
        let winner = match committed.map(|term| (term.cmp(&call.term), is_own(term))) {
            None => Winner::Nothing,
            Some((Ordering::Equal, _)) => Winner::Itself,
            Some((Ordering::Less, true)) => Winner::OwnEarlier,
            Some((Ordering::Greater, true)) => Winner::OwnLater,
            Some((Ordering::Less, false)) => Winner::OthersEarlier,
            Some((Ordering::Greater, false)) => Winner::OthersLater,
        };
        Fate { winner, is_overwritten: call.is_overwritten, leads_again: (call.term + 1..=last_term).any(is_own) }
    }

    /// Calls `visit` with each way to extend this prefix by `terms` terms.
    fn extend(&self, terms: usize, visit: &mut impl FnMut(&Self)) {
        if terms == 0 {
            return visit(self);
        }
        for leader in self.candidates() {
            for receivers in self.receiver_sets(leader) {
                (0..=CALLS_MAX).for_each(|calls| self.then(leader, calls, &receivers).extend(terms - 1, visit));
            }
        }
    }

    fn ended_by(&self, leader: usize) -> Terms {
        let others = (0..self.servers).filter(|server| *server != leader).collect();
        self.terms.iter().cloned().chain([(leader, 1, others)]).collect()
    }
}

impl Fate {
    fn describe(self) -> String {
        let winner = match self.winner {
            Winner::Itself => "The call's entry is committed",
            Winner::Nothing => "Its index stays empty",
            Winner::OwnEarlier => "An earlier entry of its server wins",
            Winner::OwnLater => "A later entry of its server wins",
            Winner::OthersEarlier => "An earlier entry of another server wins",
            Winner::OthersLater => "A later entry of another server wins",
        };
        let overwritten = if self.is_overwritten { "; its entry is overwritten first" } else { "" };
        let leads = if self.leads_again { "; its server leads again" } else { "" };
        format!("{winner}{overwritten}{leads}.")
    }
}

/// Returns, for each fate, the histories that produce it in the fewest terms.
fn shortest_histories(servers: usize) -> BTreeMap<Fate, Vec<Terms>> {
    let start = Prefix { servers, terms: Vec::new(), logs: Logs::new(servers), calls: Vec::new(), involved: 0 };
    let mut found = BTreeMap::<Fate, Vec<Terms>>::new();
    for terms in 2..=TERMS_MAX {
        start.extend(terms - 1, &mut |prefix| {
            for leader in prefix.candidates() {
                for fate in BTreeSet::from_iter(prefix.calls.iter().map(|call| prefix.fate(call, leader))) {
                    let histories = found.entry(fate).or_default();
                    if histories.first().is_none_or(|first| first.len() == terms) {
                        histories.push(prefix.ended_by(leader));
                    }
                }
            }
        });
    }
    found
}

/// Selects the two histories with the fewest calls and receivers, and the median one for variety.
fn selection(mut histories: Vec<Terms>) -> Vec<Terms> {
    histories.sort_by_key(|terms| terms.iter().map(|(_, calls, receivers)| calls + receivers.len()).sum::<usize>());
    let positions = BTreeSet::from([0, 1, histories.len() / 2]);
    positions.into_iter().filter_map(|position| histories.get(position).cloned()).collect()
}

fn constant(name: &str, doc: &str, fates: BTreeMap<Fate, Vec<Terms>>) -> String {
    let mut text = format!("\n/// {doc}\npub(super) const {name}: [&[Terms]; {}] = [\n", fates.len());
    for (fate, histories) in fates {
        text += &format!("    // {}\n    &[\n", fate.describe());
        for terms in selection(histories) {
            text += &format!("        {terms:?},\n").replace('[', "&[");
        }
        text += "    ],\n";
    }
    text + "];\n"
}

fn table() -> String {
    const HEADER: &str = "\
//! A few histories for each fate of a call. The test in `fate_search.rs` generates this file.

/// Each term's leader, number of calls and receivers.
pub(super) type Terms = &'static [(usize, usize, &'static [usize])];
";
    let on_three = shortest_histories(3);
    let (on_five, only_on_five) = shortest_histories(5).into_iter().partition(|(fate, _)| on_three.contains_key(fate));
    [
        HEADER.to_owned(),
        constant("ON_THREE", "The fates that a call can meet on three servers.", on_three),
        constant("ON_FIVE", "The same fates, on five servers.", on_five),
        constant("ONLY_ON_FIVE", "The fates that need five servers.", only_on_five),
    ]
    .concat()
}

#[test]
fn the_table_lists_every_fate_on_three_servers() {
    let on_three = constant("ON_THREE", "The fates that a call can meet on three servers.", shortest_histories(3));
    assert!(include_str!("fate_table.rs").replace("\r\n", "\n").contains(&on_three));
}

#[test]
#[ignore = "takes several seconds"]
fn the_table_lists_every_fate_of_the_model() {
    let table = table();
    let is_current = table.lines().eq(include_str!("fate_table.rs").lines());
    assert!(is_current, "fate_table.rs is out of date; replace its contents with:\n{table}");
}
