//! A copy-on-write map of strings, which the store can share with a snapshot (§5.1.1 of Ongaro's thesis).
//!
//! While a clone shares the main map, writes go to a buffer. Once the clone is dropped, each new write merges a few of
//! the buffered writes into the main map, which spreads the cost of merging over many commands.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde::ser::SerializeMap;
use serde::{Deserialize, Serialize, Serializer};

/// The number of buffered writes that each new write merges into the main map, once no snapshot shares that map.
const MERGED_PER_WRITE: usize = 4;

#[derive(Clone, Eq, Debug, Default, Deserialize)]
#[serde(from = "BTreeMap<String, String>")]
pub(crate) struct CowMap {
    /// The main map. It does not change while a clone shares it.
    shared: Arc<BTreeMap<String, String>>,
    /// The values that were written while the main map was shared. They override the same keys in `shared`.
    buffered: BTreeMap<String, String>,
}

impl CowMap {
    pub(crate) fn get(&self, key: &str) -> Option<&String> {
        self.buffered.get(key).or_else(|| self.shared.get(key))
    }

    /// Returns a mutable reference to a key's value, inserting an empty value if the key is new.
    pub(crate) fn get_or_default(&mut self, key: String) -> &mut String {
        if Arc::strong_count(&self.shared) > 1 {
            return self
                .buffered
                .entry(key)
                .or_insert_with_key(|key| self.shared.get(key).cloned().unwrap_or_default());
        }
        let own = Arc::make_mut(&mut self.shared);
        own.extend(self.buffered.remove_entry(&key));
        own.extend(std::iter::from_fn(|| self.buffered.pop_first()).take(MERGED_PER_WRITE));
        own.entry(key).or_default()
    }

    /// Returns a cheap copy-on-write clone of the map, for a snapshot. If no earlier clone is alive, it first merges
    /// the buffered writes into the shared data, so that nothing is copied.
    pub(crate) fn share(&mut self) -> Self {
        if let Some(own) = Arc::get_mut(&mut self.shared) {
            own.extend(std::mem::take(&mut self.buffered));
        }
        self.clone()
    }

    fn len(&self) -> usize {
        self.shared.len() + self.buffered.keys().filter(|key| !self.shared.contains_key(*key)).count()
    }

    fn iter(&self) -> impl Iterator<Item = (&String, &String)> {
        self.shared.iter().filter(|(key, _)| !self.buffered.contains_key(*key)).chain(&self.buffered)
    }
}

impl From<BTreeMap<String, String>> for CowMap {
    fn from(values: BTreeMap<String, String>) -> Self {
        Self { shared: Arc::new(values), buffered: BTreeMap::new() }
    }
}

impl PartialEq for CowMap {
    fn eq(&self, other: &Self) -> bool {
        self.len() == other.len() && self.iter().all(|(key, value)| other.get(key) == Some(value))
    }
}

impl Serialize for CowMap {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut map = serializer.serialize_map(Some(self.len()))?;
        self.iter().try_for_each(|(key, value)| map.serialize_entry(key, value))?;
        map.end()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn writes_do_not_affect_a_shared_clone_3b() {
        let mut draws = labsim::rand::Stream::new(1, "steps", 0, 0);
        let (mut values, mut plain, mut shared) = (CowMap::default(), BTreeMap::<String, String>::new(), None);
        for step in 0..1000 {
            let key = draws.below(40).to_string();
            match draws.below(20) {
                0 => shared = Some((values.share(), plain.clone())),
                1 => shared = None,
                _ => {
                    values.get_or_default(key.clone()).push_str(&step.to_string());
                    plain.entry(key.clone()).or_default().push_str(&step.to_string());
                }
            }
            for (values, plain) in shared.iter().map(|(values, plain)| (values, plain)).chain([(&values, &plain)]) {
                assert_eq!(values.get(&key), plain.get(&key));
                assert_eq!(labrpc::decode(&labrpc::encode(values)).as_ref(), Ok(plain));
            }
        }
    }
}
