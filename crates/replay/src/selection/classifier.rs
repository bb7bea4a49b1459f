//! Classifies messages: applies the selection and the per-message limits, and rewrites them.

use redrive_dead_letter::kept::{self, KeptFor, KeptOperation, OriginalsPlace};
use std::cell::{Cell, RefCell};
use std::collections::HashSet;
use std::time::Duration;

use jiff::Timestamp;
use redrive_dead_letter::compatibility::{
    CompatibilityRules, ConsumerPreparation, IncompatibleFormat, check_amqp10,
};
use redrive_dead_letter::edit::{AppliedChanges, AppliedEdit, EditFailure, MessageEdit};
use redrive_dead_letter::failure::FailureContext;
use redrive_dead_letter::message::fingerprint::Fingerprint;
use redrive_dead_letter::message::header_types::{HeaderTypes, read_integer};
use redrive_dead_letter::message::id::replay_id;
use redrive_dead_letter::message::publishing::MoveRefusal;
use redrive_dead_letter::message::{HeaderValue, Message, Outgoing, death};
use redrive_dead_letter::pipeline_queues::PipelineQueues;
use redrive_dead_letter::rewrite::{
    DeadLetterIdentity, PublishAddress, Purpose, Wire, header, replays, rewrite_edited, test_count,
};
use redrive_dead_letter::rewriting::Rewriting;
use redrive_dead_letter::time::{TimestampExt, from_epoch_seconds, to_epoch_millis};
use redrive_dead_letter::{broker_rules, envelope, failure, origin};
use redrive_topology::names::MAX_NAME_BYTES;
use redrive_topology::routes::unroutable::CurrentRoute;

use crate::keys::{LetterRole, ReplayContent, SharedKeyRecords, Treatment};
use crate::selection::end_offsets::EndOffsets;
use crate::selection::message_groups::{GroupKey, GroupScope, has_arrived_by};
use crate::selection::parsed::ParsedMessage;
use crate::selection::schedule::{
    GiveUpReason, MessageSchedule, MessageScheduler, RecoveryContext, recoveries,
};
use crate::selection::{CompiledSelection, SelectionAnswer, UnjudgedBy};
use crate::settings::{KeptReason, MessageDecision, ReplayTarget, RunFence};

const TAKEN_OVER: &str = "some dead letters have failed elsewhere, and go to this pipeline's consumers: to return them instead, name their origin in to.queue";

/// Decides what happens to each message: applies the selection and the per-message limits, and rewrites it.
pub trait MessageClassifier: Send + 'static {
    /// Removes what must not influence the decision or the audit record. Called before [`Self::classify`].
    fn prepare(&self, _message: &mut Message) {}

    /// Classifies a message. Runs outside the I/O task, so it may block.
    fn classify(&mut self, message: Message, fence: RunFence) -> MessageDecision;

    /// The edit and the original of the message for which [`Self::classify`] has just decided on a publish or a discard.
    fn take_edit(&mut self) -> Option<AppliedEdit> {
        None
    }
}

/// Whether this run has moved the message before. An earlier run may have had the same name, and its messages count
/// like any others.
#[must_use]
pub fn was_moved_by(message: &Message, request: &str, fence: RunFence) -> bool {
    let header = |name| message.properties.header(name);
    let moved_at = header(header::AT).and_then(read_integer);
    header(header::REQUEST).and_then(HeaderValue::as_text) == Some(request)
        && moved_at.is_some_and(|moved_at| moved_at >= to_epoch_millis(fence.time))
}

/// Why a message is known to have arrived after the fence of the run `request`.
pub fn arrived_later(message: &Message, request: &str, fence: RunFence) -> Option<KeptReason> {
    if was_moved_by(message, request, fence) {
        return Some(KeptReason::Returned);
    }
    death::is_after(message, fence.time).then_some(KeptReason::BehindFence)
}

/// Whether a message has failed or was set aside between a plan and its start. A time after the start comes from a
/// clock that is ahead, so the plan has counted that message.
fn arrived_between(
    message: &Message,
    context: FailureContext<'_>,
    made: Timestamp,
    start: Timestamp,
) -> bool {
    let set_aside = message.properties.header(header::SET_ASIDE_AT).and_then(HeaderValue::as_time);
    let restored =
        message.properties.header(header::RESTORED_AT).and_then(read_integer).map(|millis| millis / 1_000);
    let stored = message.origin.stored_at().map(|millis| millis / 1_000);
    let mut times =
        [death::last_time(message), context.frameworks.failure_time(message), set_aside, restored, stored]
            .into_iter()
            .flatten();
    times.any(|second| (made.as_second() + 1..=start.as_second()).contains(&second.cast_signed()))
}

/// A clock. It is injected, because this module does no I/O.
pub type TimeSource = Box<dyn Fn() -> Timestamp + Send>;

/// Messages that are not selected because a filter can't be applied to them.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct UnjudgedMessages {
    /// Without a time, for `olderThan` and `newerThan`.
    pub without_time: u64,
    /// Without the reason or the queue of a dead-lettering, for `reasons` and `firstDeathQueues`.
    pub without_death: u64,
    /// Without the queue in which they have failed, in a shared dead-letter queue.
    pub without_queue: u64,
    /// Messages on which the expression has failed.
    pub failed: u64,
    /// The expression's first error.
    pub first_error: Option<String>,
}

/// How a plan, made at this time, limits the messages of its run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PlanScope {
    /// The plan names its messages. The classifier gets no others, and does not select again.
    Exact(Timestamp),
    /// The selection applies as it did for the plan, to messages that had failed by then.
    CutOff(Timestamp),
}

