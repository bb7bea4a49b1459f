//! The decisions, waits and interleavings of a replay, on the in-memory broker with paused time.

mod accounting;
mod controls;
mod deadline;
mod failures;
mod guard;
mod plan_facts;
mod released_queue;
mod returns;
mod rounds;
mod shared_queue;
mod simulation;

use std::collections::BTreeSet;

use super::harness::{BrokerFixture, DLQ, MemoryFixture, WORK_QUEUE, numbers_of, orders};

async fn with_dead_letters(count: u32) -> MemoryFixture {
    let fixture = MemoryFixture::new();
    fixture.dead_letter(orders(0..count)).await;
    fixture
}

/// Asserts that each message is ready in one of the two queues, exactly once, and that both have kept the order.
fn assert_all_ready_in_order(fixture: &MemoryFixture, count: u32) {
    let moved = numbers_of(&fixture.broker.take_ready(WORK_QUEUE));
    let left = numbers_of(&fixture.broker.take_ready(DLQ));
    assert_eq!([moved, left].concat(), Vec::from_iter(0..count));
}

/// The distinct numbers of the messages in both queues.
fn present_numbers(fixture: &MemoryFixture) -> BTreeSet<u32> {
    [WORK_QUEUE, DLQ].into_iter().flat_map(|queue| numbers_of(&fixture.broker.messages(queue))).collect()
}
