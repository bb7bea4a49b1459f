//! Recognises the messages of a run that are dead letters again, even if a framework has dropped Redrive's headers.

mod causes;
mod released_queue;
mod sqs;

use std::collections::{BTreeMap, HashMap, HashSet, VecDeque};
use std::sync::Arc;

use jiff::Timestamp;
use redrive_dead_letter::broker_rules::is_faithful_copy;
use redrive_dead_letter::cause::Cause;
use redrive_dead_letter::envelope;
use redrive_dead_letter::failure::{Failure, FailureContext};
use redrive_dead_letter::framework::FrameworkTable;
use redrive_dead_letter::message::header_types::read_integer;
use redrive_dead_letter::message::{Message, death};
use redrive_dead_letter::pipeline_queues::PipelineQueues;
use redrive_dead_letter::rewrite::header;
use redrive_dead_letter::time::{to_epoch_millis, to_epoch_seconds};

pub use self::causes::ReturnCauses;
pub use self::released_queue::ReleasedQueue;
pub use self::sqs::SentMessage;
use self::sqs::SentMessages;
use crate::count::Count;
use crate::return_key::ReturnKey;
use crate::selection::classifier::was_moved_by;
use crate::selection::end_offsets::EndOffsets;
use crate::settings::RunFence;

/// The maximum number of moved messages that a worker remembers, with 16 bytes each.
const MAX_REMEMBERED: usize = 250_000;
/// The maximum if consumers keep the headers. A sample then suffices to detect a consumer that drops them.
const MAX_SAMPLED: usize = 8_000;

/// The maximum number of moved messages whose earlier cause is remembered. It covers the largest stored plan.
const MAX_ORIGINS: usize = 100_000;

/// The latest messages that a worker has published, each with its time.
#[derive(Debug, Default)]
pub struct MovedKeys {
    keys: VecDeque<(ReturnKey, Timestamp)>,
    /// The bodies of the latest ones, for a consumer that copies a failed message without its id.
    bodies: VecDeque<(ReturnKey, Timestamp)>,
    /// Replaces the keys if the broker answers each publish with an id.
    sent: Arc<SentMessages>,
    /// The index of each one's cause in the plan. `None` for a key that messages of several causes share.
    origins: Arc<HashMap<ReturnKey, Option<u8>>>,
}

impl MovedKeys {
    pub fn record_cause(&mut self, key: ReturnKey, cause: u8) {
        if self.origins.len() < MAX_ORIGINS {
            let origin = Arc::make_mut(&mut self.origins).entry(key).or_insert(Some(cause));
            origin.take_if(|earlier| *earlier != cause);
        }
    }

    pub fn record(&mut self, return_key: ReturnKey, time: Timestamp, criteria: &ReturnCriteria) {
        if self.keys.len() >= if criteria.may_drop_headers { MAX_REMEMBERED } else { MAX_SAMPLED } {
            self.keys.pop_front();
        }
        self.keys.push_back((return_key, time));
    }

    pub fn record_body(&mut self, body: ReturnKey, time: Timestamp) {
        if self.bodies.len() >= MAX_SAMPLED {
            self.bodies.pop_front();
        }
        self.bodies.push_back((body, time));
    }

    pub fn record_sent(&mut self, sent: &SentMessage<'_>) {
        Arc::make_mut(&mut self.sent).add(sent);
    }

    /// The number of the publish of which this dead letter is the return.
    pub fn find_sent(&self, message: &Message, fence: RunFence) -> Option<u64> {
        self.sent.find(message, fence)
    }
}

/// What identifies the returns of one run.
#[derive(Clone, Debug)]
pub struct ReturnCriteria {
    /// The run as `namespace/name`.
    pub request: String,
    pub queues: PipelineQueues,
    pub frameworks: FrameworkTable,
    /// Whether the application handles failures itself. Otherwise it rejects messages, which keeps their headers.
    pub may_drop_headers: bool,
    /// Where the replayed topic ended before the first record moved.
    pub earlier_records: Option<EndOffsets>,
}

