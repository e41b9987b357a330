//! A simulated operator, who drains and removes nodes through the API and retries until it works.

use std::rc::Rc;
use std::time::Duration;

use crate::network::client_net::{ClientNet, Request};

const RETRY_DELAY: Duration = Duration::from_millis(700);

/// Drains a node. Retries until the cluster accepts the request or `should_stop` returns true.
pub async fn drain(client_net: ClientNet, name: String, should_stop: Rc<dyn Fn() -> bool>) {
    while !should_stop() {
        if let Some(200..=299 | 404) =
            send_to_any(&client_net, ("POST", &format!("/v1/cluster/nodes/{name}/drain")), &name, &*should_stop).await
        {
            return;
        }
        tokio::time::sleep(RETRY_DELAY).await;
    }
}

/// Removes a node, and drains it first if the cluster requires that. Retries like [`drain`].
pub async fn remove(client_net: ClientNet, name: String, should_stop: Rc<dyn Fn() -> bool>) {
    while !should_stop() {
        match send_to_any(&client_net, ("DELETE", &format!("/v1/cluster/nodes/{name}")), &name, &*should_stop).await {
            Some(200..=299 | 404) => return,
            Some(409) => {
                send_to_any(&client_net, ("POST", &format!("/v1/cluster/nodes/{name}/drain")), &name, &*should_stop).await;
            }
            _ => {}
        }
        tokio::time::sleep(RETRY_DELAY).await;
    }
}

/// Tries each serving node other than `except`, and returns the first status below 500.
async fn send_to_any(
    client_net: &ClientNet,
    (method, path): (&'static str, &str),
    except: &str,
    should_stop: &dyn Fn() -> bool,
) -> Option<u16> {
    for machine in 0..client_net.node_count() {
        // The previous attempt may have timed out after the fault ended. Another would start a fault that is not recorded.
        if should_stop() {
            return None;
        }
        if client_net.name(machine) == except || client_net.address(machine).is_none() {
            continue;
        }
        let request = Request { method, path: path.to_owned(), body: None };
        if let Ok(response) = client_net.call(machine, request).await
            && response.status < 500
        {
            return Some(response.status);
        }
    }
    None
}
