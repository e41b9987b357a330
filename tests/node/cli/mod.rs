//! CONTRACT §10: the command line and the configuration, end to end.

mod checks;
mod histories;
mod commands;
mod results;
mod targeting;
mod inputs;
mod trouble;
mod first_start;
mod backups;
mod backup_urls;
mod bench;
mod members;
mod demo;
