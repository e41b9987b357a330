//! Nodes that share one DNS name, like the pods of a headless service, form one cluster despite faults.

use std::time::Duration;

use crate::UNAVAILABLE;
use crate::namespaces::{Namespaces, Sender};
use crate::support::formation::until_one_cluster;
use crate::support::member::Member;
use crate::support::node::Settings;
use crate::support::wait::pass;

const NAME: &str = "engage.example";
const COMMAND: [&str; 4] = ["join", "--expect", "3", "engage.example:7401"];
/// How long to watch nodes that must not form a cluster.
const WATCH_FOR: Duration = Duration::from_secs(4);

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn shared_dns_name_forms_one_cluster_despite_a_partition() {
    let namespaces = Namespaces::prepare(3).expect(UNAVAILABLE);
    namespaces.add_dns_name(NAME);
    let settings = Settings::new().with("node.storage", "disk").with("cluster.secret", "the-secret-of-pods-0123456789-abcdefghijk");
    let mut members: Vec<Member> =
        namespaces.hosts().into_iter().zip(["n1", "n2", "n3"]).map(|(host, name)| Member::new(name, settings.clone(), host)).collect();

    // Two nodes cannot reach each other. Both can reach the third, which starts later.
    namespaces.cut(Sender::Node(0), 1);
    namespaces.cut(Sender::Node(1), 0);
    members[0].start(&COMMAND);
    members[1].start(&COMMAND);
    pass(WATCH_FOR).await;
    members[2].start(&COMMAND);
    pass(WATCH_FOR).await;
    assert!(members.iter_mut().all(|member| !member.is_ready_now()), "no cluster may form until all nodes reach each other");
    namespaces.heal();
    let id = until_one_cluster(&mut members).await;

    // The same command restarts every node, including one that has lost its disk.
    members.iter_mut().for_each(Member::kill);
    members[1].wipe();
    members.iter_mut().rev().for_each(|member| member.start(&COMMAND));
    assert_eq!(until_one_cluster(&mut members).await, id);
}