/// Classifies the messages of one run.
///
/// Messages that this run moved before, or that were dead-lettered after the fence, are left in the queue. For the
/// others it checks, in this order: the selection, the replay limit, the target, compatibility with the consumer, the
/// edit, and whether the message can be published.
pub struct ReplayClassifier {
    selection: CompiledSelection,
    target: ReplayTarget,
    rewriting: Rewriting,
    wire: Wire,
    clock: TimeSource,
    unjudged: UnjudgedMessages,
    replay_exchange: Option<String>,
    compatibility: CompatibilityRules,
    scope: Option<PlanScope>,
    end_offsets: Option<EndOffsets>,
    groups: Option<GroupScope>,
    /// The incompatibility of the last incompatible message.
    incompatibility: Cell<Option<IncompatibleFormat>>,
    remarks: RefCell<Vec<&'static str>>,
    edit: Option<MessageEdit>,
    originals: Option<OriginalsPlace>,
    kept_for: Option<KeptFor>,
    applied_edit: Cell<Option<AppliedEdit>>,
    recovery: RecoveryContext,
    /// Stands in for the replay id in a plan, whose checks need only a distinct value of the same length.
    planned_id: Option<Fingerprint>,
}

impl ReplayClassifier {
    /// A classifier for one run. `wire` has the size limits of its connection.
    #[must_use]
    pub fn new(
        selection: CompiledSelection,
        target: ReplayTarget,
        rewriting: Rewriting,
        wire: Wire,
        clock: TimeSource,
    ) -> Self {
        Self {
            selection: selection.for_discard(matches!(target, ReplayTarget::Discard)),
            target,
            rewriting,
            wire,
            clock,
            unjudged: Default::default(),
            replay_exchange: None,
            compatibility: Default::default(),
            scope: None,
            end_offsets: None,
            groups: None,
            incompatibility: Default::default(),
            remarks: RefCell::default(),
            edit: None,
            originals: None,
            kept_for: None,
            applied_edit: Cell::default(),
            recovery: RecoveryContext::default(),
            planned_id: None,
        }
    }

    /// Publishes through this exchange, so that messages for the target queue keep their routing key.
    #[must_use]
    pub fn through(self, replay_exchange: Option<String>) -> Self {
        Self { replay_exchange, ..self }
    }

    /// Sets how the formats of frameworks are treated.
    #[must_use]
    pub fn with_compatibility(self, compatibility: CompatibilityRules) -> Self {
        Self { compatibility, ..self }
    }

    pub fn with_edit(self, edit: Option<MessageEdit>) -> Self {
        Self { edit, ..self }
    }

    pub fn with_originals(self, originals: Option<OriginalsPlace>, kept_for: KeptFor) -> Self {
        Self { originals, kept_for: Some(kept_for), ..self }
    }

    pub fn ending_at(self, end_offsets: Option<EndOffsets>) -> Self {
        Self { end_offsets, ..self }
    }

    pub fn in_groups(self, groups: Option<GroupScope>) -> Self {
        Self { groups, ..self }
    }

    pub fn with_key_records(self, key_records: Option<SharedKeyRecords>) -> Self {
        Self { selection: self.selection.with_key_records(key_records), ..self }
    }

    /// For the read of a [`crate::keys::KeyRecords`]. `withheld` are the messages of other replays.
    pub fn role_of(
        &self,
        message: &mut Message,
        withheld: &HashSet<Fingerprint>,
        fence: RunFence,
    ) -> LetterRole {
        let role = self.selection.role_of(message, fence);
        let is_withheld =
            matches!(role, LetterRole::Selected(fingerprint) if withheld.contains(&fingerprint));
        let is_automatic = self.selection.criteria().recovery.is_some();
        match is_automatic.then(|| self.schedule(message, fence.time)) {
            _ if self.is_beyond_end(message) => LetterRole::Other,
            Some(Ok(MessageSchedule::Later(_))) => LetterRole::Delayed,
            Some(Ok(MessageSchedule::GivenUp | MessageSchedule::Excluded) | Err(_)) => LetterRole::Other,
            _ if is_withheld => LetterRole::Delayed,
            _ => role,
        }
    }

    /// Recovery's schedule for any message, including one that is not selected yet or not any more.
    pub(crate) fn schedule(
        &self,
        message: &Message,
        now: Timestamp,
    ) -> Result<MessageSchedule, GiveUpReason> {
        let failed = self.failure_context().frameworks.failure_time(message);
        let old_enough = self.selection.criteria().older_than.zip(failed);
        let old_enough = old_enough
            .map(|(age, failed)| from_epoch_seconds(failed).plus(age).plus(Duration::from_millis(1)));
        let time = old_enough.unwrap_or(now).max(now);
        match (self.scheduler(time), self.selection.answer(message, RunFence::at(0, time))) {
            (Some(scheduler), SelectionAnswer::Yes) => Ok(match scheduler.schedule(message)? {
                MessageSchedule::Due | MessageSchedule::Quarantine if time > now => {
                    MessageSchedule::Later(time)
                }
                schedule => schedule,
            }),
            (_, SelectionAnswer::OtherQueue) => Ok(MessageSchedule::Excluded),
            _ if recoveries(message) > 0 => Err(GiveUpReason::NotSelected),
            _ => Ok(MessageSchedule::Excluded),
        }
    }

    /// The topic or the queue to which messages move.
    pub(crate) fn target_queue(&self) -> Option<&str> {
        if let ReplayTarget::Queue(queue) = &self.target { Some(queue) } else { None }
    }

    /// Whether a record has arrived after the plan. False in a queue, which has no offsets.
    pub fn is_beyond_end(&self, message: &Message) -> bool {
        self.end_offsets.as_ref().is_some_and(|end| end.includes(message) != Some(true))
    }

    pub fn with_recovery(self, recovery: RecoveryContext) -> Self {
        Self { recovery, ..self }
    }

