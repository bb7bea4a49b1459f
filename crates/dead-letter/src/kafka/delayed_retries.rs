//! The retry topics of Quarkus. They are named after the application's channel or by its settings, so only the headers of
//! dead letters show to which work topic they belong. Each name ends with `_` and the delay in milliseconds.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use super::record::Record;

/// Each failure prepends its topic, so the retry topics precede the work topic.
const FAILED_TOPIC: &str = "delayed-retry-topic";

/// The start of the name, and the delay.
fn split_delay(topic: &str) -> Option<(&str, Duration)> {
    let (stem, millis) = topic.rsplit_once('_')?;
    Some((stem, Duration::from_millis(millis.parse::<u32>().ok()?.into())))
}

/// The topics that may be retry topics of one work topic.
pub struct DelayedRetryTopics<'a> {
    candidates: BTreeSet<&'a str>,
    found: BTreeMap<String, Duration>,
}

impl<'a> DelayedRetryTopics<'a> {
    pub fn among(topics: impl Iterator<Item = &'a str>) -> Self {
        Self {
            candidates: topics.filter(|topic| split_delay(topic).is_some()).collect(),
            found: BTreeMap::new(),
        }
    }

    /// Whether another dead letter could show a retry topic.
    pub fn has_candidates(&self) -> bool {
        !self.candidates.is_empty()
    }

    /// A timeout can end the retries early, so a topic that a dead letter has passed also shows those with other delays.
    pub fn add(&mut self, dead_letter: &Record, work_topics: &[&str]) {
        let headers = dead_letter.headers.iter().filter(|header| header.name == FAILED_TOPIC);
        let failed_topics = headers.filter_map(|header| str::from_utf8(header.value.as_ref()?).ok());
        let mut stems = Vec::new();
        for topic in failed_topics {
            if work_topics.contains(&topic) {
                return self.add_stems(&stems);
            }
            let Some((stem, _)) = split_delay(topic) else { return };
            stems.push(stem);
        }
    }

    fn add_stems(&mut self, stems: &[&str]) {
        self.candidates.retain(|topic| {
            let Some((_, delay)) = split_delay(topic).filter(|(stem, _)| stems.contains(stem)) else {
                return true;
            };
            self.found.insert((*topic).to_owned(), delay);
            false
        });
    }

    pub fn into_delays(self) -> BTreeMap<String, Duration> {
        self.found
    }
}

#[cfg(test)]
mod tests {
    use rstest::rstest;

    use super::*;
    use crate::kafka::record::RecordHeader;

    #[rstest]
    #[case::channel("in_retry_10000 orders", &[10, 20])]
    #[case::own_names("slow_60000 in_retry_10000 orders", &[10, 20, 60])]
    #[case::other_work_topic("in_retry_10000 invoices", &[])]
    #[case::inherited_headers("in_retry_10000 invoices slow_60000 orders", &[])]
    #[case::no_retry("orders", &[])]
    fn dead_letter_shows_the_retry_topics_of_its_work_topic(
        #[case] failed_in: &str,
        #[case] seconds: &[u64],
    ) {
        let to_header =
            |topic: &str| RecordHeader { name: FAILED_TOPIC.to_owned(), value: Some(topic.into()) };
        let record = Record { headers: failed_in.split(' ').map(to_header).collect(), ..Record::default() };
        let topics = ["events_2027", "in_retry_10000", "in_retry_20000", "orders", "slow_60000"];
        let mut retries = DelayedRetryTopics::among(topics.into_iter());
        retries.add(&record, &["orders"]);
        assert_eq!(Vec::from_iter(retries.into_delays().values().map(Duration::as_secs)), seconds);
    }
}
