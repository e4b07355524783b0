//! Keeps the first and the latest writes of one field, for each type that has such a field.

use crate::ledger::Write;
use crate::listener::actor;
use crate::protocol::{FieldPlan, FieldWrite, FieldWrites, Former, Search, Value};

pub(crate) struct FieldLog {
    plan: Option<&'static FieldPlan>,
    pub(crate) types: Vec<FieldWrites>,
}

impl FieldLog {
    pub(crate) fn new(search: &'static Search) -> Self {
        Self { plan: if let Search::Field(plan) = search { Some(plan) } else { None }, types: Vec::new() }
    }

    pub(crate) fn is_active(&self) -> bool {
        self.plan.is_some()
    }

    /// Returns the position of the wanted field among `fields`.
    pub(crate) fn position_in(&self, fields: &[String]) -> Option<usize> {
        let plan = self.plan?;
        fields.iter().position(|field| *field == plan.name)
    }

    pub(crate) fn add_literal(&mut self, write: &Write) {
        self.push(write, &Former::Unknown, false);
    }

    /// Adds a write that replaces the value `former`. It `is_doubtful` if it may be a call that changes nothing.
    pub(crate) fn add(&mut self, write: &Write, former: &Former, is_doubtful: bool) {
        if let Some(writes) = self.push(write, former, is_doubtful) {
            writes.is_modified = true;
        }
    }

    fn push(&mut self, write: &Write, former: &Former, is_doubtful: bool) -> Option<&mut FieldWrites> {
        let turn = write.point.turn;
        let plan = self.plan.filter(|plan| turn.copy == 0 && plan.node.is_none_or(|node| turn.node == Some(node)))?;
        let (owner, _) = write.site.fields.last().filter(|(_, field)| *field == plan.name)?;
        let known = self.types.iter().position(|writes| writes.owner == owner.name);
        let position = known.unwrap_or_else(|| {
            self.types.push(FieldWrites { owner: owner.name.to_owned(), ..FieldWrites::default() });
            self.types.len() - 1
        });
        let writes = &mut self.types[position];
        if *former == Former::Same {
            writes.repetitions += 1;
        } else {
            let value = Value { text: write.site.text.shown(), former: former.clone(), ..Value::default() };
            writes.changes.push(FieldWrite { point: write.point, actor: actor(), value, is_doubtful }, plan.kept);
            writes.has_doubts |= is_doubtful;
        }
        Some(writes)
    }
}
