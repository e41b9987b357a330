//! Tests of the client queue's ordering, limits and timeouts.

use futures_util::future::poll_fn;
use futures_util::task::noop_waker;

use super::*;
use crate::ledger::model::time::LedgerTime;
use crate::protocol::server_message::ServerMessage;
use crate::session::testing::fakes::connection;

fn queue(limits: Limits) -> ClientQueue {
    ClientQueue::new(connection(1), Kind::WebSocket, None, Arc::new(limits))
}

fn batch() -> Batch {
    Batch::of(&ServerMessage::CaughtUp)
}

fn next(queue: &ClientQueue) -> Option<Outgoing> {
    let waker = noop_waker();
    match queue.poll_next(&mut Context::from_waker(&waker)) {
        Poll::Ready(outgoing) => Some(outgoing),
        Poll::Pending => None,
    }
}

fn frame(queue: &ClientQueue) -> String {
    match next(queue) {
        Some(Outgoing::Frame(text)) => text.to_string(),
        _ => panic!("a frame should be ready"),
    }
}

#[test]
fn queued_messages_form_one_frame() {
    let queue = queue(Limits::default());
    queue.try_send(vec![batch()]).unwrap();
    queue.try_send(vec![batch()]).unwrap();
    assert_eq!(frame(&queue), r#"[{"type":"caught_up"},{"type":"caught_up"}]"#);
    queue.try_send(vec![batch()]).unwrap();
    assert_eq!(frame(&queue), r#"{"type":"caught_up"}"#);
    assert!(next(&queue).is_none());
}

#[test]
fn queue_enforces_its_limits() {
    let queue = queue(Limits { outbox_messages_max: 3, ..Limits::default() });
    for _ in 0..3 {
        queue.try_send(vec![batch()]).unwrap();
    }
    assert_eq!(queue.try_send(vec![batch()]), Err(OutboxError::Full));
    frame(&queue);
    assert_eq!(queue.try_send(vec![batch()]), Ok(()));
    let queue = super::tests::queue(Limits { outbox_bytes_max: 50, ..Limits::default() });
    queue.try_send(vec![batch()]).unwrap();
    queue.try_send(vec![batch()]).unwrap();
    assert_eq!(queue.try_send(vec![batch()]), Err(OutboxError::Full));
}

#[test]
fn single_step_fits_into_empty_queue() {
    let queue = queue(Limits { outbox_messages_max: 3, outbox_bytes_max: 50, ..Limits::default() });
    assert_eq!(queue.try_send(vec![batch(), batch(), batch(), batch()]), Ok(()));
    assert_eq!(queue.try_send(vec![batch()]), Err(OutboxError::Full));
    frame(&queue);
    assert_eq!(queue.try_send(vec![batch()]), Ok(()));
}

#[test]
fn messages_before_welcome_are_held_up_to_limit() {
    let queue = queue(Limits { outbox_messages_max: 2, ..Limits::default() });
    let pong = |number| Batch::of(&ServerMessage::Pong { reference: Some(number), server_time: LedgerTime(0) });
    queue.answer(pong(1)).unwrap();
    queue.answer(pong(2)).unwrap();
    assert_eq!(queue.answer(pong(3)), Err(OutboxError::Full));
    assert!(next(&queue).is_none());
    queue.try_send(vec![batch()]).unwrap();
    let text = frame(&queue);
    assert!(text.starts_with(r#"[{"type":"caught_up"},{"type":"pong","ref":1"#), "{text}");
    queue.answer(pong(4)).unwrap();
    assert!(frame(&queue).contains(r#""ref":4"#));
}

#[test]
fn first_close_wins_and_follows_queued_messages() {
    let queue = queue(Limits::default());
    queue.try_send(vec![batch()]).unwrap();
    queue.close(Ending::unavailable());
    queue.close(Ending::internal());
    assert_eq!(queue.try_send(vec![batch()]), Err(OutboxError::Closed));
    assert!(frame(&queue).contains("\"unavailable\""));
    assert!(matches!(next(&queue), Some(Outgoing::End(ending)) if ending.word == "unavailable"));
    assert!(next(&queue).is_none() && queue.is_closing());
}

#[test]
fn slow_consumer_close_drops_queued_messages() {
    let queue = queue(Limits::default());
    queue.try_send(vec![batch()]).unwrap();
    queue.close(Ending::slow_consumer());
    let last = frame(&queue);
    assert!(last.contains("slow_consumer") && !last.contains("caught_up"));
    assert!(matches!(next(&queue), Some(Outgoing::End(ending)) if ending.close == 4440));
}

#[tokio::test(start_paused = true)]
async fn timeouts_fire_when_due() {
    let limits = Limits { hello_timeout_ms: 5_000, heartbeat_ms: 25_000, close_timeout_ms: 2_000, ..Limits::default() };
    let queue = queue(limits);
    let at_ms = |after_ms: u64| queue.opened_at_ms + after_ms;
    assert_eq!(queue.due(at_ms(4_999), 0), None);
    assert_eq!(queue.due(at_ms(5_000), 0), Some(Due::HelloTimeout));
    queue.greeted();
    assert_eq!(queue.due(at_ms(24_999), 0), None);
    assert_eq!(queue.due(at_ms(25_000), 0), Some(Due::Ping));
    queue.attend(Due::Ping, at_ms(25_000));
    assert!(matches!(next(&queue), Some(Outgoing::Ping)));
    assert_eq!(queue.due(at_ms(26_000), 0), None);
    assert_eq!(queue.due(at_ms(50_000), 0), Some(Due::Silent));
    queue.renew(1_000);
    assert_eq!(queue.due(at_ms(1), 999), None);
    assert_eq!(queue.due(at_ms(1), 1_000), Some(Due::TokenExpired));
    queue.close(Ending::unavailable());
    assert_eq!(queue.due(clock::monotonic_ms(), 1_000), None);
    assert_eq!(queue.due(clock::monotonic_ms() + 2_000, 1_000), Some(Due::Cut));
    queue.attend(Due::Cut, 0);
    assert!(matches!(next(&queue), Some(Outgoing::Cut)));
}

#[test]
fn probe_pings_only_a_websocket() {
    for (kind, expected) in [(Kind::WebSocket, true), (Kind::Stream, false)] {
        let queue = ClientQueue::new(connection(1), kind, None, Arc::new(Limits::default()));
        assert_eq!([queue.probe(), matches!(next(&queue), Some(Outgoing::Ping)), queue.take_probe()], [expected; 3]);
    }
}

#[test]
fn hello_delay_excludes_grace_period() {
    let queue = queue(Limits::default());
    let waited = [0, 150, 1_500].map(|after_ms| queue.hello_waited(queue.opened_at_ms + after_ms));
    assert_eq!(waited, [0, 0, 1_300].map(Millis));
}

#[test]
fn stream_has_no_silence_timeout() {
    let queue = ClientQueue::new(connection(1), Kind::Stream, None, Arc::new(Limits::default()));
    queue.greeted();
    assert_eq!(queue.due(queue.opened_at_ms + 1_000_000, 0), Some(Due::Ping));
}

#[actix_web::test]
async fn send_wakes_writer() {
    let queue = Arc::new(queue(Limits::default()));
    let other = Arc::clone(&queue);
    let writer = actix_rt::spawn(async move { poll_fn(|task| other.poll_next(task)).await });
    tokio::task::yield_now().await;
    std::thread::spawn(move || queue.try_send(vec![batch()])).join().unwrap().unwrap();
    assert!(matches!(writer.await.unwrap(), Outgoing::Frame(_)));
}

#[test]
fn pong_waits_for_welcome() {
    let pong = || Batch::of(&ServerMessage::Pong { reference: Some(1), server_time: LedgerTime(5) });
    let queue = queue(Limits::default());
    queue.answer(pong()).unwrap();
    assert!(next(&queue).is_none());
    queue.try_send(vec![batch()]).unwrap();
    assert_eq!(frame(&queue), r#"[{"type":"caught_up"},{"type":"pong","ref":1,"server_time":5}]"#);
    queue.answer(pong()).unwrap();
    assert_eq!(frame(&queue), r#"{"type":"pong","ref":1,"server_time":5}"#);
}

/// Otherwise browsers report the close a second late.
#[test]
fn close_echo_drops_connection_immediately() {
    let queue = queue(Limits::default());
    queue.close(Ending::protocol(1002));
    queue.closed_by_client();
    assert!(matches!(next(&queue), Some(Outgoing::End(_))), "the Close frames crossed, so the server's must still be sent");
    assert!(next(&queue).is_none());
    queue.closed_by_client();
    assert!(matches!(next(&queue), Some(Outgoing::Cut)));
}
