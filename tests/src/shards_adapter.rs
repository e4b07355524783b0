//! Adapts the student's `shards` crate to the traits that the lab 4 tests use, so that editing that crate does not
//! recompile those tests.
//!
//! Students may add fields and variants to the messages, so this module reads only the ones that the tests know about.

use std::sync::Arc;

use grading::student::{Clerk, Server, Start};
use labrpc::{ClientEnd, Message, Service};
use shard_tests::student::{
    Controller, Echo, GroupId, PROGRAMS, Programs, Reply, Request, ShardConfig, Step, StepKind,
};
use shards::Refusal;

#[linkme::distributed_slice(PROGRAMS)]
static OWN: &'static dyn Programs = &Own;

struct Own;

/// The student's clerk or controller, adapted for the tests.
struct ForTests<T>(T);

impl Programs for Own {
    fn store(&self) -> Service {
        versioned::Server::new().service()
    }

    fn server(&self, group: GroupId, start: Start, max_raft_state: Option<usize>) -> Arc<dyn Server> {
        let mut settings = shards::Settings::default();
        settings.max_raft_state = max_raft_state;
        settings.raft = raft::Settings { batch_entries: start.settings.batch_entries };
        let me = raft::ServerId(start.me.0);
        grading::server_on_raft!(shards::ShardServer::new(group, start.ends, me, start.disk, settings))
    }

    fn clerk(&self, store: ClientEnd) -> Box<dyn Clerk> {
        Box::new(ForTests(shards::Clerk::new(store)))
    }

    fn controller(&self, store: ClientEnd) -> Box<dyn Controller> {
        Box::new(ForTests(shards::Controller::new(store)))
    }

    fn request<'a>(&self, message: &'a dyn Message) -> Option<Request<'a>> {
        let step = |kind, shard, number, data| Request::Step { step: Step::new(kind, shard, number), data };
        Some(if let Some(args) = message.downcast_ref::<shards::GetArgs>() {
            Request::Get { key: &args.key }
        } else if let Some(args) = message.downcast_ref::<shards::WriteArgs>() {
            let (shards::Write::Put(value) | shards::Write::Append(value)) = &args.write;
            Request::Write { key: &args.key, value }
        } else if let Some(args) = message.downcast_ref::<shards::FreezeArgs>() {
            step(StepKind::Freeze, args.shard, args.number, &[])
        } else if let Some(args) = message.downcast_ref::<shards::InstallArgs>() {
            step(StepKind::Install, args.shard, args.number, &args.data)
        } else if let Some(args) = message.downcast_ref::<shards::DeleteArgs>() {
            step(StepKind::Delete, args.shard, args.number, &[])
        } else {
            let args = message.downcast_ref::<versioned::PutArgs>()?;
            Request::Store { key: &args.key, value: &args.value }
        })
    }

    fn echo(&self, method: &'static str, message: &dyn Message) -> Option<Echo> {
        macro_rules! echo {
            ($args:ty, $reply:ty) => {
                message
                    .downcast_ref::<$args>()
                    .cloned()
                    .map(|args| -> Echo { Arc::new(move |server| _ = server.call::<$args, $reply>(method, &args)) })
            };
        }
        echo!(shards::FreezeArgs, shards::FreezeReply)
            .or_else(|| echo!(shards::InstallArgs, shards::StepReply))
            .or_else(|| echo!(shards::DeleteArgs, shards::StepReply))
    }

    fn reply<'a>(&self, message: &'a dyn Message) -> Reply<'a> {
        let refused = |refusal: &Refusal| match refusal {
            Refusal::NotLeader => Reply::NotLeader,
            Refusal::WrongGroup => Reply::WrongGroup,
            Refusal::Outdated => Reply::Outdated,
            _ => Reply::Unknown,
        };
        if let Some(reply) = message.downcast_ref::<Result<(), Refusal>>() {
            reply.as_ref().map_or_else(refused, |()| Reply::Done(&[]))
        } else if let Some(reply) = message.downcast_ref::<Result<String, Refusal>>() {
            reply.as_ref().map_or_else(refused, |_| Reply::Done(&[]))
        } else if let Some(reply) = message.downcast_ref::<Result<Vec<u8>, Refusal>>() {
            reply.as_ref().map_or_else(refused, |data| Reply::Done(data))
        } else if let Some(reply) = message.downcast_ref::<Result<(), versioned::Refusal>>() {
            match reply {
                Ok(()) => Reply::Done(&[]),
                Err(versioned::Refusal::WrongVersion) => Reply::WrongVersion,
                Err(_) => Reply::Unknown,
            }
        } else {
            Reply::Unknown
        }
    }
}

impl Clerk for ForTests<shards::Clerk> {
    fn get(&mut self, key: &str) -> Result<String, String> {
        Ok(self.0.get(key))
    }
    fn put(&mut self, key: &str, value: &str) -> Result<(), String> {
        self.0.put(key, value).map_err(|error| error.to_string())
    }
    fn append(&mut self, key: &str, value: &str) -> Result<(), String> {
        self.0.append(key, value).map_err(|error| error.to_string())
    }
}

impl Controller for ForTests<shards::Controller> {
    fn init(&mut self, first: &ShardConfig) {
        self.0.init(first);
    }
    fn query(&mut self) -> ShardConfig {
        self.0.query()
    }
    fn change_to(&mut self, next: &ShardConfig) {
        self.0.change_to(next);
    }
    fn recover(&mut self) {
        self.0.recover();
    }
}
