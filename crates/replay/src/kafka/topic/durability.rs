//! How well a topic survives the loss of brokers. Redrive's own topics must do that as well as the dead letters: without
//! the ledger, no dead letter can be read or replayed.

use std::collections::BTreeMap;

use redrive_topology::finding::Finding;
use redrive_topology::finding_code::FindingCode;

pub const MIN_IN_SYNC_CONFIG: &str = "min.insync.replicas";
const UNCLEAN_ELECTION_CONFIG: &str = "unclean.leader.election.enable";

/// With these, a topic takes records and loses none while one broker is down.
const USUAL_REPLICAS: u16 = 3;
const USUAL_MIN_IN_SYNC: u16 = 2;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TopicDurability {
    pub topic: String,
    pub replicas: u16,
    /// The replicas that are in sync now.
    pub in_sync: Option<u16>,
    /// `None` if the broker does not report the setting.
    pub min_in_sync: Option<u16>,
    pub allows_unclean_election: Option<bool>,
}

/// One way to ask for a new topic.
#[derive(Debug, PartialEq, Eq)]
pub struct DurabilityRequest {
    /// `None` for the broker's default.
    pub replicas: Option<u16>,
    pub configs: Vec<(&'static str, String)>,
}

impl TopicDurability {
    pub fn new(topic: &str, replicas: u16, configs: &BTreeMap<String, String>) -> Self {
        let min_in_sync = configs.get(MIN_IN_SYNC_CONFIG).and_then(|value| value.parse::<u16>().ok());
        Self {
            topic: topic.to_owned(),
            replicas,
            in_sync: None,
            min_in_sync: min_in_sync.map(|wanted| wanted.min(replicas)),
            allows_unclean_election: configs
                .get(UNCLEAN_ELECTION_CONFIG)
                .and_then(|value| value.parse().ok()),
        }
    }

    fn check_in_sync(&self) -> Option<Finding> {
        let in_sync = self.in_sync?;
        let needed = self.min_in_sync.filter(|needed| in_sync < *needed)?;
        let message = format!(
            "{:?} takes no records, because only {in_sync} of the {needed} required replicas are in sync: start the \
             brokers that are down",
            self.topic
        );
        Some(Finding::error(FindingCode::TooFewReplicasInSync, message))
    }

    /// Whether this topic of Redrive is less durable than a dead-letter topic, or has lost too many replicas for a write.
    pub fn compare(&self, dead_letters: &Self) -> Option<Finding> {
        if let Some(finding) = self.check_in_sync() {
            return Some(finding);
        }
        let mut remedies = Vec::new();
        if self.replicas < dead_letters.replicas {
            remedies.push(format!("raise its replicas from {} to {}", self.replicas, dead_letters.replicas));
        }
        if let (Some(own), Some(wanted)) = (self.min_in_sync, dead_letters.min_in_sync)
            && own < wanted
        {
            remedies.push(format!("set its {MIN_IN_SYNC_CONFIG} to {wanted}"));
        }
        if self.allows_unclean_election == Some(true) && dead_letters.allows_unclean_election == Some(false) {
            remedies.push(format!("set its {UNCLEAN_ELECTION_CONFIG} to false"));
        }
        let own = &self.topic;
        let other = &dead_letters.topic;
        if !remedies.is_empty() {
            let message = format!(
                "{own:?} is less durable than the dead-letter topic {other:?}: {}",
                remedies.join(", and ")
            );
            return Some(Finding::warning(FindingCode::TopicLessDurable, message));
        }
        let message = format!(
            "it is unknown whether {own:?} has the {MIN_IN_SYNC_CONFIG} of {other:?}: grant the ACL DescribeConfigs on \
             both topics"
        );
        let could_be_lower =
            dead_letters.min_in_sync.unwrap_or(dead_letters.replicas) > self.min_in_sync.unwrap_or(1);
        could_be_lower.then(|| Finding::warning(FindingCode::DurabilityUnknown, message))
    }

