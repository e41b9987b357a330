//! The browser code that the server serves, which `clients/js` and `web/console` build into `web/generated`.
//!
//! The binary embeds these files. For development, `ENGAGE_BUNDLES` names a folder to serve instead, so that a changed
//! bundle needs no Rust build. That folder is read once, at startup.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;

const VARIABLE: &str = "ENGAGE_BUNDLES";

/// The contents of the generated files.
pub(crate) struct Bundles {
    pub(crate) client: &'static str,
    pub(crate) views: &'static str,
    pub(crate) picker: &'static str,
    pub(crate) survey_page: &'static str,
    pub(crate) survey_script: &'static str,
    pub(crate) survey_styles: &'static str,
    /// The name and content of each of the console's files.
    pub(crate) console: &'static [(&'static str, &'static str)],
}

/// A file or folder under `ENGAGE_BUNDLES` could not be read.
#[derive(Debug, thiserror::Error)]
#[error("cannot read {}: {cause}; hint: set {VARIABLE} to the folder web/generated of a checkout, or unset it", path.display())]
pub(crate) struct ReadError {
    path: PathBuf,
    cause: io::Error,
}

/// Builds [`Bundles`] with a macro that returns a file's content, so that both sources use the same paths.
macro_rules! bundles {
    ($content:ident, $console:expr) => {
        Bundles {
            client: $content!("engage.js"),
            views: $content!("engage-ui.js"),
            picker: $content!("engage-picker.js"),
            survey_page: $content!("survey/index.html"),
            survey_script: $content!("survey/survey.js"),
            survey_styles: $content!("survey/survey.css"),
            console: $console,
        }
    };
}

macro_rules! embed {
    ($path:literal) => {
        include_str!(concat!(env!("CARGO_MANIFEST_DIR"), "/web/generated/", $path))
    };
}

/// `build.rs` lists the console's files.
static EMBEDDED: Bundles = bundles!(embed, &include!(concat!(env!("OUT_DIR"), "/console_files.rs")));
static FROM_FOLDER: OnceLock<Bundles> = OnceLock::new();

/// Returns the bundles to serve.
pub(crate) fn get() -> &'static Bundles {
    FROM_FOLDER.get().unwrap_or(&EMBEDDED)
}

/// Replaces the embedded bundles if `ENGAGE_BUNDLES` is set, and returns its folder.
pub(crate) fn load_override() -> Result<Option<PathBuf>, ReadError> {
    let Some(folder) = std::env::var_os(VARIABLE).filter(|folder| !folder.is_empty()).map(PathBuf::from) else { return Ok(None) };
    let bundles = read_bundles(&folder)?;
    FROM_FOLDER.get_or_init(|| bundles);
    Ok(Some(folder))
}

fn read_bundles(folder: &Path) -> Result<Bundles, ReadError> {
    macro_rules! read {
        ($path:literal) => {
            read_file(folder.join($path))?
        };
    }
    Ok(bundles!(read, read_folder(&folder.join("console"))?.leak()))
}

fn read_folder(folder: &Path) -> Result<Vec<(&'static str, &'static str)>, ReadError> {
    let error = |cause| ReadError { path: folder.to_owned(), cause };
    let mut files = Vec::new();
    for entry in std::fs::read_dir(folder).map_err(error)? {
        let entry = entry.map_err(error)?;
        let name: &str = entry.file_name().to_string_lossy().into_owned().leak();
        // File managers add hidden files.
        if !name.starts_with('.') {
            files.push((name, read_file(entry.path())?));
        }
    }
    Ok(files)
}

/// The content is leaked, because it is served until the process ends.
fn read_file(path: PathBuf) -> Result<&'static str, ReadError> {
    match std::fs::read_to_string(&path) {
        Ok(text) => Ok(text.leak()),
        Err(cause) => Err(ReadError { path, cause }),
    }
}
