//! Checks the choice of stages in `.ci/run changed`, the detection of installed tools, and the Rust version of the
//! hosted workflows.

use std::process::Command;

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

#[test]
fn workflows_pin_the_same_rust_version() {
    let version_in = |name: &str| {
        let workflow = std::fs::read_to_string(root().join(".github/workflows").join(name)).expect("the workflow exists");
        let version = workflow.lines().find_map(|line| line.trim().strip_prefix("RUSTUP_TOOLCHAIN: "));
        version.unwrap_or_else(|| panic!("{name} does not set RUSTUP_TOOLCHAIN")).to_owned()
    };
    assert_eq!(version_in("ci.yml"), version_in("release.yml"));
}
