//! Persists the actor's state on a separate disk thread, and reads it back after a restart.
//!
//! The thread writes all pending batches and then syncs them together. The longer one sync takes, the more batches the
//! next one covers.
//!
//! The state is stored in three files. `ballot` contains the term and vote, `log` contains one record for each entry
//! after the snapshot, and `snapshot` contains the last included entry's ID and the snapshot data.

use bytes::Bytes;
use labsim::channel::{Receiver, Sender};
use labsim::disk::Disk;

use crate::actor::Event;
use crate::message::{Entry, EntryId, Index, ServerId, Term};

const BALLOT: &str = "ballot";
const LOG: &str = "log";
const SNAPSHOT: &str = "snapshot";

/// The size of the length prefix of each record in the log file.
const LENGTH_BYTES: usize = 4;

/// A change to the persistent state, for the disk thread to write.
#[derive(Debug)]
pub(crate) enum Write {
    /// Saves the current term and the vote in it.
    Ballot(Term, Option<ServerId>),
    /// Appends an entry to the log.
    Append(Entry),
    /// Removes the log's entries from this index on.
    CutFrom(Index),
    /// Saves a snapshot and drops the log up to `base`, or the whole log if `keeps_rest` is false.
    Snapshot { base: EntryId, data: Bytes, keeps_rest: bool },
}

/// The writes that the actor sends to the disk thread together, after one iteration of its event loop. `ticket` is the
/// batch's sequence number, and batches are synced in that order.
#[derive(Debug)]
pub(crate) struct Batch {
    pub(crate) ticket: u64,
    pub(crate) writes: Vec<Write>,
}

/// The persistent state that a server reads from its disk when it starts.
#[derive(Debug, Default)]
pub(crate) struct Stored {
    pub(crate) term: Term,
    pub(crate) vote: Option<ServerId>,
    pub(crate) base: EntryId,
    pub(crate) snapshot: Bytes,
    pub(crate) entries: Vec<Entry>,
}

/// The disk thread's state: the disk, and the offsets of the records in the log file.
#[derive(Debug)]
pub(crate) struct Keeper {
    disk: Disk,
    base: Index,
    /// For each log entry, the offset in the log file at which its record ends.
    ends: Vec<usize>,
}

impl Keeper {
    /// Opens the disk, and reads the state that the server saved before its restart.
    pub(crate) fn open(disk: Disk) -> (Self, Stored) {
        const DAMAGED: &str = "a disk returns what was synced";
        let mut stored = Stored::default();
        if disk.len(BALLOT) > 0 {
            (stored.term, stored.vote) = labrpc::decode(&disk.read(BALLOT)).expect(DAMAGED);
        }
        if disk.len(SNAPSHOT) > 0 {
            (stored.base, stored.snapshot) = labrpc::decode(&disk.read(SNAPSHOT)).expect(DAMAGED);
        }
        let (bytes, mut ends, mut end) = (disk.read(LOG), Vec::new(), 0);
        while let Some((length, rest)) = bytes[end..].split_first_chunk::<LENGTH_BYTES>() {
            let length = u32::from_le_bytes(*length) as usize;
            stored.entries.push(labrpc::decode(&rest[..length]).expect(DAMAGED));
            end += LENGTH_BYTES + length;
            ends.push(end);
        }
        (Self { disk, base: stored.base.index, ends }, stored)
    }

    /// Writes and syncs the incoming batches and reports each sync to the actor, until the actor is gone.
    pub(crate) fn run(mut self, batches: &Receiver<Batch>, events: &Sender<Event>) {
        while let Ok(first) = batches.recv() {
            let mut ticket = 0;
            for batch in std::iter::once(first).chain(batches.try_iter()) {
                ticket = batch.ticket;
                batch.writes.into_iter().for_each(|write| self.write(write));
            }
            self.disk.sync();
            if events.send(Event::Synced(ticket)).is_err() {
                return;
            }
        }
    }

    fn write(&mut self, write: Write) {
        match write {
            Write::Ballot(term, vote) => self.disk.replace(BALLOT, labrpc::encode(&(term, vote))),
            Write::Append(entry) => {
                let bytes = labrpc::encode(&entry);
                let length = u32::try_from(bytes.len()).expect("a command is no gigabytes");
                let record = [&length.to_le_bytes()[..], &bytes].concat();
                self.ends.push(self.end_of(self.ends.len()) + record.len());
                self.disk.append(LOG, &record);
            }
            Write::CutFrom(first) => {
                self.ends.truncate((first - self.base - 1) as usize);
                self.disk.truncate(LOG, self.end_of(self.ends.len()));
            }
            Write::Snapshot { base, data, keeps_rest } => {
                let dropped = if keeps_rest { (base.index - self.base) as usize } else { self.ends.len() };
                let cut = self.end_of(dropped);
                self.ends = self.ends[dropped..].iter().map(|end| end - cut).collect();
                self.base = base.index;
                self.disk.replace(SNAPSHOT, labrpc::encode(&(base, data)));
                self.disk.replace(LOG, self.disk.read(LOG).split_off(cut));
            }
        }
    }

    /// Returns the length in bytes of the first `records` records of the log file.
    fn end_of(&self, records: usize) -> usize {
        records.checked_sub(1).map_or(0, |last| self.ends[last])
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use labsim::node::Node;
    use labsim::{Config, simulate};

    #[test]
    fn what_was_written_is_found() {
        let outcome = simulate(Config::seed(1), || {
            let entry = |term: Term| Entry { term, command: Bytes::from(format!("command {term}")) };
            let node = Node::new("server");
            let (mut keeper, _) = Keeper::open(node.disk());
            let base = EntryId { term: 2, index: 2 };
            let writes = [
                Write::Ballot(7, Some(ServerId(2))),
                Write::Append(entry(1)),
                Write::Append(entry(2)),
                Write::Append(entry(3)),
                Write::CutFrom(3),
                Write::Append(entry(4)),
                Write::Snapshot { base, data: Bytes::from_static(b"two"), keeps_rest: true },
                Write::Append(entry(5)),
            ];
            writes.into_iter().for_each(|write| keeper.write(write));
            let (mut keeper, stored) = Keeper::open(node.disk());
            assert_eq!((stored.term, stored.vote, stored.base), (7, Some(ServerId(2)), base));
            assert_eq!((&stored.snapshot[..], stored.entries), (&b"two"[..], vec![entry(4), entry(5)]));

            keeper.write(Write::CutFrom(4));
            let base = EntryId { term: 6, index: 9 };
            keeper.write(Write::Snapshot { base, data: Bytes::new(), keeps_rest: false });
            let (_, stored) = Keeper::open(node.disk());
            assert_eq!((stored.base, stored.entries), (base, Vec::new()));
        });
        outcome.result.unwrap();
    }
}
