//! Assigns each selected message to its target queue.

use std::cmp::Reverse;
use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};

use redrive_brokers::interface::MessageVisitor;
use redrive_dead_letter::broker_rules::{MissingTarget, missing_target};
use redrive_dead_letter::cause::row::CauseRow;
use redrive_dead_letter::cause::{Cause, CauseStatistics, CauseSummary};
use redrive_dead_letter::message::Message;
use redrive_dead_letter::message::body::schema;
use redrive_dead_letter::message::fingerprint::Fingerprint;
use redrive_dead_letter::words::BrokerWords;
use redrive_replay::inspection::coverage::{CoverageGap, LeaseGap, ReadCoverage};
use redrive_replay::plan::counts::SelectionCounter;
use redrive_replay::plan::groups::{GroupMember, MemberVerdict, SeenGroups};
use redrive_replay::plan::messages::{MAX_EXACT_PLAN, MAX_LISTED_MESSAGES};
use redrive_replay::selection::parsed::{ParsedMessage, ParsedValues};
use redrive_replay::selection::unmatched::UnmatchedNames;
use redrive_replay::selection::{CompiledSelection, SelectionAnswer, UnjudgedBy};
use redrive_replay::settings::RunFence;
use redrive_replay::settings::setting_names::SettingNames;
use redrive_resources::conditions::cut;
use redrive_resources::{CauseCount, MAX_PLAN_ITEMS, MAX_PLAN_VALUE, ReplayTo, VariantCount};
use redrive_topology::finding::{Finding, Severity};
use redrive_topology::finding_code::FindingCode;
use redrive_topology::routes::notes::list_names;
use redrive_topology::routes::unroutable::CurrentRoute;
use redrive_worker::clock;

use super::DirectReplayError;
use super::draft::ArchiveDraft;
use super::unplanned::UnplannedMessages;
use crate::actions::access::readable_queue::ReadableQueue;
use crate::actions::replay::edit_examples::EditExampleCollector;
use crate::actions::replay::plan_listing::ListedMessage;

/// The maximum number of work queues that a finding names.
const MAX_NAMED_QUEUES: usize = 5;

/// Without a list of the queues, each message could name another target.
const MAX_UNLISTED_TARGETS: usize = 100;

/// Makes the counter for the messages of a target.
type CounterFactory = Box<dyn Fn(&str) -> Result<SelectionCounter, DirectReplayError> + Send>;

pub(super) struct AssignedMessages {
    /// Counts them for the plan of their part.
    pub(super) counter: SelectionCounter,
    /// The first [`MAX_EXACT_PLAN`], as the part's selection. A worker goes by the list of the plan, which is complete.
    pub(super) fingerprints: Vec<Fingerprint>,
    /// This target's share of the replay's message limit.
    pub(super) within_limit: usize,
    causes: CauseStatistics,
    by_work_queue: BTreeMap<Option<String>, u64>,
    /// The other queues to which their exchanges route them.
    other_receivers: BTreeSet<String>,
}

impl AssignedMessages {
    fn new(counter: SelectionCounter) -> Self {
        Self {
            counter,
            fingerprints: Vec::new(),
            within_limit: 0,
            causes: CauseStatistics::default(),
            by_work_queue: BTreeMap::new(),
            other_receivers: BTreeSet::new(),
        }
    }

    /// The causes with the ids of `redrive inspect --queue`, and with their error text, as no cluster stores this plan.
    pub(super) fn causes(&self) -> Vec<CauseCount> {
        let with_text = |found: &CauseSummary| {
            let mut count =
                CauseCount { summary: found.cause.summary_with_properties(), ..CauseCount::from(found) };
            if let (Cause::Error { error_type, .. }, Some(text)) = (&found.cause, found.cause.shown_pattern())
            {
                count.summary =
                    error_type.as_ref().map_or_else(|| text.clone(), |name| format!("{name}: {text}"));
            }
            count
        };
        self.causes.largest(MAX_PLAN_ITEMS, &[]).0.iter().map(with_text).collect()
    }

    pub(super) fn cause_rows(&self) -> Vec<CauseRow> {
        self.causes.rows(MAX_PLAN_ITEMS)
    }

    pub(super) fn variants(&self, causes: &[CauseCount]) -> Vec<VariantCount> {
        let variants = causes.iter().flat_map(|cause| self.causes.variants(&cause.id));
        variants
            .map(|variant| VariantCount { label: Some(variant.label.clone()), ..(&variant).into() })
            .collect()
    }

    pub(super) fn fanout_finding(&self) -> Option<Finding> {
        (!self.other_receivers.is_empty()).then(|| {
            Finding::warning(
                FindingCode::TargetFanout,
                format!(
                    "the exchange also routes selected messages to {}",
                    list_names(&self.other_receivers)
                ),
            )
        })
    }

