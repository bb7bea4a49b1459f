//! A plan's findings about a consumer and its stream.

use redrive_dead_letter::nats::outgoing::OutgoingSubjects;
use redrive_topology::finding::Finding;
use redrive_topology::finding_code::FindingCode;
use redrive_topology::routes::notes::list_names;

use super::{ConsumerTarget, DeliveredSubject};
use crate::exits::{ExitKind, ExitQuery, TargetExits, TargetPermit};
use crate::plan::exit_findings::exit_findings;
use crate::plan::settings::RunSettings;
use crate::settings::setting_names::NamedSetting;

/// The settings of a run that affect these findings.
#[derive(Clone, Copy, Debug, Default)]
pub struct ConsumerRequest {
    pub(super) allows_fanout: bool,
    pub(super) is_adaptive: bool,
    pub(super) requires_client: bool,
    pub(super) max_pending: Option<u64>,
    pub(super) limit: Option<u64>,
    pub(super) window: u32,
}

impl ConsumerRequest {
    pub fn new(settings: &RunSettings) -> Self {
        Self {
            allows_fanout: settings.asked.allow_fanout,
            is_adaptive: settings.is_adaptive,
            requires_client: settings.guard.require_consumers,
            max_pending: settings.guard.pause_above_target_depth,
            limit: settings.limits.messages,
            window: settings.pace.window,
        }
    }
}

impl ConsumerTarget {
    /// `subjects` is empty before the dead-letter queue is read.
    pub fn findings(
        &self,
        query: &ExitQuery,
        request: ConsumerRequest,
        subjects: &OutgoingSubjects,
    ) -> Vec<Finding> {
        let mut exits = self.list_exits(query, subjects, request.allows_fanout);
        let mut permit = self.room_permit(query, subjects);
        let full = self
            .check_total_room(query, subjects, request.limit)
            .or_else(|| self.check_subject_room(query, subjects, request.limit))
            .or_else(|| self.check_recent_room(subjects, request.limit));
        if full.is_some() {
            // A refused replay has no pace to describe.
            exits.retain(|exit| exit.kind != ExitKind::Overflow);
            permit = TargetPermit::Allows(0);
        }
        let allowed_fanout = self.check_fanout(query, subjects).filter(|_| request.allows_fanout);
        let others = [
            full,
            allowed_fanout.map(|exit| Finding::info(exit.code, exit.cause)),
            self.check_dlq_room(query, request, subjects),
            self.check_possible_termination(subjects),
            self.check_offline_stream(),
            self.check_subjects(subjects),
            self.check_size(subjects),
            self.check_client(query, request),
            self.check_pending(query, request),
            self.check_returns(request),
            Some(self.describe_subject()),
        ];
        let mut findings = exit_findings(&TargetExits { exits, ..TargetExits::default() }, &permit);
        findings.extend(others.into_iter().flatten());
        findings
    }

    fn describe_subject(&self) -> Finding {
        let message = match self.delivered_subject() {
            DeliveredSubject::Replaced(subject) => {
                format!("the consumer sees the subject {subject:?} instead of the original one")
            }
            DeliveredSubject::Original => {
                "the messages keep their subjects, so core NATS subscribers get them again".to_owned()
            }
        };
        Finding::info(FindingCode::TargetSubject, message)
    }

    fn check_possible_termination(&self, subjects: &OutgoingSubjects) -> Option<Finding> {
        let message = format!(
            "the stream {:?} loses a replayed message if the consumer calls term. No message is known to be lost so far, and \
             the replay pauses when it sees a loss",
            self.name.stream()
        );
        (!self.keeps_terminated() && !self.has_lost_failures(subjects))
            .then(|| Finding::warning(FindingCode::FailuresDropped, message))
    }

    fn check_offline_stream(&self) -> Option<Finding> {
        let stream = self.context.offline_stream.as_ref()?;
        let message = format!(
            "the stream {stream:?} is offline, so it is unknown whether it sources the replayed messages"
        );
        Some(Finding::warning(FindingCode::StreamOffline, message))
    }

    fn check_subjects(&self, subjects: &OutgoingSubjects) -> Option<Finding> {
        let unreached = Vec::from_iter(subjects.filters().filter(|subject| !self.reaches_consumer(subject)));
        if unreached.is_empty() || self.context.replay_subject.is_some() {
            return None;
        }
        let remedy = match self.context.application_dlq {
            Some(_) => "replay them to their own consumer",
            None => {
                "add it to the stream's subjects and the consumer's filter, or set the pipeline's broker.nats.replaySubject"
            }
        };
        let message = format!(
            "messages stay if their subject does not reach the consumer {:?} ({}): {remedy}",
            self.name.consumer(),
            list_names(unreached)
        );
        Some(match self.published_subjects(subjects).is_empty() {
            true => Finding::error(FindingCode::TargetUnroutable, message),
            false => Finding::warning(FindingCode::TargetUnroutable, message),
        })
    }

    fn check_size(&self, subjects: &OutgoingSubjects) -> Option<Finding> {
        let (limit, setting) = self.size_limit(subjects.longest_subject);
        let message = format!(
            "some messages are too large for the stream {:?}, and stay: raise {setting} for messages of {} bytes",
            self.name.stream(),
            subjects.largest
        );
        (subjects.largest > limit).then(|| Finding::warning(FindingCode::MessagesTooLarge, message))
    }

    fn check_client(&self, query: &ExitQuery, request: ConsumerRequest) -> Option<Finding> {
        if let Some(why) = self.describe_pause() {
            return Some(Finding::warning(
                FindingCode::TargetPaused,
                format!("the replay would wait now, because {why}"),
            ));
        }
        let message = format!(
            "no client of the consumer {:?} asks for messages now: the replay waits for one, so start one, or use {}",
            self.name.consumer(),
            query.names.without_consumers()
        );
        // A client that holds messages may be busy.
        let is_unused = !self.has_client(self) && self.consumer.num_ack_pending == 0;
        (request.requires_client && is_unused)
            .then(|| Finding::warning(FindingCode::TargetNoConsumers, message))
    }

    fn check_pending(&self, query: &ExitQuery, request: ConsumerRequest) -> Option<Finding> {
        let limit = request.max_pending.filter(|limit| self.consumer.num_pending > *limit)?;
        let message = format!(
            "the consumer {:?} has more pending messages than {} ({limit}): the replay waits until it has fewer",
            self.name.consumer(),
            query.names.name(NamedSetting::PAUSE_ABOVE_TARGET_DEPTH)
        );
        Some(Finding::warning(FindingCode::TargetDepth, message))
    }

    /// An adaptive pace takes a message that does not come back for a success.
    fn check_returns(&self, request: ConsumerRequest) -> Option<Finding> {
        let is_unlimited = self.failure_time().is_none() && self.context.application_dlq.is_none();
        if request.is_adaptive && (is_unlimited || !self.keeps_terminated()) {
            let setting = if is_unlimited { "the consumer's max_deliver" } else { "keepTerminated" };
            let message = format!(
                "an adaptive replay must see every message that fails again: set {setting}, or use a fixed pace"
            );
            return Some(Finding::error(FindingCode::ReturnsUnseen, message));
        }
        let message = format!(
            "the consumer {:?} redelivers without limit, so only terminated messages fail again: set its max_deliver",
            self.name.consumer()
        );
        is_unlimited.then(|| Finding::warning(FindingCode::UnlimitedDeliveries, message))
    }
}
