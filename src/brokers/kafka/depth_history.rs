//! The earlier depths of a dead-letter topic, from the timestamps of its records.

use jiff::Timestamp;
use redrive_replay::framework::FrameworkTable;
use redrive_replay::inspection::depth_trend::trend_ages;

use super::client::{OffsetAt, Offsets};
use super::ledger::DeadLetterTopic;
use crate::brokers::interface::{BrokerError, EarlierDepth};

/// Counts only the records that are still unsettled. Empty if the writer of the newest records copies the timestamps of
/// the failed ones, because those don't show when a record has arrived.
pub(super) async fn read_depth_history(topic: &DeadLetterTopic) -> Result<Vec<EarlierDepth>, BrokerError> {
    let snapshot = topic.snapshot().await?;
    let records = snapshot.find_records().await?;
    let mut newest = snapshot.read(records.last_of_partitions());
    while let Some(letter) = newest.next().await? {
        if FrameworkTable::BUILT_IN.recorded_time(&letter.message).is_none() {
            return Ok(Vec::new());
        }
    }
    let count_before = |starts: Offsets| {
        let end = |partition| starts.get(&partition).copied().filter(|offset| *offset >= 0);
        records.clone().before(|partition| end(partition).unwrap_or(i64::MAX)).count()
    };
    let now = Timestamp::now();
    let mut history = Vec::new();
    let mut depth = 0;
    for age in trend_ages() {
        // Most topics have no recent record, and need only one request.
        if depth < records.count() {
            let at = OffsetAt::Time((now - age).as_millisecond());
            depth = count_before(topic.client.offsets(snapshot.topic(), at).await?);
        }
        history.push(EarlierDepth { age: age.unsigned_abs(), depth });
    }
    Ok(history)
}
