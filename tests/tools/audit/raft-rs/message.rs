//! Defines the lab's messages. The tests read the paper's fields, and the library reads the added `header`.

#![allow(missing_docs, reason = "the types and fields are those of Figures 2 and 13")]

use std::fmt;

use bytes::Bytes;
use serde::{Deserialize, Serialize};

pub type Term = u64;
pub type Index = u64;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct ServerId(pub u32);

impl fmt::Display for ServerId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "S{}", self.0)
    }
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize)]
pub struct EntryId {
    pub term: Term,
    pub index: Index,
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Entry {
    pub term: Term,
    pub command: Bytes,
}

/// The fields of the library's `Message` that elections and replication use, apart from its entries and its snapshot.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Header {
    pub msg_type: i32,
    pub from: u64,
    pub to: u64,
    pub term: Term,
    pub log_term: Term,
    pub index: Index,
    pub commit: Index,
    pub commit_term: Term,
    pub reject: bool,
    pub reject_hint: Index,
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct RequestVoteArgs {
    pub term: Term,
    pub candidate: ServerId,
    pub last: EntryId,
    pub header: Header,
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct RequestVoteReply {
    pub term: Term,
    pub granted: bool,
    pub header: Option<Header>,
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct AppendEntriesArgs {
    pub term: Term,
    pub leader: ServerId,
    pub prev: EntryId,
    pub entries: Vec<Entry>,
    pub leader_commit: Index,
    pub header: Header,
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct AppendEntriesReply {
    pub term: Term,
    pub success: bool,
    pub retry_at: Index,
    pub header: Option<Header>,
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct InstallSnapshotArgs {
    pub term: Term,
    pub leader: ServerId,
    pub last_included: EntryId,
    pub data: Bytes,
    pub header: Header,
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct InstallSnapshotReply {
    pub term: Term,
    pub header: Option<Header>,
}
