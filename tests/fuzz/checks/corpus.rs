//! Runs the committed fuzz corpus under `cargo test`. Each file goes through the check of its target, and generated
//! samples are compared with their files. To keep a fuzzer finding, add it as a file with a descriptive name.

use std::fs;
use std::path::PathBuf;

fn folder(target: &str) -> PathBuf {
    PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("tests/fuzz/corpus").join(target)
}

/// Compares `samples` with their files, then runs `check` on every file in the target's corpus. `UPDATE=1` rewrites the
/// sample files first.
pub fn walk(target: &str, samples: Vec<(&str, Vec<u8>)>, check: fn(&[u8])) {
    let folder = folder(target);
    let is_update = std::env::var_os("UPDATE").is_some();
    for (name, bytes) in samples {
        let path = folder.join(name);
        if is_update {
            fs::create_dir_all(&folder).expect("the corpus can be written");
            fs::write(&path, &bytes).expect("the corpus can be written");
        }
        let stored = fs::read(&path).unwrap_or_else(|error| panic!("{}: {error}; hint: UPDATE=1", path.display()));
        let hint = "the encoding has changed; hint: check whether a format version must be raised, then run with UPDATE=1";
        assert!(stored == bytes, "{}: {hint}", path.display());
    }
    let mut names: Vec<_> = fs::read_dir(&folder).expect("the corpus exists").map(|file| file.expect("a directory entry").path()).collect();
    names.sort();
    assert!(names.len() >= 3, "{target}: the corpus has only {} files", names.len());
    for path in names {
        let bytes = fs::read(&path).expect("the corpus can be read");
        println!("{}", path.display());
        check(&bytes);
    }
}
