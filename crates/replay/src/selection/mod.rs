//! Selects the messages that a replay moves: those that match all given criteria.
//!
//! Guarantees: no message makes it fail. If a criterion can't be applied, such as an age to a message without any time,
//! the message does not match and is reported as unjudged. The engine enforces the limits of a run, such as the maximum
//! number of messages.

pub mod attempts;
pub mod classifier;
pub mod end_offsets;
pub mod expression;
pub mod log_scope;
pub mod message_groups;
mod notes;
pub mod parsed;
mod rollout_repeats;
pub mod schedule;
pub mod unmatched;
mod unrecorded;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

pub use expression::{Expression, ExpressionError};
use jiff::Timestamp;
use redrive_dead_letter::broker_rules::matches_key;
use redrive_dead_letter::cause::{CauseValues, CauseVariant, earlier_id};
use redrive_dead_letter::failure::{Failure, FailureContext};
use redrive_dead_letter::framework::{FrameworkTable, has_ambiguous_writer};
use redrive_dead_letter::message::fingerprint::Fingerprint;
use redrive_dead_letter::message::{HeaderValue, Message};
use redrive_dead_letter::payload::Payload;
use redrive_dead_letter::pipeline_queues::PipelineQueues;
use redrive_dead_letter::rewrite::header::SUPERSEDED;
use redrive_dead_letter::time::TimestampExt;
use redrive_dead_letter::words::BrokerWords;
use redrive_dead_letter::{error_type, origin};
use redrive_topology::finding::Finding;
use redrive_topology::topic;

use self::notes::SelectionNotes;
use self::parsed::ParsedMessage;
use self::schedule::{RecoverySchedule, RecoveryScope};
pub use self::unrecorded::earliest_failure;
use crate::keys::{LetterRole, SharedKeyRecords, Treatment};
use crate::settings::RunFence;

/// The criteria of a selection. Empty fields and `None` match every message.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Criteria {
    /// Only messages that have failed in these queues are selected, unless `first_death_queues` names others.
    pub queues: PipelineQueues,
    /// Headers, each with the exact string that it must have; numbers and booleans are compared as they print.
    /// `x-error-type` also matches the error type in the headers of client frameworks.
    pub headers: BTreeMap<String, String>,
    /// The id of its cause: any of these.
    pub causes: BTreeSet<String>,
    /// Why the message was last dead-lettered: any of these.
    pub reasons: BTreeSet<String>,
    /// The queue that first dead-lettered it: any of these.
    pub first_death_queues: BTreeSet<String>,
    /// Topic patterns, of which one must match the routing key that it was first published with, or else its current
    /// key. On SQS: the exact names of message groups.
    pub routing_keys: Vec<String>,
    /// Its id: any of these.
    pub message_ids: BTreeSet<String>,
    /// Its fingerprint. Each entry selects one message.
    pub fingerprints: Vec<Fingerprint>,
    /// It failed at this time or later.
    pub failed_after: Option<Timestamp>,
    /// It failed before this time.
    pub failed_before: Option<Timestamp>,
    /// It failed more than this long before the fence.
    pub older_than: Option<Duration>,
    /// It failed less than this long before the fence.
    pub newer_than: Option<Duration>,
    /// An expression in CEL.
    pub expression: Option<String>,
    /// For an automatic replay: which of the selected messages are due.
    pub recovery: Option<RecoverySchedule>,
    /// For an automatic replay: the messages that it takes only on request.
    pub recovery_scope: RecoveryScope,
}

impl Criteria {
    /// Whether a replay to consumers must leave this original of an edited message. A fingerprint does not ask for an
    /// original, because the console and searches select whole queues by fingerprints.
    pub fn leaves_superseded(&self, message: &Message) -> bool {
        message.properties.header(SUPERSEDED).is_some() && !self.headers.contains_key(SUPERSEDED)
    }

    /// Whether it names single messages, and so can't select one that no read has seen.
    pub(crate) fn is_list(&self) -> bool {
        !self.fingerprints.is_empty() || !self.message_ids.is_empty()
    }

    fn is_old_enough(&self, failed: Timestamp, fence: RunFence) -> bool {
        self.older_than.is_none_or(|least| age(failed, fence) > least)
            && self.failed_before.is_none_or(|end| failed < end)
    }

