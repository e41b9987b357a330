//! Makes a child node exit with its parent process. The parent passes a pipe as stdin, and the node exits when the pipe
//! closes. The kernel closes the pipe even if the parent is killed.

use std::io::{self, Read as _};

use clap::Args;

/// A hidden option that `engage demo` passes to the nodes that it starts.
#[derive(Debug, Args)]
pub(in crate::cli) struct ParentWatch {
    #[arg(long, hide = true)]
    until_stdin_closes: bool,
}

impl ParentWatch {
    /// If the option is set, starts a thread that exits the process when stdin closes.
    pub(in crate::cli) fn start(&self) -> io::Result<()> {
        if !self.until_stdin_closes {
            return Ok(());
        }
        std::thread::Builder::new().name("leash".to_owned()).spawn(exit_on_eof).map(drop)
    }
}

fn exit_on_eof() {
    let mut stdin = io::stdin().lock();
    let mut ignored = [0_u8; 64];
    // Discard the input until EOF or a read error.
    while stdin.read(&mut ignored).is_ok_and(|count| count > 0) {}
    // The parent is gone, so skip the graceful shutdown. Confirmed state is already on disk.
    std::process::exit(0);
}
