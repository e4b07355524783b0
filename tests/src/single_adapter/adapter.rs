//! Adapts the lab 1 server, clerk and lock to the traits that the tests use. The parent module selects the
//! implementation by importing it as `programs`.

use std::fmt::Debug;
use std::sync::Arc;

use labrpc::{ClientEnd, Service};
use single_tests::student::{Answer, Clerk, Lock, Programs};

use super::programs::{self, KeyValue, PutError, Version, Versioned};

pub(super) struct Adapter;

/// The student's clerk or lock, adapted for the tests.
struct ForTests<T>(T);

/// Adapts the tests' recording clerk to the `KeyValue` trait that the student's lock uses.
struct ForLock(Box<dyn Clerk>);

impl Programs for Adapter {
    fn server(&self) -> (Arc<dyn Debug + Send + Sync>, Service) {
        let server = programs::Server::new();
        let service = server.service();
        (server, service)
    }

    fn clerk(&self, server: ClientEnd) -> Box<dyn Clerk> {
        Box::new(ForTests(programs::Clerk::new(server)))
    }

    fn lock(&self, clerk: Box<dyn Clerk>, name: &str) -> Box<dyn Lock> {
        Box::new(ForTests(programs::Lock::new(Box::new(ForLock(clerk)), name)))
    }
}

impl Clerk for ForTests<programs::Clerk> {
    fn get(&mut self, key: &str) -> Answer {
        KeyValue::get(&mut self.0, key).map_or(Answer::Missing, |found| Answer::Found(found.value, found.version))
    }

    fn put(&mut self, key: &str, value: &str, version: u64) -> Answer {
        match KeyValue::put(&mut self.0, key, value, version) {
            Ok(()) => Answer::Stored,
            Err(PutError::NoKey) => Answer::NoKey,
            Err(PutError::WrongVersion) => Answer::WrongVersion,
            Err(PutError::Maybe) => Answer::Maybe,
        }
    }
}

impl KeyValue for ForLock {
    fn get(&mut self, key: &str) -> Option<Versioned> {
        let Answer::Found(value, version) = self.0.get(key) else { return None };
        Some(Versioned { value, version })
    }

    fn put(&mut self, key: &str, value: &str, version: Version) -> Result<(), PutError> {
        match self.0.put(key, value, version) {
            Answer::Stored => Ok(()),
            Answer::NoKey => Err(PutError::NoKey),
            Answer::WrongVersion => Err(PutError::WrongVersion),
            Answer::Maybe => Err(PutError::Maybe),
            Answer::Found(..) | Answer::Missing => unreachable!("only a get has this answer"),
        }
    }
}

impl Lock for ForTests<programs::Lock> {
    fn acquire(&mut self) {
        self.0.acquire();
    }

    fn release(&mut self) {
        self.0.release();
    }
}
