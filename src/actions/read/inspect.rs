//! Shows the messages in a queue of dead letters without removing any.

mod causes;
mod details;
mod groups;
mod report;
mod sample;

use std::collections::HashMap;

use jiff::Timestamp;
use redrive_brokers::interface::{Broker, MessageVisitor, ScanError};
use redrive_dead_letter::broker_rules::{MissingTarget, missing_target};
use redrive_dead_letter::cause::message_statistics::MessageStatistics;
use redrive_dead_letter::cause::{Cause, CauseVariant, cause_of_id};
use redrive_dead_letter::failure::Failure;
use redrive_dead_letter::framework;
use redrive_dead_letter::message::body::schema;
use redrive_dead_letter::message::broker::BrokerKind;
use redrive_dead_letter::message::fingerprint::Fingerprint;
use redrive_dead_letter::message::{Message, death};
use redrive_dead_letter::rewrite::header::SUPERSEDED;
use redrive_dead_letter::time::TimestampExt;
use redrive_dead_letter::trace_link::TraceUrl;
use redrive_replay::inspection::coverage::ReadCoverage;
use redrive_replay::inspection::export::ExportRules;
use redrive_replay::inspection::key::KeyLocation;
use redrive_replay::inspection::search::{SearchGaps, SearchMatch, TextSearch};
use redrive_replay::inspection::story::{CopyPlace, StoryEvidence};
use redrive_replay::settings::setting_names::SettingNames;
use redrive_worker::clock;
use tokio_util::sync::CancellationToken;

pub(crate) use self::causes::{CauseReport, TraitReport, VariantReport};
use self::details::CauseDetails;
use self::groups::GroupCounts;
use self::report::SearchReport;
pub(crate) use self::report::{CountsBy, InspectReport};
use self::sample::MatchedField;
pub(crate) use self::sample::MessageSample;
use super::collection::CollectionReport;
use super::expiry::OldestSend;
use super::retries::{
    ApplicationRetries, RetryCount, count_consumer_retries, count_retries, needs_routes, shows_all_failures,
    unsearched_retries,
};
use super::story::add_copy;
use crate::actions::access::readable_queue::ReadableQueue;

/// Bounds each count by cause id.
const MAX_COUNTED_CAUSES: usize = 1_000;

/// The options of an inspection.
#[derive(Default)]
pub(crate) struct InspectRequest {
    /// The maximum number of messages to read.
    pub(crate) scan_limit: u64,
    /// The number of messages to show one by one.
    pub(crate) samples: usize,
    /// Whether to show their bodies, if the queue permits that.
    pub(crate) with_bodies: bool,
    /// Limits the report to the messages with this id.
    pub(crate) message_id: Option<String>,
    /// Limits the report to the messages whose permitted parts contain this text.
    pub(crate) search: Option<TextSearch>,
    /// Limits the report to the messages of this cause or variant.
    pub(crate) cause: Option<String>,
    /// The headers to show if the queue permits all.
    pub(crate) headers: Vec<String>,
    pub(crate) trace_url: Option<TraceUrl>,
}

/// Scans the queue. `stop` cancels the scan without reordering the queue.
pub(crate) async fn inspect(
    readable: &ReadableQueue,
    request: InspectRequest,
    broker: &dyn Broker,
    stop: &CancellationToken,
) -> Result<InspectReport, ScanError> {
    let mut readable = readable.clone();
    let open = readable.open_with_routes(broker, "redrive inspect", stop).await?;
    let queue = open.state().filter(|queue| !queue.is_stream);
    let mut counter = InspectionCounter::new(&readable, request, clock::now());
    counter.report.capabilities = broker.capabilities();
    let is_search = counter.request.search.is_some() || counter.request.message_id.is_some();
    counter.report.evidence = is_search.then(|| StoryEvidence::new(broker.capabilities()));
    counter.report.is_unlocked = queue.is_some() && !open.has_lock();
    let scan = open.scan(counter.request.scan_limit, stop, counter).await;
    let messages = queue.and(open.ready());
    open.close().await;
    let mut scan = scan?;
    scan.visitor.report.messages = messages;
    let retention = queue.and_then(|queue| queue.retention);
    scan.visitor.report.next_expiry =
        scan.visitor.oldest_send.to_expiry(retention, scan.coverage.is_complete());
    let mut report = scan.visitor.into_report(scan.coverage);
    report.collection = CollectionReport::read(broker, &readable.name).await;
    let retries = stop.run_until_cancelled(read_retries(&readable, broker)).await;
    let is_dlq = readable.pipeline.as_ref().is_none_or(|one| one.spec.dead_letter_name() == readable.name);
    report.retrying = retries.and_then(Result::ok).filter(|_| is_dlq);
    if !retries.is_some_and(|retries| shows_all_failures(queue.unwrap_or_default().room, retries)) {
        for cause in report.causes.iter_mut().chain(&mut report.rows) {
            cause.activity = cause.activity.with_hidden_failures();
        }
    }
    Ok(InspectReport { requeue_warning: scan.counts.requeue_warning(), ..report })
}

