use proptest::prelude::*;
use redrive_dead_letter::cause::CauseVariant;
use redrive_dead_letter::compatibility::CompatibilityRules;
use redrive_dead_letter::edit::MessageEdit;
use redrive_dead_letter::framework::FrameworkTable;
use redrive_dead_letter::kept::{KeptFor, KeptOperation};
use redrive_dead_letter::message::fingerprint::Fingerprint;
use redrive_dead_letter::message::{Message, Outgoing};
use redrive_dead_letter::rewrite::{Wire, replays};
use redrive_dead_letter::rewriting::{FailureHandling, Rewriting};
use redrive_dead_letter::sqs::format::*;
use redrive_dead_letter::time::from_epoch_millis;
use redrive_dead_letter::trace_link::trace_id;
use redrive_replay::inspection::export::{ExportReader, ExportRules, ExportedMessage};
use redrive_replay::selection::classifier::{MessageClassifier, ReplayClassifier};
use redrive_replay::selection::{CompiledSelection, Criteria};
use redrive_replay::settings::{MessageDecision, ReplayTarget, RunFence};
use rstest::rstest;

pub(crate) const SENT_AT: u64 = 1_767_312_000_123;
pub(crate) const EVERYTHING: ExportRules = ExportRules { headers: None, with_bodies: true };
pub(crate) const TABLE: &FrameworkTable = FrameworkTable::BUILT_IN;
pub(crate) const STANDARD: SendTarget = SendTarget { is_fifo: false, max_bytes: 2_000 };
pub(crate) const ORDERS: &str = "arn:aws:sqs:eu-west-1:111111111111:orders";
const TEN: &str = "a=1 b=1 c=1 d=1 e=1 f=1 g=1 h=1 i=1 j=1";

/// Parses `NAME=VALUE NAME/TYPE=VALUE`. `HOME` stands for the region and the account.
pub(crate) fn received(attributes: &str, body: &str) -> ReceivedMessage {
    let attribute = |(name, value): (&str, &str)| {
        let (name, data_type) = name.split_once('/').unwrap_or((name, "String"));
        let value = AttributeValue::Text(value.replace("HOME", "eu-west-1:111111111111"));
        (name.to_owned(), MessageAttribute { data_type: data_type.to_owned(), value })
    };
    ReceivedMessage {
        id: "m-1".to_owned(),
        body: body.to_owned(),
        attributes: attributes.split(' ').filter_map(|pair| pair.split_once('=')).map(attribute).collect(),
        sent_at: Some(SENT_AT),
        ..ReceivedMessage::default()
    }
}

pub(crate) fn read(received: ReceivedMessage) -> Message {
    received.into_message(&Arn::parse(&format!("{ORDERS}-dlq")).unwrap())
}

/// The message as it is delivered a day later.
pub(crate) fn deliver(sent: NewMessage) -> ReceivedMessage {
    let sent_at = Some(SENT_AT + 86_400_000);
    ReceivedMessage { id: "m-2".to_owned(), attributes: sent.attributes, sent_at, ..received("", &sent.body) }
}

fn classifier(target: &str) -> ReplayClassifier {
    let rewriting = Rewriting {
        request: "shop/run".to_owned(),
        work_queue: "orders".to_owned(),
        run: "uid".to_owned(),
        on_failure: FailureHandling::Retry,
        keep_expiration: false,
        idempotency: None,
        max_replays: 3,
        replay_limit_queue: None,
    };
    let selection = CompiledSelection::new(Criteria::default(), false).unwrap();
    let wire = Wire { frame_max: 0, max_body: Some(STANDARD.max_bytes as u64) };
    ReplayClassifier::new(
        selection,
        ReplayTarget::Queue(target.to_owned()),
        rewriting,
        wire,
        Box::new(|| from_epoch_millis(SENT_AT)),
    )
}

/// `None` if the message stays.
fn send(mut classifier: ReplayClassifier, mut message: Message) -> Option<NewMessage> {
    classifier.prepare(&mut message);
    let fence = RunFence { count: 1, time: from_epoch_millis(SENT_AT + 1) };
    let MessageDecision::Publish { message, .. } = classifier.classify(message, fence) else { return None };
    let Outgoing { origin, routing_key, properties, body, .. } = *message;
    Some(
        NewMessage::from_parts(
            &origin,
            &properties,
            body,
            SendTarget { is_fifo: is_fifo(&routing_key), ..STANDARD },
        )
        .unwrap(),
    )
}

pub(crate) fn replay(message: Message, target: &str) -> Option<NewMessage> {
    send(classifier(target), message)
}

pub(crate) fn set_aside(message: Message) -> NewMessage {
    let rules = CompatibilityRules { only_stores: true, ..CompatibilityRules::default() };
    send(classifier("parked").with_compatibility(rules), message).unwrap()
}

