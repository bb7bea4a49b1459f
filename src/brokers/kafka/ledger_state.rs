//! The state of a ledger for commands and the console. Pure.

use redrive_topology::names::shell_word;

use super::config::KafkaEndpoint;
use super::ledger::{LEDGER_CONFIGS, LedgerAccess, LedgerStatus};
use crate::brokers::interface::LedgerState;

pub(super) fn to_ledger_state(status: LedgerStatus, endpoint: &KafkaEndpoint) -> LedgerState {
    let is_forbidden = matches!(
        status.access,
        LedgerAccess::ReadOnly | LedgerAccess::Missing | LedgerAccess::Refused(_) | LedgerAccess::Hidden
    );
    LedgerState {
        id: status.topic_id.clone(),
        is_missing: matches!(
            status.access,
            LedgerAccess::Creatable | LedgerAccess::Missing | LedgerAccess::Refused(_)
        ),
        refusal: status.refusal(),
        is_hidden: matches!(status.access, LedgerAccess::Hidden),
        admin_commands: is_forbidden.then(|| admin_commands(&status, endpoint)),
        has_history: status.start.is_some(),
        settled: status.settled,
        only_in_file: status.only_in_file,
        of_other_groups: status.of_other_groups,
        claimed_by: status.claimed_by,
        file: status.file,
        name: status.topic,
    }
}

fn admin_commands(status: &LedgerStatus, endpoint: &KafkaEndpoint) -> Vec<String> {
    let place = format!(
        "--bootstrap-server {} --command-config admin.properties --topic {}",
        shell_word(&endpoint.address()),
        shell_word(&status.topic)
    );
    let count = if matches!(status.access, LedgerAccess::Refused(_)) { 1 } else { LEDGER_CONFIGS.len() };
    let configs = LEDGER_CONFIGS.map(|(name, value)| format!("--config {name}={value}"))[..count].join(" ");
    let principal = format!("User:{}", endpoint.user());
    vec![
        format!("kafka-topics.sh {place} --create --if-not-exists --partitions 1 {configs}"),
        format!(
            "kafka-acls.sh {place} --add --allow-principal {} --operation Read --operation Write",
            shell_word(&principal)
        ),
    ]
}