    fn is_recent_enough(&self, failed: Timestamp, fence: RunFence) -> bool {
        self.newer_than.is_none_or(|most| age(failed, fence) < most)
            && self.failed_after.is_none_or(|first| failed >= first)
    }

    pub fn selects_by_time(&self) -> bool {
        self.older_than.or(self.newer_than).is_some() || self.failed_after.or(self.failed_before).is_some()
    }
}

/// Criteria that are compiled for evaluation.
#[derive(Debug)]
pub struct CompiledSelection {
    criteria: Criteria,
    frameworks: FrameworkTable,
    patterns: Vec<topic::Pattern>,
    expression: Option<Expression>,
    /// How many more messages each listed fingerprint selects.
    fingerprints: BTreeMap<Fingerprint, u32>,
    is_for_discard: bool,
    /// It has the selector for outdated records.
    key_records: Option<SharedKeyRecords>,
    notes: SelectionNotes,
}

/// The result of a selection for one message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SelectionAnswer {
    /// It is selected.
    Yes,
    /// It is not.
    No,
    /// It passes all filters, and has failed in a queue that is not the pipeline's.
    OtherQueue,
    /// No filter excludes it, and one can't be applied to it.
    Unjudged(UnjudgedBy),
}

/// A filter that can't be applied to a message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum UnjudgedBy {
    /// The message has no time.
    Age,
    /// The message has no reason or queue of a dead-lettering.
    Death,
    /// The message is in a shared dead-letter queue, and names no queue in which it has failed.
    Queue,
    /// The expression has failed with this error.
    Expression(String),
}

impl CompiledSelection {
    /// Compiles criteria; `allow_body` is whether the expression may read bodies.
    ///
    /// # Errors
    /// [`ExpressionError`], with the position in the expression and what to write instead.
    pub fn new(criteria: Criteria, allow_body: bool) -> Result<Self, ExpressionError> {
        let compile = |source: &String| Expression::new(source, allow_body);
        let expression = criteria.expression.as_ref().map(compile).transpose()?;
        let patterns = criteria.routing_keys.iter().map(|pattern| topic::Pattern::new(pattern)).collect();
        let mut fingerprints = BTreeMap::new();
        for fingerprint in &criteria.fingerprints {
            *fingerprints.entry(*fingerprint).or_default() += 1;
        }
        let frameworks = FrameworkTable::default();
        let paths = expression.as_ref().map(Expression::body_paths).unwrap_or_default();
        let notes = SelectionNotes::new(paths, criteria.message_ids.clone(), criteria.causes.clone());
        Ok(Self {
            notes,
            criteria,
            frameworks,
            patterns,
            expression,
            fingerprints,
            is_for_discard: false,
            key_records: None,
        })
    }

    /// The criteria that it was compiled from.
    #[must_use]
    pub fn criteria(&self) -> &Criteria {
        &self.criteria
    }

    /// The queues of the replay's pipeline.
    #[must_use]
    pub fn queues(&self) -> &PipelineQueues {
        &self.criteria.queues
    }

    /// A discard never selects a message only by its earlier cause id, which several causes can share, or only by
    /// bindings, which can change after the plan.
    pub fn for_discard(self, is_for_discard: bool) -> Self {
        Self { is_for_discard, ..self }
    }

    pub(crate) fn is_for_discard(&self) -> bool {
        self.is_for_discard
    }

    pub fn with_frameworks(self, frameworks: FrameworkTable) -> Self {
        Self { frameworks, ..self }
    }

    pub fn with_key_records(self, key_records: Option<SharedKeyRecords>) -> Self {
        Self { key_records, ..self }
    }

    pub(crate) fn key_records(&self) -> Option<&SharedKeyRecords> {
        self.key_records.as_ref()
    }

    /// Whether the selector for outdated records leaves a message out.
    pub fn leaves_outdated(&self, message: &Message) -> bool {
        self.treatment(message) == Treatment::LeaveOut
    }

    pub(crate) fn treatment(&self, message: &Message) -> Treatment {
        self.key_records.as_ref().map_or(Treatment::Take, |key_records| key_records.read().treatment(message))
    }

