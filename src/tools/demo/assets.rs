//! The files of the demo page, embedded from `web/demo`, and the bundles that the page uses.

use crate::util::bundles;

#[derive(Clone, Copy)]
pub(super) struct Asset {
    pub(super) path: &'static str,
    pub(super) content_type: &'static str,
    pub(super) body: &'static [u8],
}

const HTML: &str = "text/html; charset=utf-8";
const CSS: &str = "text/css; charset=utf-8";
const SCRIPT: &str = "text/javascript; charset=utf-8";
const SVG: &str = "image/svg+xml";

macro_rules! asset {
    ($path:literal, $content_type:ident, $file:literal) => {
        Asset { path: $path, content_type: $content_type, body: include_bytes!(concat!("../../../web/demo/", $file)) }
    };
}

const ASSETS: &[Asset] = &[
    asset!("/", HTML, "index.html"),
    asset!("/announce.js", SCRIPT, "announce.js"),
    asset!("/api.js", SCRIPT, "api.js"),
    asset!("/bus.js", SCRIPT, "bus.js"),
    asset!("/cluster.js", SCRIPT, "cluster.js"),
    asset!("/demo.css", CSS, "demo.css"),
    asset!("/demo.js", SCRIPT, "demo.js"),
    asset!("/device-frame.js", SCRIPT, "device-frame.js"),
    asset!("/device.css", CSS, "device.css"),
    asset!("/device.html", HTML, "device.html"),
    asset!("/device.js", SCRIPT, "device.js"),
    asset!("/devices.js", SCRIPT, "devices.js"),
    asset!("/dom.js", SCRIPT, "dom.js"),
    asset!("/form.js", SCRIPT, "form.js"),
    asset!("/icon.svg", SVG, "icon.svg"),
    asset!("/kept.js", SCRIPT, "kept.js"),
    asset!("/kinds.js", SCRIPT, "kinds.js"),
    asset!("/network.js", SCRIPT, "network.js"),
    asset!("/publish.js", SCRIPT, "publish.js"),
    asset!("/snack.js", SCRIPT, "snack.js"),
    asset!("/stage.css", CSS, "stage.css"),
    asset!("/theme.js", SCRIPT, "theme.js"),
    asset!("/timelines.js", SCRIPT, "timelines.js"),
    asset!("/tokens.css", CSS, "tokens.css"),
    asset!("/traffic.js", SCRIPT, "traffic.js"),
    asset!("/tries.js", SCRIPT, "tries.js"),
    asset!("/wires.js", SCRIPT, "wires.js"),
];

/// Returns every file that the demo serves.
pub(super) fn all() -> impl Iterator<Item = Asset> {
    let bundles = bundles::get();
    let scripts = [("/engage.js", bundles.client), ("/engage-picker.js", bundles.picker), ("/engage-ui.js", bundles.views)];
    ASSETS.iter().copied().chain(scripts.map(|(path, text)| Asset { path, content_type: SCRIPT, body: text.as_bytes() }))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A file that is missing from `ASSETS` is not served, and a page that imports it stays blank.
    #[test]
    fn assets_include_every_page_file() {
        let folder = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("web/demo");
        let served: Vec<&str> = ASSETS.iter().map(|asset| if asset.path == "/" { "index.html" } else { &asset.path[1..] }).collect();
        for file in std::fs::read_dir(folder).expect("web/demo exists") {
            let name = file.expect("readable entry").file_name().into_string().expect("a plain name");
            assert!(served.contains(&name.as_str()), "{name} is not in the table");
        }
    }

    #[test]
    fn pages_have_no_inline_or_external_code() {
        for asset in ASSETS.iter().filter(|asset| asset.content_type == HTML) {
            let text = std::str::from_utf8(asset.body).expect("valid UTF-8");
            for banned in ["<style", " style=\"", " onclick=", "<script>", "https://", "//cdn"] {
                assert!(!text.contains(banned), "{}: {banned}", asset.path);
            }
        }
    }
}
