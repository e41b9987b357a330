//! An hourly limit per client address, for a route that needs no key.
//!
//! `governor` cannot tell whether it knows an address. With it, a full table would also lock out the known addresses.

use std::collections::HashMap;
use std::net::{IpAddr, Ipv6Addr};
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

const HOUR: Duration = Duration::from_secs(3_600);
/// While this many addresses have used a part of their allowance, other addresses are rejected.
const ADDRESSES_MAX: usize = 200_000;
/// How often the addresses with a full allowance are removed.
const SWEEP_INTERVAL: Duration = Duration::from_secs(10);

/// A token bucket per address, which holds one hour's requests.
pub(crate) struct AddressRate {
    /// The time in which an address regains one request.
    interval: Duration,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    /// When each address has its full allowance again.
    full_at: HashMap<IpAddr, Instant>,
    swept_at: Option<Instant>,
}

impl AddressRate {
    pub(crate) fn per_hour(count: u32) -> AddressRate {
        AddressRate { interval: HOUR / count.max(1), state: Mutex::default() }
    }

    /// Counts one request, or returns how long the address must wait.
    pub(crate) fn take(&self, address: IpAddr, now: Instant) -> Result<(), Duration> {
        let address = subscriber(address);
        let mut state = self.state.lock().unwrap_or_else(PoisonError::into_inner);
        if state.swept_at.is_none_or(|swept_at| now >= swept_at + SWEEP_INTERVAL) {
            state.full_at.retain(|_, full_at| *full_at > now);
            state.swept_at = Some(now);
        }
        let known = state.full_at.get(&address).copied();
        if known.is_none() && state.full_at.len() >= ADDRESSES_MAX {
            return Err(SWEEP_INTERVAL);
        }
        let used = known.map_or(Duration::ZERO, |full_at| full_at.saturating_duration_since(now)) + self.interval;
        if used > HOUR {
            return Err(used - HOUR);
        }
        state.full_at.insert(address, now + used);
        Ok(())
    }
}

/// Reduces an IPv6 address to its /64, because one subscriber can use every address in it.
fn subscriber(address: IpAddr) -> IpAddr {
    match address.to_canonical() {
        IpAddr::V6(address) => IpAddr::V6(Ipv6Addr::from_bits(address.to_bits() & (u128::MAX << 64))),
        address => address,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::util::clock;

    #[test]
    fn address_regains_its_requests_over_an_hour() {
        let (rate, start) = (AddressRate::per_hour(2), clock::monotonic());
        let take = |address: &str, after: Duration| rate.take(address.parse().unwrap(), start + after);
        assert_eq!(take("2001:db8::1", Duration::ZERO), Ok(()));
        assert_eq!(take("2001:db8::ffff:2", Duration::ZERO), Ok(()));
        assert_eq!(take("2001:db8::3", HOUR / 6), Err(HOUR / 3));
        assert_eq!(take("2001:db8:0:1::1", HOUR / 6), Ok(()));
        assert_eq!(take("2001:db8::1", HOUR / 2), Ok(()));
        assert_eq!(take("2001:db8::1", HOUR / 2), Err(HOUR / 2));
    }

    #[test]
    fn full_table_rejects_new_addresses_until_others_expire() {
        let (rate, start) = (AddressRate::per_hour(60), clock::monotonic());
        let address = |number: usize| IpAddr::V4(u32::try_from(number).unwrap().into());
        assert!((0..ADDRESSES_MAX).all(|number| rate.take(address(number), start).is_ok()));
        assert_eq!(rate.take(address(ADDRESSES_MAX), start), Err(SWEEP_INTERVAL));
        assert_eq!(rate.take(address(0), start), Ok(()));
        assert_eq!(rate.take(address(ADDRESSES_MAX), start + HOUR / 60), Ok(()));
    }
}
