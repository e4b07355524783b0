//! Records an event whenever a controller's put of a configuration returns `Maybe`, and another if that put was a
//! claim and the controller proceeds without reading the store.
//!
//! The configuration store's clerk is provided to students. It returns `Maybe` if and only if one attempt gets no reply
//! and a later attempt is rejected with a version mismatch. This module reports no findings itself. Other modules cite
//! its events in their findings about the same configuration number.

use std::time::Duration;

use super::{Purpose, Watcher, remark};
use crate::student::Reply;

impl Watcher {
    /// Records that the reply to the RPC `number` reaches its caller.
    pub(crate) fn reply_arrives(&mut self, number: u64) {
        let Some(rpc) = self.rpcs.get_mut(&number) else { return };
        rpc.is_answered = true;
        let rpc = &self.rpcs[&number];
        let (Purpose::Claim(Some(config)) | Purpose::Publish(Some(config)), Some(Reply::WrongVersion)) =
            (&rpc.purpose, rpc.reply)
        else {
            return;
        };
        let caller = &rpc.route.caller;
        let own = self.rpcs.range(..number).rev().map(|(_, own)| own).filter(|own| own.route.caller == *caller);
        let tries =
            Vec::from_iter(own.take_while(|own| own.purpose == rpc.purpose && own.put == rpc.put && !own.is_answered));
        if tries.is_empty() {
            return;
        }
        let configuration = config.number;
        let is_claim = matches!(rpc.purpose, Purpose::Claim(_));
        let what = if is_claim { "claim to" } else { "put to publish" };
        let why = match tries.iter().any(|earlier| earlier.was_done) {
            true => "it took effect, but the reply was lost and the store rejected the retry",
            false => "an attempt got no reply, and the store rejected the retry",
        };
        let at = remark(|| format!("{caller}'s {what} configuration {configuration} returns `Maybe`: {why}"));
        self.configurations.claims.push((configuration, at));
        if let Some(call) = self.calls.get_mut(caller).filter(|_| is_claim) {
            call.doubt = Some(configuration);
        }
    }

    /// Records that `caller` reads from the configuration store, which resolves an earlier `Maybe`.
    pub(super) fn reads_the_store(&mut self, caller: &str) {
        if let Some(call) = self.calls.get_mut(caller) {
            call.doubt = None;
        }
    }

    /// If this is the controller's first action since its claim returned `Maybe`, records an event and returns its
    /// time.
    pub(super) fn acts_in_doubt(&mut self, caller: &str, act: impl FnOnce() -> String) -> Option<Duration> {
        let configuration = self.calls.get_mut(caller)?.doubt.take()?;
        let at = remark(|| format!("{}, and it has not read the store since the `Maybe`", act()));
        self.configurations.claims.push((configuration, at));
        Some(at)
    }
}
