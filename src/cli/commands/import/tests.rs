//! Imports of vhosts as applications and libraries declare them.
//!
//! `UPDATE_EXPECT=1` rewrites the expected texts below `tests/golden/cli`.

mod error_queues;
mod roles;
mod routes;
mod traffic;

use std::path::Path;

use expect_test::expect_file;
use redrive_topology::model::{ApplyTo, Args, Binding, Destination, Policy, QueueType};
use redrive_topology::observed::{ObservedExchange, ObservedQueue, Totals};

use super::*;

/// A builder for a vhost.
#[derive(Default)]
struct TestVhost {
    observed: Observed,
    bindings: Vec<Binding>,
    clients: QueueClients,
}

impl TestVhost {
    fn queue(
        mut self,
        kind: QueueType,
        name: &str,
        arguments: &[(&str, redrive_topology::model::Arg)],
    ) -> Self {
        let arguments = arguments.iter().map(|(key, value)| ((*key).to_owned(), value.clone())).collect();
        let queue = ObservedQueue {
            kind,
            durable: true,
            auto_delete: false,
            exclusive: false,
            arguments,
            totals: Totals { messages: Some(7), ready: Some(7), unacknowledged: Some(0) },
        };
        self.observed.queues.insert(name.to_owned(), queue);
        self
    }

    fn classic(self, name: &str) -> Self {
        self.queue(QueueType::Classic, name, &[])
    }

    fn quorum(self, name: &str) -> Self {
        self.queue(
            QueueType::Quorum,
            name,
            &[("x-overflow", "reject-publish".into()), ("x-delivery-limit", (-1).into())],
        )
    }

    /// A classic queue that dead-letters through the default exchange.
    fn leading(self, name: &str, to: &str) -> Self {
        let way = [("x-dead-letter-exchange", "".into()), ("x-dead-letter-routing-key", to.into())];
        self.queue(QueueType::Classic, name, &way)
    }

    /// A classic queue with a message TTL that dead-letters through the default exchange.
    fn delay(self, name: &str, to: &str, milliseconds: i64) -> Self {
        let way = [
            ("x-dead-letter-exchange", "".into()),
            ("x-dead-letter-routing-key", to.into()),
            ("x-message-ttl", milliseconds.into()),
        ];
        self.queue(QueueType::Classic, name, &way)
    }

    fn exchange(mut self, name: &str, kind: &str) -> Self {
        let exchange = ObservedExchange {
            kind: kind.to_owned(),
            durable: true,
            auto_delete: false,
            internal: false,
            arguments: Args::new(),
        };
        self.observed.exchanges.insert(name.to_owned(), exchange);
        self
    }

    fn bind_exchange(mut self, exchange: &str, to: &str, key: &str) -> Self {
        self.bindings.push(Binding {
            source: exchange.to_owned(),
            destination: Destination::Exchange(to.to_owned()),
            routing_key: key.to_owned(),
            arguments: Args::new(),
        });
        self
    }

    fn bind(mut self, exchange: &str, queue: &str, key: &str) -> Self {
        self.bindings.push(Binding {
            source: exchange.to_owned(),
            destination: Destination::Queue(queue.to_owned()),
            routing_key: key.to_owned(),
            arguments: Args::new(),
        });
        self
    }

    fn policy(
        mut self,
        name: &str,
        pattern: &str,
        priority: i64,
        keys: &[(&str, redrive_topology::model::Arg)],
    ) -> Self {
        self.observed.policies.push(Policy {
            name: name.to_owned(),
            pattern: pattern.to_owned(),
            apply_to: ApplyTo::Queues,
            priority,
            definition: keys.iter().map(|(key, value)| ((*key).to_owned(), value.clone())).collect(),
        });
        self
    }

    /// Returns standard output, standard error and the outcome.
    fn import(mut self, wanted: &ImportRequest) -> (String, String, CommandOutcome) {
        self.observed.operator_policies = Some(Vec::new());
        self.observed.set_bindings(self.bindings);
        let types = ["direct", "fanout", "headers", "topic"];
        let facts = BrokerFacts {
            version: (4, 3, 6),
            exchange_types: types.into_iter().map(str::to_owned).collect(),
        };
        let (written, found) = describe(wanted, &facts, &self.observed, &self.clients);
        let report = text::report(&written, &found, self.observed.queues.len());
        (text::stream(&written), report, outcome(&written, &found))
    }
}

