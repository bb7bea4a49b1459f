//! Counts what a replay would do with each message of the queue, in bounded memory.

use std::collections::BTreeMap;

use redrive_dead_letter::broker_rules::dead_lettering_queues;
use redrive_dead_letter::cause::message_statistics::{MessageHistogram, MessageStatistics, MessageValues};
use redrive_dead_letter::cause::{CauseValues, VariantSummary};
use redrive_dead_letter::compatibility::IncompatibleFormat;
use redrive_dead_letter::edit::MessageEdit;
use redrive_dead_letter::framework;
use redrive_dead_letter::message::broker::BrokerKind;
use redrive_dead_letter::message::fingerprint::Fingerprint;
use redrive_dead_letter::message::{Message, size};
use redrive_dead_letter::rewriting::Rewriting;
use redrive_topology::finding::Finding;
use redrive_topology::finding_code::FindingCode;

use super::discarded_groups::DiscardedGroups;
use super::groups::{GroupMember, MemberVerdict, SeenGroups};
use super::messages::{MAX_EXACT_PLAN, PlannedMessages};
use super::remarks::{self, RemarkCounts};
use crate::exits::OutgoingMessages;
use crate::keys::{KeyCounts, KeyId, OutdatedSelector};
use crate::selection::Criteria;
use crate::selection::classifier::{MessageClassifier, ReplayClassifier, UnjudgedMessages};
use crate::selection::message_groups::ordered_group;
use crate::selection::parsed::{ParsedMessage, ParsedValues};
use crate::selection::unmatched::UnmatchedNames;
use crate::settings::setting_names::SettingNames;
use crate::settings::{KeptReason, MessageDecision, ReplayTarget, RunFence};

/// The maximum number of fingerprints that are remembered to count duplicates; 8 bytes each.
const MAX_IDS: usize = 1_000_000;
/// The maximum number of variants that a plan lists for one cause.
pub const MAX_PLANNED_VARIANTS: usize = 5;

/// The result of a plan's scan.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SelectionCounts {
    /// Messages read.
    pub examined: u64,
    /// Selected messages.
    pub matching: u64,
    /// Their size, with headers.
    pub matching_bytes: u64,
    /// Selected messages that would go to the queue for messages replayed too often.
    pub over_limit: u64,
    /// Messages that would stay in the queue, by reason.
    pub left: BTreeMap<KeptReason, u64>,
    /// Messages that are not selected because a filter can't be applied to them.
    pub unjudged: UnjudgedMessages,
    /// Selected messages that share their replay id with another; a lower bound beyond a million messages.
    pub colliding: u64,
    /// Selected messages with a per-message TTL or a framework's deadline.
    pub expiring: u64,
    /// Selected messages that expect a reply on a closed channel.
    pub stale_replies: u64,
    /// Selected messages of an External queue that name no work queue.
    pub assumed_own: u64,
    /// Selected messages that may not work in their consumer.
    pub incompatible: BTreeMap<IncompatibleFormat, u64>,
    /// The largest frame of headers, in bytes.
    pub largest_headers: usize,
    /// Statistics of the selected messages.
    pub histogram: MessageHistogram,
    /// The largest variants of each cause in the histogram that has several.
    pub variants: Vec<VariantSummary>,
}

impl SelectionCounts {
    /// Selected messages that would stay in the queue.
    #[must_use]
    pub fn left_behind(&self) -> u64 {
        self.left.iter().filter(|(why, _)| why.is_selected()).map(|(_, count)| count).sum()
    }
}

/// Classifies messages one by one, and keeps none.
pub struct SelectionCounter {
    classifier: ReplayClassifier,
    fence: RunFence,
    counts: SelectionCounts,
    /// The broker of the counted messages.
    pub broker: BrokerKind,
    /// Empty unless the run replays a FIFO queue.
    pub groups: SeenGroups,
    discarded_groups: DiscardedGroups,
    keys: KeyCounts,
    remarks: RemarkCounts,
    ids: Vec<Fingerprint>,
    /// The first selected messages that can move. `staying` has the first that can't.
    movable: Vec<Fingerprint>,
    staying: Vec<Fingerprint>,
    /// The size of the largest exact plan.
    capacity: usize,
    statistics: MessageStatistics,
    outgoing: OutgoingMessages,
}

impl SelectionCounter {
    /// `headers` are those whose values may be shown.
    #[must_use]
    pub fn new(classifier: ReplayClassifier, fence: RunFence, headers: &[String]) -> Self {
        let statistics =
            MessageStatistics::for_queue(classifier.failure_context(), headers, fence.time).with_variants();
        Self {
            classifier,
            fence,
            counts: Default::default(),
            ids: Default::default(),
            broker: BrokerKind::RabbitMq,
            groups: SeenGroups::default(),
            discarded_groups: DiscardedGroups::default(),
            keys: KeyCounts::default(),
            remarks: RemarkCounts::default(),
            movable: Default::default(),
            staying: Default::default(),
            capacity: MAX_EXACT_PLAN,
            statistics,
            outgoing: Default::default(),
        }
    }

