//! The messages of one scan, in bounded memory. It contains only what the queue's rules permit to show.

use std::collections::HashMap;
use std::io::{BufRead, BufReader, Write};

use flate2::Compression;
use flate2::read::DeflateDecoder;
use flate2::write::DeflateEncoder;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::actions::readable_queue::ReadableQueue;
use crate::replay::cause::{Cause, CauseSummary};
use crate::replay::error_text::error_message;
use crate::replay::export::{ExportRules, ExportedMessage, is_failure_header};
use crate::replay::fingerprint::Fingerprint;
use crate::replay::framework::redelivery_warning;
use crate::replay::message::{HeaderValue, Message, truncate};
use crate::replay::statistics::MessageStatistics;
use crate::replay::{body, death, failure, origin, rewrite};

const MAX_ROWS: usize = 100_000;
/// The memory for the rows of an index, and again for its details.
const MAX_BYTES: usize = 40 << 20;
/// The part of a body that is kept.
const MAX_BODY_BYTES: usize = 64 << 10;
/// The longest header value that can be searched, in bytes.
pub(super) const MAX_HEADER_BYTES: usize = 255;
/// Details are compressed in blocks of about this size, because messages of a queue repeat most of their headers.
const BLOCK_BYTES: usize = 64 << 10;
/// The memory that the allocator and a pointer add to a string.
const STRING_OVERHEAD: usize = 24;

/// What lists show of a message, and what filters compare.
#[derive(Clone, Debug)]
pub(super) struct MessageRow {
    pub(super) fingerprint: Fingerprint,
    pub(super) cause: Box<str>,
    pub(super) id: Option<Box<str>>,
    pub(super) routing_key: Box<str>,
    /// The error type or the reason, and the error message after a colon.
    pub(super) error: Box<str>,
    /// When it has failed, in seconds since 1970.
    pub(super) time: Option<u64>,
    pub(super) attempts: Option<u64>,
    pub(super) has_unknown_queue: bool,
    /// The application's headers, each as `NAME=VALUE`.
    pub(super) headers: Box<[Box<str>]>,
}

/// A step of a message's way.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct MessageEvent {
    pub(super) time: Option<u64>,
    pub(super) text: String,
}

/// What only the page of a message shows.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct MessageDetails<M = Value> {
    /// An [`ExportedMessage`] with the start of the decoded body.
    pub(super) message: M,
    pub(super) body_bytes: usize,
    /// Why the body is not the complete, decoded one.
    pub(super) body_note: Option<String>,
    pub(super) events: Vec<MessageEvent>,
    /// When it was set aside, in seconds since 1970.
    pub(super) set_aside: Option<u64>,
}

/// The rows of a cause.
pub(super) struct CauseRows<'a> {
    pub(super) id: &'a str,
    pub(super) rows: Vec<&'a MessageRow>,
}

pub(super) struct MessageIndex {
    pub(super) queue: ReadableQueue,
    /// In the order of the queue.
    pub(super) rows: Vec<MessageRow>,
    /// The messages that were read, including those without a row.
    pub(super) read: u64,
    /// Messages that belong to other users of the queue.
    pub(super) of_other_queues: u64,
    /// Whether the scan has ended, and each of the pipeline's messages has a row.
    pub(super) is_complete: bool,
    pub(super) redelivery_warning: Option<String>,
    statistics: MessageStatistics,
    row_bytes: usize,
    /// Compressed JSON Lines, each block with the number of details up to its end.
    blocks: Vec<(usize, Box<[u8]>)>,
    block_bytes: usize,
    open_block: Vec<u8>,
    details: usize,
}

impl MessageIndex {
    /// `now` is in milliseconds since 1970.
    pub(super) fn new(queue: ReadableQueue, now: u64) -> Self {
        let statistics =
            MessageStatistics::new(queue.queues.clone(), queue.headers.as_deref().unwrap_or_default(), now);
        let (rows, read, of_other_queues, row_bytes, blocks, block_bytes, open_block, details) =
            Default::default();
        Self {
            queue,
            rows,
            read,
            of_other_queues,
            is_complete: false,
            redelivery_warning: None,
            statistics,
            row_bytes,
            blocks,
            block_bytes,
            open_block,
            details,
        }
    }