    fn apply_key_records(&self, answer: SelectionAnswer, message: &Message) -> SelectionAnswer {
        let is_behind = || {
            self.key_records.as_ref().is_some_and(|key_records| key_records.read().is_behind_delayed(message))
        };
        match answer {
            SelectionAnswer::Yes if self.leaves_outdated(message) || is_behind() => SelectionAnswer::No,
            answer => answer,
        }
    }

    /// For the read of a [`crate::keys::KeyRecords`].
    pub fn role_of(&self, message: &mut Message, fence: RunFence) -> LetterRole {
        let fingerprint = Fingerprint::of(message);
        self.queues().remove_foreign_headers(message);
        match self.answer_for(&ParsedMessage::with_fingerprint(message, fingerprint), fence) {
            SelectionAnswer::Yes => LetterRole::Selected(fingerprint),
            _ => LetterRole::Other,
        }
    }

    pub fn failure_context(&self) -> FailureContext<'_> {
        FailureContext { queues: self.queues(), frameworks: &self.frameworks }
    }

    pub fn set_queues(&mut self, queues: PipelineQueues) {
        self.criteria.queues = queues;
    }

    /// Whether a message is selected, regardless of equal messages in front of it.
    #[must_use]
    pub fn answer(&self, message: &Message, fence: RunFence) -> SelectionAnswer {
        self.apply_key_records(self.answer_for(&ParsedMessage::new(message), fence), message)
    }

    fn answer_for(&self, parsed: &ParsedMessage<'_>, fence: RunFence) -> SelectionAnswer {
        if self.fingerprints.is_empty() || self.fingerprints.contains_key(&parsed.fingerprint()) {
            self.apply_filters(parsed, !self.fingerprints.is_empty(), fence)
        } else {
            SelectionAnswer::No
        }
    }

    /// Whether the next message of one read of the queue is selected.
    pub fn select_next(&mut self, parsed: &ParsedMessage<'_>, fence: RunFence) -> SelectionAnswer {
        if !self.notes.unseen_causes.is_empty() && !self.failure_context().is_hidden(parsed.message) {
            self.note_cause(parsed);
        }
        if !self.fingerprints.is_empty() {
            let Some(left @ 1..) = self.fingerprints.get_mut(&parsed.fingerprint()) else {
                return SelectionAnswer::No;
            };
            *left -= 1;
        }
        let answer = self.apply_filters(parsed, !self.fingerprints.is_empty(), fence);
        self.add_notes(parsed.message, &answer);
        self.apply_key_records(answer, parsed.message)
    }

    fn note_cause(&mut self, parsed: &ParsedMessage<'_>) {
        let mut unseen = std::mem::take(&mut self.notes.unseen_causes);
        while let Some(id) = self.find_cause(parsed, &unseen).cloned() {
            unseen.remove(&id);
        }
        self.notes.unseen_causes = unseen;
        let CauseValues { id, cause, .. } = parsed.cause(self.failure_context());
        self.notes.add_cause(id, cause);
    }

    fn add_notes(&mut self, message: &Message, answer: &SelectionAnswer) {
        if let Some(id) = message.properties.message_id.as_ref().filter(|_| *answer == SelectionAnswer::Yes) {
            self.notes.unseen_ids.remove(id);
        }
        if *answer == SelectionAnswer::Unjudged(UnjudgedBy::Queue) {
            self.notes.with_ambiguous_writer += u64::from(has_ambiguous_writer(message, &self.frameworks));
        }
        if *answer == SelectionAnswer::Yes
            && self.leaves_outdated(message)
            && let Some(key_records) = &self.key_records
        {
            self.notes.left_out.add(key_records.read().selected_state(message));
        }
        let is_visible = |selection: &Self| {
            *answer == SelectionAnswer::Yes || !selection.failure_context().is_hidden(message)
        };
        if self.notes.needs_payloads() && is_visible(self) {
            self.notes.add_payload(&Payload::open(message, &self.frameworks));
        }
        if self.criteria.selects_by_time() && is_visible(self) {
            self.notes.by_publish_time += u64::from(self.frameworks.has_only_publish_time(message));
        }
    }

    /// About the messages that [`Self::select_next`] has seen.
    pub fn warnings(&self, words: BrokerWords) -> Vec<Finding> {
        self.notes.warnings(words)
    }

    /// The names that no message of [`Self::select_next`] has had.
    pub fn unmatched(&self) -> unmatched::UnmatchedNames {
        let missing = self.fingerprints.iter().filter(|(_, left)| **left > 0);
        unmatched::UnmatchedNames {
            causes: self.notes.unseen_causes.clone(),
            ids: self.notes.unseen_ids.clone(),
            fingerprints: missing.map(|(fingerprint, _)| fingerprint.to_string()).collect(),
            read_causes: self.notes.describe_causes(),
        }
    }

    /// The answer for a message as if the selection listed its fingerprint.
    pub(crate) fn select_listed(&mut self, parsed: &ParsedMessage<'_>, fence: RunFence) -> SelectionAnswer {
        // The selection that has listed the messages has seen the other ids.
        self.notes.unseen_ids.clear();
        self.notes.unseen_causes.clear();
        self.apply_filters(parsed, true, fence)
    }

    /// The listed fingerprints for which [`Self::select_next`] has seen no message.
    pub fn missing_fingerprints(&self) -> u64 {
        self.fingerprints.values().copied().map(u64::from).sum()
    }

    /// The cheap filters come first, the expression last.
    fn apply_filters(&self, parsed: &ParsedMessage<'_>, is_listed: bool, fence: RunFence) -> SelectionAnswer {
        let message = parsed.message;
        let Criteria { queues, message_ids, reasons, first_death_queues, .. } = &self.criteria;
        let has_id = any_of(message_ids, || message.properties.message_id.as_ref()) == Some(true);
        if !(has_id
            && self.fits_headers(message)
            && self.fits_routing_key(message)
            && self.fits_cause(parsed))
        {
            return SelectionAnswer::No;
        }
        let failure = || parsed.failure(self.failure_context());
        let age = self.fits_age(message, fence);
        let death = [
            any_of(reasons, || failure().reason.as_ref()),
            any_of(first_death_queues, || failure().first_queue.as_ref()),
        ];
        if age == Some(false) || death.contains(&Some(false)) {
            return SelectionAnswer::No;
        }
        match self
            .expression
            .as_ref()
            .map_or(Ok(true), |expression| expression.evaluate_with(message, &self.frameworks))
        {
            Ok(false) => SelectionAnswer::No,
            Err(error) => SelectionAnswer::Unjudged(UnjudgedBy::Expression(error)),
            Ok(true) if age.is_none() => SelectionAnswer::Unjudged(UnjudgedBy::Age),
            Ok(true) if death.contains(&None) => SelectionAnswer::Unjudged(UnjudgedBy::Death),
            // Without a pipeline, no message is foreign.
            Ok(true) if is_listed && queues.work_queue.is_none() => SelectionAnswer::Yes,
            Ok(true)
                if first_death_queues.is_empty()
                    && (failure().is_foreign(queues) || self.is_of_other_function(message)) =>
            {
                SelectionAnswer::OtherQueue
            }
            // A routing key, an id or a fingerprint shows that the user knows whose message it is.
            Ok(true)
                if self.patterns.is_empty()
                    && message_ids.is_empty()
                    && !is_listed
                    && self.is_ambiguous(failure(), message) =>
            {
                SelectionAnswer::Unjudged(UnjudgedBy::Queue)
            }
            Ok(true) => SelectionAnswer::Yes,
        }
    }

    fn is_ambiguous(&self, failure: &Failure, message: &Message) -> bool {
        let queues = self.queues();
        let by_headers = || {
            let queues = &PipelineQueues { routes: None, ..queues.clone() };
            Failure::read(message, FailureContext { queues, frameworks: &self.frameworks })
        };
        failure.is_ambiguous(queues)
            || self.is_for_discard && queues.routes.is_some() && by_headers().is_ambiguous(queues)
    }

    fn fits_headers(&self, message: &Message) -> bool {
        let printed = |name: &String| match name.as_str() {
            error_type::HEADER => self.frameworks.error_type(message),
            name => message.properties.header(name).and_then(HeaderValue::printed),
        };
        self.criteria.headers.iter().all(|(name, wanted)| printed(name).as_ref() == Some(wanted))
    }

    fn fits_cause(&self, parsed: &ParsedMessage<'_>) -> bool {
        self.criteria.causes.is_empty() || self.find_cause(parsed, &self.criteria.causes).is_some()
    }

    /// The first of the listed ids that names the message: that of its cause, of its variant, or its earlier id.
    fn find_cause<'a>(&self, parsed: &ParsedMessage<'_>, listed: &'a BTreeSet<String>) -> Option<&'a String> {
        let context = self.failure_context();
        let message = parsed.message;
        let CauseValues { id, cause, .. } = parsed.cause(context);
        let of_variant = || {
            listed.iter().find(|selected| selected.starts_with(id))?;
            listed.get(&CauseVariant::read(message, cause, &self.frameworks).id)
        };
        let earlier = || listed.get(&(!self.is_for_discard).then(|| earlier_id(message, cause, context))??);
        listed.get(id).or_else(of_variant).or_else(earlier)
    }

    fn fits_routing_key(&self, message: &Message) -> bool {
        if self.patterns.is_empty() {
            return true;
        }
        matches_key(message, &self.frameworks, &self.criteria.routing_keys).unwrap_or_else(|| {
            let origin = origin::origin(message).map(|origin| origin.routing_key);
            let key = origin.as_deref().unwrap_or(origin::arrival(message).1);
            self.patterns.iter().any(|pattern| pattern.matches(key))
        })
    }

    /// `None` for a message without a time.
    fn fits_age(&self, message: &Message, fence: RunFence) -> Option<bool> {
        if !self.criteria.selects_by_time() {
            return Some(true);
        }
        self.criteria.fits_period(self.frameworks.failure_time(message), earliest_failure(message), fence)
    }

    /// Whether a message has failed after the selected period.
    pub(crate) fn is_too_recent(&self, message: &Message, fence: RunFence) -> bool {
        self.failure_time(message).is_some_and(|failed| !self.criteria.is_old_enough(failed, fence))
    }

    fn failure_time(&self, message: &Message) -> Option<Timestamp> {
        Timestamp::from_second(self.frameworks.failure_time(message)?.cast_signed()).ok()
    }
}

