//! Accessors for the response of `GET /v1/cluster`.

use std::collections::BTreeMap;

use serde_json::Value;

/// The cluster status as one node reports it.
#[derive(Clone, Debug)]
pub struct View(pub Value);

impl View {
    pub fn nodes(&self) -> &Vec<Value> {
        self.0["nodes"].as_array().unwrap_or_else(|| panic!("no nodes in {}", self.0))
    }

    pub fn shards(&self) -> &Vec<Value> {
        self.0["shards"].as_array().unwrap_or_else(|| panic!("no shards in {}", self.0))
    }

    /// Returns the newest node with this name. An older one may not have been removed yet.
    pub fn node(&self, name: &str) -> Option<&Value> {
        self.nodes().iter().filter(|node| node["name"] == name).max_by_key(|node| node["id"].as_u64())
    }

    /// Returns a node's ID. Panics if there is no such node.
    pub fn id_of(&self, name: &str) -> u64 {
        let node = self.node(name).unwrap_or_else(|| panic!("no node {name} in {}", self.0));
        node["id"].as_u64().unwrap_or_else(|| panic!("no id in {node}"))
    }

    /// Returns a node's state, or an empty string if there is no such node.
    pub fn state_of(&self, name: &str) -> &str {
        self.node(name).and_then(|node| node["state"].as_str()).unwrap_or_default()
    }

    /// Returns the name of a shard's leader.
    pub fn leader(&self, shard: usize) -> Option<&str> {
        self.shards()[shard]["leader"].as_str()
    }

    /// The shards that a node leads.
    pub fn led_by(&self, name: &str) -> Vec<usize> {
        (0..self.shards().len()).filter(|shard| self.leader(*shard) == Some(name)).collect()
    }

    /// How many shards each of these nodes leads.
    pub fn leaders(&self, names: &[String]) -> BTreeMap<String, usize> {
        names.iter().map(|name| (name.clone(), self.led_by(name).len())).collect()
    }

    /// Returns why the cluster is not healthy yet, if it is not. A healthy cluster has exactly these nodes, all ready,
    /// and each shard has a leader and `voters` up-to-date voters.
    pub fn health_problem(&self, names: &[String], voters: usize) -> Option<String> {
        let mut known: Vec<&str> = self.nodes().iter().filter_map(|node| node["name"].as_str()).collect();
        known.sort_unstable();
        let mut expected: Vec<&str> = names.iter().map(String::as_str).collect();
        expected.sort_unstable();
        if known != expected {
            return Some(format!("its nodes are {known:?}, not {expected:?}"));
        }
        if let Some(node) = self.nodes().iter().find(|node| node["state"] != "ready") {
            return Some(format!("{} is {}", node["name"], node["state"]));
        }
        self.shards().iter().find_map(|shard| shard_problem(shard, &expected, voters))
    }
}

/// The number of log entries that a healthy replica may lag by under load.
const LAG_MAX: u64 = 64;

fn shard_problem(shard: &Value, nodes: &[&str], voters: usize) -> Option<String> {
    let names = |field: &str| shard[field].as_array().map(|list| list.iter().filter_map(Value::as_str).collect::<Vec<_>>());
    let (current_voters, learners) = (names("voters")?, names("learners")?);
    let is_led = shard["leader"].as_str().is_some_and(|leader| nodes.contains(&leader) && current_voters.contains(&leader));
    let is_replicated = current_voters.len() == voters && learners.is_empty() && current_voters.iter().all(|voter| nodes.contains(voter));
    let is_caught_up = shard["lag"].as_u64().is_none_or(|lag| lag <= LAG_MAX);
    (!(is_led && is_replicated && is_caught_up)).then(|| format!("shard {shard}"))
}
