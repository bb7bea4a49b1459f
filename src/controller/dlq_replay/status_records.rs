//! The finished replays of a pipeline, recorded in its status, so that a replay that is deleted and created again never
//! runs twice.
//!
//! The status keeps the last 50 as full records, and 1,000 more as hashes of eight bytes each. The messages that the
//! hashed replays have moved without approval are kept as hourly sums, so that the budget stays exact.

use k8s_openapi::jiff::{SignedDuration, Timestamp};
use kube::{Api, Client, ResourceExt};
use redrive_dead_letter::capabilities::Capabilities;
use redrive_resources::annotations::HAS_RUN;
use redrive_resources::{
    AdmittedBy, DlqReplay, DlqReplaySpec, HourlyMoves, ReplayRecord, RetryPipeline, RetryPipelineStatus, Time,
};
use serde_json::json;
use sha2::{Digest, Sha256};

use crate::controller::api_server::{WriteError, written};
use crate::controller::patch_status::{patch_status, set};

/// Replays with a full record.
const MAX_RECORDS: usize = 50;

/// Replays with only a hash.
const MAX_HASHES: usize = 1_000;

/// Length of a hash in bytes.
const HASH_LENGTH: usize = 8;

/// The period of the budget for replays without approval.
const BUDGET_WINDOW: SignedDuration = SignedDuration::from_hours(24);

/// The maximum number of clock hours that the budget window overlaps.
const MAX_HOURS: usize = 25;

/// Immediate attempts to write a record, before the usual backoff.
const ATTEMPTS: usize = 10;

/// The message for a replay of which only a hash is known.
pub(super) const HAS_RUN_BEFORE: &str =
    "a replay of this name and spec has run before: use another name for a new replay";

/// The SHA-256 of the spec's immutable fields, in hex.
pub(super) fn spec_hash(spec: &DlqReplaySpec) -> String {
    Sha256::digest(spec.immutable()).iter().map(|byte| format!("{byte:02x}")).collect()
}

/// The hash by which an earlier replay is remembered.
fn short_hash(name: &str, spec_hash: &str) -> [u8; HASH_LENGTH] {
    let digest = Sha256::digest(format!("{name}\n{spec_hash}"));
    let mut short = [0; HASH_LENGTH];
    short.copy_from_slice(&digest[..HASH_LENGTH]);
    short
}

/// Whether a replay of this name and spec has run. Returns the message for the condition.
pub(super) fn has_run(status: &RetryPipelineStatus, name: &str, spec_hash: &str) -> Option<String> {
    let same = |record: &&ReplayRecord| record.name == name && record.spec_hash == spec_hash;
    if let Some(record) = status.replays.iter().rev().find(same) {
        let broker = if status.ledger.is_some() { Capabilities::KAFKA } else { Capabilities::RABBITMQ };
        return Some(format!(
            "a replay of this name and spec ended as {} and {} {} {messages}: use another name for a new replay",
            record.result,
            record.operation.unwrap_or_default().participle(broker.words),
            record.moved,
            messages = broker.words.messages
        ));
    }
    let short = short_hash(name, spec_hash);
    let earlier = status.earlier_replays.as_ref().map(|bytes| bytes.0.as_slice()).unwrap_or_default();
    earlier.chunks_exact(HASH_LENGTH).any(|known| known == short).then(|| HAS_RUN_BEFORE.to_owned())
}

/// The annotation that a replay gets before it may move messages.
pub(super) fn run_mark(object: &DlqReplay) -> String {
    let hash = short_hash(&object.name_any(), &spec_hash(&object.spec));
    let hash: String = hash.iter().map(|byte| format!("{byte:02x}")).collect();
    format!("{}/{hash}", object.uid().unwrap_or_default())
}

/// Whether a replay has the annotation from [`run_mark`].
pub(super) fn is_marked(object: &DlqReplay) -> bool {
    object.annotations().contains_key(HAS_RUN)
}

/// Whether another replay of this name and spec has run, and this one is its copy from a backup.
pub(super) fn is_copy_of_run(object: &DlqReplay) -> bool {
    let mark = object.annotations().get(HAS_RUN).and_then(|mark| mark.split_once('/'));
    let own = run_mark(object);
    mark.zip(own.split_once('/'))
        .is_some_and(|((uid, hash), (own_uid, own_hash))| hash == own_hash && uid != own_uid)
}

/// The pipeline's record of an ended replay, or `None` for one that could not move a message and may be created again.
/// Automatic replays have no record: they would displace the other records, and only the operator can start them.
pub(super) fn record(object: &DlqReplay) -> Option<ReplayRecord> {
    let status = object.status.as_ref()?;
    let summary = status.summary.as_ref()?;
    let quarantined = status.progress.as_ref().map_or(0, |progress| progress.quarantined);
    let is_approved = status.admission.as_ref().map(|admission| admission.by == AdmittedBy::Approval);
    if object.is_automatic() || (is_approved.is_none() && !object.spec.cancel) {
        return None;
    }
    Some(ReplayRecord {
        name: object.name_any(),
        spec_hash: spec_hash(&object.spec),
        result: summary.result,
        finished: summary.finished.clone(),
        moved: summary
            .replayed
            .saturating_add(quarantined)
            .saturating_add(summary.uncounted.unwrap_or_default()),
        operation: Some(object.spec.operation()),
        from: object.spec.queue_hash(),
        approved: is_approved.unwrap_or(false),
    })
}

