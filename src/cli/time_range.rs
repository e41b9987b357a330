//! The `--from` and `--to` options.

use clap::Args;

use super::arguments::UsageError;
use super::input::{self, DateAs};
use crate::client::TimeRange;

#[derive(Debug, Args)]
pub(super) struct RangeOptions {
    /// Start of the range, such as 2027-01-15, "2027-01-15 09:00 Europe/Berlin" or "7 days ago"
    #[arg(long, value_name = "TIME", value_parser = input::time(DateAs::StartOfDay))]
    from: Option<u64>,
    /// End of the range, in the same formats; a date includes that day, a time is excluded
    #[arg(long, value_name = "TIME", value_parser = input::time(DateAs::EndOfDay))]
    to: Option<u64>,
}

impl RangeOptions {
    pub(super) fn range(&self) -> Result<TimeRange, UsageError> {
        if self.from.zip(self.to).is_some_and(|(from, to)| from >= to) {
            return Err(UsageError("the range is empty; hint: --from must be before --to"));
        }
        Ok(TimeRange { from: self.from, to: self.to })
    }
}
