//! The limits of an account, and how much of them is taken.

use std::collections::BTreeMap;

use serde::Deserialize;

use super::desired::OWNER_KEY;
use super::settings::{StreamConfig, StreamInfo, StreamStorage};
use super::sizes::StreamRoom;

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
struct AccountTier {
    /// The content of all replicas.
    storage: u64,
    /// The sum of the streams' `max_bytes`, regardless of their replicas.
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
    fn tier(&self, replicas: u32) -> Option<&AccountTier> {
        self.tiers.get(&format!("R{}", replicas.max(1)))
    }

    pub fn free_streams(&self, replicas: u32) -> Option<u64> {
        let tier = self.tier(replicas).unwrap_or(&self.whole);
        Some(to_limit(tier.limits.max_streams)?.saturating_sub(tier.streams))
    }

    /// The room for streams with `replicas`. `streams` are those of the account, and `stored` is the content of the
    /// streams that are to get a size.
    ///
    /// The server charges a stream once against the limit of a tier. Without tiers, it charges each replica.
    pub fn room(&self, replicas: u32, streams: &[StreamInfo], stored: u64) -> StreamRoom {
        let tier = self.tier(replicas);
        let replicas = u64::from(replicas.max(1));
        let charged_copies = |config: &StreamConfig| {
            let copies = u64::from(config.num_replicas.max(1));
            if tier.is_some() { u64::from(copies == replicas) } else { copies }
        };
        let new_copies = if tier.is_some() { 1 } else { replicas };
        let account = tier.unwrap_or(&self.whole);

        let mut reserved = account.reserved_storage;
        let mut own = 0_u64;
        let mut pipelines = 0;
        for config in streams.iter().map(|stream| &stream.config) {
            let copies = charged_copies(config);
            if config.storage != StreamStorage::File || copies == 0 {
                continue;
            }
            let size = to_limit(config.max_bytes).unwrap_or_default();
            // The account has reported the first copy, even that of a stream that is offline.
            reserved = reserved.saturating_add(size.saturating_mul(copies - 1));
            if is_of_redrive(config) {
                own = own.saturating_add(size.saturating_mul(copies));
                pipelines += u64::from(config.name.starts_with("REDRIVE_DLQ_"));
            }
        }
        let content = account.storage.saturating_sub(stored * replicas) / replicas * new_copies;
        let limit = account.limits.max_storage.and_then(|limit| u64::try_from(limit).ok());
        StreamRoom {
            in_account: limit.map(|limit| limit.saturating_sub(reserved.max(content)) / new_copies),
            on_server: None,
            own: own / new_copies,
            pipelines,
            stored,
            largest: to_limit(account.limits.storage_max_stream_bytes).unwrap_or(u64::MAX),
            has_reservations: reserved > 0,
        }
    }
}

fn is_of_redrive(config: &StreamConfig) -> bool {
    config.metadata.contains_key(OWNER_KEY)
        || config.subjects.iter().any(|subject| subject.starts_with("redrive.audit."))
}

#[cfg(test)]
mod tests {
    use rstest::rstest;
    use serde_json::{Value, from_value, json};

    use super::*;

    fn streams() -> Vec<StreamInfo> {
        let configs = [
            json!({"max_bytes": 20, "num_replicas": 3}),
            json!({"max_bytes": 400, "num_replicas": 1}),
            json!({"max_bytes": 500, "num_replicas": 3, "storage": "memory"}),
            json!({"name": "REDRIVE_DLQ_S_c", "max_bytes": 10, "num_replicas": 3, "metadata": {OWNER_KEY: "a"}}),
        ];
        configs
            .map(|config| StreamInfo { config: from_value(config).unwrap(), ..StreamInfo::default() })
            .into()
    }

    fn tier(reserved: u64, storage: u64) -> Value {
        json!({"reserved_storage": reserved, "storage": storage, "limits": {"max_storage": 1_000}})
    }

    #[rstest]
    #[case::three_replicas(tier(430, 0), 3, [170, 10])]
    #[case::one_replica(tier(430, 0), 1, [510, 30])]
    #[case::offline_stream(tier(440, 0), 1, [500, 30])]
    #[case::content_without_a_size(tier(430, 900), 3, [33, 10])]
    #[case::tier_of_three(json!({"tiers": {"R3": tier(30, 0)}}), 3, [970, 10])]
    #[case::tier_of_one(json!({"tiers": {"R1": tier(400, 0)}}), 1, [600, 0])]
    #[case::content_in_a_tier(json!({"tiers": {"R3": tier(30, 900)}}), 3, [700, 10])]
    fn replicas_count_as_the_server_charges_them(
        #[case] account: Value,
        #[case] replicas: u32,
        #[case] free_and_own: [u64; 2],
    ) {
        let room = from_value::<AccountInfo>(account).unwrap().room(replicas, &streams(), 0);
        assert_eq!([room.in_account.unwrap(), room.own], free_and_own);
    }
}
