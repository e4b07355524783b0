//! Keys with their values, which a snapshot can share without a copy (§5.1.1 of Ongaro's thesis).
//!
//! While a clone shares the map, changes go to a second one. Afterwards each change moves a few of them over.
//!
//! Boundary: a map. It is encoded as a plain one.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde::ser::SerializeMap;
use serde::{Deserialize, Serialize, Serializer};

/// How many changes each later one moves over.
const MOVED_AT_ONCE: usize = 4;

#[derive(Clone, Eq, Debug, Default, Deserialize)]
#[serde(from = "BTreeMap<String, String>")]
pub(crate) struct Values {
    shared: Arc<BTreeMap<String, String>>,
    /// These hide those of the same key in `shared`.
    recent: BTreeMap<String, String>,
}

impl Values {
    pub(crate) fn get(&self, key: &str) -> Option<&String> {
        self.recent.get(key).or_else(|| self.shared.get(key))
    }

    /// A key's value, to be changed; an empty one if it is new.
    pub(crate) fn get_mut(&mut self, key: String) -> &mut String {
        if Arc::strong_count(&self.shared) > 1 {
            return self.recent.entry(key).or_insert_with_key(|key| self.shared.get(key).cloned().unwrap_or_default());
        }
        let own = Arc::make_mut(&mut self.shared);
        own.extend(self.recent.remove_entry(&key));
        own.extend(std::iter::from_fn(|| self.recent.pop_first()).take(MOVED_AT_ONCE));
        own.entry(key).or_default()
    }

    /// A clone. It is quick, since the changes that are left are moved over first.
    pub(crate) fn share(&mut self) -> Self {
        if let Some(own) = Arc::get_mut(&mut self.shared) {
            own.extend(std::mem::take(&mut self.recent));
        }
        self.clone()
    }

    fn len(&self) -> usize {
        self.shared.len() + self.recent.keys().filter(|key| !self.shared.contains_key(*key)).count()
    }

    fn iter(&self) -> impl Iterator<Item = (&String, &String)> {
        self.shared.iter().filter(|(key, _)| !self.recent.contains_key(*key)).chain(&self.recent)
    }
}

impl From<BTreeMap<String, String>> for Values {
    fn from(values: BTreeMap<String, String>) -> Self {
        Self { shared: Arc::new(values), recent: BTreeMap::new() }
    }
}

impl PartialEq for Values {
    fn eq(&self, other: &Self) -> bool {
        self.len() == other.len() && self.iter().all(|(key, value)| other.get(key) == Some(value))
    }
}

impl Serialize for Values {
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
    fn a_shared_map_stays_as_it_was_3b() {
        let mut draws = labsim::rand::Stream::new(1, "steps", 0, 0);
        let (mut values, mut plain, mut shared) = (Values::default(), BTreeMap::<String, String>::new(), None);
        for step in 0..1000 {
            let key = draws.below(40).to_string();
            match draws.below(20) {
                0 => shared = Some((values.share(), plain.clone())),
                1 => shared = None,
                _ => {
                    values.get_mut(key.clone()).push_str(&step.to_string());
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