    /// As [`Self::compare`], for a topic that serves all dead-letter topics. The user may not see each of them.
    pub fn compare_with_all(&self, visible: &[Self]) -> Option<Finding> {
        if let Some(finding) = self.check_in_sync() {
            return Some(finding);
        }
        if visible.is_empty() && self.replicas < USUAL_REPLICAS {
            let message = format!(
                "{:?} has fewer than {USUAL_REPLICAS} replicas, and its user sees no dead-letter topic to compare it with",
                self.topic
            );
            return Some(Finding::warning(FindingCode::DurabilityUnknown, message));
        }
        let findings = visible.iter().filter_map(|dead_letters| self.compare(dead_letters));
        findings.min_by_key(|finding| finding.code.is_inconclusive())
    }
}

/// The requests for a topic that is at least as durable as `dead_letters`, the best first. A small cluster refuses
/// replicas, and a hosted service can refuse any setting, so the last request asks for nothing.
pub fn list_durability_requests(dead_letters: &[TopicDurability]) -> Vec<DurabilityRequest> {
    let most_replicas = dead_letters.iter().map(|topic| topic.replicas).fold(USUAL_REPLICAS, u16::max);
    let most_in_sync = dead_letters.iter().filter_map(|topic| topic.min_in_sync).fold(1, u16::max);
    let mut requests = Vec::new();
    for replicas in (2..=most_replicas).rev().map(Some).chain([None]) {
        let mut configs = Vec::new();
        if let Some(replicas) = replicas {
            let usual = if replicas >= USUAL_REPLICAS { USUAL_MIN_IN_SYNC } else { 1 };
            configs.push((MIN_IN_SYNC_CONFIG, most_in_sync.clamp(usual, replicas).to_string()));
        }
        configs.push((UNCLEAN_ELECTION_CONFIG, false.to_string()));
        for count in (0..=configs.len()).rev() {
            requests.push(DurabilityRequest { replicas, configs: configs[..count].to_vec() });
        }
    }
    requests
}

#[cfg(test)]
mod tests {
    use rstest::rstest;

    use super::*;

    /// `settings` has the values of `min.insync.replicas` and of the unclean election, as far as they are known.
    fn topic(replicas: u16, settings: &str) -> TopicDurability {
        let configs = [MIN_IN_SYNC_CONFIG, UNCLEAN_ELECTION_CONFIG].into_iter().zip(settings.split(' '));
        TopicDurability::new(
            "t",
            replicas,
            &configs.map(|(name, value)| (name.into(), value.into())).collect(),
        )
    }

    #[rstest]
    #[case(2, None)]
    #[case(1, Some(FindingCode::TooFewReplicasInSync))]
    fn topic_takes_records_only_with_enough_replicas_in_sync(
        #[case] in_sync: u16,
        #[case] wanted: Option<FindingCode>,
    ) {
        let topic = TopicDurability {
            replicas: 3,
            in_sync: Some(in_sync),
            min_in_sync: Some(2),
            ..TopicDurability::default()
        };
        assert_eq!(topic.compare(&topic).map(|finding| finding.code), wanted);
        assert_eq!(topic.compare_with_all(&[]).map(|finding| finding.code), wanted);
    }

    #[rstest]
    #[case(topic(3, "2 false"), topic(2, "1 false"), "")]
    #[case(topic(1, "1"), topic(1, "2"), "")]
    #[case(topic(1, ""), topic(1, ""), "")]
    #[case(topic(1, ""), topic(3, ""), "raise its replicas from 1 to 3")]
    #[case(topic(3, "1"), topic(3, "2"), "set its min.insync.replicas to 2")]
    #[case(topic(3, "2 true"), topic(3, "2 false"), "set its unclean.leader.election.enable to false")]
    #[case(topic(3, ""), topic(3, "2"), "grant the ACL DescribeConfigs on both topics")]
    fn own_topic_is_reported_unless_it_is_as_durable(
        #[case] own: TopicDurability,
        #[case] dead_letters: TopicDurability,
        #[case] remedy: &str,
    ) {
        let message = own.compare(&dead_letters).map(|finding| finding.message).unwrap_or_default();
        assert_eq!(message.rsplit(": ").next(), Some(remedy));
    }

    #[test]
    fn shared_topic_is_compared_with_the_most_durable_one() {
        let check =
            |visible: &[TopicDurability]| topic(2, "").compare_with_all(visible).map(|found| found.code);
        assert_eq!(check(&[topic(1, "1")]), None);
        assert_eq!(check(&[topic(2, "2"), topic(3, "2")]), Some(FindingCode::TopicLessDurable));
        assert_eq!(check(&[]), Some(FindingCode::DurabilityUnknown));
    }

    #[rstest]
    #[case(topic(1, "1"), 3, "2")]
    #[case(topic(5, "3"), 5, "3")]
    #[case(topic(4, ""), 4, "2")]
    fn requests_go_from_the_most_durable_to_the_defaults(
        #[case] dead_letters: TopicDurability,
        #[case] replicas: u16,
        #[case] min_in_sync: &str,
    ) {
        let requests = list_durability_requests(&[dead_letters]);
        assert_eq!(requests[0].replicas, Some(replicas));
        assert_eq!(requests[0].configs[0], (MIN_IN_SYNC_CONFIG, min_in_sync.to_owned()));
        assert!(requests.contains(&DurabilityRequest { replicas: Some(replicas), configs: Vec::new() }));
        assert_eq!(requests.last(), Some(&DurabilityRequest { replicas: None, configs: Vec::new() }));
    }
}
