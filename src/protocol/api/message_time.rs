//! The time of an analytics message, corrected for the sender's clock as Segment does:
//! `received - (sentAt - timestamp)`.

use jiff::Timestamp;
use jiff::civil::DateTime;
use jiff::tz::Offset;
use serde_json::Value;
use serde_json::value::RawValue;

use crate::ledger::model::time::LedgerTime;

/// A smaller difference between `sentAt` and the arrival is network latency. Correcting for it would reorder messages.
const SKEW_MIN_MS: i64 = 1_000;
/// Numeric times are Unix milliseconds from this value, and seconds below it.
const MILLISECONDS_MIN: i64 = 100_000_000_000;
/// Longer JSON is not a time, and is not parsed.
const TIME_MAX_BYTES: usize = 64;

/// The time of a message.
#[derive(Clone, Copy)]
pub(super) struct MessageTime {
    /// By the sender's clock.
    pub written: LedgerTime,
    /// By the cluster's clock, and at most the message's arrival.
    pub corrected: LedgerTime,
}

/// Relates the clock of a batch's sender to the cluster's clock.
#[derive(Clone, Copy)]
pub(super) struct SenderClock {
    sent_ms: Option<i64>,
    received_ms: i64,
}

impl SenderClock {
    pub fn new(sent_at: Option<&RawValue>, received_at: LedgerTime) -> SenderClock {
        SenderClock { sent_ms: sent_at.and_then(unix_ms), received_ms: i64::try_from(received_at.0).unwrap_or(i64::MAX) }
    }

    /// Returns a message's time, or `None` without a readable `timestamp`. The message's own
    /// `sent_at` applies only if the batch has none, because a retry renews only the batch's.
    pub fn time_of(self, timestamp: Option<&RawValue>, sent_at: Option<&RawValue>) -> Option<MessageTime> {
        let timestamp_ms = unix_ms(timestamp?)?;
        let skew_ms = self.sent_ms.or_else(|| unix_ms(sent_at?)).map(|sent_ms| self.received_ms.saturating_sub(sent_ms));
        let skew_ms = skew_ms.filter(|skew_ms| skew_ms.saturating_abs() >= SKEW_MIN_MS).unwrap_or(0);
        let time = |ms: i64| LedgerTime(u64::try_from(ms).unwrap_or(0));
        Some(MessageTime { written: time(timestamp_ms), corrected: time(timestamp_ms.saturating_add(skew_ms).min(self.received_ms)) })
    }
}

/// Reads an ISO 8601 time, which is in UTC unless it has an offset, or a Unix time.
fn unix_ms(raw: &RawValue) -> Option<i64> {
    let json = Some(raw.get()).filter(|json| json.len() <= TIME_MAX_BYTES)?;
    let value: Value = serde_json::from_str(json).ok()?;
    let text = value.as_str().unwrap_or(json);
    if let Ok(number) = text.split_once('.').map_or(text, |(whole, _)| whole).parse::<i64>() {
        return Some(if number < MILLISECONDS_MIN { number.saturating_mul(1_000) } else { number });
    }
    // Ruby writes a space before the zone.
    let text = text.trim_end_matches(" UTC").replace(" +", "+").replace(" -", "-");
    let time = text.parse::<Timestamp>().or_else(|_| Offset::UTC.to_timestamp(text.parse::<DateTime>()?));
    time.ok().map(Timestamp::as_millisecond)
}
