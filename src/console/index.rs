//! The messages of one scan, in bounded memory. It contains only the data that the queue's rules allow to be shown.

mod arrivals;
mod details;
mod failure_times;
mod records;
mod search;

use std::cell::RefCell;
use std::collections::{BTreeMap, HashMap, HashSet};
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
use std::sync::Arc;

use jiff::Timestamp;
use redrive_dead_letter::broker_rules::{MissingTarget, missing_target};
use redrive_dead_letter::cause::message_statistics::MessageStatistics;
use redrive_dead_letter::cause::row::SeenPeriod;
use redrive_dead_letter::cause::{Cause, CauseSummary, CauseVariant, cause_of_id};
use redrive_dead_letter::framework::{is_body_copy, redelivery_warning};
use redrive_dead_letter::message::fingerprint::Fingerprint;
use redrive_dead_letter::message::{Message, body, truncate};
use redrive_dead_letter::origin;
use redrive_dead_letter::payload::Payload;
use redrive_dead_letter::rewrite::last_replay;
use redrive_dead_letter::secrets::mask_secrets;
use redrive_replay::inspection::body_traits::{BodyStatistics, TraitCount};
use redrive_replay::inspection::search::{SearchGaps, SearchableText};
use redrive_replay::inspection::story::CopyTrail;
use redrive_replay::selection::earliest_failure;
use redrive_topology::routes::roles::QueueRoutes;

use self::arrivals::RowArrivals;
pub(super) use self::details::MessageDetails;
use self::details::SHOWN_BODY_BYTES;
use self::failure_times::FailureTimes;
use self::records::CompressedRecords;
pub(super) use self::search::ContentQuery;
use crate::actions::access::readable_queue::ReadableQueue;
use crate::actions::read::expiry::OldestSend;
use crate::actions::read::header_names::HeaderNameSample;
use crate::actions::replay::plan_listing::ListedMessage;

const MAX_ROWS: usize = 100_000;
/// The memory limit for the rows of an index, including their causes and variants.
const MAX_ROW_BYTES: usize = 48 << 20;
/// The memory limit for the compressed bodies, searchable fields and details.
const MAX_CONTENT_BYTES: usize = 88 << 20;
/// Once the contents reach this size, only the shown part of each further body is kept.
const LARGE_CONTENT_BYTES: usize = 16 << 20;
/// The maximum length of a header value in a row, in bytes.
pub(super) const MAX_HEADER_BYTES: usize = 255;
/// The memory that the allocator and the reference counts add to a string.
const STRING_OVERHEAD: usize = 24;
/// The longest namespace and name of a replay, in characters.
const MAX_REQUEST_NAME: usize = 320;
const MAX_RECENT_STRINGS: usize = 4_096;

/// The fields of a message that lists show and filters compare.
#[derive(Clone, Debug)]
pub(super) struct MessageRow {
    pub(super) fingerprint: Fingerprint,
    pub(super) cause: Arc<str>,
    pub(super) variant: Arc<str>,
    pub(super) id: Option<Box<str>>,
    /// `None` if the key is hidden or missing.
    pub(super) key: Option<Box<str>>,
    /// On SQS, the message group; empty without one.
    pub(super) routing_key: Arc<str>,
    /// The error type or the reason, and the error message after a colon.
    pub(super) error: Arc<str>,
    /// The time of the failure, in seconds since 1970.
    pub(super) time: Option<u64>,
    /// The same before its retries.
    pub(super) first_time: Option<u64>,
    /// False if `time` is missing, or is the time of publishing.
    pub(super) has_failure_time: bool,
    /// A hash of the key by which consumers may expect their messages in order.
    pub(super) ordering_key: Option<u64>,
    /// The replay after which it has failed again, as `namespace/name`.
    pub(super) moved_by: Option<Arc<str>>,
    /// A lower bound for an unknown `time`.
    pub(super) earliest_failure: Option<u64>,
    pub(super) attempts: Option<u64>,
    pub(super) has_unknown_queue: bool,
    /// Whether the index has its complete, decoded body. Only such a body has traits.
    pub(super) has_whole_body: bool,
    /// Whether the index has its body only as bytes, which match no search.
    pub(super) is_body_unread: bool,
    /// The application's headers, each as `NAME=VALUE`.
    pub(super) headers: Box<[Arc<str>]>,
    /// `None` unless it was replayed, set aside or restored.
    pub(super) trail: Option<Box<CopyTrail>>,
}

