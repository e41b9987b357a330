//! Members whose addresses change find each other again, by what they can prove, and nobody has to be removed or wiped.

use crate::load::{Load, Size, shows_enough};
use crate::support::cluster::{Cluster, Plan};
use crate::support::network::Place;
use engage::history::record::Fault;

/// The ids of these nodes, which tell whether they are the members that they were.
async fn ids(cluster: &mut Cluster) -> Vec<u64> {
    let view = cluster.whole().await;
    (0..3).map(|place| view.id_of(&cluster.name(place))).collect()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn each_member_can_come_back_at_another_address() {
    let mut cluster = Cluster::start(Plan::of(3)).await;
    let before = ids(&mut cluster).await;
    let load = Load::start("moved", &cluster, Size::CROWD);
    load.in_full_swing().await;
    // The first has the lowest id, so all others are to dial it.
    for place in 0..3 {
        let name = cluster.name(place);
        load.fault(&name, Fault::Stop);
        cluster.stop(place).await;
        cluster.member_mut(place).move_away();
        // Its data tells it where the others are; one more way must do no harm, and its own address neither.
        match place {
            0 => cluster.restart_without_waiting(place),
            _ => cluster.join_by(place, &[place, 0], &[]),
        }
        cluster.ready(place).await;
        load.fault(&name, Fault::Start);
        assert_eq!(ids(&mut cluster).await, before);
    }
    shows_enough(&load.finish(&cluster).await);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn members_that_have_all_moved_find_each_other_by_one_of_them() {
    // Whoever has the hub as its peer knows nothing of the third: the hub tells.
    for hub in 0..3 {
        let mut cluster = Cluster::start(Plan::of(3)).await;
        let before = ids(&mut cluster).await;
        let user = crate::support::fresh("user");
        cluster.admin().queue_plain(&user, "kept").await;
        for place in 0..3 {
            cluster.stop(place).await;
            cluster.member_mut(place).move_away();
        }
        let others: Vec<Place> = (0..3).filter(|place| *place != hub).collect();
        others.iter().for_each(|place| cluster.join_by(*place, &[hub], &[]));
        cluster.join_by(hub, &[others[0]], &[]);
        assert_eq!(ids(&mut cluster).await, before);
        assert_eq!(cluster.admin().delivery(&user, "kept").await["state"], "queued");
    }
}