async fn read_retries(queue: &ReadableQueue, broker: &dyn Broker) -> RetryCount {
    if broker.capabilities().kind == BrokerKind::Nats {
        return count_consumer_retries(broker, &queue.name).await;
    }
    let pipeline = queue.pipeline.as_deref();
    let mut application = ApplicationRetries::default();
    application.refresh(broker, &queue.vhost, &queue.name, pipeline).await;
    if pipeline.is_none_or(needs_routes) {
        return application.count;
    }
    let depths = broker.count_queues(&queue.vhost).await.unwrap_or_default();
    count_retries(pipeline, &depths, || application.count)
}

/// Counts messages, and keeps the permitted parts of the first ones.
pub(crate) struct InspectionCounter {
    request: InspectRequest,
    rules: ExportRules,
    queue: ReadableQueue,
    now: Timestamp,
    statistics: MessageStatistics,
    details: CauseDetails,
    search_gaps: SearchGaps,
    groups: GroupCounts,
    oldest_send: OldestSend,
    report: InspectReport,
}

impl InspectionCounter {
    pub(crate) fn new(readable: &ReadableQueue, mut request: InspectRequest, now: Timestamp) -> Self {
        request.headers = readable.headers.clone().unwrap_or(request.headers);
        let policy = readable.pipeline.as_ref().and_then(|pipeline| pipeline.spec.replay_policy.as_ref());
        let policy_with_all_headers = policy.filter(|_| readable.headers.is_none());
        if let Some(policy) = policy_with_all_headers {
            request.headers.extend(policy.named_headers());
            request.headers.sort();
            request.headers.dedup();
        }
        request.with_bodies &= readable.allows_bodies;
        Self {
            statistics: MessageStatistics::for_queue(readable.failure_context(), &request.headers, now)
                .with_variants(),
            details: CauseDetails::new(&request.headers, request.trace_url.clone(), &readable.frameworks)
                .with_all_headers(policy_with_all_headers.is_some()),
            request,
            rules: readable.export_rules(),
            queue: readable.clone(),
            now,
            search_gaps: SearchGaps::default(),
            groups: GroupCounts::default(),
            oldest_send: OldestSend::default(),
            report: InspectReport {
                queue: readable.name.clone(),
                allows_bodies: readable.allows_bodies,
                ..InspectReport::default()
            },
        }
    }

    pub(crate) fn into_report(self, coverage: ReadCoverage) -> InspectReport {
        let words = self.report.capabilities.words;
        let key_note = self.key_note();
        let mut report = self.report.with_counts(&self.statistics);
        report.messages = report.messages.map(|_| report.read + coverage.missed());
        report.not_read =
            coverage.gaps().iter().map(|gap| gap.describe(SettingNames::Flags, words)).collect();
        report.counts.extend(self.groups.into_counts(coverage.is_complete()));
        report.coverage = coverage;
        report.key_note = key_note;
        report.routes = self.queue.queues.queue_routes();
        report.route_notes =
            report.routes.notes(&report.queue).into_iter().map(|note| note.message).collect();
        report.causes.iter_mut().chain(&mut report.rows).for_each(|cause| self.details.add_to_report(cause));
        report.time = self.now.to_whole_seconds();
        let is_filtered = self.request.search.is_some() || self.request.message_id.is_some();
        let has_counted_all = report.coverage.is_complete() && report.later == 0 && !is_filtered;
        for cause in report.causes.iter_mut().chain(&mut report.rows) {
            cause.set_activity(&self.statistics, has_counted_all, report.time);
            let Some(pipeline) = &self.queue.pipeline else { continue };
            cause.after_release = pipeline.describe_release_before(cause.first_failure);
            cause.logs_command =
                pipeline.logs_command(cause.first_failure).filter(|_| cause.pattern.is_none());
        }
        report.hidden_headers = self.details.hidden_headers();
        report.suggested_framework_headers = self.details.header_names.suggestion.row().clone();
        if self.request.search.is_some() {
            let mut not_searched = self.search_gaps.describe(words);
            not_searched.extend(report.not_read.iter().cloned());
            if report.shown() == 0 {
                not_searched.extend(self.queue.pipeline.as_deref().and_then(unsearched_retries));
            }
            report.search =
                Some(SearchReport { matches: report.shown(), not_searched, ..SearchReport::default() });
        }
        report
    }

    fn key_note(&self) -> Option<String> {
        if let Some(search) = self.request.search.as_ref().filter(|_| self.report.shown() == 0) {
            return self.queue.key_advice(search);
        }
        // Many topics have no keys, and the user has not asked for them.
        let location = self.queue.key.as_ref().filter(|key| **key != KeyLocation::RecordKey)?;
        let samples = &self.report.oldest;
        if samples.is_empty() || samples.iter().any(|sample| sample.key.is_some()) {
            return None;
        }
        let missing = format!("No listed message has a readable key at {location}.");
        Some(self.queue.why_key_is_hidden().unwrap_or(missing))
    }