    /// `None` for a user's replay.
    pub fn scheduler(&self, now: Timestamp) -> Option<MessageScheduler<'_>> {
        let criteria = self.selection.criteria();
        let frameworks = self.failure_context().frameworks;
        Some(MessageScheduler {
            rule: criteria.recovery.as_ref()?,
            criteria,
            frameworks,
            context: &self.recovery,
            now,
        })
    }

    pub fn within(mut self, scope: Option<PlanScope>) -> Self {
        if matches!(scope, Some(PlanScope::Exact(_))) {
            // The plan has left out the old messages.
            self.recovery.old_undated.get_or_insert_default();
        }
        Self { scope, ..self }
    }

    /// Why the message that was just classified may not work in its consumer.
    pub fn take_incompatibility(&mut self) -> Option<IncompatibleFormat> {
        self.incompatibility.take()
    }

    /// The warnings about the message that was just classified, or the reason why it can't move.
    pub(crate) fn take_remarks(&mut self) -> Vec<&'static str> {
        self.remarks.take()
    }

    /// The messages so far to which a filter of the selection could not be applied.
    #[must_use]
    pub fn unjudged(&self) -> &UnjudgedMessages {
        &self.unjudged
    }

    /// The selection that it applies.
    #[must_use]
    pub fn selection(&self) -> &CompiledSelection {
        &self.selection
    }

    /// The queues of the replay's pipeline.
    #[must_use]
    pub fn queues(&self) -> &PipelineQueues {
        self.selection.queues()
    }

    pub fn failure_context(&self) -> FailureContext<'_> {
        self.selection.failure_context()
    }

    /// Applies the selection to the next message of a plan's read.
    pub(crate) fn select_next(
        &mut self,
        parsed: &ParsedMessage<'_>,
        is_listed: bool,
        fence: RunFence,
    ) -> Result<(), KeptReason> {
        if let Some(left) = arrived_later(parsed.message, &self.rewriting.request, fence) {
            return Err(left);
        }
        let answer = match is_listed {
            true => self.selection.select_listed(parsed, fence),
            false => self.selection.select_next(parsed, fence),
        };
        self.planned_id = (answer == SelectionAnswer::Yes).then(|| parsed.fingerprint());
        self.count_answer(answer)
    }

    /// Classifies a message of a FIFO queue, which the plan may not have seen. `planned` has the time of the plan.
    fn classify_in_group(&self, message: Message, scope: &GroupScope, planned: RunFence) -> MessageDecision {
        let is_covered = GroupKey::of(&message).is_some_and(|key| scope.groups.contains(&key))
            && has_arrived_by(&message, planned.time)
            && !self.selection.is_too_recent(&message, planned);
        let answer = self.selection.answer(&message, planned);
        if !is_covered || answer == SelectionAnswer::No {
            return MessageDecision::Leave(KeptReason::NotSelected);
        }
        // It blocks the rest of its group, so the result must count it.
        let stays = MessageDecision::Leave(KeptReason::Unmovable);
        let source = || {
            self.failure_context().return_queue(&message).or_else(|| self.selection.assumed_source(&message))
        };
        let has_other_target = scope.work_queue.is_some() && scope.work_queue != source();
        if has_other_target || answer != SelectionAnswer::Yes {
            return stays;
        }
        match self.route(message, planned) {
            MessageDecision::Leave(why) if !why.is_selected() => stays,
            decision => decision,
        }
    }

    fn apply_answer(
        &mut self,
        answer: SelectionAnswer,
        message: Message,
        fence: RunFence,
    ) -> MessageDecision {
        self.count_answer(answer).map_or_else(MessageDecision::Leave, |()| self.route(message, fence))
    }

    fn count_answer(&mut self, answer: SelectionAnswer) -> Result<(), KeptReason> {
        match answer {
            SelectionAnswer::Yes => Ok(()),
            SelectionAnswer::No => Err(KeptReason::NotSelected),
            SelectionAnswer::OtherQueue => Err(KeptReason::OtherQueue),
            SelectionAnswer::Unjudged(by) => {
                match by {
                    UnjudgedBy::Age => self.unjudged.without_time += 1,
                    UnjudgedBy::Death => self.unjudged.without_death += 1,
                    UnjudgedBy::Queue => self.unjudged.without_queue += 1,
                    UnjudgedBy::Expression(error) => {
                        self.unjudged.failed += 1;
                        self.unjudged.first_error.get_or_insert(error);
                    }
                }
                Err(KeptReason::NotSelected)
            }
        }
    }

    /// Decides about a selected message.
    pub(crate) fn route(&self, message: Message, fence: RunFence) -> MessageDecision {
        self.applied_edit.set(None);
        if self.selection.treatment(&message) == Treatment::Hold {
            return MessageDecision::Leave(KeptReason::MayOverwrite);
        }
        let is_copy = !self.compatibility.only_stores
            && self.selection.key_records().is_some_and(|all| all.read().is_further_copy(&message));
        match self.route_to_target(message, fence) {
            // Consumers get the first copy.
            MessageDecision::Publish { over_limit: false, .. } if is_copy => {
                self.applied_edit.set(None);
                MessageDecision::Discard
            }
            decision => decision,
        }
    }

    fn route_to_target(&self, mut message: Message, fence: RunFence) -> MessageDecision {
        if self.target == ReplayTarget::Discard {
            return self.discard(message);
        }
        if let (ReplayTarget::Queue(queue), true) = (&self.target, self.compatibility.only_stores) {
            return self.record_undo(self.set_aside(message, queue));
        }
        let criteria = self.selection.criteria();
        if criteria.leaves_superseded(&message) {
            return MessageDecision::Leave(KeptReason::Superseded);
        }
        // Recovery counts its replay in the message, and the original must not have that count. A plan needs no copy.
        let needs_original =
            self.changing_edit().is_some() || self.originals_queue().is_some() && self.planned_id.is_none();
        let original = needs_original.then(|| message.clone());
        let is_over_limit = match self.scheduler(fence.time) {
            None => {
                let uncounted = recoveries(&message).saturating_add(test_count(&message.properties));
                replays(&message).saturating_sub(uncounted) >= u64::from(self.rewriting.max_replays)
            }
            Some(scheduler) => match scheduler.schedule(&message) {
                Ok(MessageSchedule::Due) => {
                    scheduler.record_replay(&mut message);
                    false
                }
                Ok(MessageSchedule::Quarantine) => true,
                _ => return MessageDecision::Leave(KeptReason::NotSelected),
            },
        };
        if is_over_limit {
            let Some(queue) = &self.rewriting.replay_limit_queue else {
                return MessageDecision::Leave(KeptReason::TooManyReplays);
            };
            return self.set_aside(message, queue);
        }
        match &self.target {
            ReplayTarget::Queue(queue) => {
                let key =
                    self.replay_exchange.as_ref().and_then(|_| first_routing_key(&message, self.queues()));
                let to = match (&self.replay_exchange, &key) {
                    (Some(exchange), Some(routing_key)) => PublishAddress { exchange, routing_key },
                    _ => PublishAddress { exchange: "", routing_key: queue },
                };
                self.publish_to(message, original, to, Purpose::Replay)
            }
            ReplayTarget::Exchange { name, routing_key } => {
                let to = PublishAddress { exchange: name, routing_key };
                self.publish_to(message, original, to, Purpose::Replay)
            }
            ReplayTarget::Origin { exchanges } => {
                let Some(origin) = self.allowed_origin(&message, exchanges) else {
                    return MessageDecision::Leave(KeptReason::UnknownOrigin);
                };
                let to = PublishAddress { exchange: &origin.exchange, routing_key: &origin.routing_key };
                self.publish_to(message, original, to, Purpose::Replay)
            }
            ReplayTarget::Discard => self.discard(message),
        }
    }

    fn allowed_origin(&self, message: &Message, exchanges: &[String]) -> Option<origin::Origin> {
        let arrival = origin::by_arrival(message);
        if exchanges.contains(&arrival.exchange)
            && let Some(route) = self.queues().collected_route(message)
        {
            return (route != CurrentRoute::Unroutable).then_some(arrival);
        }
        origin::origin(message).filter(|origin| {
            (origin.is_direct() || envelope::open(message).is_some())
                && exchanges.contains(&origin.exchange)
                && origin.routing_key.len() <= MAX_NAME_BYTES
        })
    }

    pub(crate) fn changing_edit(&self) -> Option<&MessageEdit> {
        self.edit.as_ref().filter(|edit| edit.has_changes())
    }

    fn originals_queue(&self) -> Option<&str> {
        self.originals.as_ref().map(|place| place.queue.as_str())
    }

    fn identify(&self, message: &Message) -> DeadLetterIdentity {
        let requested = self.edit.as_ref().map_or(HeaderTypes::Any, |edit| edit.header_types);
        let id = match self.planned_id {
            Some(Fingerprint(number)) => format!("{number:032x}"),
            None => replay_id(&self.rewriting.run, message),
        };
        DeadLetterIdentity::of(message, id, requested)
    }

    /// Leaves the message in the queue if its original must be kept but can't be published.
    fn discard(&self, message: Message) -> MessageDecision {
        let Ok(original) = self.copy_original(message, (self.clock)()) else {
            return MessageDecision::Leave(KeptReason::Unmovable);
        };
        self.applied_edit.set(original.is_some().then_some(AppliedEdit { original, changes: None }));
        MessageDecision::Discard
    }

    /// An undo sets an original aside in the dead-letter queue, where it is an ordinary dead letter.
    fn record_undo(&self, mut decision: MessageDecision) -> MessageDecision {
        let undo = self.kept_for.as_ref().filter(|kept_for| kept_for.operation == KeptOperation::Undo);
        if let (Some(undo), MessageDecision::Publish { message, .. }) = (undo, &mut decision) {
            kept::release(&mut message.properties);
            kept::mark_restored(&mut message.properties, undo.describe_users().as_deref(), (self.clock)());
        }
        decision
    }

    fn set_aside(&self, message: Message, queue: &str) -> MessageDecision {
        let to = PublishAddress { exchange: "", routing_key: queue };
        self.publish_to(message, None, to, Purpose::Quarantine)
    }

    /// `original` is the message as it was read, if it is edited or its original is kept.
    fn publish_to(
        &self,
        mut message: Message,
        original: Option<Message>,
        to: PublishAddress<'_>,
        purpose: Purpose,
    ) -> MessageDecision {
        let context = self.failure_context();
        let first_failure = (purpose == Purpose::Replay).then(|| context.first_failure_to_keep(&message));
        let identity = self.identify(&message).with_first_failure(first_failure.flatten());
        let now = (self.clock)();
        let edit = self.changing_edit().filter(|_| purpose == Purpose::Replay);
        if edit.is_some() && failure::Failure::read(&message, context).is_foreign(context.queues) {
            return MessageDecision::Leave(KeptReason::EditNotApplicable(EditFailure::OtherQueue));
        }
        let mut incompatibility = check_amqp10(&message);
        if purpose == Purpose::Replay {
            self.remarks.replace(self.replay_warnings(&message, to));
            let keep_expiration = self.rewriting.keep_expiration;
            let key_records = self.selection.key_records().map(SharedKeyRecords::read);
            let content = key_records.as_ref().map(|key_records| key_records.content(&message));
            incompatibility = ConsumerPreparation { context, keep_expiration, now }
                .prepare(&mut message)
                .or(incompatibility);
            match content {
                Some(ReplayContent::FailedRecord(record)) => record.apply_to(&mut message),
                Some(ReplayContent::Incompatible(format)) => incompatibility = Some(format),
                Some(ReplayContent::Postponed(why)) => return self.refuse(Some(why)),
                Some(ReplayContent::DeadLetter) | None => {}
            }
        }
        self.incompatibility.set(incompatibility);
        if incompatibility.is_some() && !self.compatibility.allows_incompatible {
            return MessageDecision::Leave(KeptReason::Incompatible);
        }
        self.remarks.borrow_mut().extend(edit.into_iter().flat_map(|edit| edit.warnings(&message)));
        if let Some(Err(why)) = edit.map(|edit| edit.apply(&mut message)) {
            self.incompatibility.set(None);
            return MessageDecision::Leave(KeptReason::EditNotApplicable(why));
        }

        let edited = edit.map(|_| message.clone());
        let rewritten = rewrite_edited(message, identity, to, purpose, &self.rewriting, self.wire, now);
        let decision = rewritten.and_then(|message| {
            let applied = original.map(|original| self.to_applied_edit(original, edited, &message, now));
            self.applied_edit.set(applied.transpose()?);
            let over_limit = purpose == Purpose::Quarantine && !self.compatibility.only_stores;
            Ok(MessageDecision::Publish { message: Box::new(message), over_limit })
        });
        decision.unwrap_or_else(|refusal| self.refuse(refusal.reason))
    }

    fn refuse(&self, reason: Option<&'static str>) -> MessageDecision {
        self.remarks.replace(Vec::from_iter(reason));
        MessageDecision::Leave(KeptReason::Unmovable)
    }

    fn replay_warnings(&self, message: &Message, to: PublishAddress<'_>) -> Vec<&'static str> {
        let by_broker = broker_rules::replay_warning(message, to.routing_key);
        let context = self.failure_context();
        let is_taken_over = !self.selection.criteria().first_death_queues.is_empty()
            && matches!(&self.target, ReplayTarget::Queue(queue) if context.queues.is_work_queue(queue))
            && failure::Failure::read(message, context).is_foreign(context.queues);
        [by_broker, context.frameworks.wrapper_warning(message), is_taken_over.then_some(TAKEN_OVER)]
            .into_iter()
            .flatten()
            .collect()
    }

    fn to_applied_edit(
        &self,
        original: Message,
        edited: Option<Message>,
        outgoing: &Outgoing,
        now: Timestamp,
    ) -> Result<AppliedEdit, MoveRefusal> {
        let changes = self.changing_edit().zip(edited).map(|(edit, edited)| {
            let published = Message::from(outgoing.clone());
            AppliedChanges { edited, record: edit.to_record(&original, &published, self.originals_queue()) }
        });
        Ok(AppliedEdit { original: self.copy_original(original, now)?, changes })
    }

    /// The copy for the queue of originals, if the run has one. It expires only after the retention.
    fn copy_original(&self, mut original: Message, now: Timestamp) -> Result<Option<Outgoing>, MoveRefusal> {
        let Some((place, kept_for)) = self.originals.as_ref().zip(self.kept_for.as_ref()) else {
            return Ok(None);
        };
        let identity = self.identify(&original);
        kept_for.write(&mut original.properties);
        original.properties.expiration = place.retention.map(|retention| retention.as_millis().to_string());
        let to = PublishAddress { exchange: "", routing_key: &place.queue };
        let rewriting = Rewriting { keep_expiration: true, idempotency: None, ..self.rewriting.clone() };
        rewrite_edited(original, identity, to, Purpose::Quarantine, &rewriting, self.wire, now).map(Some)
    }
}

