//! The settings with which a stream or its consumer refuses, loses or misuses a replayed message.

use std::time::Duration;

use redrive_dead_letter::capabilities::Capabilities;
use redrive_dead_letter::nats::format::desired::{
    lossy_settings, republished_subject, republishes_to_redrive,
};
use redrive_dead_letter::nats::format::{
    ConsumerAckPolicy, ConsumerName, StreamConfig, StreamRetention, StreamStorage,
};
use redrive_dead_letter::nats::outgoing::OutgoingSubjects;
use redrive_topology::finding_code::FindingCode;
use redrive_topology::routes::notes::list_names;
use serde_json::Value;

use super::{ConsumerTarget, StreamContextError, to_limit};
use crate::exits::{ExitBuilder, ExitKind, ExitQuery, TargetExit, describe_time};

/// Settings without a field in [`StreamConfig`] that permit a replay. Some act only on `Nats-*` headers, which a replay
/// removes.
const KNOWN_SETTINGS: [&str; 11] = [
    "allow_atomic",
    "allow_batched",
    "allow_msg_schedules",
    "compression",
    "consumer_limits",
    "first_seq",
    "max_consumers",
    "mirror_direct",
    "persist_mode",
    "placement",
    "subject_delete_marker_ttl",
];

const EXPORT_REMEDY: &str = "export the messages, and let the application publish them";

impl ConsumerTarget {
    pub fn list_exits(
        &self,
        query: &ExitQuery,
        subjects: &OutgoingSubjects,
        allows_fanout: bool,
    ) -> Vec<TargetExit> {
        let stream = self.stream_exits(query);
        let config = &self.stream.config;
        let max_age = to_limit(config.max_age).map(Duration::from_nanos);
        let exits = [
            check_unknown_settings(config, &stream),
            self.check_consumer(query),
            self.check_replay_subject(query),
            self.check_transform(&stream, subjects),
            self.check_fanout(query, subjects).filter(|_| !allows_fanout),
            self.check_collection(&stream),
            self.check_termination(&stream, subjects),
            max_age.and_then(|age| stream.check_retention(age, self.failure_time(), "max_age")),
            self.check_dlq_duplicates(query, subjects),
            self.check_repeated_ids(query, subjects),
            self.limit_exit(query),
            self.subject_exit(query),
            check_durability(config, &stream),
        ];
        check_unfit_settings(config, &stream).into_iter().chain(exits.into_iter().flatten()).collect()
    }

    /// The exits that have opened since the `first` read of a run, by which it selects its messages.
    pub fn list_changes(&self, first: &Self, query: &ExitQuery) -> Vec<TargetExit> {
        let builder = ExitBuilder::new("consumer", self.name.consumer(), query, Capabilities::NATS.words);
        let mut exits = Vec::new();
        if !self.keeps_subjects_of(first) {
            exits.push(builder.refuse(
                FindingCode::TargetUnroutable,
                "no longer gets all subjects that the replay has checked",
                "restore its filter, its stream's subjects and the replaySubject, or make a new replay",
            ));
        }
        if self.context.uncollected.is_ok() && self.context.uncollected != first.context.uncollected {
            exits.push(builder.warn(
                FindingCode::FailuresUnknown,
                "has failed messages that were not collected",
                "",
            ));
        }
        exits
    }

    fn keeps_subjects_of(&self, first: &Self) -> bool {
        if self.context.replay_subject.is_some() || first.context.replay_subject.is_some() {
            return self.context.replay_subject == first.context.replay_subject;
        }
        let captured = &first.stream.config.subjects;
        let mut received = first.consumer.config.filters();
        if received.is_empty() {
            received.extend(captured.iter().map(String::as_str));
        }
        captured.iter().all(|filter| self.stream.config.captures(filter))
            && received.iter().all(|filter| self.consumer.config.receives(filter))
    }

