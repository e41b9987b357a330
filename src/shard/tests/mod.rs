//! Tests of the whole module, with real Raft groups and a real log. Unit tests are next to the code that they cover.

mod support;
mod net;
mod cluster;

mod suite;
mod commands;
mod restart;
mod damage;
mod crash;
mod anywhere;
mod power;
mod slow;
mod time;
mod jumps;
mod upgrades;
mod snapshots;
mod homes;
mod replicas;
mod batching;
mod delay;
mod quiet;
mod failover;
mod transfers;
mod leaving;
mod emptied;
mod races;
mod formats;
mod meta;
mod backups;