impl ReturnCriteria {
    pub fn context(&self) -> FailureContext<'_> {
        FailureContext { queues: &self.queues, frameworks: &self.frameworks }
    }
}

/// The messages of a queue that were there before the run.
#[derive(Clone, Copy, Debug, Default)]
pub struct EarlierMessages {
    /// Their number. It is too high if some have expired, or another replay has moved them.
    pub count: u64,
    /// Whether the plan has read them, so that they have the redelivered flag.
    pub were_read: bool,
    /// Whether they were not counted before the first message moved, so that returns may be among them.
    pub may_include_returns: bool,
}

/// The messages that a read has found to have failed again. The replay guard, the rounds of an adaptive replay and the
/// final check all use it.
#[derive(Clone, Debug)]
pub struct ReturnObservation {
    /// The moved messages that are dead letters again.
    pub returned: Count,
    pub causes: ReturnCauses,
    /// Those whose earlier cause is known, by its index in the plan.
    pub by_origin: BTreeMap<u8, ReturnCauses>,
    /// The numbers of their publishes, if the broker has answered those with ids.
    pub publishes: HashSet<u64>,
    /// Dead letters that resemble moved messages. They can pause a run, but don't prove that it has failed.
    pub suspected: u64,
    /// Dead letters that may be the originals of moved messages.
    pub leftovers: u64,
    /// Dead letters that are neither recognised as returns, nor known to be other messages.
    unidentified: u64,
    with_other_id: u64,
    remembered: u64,
}

impl ReturnObservation {
    /// For a queue that was not read.
    pub fn unknown(why: String) -> Self {
        Self { returned: Count::unknown(why), ..Self::none() }
    }

    /// For a queue that is known to have no new message.
    pub fn none() -> Self {
        Self {
            returned: Count::Complete(0),
            causes: ReturnCauses::default(),
            by_origin: BTreeMap::new(),
            publishes: HashSet::new(),
            suspected: 0,
            leftovers: 0,
            unidentified: 0,
            with_other_id: 0,
            remembered: 0,
        }
    }

    /// The dead letters that may be among the `moved` messages of the run. An id rules that out only if the worker
    /// remembers all moved messages.
    pub fn count_possible_returns(&self, moved: u64) -> u64 {
        self.unidentified - if self.remembered >= moved { self.with_other_id } else { 0 }
    }
}

#[derive(Clone, Copy)]
struct IdentifiedMessage<'a> {
    message: &'a Message,
    key: ReturnKey,
    has_id: bool,
    has_replay_headers: bool,
}

/// Counts the returns among the messages of one queue, which must be added in order.
#[derive(Debug)]
pub struct ReturnCounter {
    criteria: ReturnCriteria,
    fence: RunFence,
    earlier: EarlierMessages,
    /// The moved messages that were not found yet.
    missing: HashMap<ReturnKey, u32>,
    /// The keys that several moved messages share. New failures probably have them too.
    repeated: HashSet<ReturnKey>,
    /// The bodies that were not found yet, and whether only one moved message has each.
    missing_bodies: HashMap<ReturnKey, bool>,
    sent: Arc<SentMessages>,
    /// The publishes among `sent` that were found.
    publishes: HashSet<u64>,
    pub returned: u64,
    causes: ReturnCauses,
    origins: Arc<HashMap<ReturnKey, Option<u8>>>,
    by_origin: BTreeMap<u8, ReturnCauses>,
    /// Unidentified dead letters that resemble moved ones. They can pause a run, but don't prove that it has failed.
    pub suspected: u64,
    /// Dead letters that are neither recognised as returns, nor known to be other messages.
    pub unidentified: u64,
    /// The unidentified messages that the broker has dead-lettered, with an id that no remembered message has. A client
    /// that publishes a copy to the queue may give it a new id. For a record that a framework has copied, its key and
    /// value count as the id.
    with_other_id: u64,
    /// The number of moved messages that the worker remembers.
    remembered: u64,
    /// `None` unless the queue may have brought back the originals of moved messages.
    leftovers: Option<u64>,
}

