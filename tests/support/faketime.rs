//! Runs a node under libfaketime, which changes its wall clock but not its monotonic time.

use std::path::Path;

use super::host::Host;

/// The library's path on Debian and other distributions.
const LIBRARIES: [&str; 3] = [
    "/usr/lib/x86_64-linux-gnu/faketime/libfaketimeMT.so.1",
    "/usr/lib/aarch64-linux-gnu/faketime/libfaketimeMT.so.1",
    "/usr/lib64/faketime/libfaketimeMT.so.1",
];

/// Adds the library to a host. The caller adds the variables that set the time.
pub fn preload(host: Host) -> Host {
    let library = LIBRARIES.into_iter().find(|path| Path::new(path).exists());
    host.preload(library.expect("libfaketime is missing; hint: install the package faketime"))
        .with("FAKETIME_DONT_FAKE_MONOTONIC", "1")
        // Shared memory would outlive a killed process.
        .with("FAKETIME_DISABLE_SHM", "1")
}
