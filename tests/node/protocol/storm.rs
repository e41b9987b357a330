//! `limits.connects_per_second` turns excess clients away with a retry delay.

use crate::nodes::dedicated;
use crate::support::api::Api;
use crate::support::device::Device;
use crate::support::hello::Hello;
use crate::support::stream::Stream;

/// More connections than a slow machine could spread out to one per second.
const CLIENTS: usize = 50;

#[tokio::test]
async fn excess_clients_get_growing_delays() {
    let node = dedicated(&[("limits.connects_per_second", "1")]);
    let mut established = Device::connect_idle(&node, "established", "laptop").await;
    let mut delays = Vec::new();
    for _ in 0..CLIENTS {
        let mut device = Device::open(&node).await;
        device.send(Hello::new("storm", "phone").message()).await;
        let first = device.expect_any_of(&["welcome", "bye"]).await;
        if let Some(after_ms) = first["after_ms"].as_u64() {
            assert!(first["code"] == "rate_limited" && first["reconnect"] == true, "{first}");
            device.expect_closed(4429).await;
            delays.push(after_ms);
        }
    }
    assert!(delays.len() > 1 && delays.last() > delays.first(), "{delays:?}");

    let hello = Hello::new("storm", "tablet");
    let rejected = async {
        loop {
            if let Some(bye) = Stream::connect(&node, &hello).await.next().await.filter(|first| first["type"] == "bye") {
                return bye;
            }
        }
    };
    assert_eq!(crate::support::wait::within("an event stream is turned away", rejected).await["code"], "rate_limited");

    Api::admin(&node).queue_plain("established", "tip").await;
    established.expect("offer").await;
}
