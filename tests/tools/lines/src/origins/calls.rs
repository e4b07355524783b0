//! Finds the calls in the source that a thread may be making after a hit. No probe marks a call, so this uses the syntax.

use std::ptr;

use probed::protocol::probe_position;

use super::steps::Steps;
use crate::forms::{Call, encloses};
use crate::probe::{Kind, Probe};
use crate::source::Source;

impl<'r> Steps<'r> {
    /// Returns the statements around the probe of `hit`, the innermost first, with their positions among the probes. Their
    /// own hits may be missing, as that of a loop is if it began many turns ago.
    pub(super) fn open_statements(&self, hit: usize) -> impl Iterator<Item = (usize, &'r Probe)> + use<'r> {
        let own = self.probe(hit);
        let earlier = &self.file_of(hit).probes[..=probe_position(self.hits[hit].probe).1];
        let in_callable = earlier.iter().enumerate().skip(own.callable).rev();
        in_callable.filter(move |(_, it)| matches!(it.kind, Kind::Step { .. }) && encloses(&it.code, &own.code))
    }

    /// Returns the calls in the statement of `hit`, without those in its closures and blocks.
    pub(crate) fn calls_of(&self, hit: usize) -> impl Iterator<Item = &'r Call> {
        self.open_statements(hit).take(1).flat_map(move |(position, _)| own_calls(self.file_of(hit), position))
    }

    /// Returns the calls that may follow `hit` before another statement begins: those of its own statement, and the
    /// unfinished ones of the statements around it.
    pub(super) fn open_calls(&self, hit: usize) -> impl Iterator<Item = &'r Call> {
        let outer = self.open_statements(hit).skip(1).flat_map(move |(it, _)| own_calls(self.file_of(hit), it));
        self.calls_of(hit).chain(outer.filter(move |call| call.code.end > self.probe(hit).code.start))
    }

    /// Returns the calls that may have led to the hit `entry`.
    pub(super) fn calls_behind(&self, entry: usize) -> Vec<&'r Call> {
        let Some((statement, _)) = self.calling_statement(entry) else { return Vec::new() };
        let mut calls = Vec::from_iter(self.open_calls(statement).filter(|it| it.may_enter(self.probe(entry))));
        if calls.iter().any(|call| call.callee.is_none()) {
            calls.retain(|call| call.callee.is_none());
        }
        calls
    }

    /// Returns the call that has led to the hit `entry`, if only one can have.
    pub(crate) fn call_behind(&self, entry: usize) -> Option<&'r Call> {
        let [call] = self.calls_behind(entry)[..] else { return None };
        (!self.is_open_closure(entry)).then_some(call)
    }

    /// Returns true if `entry` enters a closure that is written in its caller's running statement, or in the header of a
    /// loop around that. Untraced code, such as an iterator, then calls it.
    pub(super) fn is_open_closure(&self, entry: usize) -> bool {
        let innermost = |hit: usize, code| {
            let mut statements = self.file_of(hit).probes.iter().filter(|it| matches!(it.kind, Kind::Step { .. }));
            statements.rfind(|it| encloses(&it.code, code) && it.callable == self.probe(hit).callable)
        };
        self.calling_statement(entry).is_some_and(|(hit, _)| {
            let own = innermost(hit, &self.probe(entry).code).filter(|_| ptr::eq(self.forms(hit), self.forms(entry)));
            own.is_some_and(|own| self.open_statements(hit).any(|(_, open)| ptr::eq(open, own)))
        })
    }
}

/// Returns the calls in the statement whose probe has this `position`, without those in its closures and blocks.
fn own_calls(file: &Source, position: usize) -> impl Iterator<Item = &Call> {
    let code = &file.probes[position].code;
    let inner = file.probes[position + 1..].iter().take_while(|it| it.code.start < code.end);
    let inner = inner.filter(|it| matches!(it.kind, Kind::Step { is_arm: false, .. } | Kind::Closure { .. }));
    file.forms.calls_in(code).filter(move |call| !inner.clone().any(|it| encloses(&it.code, &call.code)))
}