/// Messages that finished replays have moved without approval in the last 24 hours.
pub(super) fn moved_without_approval(status: &RetryPipelineStatus, now: Timestamp) -> i64 {
    let is_recent = |time: &Time| now.duration_since(time.0) < BUDGET_WINDOW;
    // Earlier versions and their CRDs keep no sums for the records that they drop.
    let lacks_sums = status.earlier_replays.is_some() && status.earlier_unapproved.is_none();
    if lacks_sums && status.replays.iter().all(|record| is_recent(&record.finished)) {
        return i64::MAX;
    }
    let records =
        status.replays.iter().filter(|record| !record.approved).map(|one| (&one.finished, one.moved));
    let sums = status.earlier_unapproved.iter().flatten().map(|hour| (&hour.finished, hour.moved));
    let recent = records.chain(sums).filter(|(finished, _)| is_recent(finished));
    recent.map(|(_, moved)| moved).fold(0, i64::saturating_add)
}

/// Adds a record to the status. Returns false if it has that record already.
fn add(status: &mut RetryPipelineStatus, record: ReplayRecord) -> bool {
    if has_run(status, &record.name, &record.spec_hash).is_some() {
        return false;
    }
    status.replays.push(record);
    while status.replays.len() > MAX_RECORDS {
        let oldest = status.replays.remove(0);
        let hashes = &mut status.earlier_replays.get_or_insert_default().0;
        hashes.extend(short_hash(&oldest.name, &oldest.spec_hash));
        hashes.drain(..hashes.len().saturating_sub(MAX_HASHES * HASH_LENGTH));
        let hours = status.earlier_unapproved.get_or_insert_default();
        if !oldest.approved && oldest.moved > 0 {
            add_to_hour(hours, oldest);
        }
    }
    true
}

fn add_to_hour(hours: &mut Vec<HourlyMoves>, ReplayRecord { finished, moved, .. }: ReplayRecord) {
    let hour = |time: &Time| time.0.as_second().div_euclid(3_600);
    match hours.last_mut().filter(|last| hour(&last.finished) >= hour(&finished)) {
        Some(last) => {
            last.moved = last.moved.saturating_add(moved);
            last.finished = finished.max(last.finished.clone());
        }
        None => hours.push(HourlyMoves { finished, moved }),
    }
    hours.drain(..hours.len().saturating_sub(MAX_HOURS));
}

/// Records a finished replay in its pipeline, once. Does nothing if the pipeline was deleted.
pub(super) async fn remember(
    client: &Client,
    replay: &DlqReplay,
    record: &ReplayRecord,
) -> Result<(), WriteError> {
    let api: Api<RetryPipeline> = Api::namespaced(client.clone(), &replay.namespace().unwrap_or_default());
    for _ in 0..ATTEMPTS {
        let pipeline = match written(api.get(&replay.spec.pipeline_ref.name)).await {
            Ok(pipeline) => pipeline,
            Err(WriteError::Gone) => return Ok(()),
            Err(error) => return Err(error),
        };
        let mut status = pipeline.status.clone().unwrap_or_default();
        if !add(&mut status, record.clone()) {
            return Ok(());
        }
        // The resource version makes a concurrent write a conflict, so that no record is lost.
        let version = json!({
            "op": "test", "path": "/metadata/resourceVersion", "value": pipeline.metadata.resource_version,
        });
        let mut steps = vec![version, set("replays", &json!(status.replays))];
        steps.extend(status.earlier_replays.map(|hashes| set("earlierReplays", &json!(hashes))));
        steps.extend(status.earlier_unapproved.map(|hours| set("earlierUnapproved", &json!(hours))));
        let exists = pipeline.status.is_some();
        match patch_status(client, &pipeline, exists, steps, exists).await {
            Ok(_) | Err(WriteError::Gone) => return Ok(()),
            Err(WriteError::Conflict) => {}
            Err(error) => return Err(error),
        }
    }
    Err(WriteError::Conflict)
}

#[cfg(test)]
mod tests {
    use redrive_resources::conditions::{ReplayReason, now};

    use super::*;

    fn record(number: usize) -> ReplayRecord {
        ReplayRecord {
            operation: None,
            name: format!("replay-{number}"),
            spec_hash: "ab".repeat(32),
            result: ReplayReason::Completed,
            finished: now(),
            moved: 7,
            from: None,
            approved: false,
        }
    }

    fn spec(more: serde_json::Value) -> DlqReplaySpec {
        let mut spec = json!({"pipelineRef": {"name": "orders"}, "justification": "the fix is deployed"});
        spec.as_object_mut().unwrap().extend(more.as_object().unwrap().clone());
        serde_json::from_value(spec).unwrap()
    }

