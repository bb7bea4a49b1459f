//! Determining the work queue of a message in a shared dead-letter queue.

use std::sync::Arc;

use redrive_dead_letter::cause::Cause;
use redrive_dead_letter::failure::{Failure, FailureContext};
use redrive_dead_letter::origin::origin;
use redrive_dead_letter::vhost_routes::VhostRoutes;
use redrive_replay::selection::SelectionAnswer;
use redrive_replay::settings::KeptReason;
use redrive_topology::model::{Arg, Args, Binding, Destination, QueueType};
use redrive_topology::observed::{Observed, ObservedExchange, ObservedQueue};
use rstest::rstest;

use super::*;

/// `orders`, `mails` and `audit` share the DLQ `dead`. `wait` delays messages for `orders`.
fn routes() -> Option<Arc<VhostRoutes>> {
    let mut observed = Observed::default();
    let queues = [
        ("orders", Some(("dlx", "o"))),
        ("mails", Some(("dlx", "m"))),
        ("wait", Some(("shop", "order"))),
        ("audit", None),
        ("dead", None),
    ];
    for (name, route) in queues {
        let arguments = route.into_iter().flat_map(|(exchange, key)| {
            [("x-dead-letter-exchange", exchange), ("x-dead-letter-routing-key", key)]
        });
        let arguments =
            arguments.map(|(name, value)| (name.to_owned(), Arg::Str(value.to_owned()))).collect();
        observed.queues.insert(
            name.to_owned(),
            ObservedQueue {
                kind: QueueType::Classic,
                durable: true,
                auto_delete: false,
                exclusive: false,
                arguments,
                totals: Default::default(),
            },
        );
    }
    for (name, kind) in [("shop", "topic"), ("dlx", "topic"), ("placed", "fanout"), ("sent", "fanout")] {
        let exchange = ObservedExchange {
            kind: kind.to_owned(),
            durable: true,
            auto_delete: false,
            internal: false,
            arguments: Args::new(),
        };
        observed.exchanges.insert(name.to_owned(), exchange);
    }
    let bindings = [
        ("dlx", "#", "dead"),
        ("shop", "order.#", "orders"),
        ("shop", "#.mail", "mails"),
        ("shop", "audit.#", "audit"),
        ("placed", "", "orders"),
        ("sent", "", "orders"),
        ("sent", "", "mails"),
    ];
    observed.set_bindings(bindings.map(|(source, key, queue)| Binding {
        source: source.to_owned(),
        destination: Destination::Queue(queue.to_owned()),
        routing_key: key.to_owned(),
        arguments: Args::new(),
    }));
    Some(Arc::new(VhostRoutes::new(observed, "dead")))
}

fn shared() -> PipelineQueues {
    PipelineQueues {
        dead_letter_queue: DeadLetterQueueUse::ExternalShared,
        routes: routes(),
        ..external("orders")
    }
}

fn spring(origin: &str, arrival: &str) -> Value {
    json!({"exchange": "dlx", "routingKey": arrival, "headers": {"x-original-exchange": "shop", "x-original-routingKey": origin}})
}

fn delayed() -> Value {
    json!({"headers": {"x-death": [{"queue": "wait", "reason": "expired", "exchange": "shop", "routing-keys": ["later"]}]}})
}

#[rstest]
#[case::wolverine(json!({"headers": {"exception-type": "E", "original-destination": "rabbitmq://queue/mails"}}), Some("mails"))]
#[case::wolverine_exchange(json!({"headers": {"exception-type": "E", "original-destination": "rabbitmq://exchange/orders"}}), None)]
#[case::sneakers(recorded("kicks"), Some("orders"))]
#[case::symfony(recorded("symfony"), Some("orders"))]
#[case::watermill(recorded("watermill"), Some("orders"))]
#[case::watermill_other_queue(json!({"headers": {"topic_poisoned": "mails"}}), Some("mails"))]
#[case::watermill_fanout(json!({"headers": {"topic_poisoned": "placed"}}), Some("orders"))]
#[case::watermill_two_subscribers(json!({"headers": {"topic_poisoned": "sent"}}), None)]
#[case::watermill_topic_as_routing_key(json!({"headers": {"topic_poisoned": "order.placed"}}), None)]
#[case::by_origin(spring("order", "error"), Some("orders"))]
#[case::by_origin(spring("mail", "error"), Some("mails"))]
#[case::origin_with_two_queues(spring("order.mail", "error"), None)]
#[case::by_queue_name(spring("order.mail", "mails"), Some("mails"))]
#[case::by_dead_letter_key(spring("order.mail", "o"), Some("orders"))]
#[case::origin_contradicts_the_route(spring("audit", "o"), None)]
#[case::origin_contradicts_the_name(spring("order", "mails"), None)]
#[case::by_delay_queue(delayed(), Some("orders"))]
#[case::key_of_unknown_meaning(json!({"exchange": "dlx", "routingKey": "orders"}), None)]
fn a_message_moves_only_to_its_own_queue_and_is_shown_if_that_is_unknown(
    #[case] dead_letter: Value,
    #[case] queue: Option<&str>,
) {
    let message = message(&dead_letter);
    assert_eq!(Failure::read(&message, FailureContext::built_in(&shared())).queue.as_deref(), queue);
    assert_eq!(
        FailureContext::built_in(&shared()).is_hidden(&message),
        queue.is_some_and(|queue| queue != "orders")
    );
    let decision = decide(&mut classifier(shared(), &json!({})), message);
    assert_eq!(matches!(decision, MessageDecision::Publish { .. }), queue == Some("orders"));
}

