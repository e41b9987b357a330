//! Tests the model of a link with limited bandwidth.

use crate::network::net::bandwidth::Bottleneck;

#[test]
fn higher_lane_waits_only_for_the_socket_buffer() {
    // One byte per microsecond.
    let mut link = Bottleneck::new(8);
    link.push(2, "snapshot", 1_000_000);
    assert_eq!(link.pop(0), None);
    link.push(2, "next chunk", 1_000);
    link.push(0, "heartbeat", 50);
    let sent: Vec<_> = (0..2_000).filter_map(|ms| link.pop(ms * 1_000)).map(|(message, at_us)| (message, at_us / 1_000)).collect();
    assert_eq!(sent, [("heartbeat", 49), ("snapshot", 1_001), ("next chunk", 1_002)]);
}