    fn check_consumer(&self, query: &ExitQuery) -> Option<TargetExit> {
        let builder = ExitBuilder::new("consumer", self.name.consumer(), query, Capabilities::NATS.words);
        let config = &self.consumer.config;
        if config.ack_policy != ConsumerAckPolicy::Explicit {
            let cause = "does not acknowledge single messages, so one that fails again is lost";
            return Some(builder.refuse(
                FindingCode::TargetAckPolicy,
                cause,
                "recreate it with ack_policy explicit",
            ));
        }
        if config.other.get("opt_start_seq").and_then(Value::as_u64)
            > self.stream.state.last_seq.checked_add(1)
        {
            let cause = "starts beyond the end of its stream, and would skip the messages";
            return Some(builder.refuse(
                FindingCode::TargetUnroutable,
                cause,
                "recreate it with a lower opt_start_seq",
            ));
        }
        let idle = describe_time(Duration::from_nanos(to_limit(config.inactive_threshold)?));
        let cause = format!("is deleted after {idle} without a client, even if messages wait");
        Some(builder.warn(FindingCode::TargetTemporary, &cause, "remove its inactive_threshold"))
    }

    fn check_replay_subject(&self, query: &ExitQuery) -> Option<TargetExit> {
        let subject =
            self.context.replay_subject.as_ref().filter(|subject| !self.reaches_consumer(subject))?;
        let repair = match self.stream.config.captures(subject) {
            true => format!("add {:?} to the consumer's filter_subjects", self.stored_replay_subject()?),
            false => format!("add it to the subjects of the stream {:?}", self.name.stream()),
        };
        let cause = format!("does not reach the consumer {:?}", self.name.consumer());
        Some(ExitBuilder::new("replaySubject", subject, query, Capabilities::NATS.words).refuse(
            FindingCode::TargetUnroutable,
            &cause,
            &repair,
        ))
    }

    /// The subject of a dead letter has passed the transform already, so a second pass must leave it as it is.
    fn check_transform(&self, builder: &ExitBuilder<'_>, subjects: &OutgoingSubjects) -> Option<TargetExit> {
        let transform = self.stream.config.subject_transform.as_ref()?;
        if let Some(subject) = &self.context.replay_subject {
            let cause =
                format!("has a subject_transform whose result for the replaySubject {subject:?} is unknown");
            let repair = "name a replaySubject that the transform does not match";
            return transform
                .transform(subject)
                .is_none()
                .then(|| builder.refuse(FindingCode::TargetTransforms, &cause, repair));
        }
        let mut changed = self.published_subjects(subjects);
        changed.retain(|subject| transform.transform(subject).as_ref() != Some(subject));
        if changed.is_empty() {
            return None;
        }
        let cause = format!(
            "has a subject_transform that can change subjects a second time ({})",
            list_names(&changed)
        );
        let repair = match self.context.application_dlq {
            Some(_) => EXPORT_REMEDY.to_owned(),
            None => format!("set the pipeline's broker.nats.replaySubject, or {EXPORT_REMEDY}"),
        };
        Some(builder.refuse(FindingCode::TargetTransforms, &cause, &repair))
    }

    pub(super) fn keeps_terminated(&self) -> bool {
        let config = &self.stream.config;
        match config.retention {
            _ if self.context.application_dlq.is_some() => true,
            StreamRetention::Limits => true,
            StreamRetention::Interest | StreamRetention::WorkQueue => {
                self.context.has_recent_stream && republishes_to_redrive(&self.name, config)
            }
        }
    }

    /// Whether the consumer is known to fail in a way that its stream can't keep.
    pub(super) fn has_lost_failures(&self, subjects: &OutgoingSubjects) -> bool {
        subjects.has_terminated || self.stream.config.deletes_exhausted() || self.context.uncollected != Ok(0)
    }

    fn check_collection(&self, builder: &ExitBuilder<'_>) -> Option<TargetExit> {
        let why = self.context.uncollected.as_ref().err()?.to_string();
        Some(builder.refuse(
            FindingCode::FailuresDropped,
            "has no working DLQ for a message that fails again",
            &why,
        ))
    }