    pub(super) fn add(&mut self, mut message: Message) {
        self.read += 1;
        self.redelivery_warning = self.redelivery_warning.take().or_else(|| redelivery_warning(&message));
        let fingerprint = Fingerprint::of(&message);
        self.queue.queues.remove_foreign_headers(&mut message);
        if failure::is_hidden(&message, &self.queue.queues) {
            self.of_other_queues += 1;
            return;
        }
        if self.rows.len() >= MAX_ROWS || self.row_bytes >= MAX_BYTES {
            return;
        }
        self.statistics.add(self.statistics.values(&message));
        let cause = Cause::of(&message, &self.queue.queues);
        let row = MessageRow::new(&message, fingerprint, &cause, &self.queue);
        let strings = row.headers.iter().chain(&row.id).chain([&row.cause, &row.routing_key, &row.error]);
        self.row_bytes +=
            size_of::<MessageRow>() + strings.map(|text| text.len() + STRING_OVERHEAD).sum::<usize>();
        self.rows.push(row);
        if self.block_bytes < MAX_BYTES {
            self.add_details(&MessageDetails::new(message, &cause, &self.queue));
        }
    }

    fn add_details(&mut self, details: &MessageDetails<ExportedMessage>) {
        // Writes to a vector can't fail.
        let _ = serde_json::to_writer(&mut self.open_block, details);
        self.open_block.push(b'\n');
        self.details += 1;
        if self.open_block.len() >= BLOCK_BYTES {
            let mut encoder = DeflateEncoder::new(Vec::new(), Compression::fast());
            let _ = encoder.write_all(&std::mem::take(&mut self.open_block));
            let block = encoder.finish().unwrap_or_default();
            self.block_bytes += block.len();
            self.blocks.push((self.details, block.into()));
        }
    }

    /// `None` for a message beyond the memory limit, or with headers that are nested too deeply.
    pub(super) fn details(&self, position: usize) -> Option<MessageDetails> {
        let number = self.blocks.partition_point(|(end, _)| *end <= position);
        let start = number.checked_sub(1).map_or(0, |before| self.blocks[before].0);
        let lines: Box<dyn BufRead> = match self.blocks.get(number) {
            Some((_, block)) => Box::new(BufReader::new(DeflateDecoder::new(&**block))),
            None => Box::new(&*self.open_block),
        };
        serde_json::from_str(&lines.lines().nth(position - start)?.ok()?).ok()
    }

    /// The largest causes of all rows.
    pub(super) fn summaries(&self) -> Vec<CauseSummary> {
        self.statistics.histogram().causes
    }

    pub(super) fn bytes(&self) -> usize {
        self.row_bytes + self.block_bytes
    }
}