    #[test]
    fn earlier_discard_with_a_ledger_claims_no_deletion() {
        let discard =
            ReplayRecord { operation: Some(redrive_resources::ReplayOperation::Discard), ..record(0) };
        let status = RetryPipelineStatus {
            replays: vec![discard.clone()],
            ledger: Some(Default::default()),
            ..Default::default()
        };
        assert!(has_run(&status, &discard.name, &discard.spec_hash).unwrap().contains("discarded 7"));
    }

    #[test]
    fn spec_hash_ignores_mutable_fields() {
        let plain = spec_hash(&spec(json!({})));
        let changed = spec(json!({
            "pace": {"messagesPerSecond": 5}, "guard": {"sample": 9}, "suspend": true, "cancel": true,
            "approval": {"approvedBy": "b", "maxMessages": 3, "planHash": "h"},
        }));
        assert_eq!(spec_hash(&changed), plain);
        assert_ne!(spec_hash(&spec(json!({"select": {"limit": 5}}))), plain);
        assert_ne!(spec_hash(&spec(json!({"requestedBy": "a"}))), plain);
    }

    #[test]
    fn copy_from_a_backup_is_detected_unless_its_name_or_spec_is_new() {
        let mut replay = DlqReplay::new("r", spec(json!({})));
        replay.metadata.uid = Some("first".to_owned());
        assert!(!is_copy_of_run(&replay));
        let mark = run_mark(&replay);
        replay.annotations_mut().insert(HAS_RUN.to_owned(), mark);
        assert!(!is_copy_of_run(&replay), "it is the same one");
        replay.metadata.uid = Some("restored".to_owned());
        assert!(is_copy_of_run(&replay));
        let mut renamed = replay.clone();
        renamed.metadata.name = Some("s".to_owned());
        assert!(!is_copy_of_run(&renamed));
        replay.spec = spec(json!({"select": {"limit": 5}}));
        assert!(!is_copy_of_run(&replay));
    }

    fn at(second: i64) -> Timestamp {
        Timestamp::from_second(1_800_000_000 + second).unwrap()
    }

    /// The status after these replays, given as (end time, moved messages, approved).
    fn after(replays: impl IntoIterator<Item = (i64, i64, bool)>) -> RetryPipelineStatus {
        let mut status = RetryPipelineStatus::default();
        for (number, (finished, moved, approved)) in replays.into_iter().enumerate() {
            add(
                &mut status,
                ReplayRecord { finished: Time(at(finished)), moved, approved, ..record(number) },
            );
        }
        status
    }

    #[test]
    fn only_unapproved_moves_of_the_last_day_count() {
        let status = after([(-86_400, 1_000, false), (-86_399, 5, false), (-60, 7, false), (-60, 500, true)]);
        assert_eq!([0, 2].map(|now| moved_without_approval(&status, at(now))), [12, 7]);
    }

    #[test]
    fn moves_count_after_their_records_are_dropped() {
        let status = after((0..300).map(|number| (number * 60, 2, number % 3 == 0)));
        assert_eq!(moved_without_approval(&status, at(18_000)), 400);
        assert_eq!(moved_without_approval(&status, at(86_400 + 3_600)), 320);
        assert_eq!(moved_without_approval(&status, at(86_400 + 18_000)), 0);
    }

    #[test]
    fn the_sums_are_bounded_and_cover_a_whole_day() {
        let status = after((0..5_000).map(|number| (number * 60, 1, false)));
        assert_eq!(status.earlier_unapproved.as_ref().unwrap().len(), MAX_HOURS);
        // A sum counts until its last replay is a day old.
        assert!((1_440..1_500).contains(&moved_without_approval(&status, at(4_999 * 60))));
    }

    #[test]
    fn recent_records_that_were_dropped_without_sums_use_up_the_budget() {
        let status = after((0..51).map(|number| (number, 0, false)));
        assert_eq!(moved_without_approval(&status, at(60)), 0);
        let without_sums = RetryPipelineStatus { earlier_unapproved: None, ..status };
        assert_eq!(moved_without_approval(&without_sums, at(60)), i64::MAX);
        assert_eq!(moved_without_approval(&without_sums, at(86_402)), 0);
    }

    #[test]
    fn history_keeps_50_full_records_and_1000_hashes() {
        let mut status = RetryPipelineStatus::default();
        for number in 0..1_200 {
            assert!(add(&mut status, record(number)));
        }
        assert_eq!(status.replays.len(), MAX_RECORDS);
        assert_eq!(status.earlier_replays.as_ref().unwrap().0.len(), MAX_HASHES * HASH_LENGTH);
        let known = |number: usize| has_run(&status, &record(number).name, &record(number).spec_hash);
        assert!(known(149).is_none() && known(1_200).is_none());
        for number in [150, 1_149, 1_150, 1_199] {
            assert!(known(number).is_some(), "{number}");
        }
        assert!(!add(&mut status.clone(), record(1_199)), "a record is made once");
        assert!(has_run(&status, "replay-1199", "another spec").is_none());
    }
}