    fn check_termination(
        &self,
        builder: &ExitBuilder<'_>,
        subjects: &OutgoingSubjects,
    ) -> Option<TargetExit> {
        if self.keeps_terminated() || !self.has_lost_failures(subjects) {
            return None;
        }
        let mut repair =
            "let the consumer publish its own copy, or set the pipeline's broker.nats.keepTerminated"
                .to_owned();
        if !republishes_to_redrive(&self.name, &self.stream.config) {
            repair += &format!(
                ", and make the stream republish \">\" to {:?}",
                republished_subject(&self.name, ">")
            );
        }
        let cause = if self.stream.config.deletes_exhausted() {
            "can lose a replayed message that fails again"
        } else {
            "loses a replayed message if the consumer calls term"
        };
        let exit = builder.refuse(FindingCode::FailuresDropped, cause, &repair);
        Some(builder.unless_accepted(exit, ExitKind::Rejection))
    }
}

/// Why Redrive's own streams would miss a failure. A full DLQ is no reason: a replay makes room in it.
pub fn collection_problem(
    name: &ConsumerName,
    dead_letters: &StreamConfig,
    advisories: &StreamConfig,
) -> Option<StreamContextError> {
    let is_captured = |subject: &String| {
        advisories.captures(subject)
            || advisories.sources.iter().any(|source| source.filter_subject == *subject)
    };
    let streams = [
        (dead_letters, dead_letters.captures_all(&name.dead_letter_subjects())),
        (advisories, name.advisory_subjects().iter().all(is_captured)),
    ];
    let (changed, _) =
        streams.into_iter().find(|(config, captures)| !captures || !lossy_settings(config).is_empty())?;
    Some(StreamContextError::Drifted { stream: changed.name.clone() })
}

fn check_unfit_settings(config: &StreamConfig, builder: &ExitBuilder<'_>) -> Vec<TargetExit> {
    let settings = [
        (config.sealed, FindingCode::TargetSealed, "is sealed, and takes no messages"),
        (
            config.mirror.is_some(),
            FindingCode::TargetIsMirror,
            "is a mirror, and takes messages only from its origin",
        ),
        (config.no_ack, FindingCode::TargetUnconfirmed, "has no_ack, so it confirms no message"),
        (
            config.allow_msg_counter,
            FindingCode::TargetCounts,
            "has allow_msg_counter, so a replay would count twice",
        ),
    ];
    let unfit = settings.into_iter().filter(|(is_set, ..)| *is_set);
    unfit.map(|(_, check, cause)| builder.refuse(check, cause, EXPORT_REMEDY)).collect()
}

fn check_unknown_settings(config: &StreamConfig, builder: &ExitBuilder<'_>) -> Option<TargetExit> {
    let used = config.other.iter().filter(|(_, value)| is_used(value)).map(|(name, _)| name);
    let unknown = Vec::from_iter(used.filter(|name| !KNOWN_SETTINGS.contains(&name.as_str())));
    (!unknown.is_empty()).then(|| {
        let cause = format!("has settings whose effect on a replay is unknown ({})", list_names(unknown));
        builder.refuse(FindingCode::TargetUnsupported, &cause, "remove them, or upgrade Redrive")
    })
}

/// The server reports an unused setting as an empty value, and an unused limit as -1.
fn is_used(setting: &Value) -> bool {
    match setting {
        Value::Null => false,
        Value::Bool(is_on) => *is_on,
        Value::Number(number) => !matches!(number.as_i64(), Some(0 | -1)),
        Value::String(text) => !text.is_empty(),
        Value::Array(items) => !items.is_empty(),
        Value::Object(fields) => fields.values().any(is_used),
    }
}

fn check_durability(config: &StreamConfig, builder: &ExitBuilder<'_>) -> Option<TargetExit> {
    let cause = match config.other.get("persist_mode") {
        _ if config.storage == StreamStorage::Memory => {
            "is in memory, so a restart can lose waiting messages"
        }
        Some(mode) if mode != "default" => {
            "confirms messages before it writes them, so a crash can lose some"
        }
        _ => return None,
    };
    Some(builder.warn(
        FindingCode::TargetTemporary,
        cause,
        "keep an export until the consumer has handled them",
    ))
}
