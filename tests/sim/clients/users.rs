//! Starts the simulated users. Each has one to three independent devices.

use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use tokio::task::JoinHandle;

use crate::clients::account::Account;
use crate::clients::device::Device;
use crate::context::Context;

/// Spawns a task for each device. The tasks end when the run is finished.
pub fn start(context: &Context, seed: u64, has_accounts: bool) -> Vec<JoinHandle<()>> {
    let mut rng = StdRng::seed_from_u64(seed);
    let mut tasks = Vec::new();
    for user in context.users() {
        let devices = rng.random_range(1..=context.population().devices_max);
        for number in 0..devices {
            let device_seed: u64 = rng.random();
            let mut device = Device::new(context.clone(), user.clone(), format!("device-{number}"), device_seed);
            device.account = has_accounts.then(|| Account::draw(device_seed));
            tasks.push(tokio::task::spawn_local(device.run()));
        }
    }
    tasks
}
