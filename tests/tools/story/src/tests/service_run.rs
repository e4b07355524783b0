//! Builds the events of a service on Raft for unit tests. S0 and S1 are the servers, and node 2 is the client.
//!
//! The events contain no views and no derived fields, so the tests also cover `events::complete`.

use grading::check::WrongFact;

use super::*;

pub(super) const APPLY: &str = "kvraft/replica/src/apply.rs:1:1";
pub(super) const ENCODE: &str = "kvraft/src/store.rs:2:1";
pub(super) const DECODE: &str = "kvraft/src/store.rs:3:1";
/// The digests of commands. The digest of a snapshot is its last index.
pub(super) const WRITE: u64 = 101;
pub(super) const OTHER: u64 = 102;

#[derive(Default)]
pub(super) struct Run {
    pub(super) written: Written,
    /// The digests of the commands in the log, which both servers have.
    pub(super) log: Vec<u64>,
    pub(super) invokes: Vec<u64>,
}

impl Run {
    /// Runs `body`, and assigns the events that it adds to a new thread.
    pub(super) fn in_thread<T>(&mut self, body: impl FnOnce(&mut Self) -> T) -> T {
        let first = self.written.0.len();
        let result = body(self);
        self.written.0[first..].iter_mut().for_each(|event| event.thread = 10 + first as u32);
        result
    }