    /// For a replay to the work queue.
    pub(super) fn assumed_source_finding(&self, target: &str, words: BrokerWords) -> Option<Finding> {
        let count = self.by_work_queue.get(&None)?;
        let message = format!(
            "some {messages} name no {queue} in which they have failed, and move to {target:?}, the only known source of this {queue} ({count} in all)",
            queue = words.queue,
            messages = words.messages
        );
        Some(Finding::warning(FindingCode::QueueAssumed, message))
    }

    /// Names the queues in which the messages have failed, unless all have failed in `target`.
    pub(super) fn work_queues_finding(&self, target: &str, words: BrokerWords) -> Option<Finding> {
        self.by_work_queue.keys().find(|queue| queue.as_deref() != Some(target))?;
        let mut queues = Vec::from_iter(&self.by_work_queue);
        queues.sort_by_key(|(_, count)| Reverse(**count));
        let named = queues.iter().take(MAX_NAMED_QUEUES).map(|(queue, count)| match queue {
            Some(queue) => format!("{queue:?} ({count})"),
            None => format!("an unknown {} ({count})", words.queue),
        });
        let more = (queues.len() > MAX_NAMED_QUEUES).then(|| format!("and other {}", words.queues));
        let message = format!(
            "the selected {messages} have failed in {}",
            Vec::from_iter(named.chain(more)).join(", "),
            messages = words.messages
        );
        let severity = if queues.len() > 1 { Severity::Warning } else { Severity::Info };
        Some(Finding::new(severity, FindingCode::WorkQueues, message))
    }
}

pub(super) struct TargetAssignment {
    /// The messages by target queue. A discard uses the empty name.
    pub(super) targets: BTreeMap<String, AssignedMessages>,
    /// The queues in which selected messages have failed; `None` for an unknown one.
    pub(super) work_queues: BTreeSet<Option<String>>,
    pub(super) edit: Option<EditExampleCollector>,
    pub(super) draft: Option<ArchiveDraft>,
    /// The maximum number of messages in all parts.
    pub(super) capacity: usize,
    /// Why the messages of a target can't be counted.
    pub(super) error: Option<DirectReplayError>,
    /// The messages that a small plan can have: the first ones of each target, and its first ones that can move.
    pub(super) first_messages: Vec<ListedMessage>,
    queue: ReadableQueue,
    new_counter: CounterFactory,
    selection: CompiledSelection,
    pub(super) to: ReplayTo,
    /// `None` if only the check of each part finds out whether its target exists.
    existing_queues: Option<BTreeSet<String>>,
    /// The queues that are known to send their dead letters to this one.
    sources: Vec<String>,
    pub(super) fence: RunFence,
    groups: SeenGroups,
    limit: u64,
    assigned: u64,
    unplanned: UnplannedMessages,
}

impl TargetAssignment {
    pub(super) fn new(
        queue: ReadableQueue,
        selection: CompiledSelection,
        to: ReplayTo,
        existing_queues: Option<BTreeSet<String>>,
        limit: Option<u64>,
        new_counter: CounterFactory,
    ) -> Self {
        let selection = selection.for_discard(matches!(to, ReplayTo::Discard {}));
        let fence = RunFence::at(0, clock::now());
        let limit = limit.unwrap_or(u64::MAX);
        Self {
            targets: Default::default(),
            work_queues: Default::default(),
            edit: None,
            draft: None,
            capacity: MAX_EXACT_PLAN,
            error: None,
            first_messages: Vec::new(),
            queue,
            new_counter,
            sources: selection.queues().queue_routes().work_queues,
            selection,
            to,
            existing_queues,
            fence,
            groups: SeenGroups::default(),
            limit,
            assigned: Default::default(),
            unplanned: Default::default(),
        }
    }

    pub(super) fn unplanned(&self, coverage: &ReadCoverage, unread: u64) -> UnplannedMessages {
        let mut unplanned = self.unplanned.clone();
        for gap in coverage.gaps().iter().filter(|_| self.assigned < self.limit) {
            match *gap {
                CoverageGap::BeyondScanLimit(count) => unplanned.unread = count.unwrap_or(unread),
                CoverageGap::Sample { unread, .. } => unplanned.unread = unread,
                CoverageGap::Leased(LeaseGap::BehindGroup(_)) if self.covers_unseen() => {}
                other => unplanned.other_gaps.push(other),
            }
        }
        UnplannedMessages {
            time_advice: self.selection.criteria().explain_unrecorded_time(self.fence),
            blocked: self.groups.blocked,
            after_cut_off: self.groups.late,
            too_many: unplanned.too_many + self.assigned.min(self.limit).saturating_sub(self.capacity as u64),
            ..unplanned
        }
    }

