//! Metric handles for one link. They are looked up once, so recording a message is a single addition.

use metrics::{Counter, Gauge, Histogram, counter, gauge, histogram};

use super::frame::{LANES, lane_label};
use crate::telemetry::names;

/// Metrics of the links to one node.
pub struct Meters {
    pub out: [DirectionMeters; 3],
    pub r#in: [DirectionMeters; 3],
    pub queue_bytes: [Gauge; 3],
    pub not_sent: [Counter; 3],
    pub round_trip: Histogram,
    up: Gauge,
    opened: Counter,
}

/// One direction of one lane.
pub struct DirectionMeters {
    pub bytes: Counter,
    pub messages: Counter,
}

impl Meters {
    /// Registers the metrics, labelled with the node's name.
    #[must_use]
    pub fn new(node: &str) -> Meters {
        let direction_meters = |direction: &'static str| {
            LANES.map(|lane| DirectionMeters {
                bytes: counter!(names::LINK_BYTES_TOTAL, "node" => node.to_owned(), "lane" => lane_label(lane), "direction" => direction),
                messages: counter!(names::LINK_MESSAGES_TOTAL, "node" => node.to_owned(), "lane" => lane_label(lane), "direction" => direction),
            })
        };
        Meters {
            out: direction_meters("out"),
            r#in: direction_meters("in"),
            queue_bytes: LANES.map(|lane| gauge!(names::LINK_QUEUE_BYTES, "node" => node.to_owned(), "lane" => lane_label(lane))),
            not_sent: LANES.map(|lane| counter!(names::LINK_NOT_SENT_TOTAL, "node" => node.to_owned(), "lane" => lane_label(lane))),
            round_trip: histogram!(names::LINK_ROUND_TRIP_SECONDS, "node" => node.to_owned()),
            up: gauge!(names::LINK_UP, "node" => node.to_owned()),
            opened: counter!(names::LINK_OPENED_TOTAL, "node" => node.to_owned()),
        }
    }

    pub(crate) fn came_up(&self) {
        self.up.set(1.0);
        self.opened.increment(1);
    }

    /// Marks the link as down and its queues as empty.
    pub(crate) fn went_down(&self) {
        self.up.set(0.0);
        self.show_queues([0; 3]);
    }

    /// Sets the queued bytes per lane.
    pub(crate) fn show_queues(&self, bytes: [usize; 3]) {
        for (gauge, bytes) in self.queue_bytes.iter().zip(bytes) {
            gauge.set(f64::from(u32::try_from(bytes).unwrap_or(u32::MAX)));
        }
    }
}
