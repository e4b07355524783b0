//! Distinguishes findings about a service, clerk or controller from findings about Raft itself.

use grading::check::{Code, Finding, Rule};

/// True if a finding is about a program that runs on top of Raft, or about its clients.
pub fn is_above_raft(finding: &Finding) -> bool {
    let is_its_rule =
        |rule: Rule| matches!(rule, Rule::Linearizable | Rule::ExactlyOnce | Rule::FindLeader) || !rule.is_of_raft();
    finding.rule.is_some_and(is_its_rule) || matches!(finding.code, Code::GivenMessageMissing | Code::UnknownMethod)
}
