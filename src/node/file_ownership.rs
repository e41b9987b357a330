//! Fixes file ownership in the data directory. Files that root creates with `sudo engage restore` or `sudo engage join`
//! would be unreadable for the service user, so they are transferred to the directory's owner.

use std::fs::{File, Metadata};
use std::io;
use std::os::unix::fs::{MetadataExt as _, fchown};
use std::path::Path;

use rustix::fs::{Dir, Mode, OFlags, openat};
use rustix::io::Errno;
use rustix::path::Arg;
use rustix::process::geteuid;

use super::jwks;
use crate::config::secrets;
use crate::shard::data_dir::set_aside;

const ROOT: u32 = 0;

/// Transfers root-owned node data to the directory's owner. Does nothing unless running as root.
pub(super) fn leave_to_owner(data_dir: &Path) -> io::Result<()> {
    let folder = File::open(data_dir)?;
    let owner = folder.metadata()?;
    if !geteuid().is_root() || owner.uid() == ROOT {
        return Ok(());
    }
    let others = [set_aside::FOLDER, set_aside::RESTORING, "lock", secrets::FILE_NAME, jwks::FILE_NAME];
    set_aside::DATA.into_iter().chain(others).try_for_each(|name| chown_recursively(&folder, name, &owner))
}

/// Transfers an entry recursively. Skips symlinks and hard-linked files, which an attacker could have planted for root.
fn chown_recursively(folder: &File, name: impl Arg, owner: &Metadata) -> io::Result<()> {
    let flags = OFlags::RDONLY | OFlags::NOFOLLOW | OFlags::NONBLOCK | OFlags::CLOEXEC;
    let file = match openat(folder, name, flags, Mode::empty()) {
        Ok(file) => File::from(file),
        Err(Errno::NOENT | Errno::LOOP) => return Ok(()),
        Err(error) => return Err(error.into()),
    };
    let metadata = file.metadata()?;
    if metadata.uid() == ROOT && (metadata.is_dir() || metadata.nlink() == 1) {
        fchown(&file, Some(owner.uid()), Some(owner.gid()))?;
    }
    if metadata.is_dir() {
        for entry in Dir::read_from(&file)? {
            let entry = entry?;
            let name = entry.file_name();
            if name != c"." && name != c".." {
                chown_recursively(&file, name, owner)?;
            }
        }
    }
    Ok(())
}