fn all() -> ImportRequest {
    ImportRequest {
        knows_consumers: true,
        vhost: "/shop".to_owned(),
        queues: Vec::new(),
        work_queues: BTreeSet::new(),
        dead_letter_queues: Vec::new(),
        prefers_external: false,
        namespace: "shop".to_owned(),
        broker: Broker::SecretRef(SecretRef { name: "rabbit-connection".to_owned() }),
        cluster_id: "import".to_owned(),
    }
}

/// The queues that rabbitkit declares, with its default delays.
fn rabbitkit() -> TestVhost {
    let queue = "payments.queue";
    let delays = [5_000, 30_000, 120_000, 600_000];
    let tiers = (1..).zip(delays);
    let vhost = TestVhost::default()
        .exchange("payments.exchange", "direct")
        .leading(queue, "payments.queue.dlq")
        .classic("payments.queue.dlq")
        .bind("payments.exchange", queue, queue);
    tiers.fold(vhost, |vhost, (number, delay)| vhost.delay(&format!("{queue}.retry.{number}"), queue, delay))
}

fn assert_golden(name: &str, vhost: TestVhost, ends: CommandOutcome) {
    let (out, err, outcome) = vhost.import(&all());
    let found = format!("{out}\n# on standard error:\n{err}");
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/golden/cli").join(name);
    expect_file![path].assert_eq(&found);
    assert_eq!(outcome, ends);
}

#[test]
fn rabbitkit_queues_are_imported_without_changes() {
    assert_golden("import-rabbitkit.txt", rabbitkit(), CommandOutcome::Success);
}

#[test]
fn survey_is_written_only_where_reads_are_known_to_be_safe() {
    let has_survey =
        |vhost: TestVhost, request: ImportRequest| vhost.import(&request).0.contains("survey: true");
    let external = || ImportRequest { prefers_external: true, ..all() };
    let with_dlq = |kind| TestVhost::default().leading("jobs", "jobs.dlq").queue(kind, "jobs.dlq", &[]);
    let mut consumed = with_dlq(QueueType::Classic);
    consumed.clients.consumers.insert("jobs.dlq".to_owned(), 1);

    assert!(has_survey(with_dlq(QueueType::Classic), external()));
    assert!(!has_survey(with_dlq(QueueType::Quorum), external()), "each read counts as a delivery");
    assert!(!has_survey(consumed, external()));
    assert!(!has_survey(
        with_dlq(QueueType::Classic),
        ImportRequest { knows_consumers: false, ..external() }
    ));
}

#[test]
fn rabbitkit_manifest_matches_the_example() {
    let (out, _, _) = rabbitkit().import(&all());
    let example =
        fs::read_to_string(concat!(env!("CARGO_MANIFEST_DIR"), "/examples/rabbitkit.yaml")).unwrap();
    let topology =
        |text: &str| crate::cli::manifest::Manifests::of_text("-", text).pipelines[0].spec.to_topology();
    assert_eq!(topology(&out), topology(&example));
}

