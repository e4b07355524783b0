//! Implements `Files` for the tests. Each operation takes simulated time, may trigger a fault, and is
//! recorded and checked.
//!
//! Operations are recorded as `file` events with the fields `operation` and `name`, plus `to` for a rename. If the file
//! exists, `inode` identifies it and `size` is its length after the operation. For the first half of an append,
//! `operation` is `half`.

use std::io;
use std::panic::Location;

use labsim::record;
use labsim::time::Duration;
use mapreduce_interface::{Files, check_name};

use crate::codes::ENDLESS_WORK;
use crate::faults::Point;
use crate::file_table::Inode;
use crate::ledger::{Ledger, Read};
use crate::machine::{Machine, Place, take_time};

pub(crate) const EMPTIED: &str = "this leaves the file empty, and a reduce task then reads it";
pub(crate) const INCOMPLETE: &str = "a reduce task reads the file before this write is complete";
const MIXED: &str = "this appends to data that another worker wrote";

/// The details of a file operation that are recorded in its event.
struct Operation<'a> {
    verb: &'static str,
    name: &'a str,
    to: Option<&'a str>,
    /// The file, or `None` if it does not exist.
    inode: Option<Inode>,
    /// A description that follows the node's name in reports, such as "creates out-0".
    action: String,
    place: Place,
}

