//! Finds the execution of an expression among the hits of a thread.

use std::ptr;
use std::rc::Rc;

use plumbing::listing_request::{Carrier, Source};

use super::reads::Execution;
use super::steps::{Spot, Steps};
use crate::forms::{Call, Code, Form, Forms, Variable, encloses};
use crate::probe::{Kind, Outcome, Probe, Role};
use crate::recorded::Recorded;
use crate::source;

/// The last evaluation of the expression `code` in one call, before the hit `end`.
#[derive(Clone)]
pub(super) struct Site<'r> {
    pub(super) steps: Rc<Steps<'r>>,
    pub(super) call: usize,
    pub(super) end: usize,
    pub(super) code: Code,
}

impl<'r> Site<'r> {
    /// Returns the statement that is running at `event`.
    pub(super) fn before(steps: Rc<Steps<'r>>, event: u64) -> Option<Self> {
        let (statement, end) = steps.statement_before(event)?;
        let site = Self { call: steps.call_of(statement), end, code: steps.probe(statement).code.clone(), steps };
        (!site.steps.has_left(end - 1)).then_some(site)
    }

    /// Returns the result with which the thread has left the student's code just before `event`.
    pub(super) fn returned_before(steps: &Rc<Steps<'r>>, event: u64) -> Option<Self> {
        let last =
            steps.hits.partition_point(|hit| hit.event < event).checked_sub(1).filter(|it| steps.has_left(*it))?;
        let site = Self { steps: Rc::clone(steps), call: steps.call_of(last), end: last, code: 0..0 }.result()?;
        // A handler is usually a closure that only calls a method.
        let is_closure = matches!(site.callable().kind, Kind::Closure { .. });
        let Some(Form::Call(call)) = site.form().filter(|_| is_closure) else { return Some(site) };
        site.traced_result(call).or(Some(site))
    }

    pub(super) fn at(&self, code: &Code) -> Self {
        Self { code: code.clone(), ..self.clone() }
    }

