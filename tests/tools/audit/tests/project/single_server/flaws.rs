//! Wraps the solution to parts 1A and 1B to inject one flaw. Unlike a catalog bug, a flaw does not require a rebuild.

use std::fmt::{self, Debug};
use std::sync::Arc;

use labrpc::{ClientEnd, Service};
use labsim::sync::atomic::{AtomicUsize, Ordering};
use labsim::time::Duration;
use single_tests::student::{Answer, Clerk, Lock, Programs, SINGLE_SERVERS};

#[derive(Clone, PartialEq, Debug)]
pub(super) enum Flaw {
    ServerWithoutMethods,
    ServerHidesState,
    /// The server keeps one byte for each clerk.
    ServerCountsClerks,
    /// When the correct result is the first `Answer`, the clerk returns the second instead.
    ClerkConfuses(Answer, Answer),
    /// The clerk answers a get without contacting the server.
    ClerkGuesses,
    ClerkHangs,
    /// When a put returns the first `Answer`, the lock treats it as the second.
    LockConfuses(Answer, Answer),
    LockDoesNothing,
    LockNeverReleases,
    /// When a release returns `Maybe`, the lock clears its key again, even if another client now holds it.
    LockReleasesAgain,
}

struct Flawed<T: ?Sized>(Flaw, Box<T>);

/// The number of clerks created in the current run. Its `Debug` output has one byte per clerk.
#[derive(Clone, Default)]
struct Clerks(Arc<AtomicUsize>);

impl Debug for Clerks {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&".".repeat(self.0.load(Ordering::Relaxed)))
    }
}

impl Programs for Flaw {
    fn server(&self) -> (Arc<dyn Debug + Send + Sync>, Service) {
        let ((state, service), clerks) = (SINGLE_SERVERS[0].server(), Clerks::default());
        labsim::environment::set(clerks.clone());
        match self {
            Self::ServerWithoutMethods => (state, Service::new()),
            Self::ServerHidesState => (Arc::new(()), service),
            Self::ServerCountsClerks => (Arc::new((state, clerks)), service),
            _ => (state, service),
        }
    }

    fn clerk(&self, server: ClientEnd) -> Box<dyn Clerk> {
        labsim::environment::get::<Clerks>().expect("the server runs").0.fetch_add(1, Ordering::Relaxed);
        let clerk = SINGLE_SERVERS[0].clerk(server);
        match self {
            Self::ClerkConfuses(..) | Self::ClerkGuesses | Self::ClerkHangs => Box::new(Flawed(self.clone(), clerk)),
            _ => clerk,
        }
    }

    fn lock(&self, clerk: Box<dyn Clerk>, name: &str) -> Box<dyn Lock> {
        Box::new(Flawed(self.clone(), SINGLE_SERVERS[0].lock(Box::new(Flawed(self.clone(), clerk)), name)))
    }
}

impl Clerk for Flawed<dyn Clerk> {
    fn get(&mut self, key: &str) -> Answer {
        match self.0 {
            Flaw::ClerkGuesses => return Answer::Missing,
            Flaw::ClerkHangs => labsim::thread::sleep(Duration::from_secs(1000)),
            _ => {}
        }
        self.1.get(key)
    }

    fn put(&mut self, key: &str, value: &str, version: u64) -> Answer {
        if self.0 == Flaw::LockNeverReleases && value.is_empty() {
            return self.1.put(key, "still held", version);
        }
        match (&self.0, self.1.put(key, value, version)) {
            (Flaw::ClerkConfuses(one, other) | Flaw::LockConfuses(one, other), answer) if answer == *one => {
                other.clone()
            }
            (Flaw::LockReleasesAgain, Answer::Maybe) if value.is_empty() => match self.1.get(key) {
                Answer::Found(_, version) => self.1.put(key, value, version),
                _ => Answer::Maybe,
            },
            (_, answer) => answer,
        }
    }
}

impl Lock for Flawed<dyn Lock> {
    fn acquire(&mut self) {
        if self.0 != Flaw::LockDoesNothing {
            self.1.acquire();
        }
    }

    fn release(&mut self) {
        self.1.release();
    }
}
