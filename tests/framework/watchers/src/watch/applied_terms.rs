//! Checks that each command is delivered to the service with the term of its log entry (AllServers.1).

use std::time::Duration;

use raft_interface::{EntryId, ServerId};

use super::AboutEntry;
use super::ClusterModel;
use super::watcher::{CheckResult, Watcher};
use testbed::check::{Code, Finding};

#[derive(Debug, Default)]
pub(super) struct AppliedTerms;

impl Watcher for AppliedTerms {
    fn applies(&mut self, model: &ClusterModel, server: ServerId, id: EntryId, at: Duration) -> CheckResult {
        let known = model.server(server);
        let own = known.last_view.and_then(|_| known.log.term_at(id.index)).filter(|own| *own != id.term);
        let Some(own) = own else { return Ok(()) };
        let finding = Finding::of(Code::AppliedWithOtherTerm, server, at).seen_entry(id).expected(own);
        Err(Box::new(finding.place(known.sections.applied).evidence([at])))
    }
}
