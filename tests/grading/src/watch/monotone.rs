//! Monotone (Figure 2, State): between two restarts a server's term, commit index, applied index
//! and snapshot never go back. Their values after a restart are judged in `persisted.rs`, and the
//! terms in messages in `terms.rs`.
//!
//! A server may go back because it installs a snapshot that ends before its last committed entry.
//! That breaks InstallSnapshot.5 (Figure 13), which discards the snapshot with the "smaller index".
//!
//! Boundary: compares each view with the one before.

use std::time::Duration;

use raft::{EntryId, ServerId, View};

use super::{Asked, Known, ViewDiff, Watcher, at};
use crate::check::{Broken, Kind};

/// See above.
#[derive(Debug)]
pub(super) struct Monotone;

impl Watcher for Monotone {
    fn observe(&mut self, known: &Known, diff: &ViewDiff, view: &View, moment: Duration) -> Result<(), Broken> {
        let Some(before) = diff.before else { return Ok(()) };
        let View { server: me, commit_index, last_applied, base, .. } = *view;
        let pairs = [
            ("current term", before.term, view.term),
            ("commit index", before.commit_index, commit_index),
            ("last applied index", before.last_applied, last_applied),
            ("snapshot's last index", diff.base_before.index, base.index),
        ];
        if let Some((what, was, is)) = pairs.into_iter().find(|(_, was, is)| is < was) {
            let message = format!("{me}'s {what} goes back from {was} to {is} at {}", at(moment));
            let known_already = before.commit_index.max(before.last_applied);
            let old = known.server(me).open.iter().filter_map(|open| match open.asked {
                Asked::Install { last, .. } if last.index <= known_already => Some(last.index),
                _ => None,
            });
            let (rule, why) = match old.max() {
                Some(index) if what != "current term" => (
                    "InstallSnapshot.5",
                    format!(": it is installing a snapshot up to {index}, and knows {known_already} to be committed"),
                ),
                _ => ("Monotone", String::new()),
            };
            return Err(Broken::new(Kind::Safety, rule, message + &why).since([before.at, moment]));
        }
        // The entries in its snapshot were committed, even if its commit index starts lower.
        if last_applied > commit_index.max(base.index) {
            let message = format!("{me} has applied {last_applied} and committed {commit_index} at {}", at(moment));
            return Err(Broken::new(Kind::Safety, "AllServers.1", message).since([moment]));
        }
        Ok(())
    }

    fn applies(&mut self, known: &Known, server: ServerId, id: EntryId, moment: Duration) -> Result<(), Broken> {
        let known = known.server(server);
        let own = known.last_view.and_then(|_| known.log.term_at(id.index)).filter(|own| *own != id.term);
        let Some(own) = own else { return Ok(()) };
        let (now, EntryId { term, index }) = (at(moment), id);
        let message = format!(
            "{server}'s service receives at {now} the command at index {index} as one of term {term}; in its log it is of \
             term {own}"
        );
        Err(Broken::new(Kind::Safety, "AllServers.1", message).since([moment]))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::watch::testing::{Cluster, S0, S1, ViewExt, id, install, view};
    use crate::watch::wire::Said;

    fn judged(asked: Option<u64>, before: &View, after: &View) -> Option<&'static str> {
        let mut cluster = Cluster::new(2);
        cluster.publish(before);
        if let Some(index) = asked {
            cluster.ask(S0, S1, Said::InstallSnapshot(&install(5, S0, id(1, index))));
        }
        let diff = cluster.publish(after);
        Monotone.observe(&cluster.known, &diff, after, cluster.moment).err().and_then(|broken| broken.rule)
    }

    #[test]
    fn nothing_goes_back_between_restarts_2b() {
        let now = view(S1, 5, &[1, 1, 1]).commits(3).applied(2);
        assert_eq!(judged(None, &now, &now), None);
        for (after, rule) in [
            (now.clone().in_term(4), "Monotone"),
            (now.clone().commits(2), "Monotone"),
            (now.clone().applied(1), "Monotone"),
            (now.clone().applied(4), "AllServers.1"),
        ] {
            assert_eq!(judged(None, &now, &after), Some(rule));
        }
    }

    #[test]
    fn an_old_snapshot_takes_no_server_back_2d() {
        let now = view(S1, 5, &[1, 1, 1, 1]).commits(4).applied(4);
        let back = now.clone().applied(2);
        assert_eq!(judged(Some(2), &now, &back), Some("InstallSnapshot.5"));
        assert_eq!(judged(Some(9), &now, &back), Some("Monotone"), "it is a newer one");
    }
}
