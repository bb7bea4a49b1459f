//! The earlier depths of a dead-letter topic, from the timestamps of its records.

use jiff::Timestamp;
use redrive_dead_letter::framework::FrameworkTable;
use redrive_replay::inspection::depth_trend::trend_ages;

use super::ledger::DeadLetterTopic;
use crate::interface::{BrokerError, EarlierDepth};

/// Counts only the records that are still unsettled. Empty if the writer of the newest records copies the timestamps of
/// the failed ones, because those don't show when a record has arrived.
pub(super) async fn read_earlier_depths(topic: &DeadLetterTopic) -> Result<Vec<EarlierDepth>, BrokerError> {
    let snapshot = topic.snapshot().await?;
    let records = snapshot.find_records().await?;
    let mut newest = snapshot.read(records.last_of_partitions());
    let mut last_times = Vec::new();
    while let Some(letter) = newest.next().await? {
        if FrameworkTable::BUILT_IN.recorded_time(&letter.message).is_none() {
            return Ok(Vec::new());
        }
        last_times.push((letter.identity.position.partition, letter.timestamp));
    }
    let now = Timestamp::now();
    let mut history = Vec::new();
    for age in trend_ages() {
        let time = (now - age).as_millisecond();
        let grown = last_times.iter().filter(|(_, last)| *last >= time).map(|(partition, _)| *partition);
        let starts = topic.client.offsets_at_time(snapshot.topic(), grown.collect(), time).await?;
        let earlier = records.clone().before(|partition| starts.get(&partition).copied().unwrap_or(i64::MAX));
        history.push(EarlierDepth { age: age.unsigned_abs(), depth: earlier.count() });
    }
    Ok(history)
}
