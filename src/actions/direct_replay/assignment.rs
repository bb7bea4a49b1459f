//! Assigns each selected message to its target queue.

use std::cmp::Reverse;
use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};

use super::DirectReplayError;
use super::draft::ArchiveDraft;
use crate::actions::edit_examples::EditExampleCollector;
use crate::actions::plan_listing::ListedMessage;
use crate::actions::readable_queue::ReadableQueue;
use crate::api::conditions::cut;
use crate::api::{CauseCount, Finding, MAX_PLAN_ITEMS, MAX_PLAN_VALUE, ReplayTo, Severity, VariantCount};
use crate::brokers::interface::MessageVisitor;
use crate::replay::body::schema::{self, SchemaFailure};
use crate::replay::cause::{Cause, CauseStatistics, CauseSummary, CauseValues};
use crate::replay::coverage::{CoverageGap, ReadCoverage};
use crate::replay::edit::EditFailure;
use crate::replay::failure::Failure;
use crate::replay::fingerprint::Fingerprint;
use crate::replay::message::Message;
use crate::replay::plan::counts::SelectionCounter;
use crate::replay::plan::messages::{MAX_EXACT_PLAN, MAX_LISTED_MESSAGES};
use crate::replay::plan::preflight::SUPERSEDED_ADVICE;
use crate::replay::run::RunFence;
use crate::replay::selection::{CompiledSelection, SelectionAnswer};
use crate::replay::setting_names::SettingNames;
use crate::replay_worker::clock;
use crate::topology::routes::notes::list_names;
use crate::topology::routes::unroutable::CurrentRoute;

/// The maximum number of work queues that a finding names.
const MAX_NAMED_QUEUES: usize = 5;

/// Messages that the user may expect to move, and that no plan covers.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct UnplannedMessages {
    /// Messages whose work queue is unknown or no longer exists.
    pub(crate) without_queue: u64,
    /// Whether their work queue may be hidden from the user.
    pub(super) may_lack_acl: bool,
    /// Messages that an alternate exchange has collected, in a replay to the work queue.
    collected: u64,
    /// All other messages, in a replay to the origin.
    not_collected: u64,
    still_unroutable: u64,
    /// Messages to which the selection can't be applied.
    pub(crate) unjudged: u64,
    /// Why the first of them with a schema is not decoded.
    pub(crate) schema_failure: Option<SchemaFailure>,
    /// Messages beyond the largest plan.
    pub(crate) too_many: u64,
    /// Messages beyond the scan limit.
    pub(crate) unread: u64,
    /// Messages that other clients hold unacknowledged.
    held: u64,
    /// Messages that left the queue during the read.
    gone: u64,
    has_open_transaction: bool,
    pub(crate) missing_fingerprints: u64,
    superseded: u64,
    /// The number of messages to which the edit does not apply, and the reason for the first one.
    uneditable: Option<(u64, EditFailure)>,
}

impl UnplannedMessages {
    pub(crate) fn warnings(self, names: SettingNames) -> Vec<String> {
        let Self {
            without_queue,
            unjudged,
            too_many,
            unread,
            held,
            gone,
            missing_fingerprints,
            superseded,
            uneditable,
            ..
        } = self;
        let is_form = names == SettingNames::Form;
        let choose_target = match is_form {
            true => "select only these, and then enter a target queue",
            false => "select these with --cause, and then use --to queue:NAME",
        };
        let repeat = if is_form { "make another plan afterwards" } else { "run the command again" };
        let or_hidden = if self.may_lack_acl { ", or the user lacks the ACL Write on it" } else { "" };
        let reasons: [(u64, &str); _] = [
            (
                without_queue,
                &format!(
                    "stay, because their work queue is unknown or deleted{or_hidden}: replay the others first, or {choose_target}"
                ),
            ),
            (unjudged, "stay, because they lack the time, reason or value that the selection needs"),
            (too_many, &format!("stay, because they don't fit into one plan: {repeat}")),
            (unread, &format!("were not read: {}", names.scan_limit_remedy())),
            (held, "were not read, because another client holds them unacknowledged: stop that client"),
            (gone, "were not read, because they expired or another client took them"),
            (missing_fingerprints, "with the listed fingerprints are not in the queue"),
            (superseded, SUPERSEDED_ADVICE),
        ];
        let reasons = reasons.into_iter().chain(self.route_reasons(is_form)).filter(|(count, _)| *count > 0);
        let uneditable = uneditable.map(|(count, why)| {
            format!("some messages can't be edited, and stay ({count} in all): in the first, {why}")
        });
        reasons
            .map(|(count, why)| format!("some messages {why} ({count} in all)"))
            .chain(self.schema_failure.map(|why| format!("some bodies are not decoded, because {why}")))
            .chain(uneditable)
            .chain(self.has_open_transaction.then(|| CoverageGap::OpenTransaction.describe(names)))
            .collect()
    }

