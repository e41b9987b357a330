//! Tests of lane limits, priority, fairness and the snapshot window.

use std::collections::VecDeque;

use bytes::Bytes;

use super::{Fragment, LaneFull, Lanes, Outgoing, WRITE_BYTES};
use crate::cluster::links::config::LaneLimit;
use crate::cluster::links::frame::{FRAGMENT_MAX_BYTES, HEADER_BYTES, Header, Kind, Rest, index_of};
use crate::interfaces::peers::Lane;
use futures_util::FutureExt as _;

const LIMIT: LaneLimit = LaneLimit { bytes: 4 * 1024 * 1024, frames: 100 };

fn message(id: u64, len_bytes: usize) -> Outgoing {
    Outgoing { kind: Kind::Message, service: 1, id, body: Bytes::from(vec![7; len_bytes]) }
}

fn large_response(id: u64, len_bytes: usize) -> Outgoing {
    Outgoing { kind: Kind::LargeResponse, ..message(id, len_bytes) }
}

fn next(lanes: &Lanes) -> Vec<Fragment> {
    let mut write = Vec::new();
    assert!(lanes.next_write(&mut write).now_or_never().expect("data is queued"));
    write
}

fn marks_of(write: &[Fragment]) -> impl Iterator<Item = u64> {
    write.iter().filter(|fragment| fragment.header.kind == Kind::Mark).map(|fragment| fragment.header.id)
}

#[test]
fn lane_limits_bytes_and_frames() {
    let lanes = Lanes::new([LIMIT; 3]);
    let mut taken = 0;
    while lanes.push(Lane::Raft, message(taken, 1)).is_ok() {
        taken += 1;
    }
    assert_eq!(taken, 100);
    assert_eq!(lanes.push(Lane::Session, message(0, 3 * 1024 * 1024)), Ok(()), "each lane has its own limit");
    assert_eq!(lanes.push(Lane::Session, message(1, 2 * 1024 * 1024)), Err(LaneFull));
    assert_eq!(lanes.push(Lane::Snapshot, message(0, 5 * 1024 * 1024)), Ok(()), "an empty lane accepts any frame");
    assert_eq!(lanes.push(Lane::Snapshot, message(1, 1)), Err(LaneFull));
}

#[test]
fn writes_are_limited_and_prioritized() {
    let lanes = Lanes::new([LIMIT; 3]);
    lanes.push(Lane::Snapshot, message(1, 2 * 1024 * 1024)).unwrap();
    lanes.push(Lane::Session, message(2, WRITE_BYTES + 10)).unwrap();
    let first = next(&lanes);
    assert!(first.len() <= WRITE_BYTES / FRAGMENT_MAX_BYTES + 1, "{}", first.len());
    lanes.push(Lane::Raft, message(3, 10)).unwrap();
    lanes.push_control(Header::bare(Kind::Ping, 4));
    let ids: Vec<u64> = next(&lanes).iter().map(|fragment| fragment.header.id).take(4).collect();
    assert_eq!(ids, [4, 3, 2, 1]);
}

#[test]
fn starved_lane_is_served() {
    let lanes = Lanes::new([LIMIT; 3]);
    lanes.push(Lane::Snapshot, message(1, 1024 * 1024)).unwrap();
    lanes.push(Lane::Session, message(2, 1024 * 1024)).unwrap();
    lanes.push(Lane::Snapshot, large_response(4, 1024 * 1024)).unwrap();
    let mut served = [0_u32; 3];
    let mut large_response_count = 0;
    for _ in 0..40 {
        while lanes.push(Lane::Raft, message(3, FRAGMENT_MAX_BYTES)).is_ok() {}
        for fragment in next(&lanes) {
            match fragment.header.kind {
                Kind::LargeResponse => large_response_count += 1,
                _ => served[index_of(fragment.header.lane)] += 1,
            }
            if fragment.header.kind == Kind::Mark {
                lanes.ack_mark(fragment.header.id);
            }
        }
    }
    assert!(served[0] > 100 && served[1] >= 4 && served[2] >= 4, "{served:?}");
    assert!(large_response_count >= 4, "{large_response_count}");
}