/// A failure time after the fence, from another clock, gives an age of zero.
fn age(failed: Timestamp, fence: RunFence) -> Duration {
    fence.time.elapsed_since(failed)
}

/// `None` if values are wanted and the message has none.
fn any_of<'a>(wanted: &BTreeSet<String>, read: impl FnOnce() -> Option<&'a String>) -> Option<bool> {
    if wanted.is_empty() { Some(true) } else { read().map(|found| wanted.contains(found)) }
}

#[cfg(test)]
#[allow(clippy::unwrap_used)] // a test fails by panicking
mod tests {
    use redrive_dead_letter::message::{HeaderTable, Properties};
    use redrive_dead_letter::time::to_epoch_seconds;

    use super::*;

    const FENCE: RunFence = RunFence { count: 10, time: Timestamp::constant(1_000_000, 0) };

    fn answer(change: impl FnOnce(&mut Criteria), message: &Message) -> SelectionAnswer {
        let mut criteria = Criteria::default();
        change(&mut criteria);
        CompiledSelection::new(criteria, false).unwrap().answer(message, FENCE)
    }

    fn texts<T: FromIterator<String>>(texts: &[&str]) -> T {
        texts.iter().map(|text| (*text).to_owned()).collect()
    }

    fn dead(key: &str, seconds_before_fence: u64) -> Message {
        let entry = HeaderTable::from([
            ("queue".to_owned(), HeaderValue::from("orders")),
            ("reason".to_owned(), HeaderValue::from("rejected")),
            ("exchange".to_owned(), HeaderValue::from("shop")),
            ("routing-keys".to_owned(), HeaderValue::Array(vec![HeaderValue::from(key)])),
            ("time".to_owned(), HeaderValue::Timestamp(to_epoch_seconds(FENCE.time) - seconds_before_fence)),
        ]);
        let headers = HeaderTable::from([
            ("x-death".to_owned(), HeaderValue::Array(vec![HeaderValue::Table(entry)])),
            ("number".to_owned(), HeaderValue::I32(42)),
            ("truth".to_owned(), HeaderValue::Bool(true)),
            ("text".to_owned(), HeaderValue::from("Timeout")),
            ("bytes".to_owned(), HeaderValue::Bytes(b"Timeout".to_vec())),
        ]);
        let properties = Properties {
            headers: Some(headers),
            message_id: Some("m-1".to_owned()),
            ..Properties::default()
        };
        Message { properties, routing_key: "last.key".to_owned(), ..Message::default() }
    }

