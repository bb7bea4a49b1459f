//! Kept originals: where they are, and what each records about its move. With that, a story needs no audit record.

use crate::message::replay_header::{
    RESTORED_AT, RESTORED_BY, RESTORED_FOR, SET_ASIDE_AT, SET_ASIDE_BY, SUPERSEDED,
};
use crate::time::to_epoch_millis;
use jiff::Timestamp;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::rewrite::header::KEPT_FOR;
use crate::message::broker::SOURCE_ID;
use crate::message::{HeaderValue, Properties};

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum KeptOperation {
    Replay,
    Edit,
    Discard,
    /// It keeps no original, because the message stays on the broker.
    SetAside,
    /// It keeps no original either.
    Undo,
}

/// The value of the header `x-redrive-kept-for`, as JSON.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct KeptFor {
    pub operation: KeptOperation,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub requested_by: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub approved_by: Option<String>,
    pub justification: String,
}

/// The queue that gets a copy of each message before the message is replayed or discarded.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OriginalsPlace {
    pub queue: String,
    /// Set if Redrive declares the queue. In any other queue, its owner decides how long the copies stay.
    pub retention: Option<Duration>,
    /// `None` on a broker that copies can't fill.
    pub max_bytes: Option<u64>,
}

/// Stands for the namespace in the name of a replay without a cluster.
pub const DIRECT_NAMESPACE: &str = "redrive.cli";

/// Whether `run` is the replay `whole`, or a part of it. Both are `namespace/name`. Without a cluster, a replay has one
/// part for each target, and all but the first have a number after their name.
pub fn is_part_of(run: &str, whole: &str) -> bool {
    let has_parts = whole.split_once('/').is_some_and(|(namespace, _)| namespace == DIRECT_NAMESPACE);
    let is_numbered = |(name, number): (&str, &str)| name == whole && number.parse::<u16>().is_ok();
    run == whole || has_parts && run.rsplit_once('-').is_some_and(is_numbered)
}

/// A longer header is not Redrive's.
const MAX_BYTES: usize = 16 << 10;

impl KeptFor {
    /// As in "restored by ann, approved by ben". `None` if the requester is unknown.
    pub fn describe_users(&self) -> Option<String> {
        let approver = self.approved_by.as_ref().map(|approver| format!(", approved by {approver}"));
        Some(format!("{}{}", self.requested_by.as_ref()?, approver.unwrap_or_default()))
    }

    pub fn read(properties: &Properties) -> Option<Self> {
        serde_json::from_str(properties.header(KEPT_FOR)?.as_text().filter(|text| text.len() <= MAX_BYTES)?)
            .ok()
    }

    pub fn write(&self, properties: &mut Properties) {
        let json = serde_json::to_string(self).unwrap_or_default();
        properties.headers.get_or_insert_default().insert(KEPT_FOR.to_owned(), json.as_str().into());
    }
}

/// Gives a kept original the id of its dead letter, on a broker that has given the copy a new one.
pub fn adopt_source_id(properties: &mut Properties) {
    if properties.header(KEPT_FOR).is_some()
        && let Some(id) = properties.header(SOURCE_ID).and_then(HeaderValue::as_text)
    {
        properties.message_id = Some(id.to_owned());
    }
}

/// Turns a kept original into an ordinary dead letter. Its expiration is the retention of the originals.
pub fn release(properties: &mut Properties) {
    let Some(headers) = &mut properties.headers else { return };
    if headers.remove(KEPT_FOR).is_some() {
        headers.retain(|name, _| ![SET_ASIDE_AT, SET_ASIDE_BY, SUPERSEDED].contains(&name.as_str()));
        properties.expiration = None;
    }
}

/// Records in a message that an undo or a restore has brought it back. All consumers accept strings.
pub fn mark_restored(properties: &mut Properties, users: Option<&str>, now: Timestamp) {
    let headers = properties.headers.get_or_insert_default();
    headers.insert(RESTORED_AT.to_owned(), to_epoch_millis(now).to_string().as_str().into());
    headers.remove(RESTORED_BY);
    headers.remove(RESTORED_FOR);
    headers.extend(users.map(|users| (RESTORED_BY.to_owned(), users.into())));
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_replay_without_a_cluster_has_numbered_parts() {
        assert!(is_part_of("shop/fix", "shop/fix"));
        assert!(!is_part_of("shop/fix-2", "shop/fix"));
        assert!(is_part_of("redrive.cli/dead-000120-2", "redrive.cli/dead-000120"));
        assert!(!is_part_of("redrive.cli/dead-000121", "redrive.cli/dead-000120"));
    }
}
