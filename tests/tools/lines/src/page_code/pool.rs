//! Stores repeated items only once. A thread that polls executes the same rows again and again.

use std::collections::HashMap;

use serde_json::Value;

/// Items that are referred to by their positions.
#[derive(Default)]
pub(super) struct Pool {
    pub(super) items: Vec<Value>,
    numbers: HashMap<Value, usize>,
}

impl Pool {
    /// Returns the position of `item`, and adds it if it is new.
    pub(super) fn number_of(&mut self, item: impl Into<Value>) -> usize {
        *self.numbers.entry(item.into()).or_insert_with_key(|item| {
            self.items.push(item.clone());
            self.items.len() - 1
        })
    }
}
