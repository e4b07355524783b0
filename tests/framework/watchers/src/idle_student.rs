//! A stub `Student` whose servers do nothing, for the unit tests of this crate and of `grading`, and for
//! `hangs_under_cargo`. Tests that need a working Raft implementation are in `tests/tools/audit`.

use std::ops::Range;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use labrpc::{ClientEnd, Message, Service};
use raft_interface::{Bytes, EntryId, Index, StartError, Term};

use crate::student::{Applied, Clerk, Contents, Listener, STUDENTS, Server, Start, Student, Unstarted};

#[linkme::distributed_slice(STUDENTS)]
static IDLE: &'static dyn Student = &Idle;

/// If this is set, each server calls it when it starts.
pub(crate) static ON_START: OnceLock<fn()> = OnceLock::new();

struct Idle;

impl Student for Idle {
    fn election_timeout(&self) -> Range<Duration> {
        Duration::from_millis(250)..Duration::from_millis(500)
    }
    fn heartbeat_interval(&self) -> Duration {
        Duration::from_millis(100)
    }
    fn raft(&self, start: Start, _: bool) -> (Unstarted, Applied) {
        (self.key_value(start, None, false, None), Box::new(std::iter::empty()))
    }
    fn key_value(&self, _: Start, _: Option<usize>, _: bool, _: Option<usize>) -> Unstarted {
        Box::new(|| {
            ON_START.get().inspect(|on_start| on_start());
            Arc::new(Self)
        })
    }
    fn clerk(&self, _: Vec<ClientEnd>) -> Box<dyn Clerk> {
        panic!("cannot create a clerk, because these servers run no service")
    }
    fn subscribe(&self, _: Listener) {}
    fn read(&self, _: &dyn Message) -> Option<Contents> {
        None
    }
    fn sources(&self) -> &'static str {
        ""
    }
}

impl Server for Idle {
    fn service(&self) -> Service {
        Service::new()
    }
    fn status(&self) -> (Term, bool) {
        (0, false)
    }
    fn start(&self, _: Bytes) -> Result<EntryId, StartError> {
        Err(StartError::NotLeader)
    }
    fn snapshot(&self, _: Index, _: Bytes) {}
    fn kill(&self) {}
}
