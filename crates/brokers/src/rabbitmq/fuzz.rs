//! Fuzz targets for what a broker sends.

use jiff::Timestamp;
use lapin::BasicProperties;
use lapin::protocol::basic::{gen_properties, parse_properties};
use lapin::types::FieldTable;
use lapin::types::parsing::parse_field_table;
use redrive_dead_letter::framework::php;
use redrive_dead_letter::message::size::header_frame;
use redrive_dead_letter::message::{Message, Properties};
use redrive_dead_letter::relocate::relocate;
use redrive_dead_letter::rewrite::Wire;
use redrive_dead_letter::rewriting::{FailureHandling, Rewriting};
use redrive_replay::plan::counts::SelectionCounter;
use redrive_replay::selection::classifier::{MessageClassifier, ReplayClassifier};
use redrive_replay::selection::{CompiledSelection, Criteria};
use redrive_replay::settings::{MessageDecision, ReplayTarget, RunFence};
use redrive_topology::observed::Observed;
use serde_json::{Map, Value};

use super::events;
use super::lenient::{Lenient, Row};
use super::rows::RowSplitter;
use super::wire::{BindingRow, ExchangeRow, PolicyRow, QueueRow};
use crate::rabbitmq::convert;

const FENCE: RunFence = RunFence { count: 1, time: Timestamp::constant(1_800_000_000, 0) };
const WIRE: Wire = Wire { frame_max: 1_024, max_body: None };

/// A list splits into the same rows as with serde, for any chunk size, and no row decoder panics.
pub fn management(input: &[u8]) {
    let rows = split(input, usize::MAX);
    assert_eq!(rows, split(input, 1 + input.len() % 7));
    if let Ok(objects) = serde_json::from_slice::<Vec<Map<String, Value>>>(input) {
        let parsed = rows.iter().flatten().map(|row| serde_json::from_slice(row).ok());
        assert_eq!(parsed.collect::<Option<Vec<_>>>(), Some(objects));
    }
    for row in rows.iter().flatten() {
        if let Some(queue) = decode::<QueueRow>(row) {
            let _ = queue.totals().waiting();
            queue.add_to(&mut Observed::default());
        }
        decode(row).and_then(ExchangeRow::into_exchange);
        decode(row).and_then(BindingRow::into_binding);
        decode(row).and_then(PolicyRow::into_policy);
    }
}

fn split(input: &[u8], piece: usize) -> Option<Vec<Vec<u8>>> {
    let mut splitter = RowSplitter::default();
    let mut rows = Vec::new();
    let mut keep = |row: &[u8]| {
        rows.push(row.to_vec());
        Ok(())
    };
    input.chunks(piece).try_for_each(|chunk| splitter.feed(chunk, &mut keep)).ok()?;
    splitter.is_complete().then_some(rows)
}

fn decode<T: Row>(row: &[u8]) -> Option<T> {
    serde_json::from_slice(row).ok().map(|Lenient(row)| row)
}

/// An event parses the same with AMQP 0.9.1 and AMQP 1.0 field names. The input is its routing key, a line feed, and
/// its headers.
pub fn event(input: &[u8]) {
    let mut parts = input.splitn(2, |byte| *byte == b'\n');
    let key = String::from_utf8_lossy(parts.next().unwrap_or_default());
    let Some(headers) = parts.next().and_then(table) else { return };
    let event = events::parse_event(&key, &headers);
    let mut annotations = FieldTable::default();
    for (name, value) in headers.inner() {
        let annotation = convert::short(format!("x-opt-{}", name.as_str().replace('_', "-"))).ok();
        let Some(annotation) = annotation.filter(|_| !name.as_str().contains('-')) else { return };
        annotations.insert(annotation, value.clone());
    }
    assert_eq!(event, events::parse_event(&key, &annotations));
}

