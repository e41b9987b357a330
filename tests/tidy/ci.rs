//! Checks the choice of stages in `.ci/run changed`, the detection of installed tools, the reuse of another clone's
//! build, and the Rust version of the hosted workflows.

use std::fs::File;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::{Duration, SystemTime};

use crate::source::root;

fn checks_for(paths: &[&str]) -> String {
    let script = r#"printf '%s\n' "$@" | .ci/changed"#;
    let output = Command::new("bash").args(["-c", script, "bash"]).args(paths).current_dir(root()).output().expect("bash runs");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8_lossy(&output.stdout).split_whitespace().collect::<Vec<_>>().join(" ")
}

#[test]
fn changed_paths_select_their_stages() {
    for (paths, expected) in [
        (&[][..], "tidy"),
        (&["docs/operating/upgrades.md"], "tidy"),
        (&["docs/operating/proxies.md"], "browser:public-routes.test.mjs lint tidy"),
        (&["docs/guides/campaigns.md"], "rust tidy"),
        (&["web/console/src/main.tsx", "ops/alerts.yml"], "browser client lint tidy"),
        (&["docs/changelog.md", "src/lib.rs"], "all"),
        (&["a new/file"], "all"),
    ] {
        assert_eq!(checks_for(paths), expected, "{paths:?}");
    }
}

/// The hosted cache restores the folders under `target/` without their files.
#[test]
fn emptied_conda_folder_is_not_an_installation() {
    let target = tempfile::tempdir().expect("a temporary directory");
    std::fs::create_dir_all(target.path().join("nodejs-22/bin")).expect("the folders are created");
    // Without a PATH, the installation stops at its first step.
    let script = "source .ci/common && PATH=/nonexistent use_conda nodejs=22";
    let mut bash = Command::new("bash");
    let output = bash.args(["-c", script]).env("CARGO_TARGET_DIR", target.path()).current_dir(root()).output().expect("bash runs");
    let errors = String::from_utf8_lossy(&output.stderr);
    assert!(!output.status.success() && errors.contains("micromamba is missing"), "no installation was attempted: {errors}");
}

fn day(number: u64) -> SystemTime {
    SystemTime::UNIX_EPOCH + Duration::from_secs(number * 86_400)
}

/// Creates a clone whose files were modified on that day, and links it. Returns the times of `same` and `edited`.
fn link_clone(folder: &Path, name: &str, modified_day: u64, options: &[&str]) -> [SystemTime; 2] {
    let clone = folder.join(name);
    assert!(Command::new("git").args(["init", "--quiet"]).arg(&clone).status().expect("git runs").success());
    let files: [PathBuf; 2] = [("same", "the same text"), ("edited", name)].map(|(file, text)| {
        let path = clone.join(file);
        std::fs::write(&path, text).expect("the file is written");
        File::open(&path).and_then(|file| file.set_modified(day(modified_day))).expect("the time is set");
        path
    });
    let link = folder.join("checkout");
    let status = Command::new(root().join(".ci/link-clone")).args(options).arg(&link).current_dir(&clone).status();
    assert!(status.expect("the script runs").success());
    assert_eq!(link.canonicalize().expect("the link exists"), clone.canonicalize().expect("the clone exists"));
    files.map(|path| path.metadata().and_then(|metadata| metadata.modified()).expect("the file has a time"))
}

#[test]
fn another_clone_rebuilds_only_the_files_that_differ() {
    let folder = tempfile::tempdir().expect("a temporary directory");
    let [first_time, _] = link_clone(folder.path(), "first", 1, &["--new"]);
    let future_day = 100_000;

    let [same, edited] = link_clone(folder.path(), "new", future_day, &["--new"]);
    assert_eq!(same, first_time);
    assert!(edited > first_time);

    let [same, edited] = link_clone(folder.path(), "older", 1, &[]);
    assert_eq!(same, first_time);
    assert!(edited > first_time, "an old file that differs must count as changed");

    let [same, _] = link_clone(folder.path(), "used", future_day, &[]);
    assert_eq!(same, day(future_day), "a clone with builds of its own is never set back");
}

#[test]
fn workflows_pin_the_same_rust_version() {
    let version_in = |name: &str| {
        let workflow = std::fs::read_to_string(root().join(".github/workflows").join(name)).expect("the workflow exists");
        let version = workflow.lines().find_map(|line| line.trim().strip_prefix("RUSTUP_TOOLCHAIN: "));
        version.unwrap_or_else(|| panic!("{name} does not set RUSTUP_TOOLCHAIN")).to_owned()
    };
    assert_eq!(version_in("ci.yml"), version_in("release.yml"));
}