    fn route_reasons<'a>(self, is_form: bool) -> [(u64, &'a str); 3] {
        let collected = match is_form {
            true => "stay, because they were unroutable and have no work queue: choose \"Route again\"",
            false => "stay, because they were unroutable and have no work queue: use --to origin",
        };
        [
            (self.collected, collected),
            (
                self.not_collected,
                "stay, because they are not from the alternate exchange of their own exchange: replay them to their work queue or to a named queue",
            ),
            (
                self.still_unroutable,
                "stay, because no binding of their exchange is known to match: bind a queue for them, or replay them to a named queue",
            ),
        ]
    }
}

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
            if let Cause::Error { error_type, pattern: Some(text) } = &found.cause {
                count.summary =
                    error_type.as_ref().map_or_else(|| text.clone(), |name| format!("{name}: {text}"));
            }
            count
        };
        self.causes.largest(MAX_PLAN_ITEMS, &[]).0.iter().map(with_text).collect()
    }

    pub(super) fn variants(&self, causes: &[CauseCount]) -> Vec<VariantCount> {
        let variants = causes.iter().flat_map(|cause| self.causes.variants(&cause.id));
        variants
            .map(|variant| VariantCount { label: Some(variant.label.clone()), ..(&variant).into() })
            .collect()
    }

    pub(super) fn fanout_finding(&self) -> Option<Finding> {
        (!self.other_receivers.is_empty()).then(|| Finding {
            severity: Severity::Warning,
            check: "TargetFanout".to_owned(),
            message: format!(
                "the exchange also routes selected messages to {}",
                list_names(&self.other_receivers)
            ),
        })
    }

    /// Names the queues in which the messages have failed, unless all have failed in `target`.
    pub(super) fn work_queues_finding(&self, target: &str) -> Option<Finding> {
        self.by_work_queue.keys().find(|queue| queue.as_deref() != Some(target))?;
        let mut queues = Vec::from_iter(&self.by_work_queue);
        queues.sort_by_key(|(_, count)| Reverse(**count));
        let named = queues.iter().take(MAX_NAMED_QUEUES).map(|(queue, count)| match queue {
            Some(queue) => format!("{queue:?} ({count})"),
            None => format!("an unknown queue ({count})"),
        });
        let more = (queues.len() > MAX_NAMED_QUEUES).then(|| "and other queues".to_owned());
        let message =
            format!("the selected messages have failed in {}", Vec::from_iter(named.chain(more)).join(", "));
        let severity = if queues.len() > 1 { Severity::Warning } else { Severity::Info };
        Some(Finding { severity, check: "WorkQueues".to_owned(), message })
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
    existing_queues: BTreeSet<String>,
    fence: RunFence,
    limit: u64,
    assigned: u64,
    unplanned: UnplannedMessages,
}

