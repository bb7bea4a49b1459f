//! The end marker of a topic. A timestamp can't serve as one, because each producer chooses its own.

use redrive_dead_letter::message::Message;

/// Where the partitions of a topic ended at one moment.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct EndOffsets {
    pub topic_id: String,
    /// The id of the ledger topic, if it could be read.
    pub ledger_id: Option<String>,
    /// The last stable offset of each partition.
    pub offsets: Vec<i64>,
}

impl EndOffsets {
    /// A partition that was added later ends at 0.
    pub fn end_of(&self, partition: i32) -> i64 {
        usize::try_from(partition).ok().and_then(|index| self.offsets.get(index)).copied().unwrap_or_default()
    }

    /// Whether the topic had this record by then; `None` if it is no record of this topic.
    pub fn includes(&self, message: &Message) -> Option<bool> {
        let (topic_id, position) = message.origin.log_position()?;
        (topic_id == self.topic_id).then(|| position.offset < self.end_of(position.partition))
    }
}

#[cfg(test)]
mod tests {
    use redrive_dead_letter::kafka::record::Record;

    use super::*;

    #[rstest::rstest]
    #[case::last_record("id", 0, 4, Some(true))]
    #[case::next_record("id", 0, 5, Some(false))]
    #[case::added_partition("id", 1, 0, Some(false))]
    #[case::recreated_topic("other", 0, 0, None)]
    fn only_earlier_offsets_of_the_same_topic_are_included(
        #[case] topic_id: &str,
        #[case] partition: i32,
        #[case] offset: i64,
        #[case] expected: Option<bool>,
    ) {
        let end = EndOffsets { topic_id: "id".to_owned(), ledger_id: None, offsets: vec![5] };
        let record = Record { partition, offset, ..Record::default() };
        assert_eq!(end.includes(&record.into_message("dlt", topic_id)), expected);
    }
}