    pub(super) fn flow(
        &mut self,
        node: u32,
        action: &'static str,
        place: &'static str,
        more: &[(&'static str, Value)],
    ) -> u64 {
        self.written.add(node, "flow", 0, &[&[("action", action.into()), ("place", place.into())], more].concat())
    }

    pub(super) fn invoke(&mut self) {
        self.invokes.push(self.written.add(2, "invoke", 0, &[("what", "Call".into())]));
    }

    /// Sends a request, which `server` appends and replicates. Returns its arrival.
    pub(super) fn submit(&mut self, server: u32, digest: u64) -> u64 {
        let sent = self.send(server, digest);
        self.deliver(sent)
    }

    pub(super) fn send(&mut self, server: u32, digest: u64) -> u64 {
        self.flow(2, "call", "kvraft/src/clerk.rs:4:1", &numbers([("digest", digest)]));
        let call = ("Ask", "request", 100 + self.written.0.len() as u64);
        self.written.message("send", (2, server), call, 0, &[("says", format!("Ask({digest})").into())])
    }

    /// Delivers the request of the event `sent`, which its server appends and replicates. Returns the `deliver` event.
    pub(super) fn deliver(&mut self, sent: u64) -> u64 {
        let [step, send] = [2, 1].map(|back| self.written.0[(sent - back) as usize].clone());
        let digest = step.number_of("digest").unwrap();
        let server = send.number_of("to").unwrap() as u32;
        let call = ("Ask", "request", send.number_of("call").unwrap());
        let prev = self.log.len() as u64;
        self.log.push(digest);
        self.in_thread(|run| {
            let arrival = run.written.message("deliver", (2, server), call, sent, &[]);
            run.flow(server, "encode", "kvraft/src/server.rs:5:1", &numbers([("digest", digest)]));
            let lists = [("terms", vec![1_u64].into()), ("digests", vec![digest].into())];
            let fields = [numbers([("term", 1), ("prev", prev)]), lists].concat();
            run.written.message("send", (server, 1 - server), ("AppendEntries", "request", 99), 0, &fields);
            arrival
        })
    }

    pub(super) fn take(&mut self, server: u32, variant: u64) {
        let fields = [("type", "raft::ApplyMsg".into()), ("channel", server.into()), ("variant", variant.into())];
        self.flow(server, "take", APPLY, &fields);
    }

    pub(super) fn decode(&mut self, server: u32, place: &'static str, digest: u64) {
        self.flow(server, "decode", place, &[("digest", digest.into()), ("is_locked", true.into())]);
    }

    /// Receives a batch of entries, and handles each in its own critical section. Returns those sections.
    pub(super) fn apply(&mut self, server: u32, indexes: &[usize]) -> Vec<u64> {
        indexes.iter().for_each(|_| self.take(server, 0));
        let sections = indexes.iter().map(|index| {
            let section = self.flow(server, "lock", APPLY, &[]);
            self.decode(server, APPLY, self.log[index - 1]);
            section
        });
        sections.collect()
    }

    /// Sends the reply to the request that arrived in `arrival`, and delivers it.
    pub(super) fn reply(&mut self, server: u32, arrival: u64) {
        let call = ("Ask", "reply", self.written.0[arrival as usize - 1].number_of("call").unwrap());
        let sent =
            self.written.message("send", (server, 2), call, 0, &[("delivery", arrival.into()), ("says", "Ok".into())]);
        self.written.message("deliver", (server, 2), call, sent, &[]);
    }

    /// Ends the client's call with a reply.
    pub(super) fn answer(&mut self, server: u32, arrival: u64, ending: &'static str) {
        self.reply(server, arrival);
        let invoke = *self.invokes.last().unwrap();
        self.written.add(
            2,
            "result",
            0,
            &[("invoke", invoke.into()), ("ending", ending.into()), ("outcome", "?".into())],
        );
    }

    /// Records a complete call whose attempts have these digests. Returns the events that handle its entries.
    pub(super) fn call(&mut self, server: u32, attempts: &[u64], ending: &'static str) -> Vec<u64> {
        self.invoke();
        let indexes = Vec::from_iter((self.log.len() + 1..).take(attempts.len()));
        let arrivals = Vec::from_iter(attempts.iter().map(|digest| self.submit(server, *digest)));
        let sections = self.apply(server, &indexes);
        self.answer(server, *arrivals.last().unwrap(), ending);
        sections
    }

    /// Encodes a snapshot in the background, while the service begins another critical section.
    pub(super) fn make_snapshot(&mut self, server: u32, index: u64) {
        let spawn = self.flow(server, "spawn", APPLY, &[]);
        self.flow(server, "lock", APPLY, &[]);
        self.in_thread(|run| run.flow(server, "encode", ENCODE, &numbers([("digest", index), ("waker", spawn)])));
    }

    /// Installs the other server's snapshot. Returns the section that restores it.
    pub(super) fn install(&mut self, server: u32, index: u64) -> u64 {
        let fields = numbers([("term", 1), ("last", index), ("digest", index)]);
        let call = ("InstallSnapshot", "request", 98);
        self.in_thread(|run| run.written.message("deliver", (1 - server, server), call, 0, &fields));
        self.restore(server, index)
    }

    pub(super) fn restore(&mut self, server: u32, index: u64) -> u64 {
        self.take(server, 1);
        let section = self.flow(server, "lock", APPLY, &[]);
        self.decode(server, DECODE, index);
        section
    }

    /// Ends the run with a read from `server` that contradicts the first call.
    pub(super) fn fail(mut self, server: u32, code: Code, provided: &[&'static str]) -> (Record, Finding) {
        self.call(server, &[OTHER], "value");
        self.end(code, provided)
    }

    /// Ends the run with a finding that the last call contradicts the first.
    pub(super) fn end(mut self, code: Code, provided: &[&'static str]) -> (Record, Finding) {
        let provided = Vec::from_iter(provided.iter().map(|file| Value::from(*file)));
        self.written.add(2, "fail", 0, &[("provided", provided.into())]);
        let moments = [self.invokes[self.invokes.len() - 1], self.invokes[0]].map(Duration::from_millis);
        let mut record = self.written.record();
        events::complete(&mut record, 2);
        record.nodes[2] = "C0".to_owned();
        (record, Finding::new(code).evidence(moments).wrong(WrongFact::Reply(moments[0])))
    }

    pub(super) fn explain(self, server: u32, code: Code) -> (Story, Mark) {
        let (record, finding) = self.fail(server, code, &[]);
        let (story, mark) = Story::with_mark(&record, 2, &finding);
        (story, mark.unwrap())
    }
}