impl MessageRow {
    /// `ids` is a comma-separated list of cause or variant ids.
    pub(super) fn has_cause(&self, ids: &str) -> bool {
        ids.split(',').any(|id| *id == *self.cause || *id == *self.variant)
    }
}

pub(super) fn seen_period<'a>(rows: impl Iterator<Item = &'a MessageRow> + Clone) -> SeenPeriod {
    let first = rows.clone().filter_map(|row| row.first_time).min();
    let last = rows.clone().filter_map(|row| row.time).max();
    SeenPeriod::new(first.zip(last), rows.filter(|row| row.time.is_some()).all(|row| row.has_failure_time))
}

/// The statistics of a scan. Counters can take many times the memory of their results, so only a running scan keeps
/// them.
enum IndexStatistics {
    Counting(Box<MessageStatistics>, BodyStatistics),
    Finished(Vec<CauseSummary>, HashMap<Arc<str>, Vec<TraitCount>>),
}

pub(super) struct MessageIndex {
    pub(super) queue: ReadableQueue,
    pub(super) routes: QueueRoutes,
    /// In the order of the queue.
    pub(super) rows: Vec<MessageRow>,
    /// The messages that were read, including those without a row.
    pub(super) read: u64,
    /// Messages that belong to other work queues that share this queue.
    pub(super) of_other_queues: u64,
    /// Whether the scan has ended, and each of the pipeline's messages has a row.
    pub(super) is_complete: bool,
    pub(super) redelivery_warning: Option<String>,
    /// Empty in the team console, whose users see no hidden header.
    pub(super) header_names: HeaderNameSample,
    /// The records for which neither a header nor a pipeline names a work topic.
    pub(super) without_topic: u64,
    /// The same for SQS messages, by reason.
    pub(super) without_target: BTreeMap<MissingTarget, u64>,
    pub(super) oldest_send: OldestSend,
    pub(super) gaps: SearchGaps,
    /// The gaps of a search for a key.
    pub(super) key_gaps: SearchGaps,
    /// Whether every body is stored as an expression reads it, so that a trait's expression selects the same rows.
    pub(super) has_exact_bodies: bool,
    /// An additional memory limit for the index. It stops storing contents at five eighths of it and rows at seven
    /// eighths, which leaves room for the last message and the statistics.
    pub(super) max_bytes: usize,
    pub(super) arrivals: RowArrivals,
    pub(super) failure_times: FailureTimes,
    statistics: IndexStatistics,
    causes: HashMap<Arc<str>, Cause>,
    variants: HashMap<Arc<str>, CauseVariant>,
    /// Interned strings, so that rows share equal values.
    recent_strings: HashSet<Arc<str>>,
    row_bytes: usize,
    bodies: CompressedRecords,
    fields: CompressedRecords,
    details: CompressedRecords,
    /// The latest queries, and whether each row matches.
    searches: RefCell<Vec<(ContentQuery, Vec<bool>)>>,
}

impl MessageIndex {
    pub(super) fn new(queue: ReadableQueue, now: Timestamp) -> Self {
        let counters = MessageStatistics::for_queue(
            queue.failure_context(),
            queue.headers.as_deref().unwrap_or_default(),
            now,
        );
        Self {
            statistics: IndexStatistics::Counting(Box::new(counters), BodyStatistics::default()),
            routes: queue.queues.queue_routes(),
            queue,
            rows: Vec::new(),
            read: 0,
            of_other_queues: 0,
            is_complete: false,
            redelivery_warning: None,
            header_names: HeaderNameSample::default(),
            without_topic: 0,
            without_target: BTreeMap::new(),
            oldest_send: OldestSend::default(),
            gaps: SearchGaps::default(),
            key_gaps: SearchGaps::default(),
            has_exact_bodies: true,
            max_bytes: usize::MAX,
            arrivals: RowArrivals::new(now.as_millisecond()),
            failure_times: FailureTimes::default(),
            causes: HashMap::new(),
            variants: HashMap::new(),
            recent_strings: HashSet::new(),
            row_bytes: 0,
            bodies: CompressedRecords::default(),
            fields: CompressedRecords::default(),
            details: CompressedRecords::default(),
            searches: RefCell::default(),
        }
    }