    pub fn with_capacity(self, capacity: usize) -> Self {
        Self { capacity, ..self }
    }

    /// Counts a message.
    pub fn add(&mut self, mut message: Message) {
        let fingerprint = Fingerprint::of(&message);
        self.classifier.prepare(&mut message);
        let parsed = ParsedMessage::with_fingerprint(&message, fingerprint);
        if let Err(why) = self.select(&parsed, false) {
            return self.count_unselected(message, why);
        }
        let ParsedValues { failure, cause, .. } = parsed.into_values(self.classifier.failure_context());
        let values = self.statistics.values_with_cause(&message, cause, failure);
        self.count(message, values, fingerprint);
    }

    /// Adds a message as if the selection listed its fingerprint. `cause` includes the variant.
    pub fn add_listed(&mut self, mut message: Message, fingerprint: Fingerprint, cause: &CauseValues) {
        let count_headers = |message: &Message| message.properties.headers.as_ref().map(BTreeMap::len);
        let headers_before = count_headers(&message);
        self.classifier.prepare(&mut message);
        let mut parsed = ParsedMessage::with_fingerprint(&message, fingerprint);
        if let Err(why) = self.select(&parsed, true) {
            return self.count_unselected(message, why);
        }
        let context = self.classifier.failure_context();
        if cause.cause.is_same_in(context, &message) && count_headers(&message) == headers_before {
            parsed.set_cause(cause.clone());
        }
        let ParsedValues { failure, cause, .. } = parsed.into_values(context);
        let values = self.statistics.values_with_cause(&message, cause, failure);
        self.count(message, values, fingerprint);
    }

    /// Counts a message that belongs to another replay as not selected.
    pub fn add_withheld(&mut self) {
        self.add_unlisted(self.counts.examined + 1);
    }

    /// Counts the rest of the `read` messages as not selected, after [`Self::add_listed`] has got all listed ones.
    pub fn add_unlisted(&mut self, read: u64) {
        let unlisted = read.saturating_sub(self.counts.examined);
        self.counts.examined += unlisted;
        *self.counts.left.entry(KeptReason::NotSelected).or_default() += unlisted;
    }

    fn select(&mut self, parsed: &ParsedMessage<'_>, is_listed: bool) -> Result<(), KeptReason> {
        self.broker = parsed.message.origin.broker();
        self.counts.examined += 1;
        self.classifier.select_next(parsed, is_listed, self.fence)
    }

    fn count_unselected(&mut self, message: Message, why: KeptReason) {
        if let MessageDecision::Leave(why) = self.decide(message, Some(why)) {
            *self.counts.left.entry(why).or_default() += 1;
        }
    }

    fn count(&mut self, message: Message, values: MessageValues, id: Fingerprint) {
        let properties = &message.properties;
        let headers = size::without_body(&message.origin, properties);
        let body = message.body.len();
        let expires = properties.expiration.is_some()
            || framework::values(&message, |row| row.deadline).any(|time| time.as_time().is_some());

        // The fingerprint of a record covers its offset.
        let can_collide = message.origin.log_position().is_none();
        let is_stale =
            properties.reply_to.as_ref().is_some_and(|to| to.starts_with("amq.rabbitmq.reply-to."));
        let is_assumed_own = self.classifier.failure_context().is_assumed_own(&message);
        let dead_lettered_by = dead_lettering_queues(&message);
        let key = self.count_key(&message);
        let decision = self.decide(message, None);
        for remark in self.classifier.take_remarks() {
            self.remarks.add(remark, &decision);
        }
        let counts = &mut self.counts;
        let mut list = &mut self.movable;
        match decision {
            MessageDecision::Publish { over_limit, message } => {
                counts.over_limit += u64::from(over_limit);
                self.outgoing.has_over_limit |= over_limit;
                if !over_limit {
                    self.outgoing.add(&message);
                    self.outgoing.add_dead_lettering_queues(dead_lettered_by);
                }
            }
            MessageDecision::Discard => {}
            MessageDecision::Leave(why) => {
                *counts.left.entry(why).or_default() += 1;
                if !why.is_selected() {
                    return;
                }
                list = &mut self.staying;
                if let Some(key) = key.filter(|_| why != KeptReason::MayOverwrite) {
                    self.keys.add_staying(key);
                }
            }
        }
        if list.len() < self.capacity {
            list.push(id);
        }
        if let Some(format) = self.classifier.take_incompatibility() {
            *counts.incompatible.entry(format).or_default() += 1;
        }
        counts.matching += 1;
        counts.matching_bytes += (headers + body) as u64;
        counts.assumed_own += u64::from(is_assumed_own);
        counts.expiring += u64::from(expires);
        counts.stale_replies += u64::from(is_stale);
        counts.largest_headers = counts.largest_headers.max(headers);
        if can_collide && self.ids.len() < MAX_IDS {
            self.ids.push(id);
        }
        self.statistics.add(values);
    }

    fn count_key(&mut self, message: &Message) -> Option<KeyId> {
        let key_records = self.classifier.selection().key_records()?;
        self.keys.add(message, &key_records.read(), self.classifier.target_queue());
        KeyId::of(message)
    }