/// The routing key that the message was first published with, if its headers have it. A message that was published
/// directly to the dead-letter queue has that queue's name as its key, which is of no use to consumers.
fn first_routing_key(message: &Message, queues: &PipelineQueues) -> Option<String> {
    let first = failure::delivery_key(message, queues);
    let (exchange, routing_key) = origin::arrival(message);
    let read_with = (!exchange.is_empty()).then(|| routing_key.to_owned());
    first.filter(|key| key.len() <= MAX_NAME_BYTES).or(read_with)
}

impl MessageClassifier for ReplayClassifier {
    fn take_edit(&mut self) -> Option<AppliedEdit> {
        self.applied_edit.take()
    }

    fn prepare(&self, message: &mut Message) {
        envelope::expose_replay_headers(message);
        kept::adopt_source_id(&mut message.properties);
        self.queues().remove_foreign_headers(message);
    }

    fn classify(&mut self, message: Message, fence: RunFence) -> MessageDecision {
        let later = arrived_later(&message, &self.rewriting.request, fence);
        if let (Some(groups), Some(PlanScope::CutOff(made)), None) = (&self.groups, self.scope, later) {
            return self.classify_in_group(message, groups, RunFence::at(fence.count, made));
        }
        let (answer, made) = match (self.scope, later) {
            (Some(PlanScope::Exact(made)), _) if self.selection.leaves_outdated(&message) => {
                (SelectionAnswer::No, made)
            }
            (Some(PlanScope::Exact(made)), _) => (SelectionAnswer::Yes, made),
            (_, Some(left)) => return MessageDecision::Leave(left),
            // It may have arrived before the start, and the fence has then counted it.
            _ if self.is_beyond_end(&message) => return MessageDecision::Leave(KeptReason::NotSelected),
            (None, _) => return self.apply_answer(self.selection.answer(&message, fence), message, fence),
            (Some(PlanScope::CutOff(made)), _)
                if self.end_offsets.is_none()
                    && arrived_between(&message, self.failure_context(), made, fence.time) =>
            {
                return MessageDecision::Leave(KeptReason::BehindFence);
            }
            (Some(PlanScope::CutOff(made)), _) => {
                (self.selection.answer(&message, RunFence::at(fence.count, made)), made)
            }
        };
        // The stored time lacks its fraction of a second, in which a message may have become due.
        self.apply_answer(answer, message, RunFence::at(fence.count, made.plus(Duration::from_secs(1))))
    }
}

