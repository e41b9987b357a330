//! The `engage` binary. Sets up the allocator and runs the command line.

use std::process::ExitCode;

/// mimalloc returns memory to the system after a burst of connections and keeps tail latency low.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

fn main() -> ExitCode {
    // The allocator requests huge pages, which make a whole buffer resident as soon as its first bytes are touched.
    // That costs about 50% more memory per idle connection, because of the two 8 KiB HTTP buffers. If this call fails,
    // the process only uses more memory.
    #[cfg(target_os = "linux")]
    let _ = rustix::thread::disable_transparent_huge_pages(true);
    engage::cli::run()
}
