//! The command line and the configuration, end to end.

mod checks;
mod histories;
mod commands;
mod reset;
mod results;
mod campaign_files;
mod promotion;
mod archive;
mod targeting;
mod inputs;
mod finished;
mod nightly_jobs;
mod server_errors;
mod first_start;
mod log_collector;
mod backups;
mod backup_urls;
mod bench;
mod bundles;
mod membership;
mod demo;
