//! Remembers the search states that the linearizability search has visited, so that none is explored twice. A search
//! state, or configuration, is the set of operations that are already ordered ("placed"), and the object's value after
//! them.
//!
//! An entry has three parts: the set of required operations that have been placed, the object's state, and the set of
//! optional operations that have been placed. If the search reaches a configuration that matches an entry in the first
//! two parts and has used at least the same optional operations, it cannot find anything new from there. The third part
//! is therefore compared with a subset test, and is excluded from the hash. The first two parts are compared in full,
//! so a hash collision cannot affect the result.

/// The index that marks an empty bucket of the hash table, or the end of a bucket's chain.
const NONE: u32 = u32::MAX;

/// The number of `u64` words at the start of each entry of the hash table. They hold its hash, the link to the next
/// entry in its bucket, and the lengths of its two parts.
const HEADER: usize = 3;

const BUCKETS_MIN: usize = 64;

/// A hash set of the states that the linearizability search has visited, with a memory limit. Each state is a set of
/// already ordered operations, with the values that result from them.
pub(super) struct Memo {
    /// The entries of the hash table, stored back to back in one array. They vary in length.
    words: Vec<u64>,
    /// For each bucket of the hash table, the index in `words` of the first (newest) entry of its chain.
    buckets: Vec<u32>,
    entries: usize,
    bytes_max: usize,
}

/// The result of asking the `Memo` whether the linearizability search has been in a state before.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Lookup {
    /// The search has not been in this state before, and the memo has now recorded it.
    New,
    /// The search has already explored this state, or one that allows everything that this one allows. So it can
    /// backtrack.
    Known,
    /// The search state was not found, and cannot be recorded because the memo has reached its memory limit.
    Full,
}

impl Memo {
    pub(super) fn new(bytes_max: usize) -> Self {
        Self { words: Vec::new(), buckets: vec![NONE; BUCKETS_MIN], entries: 0, bytes_max }
    }

    /// Looks up a state of the linearizability search, and records it if it is new. `must` encodes which completed
    /// operations are already ordered, and the resulting values. `may` is the bit set of the ordered operations that
    /// never returned; its trailing zero words do not count. An entry matches if its `must` is equal and its `may` is a
    /// subset of this one.
    pub(super) fn visit(&mut self, hash: u64, must: &[u64], may: &[u64]) -> Lookup {
        let mut at = self.buckets[self.bucket(hash)];
        while at != NONE {
            let entry = &self.words[at as usize..];
            let (must_length, may_length) = lengths(entry[2]);
            if entry[0] == hash
                && must_length == must.len()
                && entry[HEADER..HEADER + must_length] == *must
                && is_subset(&entry[HEADER + must_length..HEADER + must_length + may_length], may)
            {
                return Lookup::Known;
            }
            at = next(entry);
        }
        let may = &may[..may.iter().rposition(|word| *word != 0).map_or(0, |last| last + 1)];
        if !self.make_room(HEADER + must.len() + may.len()) {
            return Lookup::Full;
        }
        let bucket = self.bucket(hash);
        let at = u32::try_from(self.words.len()).expect("there was room");
        let lengths = (must.len() as u64) << 32 | may.len() as u64;
        self.words.extend([hash, u64::from(self.buckets[bucket]), lengths]);
        self.words.extend_from_slice(must);
        self.words.extend_from_slice(may);
        self.buckets[bucket] = at;
        self.entries += 1;
        Lookup::New
    }

    pub(super) fn entries(&self) -> usize {
        self.entries
    }

    pub(super) fn bytes(&self) -> usize {
        self.words.capacity() * size_of::<u64>() + self.buckets.capacity() * size_of::<u32>()
    }

    /// Grows the hash table so that an entry of `more` `u64` words fits. Returns false if that would exceed the memory
    /// limit.
    fn make_room(&mut self, more: usize) -> bool {
        let needed = self.words.len() + more;
        if needed > NONE as usize {
            return false;
        }
        if needed > self.words.capacity() {
            let buckets = self.buckets.capacity() * size_of::<u32>();
            let allowed = self.bytes_max.saturating_sub(buckets) / size_of::<u64>();
            let capacity = (2 * needed).max(1024).min(allowed);
            if capacity < needed {
                return false;
            }
            self.words.reserve_exact(capacity - self.words.len());
        }
        // Long chains are slower but still correct, so add buckets only if the memory limit allows it.
        let doubled = self.bytes() + self.buckets.len() * size_of::<u32>();
        if self.entries >= self.buckets.len() && doubled <= self.bytes_max {
            self.double_buckets();
        }
        true
    }

    fn double_buckets(&mut self) {
        let count = 2 * self.buckets.len();
        self.buckets = vec![NONE; count];
        let mut at = 0;
        while at < self.words.len() {
            let bucket = self.bucket(self.words[at]);
            let (must_length, may_length) = lengths(self.words[at + 2]);
            self.words[at + 1] = u64::from(self.buckets[bucket]);
            self.buckets[bucket] = u32::try_from(at).expect("there was room");
            at += HEADER + must_length + may_length;
        }
    }

    fn bucket(&self, hash: u64) -> usize {
        // The number of buckets is a power of two.
        hash as usize & (self.buckets.len() - 1)
    }
}

fn next(entry: &[u64]) -> u32 {
    u32::try_from(entry[1]).expect("it was written from 32 bits")
}

fn lengths(word: u64) -> (usize, usize) {
    ((word >> 32) as usize, (word & u64::from(u32::MAX)) as usize)
}

fn is_subset(one: &[u64], other: &[u64]) -> bool {
    one.len() <= other.len() && one.iter().zip(other).all(|(one, other)| one & !other == 0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_configuration_covers_those_with_more_optional_operations() {
        let mut memo = Memo::new(1 << 20);
        assert_eq!(memo.visit(7, &[1, 2], &[0b0110, 0]), Lookup::New);
        assert_eq!(memo.visit(7, &[1, 2], &[0b0110, 0]), Lookup::Known);
        assert_eq!(memo.visit(7, &[1, 2], &[0b1110, 1]), Lookup::Known);
        assert_eq!(memo.visit(7, &[1, 2], &[0b0100, 1]), Lookup::New);
        assert_eq!(memo.visit(7, &[1, 3], &[0b0110, 0]), Lookup::New);
        assert_eq!(memo.visit(7, &[1], &[0b0110, 0]), Lookup::New);
        assert_eq!(memo.visit(8, &[1, 2], &[0b0110, 0]), Lookup::New);
        assert_eq!(memo.entries(), 5);
    }

    #[test]
    fn a_memo_keeps_its_limit_and_all_entries() {
        let mut memo = Memo::new(100_000);
        let count =
            (0..).find(|&number| memo.visit(number % 50, &[number], &[]) == Lookup::Full).expect("it gets full");
        assert!(memo.bytes() <= 100_000 && memo.bytes() > 90_000, "{} bytes", memo.bytes());
        assert!(count > 2_500, "{count}");
        for number in 0..count {
            assert_eq!(memo.visit(number % 50, &[number], &[]), Lookup::Known, "{number}");
        }
    }
}