/// Headers survive their conversion, their size is known exactly, and a rewritten message fits into a frame.
pub fn headers(input: &[u8]) {
    let with_headers = table(input).map(|headers| BasicProperties::default().with_headers(headers));
    let Some(received) = with_headers.or_else(|| Some(parse_properties(input).ok()?.1)) else { return };
    let properties = convert::properties(&received);
    assert_eq!(published(&properties), encode(&received));
    published(&relocate(properties.clone()));
    let message = Message { properties, ..Message::default() };
    let origin = ReplayTarget::Origin { exchanges: ["shop".to_owned()].into() };
    for target in [ReplayTarget::Queue("orders".to_owned()), origin] {
        let mut classifier = classifier(target);
        if let MessageDecision::Publish { message, .. } = classifier.classify(message.clone(), FENCE) {
            assert!(published(&message.properties).len() <= 1_024 && message.routing_key.len() <= 255);
        }
        let mut counter = SelectionCounter::new(classifier, FENCE, &["tenant".to_owned()]);
        counter.add(message.clone());
        let _ = counter.counts();
    }
}

/// Any body can be counted in the format of each framework. An edit keeps JSON valid, and keeps Symfony's other stamps.
pub fn bodies(input: &[u8]) {
    redrive_replay::fuzz::encoded_body(input);
    let errors = |body: &[u8]| php::stamp_values(body, "ErrorDetailsStamp", "exceptionMessage");
    if let Some(edited) = php::without_stamps(input, "RedeliveryStamp") {
        assert!(errors(&edited).is_some() && errors(&edited) == errors(input) && edited.len() <= input.len());
    }
    let is_json = |body: &[u8]| serde_json::from_slice::<Value>(body).is_ok();
    let text = String::from_utf8_lossy(input);
    let header = |name: &str| Properties {
        headers: Some([(name.to_owned(), text.as_ref().into())].into()),
        ..Properties::default()
    };
    let formats = [
        Properties {
            content_type: Some("application/vnd.masstransit+json".to_owned()),
            ..Properties::default()
        },
        Properties { kind: Some("EasyNetQ.SystemMessages.Error".to_owned()), ..Properties::default() },
        header("retry_info"),
        header("rbs2-error-details"),
    ];
    for properties in formats {
        let message = Message { properties, body: input.to_vec(), ..Message::default() };
        let mut classifier = classifier(ReplayTarget::Queue("orders".to_owned()));
        if let MessageDecision::Publish { message, .. } = classifier.classify(message.clone(), FENCE) {
            // The payload of Sneakers can be anything.
            assert!(!is_json(input) || is_json(&message.body) || input.starts_with(b"{\"error"));
        }
        SelectionCounter::new(classifier, FENCE, &[]).add(message);
    }
}

/// Parses a field table whose length prefix is added here, so that more mutations are valid.
fn table(fields: &[u8]) -> Option<FieldTable> {
    let bytes = [&u32::try_from(fields.len()).ok()?.to_be_bytes(), fields].concat();
    parse_field_table(bytes.as_slice()).ok().map(|(_, table)| table)
}

fn published(properties: &Properties) -> Vec<u8> {
    const AROUND_PROPERTIES: usize = 20;
    let bytes = encode(&convert::to_properties(properties.clone()).expect("no text is too long"));
    assert_eq!(bytes.len() + AROUND_PROPERTIES, header_frame(properties));
    bytes
}

fn encode(properties: &BasicProperties) -> Vec<u8> {
    gen_properties(properties)(Vec::new().into()).expect("a Vec grows").into_inner().0
}

fn classifier(target: ReplayTarget) -> ReplayClassifier {
    let rewriting = Rewriting {
        work_queue: "orders".to_owned(),
        request: "shop/run".to_owned(),
        run: "run".to_owned(),
        on_failure: FailureHandling::Retry,
        keep_expiration: true,
        idempotency: None,
        max_replays: 3,
        replay_limit_queue: Some("replay-limit".to_owned()),
    };
    let all = CompiledSelection::new(Criteria::default(), false).expect("it has no expression");
    ReplayClassifier::new(all, target, rewriting, WIRE, Box::new(|| FENCE.time))
        .through(Some("return".to_owned()))
}
