//! Keeps counts until the responses from which they were counted change.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex, MutexGuard};

const CACHE_BYTES_MAX: usize = 32 * 1024 * 1024;

/// The latest value for each key, oldest first.
pub(super) struct Cache<K, V>(Mutex<VecDeque<Entry<K, V>>>);

pub(super) struct Entry<K, V> {
    pub key: K,
    /// The digest of the responses that were counted.
    pub digest: u64,
    pub value: Arc<V>,
    /// The approximate size of the key and the value.
    pub bytes: usize,
}

impl<K, V> Default for Cache<K, V> {
    fn default() -> Cache<K, V> {
        Cache(Mutex::default())
    }
}

impl<K: PartialEq, V> Cache<K, V> {
    pub fn get(&self, key: &K, digest: u64) -> Option<Arc<V>> {
        let entries = self.entries();
        entries.iter().find(|entry| entry.digest == digest && entry.key == *key).map(|entry| Arc::clone(&entry.value))
    }

    pub fn insert(&self, new: Entry<K, V>) {
        let mut entries = self.entries();
        entries.retain(|entry| entry.key != new.key);
        // It would evict all other entries, and then itself.
        if new.bytes > CACHE_BYTES_MAX {
            return;
        }
        entries.push_back(new);
        let mut bytes: usize = entries.iter().map(|entry| entry.bytes).sum();
        while bytes > CACHE_BYTES_MAX
            && let Some(oldest) = entries.pop_front()
        {
            bytes -= oldest.bytes;
        }
    }

    fn entries(&self) -> MutexGuard<'_, VecDeque<Entry<K, V>>> {
        self.0.lock().expect("lock poisoned")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cache_evicts_the_oldest_and_skips_oversized_values() {
        let cache: Cache<u8, ()> = Cache::default();
        for (key, bytes) in [(1, CACHE_BYTES_MAX / 2), (2, CACHE_BYTES_MAX / 2), (3, 1), (4, CACHE_BYTES_MAX + 1)] {
            cache.insert(Entry { key, digest: 7, value: Arc::new(()), bytes });
        }
        assert_eq!([1, 2, 3, 4].map(|key| cache.get(&key, 7).is_some()), [false, true, true, false]);
        assert!(cache.get(&2, 8).is_none());
    }
}