    pub(super) fn add(&mut self, mut message: Message) {
        self.read += 1;
        self.redelivery_warning = self.redelivery_warning.take().or_else(|| redelivery_warning(&message));
        let fingerprint = Fingerprint::of(&message);
        self.queue.queues.remove_foreign_headers(&mut message);
        if self.queue.failure_context().is_hidden(&message) || self.queue.withholds(&message) {
            self.of_other_queues += 1;
            return;
        }
        self.add_header_hints(&message);
        self.oldest_send.add(&message);
        if self.rows.len() >= MAX_ROWS
            || self.row_bytes >= MAX_ROW_BYTES
            || self.bytes() >= self.max_bytes / 8 * 7
        {
            return;
        }
        let IndexStatistics::Counting(counters, _) = &mut self.statistics else { return };
        let values = counters.values(&message);
        let cause = values.cause().clone();
        counters.add(values);
        let variant = CauseVariant::read(&message, &cause, &self.queue.frameworks);
        let mut row = self.new_row(&message, fingerprint, &cause, &variant);
        self.arrivals.add(fingerprint);
        self.failure_times.add(&row.cause, row.time, row.has_failure_time);
        self.failure_times.add(&row.variant, row.time, row.has_failure_time);
        if self.content_bytes() < MAX_CONTENT_BYTES && self.bytes() < self.max_bytes / 8 * 5 {
            self.add_contents(message, &mut row, &cause, &variant);
        } else {
            self.has_exact_bodies = false;
        }
        if !self.variants.contains_key(&row.variant) {
            // The pattern of a cause has about the length of its error.
            self.row_bytes +=
                2 * size_of::<(Cause, CauseVariant)>() + row.error.len() + variant.label().len();
            self.causes.entry(row.cause.clone()).or_insert(cause);
            self.variants.insert(row.variant.clone(), variant);
        }
        self.rows.push(row);
    }

    fn add_header_hints(&mut self, message: &Message) {
        if !self.queue.is_isolated {
            self.header_names.add(message, &self.queue.frameworks);
        }
        if self.queue.pipeline.is_none()
            && let Some(why) = missing_target(message, &self.queue.frameworks)
        {
            *self.without_target.entry(why).or_default() += 1;
        }
        if self.queue.pipeline.is_none() && message.origin.is_record() {
            self.without_topic += u64::from(self.queue.failure_context().return_queue(message).is_none());
        }
    }

    /// Frees the memory that only [`Self::add`] needs, and that [`Self::bytes`] does not count.
    pub(super) fn finish(&mut self) {
        let traits = self.causes.keys().map(|id| (id.clone(), self.traits(id)));
        let traits: HashMap<_, _> = traits.filter(|(_, traits)| !traits.is_empty()).collect();
        self.row_bytes +=
            traits.values().flatten().map(|one| size_of_val(one) + one.description().len()).sum::<usize>();
        self.statistics = IndexStatistics::Finished(self.summaries(), traits);
        self.queue.queues.routes = None;
        self.recent_strings = HashSet::new();
        self.header_names.names.clear();
        self.arrivals.finish();
        self.rows.shrink_to_fit();
        [&mut self.bodies, &mut self.fields, &mut self.details]
            .into_iter()
            .for_each(CompressedRecords::shrink_to_fit);
    }