    #[test]
    fn no_criteria_select_everything() {
        assert_eq!(answer(|_| {}, &Message::default()), SelectionAnswer::Yes);
    }

    #[test]
    fn headers_are_compared_as_they_print() {
        let cases = [
            ("number", "42", SelectionAnswer::Yes),
            ("number", "042", SelectionAnswer::No),
            ("truth", "true", SelectionAnswer::Yes),
            ("text", "Timeout", SelectionAnswer::Yes),
            ("text", "timeout", SelectionAnswer::No),
            ("bytes", "Timeout", SelectionAnswer::No),
            ("missing", "", SelectionAnswer::No),
        ];
        for (name, text, expected) in cases {
            let headers = BTreeMap::from([(name.to_owned(), text.to_owned())]);
            assert_eq!(
                answer(|criteria| criteria.headers = headers, &dead("k", 1)),
                expected,
                "{name}={text}"
            );
        }
    }

    #[test]
    fn reasons_queues_and_ids_match_any_listed_value() {
        let message = dead("k", 1);
        let fits = |change: fn(&mut Criteria)| answer(change, &message) == SelectionAnswer::Yes;
        assert!(fits(|criteria| criteria.reasons = texts(&["expired", "rejected"])));
        assert!(!fits(|criteria| criteria.reasons = texts(&["expired"])));
        assert!(fits(|criteria| criteria.first_death_queues = texts(&["orders"])));
        assert!(!fits(|criteria| criteria.first_death_queues = texts(&["carts"])));
        assert!(fits(|criteria| criteria.message_ids = texts(&["m-1", "m-2"])));
        assert!(!fits(|criteria| criteria.message_ids = texts(&["m-2"])));
        assert_eq!(
            answer(|criteria| criteria.reasons = texts(&["rejected"]), &Message::default()),
            SelectionAnswer::Unjudged(UnjudgedBy::Death)
        );
    }