    pub(super) fn file(&self) -> &'r source::Source {
        self.steps.file_of(self.steps.first_of(self.call))
    }

    pub(super) fn forms(&self) -> &'r Forms {
        &self.file().forms
    }

    pub(super) fn form(&self) -> Option<&'r Form> {
        self.forms().get(&self.code)
    }

    /// Returns the probe of the function or closure.
    pub(super) fn callable(&self) -> &'r Probe {
        self.steps.callable(self.steps.first_of(self.call))
    }

    pub(super) fn defines(&self, closure: &Probe) -> bool {
        let own = |index: usize| self.file().probes.get(index).is_some_and(|probe| ptr::eq(probe, self.callable()));
        matches!(closure.kind, Kind::Closure { caller, .. } if own(caller))
            && self.file().probes.element_offset(closure).is_some()
    }

    /// Returns the statement that has made this call.
    pub(super) fn caller(&self) -> Option<Self> {
        let (statement, end) = self.steps.calling_statement(self.steps.first_of(self.call))?;
        let code = self.steps.probe(statement).code.clone();
        Some(Self { steps: Rc::clone(&self.steps), call: self.steps.call_of(statement), end, code })
    }

    /// Returns the call's own hits so far, the latest first.
    fn hits(&self) -> impl Iterator<Item = usize> {
        self.steps.own_hits(self.call, self.end)
    }

    fn is_step_around(&self, hit: usize, code: &Code) -> bool {
        matches!(self.steps.probe(hit), Probe { kind: Kind::Step { is_arm: false, .. }, code: own, .. } if encloses(own, code))
    }

    fn statement(&self) -> Option<usize> {
        self.hits().find(|hit| self.is_step_around(*hit, &self.code))
    }

    /// Returns the hit that begins the statement, or that begins the iteration if the expression is in a loop's header.
    pub(super) fn start_of_statement(&self) -> Option<usize> {
        self.hits().find(|hit| self.is_step_around(*hit, &self.code) || self.steps.is_iteration(*hit))
    }

    pub(super) fn execution(&self) -> Option<Execution> {
        let line = self.file().text[..self.code.start].matches('\n').count() + 1;
        let statement = self.start_of_statement().or_else(|| self.hits().next())?;
        Some(Execution { line, ..Execution::of(&self.steps, Spot::of(statement)) })
    }

    /// Returns the latest value that a probe has read in this call, from bytes that `is_meant` accepts.
    pub(super) fn read_where(&self, is_meant: impl Fn(&Code) -> bool) -> Option<Spot> {
        let inputs = self.hits().filter(|hit| self.steps.role(*hit) == Some(Role::Inputs));
        let mut spots = inputs.flat_map(|hit| self.steps.spots(hit));
        spots.find(|spot| self.steps.named(*spot).is_some_and(|named| named.codes.iter().any(&is_meant)))
    }

    /// Returns the value of the expression, if a traced line has written it, and has not only bound it to a variable.
    pub(super) fn written_read(&self) -> Option<Spot> {
        self.read_where(|code| *code == self.code).filter(|read| self.steps.is_written(*read))
    }

    /// Returns the position of the current item of a `for` loop, if it iterates over a list and not over a map or a set.
    pub(super) fn position_in_loop(&self) -> Option<usize> {
        let list = self.read_where(|code| encloses(&self.code, code) && code.end == self.code.end)?;
        self.steps.text(list).filter(|text| text.starts_with('['))?;
        let statement = self.statement()?;
        let binding = self.steps.hits.get(self.end)?.probe;
        Some(
            self.hits().take_while(|hit| *hit > statement).filter(|hit| self.steps.hits[*hit].probe == binding).count(),
        )
    }

    /// Returns the source of the current item of a `for` loop, if the loop has taken it from a channel.
    pub(super) fn received_item(&self, recorded: &Recorded<'r>) -> Option<Source> {
        let mut iterable = self.form()?;
        loop {
            iterable = match iterable {
                Form::Variable(_) | Form::Part(..) => break,
                Form::Same(inner) => self.forms().get(inner)?,
                Form::Call(call) if call.name.ends_with("iter") => self.forms().get(call.arguments.first()?)?,
                _ => return None,
            };
        }
        // The iteration's own probe is between the receipt and the binding. The statement before may have received too.
        let previous = self.end.checked_sub(2)?;
        let is_over = |call: &Call| self.steps.hits[previous].is_return && call.may_enter(self.steps.probe(previous));
        let mut calls = self.hits().nth(1).into_iter().flat_map(|hit| self.steps.open_calls(hit));
        let may_receive =
            calls.any(|call| (call.name.contains("recv") || call.name.starts_with("call")) && !is_over(call));
        self.arrival(recorded, previous, |it| it == Carrier::Channel).filter(|_| !may_receive)
    }

    /// Returns the `source` that `variable` was last bound to.
    pub(super) fn binding(&self, variable: &Variable, source: &Code) -> Option<Self> {
        let binds = |hit: usize| {
            let is_it = |spot: Spot| {
                self.steps.named(spot).is_some_and(|it| it.label == variable.name)
                    && encloses(&self.steps.code(spot), source)
            };
            self.steps.role(hit) == Some(Role::Locals) && self.steps.spots(hit).any(is_it)
        };
        // Some variables have no probe, and those of a guard or a let chain can be used before theirs.
        let repeats =
            |hit: usize| self.steps.is_iteration(hit) && self.steps.calls_of(hit).any(|it| encloses(source, &it.code));
        let hit = self.hits().find(|hit| binds(*hit) || self.is_step_around(*hit, source) || repeats(*hit))?;
        let end = if binds(hit) { hit } else { self.steps.end_of_statement(hit).min(self.end) };
        Some(Self { end, ..self.at(source) })
    }

    /// Returns the one of `results` that was evaluated last.
    pub(super) fn chosen(&self, results: &[Code]) -> Option<Self> {
        for hit in self.hits() {
            let Probe { kind, code, .. } = self.steps.probe(hit);
            // The statement may begin with `return` or `break`, and end with a semicolon.
            let is_its_step =
                |result: &&Code| encloses(result, code) || encloses(code, result) && code.end <= result.end + 1;
            match kind {
                Kind::Outcome(Outcome::EarlyReturn) => return None,
                Kind::Step { .. } if let Some(result) = results.iter().find(is_its_step) => {
                    return Some(self.at(result));
                }
                Kind::Step { .. } if encloses(code, &self.code) => return None,
                _ => {}
            }
        }
        None
    }

    fn result(&self) -> Option<Self> {
        let whole = self.at(&self.callable().code);
        let Form::Callable(results) = whole.form()? else { return None };
        whole.chosen(results)
    }

    /// Returns the expression that the call which begins with the hit `entry` has returned.
    pub(super) fn result_of(&self, entry: usize) -> Option<Self> {
        Self { call: self.steps.call_of(entry), end: self.steps.return_of(entry)?, ..self.clone() }.result()
    }

    /// Returns the hits that enter the calls which the expression's statement has made itself.
    fn entries(&self) -> impl Iterator<Item = usize> {
        let start = self.start_of_statement().unwrap_or(self.end);
        (start..self.end).filter(|hit| self.steps.enters(*hit) && self.steps.caller_of(*hit) == Some(self.call))
    }

    /// Returns the hits that enter traced code which `call` may have called.
    pub(super) fn callees(&self, call: &Call) -> Vec<usize> {
        self.entries().filter(|entry| self.steps.calls_behind(*entry).iter().any(|it| it.code == call.code)).collect()
    }

    /// Returns the expression that `call` has returned, if it is known to have entered traced code once.
    pub(super) fn traced_result(&self, call: &Call) -> Option<Self> {
        let [entry] = self.callees(call)[..] else { return None };
        self.steps.call_behind(entry).and_then(|_| self.result_of(entry))
    }

    /// Returns true if the expression is known to be a mutable reference.
    pub(super) fn is_loan(&self) -> bool {
        let lends = |call| self.traced_result(call).is_some_and(|result| result.is_loan());
        self.forms().is_loan(&self.code) || matches!(self.form(), Some(Form::Call(call)) if lends(call))
    }

    /// Returns true if the expression copies a value, instead of passing on a reference to it.
    pub(super) fn is_copy(&self) -> bool {
        match self.form() {
            Some(Form::Call(call)) => matches!(&*call.name, "clone" | "cloned" | "copied" | "to_vec"),
            Some(Form::Part(..)) => true,
            _ => self.file().text[self.code.clone()].starts_with('*'),
        }
    }

    pub(super) fn calls_of_closure(&self, closure: &Code) -> Vec<usize> {
        let is_own =
            |entry: &usize| self.defines(self.steps.probe(*entry)) && self.steps.probe(*entry).code == *closure;
        self.entries().filter(is_own).collect()
    }

    /// Returns the source of the only value that the thread has received since the hit `start`, in a way that `is_meant`.
    pub(super) fn arrival(
        &self,
        recorded: &Recorded<'r>,
        start: usize,
        is_meant: fn(Carrier) -> bool,
    ) -> Option<Source> {
        let turn = self.steps.turn();
        if turn.copy != 0 {
            return recorded.save_behind_copy().filter(|save| is_meant(save.carrier));
        }
        let until = self.steps.hits.get(self.end).map_or(u64::MAX, |hit| hit.event);
        let sources = recorded.sources_in(self.steps.turn_of(start)..=turn, self.steps.hits[start].event + 1..=until);
        let mut sources = sources.filter(|source| is_meant(source.carrier));
        // One load may read several files of the same save.
        sources.next().filter(|first| sources.all(|other| other.moment == first.moment)).cloned()
    }

    /// Returns the source of what `call` has received. It may have failed, so nothing else in its statement may receive:
    /// no traced callee, and no other call with one of these `names`. The operations of a `select!` exclude one another.
    pub(super) fn receipt(
        &self,
        recorded: &Recorded<'r>,
        (call, names): (&Call, &[&str]),
        is_meant: fn(Carrier) -> bool,
    ) -> Option<Source> {
        let is_rival = |other: &Call| {
            other.code != call.code && names.contains(&&*other.name) && (call.is_method() || other.is_method())
        };
        let receives = |entry: usize| {
            let end = self.steps.return_of(entry).unwrap_or(self.end);
            Self { end, ..self.clone() }.arrival(recorded, entry, is_meant).is_some()
        };
        let start = self.start_of_statement()?;
        let mut calls = self.hits().take_while(|hit| *hit >= start).flat_map(|hit| self.steps.calls_of(hit));
        let is_alone = !calls.any(is_rival) && !self.entries().any(receives);
        self.arrival(recorded, start, is_meant).filter(|_| is_alone)
    }

    /// Returns the only call in this statement that has one of these `names`.
    fn call_named(&self, names: impl Fn(&str) -> bool) -> Option<&'r Call> {
        let mut calls = self.steps.open_calls(self.start_of_statement()?).filter(|call| names(&call.name));
        calls.next().filter(|_| calls.next().is_none())
    }

    /// Returns the argument with which this statement sends a value. Each function is given with that argument's position.
    pub(super) fn argument_of(&self, functions: &[(&str, usize)]) -> Option<Self> {
        let position = |name: &str| functions.iter().find(|(own, _)| *own == name).map(|(_, position)| *position);
        let call = self.call_named(|name| position(name).is_some())?;
        Some(self.at(call.arguments.get(position(&call.name)?)?))
    }

    pub(super) fn last_argument_of(&self, functions: &[&str]) -> Option<Self> {
        Some(self.at(self.call_named(|name| functions.contains(&name))?.arguments.last()?))
    }
}
