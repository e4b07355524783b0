//! Explains an out-of-range panic in a server whose commit or applied index is below its snapshot index (AllServers.1).

use raft_interface::ServerId;

use super::Server;
use testbed::check::{Code, Finding};

/// Fragments of the standard library's panic messages about an index, a range or an arithmetic overflow.
const ABOUT_AN_INDEX: [&str; 4] = ["with overflow", "out of bounds", "out of range", "slice index starts at"];

/// Explains an out-of-range panic in `server` that was probably caused by a commit or applied index below its
/// snapshot's last index. Returns `None` if its last known state (`shown`) or the panic `message` suggests otherwise.
/// Figure 2 initializes these indexes to 0, which is legal until the server uses them to access its log.
pub(super) fn below_its_snapshot(shown: &Server, server: ServerId, message: &str) -> Option<Finding> {
    let last_view = shown.last_view?;
    let base = shown.log.base.index;
    let indexes = [("commit index", last_view.commit_index), ("last applied index", last_view.last_applied)];
    let (name, index) = indexes.into_iter().find(|(_, index)| *index < base)?;
    let is_about_one = ABOUT_AN_INDEX.iter().any(|words| message.to_lowercase().contains(words));
    is_about_one.then(|| {
        let payload = message.trim_start_matches("panicked: ");
        Finding::of(Code::PanicBelowSnapshot, server, last_view.at)
            .subject(payload)
            .figure(name)
            .actual(index)
            .expected(base)
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::watch::test_fixtures::{Cluster, S1, ViewExt, id, view};

    #[test]
    fn a_panic_follows_from_an_index_below_the_snapshot_2d() {
        let payload = |commit, applied, message: &str| {
            let mut cluster = Cluster::new(2);
            cluster.publish(&view(S1, 5, &[1, 1, 1, 1]).with_snapshot(id(1, 3)).commits(commit).applied(applied));
            below_its_snapshot(cluster.model.server(S1), S1, message)
                .map(|finding| (finding.rule.unwrap().id(), finding.message()))
        };
        let overflow = "panicked: attempt to subtract with overflow";
        let found = |text: &str| Some(("AllServers.1", format!("S1 {overflow}; its {text}")));
        assert_eq!(payload(2, 3, overflow), found("commit index was 2, but its snapshot covered entries 1 to 3"));
        assert_eq!(payload(4, 0, overflow), found("last applied index was 0, but its snapshot covered entries 1 to 3"));
        assert_eq!(payload(3, 3, overflow), None);
        assert!(payload(0, 0, "Out of bounds access").is_some(), "the message of a VecDeque");
        assert_eq!(payload(0, 0, "called `Option::unwrap()` on a `None` value"), None, "its cause may be anything");
    }
}