    #[test]
    fn routing_key_filter_prefers_the_original_key() {
        let message = dead("orders.created", 1);
        let patterns = |pattern: &str| answer(|criteria| criteria.routing_keys = texts(&[pattern]), &message);
        assert_eq!(patterns("orders.*"), SelectionAnswer::Yes);
        assert_eq!(patterns("last.#"), SelectionAnswer::No);
        let unknown = Message { routing_key: "last.key".to_owned(), ..Message::default() };
        assert_eq!(
            answer(|criteria| criteria.routing_keys = texts(&["last.#"]), &unknown),
            SelectionAnswer::Yes
        );
    }

    #[test]
    fn ages_count_from_the_fence_and_not_from_now() {
        let minute = Some(Duration::from_secs(60));
        for (seconds, older, newer) in [(59, false, true), (60, false, false), (61, true, false)] {
            let message = dead("k", seconds);
            assert_eq!(
                answer(|criteria| criteria.older_than = minute, &message) == SelectionAnswer::Yes,
                older
            );
            assert_eq!(
                answer(|criteria| criteria.newer_than = minute, &message) == SelectionAnswer::Yes,
                newer
            );
        }
        let ageless = Message::default();
        assert_eq!(
            answer(|criteria| criteria.older_than = minute, &ageless),
            SelectionAnswer::Unjudged(UnjudgedBy::Age)
        );
        assert_eq!(
            answer(|criteria| criteria.newer_than = minute, &ageless),
            SelectionAnswer::Unjudged(UnjudgedBy::Age)
        );
    }

    #[test]
    fn all_criteria_must_match_and_a_failing_expression_is_unjudged() {
        let message = dead("k", 1);
        let with = |expression: &str, id: &str| {
            answer(
                |criteria| {
                    criteria.expression = Some(expression.to_owned());
                    criteria.message_ids = texts(&[id]);
                },
                &message,
            )
        };
        assert_eq!(with("headers.number == 42", "m-1"), SelectionAnswer::Yes);
        assert_eq!(with("headers.number == 43", "m-1"), SelectionAnswer::No);
        assert!(matches!(
            with("headers.missing == 42", "m-1"),
            SelectionAnswer::Unjudged(UnjudgedBy::Expression(_))
        ));
        assert_eq!(with("headers.number == 42", "m-2"), SelectionAnswer::No);
    }
}
