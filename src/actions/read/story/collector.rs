//! Applies the search and the rules for hidden data to each copy and audit record. Pure.
//!
//! A search for a hidden value gives the same answer whether or not a message has that value.

use std::collections::HashMap;

use jiff::Timestamp;
use redrive_brokers::interface::Capabilities;
use redrive_dead_letter::kept::{KeptFor, KeptOperation};
use redrive_dead_letter::message::Message;
use redrive_dead_letter::message::broker::BrokerKind;
use redrive_dead_letter::message::fingerprint::Fingerprint;
use redrive_dead_letter::rewrite::replays;
use redrive_dead_letter::words::BrokerWords;
use redrive_replay::inspection::key::KeyLocation;
use redrive_replay::inspection::search::{SearchGaps, SearchableText, TextSearch};
use redrive_replay::inspection::story::{
    CopyPlace, CopyTrail, MAX_MATCHES, MessageCopy, RecordedMove, StoryActor, StoryEventKind, StoryEvidence,
};
use redrive_worker::audit::{AuditRecord, AuditedResult};
use serde_json::Value;

use super::{StoryQuery, StoryReport};
use crate::actions::access::readable_queue::ReadableQueue;

/// The replays whose originals are counted.
const MAX_COUNTED_REPLAYS: usize = 20_000;

pub(super) struct StoryCollector {
    query: StoryQuery,
    pub(super) evidence: StoryEvidence,
    pub(super) report: StoryReport,
    gaps: SearchGaps,
    /// Whether a search for the key has met audit records from before the pipeline listed it.
    has_keyless_records: bool,
    /// The number of originals that were read, by their replay as `namespace/name`.
    kept_originals: HashMap<String, i64>,
    /// The replays with a move that has neither a record nor a kept original, each with its end.
    pub(super) unrecorded: Vec<(String, Option<Timestamp>)>,
}

/// Adds a message without its foreign headers, unless it belongs to another pipeline.
pub(crate) fn add_copy(
    evidence: &mut StoryEvidence,
    queue: &ReadableQueue,
    message: &Message,
    fingerprint: Fingerprint,
    place: &CopyPlace,
    is_match: bool,
) {
    let has_history = CopyTrail::exists(message);
    if (is_match || has_history) && is_own(queue, message) {
        evidence.add_copy(is_match, has_history, || {
            let mut copy = MessageCopy::read(message, fingerprint, place.clone(), queue.failure_context());
            copy.key = queue.key_label(message);
            copy
        });
    }
}

fn is_own(queue: &ReadableQueue, message: &Message) -> bool {
    !queue.failure_context().is_hidden(message) && !queue.withholds(message)
}

impl StoryCollector {
    pub(super) fn new(query: StoryQuery, evidence: StoryEvidence) -> Self {
        Self {
            query,
            evidence,
            report: StoryReport::default(),
            gaps: SearchGaps::default(),
            has_keyless_records: false,
            kept_originals: HashMap::new(),
            unrecorded: Vec::new(),
        }
    }

    /// `fingerprint` is that of the message with its foreign headers.
    pub(super) fn add_message(
        &mut self,
        queue: &ReadableQueue,
        message: Message,
        fingerprint: Fingerprint,
        place: &CopyPlace,
    ) {
        if !is_own(queue, &message) {
            return;
        }
        let is_match = self.matches_message(queue, &message, place);
        // The unedited original of a first move has the content of all later copies, so it matches if they do.
        let is_first_original = matches!(place, CopyPlace::Originals(_))
            && replays(&message) == 0
            && KeptFor::read(&message.properties).is_some_and(|kept| kept.operation != KeptOperation::Edit);
        if is_match || !is_first_original {
            add_copy(&mut self.evidence, queue, &message, fingerprint, place, is_match);
        }
    }

    pub(super) fn count_original(&mut self, replay: &str) {
        if let Some(count) = self.kept_originals.get_mut(replay) {
            *count += 1;
        } else if self.kept_originals.len() < MAX_COUNTED_REPLAYS {
            self.kept_originals.insert(replay.to_owned(), 1);
        }
    }

