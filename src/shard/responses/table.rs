//! A sorted map of bytes, in memory or in an LSM tree. Operations on a tree block.

use std::collections::BTreeMap;
use std::io;
use std::ops::Bound;
use std::path::Path;
use std::sync::{Arc, LazyLock, RwLock};

use lsm_tree::compaction::Leveled;
use lsm_tree::config::{BlockSizePolicy, CompressionPolicy};
use lsm_tree::{
    AbstractTree as _, AnyTree, Cache, CompressionType, Config, DescriptorTable, Guard as _, SeqNo, SequenceNumberCounter, Slice,
};

use super::integrity::{self, Damage, to_io};

const BLOCK_BYTES: u32 = 16 * 1024;
const FILE_BYTES: u64 = 4 * 1024 * 1024;
/// The number of flushes that triggers a compaction. Even a tiny flush spans all keys, so a compaction rewrites the whole
/// next level, which holds up to this many files.
const FLUSHES_PER_COMPACTION: u8 = 16;
/// Reads see the latest value, and flushes and compactions keep no older ones.
const LATEST: SeqNo = SeqNo::MAX;

/// The block cache and the open files, shared by all trees so that neither grows with the number of shards.
static CACHE: LazyLock<Arc<Cache>> = LazyLock::new(|| Arc::new(Cache::with_capacity_bytes(16 * 1024 * 1024)));
static FILES: LazyLock<Arc<DescriptorTable>> = LazyLock::new(|| Arc::new(DescriptorTable::new(128)));

/// A key and its value.
pub type Pair = (Slice, Slice);

/// A sorted map. Callers serialize their writes; reads and compactions may run concurrently with them.
pub enum Table {
    Memory(RwLock<BTreeMap<Slice, Slice>>),
    Disk { tree: AnyTree, seqno: SequenceNumberCounter, damage: Arc<Damage> },
}

impl Table {
    /// Opens or creates a tree in `folder`. Without a folder, creates an empty map in memory. Reads record
    /// their findings in `damage`.
    pub fn open(folder: Option<&Path>, damage: Arc<Damage>) -> io::Result<Table> {
        let Some(folder) = folder else { return Ok(Table::Memory(RwLock::default())) };
        integrity::verify_manifest(folder)?;
        let seqno = SequenceNumberCounter::default();
        let config = Config::new(folder, seqno.clone(), SequenceNumberCounter::default())
            .use_cache(Arc::clone(&CACHE))
            .use_descriptor_table(Some(Arc::clone(&FILES)))
            .data_block_size_policy(BlockSizePolicy::all(BLOCK_BYTES))
            .data_block_compression_policy(CompressionPolicy::all(CompressionType::Lz4));
        let tree = config.open().map_err(to_io).map_err(|error| match error.kind() {
            // A table ends with an offset that has no checksum. The kernel rejects a seek to a damaged one.
            io::ErrorKind::InvalidInput => io::Error::new(io::ErrorKind::InvalidData, error),
            _ => error,
        })?;
        seqno.set(tree.get_highest_persisted_seqno().map_or(1, |highest| highest + 1));
        Ok(Table::Disk { tree, seqno, damage })
    }

    pub fn get(&self, key: &[u8]) -> io::Result<Option<Slice>> {
        match self {
            Table::Memory(map) => Ok(map.read().expect("lock poisoned").get(key).cloned()),
            Table::Disk { tree, damage, .. } => tree.get(key, LATEST).map_err(|error| damage.observe(tree, error)),
        }
    }

    /// Stores a value, or removes the key if `value` is `None`.
    pub fn set(&self, key: &[u8], value: Option<&[u8]>) {
        match (self, value) {
            (Table::Memory(map), Some(value)) => drop(map.write().expect("lock poisoned").insert(key.into(), value.into())),
            (Table::Memory(map), None) => drop(map.write().expect("lock poisoned").remove(key)),
            (Table::Disk { tree, seqno, .. }, Some(value)) => drop(tree.insert(key, value, seqno.next())),
            (Table::Disk { tree, seqno, .. }, None) => drop(tree.remove(key, seqno.next())),
        }
    }

    /// Iterates over the pairs whose keys start with `prefix` and sort after `after`.
    pub fn scan<'a>(&'a self, prefix: &'a [u8], after: Option<&[u8]>) -> Box<dyn Iterator<Item = io::Result<Pair>> + 'a> {
        let mut from: Bound<Slice> =
            after.filter(|after| *after >= prefix).map_or(Bound::Included(prefix.into()), |after| Bound::Excluded(after.into()));
        let (_, to) = lsm_tree::util::prefix_to_range(prefix);
        match self {
            // Lock for one pair at a time, so that a long scan does not delay writes.
            Table::Memory(map) => Box::new(std::iter::from_fn(move || {
                let map = map.read().expect("lock poisoned");
                let (key, value) =
                    map.range::<Slice, _>((from.as_ref(), Bound::Unbounded)).next().filter(|(key, _)| key.starts_with(prefix))?;
                from = Bound::Excluded(key.clone());
                Some(Ok((key.clone(), value.clone())))
            })),
            Table::Disk { tree, damage, .. } => {
                Box::new(tree.range((from, to), LATEST, None).map(|pair| pair.into_inner().map_err(|error| damage.observe(tree, error))))
            }
        }
    }

    /// Iterates over the pairs as they are now. Call [`Table::seal`] before the next write, with at least one write
    /// unsealed: the iterator sees later writes until then.
    pub(crate) fn freeze(&self) -> Box<dyn Iterator<Item = io::Result<Pair>> + Send> {
        match self {
            Table::Memory(map) => Box::new(map.read().expect("lock poisoned").clone().into_iter().map(Ok)),
            Table::Disk { tree, damage, .. } => {
                let (pairs, tree, damage) = (tree.iter(LATEST, None), tree.clone(), Arc::clone(damage));
                Box::new(pairs.map(move |pair| pair.into_inner().map_err(|error| damage.observe(&tree, error))))
            }
        }
    }

    /// Returns the size of the writes that are not sealed yet.
    pub(crate) fn unsealed_bytes(&self) -> u64 {
        self.tree().map_or(0, |tree| tree.active_memtable().size())
    }

    /// Marks the writes so far for the next [`Table::flush`], which stores all of them or none.
    pub(crate) fn seal(&self) {
        self.tree().and_then(|tree| tree.rotate_memtable());
    }

    /// Durably stores the sealed writes.
    pub fn flush(&self) -> io::Result<()> {
        self.tree().map_or(Ok(()), |tree| tree.flush(&tree.get_flush_lock(), LATEST).map(drop).map_err(to_io))
    }

    /// Merges some files if enough have accumulated.
    pub(crate) fn compact(&self) -> io::Result<()> {
        let strategy = || Arc::new(Leveled::default().with_l0_threshold(FLUSHES_PER_COMPACTION).with_table_target_size(FILE_BYTES));
        self.merge_files(|tree| tree.compact(strategy(), LATEST))
    }

    /// Rewrites all files, leaving no trace of flushed removals or of overwritten values.
    pub(crate) fn rewrite(&self) -> io::Result<()> {
        self.merge_files(|tree| tree.major_compact(FILE_BYTES, LATEST))
    }

    fn merge_files(&self, merge: impl FnOnce(&AnyTree) -> lsm_tree::Result<()>) -> io::Result<()> {
        let Table::Disk { tree, damage, .. } = self else { return Ok(()) };
        merge(tree).map_err(|error| damage.observe(tree, error))
    }

    pub fn tree(&self) -> Option<&AnyTree> {
        if let Table::Disk { tree, .. } = self { Some(tree) } else { None }
    }
}