/// The `most` largest causes of some rows, and the number of all their causes.
pub(super) fn largest_causes<'a>(
    rows: &[(usize, &'a MessageRow)],
    most: usize,
) -> (Vec<CauseRows<'a>>, usize) {
    let mut counts = HashMap::<&str, usize>::new();
    rows.iter().for_each(|(_, row)| *counts.entry(&row.cause).or_default() += 1);
    let mut counts: Vec<_> = counts.into_iter().map(|(id, count)| (std::cmp::Reverse(count), id)).collect();
    counts.sort_unstable();
    let mut causes: Vec<_> =
        counts.iter().take(most).map(|(_, id)| CauseRows { id, rows: Vec::new() }).collect();
    for (_, row) in rows {
        causes
            .iter_mut()
            .find(|cause| cause.id == &*row.cause)
            .into_iter()
            .for_each(|cause| cause.rows.push(row));
    }
    (causes, counts.len())
}

impl MessageRow {
    fn new(message: &Message, fingerprint: Fingerprint, cause: &Cause, queue: &ReadableQueue) -> Self {
        let text = matches!(cause, Cause::Error { .. }).then(|| error_message(message)).flatten();
        let is_shown = |name: &String| match &queue.headers {
            Some(listed) => listed.contains(name),
            None => !is_failure_header(name),
        };
        let headers = message.properties.headers.iter().flatten().filter(|(name, _)| is_shown(name));
        let headers = headers.filter_map(|(name, value)| {
            let value = value.printed().filter(|value| value.len() <= MAX_HEADER_BYTES)?;
            Some(format!("{name}={value}").into())
        });
        let key = origin::origin(message).map(|origin| origin.routing_key);
        Self {
            fingerprint,
            cause: cause.id().into(),
            id: message.properties.message_id.as_deref().map(Into::into),
            routing_key: truncate(key.as_deref().unwrap_or(origin::arrival(message).1), MAX_HEADER_BYTES)
                .into(),
            error: text
                .map_or_else(|| cause.summary().into(), |text| format!("{}: {text}", cause.summary()).into()),
            time: failure::time(message),
            attempts: failure::attempts(message, &queue.queues),
            has_unknown_queue: failure::has_unknown_queue(message, &queue.queues),
            headers: headers.collect(),
        }
    }
}

impl MessageDetails<ExportedMessage> {
    fn new(mut message: Message, cause: &Cause, queue: &ReadableQueue) -> Self {
        let (body_bytes, events) = (message.body.len(), events(&message));
        let set_aside =
            message.properties.header(rewrite::header::SET_ASIDE_AT).and_then(HeaderValue::as_time);
        let is_withheld = queue.allows_bodies && failure::has_unknown_queue(&message, &queue.queues);
        let mut body_note = is_withheld.then(|| "hidden, because its work queue is unknown".to_owned());
        let with_bodies = queue.allows_bodies && !is_withheld;
        if with_bodies {
            let decoded = body::decoded(&message).map_err(|why| body_note = Some(why));
            let decoded = decoded.as_deref().unwrap_or(&message.body);
            let end = str::from_utf8(decoded)
                .map_or(MAX_BODY_BYTES, |text| text.floor_char_boundary(MAX_BODY_BYTES));
            if decoded.len() > end {
                body_note
                    .get_or_insert_with(|| "only the first 64 KiB are shown; an export has all".to_owned());
            }
            message.body = decoded[..end.min(decoded.len())].to_vec();
        }
        let rules = ExportRules { headers: queue.headers.clone(), with_bodies };
        Self {
            message: ExportedMessage::new(message, cause, &rules),
            body_bytes,
            body_note,
            events,
            set_aside,
        }
    }
}

/// The broker records only the first time of deaths with the same queue and reason.
fn events(message: &Message) -> Vec<MessageEvent> {
    let time = |name| message.properties.header(name)?.as_time();
    let published = origin::origin(message).map(|origin| {
        let exchange = if origin.exchange.is_empty() { "the default exchange" } else { &origin.exchange };
        let text = format!("Published to {exchange} with the key {}", origin.routing_key);
        MessageEvent { time: failure::publish_time(message), text }
    });
    let repeated = |count: u64| if count > 1 { format!(", {count} times") } else { String::new() };
    let replayed = time(rewrite::header::AT).filter(|_| rewrite::replays(message) > 0).map(|time| {
        MessageEvent { time: Some(time), text: format!("Replayed{}", repeated(rewrite::replays(message))) }
    });
    let mut deaths = death::deaths(message).entries;
    deaths.reverse();
    deaths.sort_by_key(|death| death.time);
    let deaths = deaths.into_iter().map(|death| {
        let what = match death.reason.as_deref() {
            Some("rejected") => "Rejected by a consumer of",
            Some("expired") => "Waited and expired in",
            Some("delivery_limit") => "Exceeded the delivery limit of",
            Some("maxlen") => "Exceeded the length limit of",
            _ => "Dead-lettered in",
        };
        let text = format!("{what} {}{}", death.queue.unwrap_or_default(), repeated(death.count));
        MessageEvent { time: death.time, text }
    });
    published.into_iter().chain(replayed).chain(deaths).collect()
}

#[cfg(test)]
#[allow(clippy::unwrap_used)] // a test fails by panicking
mod tests {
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
    fn each_position_has_its_own_details_across_blocks() {
        let mut index = MessageIndex::new(any_queue(), 0);
        (0..50).for_each(|number| index.add(message(number, &[], &[b'x'; 5_000])));
        assert!(index.blocks.len() > 1 && !index.open_block.is_empty());
        for number in 0..50 {
            assert_eq!(
                index.details(number).unwrap().message["properties"]["messageId"],
                format!("m-{number}")
            );
        }
        assert!(index.details(50).is_none());
    }

    #[test]
    fn an_index_has_nothing_that_the_pipeline_does_not_permit() {
        let queue =
            ReadableQueue { headers: Some(vec!["tenant".to_owned()]), allows_bodies: false, ..any_queue() };
        let mut index = MessageIndex::new(queue, 0);
        index.add(message(0, &[("tenant", "acme"), ("token", "hidden")], b"hidden"));
        let kept = format!("{:?} {:?}", index.rows, index.details(0).unwrap());
        assert!(kept.contains("tenant=acme") && !kept.contains("hidden"), "{kept}");
    }

    #[test]
    fn a_long_body_is_cut_between_characters() {
        let mut index = MessageIndex::new(any_queue(), 0);
        index.add(message(0, &[], "€".repeat(30_000).as_bytes()));
        let details = index.details(0).unwrap();
        assert_eq!((details.message["body"].as_str().unwrap().len(), details.body_bytes), (65_535, 90_000));
        assert!(details.body_note.is_some());
    }

    #[test]
    fn a_full_index_only_counts() {
        let mut index = MessageIndex { row_bytes: MAX_BYTES - 1, ..MessageIndex::new(any_queue(), 0) };
        (0..3).for_each(|number| index.add(message(number, &[], b"")));
        assert_eq!((index.rows.len(), index.read), (1, 3));
    }
}