#[test]
fn discard_leaves_a_message_that_only_bindings_attribute() {
    let mut discard = discarding(Criteria { queues: shared(), ..Criteria::default() });
    assert_eq!(decide(&mut discard, message(&recorded("kicks"))), MessageDecision::Discard);
    assert_ne!(decide(&mut discard, message(&spring("order", "error"))), MessageDecision::Discard);
}

#[test]
fn variant_id_of_an_export_selects_one_fault_and_the_cause_id_selects_all() {
    use redrive_dead_letter::cause::CauseVariant;
    use redrive_dead_letter::framework::FrameworkTable;
    use redrive_replay::inspection::export::{ExportRules, ExportedMessage};
    let failed = |text: &str| message(&json!({"headers": {"x-error-message": text}}));
    let (lock, lost) = (failed("(1205, 'Lock wait timeout')"), failed("(2013, 'Lost connection')"));
    let rules = ExportRules { headers: None, with_bodies: false };
    let cause = Cause::read(&lock, FailureContext::built_in(&external("orders")));
    let variant = CauseVariant::read(&lock, &cause, FrameworkTable::BUILT_IN);
    let line = json!(ExportedMessage::of_variant(lock.clone(), &variant, &rules, FrameworkTable::BUILT_IN));
    let selected = |key: &str| {
        let causes = [line[key].as_str().unwrap().to_owned()].into();
        let criteria = Criteria { causes, queues: external("orders"), ..Criteria::default() };
        let selection = CompiledSelection::new(criteria, false).unwrap();
        [&lock, &lost].map(|one| selection.answer(one, FENCE) == SelectionAnswer::Yes)
    };
    assert_eq!((selected("variant"), selected("cause")), ([true, false], [true, true]));
}

#[test]
fn cause_without_an_error_selects_no_message_with_an_error() {
    let sneakers = |info: &str| message(&json!({"headers": {"retry_info": info}}));
    let rejected = sneakers(r#"{"error":"reject","num_attempts":3}"#);
    let raised = sneakers(r#"{"error_class":"KeyError","error_message":"no url","num_attempts":3}"#);
    let criteria = |of: &Message| Criteria {
        causes: [Cause::read(of, FailureContext::built_in(&external("orders"))).id()].into(),
        queues: external("orders"),
        ..Criteria::default()
    };
    let answer = |of| CompiledSelection::new(criteria(of), false).unwrap().answer(&raised, FENCE);
    assert_eq!(answer(&rejected), SelectionAnswer::No);
    // A message without headers keeps the released cause id, which all three messages shared.
    let plain = Message::default();
    assert_eq!(answer(&plain), SelectionAnswer::Yes);
    assert_ne!(decide(&mut discarding(criteria(&plain)), raised.clone()), MessageDecision::Discard);
}

#[test]
fn a_message_whose_origin_excludes_the_work_queue_stays_even_without_other_known_users() {
    let mut classifier = classifier(PipelineQueues { routes: routes(), ..external("orders") }, &json!({}));
    assert_eq!(
        decide(&mut classifier, message(&spring("audit.mail", "error"))),
        MessageDecision::Leave(KeptReason::NotSelected)
    );
}

#[test]
fn delayed_message_has_the_same_cause_id_without_a_pipeline_and_keeps_its_delivery_key() {
    let cause = Cause::read(
        &message(&delayed()),
        FailureContext::built_in(&PipelineQueues { routes: routes(), ..PipelineQueues::default() }),
    );
    assert_eq!(cause.summary(), "no error recorded");
    assert_eq!(
        moved(shared(), &json!({"select": {"causes": [cause.id()]}}), &delayed()).routing_key,
        "order"
    );
}

#[rstest]
#[case(recorded("rabbitkit"), Some("shop order.placed"))]
#[case(recorded("laravel"), Some(" orders"))]
#[case(recorded("symfony"), None)]
#[case::expired_in_its_work_queue(
    json!({"headers": {"x-death": [{"queue": "orders", "reason": "expired", "exchange": "shop", "routing-keys": ["orders"]}]}}),
    Some("shop orders"),
)]
fn delay_queue_is_not_the_origin_before_or_after_a_replay(
    #[case] dead_letter: Value,
    #[case] expected: Option<&str>,
) {
    let properties = moved(external("orders"), &json!({}), &dead_letter).properties;
    for message in [message(&dead_letter), Message { properties, ..Message::default() }] {
        let found = origin(&message).map(|origin| format!("{} {}", origin.exchange, origin.routing_key));
        assert_eq!(found.as_deref(), expected);
    }
}
