//! Maps servers, or pairs of servers, to values, with an array for fast lookup.
//!
//! Watchers look up a server several times for each event. An array does that faster than a `BTreeMap`, and takes much
//! less time to compile.

use raft_interface::ServerId;

/// A key of a `ServerMap`, which converts to a small, unique array index.
pub(super) trait Key: Copy {
    fn index(self) -> usize;
}

impl Key for ServerId {
    #[inline]
    fn index(self) -> usize {
        self.0 as usize
    }
}

impl Key for (ServerId, ServerId) {
    /// Returns the array index of this pair of servers. The pairs among the first `n` servers get the indexes below
    /// `n * n`, so the array stays small.
    #[inline]
    fn index(self) -> usize {
        let (from, to) = (self.0.index(), self.1.index());
        if from < to { to * to + from } else { from * from + from + to }
    }
}

/// A map from servers, or pairs of servers, to values, stored as an array for fast lookup. It iterates over servers in
/// their order, and over pairs in a fixed order.
#[derive(Clone, Debug)]
pub(super) struct ServerMap<V, K = ServerId>(Vec<Option<(K, V)>>);

/// A map from pairs of servers, such as a leader and its peer, to values.
pub(super) type PairMap<V> = ServerMap<V, (ServerId, ServerId)>;

impl<V, K> Default for ServerMap<V, K> {
    fn default() -> Self {
        Self(Vec::new())
    }
}

impl<V, K: Key> ServerMap<V, K> {
    #[inline]
    pub(super) fn get(&self, key: K) -> Option<&V> {
        self.0.get(key.index())?.as_ref().map(|(_, value)| value)
    }

    #[inline]
    pub(super) fn get_mut(&mut self, key: K) -> Option<&mut V> {
        self.0.get_mut(key.index())?.as_mut().map(|(_, value)| value)
    }

    #[inline]
    pub(super) fn or_default(&mut self, key: K) -> &mut V
    where
        V: Default,
    {
        self.or_insert_with(key, V::default)
    }

    #[inline]
    pub(super) fn or_insert_with(&mut self, key: K, make: impl FnOnce() -> V) -> &mut V {
        &mut self.slot(key).get_or_insert_with(|| (key, make())).1
    }

    #[inline]
    pub(super) fn insert(&mut self, key: K, value: V) -> Option<V> {
        self.slot(key).replace((key, value)).map(|(_, former)| former)
    }

    #[inline]
    pub(super) fn remove(&mut self, key: K) -> Option<V> {
        self.0.get_mut(key.index())?.take().map(|(_, value)| value)
    }

    pub(super) fn remove_if(&mut self, is_removed: impl Fn(K) -> bool) {
        self.0.iter_mut().for_each(|slot| _ = slot.take_if(|(key, _)| is_removed(*key)));
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = (K, &V)> {
        self.0.iter().flatten().map(|(key, value)| (*key, value))
    }

    pub(super) fn iter_mut(&mut self) -> impl Iterator<Item = (K, &mut V)> {
        self.0.iter_mut().flatten().map(|(key, value)| (*key, value))
    }

    #[inline]
    fn slot(&mut self, key: K) -> &mut Option<(K, V)> {
        if key.index() >= self.0.len() {
            self.grow_to(key.index());
        }
        &mut self.0[key.index()]
    }

    #[cold]
    fn grow_to(&mut self, index: usize) {
        self.0.resize_with(index + 1, || None);
    }
}

impl<V, K: Key> FromIterator<(K, V)> for ServerMap<V, K> {
    fn from_iter<I: IntoIterator<Item = (K, V)>>(pairs: I) -> Self {
        let mut map = Self::default();
        pairs.into_iter().for_each(|(key, value)| _ = map.insert(key, value));
        map
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_pair_of_servers_has_a_value_of_its_own() {
        let pairs = || (0..9).flat_map(|from| (0..9).map(move |to| (ServerId(from), ServerId(to))));
        let mut map: PairMap<usize> = pairs().zip(0..).collect();
        assert!(pairs().zip(0..).all(|(pair, number)| map.get(pair) == Some(&number)));
        map.remove_if(|(from, _)| from != ServerId(2));
        assert!(map.iter().map(|(_, number)| *number).eq(18..27));
        assert_eq!(map.get((ServerId(40), ServerId(0))), None);
    }
}