    fn new_row(
        &mut self,
        message: &Message,
        fingerprint: Fingerprint,
        cause: &Cause,
        variant: &CauseVariant,
    ) -> MessageRow {
        let cause_id = cause_of_id(&variant.id);
        let time = self.queue.frameworks.failure_time(message);
        let is_listed = |name: &String| match &self.queue.headers {
            Some(listed) => listed.contains(name),
            None => !self.queue.frameworks.is_failure_header_in(&message.origin, name),
        };
        let headers: Vec<_> = message
            .properties
            .iter_headers()
            .filter(|(name, _)| is_listed(name) && !is_body_copy(name))
            .collect();
        let headers = headers.into_iter().filter_map(|(name, value)| {
            let value = value.printed().filter(|value| value.len() <= MAX_HEADER_BYTES)?;
            Some(self.share(&format!("{name}={value}")))
        });
        let headers: Box<[_]> = headers.collect();
        let id = message.properties.message_id.as_deref();
        self.row_bytes +=
            size_of::<MessageRow>() + size_of_val(&*headers) + id.map_or(0, str::len) + STRING_OVERHEAD;
        let text = matches!(cause, Cause::Error { .. })
            .then(|| self.queue.frameworks.error_message(message))
            .flatten();
        let error = text.map_or_else(
            || cause.summary().to_owned(),
            |text| format!("{}: {}", cause.summary(), mask_secrets(&text)),
        );
        let key = match message.origin.broker().capabilities().has_message_groups {
            true => Some(message.origin.group().unwrap_or_default().to_owned()),
            false => origin::origin(message).map(|origin| origin.routing_key),
        };
        let recorded = self.queue.frameworks.recorded_time(message);
        let own_key = self.read_key(message);
        let ordering_key = message.origin.ordering_key();
        let ordering_key = ordering_key.or(own_key.as_deref().map(str::as_bytes));
        MessageRow {
            first_time: recorded
                .map(|last| self.queue.failure_context().first_failure(message, last))
                .or(time),
            has_failure_time: recorded.is_some(),
            moved_by: last_replay(message).map(|name| self.share(truncate(name, MAX_REQUEST_NAME))),
            ordering_key: ordering_key.map(|key| BuildHasherDefault::<DefaultHasher>::new().hash_one(key)),
            fingerprint,
            cause: self.share(cause_id),
            variant: self.share(&variant.id),
            id: id.map(Into::into),
            key: own_key,
            routing_key: self
                .share(truncate(key.as_deref().unwrap_or(origin::arrival(message).1), MAX_HEADER_BYTES)),
            error: self.share(&error),
            time,
            earliest_failure: earliest_failure(message),
            attempts: self.queue.failure_context().attempts(message),
            has_unknown_queue: self.queue.failure_context().has_unknown_queue(message),
            has_whole_body: false,
            is_body_unread: false,
            headers,
            trail: self.read_trail(message),
        }
    }

    fn read_trail(&mut self, message: &Message) -> Option<Box<CopyTrail>> {
        let trail = CopyTrail::exists(message).then(|| CopyTrail::read(message))?;
        self.row_bytes += trail.bytes();
        Some(Box::new(trail))
    }

    fn read_key(&mut self, message: &Message) -> Option<Box<str>> {
        let location = self.queue.key.as_ref()?;
        match location.read(message, self.queue.failure_context(), &self.queue.export_rules()) {
            Ok(key) => {
                self.row_bytes += key.len() + STRING_OVERHEAD;
                Some(key.into())
            }
            Err(gaps) => {
                self.key_gaps += gaps;
                None
            }
        }
    }

    pub(super) fn to_listed(&self, row: &MessageRow) -> ListedMessage {
        ListedMessage {
            fingerprint: row.fingerprint,
            key: self.queue.key.as_ref().and_then(|location| Some(location.label(row.key.as_ref()?))),
            id: row.id.as_deref().map(str::to_owned),
            error: row.error.to_string(),
            time: row.time,
        }
    }

    fn share(&mut self, text: &str) -> Arc<str> {
        if let Some(known) = self.recent_strings.get(text) {
            return known.clone();
        }
        if self.recent_strings.len() >= MAX_RECENT_STRINGS {
            self.recent_strings.clear();
        }
        self.row_bytes += text.len() + STRING_OVERHEAD;
        let text = Arc::<str>::from(text);
        self.recent_strings.insert(text.clone());
        text
    }