    /// Whether the messages that their group hides move with it, or can't be among the listed ones.
    fn covers_unseen(&self) -> bool {
        let criteria = self.selection.criteria();
        let listed = criteria.message_ids.len().max(criteria.fingerprints.len());
        self.assigned > 0 && (self.takes_groups() || self.assigned == listed as u64)
    }

    pub(super) fn describe_split(&self, names: SettingNames) -> Option<String> {
        self.groups.describe_split(names)
    }

    /// Divides the rest of the limit among the parts, for the messages that their groups hide.
    pub(super) fn plan_unseen_messages(&mut self) {
        for messages in self.targets.values_mut() {
            messages.counter.cover_long_groups(self.selection.criteria(), Some(self.limit));
        }
        if !self.takes_groups() {
            return;
        }
        let mut unused = usize::try_from(self.limit.saturating_sub(self.assigned)).unwrap_or_default();
        for (others, messages) in self.targets.values_mut().enumerate().rev() {
            let share = unused / (others + 1);
            messages.within_limit = messages.within_limit.saturating_add(share);
            unused -= share;
        }
    }

    fn takes_groups(&self) -> bool {
        self.targets.values().any(|part| !part.counter.groups.is_empty())
    }

    pub(super) fn unmatched(&self) -> UnmatchedNames {
        self.selection.unmatched()
    }

    pub(super) fn selection_findings(&self, words: BrokerWords) -> Vec<Finding> {
        self.selection.warnings(words)
    }

    fn may_exist(&self, queue: &String) -> bool {
        self.existing_queues.as_ref().map_or(*queue != self.queue.name, |all| all.contains(queue))
    }

    fn assign(&mut self, message: Message, mut values: ParsedValues) {
        let context = self.selection.failure_context();
        let fingerprint = values.fingerprint;
        let last = values.failure.queue.take();
        let recorded = context.return_queue_after(&message, last.clone());
        let failed_in = recorded
            .clone()
            .or_else(|| self.selection.assumed_source(&message))
            .filter(|queue| self.may_exist(queue));
        self.work_queues.insert(failed_in.clone());
        // A queue in which the message has only expired can belong to a pipeline too.
        let last = last.filter(|queue| self.may_exist(queue));
        self.work_queues.extend(last.map(Some));
        let collected = self.selection.queues().collected_route(&message);
        let target = self.choose_target(&message, failed_in, collected.as_ref());
        let Some(target) = target.filter(|target| self.admit(&message, fingerprint, target)) else {
            return self.leave_in_group(&message, MemberVerdict::Excluded);
        };
        if !self.join_group(&message, &target) {
            return;
        }
        self.assigned += 1;
        // The plan of a discard lists no messages beyond its limit.
        let is_surplus = self.assigned > self.limit && matches!(self.to, ReplayTo::Discard {});
        if self.assigned <= self.capacity as u64 && !is_surplus {
            self.add_to_target(target.clone(), message, values, recorded);
            if let Some(CurrentRoute::Reaches { others, .. }) = collected
                && let Some(messages) = self.targets.get_mut(&target)
            {
                messages.other_receivers.extend(others);
            }
        }
    }

    /// False after counting the message as unplanned.
    fn admit(&mut self, message: &Message, fingerprint: Fingerprint, target: &str) -> bool {
        if self.existing_queues.is_none()
            && self.targets.len() >= MAX_UNLISTED_TARGETS
            && !self.targets.contains_key(target)
        {
            self.unplanned.too_many += 1;
            return false;
        }
        if !matches!(self.to, ReplayTo::Discard {}) && self.selection.criteria().leaves_superseded(message) {
            self.unplanned.superseded += 1;
            return false;
        }
        if let Some(why) = self.edit.as_mut().and_then(|collector| collector.add(message, fingerprint)) {
            self.unplanned.uneditable.get_or_insert((0, why)).0 += 1;
            return false;
        }
        true
    }

    /// False if the message must stay for the order of its group. A group belongs to the part of its first message.
    fn join_group(&mut self, message: &Message, target: &str) -> bool {
        let Some(member) = GroupMember::of(message, &self.selection, self.fence) else { return true };
        let is_in_part =
            self.targets.get(target).is_some_and(|part| part.counter.groups.contains(member.key));
        let fits = is_in_part || !self.groups.contains(member.key);
        self.groups.add(member, if fits { MemberVerdict::Moves } else { MemberVerdict::OtherTarget })
    }

    fn leave_in_group(&mut self, message: &Message, verdict: MemberVerdict) {
        if let Some(member) = GroupMember::of(message, &self.selection, self.fence) {
            self.groups.add(member, verdict);
        }
    }