#[test]
fn retry_chains_are_imported_regardless_of_their_names() {
    let vhost = TestVhost::default()
        .exchange("shop", "topic")
        .exchange("audit", "fanout")
        // Quorum queues with at-least-once dead-lettering, and with the delays in their names.
        .queue(
            QueueType::Quorum,
            "orders",
            &[
                ("x-dead-letter-exchange", "".into()),
                ("x-dead-letter-routing-key", "orders_error".into()),
                ("x-dead-letter-strategy", "at-least-once".into()),
                ("x-overflow", "reject-publish".into()),
                ("x-delivery-limit", 5.into()),
                ("x-single-active-consumer", true.into()),
                ("x-max-length", 100_000.into()),
            ],
        )
        .quorum("orders_error")
        .bind("shop", "orders", "order.created")
        .bind("shop", "orders", "order.paid");
    let vhost = [("30s", 30_000_i64), ("5m", 300_000)].into_iter().fold(vhost, |vhost, (name, delay)| {
        let arguments = [
            ("x-dead-letter-exchange", "".into()),
            ("x-dead-letter-routing-key", "orders".into()),
            ("x-dead-letter-strategy", "at-least-once".into()),
            ("x-overflow", "reject-publish".into()),
            ("x-delivery-limit", (-1).into()),
            ("x-message-ttl", delay.into()),
        ];
        vhost.queue(QueueType::Quorum, &format!("wait.{name}.orders"), &arguments)
    });
    let vhost = vhost
        // One retry queue without a number, two exchanges.
        .leading("mails", "mails.dead")
        .classic("mails.dead")
        .delay("mails.retry", "mails", 60_000)
        .bind("shop", "mails", "mail.#")
        .bind("audit", "mails", "")
        // One retry queue does not follow the naming pattern of the others.
        .leading("stock", "stock.dlq")
        .classic("stock.dlq")
        .delay("stock.retry.5s", "stock", 5_000)
        .delay("stock.retry.1m", "stock", 60_000)
        .delay("stock.slowly", "stock", 3_600_000)
        // A work queue whose messages expire, which looks like a retry queue of its DLQ.
        .delay("alerts", "alerts.dlq", 600_000)
        .classic("alerts.dlq")
        // No retry queues, and a queue name that is not a valid resource name.
        .leading("Reports_EU", "Reports_EU.dlq")
        .queue(QueueType::Classic, "Reports_EU.dlq", &[("x-message-ttl", 86_400_000.into())])
        .classic("unrelated");
    assert_golden("import-chains.txt", vhost, CommandOutcome::Changes);
}

#[test]
fn spring_binder_queues_are_imported_as_external() {
    let vhost = TestVhost::default()
        .exchange("orders", "topic")
        .exchange("DLX", "direct")
        // autoBindDlq.
        .queue(
            QueueType::Classic,
            "orders.billing",
            &[
                ("x-dead-letter-exchange", "DLX".into()),
                ("x-dead-letter-routing-key", "orders.billing".into()),
            ],
        )
        .classic("orders.billing.dlq")
        .bind("orders", "orders.billing", "#")
        .bind("DLX", "orders.billing.dlq", "orders.billing")
        // autoBindDlq with dlqTtl and dlqDeadLetterExchange empty: messages loop.
        .queue(
            QueueType::Classic,
            "orders.stock",
            &[("x-dead-letter-exchange", "DLX".into()), ("x-dead-letter-routing-key", "orders.stock".into())],
        )
        .delay("orders.stock.dlq", "orders.stock", 5_000)
        .bind("DLX", "orders.stock.dlq", "orders.stock")
        // A queue and its retry queue, which dead-letter to each other.
        .leading("mails", "mails.retry")
        .delay("mails.retry", "mails", 5_000);
    assert_golden("import-spring.txt", vhost, CommandOutcome::Changes);
}

#[test]
fn queue_without_dead_letter_arguments_is_imported_as_external() {
    let vhost = TestVhost::default()
        .classic("by.policy")
        .classic("by.policy.dlq")
        .policy(
            "dead-letters",
            "^by\\.policy$",
            20,
            &[("dead-letter-exchange", "".into()), ("dead-letter-routing-key", "by.policy.dlq".into())],
        )
        .delay("by.policy.retry.1", "by.policy", 5_000)
        .classic("nowhere")
        .delay("nowhere.retry.1", "nowhere", 5_000)
        .policy("to-an-exchange", "^other$", 1, &[("dead-letter-exchange", "dead".into())])
        .classic("other")
        .exchange("dead", "fanout")
        .classic("dead.letters")
        .bind("dead", "dead.letters", "");
    assert_golden("import-external.txt", vhost, CommandOutcome::Changes);
}