    /// Returns how many moves of a replay have left no evidence.
    pub(super) fn check_records(
        &mut self,
        replay: String,
        ended: Option<Timestamp>,
        moved: i64,
        records: i64,
    ) -> i64 {
        let missing =
            (moved - records.max(self.kept_originals.get(&replay).copied().unwrap_or_default())).max(0);
        self.unrecorded.extend((missing > 0).then_some((replay, ended)));
        missing
    }

    fn matches_message(&mut self, queue: &ReadableQueue, message: &Message, place: &CopyPlace) -> bool {
        // A kept record has the id of its position among the originals.
        let has_own_id =
            !matches!(place, CopyPlace::Originals(_)) || message.origin.broker() != BrokerKind::Kafka;
        let id = message.properties.message_id.as_ref().filter(|_| has_own_id);
        self.query.message_id.as_ref().is_none_or(|wanted| Some(wanted) == id)
            && self
                .query
                .search
                .as_ref()
                .is_none_or(|search| queue.search(search, message).map_err(|gaps| self.gaps += gaps).is_ok())
    }

    pub(super) fn add_record(&mut self, queue: &ReadableQueue, record: &AuditRecord) {
        let Ok(time) = record.time.parse() else { return };
        let is_match = self.query.message_id.as_ref().is_none_or(|id| Some(id) == record.message_id.as_ref())
            && self.query.search.as_ref().is_none_or(|search| matches_record(queue, search, record));
        self.has_keyless_records |= record.key.is_none()
            && self.query.search.as_ref().is_some_and(|search| queue.wanted_key(search).is_some())
            && queue.pipeline.as_ref().is_some_and(|pipeline| pipeline.spec.audited_key().is_some());
        let about = &record.about;
        let recorded = RecordedMove {
            kind: match record.outcome {
                AuditedResult::Replayed if record.edit.is_some() => StoryEventKind::Edited,
                AuditedResult::Replayed => StoryEventKind::Replayed,
                AuditedResult::Quarantined => StoryEventKind::Quarantined,
                AuditedResult::SetAside => StoryEventKind::SetAside,
                AuditedResult::Discarded => StoryEventKind::Discarded,
                AuditedResult::Restored => StoryEventKind::Restored,
            },
            time,
            actor: StoryActor {
                replay: Some(format!("{}/{}", about.run.namespace, about.run.name)),
                requested_by: about.requested_by.clone(),
                approved_by: about.approved_by.clone(),
                justification: Some(about.justification.clone()).filter(|text| !text.is_empty()),
            },
            message_id: record.message_id.clone(),
            fingerprint: record.fingerprint.as_ref().and_then(|text| text.parse().ok()),
            replay_id: record.replay_id.clone(),
            previous_replay_id: record.previous_replay_id.clone(),
            key: record.key.clone().filter(|_| queue.why_key_is_hidden().is_none()),
            error_type: record.error_type.clone(),
            failed: record.failed,
        };
        self.evidence.add_move(recorded, is_match);
    }

    pub(super) fn take_report(&mut self, searched_queue: &str, words: BrokerWords) -> StoryReport {
        let evidence = std::mem::replace(&mut self.evidence, StoryEvidence::new(Capabilities::default()));
        let mut report = std::mem::take(&mut self.report);
        let messages = words.messages;
        let gaps = self.gaps.describe(words).into_iter();
        report.not_searched.extend(gaps.map(|gap| format!("outside {searched_queue}, {gap}")));
        if evidence.has_moves_after_read() {
            report
                .not_searched
                .push(format!("{messages} that have reached {searched_queue} since its last read"));
        }
        if self.has_keyless_records {
            report.not_searched.push("audit records without a key (search for the message id)".to_owned());
        }
        if evidence.has_dropped_matches() {
            report
                .not_searched
                .push(format!("the matches after the first {MAX_MATCHES} (narrow the search)"));
        }
        if evidence.has_dropped_candidates() {
            report.not_searched.push(format!(
                "some replayed {messages} that don't match, and can be later failures of a match (too many)"
            ));
        }
        report.stories = evidence.into_stories(searched_queue);
        for story in &mut report.stories {
            story.is_incomplete = report.lacks_records
                || self.unrecorded.iter().any(|(replay, ended)| story.may_continue_in(replay, *ended));
        }
        report.lacks_records |= !self.unrecorded.is_empty();
        report
    }
}

