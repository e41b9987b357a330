//! Lost, copied and damaged disks, and backups.

mod data_loss;
mod disk_copies;
mod repair;
mod backups;