impl TargetAssignment {
    pub(super) fn new(
        queue: ReadableQueue,
        selection: CompiledSelection,
        to: ReplayTo,
        existing_queues: BTreeSet<String>,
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
            selection,
            to,
            existing_queues,
            fence,
            limit,
            assigned: Default::default(),
            unplanned: Default::default(),
        }
    }

    pub(super) fn unplanned(&self, coverage: &ReadCoverage, unread: u64) -> UnplannedMessages {
        let mut unplanned = self.unplanned;
        for gap in coverage.gaps().iter().filter(|_| self.assigned < self.limit) {
            match *gap {
                CoverageGap::BeyondScanLimit(count) => unplanned.unread = count.unwrap_or(unread),
                CoverageGap::Held(count) => unplanned.held = count,
                CoverageGap::ExpiredOrTaken(count) => unplanned.gone = count,
                CoverageGap::OpenTransaction => unplanned.has_open_transaction = true,
                // The plan has a finding for other consumers.
                CoverageGap::OtherConsumers | CoverageGap::HeldNotReported => {}
            }
        }
        UnplannedMessages {
            too_many: self.assigned.min(self.limit).saturating_sub(self.capacity as u64),
            missing_fingerprints: self.selection.missing_fingerprints(),
            ..unplanned
        }
    }

    fn assign(&mut self, message: Message, fingerprint: Fingerprint) {
        let recorded = self.selection.failure_context().return_queue(&message);
        let failed_in = recorded.clone().filter(|queue| self.existing_queues.contains(queue));
        self.work_queues.insert(failed_in.clone());
        // A queue in which the message has only expired can belong to a pipeline too.
        let last = Failure::read(&message, self.selection.failure_context()).queue;
        self.work_queues.extend(last.filter(|queue| self.existing_queues.contains(queue)).map(Some));
        let collected = self.selection.queues().collected_route(&message);
        let Some(target) = self.choose_target(failed_in, collected.as_ref()) else { return };
        if !matches!(self.to, ReplayTo::Discard {}) && self.selection.criteria().leaves_superseded(&message) {
            self.unplanned.superseded += 1;
            return;
        }
        if let Some(why) = self.edit.as_mut().and_then(|collector| collector.add(&message, fingerprint)) {
            self.unplanned.uneditable.get_or_insert((0, why)).0 += 1;
            return;
        }
        self.assigned += 1;
        // The plan of a discard lists no messages beyond its limit.
        let is_surplus = self.assigned > self.limit && matches!(self.to, ReplayTo::Discard {});
        if self.assigned <= self.capacity as u64 && !is_surplus {
            self.add_to_target(target.clone(), message, fingerprint, recorded);
            if let Some(CurrentRoute::Reaches { others, .. }) = collected
                && let Some(messages) = self.targets.get_mut(&target)
            {
                messages.other_receivers.extend(others);
            }
        }
    }

    /// `None` after counting the message as unplanned.
    fn choose_target(
        &mut self,
        failed_in: Option<String>,
        collected: Option<&CurrentRoute>,
    ) -> Option<String> {
        let staying = match (&self.to, failed_in, collected) {
            (ReplayTo::WorkQueue {}, Some(queue), _) => return Some(queue),
            (ReplayTo::WorkQueue {}, None, Some(_)) => &mut self.unplanned.collected,
            (ReplayTo::WorkQueue {}, None, None) => &mut self.unplanned.without_queue,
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
        fingerprint: Fingerprint,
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
        let context = self.selection.failure_context();
        let values = CauseValues::read(&message, context).with_variant(&message, context.frameworks);
        messages.within_limit += usize::from(self.assigned <= self.limit);
        // A message that can't move does not count towards the limit.
        if messages.counter.movable() < messages.within_limit
            && let Some(draft) = &mut self.draft
            && let Some(variant) = &values.variant
        {
            draft.add(&message, fingerprint, variant);
        }
        *messages.by_work_queue.entry(failed_in.map(|queue| cut(&queue, MAX_PLAN_VALUE))).or_default() += 1;
        let movable = messages.counter.movable();
        let listed =
            (movable < MAX_LISTED_MESSAGES).then(|| ListedMessage::new(&message, fingerprint, &self.queue));
        messages.counter.add_listed(message, fingerprint, &values);
        messages.causes.add(values, &[]);
        if messages.counter.movable() > movable || messages.fingerprints.len() <= MAX_LISTED_MESSAGES {
            self.first_messages.extend(listed);
        }
    }
}

impl MessageVisitor for TargetAssignment {
    fn visit(&mut self, message: Message) {
        let fingerprint = Fingerprint::of(&message);
        match self.selection.select_next(&message, fingerprint, self.fence) {
            SelectionAnswer::Yes => self.assign(message, fingerprint),
            SelectionAnswer::Unjudged(_) => {
                self.unplanned.unjudged += 1;
                self.unplanned.schema_failure =
                    self.unplanned.schema_failure.or_else(|| schema::decode(&message).err());
            }
            SelectionAnswer::No | SelectionAnswer::OtherQueue => {}
        }
    }
}
