//! Runs the clients of a single server, records the calls of their clerks, and checks each call as it returns.

use linear::versioned::{Answer, Call};
use testbed::{ClientHandle, Code, Finding, WrongFact};

use super::history::for_checker;
use super::ledger::{ClientState, Tries};
use super::{PATIENCE, SingleServer};
use crate::student::Clerk;

/// A client node, on which a test can run several tasks in sequence.
#[derive(Clone)]
pub(crate) struct Client {
    pub(super) server: SingleServer,
    pub(super) calls: testbed::Client<Call, Answer>,
}

/// A student's clerk whose calls are recorded and checked.
pub(crate) struct RecordedClerk {
    client: Client,
    clerk: Box<dyn Clerk>,
}

impl SingleServer {
    pub(crate) fn client(&self) -> Client {
        self.ledger.lock().clients.push(ClientState::default());
        let client = Client { server: self.clone(), calls: self.clerks.add() };
        client.repair_links();
        client
    }

    /// Fails the run if a clerk's call has been in progress for too long.
    pub(super) fn check_clerks_return(&self) {
        let history = self.clerks.history();
        let mut open = history.iter().filter(|call| call.returned.is_none());
        let Some(call) = open.find(|call| labsim::elapsed() >= call.called_at + PATIENCE) else { return };
        let Tries { sent, has_reply, .. } = self.ledger.lock().clients[call.client as usize].tries;
        let replies = if has_reply { "received a reply" } else { "received no reply" };
        let message = format!(
            "{} after {} s; the clerk sent {sent} requests and {replies}",
            for_checker(call),
            PATIENCE.as_secs()
        );
        let finding =
            Finding::quoting(Code::CallNeverReturns, message).evidence([call.called_at]).waited_since(call.called_at);
        drop(history);
        self.end_in_any_case(finding);
    }
}

impl Client {
    /// Returns the client's number, starting at 0.
    pub(crate) fn number(&self) -> u64 {
        self.calls.number()
    }

    pub(crate) fn server(&self) -> &SingleServer {
        &self.server
    }

    /// Starts `task` on a new thread of this client.
    pub(crate) fn spawn<T: Send + 'static>(&self, task: impl FnOnce(&Self) -> T + Send + 'static) -> ClientHandle<T> {
        let client = self.clone();
        self.calls.spawn(move |_| task(&client))
    }

    /// Runs `task` on a new thread of this client, and waits for its result.
    pub(crate) fn run<T: Send + 'static>(&self, task: impl FnOnce(&Self) -> T + Send + 'static) -> T {
        self.server.finish(self.spawn(task))
    }

    /// Creates a clerk. Call this on a thread of the client, so that the clerk's threads belong to the client's node.
    pub(crate) fn clerk(&self) -> RecordedClerk {
        let end = self.server.network().end(self.calls.host().node(), self.server.node(0));
        RecordedClerk { client: self.clone(), clerk: self.server.programs.clerk(end) }
    }

    /// Returns false if shrinking has removed this client from the run.
    pub(crate) fn takes_part(&self) -> bool {
        self.calls.takes_part()
    }

    /// Returns false if shrinking has removed this client's turn `number`. `what` describes the turn.
    pub(crate) fn keeps_turn(&self, number: u64, what: &str) -> bool {
        self.calls.keeps_call(number, what)
    }
}

impl Clerk for RecordedClerk {
    fn get(&mut self, key: &str) -> Answer {
        self.call(&Call::Get { key: key.to_owned() })
    }

    fn put(&mut self, key: &str, value: &str, version: u64) -> Answer {
        self.call(&Call::Put { key: key.to_owned(), value: value.to_owned(), version })
    }
}

impl RecordedClerk {
    /// Calls `get`, and fails the run unless it finds `expected`, a value with its version. No other client may be
    /// writing the key.
    pub(crate) fn expect_get(&mut self, key: &str, expected: Option<(&str, u64)>) {
        let expected = expected.map_or(Answer::Missing, |(value, version)| Answer::Found(value.to_owned(), version));
        if self.get(key) != expected {
            self.client.server.blame_last_call(Code::WrongAnswer, &format!("but should have returned {expected}"));
        }
    }

    /// Calls `put`, and fails the run unless it returns `expected`. `why` explains why that result is expected.
    pub(crate) fn expect_put(&mut self, key: &str, value: &str, version: u64, expected: &Answer, why: &str) {
        let answer = self.put(key, value, version);
        if answer != *expected {
            let code = if answer == Answer::Maybe { Code::NeedlessMaybe } else { Code::WrongAnswer };
            self.client.server.blame_last_call(code, &format!("but should have returned {expected}: {why}"));
        }
    }

    fn call(&mut self, call: &Call) -> Answer {
        let Self { client, clerk } = self;
        let server = &client.server;
        let number = client.calls.host().number();
        {
            let state = &mut server.ledger.lock().clients[number];
            state.tries = Tries::default();
            state.faults.begin_call(call);
        }
        let (index, answer) = client.calls.indexed_call(call.clone(), || match call {
            Call::Get { key } => clerk.get(key),
            Call::Put { key, value, version } => clerk.put(key, value, *version),
        });
        let tries = {
            let mut ledger = server.ledger.lock();
            ledger.clients[number].faults.end_call();
            let tries = std::mem::take(&mut ledger.clients[number].tries);
            if tries.was_repeated {
                ledger.repeated_calls.insert(index);
            }
            tries
        };

        let (code, reason) = if tries.sent == 0 {
            (Code::ReturnsWithoutReply, "although the clerk sent no request")
        } else if !tries.has_reply {
            (Code::ReturnsWithoutReply, "although the clerk received no reply")
        } else if answer == Answer::Maybe && !tries.was_repeated {
            (Code::NeedlessMaybe, "although its first attempt received a reply")
        } else {
            return answer;
        };
        let operation = server.clerks.history()[index].clone();
        let message = format!("{}, {reason}", for_checker(&operation));
        let finding = Finding::quoting(code, message).evidence([operation.moment()]);
        server.end_in_any_case(finding.wrong(WrongFact::Result(operation.moment())))
    }
}