#[test]
fn backlog_overtakes_a_large_response_without_starving_it() {
    const PAGE: u64 = 1;
    const BACKLOG: u64 = 2;
    // One acknowledgement per write models a narrow link. With all of them, the size of a write is the limit.
    for acks_per_write in [1, usize::MAX] {
        let lanes = Lanes::new([LIMIT; 3]);
        lanes.push(Lane::Snapshot, large_response(PAGE, 4 * 1024 * 1024)).unwrap();
        let mut marks: VecDeque<u64> = marks_of(&next(&lanes)).collect();
        lanes.push(Lane::Snapshot, message(BACKLOG, 4 * 1024 * 1024)).unwrap();
        let mut ids = Vec::new();
        while ids.len() < 60 {
            marks.drain(..acks_per_write.min(marks.len())).for_each(|mark| lanes.ack_mark(mark));
            // The heartbeat causes a write even if the window is full.
            lanes.push(Lane::Raft, message(3, 10)).unwrap();
            let write = next(&lanes);
            assert_eq!(write[0].header.lane, Lane::Raft);
            marks.extend(marks_of(&write));
            ids.extend(write.iter().filter(|fragment| fragment.header.lane == Lane::Snapshot).map(|fragment| fragment.header.id));
        }
        let page_count = ids.iter().filter(|id| **id == PAGE).count();
        assert_eq!(ids[0], BACKLOG, "{ids:?}");
        assert!((1..=ids.len() / 4).contains(&page_count), "{ids:?}");
        assert!(ids[ids.len() / 2..].contains(&PAGE), "{ids:?}");
    }
}

#[test]
fn large_responses_leave_capacity_for_a_backlog() {
    let lanes = Lanes::new([LIMIT; 3]);
    lanes.push(Lane::Snapshot, large_response(1, LIMIT.bytes)).unwrap();
    assert_eq!(lanes.push(Lane::Snapshot, large_response(2, 100_000)), Err(LaneFull));
    assert_eq!(lanes.push(Lane::Snapshot, message(3, 100_000)), Ok(()));
    assert_eq!(lanes.queued_bytes(), [0, 0, LIMIT.bytes + 100_000 + 2 * HEADER_BYTES]);
}

#[test]
fn window_limits_snapshot_data_in_flight() {
    let lanes = Lanes::new([LIMIT; 3]);
    lanes.push(Lane::Snapshot, message(1, 4 * 1024 * 1024)).unwrap();
    let mut write = Vec::new();
    let mut marks = Vec::new();
    let mut sent_bytes = 0;
    while lanes.next_write(&mut write).now_or_never().is_some() {
        sent_bytes += write.iter().map(|fragment| fragment.bytes.len()).sum::<usize>();
        marks.extend(write.drain(..).map(|fragment| fragment.header).filter(|header| header.kind == Kind::Mark).map(|header| header.id));
    }
    assert_eq!(sent_bytes, 32 * 1024);
    lanes.push(Lane::Raft, message(2, 10)).unwrap();
    assert_eq!(next(&lanes).len(), 1, "other lanes ignore the window");
    lanes.ack_mark(u64::MAX);
    lanes.ack_mark(marks[0]);
    assert!(!next(&lanes).is_empty(), "window reopened");
}

#[test]
fn fragments_add_up_to_the_message() {
    let lanes = Lanes::new([LIMIT; 3]);
    let body: Vec<u8> = (0..1_000_000_u32).map(|n| u8::try_from(n % 251).unwrap()).collect();
    lanes.push(Lane::Raft, Outgoing { kind: Kind::Request, service: 1, id: 9, body: Bytes::from(body.clone()) }).unwrap();
    lanes.close(Header::bare(Kind::Goodbye, 0));
    let mut got = Vec::new();
    let mut last = None;
    let mut write = Vec::new();
    while lanes.next_write(&mut write).now_or_never().expect("closed lanes don't wait") {
        for fragment in write.drain(..) {
            got.extend_from_slice(&fragment.bytes);
            assert_eq!(fragment.header.rest == Rest::None, got.len() == body.len());
            last = Some(fragment.header.kind);
        }
    }
    assert_eq!(last, Some(Kind::Goodbye));
    assert!(got == body);
    assert_eq!(lanes.queued_bytes(), [0; 3]);
}