impl ReturnCounter {
    /// Counts the messages that have moved since the time of the fence.
    pub fn new(
        criteria: ReturnCriteria,
        moved: &MovedKeys,
        fence: RunFence,
        earlier: EarlierMessages,
    ) -> Self {
        let mut missing = HashMap::new();
        for (return_key, _) in moved.keys.iter().filter(|(_, time)| *time >= fence.time) {
            *missing.entry(*return_key).or_default() += 1;
        }
        let repeated = missing.iter().filter(|(_, count)| **count > 1).map(|(key, _)| *key).collect();
        let mut missing_bodies = HashMap::new();
        for (body, _) in moved.bodies.iter().filter(|(_, time)| *time >= fence.time) {
            missing_bodies.entry(*body).and_modify(|is_unique| *is_unique = false).or_insert(true);
        }
        let remembered = missing.values().copied().map(u64::from).sum::<u64>() + moved.sent.remembered;
        Self {
            criteria,
            fence,
            earlier,
            missing,
            repeated,
            missing_bodies,
            sent: moved.sent.clone(),
            publishes: HashSet::new(),
            suspected: Default::default(),
            returned: Default::default(),
            origins: moved.origins.clone(),
            by_origin: BTreeMap::new(),
            causes: ReturnCauses::default(),
            unidentified: Default::default(),
            with_other_id: Default::default(),
            remembered,
            leftovers: None,
        }
    }

    /// For a queue that may have brought back the originals of any moved messages.
    pub fn expect_leftovers(&mut self) {
        self.leftovers = Some(0);
    }

    /// The result so far. `gap` is why the read may have missed returns.
    pub fn observation(&self, gap: Option<String>) -> ReturnObservation {
        let Self { suspected, unidentified, with_other_id, remembered, .. } = *self;
        let returned = gap.into_iter().fold(Count::Complete(self.returned), Count::with_gap);
        ReturnObservation {
            returned,
            causes: self.causes.clone(),
            by_origin: self.by_origin.clone(),
            publishes: self.publishes.clone(),
            suspected,
            leftovers: self.leftovers.unwrap_or_default(),
            unidentified,
            with_other_id,
            remembered,
        }
    }

    pub fn add(&mut self, message: Message) {
        Self::add_to_all(std::slice::from_mut(self), message);
    }

    pub fn add_to_all(counters: &mut [Self], mut message: Message) {
        // This run would have replaced the headers of another replay.
        let has_replay_headers = message.properties.header(header::REQUEST).is_some();
        envelope::expose_replay_headers(&mut message);
        let (key, has_id) = ReturnKey::identify(&message);
        let letter = IdentifiedMessage { message: &message, key, has_id, has_replay_headers };
        for counter in counters {
            let before = counter.returned;
            counter.count(letter);
            if counter.returned > before {
                let cause = Cause::read(&message, counter.criteria.context());
                let by_body = || counter.origins.get(&ReturnKey::of_bytes(&message.body));
                if let Some(origin) = counter.origins.get(&key).or_else(by_body).copied().flatten() {
                    counter.by_origin.entry(origin).or_default().add(cause.clone(), 1);
                }
                counter.causes.add(cause, 1);
            }
        }
    }

    /// Counts a message of a leased queue, whose position means nothing.
    fn count_by_sent_id(&mut self, letter: IdentifiedMessage<'_>) {
        let IdentifiedMessage { message, has_replay_headers, .. } = letter;
        let ReturnCriteria { request, queues, frameworks, .. } = &self.criteria;
        if let Some(publish) = self.sent.find(message, self.fence) {
            self.returned += u64::from(self.publishes.insert(publish));
        } else if was_moved_by(message, request, self.fence) {
            self.returned += 1;
        } else if !has_replay_headers
            && !sqs::is_earlier(message, self.fence)
            && !Failure::read(message, FailureContext { queues, frameworks }).is_foreign(queues)
        {
            self.unidentified += 1;
            self.with_other_id += u64::from(sqs::keeps_sent_id(message));
        } else if was_replayed_since(message, self.fence) && self.sent.has_body_of(message) {
            self.unidentified += 1;
        }
    }

