//! Makes the operating system's randomness deterministic, by overriding two functions of the C library.
//!
//! `getrandom` supplies the keys of std's `RandomState`. They determine the iteration order of every `HashMap` and the
//! branch that Tokio's `select!` takes. The random number crates call it too. This binary must therefore never generate
//! a secret.
//!
//! `sched_getaffinity` is how std counts the cores. The count determines how many shards dashmap uses, and thus its
//! iteration order.
#![expect(unsafe_code, reason = "overriding a C function needs an unsafe attribute and writes through a raw pointer")]

use std::cell::Cell;
use std::sync::LazyLock;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use rustix::thread::CpuSet;

static SEED: AtomicU64 = AtomicU64::new(0);
static IS_SEEDED: AtomicBool = AtomicBool::new(false);
static HAS_DRAWN: AtomicBool = AtomicBool::new(false);
/// The real cores. The set is empty if the system call fails, and std then falls back to another method.
static CORES: LazyLock<CpuSet> = LazyLock::new(|| rustix::thread::sched_getaffinity(None).unwrap_or_default());

thread_local! {
    /// The number of words that this thread has drawn. Each thread has its own stream, so scheduling has no effect.
    static DRAWN: Cell<u64> = const { Cell::new(0) };
}

/// Sets the seed. Must be called first, because any earlier draw would be the same for all seeds.
pub fn seed(seed: u64) {
    assert!(!HAS_DRAWN.load(Ordering::Relaxed), "random numbers were drawn before the seed was set");
    SEED.store(seed, Ordering::Relaxed);
    IS_SEEDED.store(true, Ordering::Relaxed);
}

/// Returns the word at `position` of a seed's stream, using SplitMix64.
fn word(seed: u64, position: u64) -> u64 {
    let mut z = seed.wrapping_mul(0xD1B5_4A32_D192_ED03).wrapping_add(position.wrapping_mul(0x9E37_79B9_7F4A_7C15));
    z = (z ^ (z >> 30)).wrapping_mul(0xBF58_476D_1CE4_E5B9);
    z = (z ^ (z >> 27)).wrapping_mul(0x94D0_49BB_1331_11EB);
    z ^ (z >> 31)
}

/// Overrides the C library's function. Always fills the whole buffer.
///
/// # Safety
///
/// `buffer` must point to `length` writable bytes.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn getrandom(buffer: *mut u8, length: usize, _flags: u32) -> isize {
    HAS_DRAWN.store(true, Ordering::Relaxed);
    // Safety: the caller guarantees that the buffer is writable. An empty buffer may be null, so it is not used.
    let bytes = if length == 0 { &mut [][..] } else { unsafe { std::slice::from_raw_parts_mut(buffer, length) } };
    let seed = SEED.load(Ordering::Relaxed);
    for chunk in bytes.chunks_mut(8) {
        let position = DRAWN.get().wrapping_add(1);
        DRAWN.set(position);
        chunk.copy_from_slice(&word(seed, position).to_le_bytes()[..chunk.len()]);
    }
    length.cast_signed()
}

/// Overrides the C library's function. A seeded run always sees one core. The parent process sees the real cores.
///
/// # Safety
///
/// `set` must point to `size` writable bytes.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn sched_getaffinity(_thread: i32, size: usize, set: *mut u8) -> i32 {
    if set.is_null() {
        return -1;
    }
    // Safety: the caller guarantees that `set` points to `size` writable bytes.
    let bytes = unsafe { std::slice::from_raw_parts_mut(set, size) };
    bytes.fill(0);
    let may_run_on = |core: usize| {
        if IS_SEEDED.load(Ordering::Relaxed) { core == 0 } else { CORES.is_set(core) }
    };
    for core in (0..size.saturating_mul(8).min(CpuSet::MAX_CPU)).filter(|core| may_run_on(*core)) {
        bytes[core / 8] |= 1 << (core % 8);
    }
    0
}