    fn add_contents(
        &mut self,
        message: Message,
        row: &mut MessageRow,
        cause: &Cause,
        variant: &CauseVariant,
    ) {
        let limit = if self.content_bytes() < LARGE_CONTENT_BYTES.min(self.max_bytes / 8) {
            body::MAX_DECODED_BYTES
        } else {
            SHOWN_BODY_BYTES
        };
        let mut text =
            SearchableText::of(&message, self.queue.failure_context(), &self.queue.export_rules(), limit);
        // Users copy the error as the list shows it.
        text.add_field("error", &row.error);
        self.gaps += text.gaps;
        row.is_body_unread = text.is_body_unread;
        row.has_whole_body =
            SearchGaps { hidden_headers: 0, binary_bodies: 0, ..text.gaps } == SearchGaps::default();
        self.has_exact_bodies &= row.has_unknown_queue || row.has_whole_body;
        self.bodies.push(&text.body);
        self.fields.push(text.fields.as_bytes());
        if row.has_whole_body
            && matches!(cause, Cause::Unreported { .. })
            && let IndexStatistics::Counting(_, bodies) = &mut self.statistics
        {
            bodies.add(&row.cause, &Payload::open(&message, &self.queue.frameworks));
        }
        let details = MessageDetails::new(message, variant, &text, &self.queue);
        self.details.push(&serde_json::to_vec(&details).unwrap_or_default());
    }

    /// Whether rows have the values of this header.
    pub(super) fn has_header(&self, name: &String) -> bool {
        self.queue
            .headers
            .as_ref()
            .map_or_else(|| !self.queue.frameworks.is_failure_header(name), |listed| listed.contains(name))
    }

    /// `None` for a message beyond the memory limit, or with headers that are nested too deeply.
    pub(super) fn details(&self, position: usize) -> Option<MessageDetails> {
        self.details_reader()(position)
    }

    /// As [`Self::details`], for many positions. Neighbours share the decompression of their block.
    pub(super) fn details_reader(&self) -> impl FnMut(usize) -> Option<MessageDetails> {
        let mut details = self.details.reader();
        let mut bodies = self.bodies.reader();
        move |position| MessageDetails::from_records(details.get(position)?, bodies.get(position)?)
    }

    pub(super) fn position(&self, fingerprint: Fingerprint) -> Option<usize> {
        self.rows.iter().position(|row| row.fingerprint == fingerprint)
    }

    /// The largest causes of all rows.
    pub(super) fn summaries(&self) -> Vec<CauseSummary> {
        match &self.statistics {
            IndexStatistics::Counting(counters, _) => counters.histogram().causes,
            IndexStatistics::Finished(summaries, _) => summaries.clone(),
        }
    }

    pub(super) fn cause(&self, id: &str) -> Option<&Cause> {
        self.causes.get(id)
    }

    pub(super) fn cause_ids(&self) -> impl Iterator<Item = &str> {
        self.causes.keys().map(|id| &**id)
    }

    pub(super) fn variant(&self, id: &str) -> Option<&CauseVariant> {
        self.variants.get(id)
    }

    pub(super) fn traits(&self, cause_id: &str) -> Vec<TraitCount> {
        match &self.statistics {
            IndexStatistics::Counting(_, bodies) => bodies.traits(cause_id),
            IndexStatistics::Finished(_, traits) => traits.get(cause_id).cloned().unwrap_or_default(),
        }
    }

    pub(super) fn bytes(&self) -> usize {
        self.row_bytes
            + self.arrivals.bytes()
            + self.failure_times.bytes()
            + self.content_bytes()
            + self.rows.len() * search::MAX_KEPT_SEARCHES
    }

    fn content_bytes(&self) -> usize {
        self.bodies.bytes() + self.fields.bytes() + self.details.bytes()
    }
}

#[cfg(test)]
#[allow(clippy::unwrap_used)] // a test fails by panicking
mod tests {
    use redrive_dead_letter::message::HeaderValue;
    use redrive_replay::inspection::search::TextSearch;

    use super::*;

    fn message(number: usize, headers: &[(&str, &str)], body: &[u8]) -> Message {
        let mut message = Message { body: body.to_vec(), ..Message::default() };
        message.properties.message_id = Some(format!("m-{number}"));
        message.properties.headers = Some(
            headers.iter().map(|(name, value)| ((*name).to_owned(), HeaderValue::from(*value))).collect(),
        );
        message
    }

    fn any_queue() -> ReadableQueue {
        ReadableQueue::without_pipeline("/".to_owned(), "q".to_owned())
    }