pub(crate) fn export(message: &Message, rules: &ExportRules) -> String {
    let line = ExportedMessage::of_variant(message.clone(), &CauseVariant::default(), rules, TABLE);
    serde_json::to_string(&line.with_fingerprint(Fingerprint::of(message))).unwrap()
}

fn to_original(attributes: &str, body: &str) -> Message {
    let mut message = read(received(attributes, body));
    let kept_for = KeptFor {
        operation: KeptOperation::Discard,
        requested_by: None,
        approved_by: None,
        justification: "a load test".to_owned(),
    };
    kept_for.write(&mut message.properties);
    message
}

#[rstest]
#[case::ten_attributes(TEN)]
#[case::the_name_is_taken("x-redrive=mine a/Number=1")]
fn original_keeps_its_record_and_all_attributes(#[case] attributes: &str) {
    let original = to_original(attributes, "order");
    let sent =
        NewMessage::from_parts(&original.origin, &original.properties, original.body.clone(), STANDARD)
            .unwrap();
    assert!(sent.attributes.len() <= 10);
    assert_eq!(read(deliver(sent)).properties.headers, original.properties.headers);
}

#[test]
fn original_without_room_for_its_record_is_not_sent() {
    let Message { origin, properties, body, .. } = to_original("", &"x".repeat(STANDARD.max_bytes));
    let sent = NewMessage::from_parts(&origin, &properties, body, STANDARD);
    assert!(matches!(sent, Err(SendRefusal::TooLarge { .. })));
}

fn any_message() -> impl Strategy<Value = ReceivedMessage> {
    let attribute = prop_oneof![
        (r"String(\.json)?", "[ -~é\n]{1,8}".prop_map(AttributeValue::Text)),
        (r"Number(\.eur)?", r"-?[0-9]{1,30}(\.[0-9]{1,8})?".prop_map(AttributeValue::Text)),
        (r"Binary(\.gzip)?", prop::collection::vec(any::<u8>(), 1..4).prop_map(AttributeValue::Binary)),
    ];
    let attribute = attribute.prop_map(|(data_type, value)| MessageAttribute { data_type, value });
    let attributes =
        prop::collection::btree_map("[a-z]{1,2}|CC|x-death|x-redrive|x-redrive-mine", attribute, 0..=10);
    let texts = prop::array::uniform5(prop::option::of("[!-~]{1,9}"));
    ("[ -~é\r😀]{1,20}", attributes, texts).prop_map(|(body, attributes, texts)| {
        let [group, trace, sequence_number, deduplication_id, source_arn] = texts;
        ReceivedMessage {
            attributes,
            group,
            trace,
            sequence_number,
            deduplication_id,
            source_arn,
            ..received("", &body)
        }
    })
}

proptest! {
    #[test]
    fn message_is_unchanged_by_an_export_and_a_replay(original in any_message()) {
        let message = read(original.clone());
        prop_assert!(!message.origin.is_record());
        prop_assert!(message.properties.iter_headers().map(|(name, _)| name).eq(original.attributes.keys()));
        let line = export(&message, &EVERYTHING);
        prop_assert_eq!(&ExportReader::new(1, false).read_line(line.as_bytes()).unwrap().message, &message);

        let mut sent = replay(message, "orders").unwrap();
        if !sent.omits_own_headers {
            sent.attributes.remove("x-redrive");
        }
        prop_assert_eq!(sent.attributes, original.attributes);
        prop_assert_eq!((sent.body, sent.group, sent.trace), (original.body, original.group, original.trace));
    }
}

#[test]
fn fingerprint_covers_the_id_the_types_and_the_system_attributes() {
    let plain = || received("a=1", "{}");
    let fingerprint = |received| Fingerprint::of(&read(received)).to_string();
    // Plans and exports store it.
    assert_eq!(fingerprint(plain()), "dffldbkrfghmfqmb");
    for other in [
        received("a/Number=1", "{}"),
        ReceivedMessage { id: "m-2".to_owned(), ..plain() },
        ReceivedMessage { group: Some("acme".to_owned()), ..plain() },
        ReceivedMessage { trace: Some("acme".to_owned()), ..plain() },
        ReceivedMessage { source_arn: Some(ORDERS.to_owned()), ..plain() },
    ] {
        assert_ne!(fingerprint(other), fingerprint(plain()));
    }
}

#[test]
fn own_headers_share_one_attribute_and_count_replays() {
    let once = replay(read(received(&TEN[4..], "{}")), "orders").unwrap();
    let twice = replay(read(deliver(once)), "orders").unwrap();
    assert_eq!(twice.attributes.len(), 10);
    assert_eq!(replays(&read(deliver(twice))), 2);
}

#[test]
fn own_attribute_is_omitted_only_without_room() {
    let omits = |attributes, bytes: usize| {
        replay(read(received(attributes, &"x".repeat(bytes))), "orders").map(|sent| sent.omits_own_headers)
    };
    let own_bytes = replay(read(received("", "x")), "orders").unwrap().size() - 1;
    let limit = STANDARD.max_bytes;
    assert_eq!(omits(TEN, 1), Some(true));
    assert_eq!(omits("", limit - own_bytes), Some(false));
    assert_eq!(omits("", limit - own_bytes + 1), Some(true));
    assert_eq!(omits("a=1", limit - "aString1".len()), Some(true));
    assert_eq!(omits("a=12", limit - "aString1".len()), None);
}

