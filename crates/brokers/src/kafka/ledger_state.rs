//! The state of a ledger for commands and the console. Pure.

use redrive_replay::kafka::topic::{MIN_IN_SYNC_CONFIG, TopicDurability};
use redrive_topology::formatting::shell_word;

use super::config::KafkaEndpoint;
use super::ledger::{LEDGER_CONFIGS, LedgerAccess, LedgerStatus};
use crate::interface::LedgerState;

pub(super) fn needs_administrator(status: &LedgerStatus) -> bool {
    matches!(
        status.access,
        LedgerAccess::ReadOnly | LedgerAccess::Missing | LedgerAccess::Refused(_) | LedgerAccess::Hidden
    )
}

pub(super) fn to_ledger_state(status: LedgerStatus, admin_commands: Option<Vec<String>>) -> LedgerState {
    LedgerState {
        id: status.topic_id.clone(),
        is_missing: matches!(
            status.access,
            LedgerAccess::Creatable | LedgerAccess::Missing | LedgerAccess::Refused(_)
        ),
        refusal: status.refusal(),
        is_hidden: matches!(status.access, LedgerAccess::Hidden),
        admin_commands,
        has_history: status.start.is_some(),
        settled: status.settled,
        only_in_file: status.only_in_file,
        of_other_groups: status.of_other_groups,
        claimed_by: status.claimed_by,
        file: status.file,
        name: status.topic,
    }
}

pub(super) fn admin_commands(
    status: &LedgerStatus,
    dead_letters: &TopicDurability,
    endpoint: &KafkaEndpoint,
) -> Vec<String> {
    let place = format!(
        "--bootstrap-server {} --command-config admin.properties --topic {}",
        shell_word(&endpoint.address()),
        shell_word(&status.topic)
    );
    let count = if matches!(status.access, LedgerAccess::Refused(_)) { 1 } else { LEDGER_CONFIGS.len() };
    let mut configs =
        LEDGER_CONFIGS.map(|(name, value)| format!("--config {name}={value}"))[..count].join(" ");
    if let Some(count) = dead_letters.min_in_sync.filter(|count| *count > 1) {
        configs += &format!(" --config {MIN_IN_SYNC_CONFIG}={count}");
    }
    if dead_letters.replicas > 1 {
        configs += &format!(" --replication-factor {}", dead_letters.replicas);
    }
    let principal = format!("User:{}", endpoint.user());
    vec![
        format!("kafka-topics.sh {place} --create --if-not-exists --partitions 1 {configs}"),
        format!(
            "kafka-acls.sh {place} --add --allow-principal {} --operation Read --operation Write",
            shell_word(&principal)
        ),
    ]
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::kafka::config::ClientConfig;

    #[test]
    fn administrator_creates_a_ledger_that_is_as_durable_as_the_dead_letters() {
        let status = LedgerStatus {
            topic: "orders-dlt.redrive".to_owned(),
            access: LedgerAccess::Missing,
            topic_id: None,
            file: None,
            start: None,
            settled: 0,
            only_in_file: 0,
            of_other_groups: 0,
            claimed_by: None,
        };
        let dead_letters =
            TopicDurability { replicas: 3, min_in_sync: Some(2), ..TopicDurability::default() };
        let endpoint = ClientConfig::from_file(Some("127.0.0.1:9092"), None, &[]).unwrap().endpoint;
        let commands = admin_commands(&status, &dead_letters, &endpoint);
        assert!(
            commands[0].ends_with("--config min.insync.replicas=2 --replication-factor 3"),
            "{commands:?}"
        );
    }
}