    /// Whether only the sender of a message has named this target, which is no known source of the queue.
    fn may_be_forged(&self, message: &Message, target: &String) -> bool {
        message.origin.is_target_unverified(target) && !self.sources.contains(target)
    }

    /// `None` after counting the message as unplanned.
    fn choose_target(
        &mut self,
        message: &Message,
        failed_in: Option<String>,
        collected: Option<&CurrentRoute>,
    ) -> Option<String> {
        let staying = match (&self.to, failed_in, collected) {
            (ReplayTo::WorkQueue {}, Some(queue), _) if self.may_be_forged(message, &queue) => {
                let claimed = &mut self.unplanned.claimed_targets;
                let is_listed =
                    claimed.len() < MAX_NAMED_QUEUES || claimed.contains_key(&Some(queue.clone()));
                claimed.entry(is_listed.then_some(queue)).or_default()
            }
            (ReplayTo::WorkQueue {}, Some(queue), _) => return Some(queue),
            (ReplayTo::WorkQueue {}, None, Some(_)) => &mut self.unplanned.collected,
            (ReplayTo::WorkQueue {}, None, None) => match missing_target(message, &self.queue.frameworks) {
                Some(why) => self.unplanned.without_target.entry(why).or_default(),
                None if message.origin.subject().is_some() => {
                    self.unplanned.without_target.entry(MissingTarget::UnknownConsumer).or_default()
                }
                None => &mut self.unplanned.without_queue,
            },
            (ReplayTo::Origin {}, _, Some(CurrentRoute::Reaches { queue, .. })) => {
                return Some(queue.clone());
            }
            (ReplayTo::Origin {}, _, Some(CurrentRoute::Unroutable)) => &mut self.unplanned.still_unroutable,
            (ReplayTo::Origin {}, _, None) => &mut self.unplanned.not_collected,
            (ReplayTo::Queue(queue), ..) => return Some(queue.name.clone()),
            _ => return Some(String::new()),
        };
        *staying += 1;
        None
    }

    /// `failed_in` is the work queue that the message names.
    fn add_to_target(
        &mut self,
        target: String,
        message: Message,
        ParsedValues { fingerprint, cause, .. }: ParsedValues,
        failed_in: Option<String>,
    ) {
        let messages = match self.targets.entry(target) {
            Entry::Occupied(known) => known.into_mut(),
            Entry::Vacant(new) => match (self.new_counter)(new.key()) {
                Ok(counter) => new.insert(AssignedMessages::new(counter.with_capacity(self.capacity))),
                Err(error) => {
                    self.error = Some(error);
                    return;
                }
            },
        };
        if messages.fingerprints.len() < MAX_EXACT_PLAN {
            messages.fingerprints.push(fingerprint);
        }
        messages.within_limit += usize::from(self.assigned <= self.limit);
        // A message that can't move does not count towards the limit. Groups are archived during the run.
        if messages.counter.movable() < messages.within_limit
            && self.groups.is_empty()
            && let Some(draft) = &mut self.draft
            && let Some(variant) = &cause.variant
        {
            draft.add(&message, fingerprint, &variant.id);
        }
        *messages.by_work_queue.entry(failed_in.map(|queue| cut(&queue, MAX_PLAN_VALUE))).or_default() += 1;
        let movable = messages.counter.movable();
        let listed =
            (movable < MAX_LISTED_MESSAGES).then(|| ListedMessage::new(&message, fingerprint, &self.queue));
        messages.counter.add_listed(message, fingerprint, &cause);
        messages.causes.add(cause, &[]);
        if messages.counter.movable() > movable || messages.fingerprints.len() <= MAX_LISTED_MESSAGES {
            self.first_messages.extend(listed);
        }
    }
}

impl MessageVisitor for TargetAssignment {
    fn visit(&mut self, message: Message) {
        let parsed = ParsedMessage::new(&message);
        match self.selection.select_next(&parsed, self.fence) {
            SelectionAnswer::Yes => {
                let values = parsed.into_values(self.selection.failure_context());
                return self.assign(message, values);
            }
            SelectionAnswer::Unjudged(UnjudgedBy::Age) if message.origin.sent_at().is_some() => {
                self.unplanned.without_failure_time += 1;
            }
            SelectionAnswer::Unjudged(by) => {
                self.unplanned.unjudged += 1;
                if let UnjudgedBy::Expression(error) = by {
                    self.unplanned.expression_error.get_or_insert(error);
                }
                self.unplanned.schema_failure =
                    self.unplanned.schema_failure.or_else(|| schema::decode(&message).err());
            }
            SelectionAnswer::No | SelectionAnswer::OtherQueue => {}
        }
        self.leave_in_group(&message, MemberVerdict::NotSelected);
    }
}
