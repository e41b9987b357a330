//! `limits.connects_per_second` rejects excess clients with a retry delay.

use futures_util::future::join_all;

use crate::nodes::dedicated;
use crate::support::api::Api;
use crate::support::device::Device;
use crate::support::hello::Hello;
use crate::support::stream::Stream;

const CLIENTS: usize = 50;

#[tokio::test]
async fn excess_clients_get_growing_delays() {
    let node = dedicated(&[("limits.connects_per_second", "1")]);
    let mut established = Device::connect_idle(&node, "established", "laptop").await;
    let retry_delay = async |number| {
        let mut device = Device::open(&node).await;
        device.send(Hello::new(&format!("storm-{number}"), "phone").message()).await;
        let first = device.expect_any_of(&["welcome", "bye"]).await;
        let after_ms = first["after_ms"].as_u64()?;
        assert!(first["code"] == "rate_limited" && first["reconnect"] == true, "{first}");
        device.expect_closed(4429).await;
        Some(after_ms)
    };
    // The clients arrive together, so the result does not depend on how long a connection takes.
    let delays: Vec<u64> = join_all((0..CLIENTS).map(retry_delay)).await.into_iter().flatten().collect();
    assert!(delays.iter().max() > delays.iter().min(), "{delays:?}");

    let hello = Hello::new("storm", "tablet");
    let rejected = async {
        loop {
            if let Some(bye) = Stream::connect(&node, &hello).await.next().await.filter(|first| first["type"] == "bye") {
                return bye;
            }
        }
    };
    assert_eq!(crate::support::wait::within("an event stream is rejected", rejected).await["code"], "rate_limited");

    Api::admin(&node).queue_plain("established", "tip").await;
    established.expect("offer").await;
}