#[cfg(test)]
#[allow(clippy::unwrap_used)] // a test fails by panicking
mod tests {
    use redrive_dead_letter::framework::{FrameworkColumn, FrameworkTable};

    use redrive_dead_letter::message::{HeaderTable, Outgoing, Properties};
    use redrive_dead_letter::rewrite::as_test;
    use redrive_dead_letter::rewriting::FailureHandling;

    use super::*;
    use crate::selection::Criteria;
    use crate::selection::schedule::RecoverySchedule;

    const FENCE: RunFence = RunFence { count: 5, time: Timestamp::constant(500, 500_000_000) };
    const FIRST: u64 = 1_800_000_000;
    const WIRE: Wire = Wire { frame_max: 131_072, max_body: Some(100) };

    fn classifier(target: ReplayTarget, criteria: Criteria, limit_queue: Option<&str>) -> ReplayClassifier {
        let rewriting = Rewriting {
            work_queue: "orders".to_owned(),
            request: "shop/run".to_owned(),
            run: "uid".to_owned(),
            on_failure: FailureHandling::Retry,
            keep_expiration: false,
            idempotency: None,
            max_replays: 2,
            replay_limit_queue: limit_queue.map(str::to_owned),
        };
        let selection = CompiledSelection::new(criteria, false).unwrap();
        ReplayClassifier::new(selection, target, rewriting, WIRE, Box::new(|| Timestamp::constant(777, 0)))
    }

