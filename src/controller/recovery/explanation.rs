//! The sentences of `status.recovery`: what happens next, when and why. Pure.

use std::collections::BTreeMap;

use jiff::Timestamp;
use redrive_dead_letter::time::to_epoch_millis;
use redrive_replay::recovery::timing::RecoveryTiming;
use redrive_replay::selection::schedule::GiveUpReason;
use redrive_resources::{GivenUpMessages, RecoveryStatus, Time, timestamp};

/// Rounds up, because the status has whole seconds.
pub(super) fn to_time(time: Timestamp) -> Option<Time> {
    timestamp(to_epoch_millis(time).div_ceil(1_000)).map(Time)
}

pub(super) fn describe_time(time: Timestamp) -> String {
    to_time(time).map(|time| time.0.to_string()).unwrap_or_default()
}

pub(super) fn outage(until: Timestamp) -> String {
    format!(
        "messages fail and none succeeds, so recovery tests again at {}, or as soon as one succeeds",
        describe_time(until)
    )
}

pub(super) fn unknown(until: Timestamp) -> String {
    format!(
        "the result of the last test is unknown, because its messages have neither finished nor failed, so recovery \
         tests again at {}: check the consumers, and set recovery.failureTime if they delay failed messages",
        describe_time(until)
    )
}

pub(super) fn scheduled(timing: &RecoveryTiming, until: Timestamp) -> String {
    let time = describe_time(until);
    let count = timing.count().unwrap_or_default();
    if count.due == 0 && count.next_due == Some(until) {
        format!("the remaining messages wait for their delays, so recovery replays the first at {time}")
    } else if timing.pause_for_reads().is_some() {
        format!("reading the dead-letter queue is slow, so recovery does not read it again until {time}")
    } else if count.due > 0 {
        format!("recovery pauses between two replays, and tests the due messages at {time}")
    } else {
        format!("recovery waits for further dead letters, and tests the due ones at {time}")
    }
}

pub(super) fn replaying(name: &str, status: &RecoveryStatus) -> String {
    let limit = status.rate_limit.map(|rate| format!(" at up to {rate} per second")).unwrap_or_default();
    let overload = status.overload.as_ref().filter(|overload| status.rate_limit == Some(overload.limit));
    let why = overload.map(|overload| format!(", because {} per second made messages fail", overload.rate));
    format!(
        "the replay {name} tests the due messages now, and moves those whose tests succeed{limit}{}",
        why.unwrap_or_default()
    )
}

/// The most frequent reason comes first.
pub(super) fn given_up(counts: &BTreeMap<GiveUpReason, u64>) -> Vec<GivenUpMessages> {
    let mut entries =
        Vec::from_iter(counts.iter().filter(|(_, count)| **count > 0).map(|(reason, count)| {
            GivenUpMessages {
                reason: format!("{reason:?}"),
                count: count.cast_signed(),
                remedy: remedy(*reason).to_owned(),
            }
        }));
    entries.sort_by_key(|entry| -entry.count);
    entries
}

fn remedy(reason: GiveUpReason) -> &'static str {
    match reason {
        GiveUpReason::NoAttemptLeft => "fix the cause, then run redrive replay or add to recovery.delays",
        GiveUpReason::Poison => {
            "find the cause with redrive inspect, then fix it and run redrive replay, or discard them"
        }
        GiveUpReason::TooOld => "run redrive replay, or set recovery.select.newerThan",
        GiveUpReason::BeforeLedger => {
            "they are older than the ledger, and may have been replayed already, so run redrive replay or discard them"
        }
        GiveUpReason::UnknownAge => "run redrive replay, or set recovery.includeUnknownAge",
        GiveUpReason::DeliveryLimit => {
            "once they no longer crash consumers, run redrive replay or list delivery_limit in recovery.select.reasons"
        }
        GiveUpReason::NotSelected => "run redrive replay, or widen recovery.select",
        GiveUpReason::Unmovable => {
            "they can't be published again, so save them with redrive export and discard them"
        }
        GiveUpReason::Outdated => {
            "their key has a newer record, and redrive replay --dry-run shows how to replay or discard them"
        }
        GiveUpReason::PossiblyOutdated => {
            "their key may have a newer record: redrive replay --dry-run shows why that is unknown"
        }
        GiveUpReason::Incompatible => {
            "if their consumer can read them, run redrive replay --allow-incompatible"
        }
    }
}
