//! How traffic statistics identify the work queue when one queue dead-letters to another.

use redrive_topology::import::QueueTraffic;
use rstest::rstest;

use super::*;

const ASKS: &str = "Name the work queue";

/// All output, for queues with these numbers of published and consumed messages.
fn imported(mut vhost: TestVhost, traffic: [(&str, (u64, u64)); 2]) -> String {
    for (queue, (published, consumed)) in traffic {
        vhost.clients.traffic.insert(queue.to_owned(), QueueTraffic { published, consumed });
    }
    let (out, err, _) = vhost.import(&all());
    out + &err
}

#[rstest]
#[case::work_queue((500, 490), (0, 10), "# a with no retry queue and the dead-letter queue b.")]
#[case::retry_queue((100, 1), (500, 600), "# b with 1 retry queue")]
#[case::a_user_has_tried_it((3, 3), (0, 0), ASKS)]
#[case::a_user_has_removed_a_delayed_message((9_000, 1), (0, 8_999), ASKS)]
#[case::only_the_clients_of_the_dlq_are_counted((0, 0), (50, 50), ASKS)]
#[case::most_messages_fail_and_are_replayed((100, 30), (70, 70), ASKS)]
#[case::both_are_processed((500, 500), (500, 500), ASKS)]
fn traffic_alone_decides_only_clear_cases(#[case] a: (u64, u64), #[case] b: (u64, u64), #[case] line: &str) {
    let text = imported(TestVhost::default().delay("a", "b", 60_000).classic("b"), [("a", a), ("b", b)]);
    assert!(text.contains(line), "{text}");
}

#[rstest]
fn queue_with_consumed_messages_is_not_a_retry_queue_despite_its_name(
    #[values((0, 0), (500, 500))] orders: (u64, u64),
) {
    let vhost = TestVhost::default().delay("orders.wait", "orders", 30_000).classic("orders");
    let text = imported(vhost, [("orders.wait", (500, 500)), ("orders", orders)]);
    assert!(text.contains(ASKS), "{text}");
}

#[test]
fn consumers_take_precedence_over_traffic() {
    let mut vhost = TestVhost::default().leading("orders", "orders.dlq").classic("orders.dlq");
    vhost.clients.consumers.insert("orders".to_owned(), 1);
    let text = imported(vhost, [("orders", (500, 0)), ("orders.dlq", (50, 50))]);
    assert!(text.contains("# orders with no retry queue and the dead-letter queue orders.dlq."), "{text}");
}