    /// `None` if the plan has not read the history of the keys.
    pub fn key_counts(&self) -> Option<(&KeyCounts, OutdatedSelector)> {
        Some((&self.keys, self.classifier.selection().key_records()?.read().selector))
    }

    /// The settings that the broker of the counted messages can't apply.
    pub fn check_settings(
        &self,
        target: &ReplayTarget,
        edit: Option<&MessageEdit>,
        rewriting: &Rewriting,
    ) -> Vec<Finding> {
        let names = edit.and_then(|edit| remarks::check_header_names(self.broker, edit));
        remarks::check_function_headers(self.broker, target, edit, rewriting)
            .into_iter()
            .chain(names)
            .collect()
    }

    fn count_collisions(&self) -> u64 {
        let mut distinct = self.ids.clone();
        distinct.sort_unstable();
        distinct.dedup();
        (self.ids.len() - distinct.len()) as u64
    }

    /// `left` is why the selection has left the message out.
    fn decide(&mut self, message: Message, left: Option<KeptReason>) -> MessageDecision {
        let member = GroupMember::of(&message, self.classifier.selection(), self.fence);
        let group = ordered_group(&message)
            .filter(|_| self.classifier.selection().is_for_discard())
            .map(str::to_owned);
        let decision =
            left.map_or_else(|| self.classifier.route(message, self.fence), MessageDecision::Leave);
        if let Some(name) = group {
            self.discarded_groups.add(name, matches!(decision, MessageDecision::Discard));
        }
        if member.is_none_or(|member| self.groups.add(member, MemberVerdict::of(&decision))) {
            return decision;
        }
        self.classifier.take_incompatibility();
        MessageDecision::Leave(KeptReason::NotSelected)
    }

    /// The findings about groups and writers. `ready` is the depth of the queue.
    pub fn findings(&self, ready: Option<u64>, criteria: &Criteria, names: SettingNames) -> Vec<Finding> {
        let mut findings = self
            .groups
            .findings(ready.unwrap_or_default().saturating_sub(self.counts.examined), criteria.is_list());
        let split = self.groups.describe_split(names);
        findings.extend(split.map(|why| Finding::error(FindingCode::GroupSplit, why)));
        if let count @ 1.. = self.classifier.unjudged().without_time
            && self.broker == BrokerKind::Sqs
        {
            let why = criteria.explain_unrecorded_time(self.fence);
            findings.push(Finding::warning(
                FindingCode::UnknownAge,
                format!("some messages stay, because {why} ({count} in all)"),
            ));
        }
        findings.extend(self.remarks.findings(self.broker.capabilities().words));
        findings
    }

    pub fn unmatched(&self) -> UnmatchedNames {
        self.classifier.selection().unmatched()
    }

    /// What the selection has assumed, or has not found.
    pub fn selection_findings(&self) -> Vec<Finding> {
        self.classifier.selection().warnings(self.broker.capabilities().words)
    }

    /// Lets a discard continue behind the visible messages of its groups.
    pub fn cover_long_groups(&mut self, criteria: &Criteria, limit: Option<u64>) {
        let is_bounded = criteria.is_list() || limit.is_some_and(|limit| limit <= self.counts.matching);
        if let Some(groups) = self.discarded_groups.to_planned().filter(|_| !is_bounded) {
            self.groups = groups;
        }
    }

    pub fn partial_discard_finding(&self, limit: Option<u64>) -> Option<Finding> {
        let is_limited = limit.is_some_and(|limit| limit < self.counts.matching);
        self.discarded_groups.finding(self.counts.examined, is_limited, !self.groups.is_empty())
    }

    /// The selected messages, or the first `limit` if they exceed an exact plan. `None` if `limit` exceeds it too.
    pub fn planned_messages(&self, limit: Option<u64>) -> Option<PlannedMessages> {
        let sizes = [self.counts.matching].into_iter().chain(limit);
        let size = sizes.flat_map(usize::try_from).find(|size| *size <= self.capacity)?;
        Some(PlannedMessages(self.movable.iter().chain(&self.staying).take(size).copied().collect()))
    }

    /// The selected messages so far that can move, up to the size of an exact plan.
    pub fn movable(&self) -> usize {
        self.movable.len()
    }

    pub fn route_notes(&self, queue: &str) -> Vec<Finding> {
        self.classifier.queues().queue_routes().notes(queue)
    }

    /// The messages that would go to the target.
    pub fn outgoing(&self) -> &OutgoingMessages {
        &self.outgoing
    }

    /// The counts so far.
    #[must_use]
    pub fn counts(&self) -> SelectionCounts {
        let unjudged = self.classifier.unjudged().clone();
        let histogram = self.statistics.histogram();
        SelectionCounts {
            unjudged,
            colliding: self.count_collisions(),
            variants: histogram
                .causes
                .iter()
                .flat_map(|cause| self.statistics.variants(&cause.id).into_iter().take(MAX_PLANNED_VARIANTS))
                .collect(),
            histogram,
            ..self.counts.clone()
        }
    }
}
