//! The limits of an account, and the sizes that Redrive's streams get within them.

use std::collections::BTreeMap;

use serde::Deserialize;

use super::desired::StreamRole;

/// The largest size of a DLQ or of the recent messages, unless an administrator raises it.
const MAX_BYTES: u64 = 1 << 30;

/// The DLQ gets this part of the account's free room.
const SHARE: u64 = 8;

/// Room for a message of the default `max_payload`, which would otherwise block the collector.
const MIN_DLQ_BYTES: u64 = 2 << 20;

/// The smallest size that holds some entries of the ledger.
const MIN_BYTES: u64 = 64 << 10;

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub struct AccountInfo {
    #[serde(flatten)]
    whole: AccountTier,
    /// By the number of replicas, such as `R3`.
    tiers: BTreeMap<String, AccountTier>,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub struct AccountTier {
    storage: u64,
    reserved_storage: u64,
    streams: u64,
    limits: AccountLimits,
}

/// A limit that is not positive is no limit.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
struct AccountLimits {
    max_storage: i64,
    max_streams: i64,
    storage_max_stream_bytes: i64,
    max_bytes_required: bool,
}

fn to_limit(setting: i64) -> Option<u64> {
    (setting > 0).then_some(setting.unsigned_abs())
}

impl AccountInfo {
    pub fn tier(&self, replicas: u32) -> &AccountTier {
        self.tiers.get(&format!("R{}", replicas.max(1))).unwrap_or(&self.whole)
    }
}

impl AccountTier {
    pub fn free_streams(&self) -> Option<u64> {
        Some(to_limit(self.limits.max_streams)?.saturating_sub(self.streams))
    }

    pub fn requires_sizes(&self) -> bool {
        self.limits.max_bytes_required
    }

    /// The `max_bytes` of a stream with `stored` bytes. `None` if the account has no limit, or no room to reserve.
    ///
    /// The server deletes messages to meet a lower limit. A stream with dead letters therefore gets twice their size.
    pub fn size(&self, role: StreamRole, replicas: u32, stored: u64) -> Option<u64> {
        let replicas = u64::from(replicas.max(1));
        // A reservation can count once for each replica.
        let taken = self.storage.max(self.reserved_storage.saturating_mul(replicas));
        let free = to_limit(self.limits.max_storage).map(|limit| limit.saturating_sub(taken) / replicas);
        let free = free.or(self.requires_sizes().then_some(u64::MAX))?;
        let largest = to_limit(self.limits.storage_max_stream_bytes).unwrap_or(u64::MAX);
        let large = (free / SHARE).min(MAX_BYTES);
        let fair = free / StreamRole::ALL.len() as u64;
        let share = match role {
            StreamRole::DeadLetters => large.max(MIN_DLQ_BYTES.min(fair)),
            StreamRole::Recent => large,
            StreamRole::Advisories => large / 2,
            StreamRole::Ledger => large / SHARE,
        };
        let size = share.max(MIN_BYTES).min(largest).max(stored.saturating_mul(2));
        (size <= largest.min(fair)).then_some(size)
    }
}

#[cfg(test)]
mod tests {
    use rstest::rstest;
    use serde_json::{Value, json};

    use super::*;

    const MIB: u64 = 1 << 20;

    #[rstest]
    #[case::unlimited(json!({"max_storage": -1}), 0, None)]
    #[case::limited(json!({"max_storage": 80 * MIB}), 0, Some(10 * MIB))]
    #[case::required(json!({"max_bytes_required": true}), 0, Some(MAX_BYTES))]
    #[case::small_streams(json!({"max_storage": 80 * MIB, "storage_max_stream_bytes": MIB}), 0, Some(MIB))]
    #[case::filled(json!({"max_storage": 80 * MIB}), 8 * MIB, Some(16 * MIB))]
    #[case::too_full_for_a_limit(json!({"max_storage": 80 * MIB}), 30 * MIB, None)]
    fn dlq_gets_a_share_that_deletes_no_message(
        #[case] limits: Value,
        #[case] stored: u64,
        #[case] size: Option<u64>,
    ) {
        let account: AccountInfo =
            serde_json::from_value(json!({"tiers": {"R1": {"limits": limits}}})).unwrap();
        assert_eq!(account.tier(1).size(StreamRole::DeadLetters, 1, stored), size);
    }
}