/// A record has the message's id, and the headers and the key that the pipeline listed at the time.
fn matches_record(queue: &ReadableQueue, search: &TextSearch, record: &AuditRecord) -> bool {
    let is_visible = |name: &String| queue.headers.as_ref().is_none_or(|listed| listed.contains(name));
    let mut headers =
        record.headers.iter().filter(|(name, _)| is_visible(name)).map(|(name, value)| match value {
            Value::String(text) => (name, text.clone()),
            other => (name, other.to_string()),
        });
    let key = record.key.as_deref().filter(|_| queue.why_key_is_hidden().is_none());
    if let Some((location, wanted)) = queue.key.as_ref().zip(queue.wanted_key(search)) {
        return match location {
            KeyLocation::Header(own) => headers.any(|(name, value)| name == own && wanted.matches(&value)),
            KeyLocation::Body(_) | KeyLocation::RecordKey => key
                .and_then(|key| key.strip_prefix(&location.label("")))
                .is_some_and(|key| wanted.matches(key)),
        };
    }
    let mut text = SearchableText::default();
    record.message_id.iter().for_each(|id| text.add_field("messageId", id));
    key.iter().for_each(|key| text.add_field("key", key));
    headers.for_each(|(name, value)| text.add_field("header", &format!("{name}={value}")));
    search.is_match(&[], &text.fields)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn collector(text: &str) -> StoryCollector {
        let query = StoryQuery { message_id: None, search: TextSearch::new(text).ok() };
        StoryCollector::new(query, StoryEvidence::new(Capabilities::RABBITMQ))
    }

    fn queue(headers: &[&str], allows_bodies: bool) -> ReadableQueue {
        let headers = Some(headers.iter().map(|name| (*name).to_owned()).collect());
        ReadableQueue {
            headers,
            allows_bodies,
            ..ReadableQueue::without_pipeline("/".to_owned(), "dead".to_owned())
        }
    }

    fn search_settled(text: &str, queue: &ReadableQueue) -> StoryReport {
        let mut message = Message { body: br#"{"order":4711}"#.to_vec(), ..Message::default() };
        message.properties.message_id = Some("first".to_owned());
        message.properties.headers = Some([("tenant".to_owned(), "acme".into())].into());
        let mut collector = collector(text);
        let fingerprint = Fingerprint::of(&message);
        collector.add_message(queue, message, fingerprint, &CopyPlace::Settled);
        collector.take_report("dead", BrokerWords::COMMON)
    }

    #[test]
    fn hidden_body_confirms_no_guess() {
        let hidden = queue(&["tenant"], false);
        let [right, wrong] = ["4711", "4712"].map(|guess| json!(search_settled(guess, &hidden)));
        assert_eq!(right, wrong);
        assert!(right["notSearched"][0].as_str().unwrap().contains("allowBody"), "{right}");
    }

    #[test]
    fn audit_record_matches_a_key_only_in_a_header_that_is_still_visible() {
        let resource = json!({"namespace": "shop", "name": "r", "uid": "u"});
        let record = json!({
            "version": 1, "run": resource, "pipeline": resource, "vhost": "/", "queue": "dead", "justification": "",
            "origin": {"exchange": "", "routingKey": ""}, "outcome": "Replayed", "time": "2027-01-03T04:00:00Z",
            "headers": {"order": 4711},
        });
        let record = serde_json::from_value(record).unwrap();
        for (text, visible, is_match) in
            [("order=4711", "order", true), ("order=471", "order", false), ("order=4711", "other", false)]
        {
            let queue = ReadableQueue { key: "header:order".parse().ok(), ..queue(&[visible], true) };
            assert_eq!(matches_record(&queue, &TextSearch::new(text).unwrap(), &record), is_match);
        }
    }
}
