//! The limits of an account, and the sizes that Redrive's streams get within them.

use std::collections::BTreeMap;

use serde::Deserialize;

use super::desired::StreamRole;

/// The largest size of a new DLQ or of the recent messages.
const MAX_BYTES: u64 = 1 << 30;

/// The room in an account without a limit. A size reserves storage, which the application's new streams then lack.
const DEFAULT_ROOM: u64 = 2 << 30;

/// The DLQ gets this part of the account's free room.
const SHARE: u64 = 8;

/// Room for a message of the default `max_payload`, which would otherwise block the collector.
const MIN_DLQ_BYTES: u64 = 2 << 20;

const MAX_LEDGER_BYTES: u64 = 4 << 20;

/// The smallest size that holds some entries of the ledger.
pub const MIN_BYTES: u64 = 64 << 10;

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
    /// Here, zero forbids file storage.
    max_storage: Option<i64>,
    max_streams: i64,
    storage_max_stream_bytes: i64,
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

    /// The bytes of each replica that no other stream uses or reserves. `stored` is the content of the streams that are to
    /// get a size.
    pub fn room(&self, replicas: u32, stored: u64) -> StreamRoom {
        let replicas = u64::from(replicas.max(1));
        // A reservation can count once for each replica.
        let taken = self
            .storage
            .saturating_sub(stored * replicas)
            .max(self.reserved_storage.saturating_mul(replicas));
        let limit = self.limits.max_storage.and_then(|limit| u64::try_from(limit).ok());
        StreamRoom {
            bytes: limit.map_or(DEFAULT_ROOM.max(stored.saturating_mul(SHARE)), |limit| {
                limit.saturating_sub(taken) / replicas
            }),
            largest: to_limit(self.limits.storage_max_stream_bytes).unwrap_or(u64::MAX),
        }
    }
}

#[derive(Clone, Copy, Debug)]
pub struct StreamRoom {
    pub bytes: u64,
    /// The limit for one stream.
    largest: u64,
}

impl StreamRoom {
    /// The `max_bytes` of a stream with `stored` bytes. `None` if it would take too much of the room.
    ///
    /// The server deletes messages to meet a lower limit. A stream with failures therefore gets twice their size.
    pub fn size(self, role: StreamRole, stored: u64) -> Option<u64> {
        let large = (self.bytes / SHARE).min(MAX_BYTES);
        let fair = self.bytes / StreamRole::ALL.len() as u64;
        let share = match role {
            StreamRole::DeadLetters => large.max(MIN_DLQ_BYTES.min(fair)),
            StreamRole::Recent => large,
            StreamRole::Advisories => large / 2,
            StreamRole::Ledger => (large / SHARE).min(MAX_LEDGER_BYTES),
        };
        let needed = if role == StreamRole::Recent { 0 } else { stored.saturating_mul(2) };
        let size = share.max(MIN_BYTES).min(self.largest).max(needed);
        (size <= self.largest.min(fair)).then_some(size)
    }
}

#[cfg(test)]
mod tests {
    use rstest::rstest;
    use serde_json::{Value, json};

    use super::*;

    const MIB: u64 = 1 << 20;

    #[rstest]
    #[case::unlimited(json!({"max_storage": -1}), 0, Some(256 * MIB))]
    #[case::limited(json!({"max_storage": 80 * MIB}), 0, Some(10 * MIB))]
    #[case::large(json!({"max_storage": -1}), 900 * MIB, Some(1800 * MIB))]
    #[case::only_memory(json!({"max_storage": 0}), 0, None)]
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
        assert_eq!(account.tier(1).room(1, stored).size(StreamRole::DeadLetters, stored), size);
    }
}