#[test]
fn report_explains_each_reason_for_not_importing_a_queue() {
    let quorum = |vhost: TestVhost, name: &str, arguments: &[(&str, redrive_topology::model::Arg)]| {
        vhost.queue(QueueType::Quorum, name, arguments)
    };
    let vhost = TestVhost::default().exchange("back", "topic");
    // A quorum queue that dead-letters at most once.
    let vhost = quorum(
        vhost,
        "weak",
        &[("x-dead-letter-exchange", "".into()), ("x-dead-letter-routing-key", "weak.dlq".into())],
    );
    let vhost = quorum(vhost, "weak.dlq", &[])
        .queue(QueueType::Classic, "own-key", &[("x-dead-letter-exchange", "".into())])
        .leading("itself", "itself")
        .leading("uneven", "uneven.dlq")
        .classic("uneven.dlq")
        .delay("uneven.short", "uneven", 5_000)
        .delay("uneven.long", "uneven", 30_000)
        .leading("roundabout", "roundabout.dlq")
        .classic("roundabout.dlq")
        .queue(
            QueueType::Classic,
            "roundabout.retry",
            &[
                ("x-dead-letter-exchange", "back".into()),
                ("x-dead-letter-routing-key", "roundabout".into()),
                ("x-message-ttl", 5_000.into()),
            ],
        )
        .bind("back", "roundabout", "roundabout")
        // Two work queues with one DLQ: only one pipeline can have it.
        .leading("shared.a", "shared.dlq")
        .leading("shared.b", "shared.dlq")
        .classic("shared.dlq")
        .delay("lost.retry.1", "lost", 5_000)
        .policy("short-lived", "^shadowed", 5, &[("expires", 60_000.into())])
        .leading("shadowed", "shadowed.dlq")
        .classic("shadowed.dlq");
    assert_golden("import-unfit.txt", vhost, CommandOutcome::Changes);
}

#[test]
fn thousands_of_foreign_queues_make_a_short_report() {
    let vhost = (0..3_000).fold(TestVhost::default().exchange("events", "topic"), |vhost, number| {
        let name = format!("feed.{number}");
        let vhost = match number % 3 {
            0 => vhost.classic(&name),
            _ => vhost.queue(QueueType::Classic, &name, &[("x-dead-letter-exchange", "events".into())]),
        };
        vhost.bind("events", &name, "#")
    });
    let (out, err, outcome) = vhost.import(&all());
    assert_eq!((out.as_str(), outcome), ("", CommandOutcome::Changes));
    assert!(
        err.starts_with("3,000 queues in the vhost.\nNo RetryPipeline describes any of them.\n"),
        "{err}"
    );
    assert!(err.contains("  … and 1,950 more: name those that matter with --queue\n"), "{err}");
    assert!(err.contains("996 queues without a part in dead-lettering"), "{err}");
    assert!(err.lines().count() < 110, "{err}");
}

#[test]
fn control_characters_in_queue_names_are_escaped() {
    let (out, err, _) = TestVhost::default().leading("a\u{1b}[2J", "b").classic("b").import(&all());
    assert_eq!(out, "");
    assert!(err.contains("a\\u{1b}[2J (with b): dead-letters to b"), "{err}");
    assert!(!err.contains('\u{1b}'), "{err}");
}

#[test]
fn queue_filter_excludes_other_queues() {
    let wanted = ImportRequest { queues: vec![pattern("payments.*").unwrap()], ..all() };
    let vhost = rabbitkit().leading("orders", "orders.dlq").classic("orders.dlq");
    let (out, err, outcome) = vhost.import(&wanted);
    assert!(out.contains("name: payments.queue") && !out.contains("orders"), "{out}");
    assert!(!err.contains("orders"), "{err}");
    assert_eq!(outcome, CommandOutcome::Success);
}

#[test]
fn colliding_resource_names_get_a_suffix() {
    let vhost = TestVhost::default()
        .leading("a_b", "a_b.dlq")
        .classic("a_b.dlq")
        .leading("a-b", "a-b.dlq")
        .classic("a-b.dlq");
    let (out, _, _) = vhost.import(&all());
    assert!(out.contains("  name: a-b\n") && out.contains("  name: a-b-2\n"), "{out}");
}

#[test]
fn a_glob_matches_whole_names() {
    let matches = |glob: &str, queue: &str| pattern(glob).unwrap().is_match(queue).unwrap();
    assert!(matches("orders.*", "orders.queue"));
    assert!(!matches("orders.*", "my.orders.queue"));
    assert!(!matches("orders.*", "ordersXqueue"));
    assert!(matches("q?", "q1") && !matches("q?", "q12"));
    assert!(matches("a+(b)[c]", "a+(b)[c]"));
}

#[test]
fn cluster_reference_may_include_a_namespace() {
    let there = cluster_ref("messaging/rmq");
    assert_eq!((there.name.as_str(), there.namespace.as_deref()), ("rmq", Some("messaging")));
    assert_eq!(cluster_ref("rmq").namespace, None);
}