    fn with(headers: impl IntoIterator<Item = (&'static str, HeaderValue)>) -> Message {
        let headers = headers.into_iter().map(|(name, value)| (name.to_owned(), value)).collect();
        Message {
            properties: Properties { headers: Some(headers), ..Properties::default() },
            ..Message::default()
        }
    }

    fn died_at(exchange: &str, seconds: u64) -> (&'static str, HeaderValue) {
        let entry = HeaderTable::from([
            ("exchange".to_owned(), HeaderValue::from(exchange)),
            ("routing-keys".to_owned(), HeaderValue::Array(vec![HeaderValue::from("orders.created")])),
            ("time".to_owned(), HeaderValue::Timestamp(seconds)),
        ]);
        ("x-death", HeaderValue::Array(vec![HeaderValue::Table(entry)]))
    }

    fn queue() -> ReplayTarget {
        ReplayTarget::Queue("orders".to_owned())
    }

    fn removing_a_header() -> MessageEdit {
        MessageEdit { headers: [("debug".to_owned(), None)].into(), ..MessageEdit::default() }
    }

    fn published(decision: MessageDecision) -> (Outgoing, bool) {
        match decision {
            MessageDecision::Publish { message, over_limit } => (*message, over_limit),
            other => panic!("not published: {other:?}"),
        }
    }

    #[test]
    fn selected_message_is_published_to_the_target_with_the_replay_time() {
        let (message, over) =
            published(classifier(queue(), Criteria::default(), None).classify(with([]), FENCE));
        assert_eq!((message.exchange.as_str(), message.routing_key.as_str(), over), ("", "orders", false));
        assert_eq!(message.properties.header(header::AT), Some(&HeaderValue::I64(777_000)));
        let named = ReplayTarget::Exchange { name: "shop".to_owned(), routing_key: "k".to_owned() };
        let (message, _) = published(classifier(named, Criteria::default(), None).classify(with([]), FENCE));
        assert_eq!((message.exchange.as_str(), message.routing_key.as_str()), ("shop", "k"));
    }

    #[test]
    fn messages_keep_the_routing_key_that_they_were_first_published_with() {
        let through =
            || classifier(queue(), Criteria::default(), Some("limit")).through(Some("back".to_owned()));
        let went = |message: Message| {
            let (message, _) = published(through().classify(message, FENCE));
            (message.exchange, message.routing_key)
        };
        let to = |exchange: &str, key: &str| (exchange.to_owned(), key.to_owned());
        assert_eq!(went(with([died_at("shop", 1)])), to("back", "orders.created"));
        let read_with = |exchange: &str| {
            let exchange = exchange.to_owned();
            let routing_key = "orders.changed".to_owned();
            Message { exchange, routing_key, ..Message::default() }
        };
        assert_eq!(went(read_with("shop")), to("back", "orders.changed"));
        assert_eq!(went(read_with("")), to("", "orders"));
        assert_eq!(went(with([(header::COUNT, HeaderValue::I64(2))])), to("", "limit"));
    }

    #[test]
    fn only_messages_moved_by_this_run_are_left_as_returned() {
        let back = |request: &str, at: i64| {
            with([(header::REQUEST, HeaderValue::from(request)), (header::AT, HeaderValue::I64(at))])
        };
        let mut classifier = classifier(queue(), Criteria::default(), None);
        assert_eq!(
            classifier.classify(back("shop/run", 500_500), FENCE),
            MessageDecision::Leave(KeptReason::Returned)
        );
        published(classifier.classify(back("shop/run", 500_499), FENCE));
        published(classifier.classify(back("shop/other", 900_000), FENCE));
        published(classifier.classify(with([(header::REQUEST, HeaderValue::from("shop/run"))]), FENCE));
    }

    #[test]
    fn original_of_an_edit_is_an_ordinary_dead_letter_after_an_undo() {
        let mut editing =
            keeping_originals(queue(), Criteria::default()).with_edit(Some(removing_a_header()));
        let (edited, _) = published(editing.classify(with([("debug", "on".into())]), FENCE));
        let original = Message::from(editing.take_edit().unwrap().original.unwrap());
        assert_eq!(original.properties.header(header::ID), edited.properties.header(header::ID));

        let rules = CompatibilityRules { only_stores: true, ..CompatibilityRules::default() };
        let undo = classifier(ReplayTarget::Queue("dlq".to_owned()), Criteria::default(), None)
            .with_compatibility(rules);
        let (back, _) =
            published(undo.with_originals(None, kept_for(KeptOperation::Undo)).classify(original, FENCE));
        let header = |name| back.properties.header(name).and_then(HeaderValue::as_text);
        assert_eq!(["debug", header::RESTORED_BY].map(header), [Some("on"), Some("requester")]);
        assert_eq!([header::KEPT_FOR, header::SET_ASIDE_BY].map(header), [None, None]);
        assert_eq!(back.properties.expiration, None);
    }

    #[test]
    fn superseded_original_reaches_consumers_only_if_it_is_selected_by_its_header() {
        let original = with([(header::SUPERSEDED, "true".into())]);
        let decide = |target, criteria, only_stores| {
            let rules = CompatibilityRules { only_stores, ..CompatibilityRules::default() };
            classifier(target, criteria, None).with_compatibility(rules).classify(original.clone(), FENCE)
        };
        let is_marked = |decision| published(decision).0.properties.header(header::SUPERSEDED).is_some();

        let recovery = RecoverySchedule { delays: Vec::new(), others_succeed: true, has_quarantine: false };
        let automatic =
            classifier(queue(), Criteria { recovery: Some(recovery), ..Criteria::default() }, None);
        assert_eq!(
            automatic.scheduler(Timestamp::UNIX_EPOCH).unwrap().schedule(&original),
            Ok(MessageSchedule::Excluded)
        );
        let listed = Criteria { fingerprints: vec![Fingerprint::of(&original)], ..Criteria::default() };
        assert_eq!(decide(queue(), listed, false), MessageDecision::Leave(KeptReason::Superseded));
        assert_eq!(decide(ReplayTarget::Discard, Criteria::default(), false), MessageDecision::Discard);
        assert!(is_marked(decide(queue(), Criteria::default(), true)));
        let headers = [(header::SUPERSEDED.to_owned(), "true".to_owned())].into();
        assert!(!is_marked(decide(queue(), Criteria { headers, ..Criteria::default() }, false)));
    }

    fn kept_for(operation: KeptOperation) -> KeptFor {
        KeptFor {
            operation,
            requested_by: Some("requester".to_owned()),
            approved_by: None,
            justification: "test orders".to_owned(),
        }
    }

    fn keeping_originals(target: ReplayTarget, criteria: Criteria) -> ReplayClassifier {
        let operation =
            if target == ReplayTarget::Discard { KeptOperation::Discard } else { KeptOperation::Replay };
        let place = OriginalsPlace {
            queue: "kept".to_owned(),
            retention: Some(Duration::from_secs(60)),
            max_bytes: None,
        };
        classifier(target, criteria, Some("limit")).with_originals(Some(place), kept_for(operation))
    }

    #[test]
    fn original_of_a_replay_or_discard_keeps_its_failure_and_is_not_superseded() {
        for target in [queue(), ReplayTarget::Discard] {
            let mut keeping = keeping_originals(target, Criteria::default());
            let message = Message { body: b"order".to_vec(), ..with([died_at("shop", 1)]) };
            assert!(!matches!(keeping.classify(message, FENCE), MessageDecision::Leave(_)));
            let AppliedEdit { original, changes } = keeping.take_edit().unwrap();
            let Outgoing { routing_key, properties, body, .. } = original.unwrap();
            assert!(changes.is_none());
            assert_eq!((routing_key.as_str(), &body[..]), ("kept", &b"order"[..]));
            assert_eq!(properties.header("x-death"), Some(&died_at("shop", 1).1));
            assert_eq!(properties.header(header::SET_ASIDE_BY), Some(&"shop/run".into()));
            assert_eq!(properties.header(header::COUNT), Some(&HeaderValue::I64(0)));
            assert_eq!(properties.header(header::SUPERSEDED), None);
        }
    }

    #[test]
    fn first_failure_is_kept_through_any_number_of_replays() {
        let mut classifier = classifier(queue(), Criteria::default(), None);
        let by_library = |seconds: u64| ("failed-at", HeaderValue::Timestamp(seconds));
        let row = [(FrameworkColumn::FailureTime, "failed-at".to_owned())];
        classifier.selection = classifier.selection.with_frameworks(FrameworkTable::with_row(row.into()));
        let failures: [&dyn Fn(u64) -> (&'static str, HeaderValue); 2] =
            [&|time| died_at("shop", time), &by_library];
        for fail in failures {
            let mut message = with([fail(FIRST)]);
            for later in [FIRST + 40, FIRST + 80] {
                let (replayed, _) = published(classifier.route(message, FENCE));
                message = with([fail(later)]);
                let mut headers = replayed.properties.headers.unwrap();
                headers.append(message.properties.headers.as_mut().unwrap());
                message.properties.headers = Some(headers);
                assert_eq!(classifier.failure_context().first_failure(&message, later), FIRST);
            }
        }
    }

    #[test]
    fn tests_do_not_use_up_the_replays_of_a_message() {
        let classifier = classifier(queue(), Criteria::default(), None);
        let mut message = Message::default();
        for is_test in [true, true, false, true, false] {
            let (replayed, _) = published(classifier.route(message, FENCE));
            let sent = if is_test { as_test(&replayed, WIRE.frame_max).unwrap() } else { replayed };
            message = Message { properties: sent.properties, ..Message::default() };
        }
        assert_eq!(classifier.route(message, FENCE), MessageDecision::Leave(KeptReason::TooManyReplays));
    }

    #[test]
    fn original_records_its_discard_and_expires_until_it_is_restored() {
        let kept_for = kept_for(KeptOperation::Discard);
        let mut classifier = keeping_originals(ReplayTarget::Discard, Criteria::default());
        assert_eq!(classifier.classify(Message::default(), FENCE), MessageDecision::Discard);
        let mut copy = classifier.take_edit().unwrap().original.unwrap().properties;
        assert_eq!((KeptFor::read(&copy), copy.expiration.as_deref()), (Some(kept_for), Some("60000")));
        kept::release(&mut copy);
        assert_eq!((KeptFor::read(&copy), copy.expiration), (None, None));
    }

    #[test]
    fn original_of_an_automatic_replay_lacks_the_count_of_that_replay() {
        let delays = vec![std::time::Duration::from_secs(60)];
        let recovery = Some(RecoverySchedule { delays, others_succeed: true, has_quarantine: false });
        let mut keeping = keeping_originals(queue(), Criteria { recovery, ..Criteria::default() });
        let (replayed, _) = published(keeping.classify(with([died_at("shop", 1)]), FENCE));
        let original = keeping.take_edit().unwrap().original.unwrap();
        assert_eq!(replayed.properties.header(header::RECOVERIES), Some(&HeaderValue::I64(1)));
        assert_eq!(original.properties.header(header::RECOVERIES), None);
    }

    #[test]
    fn message_above_the_replay_limit_is_set_aside_without_an_original() {
        let mut keeping = keeping_originals(queue(), Criteria::default());
        published(keeping.classify(with([]), FENCE));
        published(keeping.classify(with([(header::COUNT, HeaderValue::I64(2))]), FENCE));
        assert!(keeping.take_edit().is_none());
    }

    #[test]
    fn discard_leaves_a_message_whose_original_can_not_be_published() {
        let mut keeping = keeping_originals(ReplayTarget::Discard, Criteria::default());
        let large = Message { body: vec![0; 101], ..Message::default() };
        assert_eq!(keeping.classify(large, FENCE), MessageDecision::Leave(KeptReason::Unmovable));
    }

    #[test]
    fn string_headers_apply_to_any_message_and_to_the_counts_of_recovery() {
        let delays = vec![std::time::Duration::from_secs(60)];
        let recovery = Some(RecoverySchedule { delays, others_succeed: true, has_quarantine: false });
        let edit = MessageEdit { header_types: HeaderTypes::Strings, ..MessageEdit::default() };
        let mut classifier =
            classifier(queue(), Criteria { recovery, ..Criteria::default() }, None).with_edit(Some(edit));
        let (replayed, _) = published(classifier.classify(with([died_at("shop", 1)]), FENCE));
        let headers = replayed.properties.headers.unwrap();
        assert!(headers.values().all(|value| value.as_text().is_some()), "{headers:?}");
        assert_eq!(headers[header::RECOVERIES], "1".into());
        assert!(classifier.take_edit().is_none());
    }

    #[test]
    fn edit_leaves_a_selected_message_of_another_work_queue() {
        let death = HeaderTable::from([
            ("queue".to_owned(), "bills".into()),
            ("reason".to_owned(), "rejected".into()),
        ]);
        let message = with([("x-death", HeaderValue::Array(vec![HeaderValue::Table(death)]))]);
        let queues = PipelineQueues { work_queue: Some("orders".to_owned()), ..PipelineQueues::default() };
        let criteria =
            Criteria { queues, first_death_queues: ["bills".to_owned()].into(), ..Criteria::default() };
        let mut editing = classifier(queue(), criteria, None).with_edit(Some(removing_a_header()));
        let left = KeptReason::EditNotApplicable(EditFailure::OtherQueue);
        assert_eq!(editing.classify(message, FENCE), MessageDecision::Leave(left));
    }

    #[test]
    fn message_dead_lettered_after_the_fence_is_left() {
        let mut classifier = classifier(queue(), Criteria::default(), None);
        assert_eq!(
            classifier.classify(with([died_at("shop", 501)]), FENCE),
            MessageDecision::Leave(KeptReason::BehindFence)
        );
        published(classifier.classify(with([died_at("shop", 500)]), FENCE));
    }

    #[test]
    fn message_at_the_replay_limit_is_quarantined_or_left() {
        let often = || with([(header::COUNT, HeaderValue::I64(2))]);
        let mut without = classifier(queue(), Criteria::default(), None);
        assert_eq!(without.classify(often(), FENCE), MessageDecision::Leave(KeptReason::TooManyReplays));
        let mut with_queue = classifier(queue(), Criteria::default(), Some("dlq.quarantine.replay-limit"));
        let (message, over) = published(with_queue.classify(often(), FENCE));
        assert_eq!((message.routing_key.as_str(), over), ("dlq.quarantine.replay-limit", true));
        let (_, over) = published(with_queue.classify(with([(header::COUNT, HeaderValue::I64(1))]), FENCE));
        assert!(!over);
    }

    #[test]
    fn replay_to_origin_leaves_messages_with_an_unknown_or_unlisted_exchange() {
        let target = ReplayTarget::Origin { exchanges: vec!["shop".to_owned()] };
        let mut classifier = classifier(target, Criteria::default(), None);
        let (message, _) = published(classifier.classify(with([died_at("shop", 1)]), FENCE));
        assert_eq!((message.exchange.as_str(), message.routing_key.as_str()), ("shop", "orders.created"));
        for stays in [with([died_at("amq.topic", 1)]), with([]), with([died_at("", 1)])] {
            assert_eq!(classifier.classify(stays, FENCE), MessageDecision::Leave(KeptReason::UnknownOrigin));
        }
    }

    #[test]
    fn discard_applies_the_selection_and_ignores_the_replay_limit() {
        let only = Criteria { message_ids: ["m".to_owned()].into(), ..Criteria::default() };
        let mut classifier = classifier(ReplayTarget::Discard, only, None);
        assert_eq!(classifier.classify(with([]), FENCE), MessageDecision::Leave(KeptReason::NotSelected));
        let mut chosen = with([(header::COUNT, HeaderValue::I64(9))]);
        chosen.properties.message_id = Some("m".to_owned());
        assert_eq!(classifier.classify(chosen, FENCE), MessageDecision::Discard);
    }

    #[test]
    fn message_above_the_size_limit_is_left_as_unmovable() {
        let mut classifier = classifier(queue(), Criteria::default(), None);
        let large = Message { body: vec![0; 101], ..Message::default() };
        assert_eq!(classifier.classify(large, FENCE), MessageDecision::Leave(KeptReason::Unmovable));
    }

    #[test]
    fn failing_expressions_are_counted_and_match_nothing() {
        let criteria = Criteria { expression: Some("headers.a == 1".to_owned()), ..Criteria::default() };
        let mut classifier = classifier(queue(), criteria, None);
        assert_eq!(classifier.classify(with([]), FENCE), MessageDecision::Leave(KeptReason::NotSelected));
        assert_eq!(
            classifier.classify(with([("a", HeaderValue::I32(2))]), FENCE),
            MessageDecision::Leave(KeptReason::NotSelected)
        );
        published(classifier.classify(with([("a", HeaderValue::I32(1))]), FENCE));
        assert_eq!(classifier.unjudged().failed, 1);
    }
}
