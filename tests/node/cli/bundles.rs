//! The browser code that a node serves: embedded by default, and from a folder with `ENGAGE_BUNDLES`.

use std::fs;
use std::path::Path;
use std::process::Command;

use crate::nodes;
use crate::support::api::Api;
use crate::support::runner::run;

const GENERATED: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/web/generated");

/// Returns the route and file of each bundle in `folder`, except the survey page, which is a template.
fn routes(folder: &Path) -> Vec<(String, String)> {
    let fixed = [
        ("/engage-ui.js", "engage-ui.js"),
        ("/engage-picker.js", "engage-picker.js"),
        ("/s/assets/survey.js", "survey/survey.js"),
        ("/s/assets/survey.css", "survey/survey.css"),
    ];
    let names = fs::read_dir(folder.join("console")).unwrap().map(|file| file.unwrap().file_name().into_string().unwrap());
    let console = names.filter(|name| !name.starts_with('.')).map(|name| (format!("/console/{name}"), format!("console/{name}")));
    fixed.into_iter().map(|(route, file)| (route.to_owned(), file.to_owned())).chain(console).collect()
}

async fn assert_serves(api: &Api, folder: &Path) {
    for (route, file) in routes(folder) {
        assert!(api.get(&route).await.text == fs::read_to_string(folder.join(&file)).unwrap(), "{route} differs from {file}");
    }
}

/// The browser tests set `ENGAGE_BUNDLES`, so they rely on this test.
#[tokio::test]
async fn binary_embeds_every_bundle() {
    assert_serves(&Api::with_key(nodes::common(), None), Path::new(GENERATED)).await;
}

#[tokio::test]
async fn folder_replaces_the_embedded_bundles() {
    let scratch = tempfile::tempdir().unwrap();
    let folder = scratch.path().join("generated");
    assert!(Command::new("cp").arg("-R").arg(GENERATED).arg(&folder).status().unwrap().success());
    for (_, file) in routes(&folder) {
        fs::write(folder.join(&file), format!("changed {file}")).unwrap();
    }
    fs::write(folder.join("survey/index.html"), "changed page in %ASSETS%").unwrap();
    fs::write(folder.join("console/NewPage-1234.js"), "added").unwrap();

    let node = nodes::dedicated(&[("bundles", folder.to_str().unwrap())]);
    let api = Api::with_key(&node, None);
    assert_serves(&api, &folder).await;
    assert_eq!(api.get("/s").await.text, "changed page in s/assets");
    assert!(node.log().contains("ENGAGE_BUNDLES"), "{}", node.log());
}

#[test]
fn folder_without_bundles_stops_the_start() {
    let empty = tempfile::tempdir().unwrap();
    for command in ["serve", "demo"] {
        let output = run(&[command], &[("ENGAGE_BUNDLES", empty.path().to_str().unwrap())]);
        assert_eq!(output.code, 1);
        assert!(output.stderr.contains("engage.js") && output.stderr.contains("hint: set ENGAGE_BUNDLES"), "{}", output.stderr);
    }
}