    /// A leftover was delivered before, and has failed before the run. Without a time, it can also be a consumer's copy.
    fn count_if_leftover(&mut self, letter: IdentifiedMessage<'_>) -> bool {
        let IdentifiedMessage { message, key, .. } = letter;
        let Some(leftovers) = &mut self.leftovers else { return false };
        let ReturnCriteria { request, frameworks, .. } = &self.criteria;
        if !message.redelivered
            || !self.missing.contains_key(&key)
            || was_moved_by(message, request, self.fence)
        {
            return false;
        }
        let failed_at = frameworks.recorded_time(message);
        if failed_at.is_some_and(|time| time > to_epoch_seconds(self.fence.time)) {
            return false;
        }
        *leftovers += 1;
        self.unidentified += u64::from(failed_at.is_none());
        true
    }

    fn count(&mut self, letter: IdentifiedMessage<'_>) {
        if letter.message.origin.is_identified_by_send() {
            return self.count_by_sent_id(letter);
        }
        if self.count_if_leftover(letter) {
            return;
        }
        let IdentifiedMessage { message, key, has_id, has_replay_headers } = letter;
        let ReturnCriteria { request, queues, frameworks, may_drop_headers, earlier_records } =
            &self.criteria;
        let context = FailureContext { queues, frameworks };
        // Partitions have no common order, and a read leaves no mark on a record.
        let is_earlier_record = earlier_records.as_ref().and_then(|end| end.includes(message));
        // NATS marks no message either, but records when it arrived.
        let is_earlier_record = is_earlier_record.or_else(|| {
            let stored_at = message.origin.stored_at()?;
            Some(self.earlier.count > 0 && stored_at < to_epoch_millis(self.fence.time))
        });
        let is_new = match is_earlier_record {
            Some(is_earlier) => !is_earlier,
            None => self.earlier.count == 0 || (self.earlier.were_read && !message.redelivered),
        };
        self.earlier.count = self.earlier.count.saturating_sub(1);
        let has_own_headers = was_moved_by(message, request, self.fence);
        let missing = self.missing.get_mut(&key).filter(|count| **count > 0);
        let is_other = || {
            has_replay_headers
                || message.origin.is_collected()
                || is_earlier_record == Some(true)
                || (!is_new
                    && death::last_time(message).is_some_and(|time| time < to_epoch_seconds(self.fence.time)))
                || Failure::read(message, context).is_foreign(queues)
        };
        let may_be_rebuilt = (is_new || self.earlier.may_include_returns) && *may_drop_headers;
        if has_own_headers || (is_new && may_be_rebuilt && missing.is_some() && !is_other()) {
            if has_own_headers || !self.repeated.contains(&key) {
                self.returned += 1;
            } else {
                self.suspected += 1;
                self.unidentified += 1;
            }
            missing.into_iter().for_each(|count| *count -= 1);
        } else if (may_be_rebuilt || missing.is_some()) && !is_other() {
            self.unidentified += 1;
            let is_recognisable =
                has_id && Failure::read(message, context).reason.is_some() || is_faithful_copy(message);
            self.with_other_id += u64::from(is_recognisable && !self.missing.contains_key(&key));
            if is_new && may_be_rebuilt && !is_recognisable && !self.missing.contains_key(&key) {
                self.identify_by_body(letter);
            }
        } else if missing.is_some()
            && was_replayed_since(message, self.fence)
            && !Failure::read(message, context).is_foreign(queues)
        {
            self.unidentified += 1;
        }
    }

    /// Takes an unidentified copy. With an id of its own, it can also be another message with the same body.
    fn identify_by_body(&mut self, letter: IdentifiedMessage<'_>) {
        let body = ReturnKey::of_bytes(&letter.message.body);
        if self.missing_bodies.remove(&body) != Some(true) {
            return;
        }
        if letter.has_id {
            self.suspected += 1;
        } else {
            self.unidentified -= 1;
            self.returned += 1;
        }
    }
}