/// A change to a file's contents.
#[derive(Clone, Copy)]
enum Write<'a> {
    Create,
    FirstHalf(&'a [u8]),
    /// The remaining bytes of an append, along with the inode and timestamp from the first half.
    SecondHalf(&'a [u8], Inode, Duration),
}

impl Read {
    /// Returns true if the file was half written or mixed data from two workers. An empty file does not count, because
    /// a complete file may be empty too.
    pub(crate) fn is_torn(&self) -> bool {
        self.damage.is_some_and(|(_, label)| label != EMPTIED)
    }
}

impl Files for Machine {
    fn create(&self, name: &str) -> io::Result<()> {
        check_name(name)?;
        if self.begin(Point::BeforeOperation, || format!("creates {name}")) {
            self.write(name, Write::Create, Location::caller());
        }
        Ok(())
    }

    fn create_unique(&self, prefix: &str) -> io::Result<String> {
        check_name(&format!("{prefix}x"))?;
        if !self.begin(Point::BeforeOperation, || "creates a file".to_owned()) {
            return Ok(format!("{prefix}x"));
        }
        let mut ledger = self.ledger.lock();
        let name = ledger.files.unique_name(prefix);
        ledger.files.open(&name);
        drop(ledger);
        self.write(&name, Write::Create, Location::caller());
        Ok(name)
    }

    fn append(&self, name: &str, bytes: &[u8]) -> io::Result<()> {
        check_name(name)?;
        if self.begin(Point::BeforeOperation, || format!("appends to {name}")) {
            // Write in two halves, so that readers and crashes can expose a partial append.
            let (first, second) = bytes.split_at(middle_of(bytes));
            let (inode, at) = self.write(name, Write::FirstHalf(first), Location::caller());
            take_time();
            self.write(name, Write::SecondHalf(second, inode, at), Location::caller());
        }
        Ok(())
    }

    fn read(&self, name: &str) -> io::Result<Vec<u8>> {
        check_name(name)?;
        if !self.begin(Point::BeforeOperation, || format!("reads {name}")) {
            return Err(io::ErrorKind::NotFound.into());
        }
        let mut ledger = self.ledger.lock();
        let found = ledger.files.find(name);
        let inode = found.as_ref().ok().copied();
        let action = match inode {
            Some(inode) => format!("reads {name} ({} bytes)", ledger.files.files[inode].bytes.len()),
            None => format!("tries to read {name}, which is missing"),
        };
        let operation = Operation { verb: "read", name, to: None, inode, action, place: Location::caller() };
        let at = self.record(&mut ledger, &operation);
        self.note_read(&mut ledger, name, at);
        let file = &mut ledger.files.files[found?];
        file.is_read |= self.worker.is_some();
        let bytes = file.bytes.clone();
        drop(ledger);
        self.reach_point(&[Point::AfterOperation], || format!("after it has read {name}"));
        Ok(bytes)
    }

    fn rename(&self, from: &str, to: &str) -> io::Result<()> {
        check_name(from)?;
        check_name(to)?;
        if self.begin(Point::BeforeRename, || format!("renames {from} to {to}")) {
            self.move_file(from, Some(to), Location::caller())?;
        }
        Ok(())
    }

    fn remove(&self, name: &str) -> io::Result<()> {
        check_name(name)?;
        if self.begin(Point::BeforeOperation, || format!("removes {name}")) {
            self.move_file(name, None, Location::caller())?;
        }
        Ok(())
    }

    fn list(&self) -> io::Result<Vec<String>> {
        if !self.begin(Point::BeforeOperation, || "lists the files".to_owned()) {
            return Ok(Vec::new());
        }
        let mut ledger = self.ledger.lock();
        let names = Vec::from_iter(ledger.files.names.keys().cloned());
        let action = format!("lists {} files", names.len());
        self.narrate(&mut ledger, "file", &action, Location::caller(), || vec![("operation", "list".into())]);
        drop(ledger);
        self.reach_point(&[Point::AfterOperation], || "after it has listed the files".to_owned());
        Ok(names)
    }
}

impl Machine {
    /// Simulates an operation's latency, then injects any fault that is due before the operation takes effect.
    ///
    /// Returns false if called from a destructor of a crashed worker. The operation must then have no effect, because a
    /// real crash does not run destructors.
    fn begin(&self, kind: Point, action: impl FnOnce() -> String) -> bool {
        if record::is_dying() {
            return false;
        }
        // Poll `done` now, to catch a coordinator that marks a task as complete before it renames the task's output.
        if let Some(poll_now) = self.poll_now.as_ref().filter(|_| kind == Point::BeforeRename) {
            let _ = poll_now.try_send(()); // One pending signal is enough.
        }
        take_time();
        let follows_reply = match self.worker {
            Some(worker) => std::mem::take(&mut self.ledger.lock().workers[worker].has_new_reply),
            None => false,
        };
        let first = if follows_reply { Point::AfterReply } else { kind };
        self.reach_point(&[Point::BeforeOperation, kind, first], || format!("before it {}", action()));
        true
    }

    /// Modifies a file's contents. Returns the file's inode and the time of the recorded event.
    fn write(&self, name: &str, write: Write<'_>, place: Place) -> (Inode, Duration) {
        let mut ledger = self.ledger.lock();
        let inode = if let Write::SecondHalf(_, inode, _) = write { inode } else { ledger.files.open(name) };
        let input = self.worker.and_then(|worker| ledger.workers[worker].input);
        let file = &mut ledger.files.files[inode];
        let overwrites = file.has_unread_data_of_another(self.node);
        let (verb, action) = match write {
            Write::Create => match std::mem::take(&mut file.bytes).len() {
                0 => ("create", format!("creates {name}")),
                size => ("create", format!("recreates {name}, discarding its {size} bytes")),
            },
            Write::FirstHalf(bytes) => {
                file.bytes.extend(bytes);
                ("half", format!("starts appending to {name} (now {} bytes)", file.bytes.len()))
            }
            Write::SecondHalf(bytes, _, first_half) => {
                file.bytes.extend(bytes);
                file.changes.pop_if(|last| *last == first_half);
                ("append", format!("appends to {name} (now {} bytes)", file.bytes.len()))
            }
        };
        file.writer = Some(self.node);
        file.input = input;
        let operation = Operation { verb, name, to: None, inode: Some(inode), action, place };
        let at = self.record(&mut ledger, &operation);
        let file = &mut ledger.files.files[inode];
        file.note_change(at);

        // Remember whether the file is now unsafe to read, so that a wrong result can be traced back to this write.
        file.damage = match write {
            Write::Create => Some((Some(at), EMPTIED)),
            _ if overwrites || file.damage.is_some_and(|(_, label)| label == MIXED) => Some((Some(at), MIXED)),
            Write::FirstHalf(_) => Some((Some(at), INCOMPLETE)),
            Write::SecondHalf(..) => None,
        };

        // Stop an implementation that writes in an infinite loop.
        ledger.files.writes += 1;
        let excess = ledger.files.excess(inode);
        drop(ledger);
        if let Some(excess) = excess {
            testbed::report(ENDLESS_WORK.finding(excess).evidence([at]).place(Some(place)));
        }
        let kind = if let Write::FirstHalf(_) = write { Point::InAppend } else { Point::AfterOperation };
        self.end(&operation, at, kind, overwrites);
        (inode, at)
    }

    /// Renames a file, or removes it if `to` is `None`.
    fn move_file(&self, name: &str, to: Option<&str>, place: Place) -> io::Result<()> {
        let mut ledger = self.ledger.lock();
        let found = ledger.files.find(name);
        let (verb, kind) = if to.is_some() { ("rename", Point::AfterRename) } else { ("remove", Point::AfterRemove) };
        let action = match (&found, to) {
            (Err(_), _) => format!("tries to {verb} {name}, which is missing"),
            (Ok(_), Some(to)) => format!("renames {name} to {to}"),
            (Ok(_), None) => format!("removes {name}"),
        };
        let operation = Operation { verb, name, to, inode: found.as_ref().ok().copied(), action, place };
        let at = self.record(&mut ledger, &operation);

        // Return the error only after recording the operation, so that failed attempts appear in reports too.
        let inode = found?;
        ledger.files.unlink(name, at);
        let removed = to.map_or(Some(inode), |to| ledger.files.names.insert(to.to_owned(), inode));
        if let Some(removed) = removed {
            ledger.files.files[removed].removed_at = Some(at);
        }
        ledger.files.files[inode].note_change(at);
        let overwrites = ledger.files.files[inode].has_unread_data_of_another(self.node);
        drop(ledger);
        self.end(&operation, at, kind, overwrites);
        Ok(())
    }

    /// Rechecks the outputs after a file has changed, then injects any fault that is due after the operation.
    fn end(&self, operation: &Operation<'_>, at: Duration, kind: Point, overwrites: bool) {
        let changed = operation.to.unwrap_or(operation.name);
        let finding = self.ledger.lock().check_change(&format!("{} modified {changed}", self.node.name()), at);
        if let Some(finding) = finding {
            testbed::report(finding.place(Some(operation.place)));
        }
        let kinds = [Point::AfterOperation, kind, if overwrites { Point::AfterOverwrite } else { kind }];
        self.reach_point(&kinds, || match kind {
            Point::InAppend => format!("in the middle of its append to {changed}"),
            _ => format!("after it has changed {changed}"),
        });
    }

    fn record(&self, ledger: &mut Ledger, operation: &Operation<'_>) -> Duration {
        let size = operation.inode.map(|inode| ledger.files.files[inode].bytes.len());
        self.narrate(ledger, "file", &operation.action, operation.place, || {
            let mut fields = vec![("operation", operation.verb.into()), ("name", operation.name.to_owned().into())];
            fields.extend(operation.to.map(|to| ("to", to.to_owned().into())));
            fields.extend(operation.inode.map(|inode| ("inode", inode.into())));
            fields.extend(size.map(|size| ("size", size.into())));
            fields
        })
    }

    fn note_read(&self, ledger: &mut Ledger, name: &str, at: Duration) {
        let Some(worker) = self.worker else { return };
        let file = ledger.files.get(name);
        let mut evidence = ledger.files.history(name);
        evidence.push(at);
        let was_removed = ledger.files.removals.contains_key(name);
        let read = Read {
            input: file.and_then(|file| file.input),
            damage: file.and_then(|file| file.damage),
            is_missing: file.is_none(),
            was_removed,
            evidence,
        };
        let worker = &mut ledger.workers[worker];
        if !worker.is_reading {
            worker.reads.clear();
        }
        worker.reads.push(read);
        worker.is_reading = true;
        worker.has_spent_task_time = false;
    }
}

/// Returns the offset at which to split an append. For even seeds, the split falls on a line boundary if possible, so
/// that a decoder cannot detect the truncation.
fn middle_of(bytes: &[u8]) -> usize {
    let middle = bytes.len() / 2;
    let line_end = bytes[..middle].iter().rposition(|byte| *byte == b'\n');
    line_end.filter(|_| labsim::seed().is_some_and(|seed| seed % 2 == 0)).map_or(middle, |end| end + 1)
}
