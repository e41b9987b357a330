//! Tests of the whole module, with real Raft groups and a real log. Unit tests are next to the code that they cover.

mod support;
mod net;
mod cluster;

mod openraft_suite;
mod commands;
mod restart;
mod damage;
mod crash;
mod random_damage;
mod power_loss;
mod torn_writes;
mod slow_disk;
mod slow_elections;
mod timers;
mod clock_jumps;
mod upgrades;
mod snapshots;
mod identity;
mod replicas;
mod catching_up;
mod batching;
mod commit_delay;
mod commit_clock;
mod quiet_commands;
mod failover;
mod stalls;
mod transfers;
mod leaving;
mod wiped_votes;
mod lost_entries;
mod races;
mod formats;
mod meta;
mod backups;
mod outcome_memory;
