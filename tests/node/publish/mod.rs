//! Publishing over HTTP: responses, validation, warnings, bulk requests, dry runs and notices.

mod accepted;
mod bulk;
mod derived;
mod dry_run;
mod ids;
mod jobs;
mod notices;
mod validation;
mod warnings;