/// Whether another replay may have moved a return of this run, and so replaced its headers.
fn was_replayed_since(message: &Message, fence: RunFence) -> bool {
    message
        .properties
        .header(header::AT)
        .and_then(read_integer)
        .is_some_and(|time| time >= to_epoch_millis(fence.time))
}

#[cfg(test)]
mod tests {
    use redrive_dead_letter::message::HeaderValue;
    use redrive_dead_letter::time::from_epoch_millis;

    use super::*;

    fn message(body: &str) -> Message {
        Message { body: body.into(), redelivered: true, ..Message::default() }
    }

    fn with_header(body: &str, name: &str, value: &str) -> Message {
        let mut message = message(body);
        message.properties.headers = Some([(name.to_owned(), HeaderValue::from(value))].into());
        message
    }

    fn counter(moved: &[(&str, u64)], earlier: u64) -> ReturnCounter {
        let queues = PipelineQueues { work_queue: Some("jobs".to_owned()), ..PipelineQueues::default() };
        let criteria = ReturnCriteria {
            request: "shop/run".to_owned(),
            queues,
            frameworks: Default::default(),
            may_drop_headers: true,
            earlier_records: None,
        };
        let mut fingerprints = MovedKeys::default();
        for (body, time) in moved {
            fingerprints.record(ReturnKey::of(&message(body)), from_epoch_millis(*time), &criteria);
        }
        let earlier = EarlierMessages { count: earlier, were_read: true, may_include_returns: false };
        ReturnCounter::new(
            criteria,
            &fingerprints,
            RunFence { count: 0, time: from_epoch_millis(5) },
            earlier,
        )
    }

    /// The returned and the unidentified messages.
    fn count(mut counter: ReturnCounter, queue: &[Message]) -> (u64, u64) {
        queue.iter().for_each(|message| counter.add(message.clone()));
        (counter.returned, counter.unidentified)
    }

    #[test]
    fn a_return_is_recognised_after_its_framework_has_changed_the_body() {
        for format in [
            "ID",
            r#"O:36:\"Symfony\\Component\\Messenger\\Envelope\":2:{s:6:\"stamps\";s:3:\"ERROR\";s:7:\"message\";s:1:\"ID\";}"#,
            r#"{"queue_name":"jobs","actor_name":"a","options":{"traceback":"ERROR"},"message_id":"ID","message_timestamp":1}"#,
            r#"{"error":"ERROR","num_attempts":3,"failed_at":"","payload":"IDAAA"}"#,
        ] {
            let body = |id: &str, error: &str| format.replace("ID", id).replace("ERROR", error);
            let found = |id| count(counter(&[(&body("a", "one"), 5)], 0), &[message(&body(id, "two"))]);
            assert_eq!((found("a"), found("b")), ((1, 0), (0, 1)), "{format}");
        }
    }

    #[test]
    fn dead_letters_from_before_a_worker_restart_count_only_as_possible_returns() {
        let mut counter = counter(&[("a", 5), ("b", 5)], 0);
        counter.earlier = EarlierMessages { count: 2, were_read: false, may_include_returns: true };
        assert_eq!(count(counter, &["a", "other", "b"].map(message)), (1, 2));
    }

    #[test]
    fn copy_without_the_id_of_a_moved_message_is_recognised_by_its_body() {
        let mut counter = counter(&[], 0);
        counter.missing_bodies = ["a", "b"].map(|body| (ReturnKey::of_bytes(body), true)).into();
        let mut with_new_id = message("b");
        with_new_id.properties.message_id = Some("new".to_owned());
        [message("a"), with_new_id, message("c")].into_iter().for_each(|copy| counter.add(copy));
        assert_eq!((counter.returned, counter.suspected, counter.unidentified), (1, 1, 2));
    }

    #[test]
    fn moved_message_with_the_headers_of_a_later_replay_is_a_possible_return() {
        let mut again = with_header("a", header::REQUEST, "shop/other");
        again.properties.headers.get_or_insert_default().insert(header::AT.to_owned(), HeaderValue::I64(6));
        assert_eq!(count(counter(&[("a", 5)], 0), &[again]), (0, 1));
    }