    #[test]
    fn repeated_search_covers_new_rows_and_the_end_of_a_long_body() {
        let mut index = MessageIndex::new(any_queue(), Timestamp::UNIX_EPOCH);
        let query = |text| ContentQuery { text: TextSearch::new(text).ok(), body_trait: None };
        index.add(message(0, &[], b"4712"));
        assert_eq!(index.search(&query("4711")), [false]);
        index.add(message(1, &[], ("x".repeat(300_000) + "4711").as_bytes()));
        assert_eq!(["4711", "4712"].map(|text| index.search(&query(text))), [[false, true], [true, false]]);
    }

    #[test]
    fn key_is_found_exactly_even_in_a_row_without_contents() {
        let mut index = MessageIndex::new(
            ReadableQueue { key: "/id".parse().ok(), ..any_queue() },
            Timestamp::UNIX_EPOCH,
        );
        index.max_bytes = 64 << 10;
        for number in 0..1_000 {
            let body = format!(r#"{{"id": {number}, "link": "?id=1&page=2"}}"#);
            index.add(message(number, &[], body.as_bytes()));
        }
        assert!(index.bytes() <= index.max_bytes && index.rows_without_contents() > 0);
        let count = |text: &str| {
            let query = ContentQuery { text: TextSearch::new(text).ok(), body_trait: None };
            index.search(&query).into_iter().filter(|is_match| *is_match).count()
        };
        assert_eq!(count("id=1"), 1);
        assert_eq!(count(&format!("id={}", index.rows.len() - 1)), 1);
        assert!(count("page=2") > 1);
    }

    #[test]
    fn hidden_key_is_not_kept() {
        let queue = ReadableQueue { key: "/id".parse().ok(), allows_bodies: false, ..any_queue() };
        let mut index = MessageIndex::new(queue, Timestamp::UNIX_EPOCH);
        index.add(message(0, &[], br#"{"id": 7}"#));
        assert_eq!(index.rows[0].key, None);
        assert_eq!(index.key_gaps, SearchGaps { hidden_bodies: 1, ..SearchGaps::default() });
    }

    #[test]
    fn index_omits_hidden_headers_and_bodies() {
        let queue =
            ReadableQueue { headers: Some(vec!["tenant".to_owned()]), allows_bodies: false, ..any_queue() };
        let mut index = MessageIndex::new(queue, Timestamp::UNIX_EPOCH);
        index.add(message(0, &[("tenant", "acme"), ("token", "hidden")], b"hidden"));
        let text = index.texts(0..1).next().unwrap();
        let kept = format!(
            "{:?}",
            (&index.rows, index.details(0).unwrap(), text.fields, str::from_utf8(&text.body))
        );
        assert!(kept.contains("tenant=acme") && !kept.contains("hidden"), "{kept}");
    }

    #[test]
    fn a_long_body_is_cut_between_characters() {
        let mut index = MessageIndex::new(any_queue(), Timestamp::UNIX_EPOCH);
        index.add(message(0, &[], "€".repeat(30_000).as_bytes()));
        let details = index.details(0).unwrap();
        assert_eq!((details.message["body"].as_str().unwrap().len(), details.body_bytes), (65_535, 90_000));
        assert!(details.body_note.is_some());
    }

    #[test]
    fn index_with_a_limit_leaves_out_contents_and_then_rows() {
        let mut index =
            MessageIndex { max_bytes: 64 << 10, ..MessageIndex::new(any_queue(), Timestamp::UNIX_EPOCH) };
        (0..1_000).for_each(|number| index.add(message(number, &[], b"body")));
        index.finish();
        assert!(index.bytes() <= index.max_bytes && index.rows.len() < 1_000);
        assert!(index.details(0).is_some() && index.rows_without_contents() > 0);
        assert_eq!(index.summaries()[0].count, index.rows.len() as u64);
    }

    #[test]
    fn full_index_counts_messages_without_adding_rows() {
        let mut index = MessageIndex {
            row_bytes: MAX_ROW_BYTES - 1,
            ..MessageIndex::new(any_queue(), Timestamp::UNIX_EPOCH)
        };
        (0..3).for_each(|number| index.add(message(number, &[], b"")));
        assert_eq!((index.rows.len(), index.read), (1, 3));
    }
}