    fn add_sample(&mut self, message: &Message, fingerprint: Fingerprint, matched: Option<SearchMatch>) {
        let InspectRequest { headers, with_bodies, .. } = &self.request;
        let unnamed = self.details.unnamed_headers(message).map(|(name, _)| name);
        let headers = &Vec::from_iter(headers.iter().chain(unnamed).cloned());
        self.report.oldest.push(MessageSample {
            key: self.queue.key_label(message),
            trace_url: self.details.trace_link(message),
            matched: matched.map(|one| MatchedField {
                field: one.field,
                excerpt: [one.before, one.matched, one.after].concat(),
            }),
            ..MessageSample::new(message, fingerprint, self.queue.failure_context(), headers, *with_bodies)
        });
    }

    fn count(&mut self, message: &Message) {
        let context = self.queue.failure_context();
        let values = self.statistics.values(message);
        if let Some(id) = values.variant().map(|variant| cause_of_id(&variant.id)) {
            // The command suggested for a trait selects only messages that are known to belong to the pipeline.
            let is_own = |failure: Failure| {
                !failure.is_foreign(context.queues) && !failure.is_ambiguous(context.queues)
            };
            let with_body = self.rules.with_bodies
                && matches!(values.cause(), Cause::Unreported { .. })
                && is_own(Failure::read(message, context));
            let failed = values.first_time().filter(|_| values.cause().source_queue().is_none());
            self.details.add(id, failed, message, with_body);
            let superseded = &mut self.report.superseded;
            if message.properties.header(SUPERSEDED).is_some() && has_room(superseded, id) {
                *superseded.entry(id.to_owned()).or_default() += 1;
            }
            let counts = match missing_target(message, context.frameworks) {
                Some(why) if why != MissingTarget::Unrecorded => {
                    self.report.without_target.entry(why).or_default()
                }
                _ => &mut self.report.without_return_queue,
            };
            // The replays of a pipeline need no explicit target.
            if self.queue.pipeline.is_none()
                && has_room(counts, id)
                && context.return_queue(message).is_none()
            {
                *counts.entry(id.to_owned()).or_default() += 1;
                if self.queue.queues.collected_route(message).is_some() {
                    *self.report.unroutable.entry(id.to_owned()).or_default() += 1;
                }
            }
        }
        self.statistics.add(values);
        self.groups.add(message);
    }
}

fn has_room(counts: &HashMap<String, u64>, cause: &str) -> bool {
    counts.len() < MAX_COUNTED_CAUSES || counts.contains_key(cause)
}

impl MessageVisitor for InspectionCounter {
    fn visit(&mut self, mut message: Message) {
        let fingerprint = self.report.evidence.as_ref().map(|_| Fingerprint::of(&message));
        let is_match = self.examine(&mut message);
        if let Some((evidence, fingerprint)) = self.report.evidence.as_mut().zip(fingerprint) {
            let place = CopyPlace::Queue(self.queue.name.clone());
            add_copy(evidence, &self.queue, &message, fingerprint, &place, is_match);
        }
    }
}

impl InspectionCounter {
    /// Removes the message's foreign headers, and counts it. Returns whether it matches the request.
    fn examine(&mut self, message: &mut Message) -> bool {
        let InspectRequest { message_id, samples, search, .. } = &self.request;
        let is_selected = message_id.is_none() || *message_id == message.properties.message_id;
        let sample_fingerprint =
            (is_selected && self.report.oldest.len() < *samples).then(|| Fingerprint::of(message));
        let context = self.queue.failure_context();
        context.queues.remove_foreign_headers(message);
        self.report.read += 1;
        self.oldest_send.add(message);
        self.report.redelivery_warning =
            self.report.redelivery_warning.take().or_else(|| framework::redelivery_warning(message));
        if !is_selected {
            self.report.with_other_ids += 1;
            return false;
        }
        if context.is_hidden(message) {
            self.report.of_other_queues += 1;
            return false;
        }
        if let Some(id) = &self.request.cause
            && !CauseVariant::read(message, &Cause::read(message, context), context.frameworks)
                .id
                .starts_with(id)
        {
            self.report.without_match += 1;
            return false;
        }
        if self.rules.with_bodies
            && let Err(failure) = schema::decode(message)
            && !context.has_unknown_queue(message)
        {
            *self.report.undecoded_bodies.entry(failure.to_string()).or_default() += 1;
        }
        let matched = match search.as_ref().map(|search| self.queue.search(search, message)).transpose() {
            Ok(matched) => matched,
            Err(gaps) => {
                self.report.without_match += 1;
                self.search_gaps += gaps;
                return false;
            }
        };
        self.report.work_queue_unknown += u64::from(context.has_unknown_queue(message));
        if let Some(fingerprint) = sample_fingerprint {
            self.add_sample(message, fingerprint, matched);
        }
        if death::is_after(message, self.now) {
            self.report.later += 1;
        } else {
            self.count(message);
        }
        true
    }
}