    #[test]
    fn key_ignores_the_body_if_the_message_has_an_id() {
        let of = |id: &str, body| {
            let mut message = message(body);
            message.properties.message_id = Some(id.to_owned());
            ReturnKey::of(&message)
        };
        assert_eq!(of("1", "a"), of("1", "b"));
        assert_ne!(of("1", "a"), of("2", "a"));
    }

    #[test]
    fn earlier_dead_letters_and_those_of_other_queues_or_replays_are_not_returns() {
        let queue = [
            message("earlier"),
            with_header("a", "NServiceBus.FailedQ", "mails"),
            with_header("a", header::REQUEST, "shop/other"),
        ];
        assert_eq!(count(counter(&[("a", 5)], 1), &queue), (0, 0));
    }

    #[test]
    fn equal_message_counts_as_a_return_only_if_new_and_once_per_move() {
        assert_eq!(count(counter(&[("a", 5)], 1), &[message("a")]), (0, 1));
        assert_eq!(count(counter(&[("a", 4), ("a", 5)], 0), &[message("a"), message("a")]), (1, 1));
    }

    #[rstest::rstest]
    #[case::failed_before_the_run(Some(1_700_000_000), true, (0, 1, 0))]
    #[case::without_a_time(None, true, (0, 1, 1))]
    #[case::failed_during_the_run(Some(1_800_000_009), true, (1, 0, 0))]
    #[case::never_delivered(None, false, (1, 0, 0))]
    fn original_that_a_crash_has_brought_back_is_no_return(
        #[case] failed_at: Option<u64>,
        #[case] redelivered: bool,
        #[case] wanted: (u64, u64, u64),
    ) {
        let mut counter = counter(&[("a", 5)], 0);
        counter.fence.time = Timestamp::constant(1_800_000_000, 0);
        counter.expect_leftovers();
        let mut letter = Message { redelivered, ..message("a") };
        letter.properties.headers = failed_at.map(|time| {
            let death = [("queue", "jobs".into()), ("time", HeaderValue::Timestamp(time))];
            let death = HeaderValue::Table(death.map(|(name, value)| (name.to_owned(), value)).into());
            [("x-death".to_owned(), HeaderValue::Array(vec![death]))].into()
        });
        counter.add(letter);
        let found = counter.observation(None);
        assert_eq!((found.returned.at_least(), found.leftovers, found.unidentified), wanted);
    }

    #[test]
    fn key_that_several_moved_messages_share_proves_no_return() {
        let mut counter = counter(&[("a", 5), ("a", 5)], 0);
        counter.add(message("a"));
        assert_eq!((counter.returned, counter.suspected, counter.unidentified), (0, 1, 1));
    }

    #[test]
    fn return_is_recognised_even_if_earlier_messages_have_expired() {
        assert_eq!(count(counter(&[("a", 5)], 9), &[Message { redelivered: false, ..message("a") }]), (1, 0));
    }

    #[test]
    fn only_an_equal_message_is_unidentified_if_consumers_keep_headers() {
        let mut counter = counter(&[("a", 5)], 0);
        counter.criteria.may_drop_headers = false;
        assert_eq!(count(counter, &[message("a"), message("b")]), (0, 1));
    }

    #[test]
    fn rejected_message_with_another_id_is_no_return_if_all_moved_messages_are_remembered() {
        let possible = |id: &str, header, moved| {
            let mut counter = counter(&[("a", 5)], 0);
            let mut new = with_header("b", header, "rejected");
            new.properties.message_id = Some(id.to_owned());
            counter.add(new);
            counter.observation(None).count_possible_returns(moved)
        };
        assert_eq!(possible("new", "x-last-death-reason", 1), 0);
        assert_eq!(possible("new", "x-last-death-reason", 2), 1, "after a restart");
        assert_eq!(possible("", "x-last-death-reason", 1), 1, "a retry may change the body");
        assert_eq!(possible("new", "note", 1), 1, "a copy may have a new id");
    }
}
