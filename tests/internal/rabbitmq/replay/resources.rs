//! Memory and channels are bounded, whatever the size of the messages. Each test is a process, and reads its own peak.

use std::time::Duration;

use lapin::BasicProperties;
use redrive_brokers::rabbitmq::moving::move_all;
use redrive_replay::engine::outcome::ReplayOutcome;
use redrive_topology::change_list::Move;
use redrive_topology::model::QueueType;

use super::lab::Start;
use crate::internal_tests::rabbitmq::replay_plan::reading::examine;
use crate::internal_tests::rabbitmq::replay_queues::{DLQ, queues};
use crate::internal_tests::rabbitmq::support::{Version, Vhost, guard, in_vhost};

const MESSAGES: u32 = 100;
const SIZE: usize = 2_000_000;

async fn fill(vhost: &Vhost, size: usize) {
    queues(vhost, QueueType::Classic).await;
    let body = vec![b'x'; size];
    for number in 0..MESSAGES {
        let properties = BasicProperties::default().with_message_id(number.to_string().into());
        let publish =
            vhost.channel.basic_publish("".into(), DLQ.into(), Default::default(), &body, properties);
        publish.await.unwrap().await.unwrap();
    }
}

fn peak() -> u64 {
    procfs::process::Process::myself().unwrap().status().unwrap().vmhwm.unwrap() * 1_024
}

/// Asserts that peak memory has grown by less than half the total size of the large messages.
fn assert_growth_is_bounded(before: u64) {
    let grown = peak().saturating_sub(before);
    println!("{} MiB more", grown >> 20);
    assert!(grown < u64::from(MESSAGES) * SIZE as u64 / 2);
}

async fn assert_bounded(work: impl AsyncFnOnce(&Vhost)) {
    in_vhost(Version::V43, "large", async |vhost| {
        fill(&vhost, SIZE).await;
        let before = peak();
        work(&vhost).await;
        assert_growth_is_bounded(before);
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn replay_memory_is_bounded_even_if_messages_are_larger_than_planned() {
    assert_bounded(async |vhost| {
        let mut start = Start::all(500);
        start.limits.resources.bytes = 8 << 20;
        let (outcome, counts) = start.go(vhost).finishes().await;
        assert_eq!(
            (outcome, counts.replayed, counts.duplicates_possible),
            (ReplayOutcome::Completed, MESSAGES.into(), 0)
        );
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_slow_reader_leaves_messages_at_the_broker() {
    in_vhost(Version::V43, "large", async |vhost| {
        // After the small messages, the reader requests all remaining messages in one portion.
        fill(&vhost, 1).await;
        fill(&vhost, SIZE).await;
        let before = peak();
        let read = examine(&vhost, DLQ, u64::MAX, |_| std::thread::sleep(Duration::from_millis(30))).await;
        assert_eq!(read.unwrap(), 2 * u64::from(MESSAGES));
        assert_growth_is_bounded(before);
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_move_holds_few_messages() {
    assert_bounded(async |vhost| {
        vhost.queue("new", QueueType::Classic, []).await;
        let moved = Move { from: DLQ.into(), to: "new".into() };
        let count =
            move_all(&vhost.version.endpoint(), &guard(), &vhost.name, &moved, &Default::default()).await;
        assert_eq!(count.unwrap(), u64::from(MESSAGES));
    })
    .await;
}

mod alone {
    use futures::FutureExt;
    use redrive_testkit::tls_listener::evaluate;

    use super::*;
    use crate::internal_tests::rabbitmq::replay::lab::Setting;
    use crate::internal_tests::rabbitmq::support::eventually;

    #[tokio::test(flavor = "multi_thread")]
    async fn a_move_of_large_messages_continues_after_an_alarm() {
        in_vhost(Version::V43, "move-alarm", async |vhost| {
            fill(&vhost, SIZE).await;
            vhost.queue("new", QueueType::Classic, []).await;
            // Uses `eval`, because on a busy machine the subcommand can take longer to start than a move waits.
            let mark = |bytes: u32| {
                format!("vm_memory_monitor:set_vm_memory_high_watermark({{absolute, {bytes}}}).")
            };
            let alarm = Setting::change(Version::V43, &mark(1_000_000), &mark(2_000_000_000));
            let (endpoint, name) = (vhost.version.endpoint(), vhost.name.clone());
            let moving = tokio::spawn(async move {
                let moved = Move { from: DLQ.into(), to: "new".into() };
                move_all(&endpoint, &guard(), &name, &moved, &Default::default()).await
            });
            let states =
                "[catch rabbit_reader:info(P, [state]) || P <- rabbit_networking:local_connections()].";
            eventually("the move is blocked", async || evaluate("43", states).contains("blocked")).await;
            drop(alarm);
            assert_eq!(moving.await.unwrap().unwrap(), u64::from(MESSAGES));
        })
        .await;
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn a_queue_is_read_with_the_few_channels_that_the_broker_allows() {
        in_vhost(Version::V43, "channels", async |vhost| {
            fill(&vhost, SIZE).await;
            let usual = evaluate("43", "application:get_env(rabbit, channel_max, 2047).");
            let set =
                |most: &str| evaluate("43", &format!("application:set_env(rabbit, channel_max, {most})."));
            set("8");
            let read =
                std::panic::AssertUnwindSafe(examine(&vhost, DLQ, u64::MAX, |_| {})).catch_unwind().await;
            set(usual.trim());
            assert_eq!(read.unwrap().unwrap(), u64::from(MESSAGES));
        })
        .await;
    }
}