#[test]
fn deduplication_id_repeats_only_for_the_same_dead_letter_with_the_same_content() {
    let send = |id: &str, attributes: &str, body: &str| {
        let group = Some("acme".to_owned());
        let message = read(ReceivedMessage { id: id.to_owned(), group, ..received(attributes, body) });
        replay(message, "orders.fifo").unwrap().deduplication_id
    };
    let first = send("m-1", "a=1", "{}");
    assert_eq!(send("m-1", "a=1", "{}"), first);
    for other in [send("m-2", "a=1", "{}"), send("m-1", "a=2", "{}"), send("m-1", "a=1", "[]")] {
        assert_ne!(other, first);
    }
}

#[test]
fn fifo_target_needs_a_group_and_never_gets_the_own_deduplication_id() {
    let deduplication_id = Some("order-1".to_owned());
    let grouped =
        read(ReceivedMessage { group: Some("acme".to_owned()), deduplication_id, ..received("", "{}") });
    assert!(
        replay(grouped.clone(), "orders.fifo").unwrap().deduplication_id.unwrap().starts_with("redrive-")
    );
    assert_eq!(replay(grouped, "orders").unwrap().deduplication_id, None);
    assert_eq!(replay(read(received("", "{}")), "orders.fifo"), None);
}

#[rstest]
#[case::number("n/Number.eur=1", "n", "-2.50e3", Some("Number.eur"))]
#[case::new("", "aws-region.name", "x", Some("String"))]
#[case::one_of_ten(TEN, "a", "2", Some("String"))]
#[case::eleventh(TEN, "k", "1", None)]
#[case::no_number("n/Number=1", "n", "NaN", None)]
#[case::huge_number("n/Number=1", "n", "1e127", None)]
#[case::long_number("n/Number=1", "n", &"1".repeat(39), None)]
#[case::empty("", "a", "", None)]
#[case::control_character("", "a", "\u{1b}", None)]
#[case::space("", "a b", "1", None)]
#[case::two_dots("", "a..b", "1", None)]
#[case::reserved_prefix("", "aWs.a", "1", None)]
#[case::own_attribute("", "x-redrive", "{}", None)]
#[case::empty_name("", "", "1", None)]
fn edit_keeps_the_type_or_leaves_what_sqs_would_refuse(
    #[case] attributes: &str,
    #[case] name: &str,
    #[case] value: &str,
    #[case] data_type: Option<&str>,
) {
    let edit =
        MessageEdit { headers: [(name.to_owned(), Some(value.to_owned()))].into(), ..MessageEdit::default() };
    let sent = send(classifier("orders").with_edit(Some(edit)), read(received(attributes, "{}")));
    let value = AttributeValue::Text(value.to_owned());
    let wanted = data_type.map(|data_type| MessageAttribute { data_type: data_type.to_owned(), value });
    assert_eq!(sent.map(|sent| sent.attributes[name].clone()), wanted);
}

#[test]
fn restricted_export_has_the_error_and_nothing_hidden() {
    let failed = received("token/String.secret=secret RequestID=r ErrorCode=200 ErrorMessage=gone", "secret");
    let message = read(ReceivedMessage { deduplication_id: Some("secret".to_owned()), ..failed });
    let line = export(&message, &ExportRules { headers: Some(Vec::new()), with_bodies: false });
    assert!(line.contains("gone") && line.contains(r#""omittedHeaders":["token"]"#), "{line}");
    assert!(!line.contains("secret"), "{line}");
}

#[rstest]
#[case(r#""headers":{"#, r#""":"x","#, "without a name")]
#[case(r#""properties":{"#, r#""priority":1,"#, "no properties except")]
#[case(r#""attributeTypes":{"#, r#""m":"Number","#, "not among the headers")]
#[case(r#""sqs":{"#, r#""group":"a","#, "unknown field")]
fn edited_line_is_refused_if_a_part_would_be_dropped(
    #[case] after: &str,
    #[case] added: &str,
    #[case] wanted: &str,
) {
    let line =
        export(&read(received("n/Number=1", "{}")), &EVERYTHING).replace(after, &[after, added].concat());
    let error = ExportReader::new(1, false).allowing_edits(true).read_line(line.as_bytes()).unwrap_err();
    assert!(error.to_string().contains(wanted), "{error}");
}

#[test]
fn trace_header_links_to_its_trace() {
    let id = "1-5759e988-bd862e3fe1be46a994272793";
    let message = read(ReceivedMessage { trace: Some(format!("Root={id};Sampled=1")), ..received("", "{}") });
    assert_eq!(trace_id(&message).unwrap(), id);
}
