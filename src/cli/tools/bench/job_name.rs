//! The jobs as the command line names and describes them.

use clap::ValueEnum;

use crate::tools::bench::options::Job;

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(super) enum JobName {
    /// Memory per idle connection
    Idle,
    /// Throughput and latency of publish → offer → ack → confirm
    Deliver,
    /// Mass reconnect with pending deliveries, then a second reconnect that must deliver nothing
    Recover,
    /// Ledger commit throughput, without client sockets
    Commit,
    /// Memory per offline user, before and after erasing the users
    Absent,
    /// Memory, summary time and snapshot writes of stored responses; size and read speed of outcomes
    Answers,
    /// CPU per command as users, shards and nodes increase (a series of `commit` runs)
    Growth,
    /// Recovery time when owners are killed under load
    Failover,
    /// CPU, disk writes and latency of one-second connections with nothing to show, five per user
    PageViews,
    /// Time until a campaign reaches all connected users; with --rate, also the latency of other deliveries
    Campaign,
    /// Throughput of events that no campaign names, sent to /v1/batch; they must cause no commit
    Events,
    /// Latency from a triggering event to the offer, compared with a publish in the same run
    Triggers,
    /// Memory per user with ten stored attributes
    Attributes,
    /// Latency and accuracy of audience estimates, and the latency of deliveries without and with them
    Estimates,
    /// Growth of memory, CPU per page view, restart time and list time with the number of archived campaigns
    History,
    /// Rate and latency of deliveries to users, before and while a million visitors arrive
    Visitors,
}

impl JobName {
    pub(super) fn job(self) -> Job {
        match self {
            JobName::Idle => Job::Idle,
            JobName::Deliver => Job::Deliver,
            JobName::Recover => Job::Recover,
            JobName::Commit => Job::Commit,
            JobName::Absent => Job::Absent,
            JobName::Answers => Job::Answers,
            JobName::Growth => Job::Growth,
            JobName::Failover => Job::Failover,
            JobName::PageViews => Job::PageViews,
            JobName::Campaign => Job::Campaign,
            JobName::Events => Job::Events,
            JobName::Triggers => Job::Triggers,
            JobName::Attributes => Job::Attributes,
            JobName::Estimates => Job::Estimates,
            JobName::History => Job::History,
            JobName::Visitors => Job::Visitors,
        }
    }
}
