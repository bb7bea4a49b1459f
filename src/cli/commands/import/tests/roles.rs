//! Which queue is the work queue, and what the others are for.

use super::*;

/// Returns standard output, standard error and the outcome.
fn imported(vhost: TestVhost, work_queue: Option<&str>) -> (String, String, CommandOutcome) {
    let work_queues = work_queue.into_iter().map(str::to_owned).collect();
    vhost.import(&ImportRequest { work_queues, ..all() })
}

/// A vhost in which an application routes messages to `jobs`.
fn jobs(arguments: &[(&str, redrive_topology::model::Arg)]) -> TestVhost {
    let vhost = TestVhost::default().exchange("events", "topic");
    vhost.queue(QueueType::Classic, "jobs", arguments).bind("events", "jobs", "job.#")
}

#[test]
fn retry_queue_without_a_queue_ttl_is_not_a_work_queue() {
    let (out, err, _) = imported(jobs(&[]).leading("jobs.retry", "jobs").classic("jobs.dlq"), None);
    assert!(out.contains("# jobs and its dead-letter queue jobs.dlq, as they are.\n"), "{out}{err}");
    assert!(out.contains("jobs: its retry queues (jobs.retry) have no\n# x-message-ttl"), "{out}");
    assert!(out.contains("for managed retries: if jobs has no x-dead-letter arguments"), "{out}");
}

#[test]
fn work_queue_may_have_a_message_ttl() {
    let way = [
        ("x-dead-letter-exchange", "".into()),
        ("x-dead-letter-routing-key", "dead_letter_queue".into()),
        ("x-message-ttl", 3_600_000.into()),
    ];
    let (out, err, _) = imported(jobs(&way).classic("dead_letter_queue"), None);
    assert!(
        out.contains("# jobs with no retry queue and the dead-letter queue dead_letter_queue.\n"),
        "{out}{err}"
    );
    assert!(out.contains("messageTTL: 1h\n"), "{out}");
}

#[test]
fn queue_with_a_ttl_from_a_policy_is_a_retry_queue() {
    let vhost = TestVhost::default()
        .classic("jobs")
        .classic("jobs_wait")
        .exchange("retry_dlx", "topic")
        .exchange("return_dlx", "topic")
        .bind("retry_dlx", "jobs_wait", "#")
        .bind("return_dlx", "jobs", "#")
        .policy("retry", "^jobs$", 0, &[("dead-letter-exchange", "retry_dlx".into())])
        .policy(
            "wait",
            "^jobs_wait$",
            0,
            &[("dead-letter-exchange", "return_dlx".into()), ("message-ttl", 60_000.into())],
        );
    let (out, err, _) = imported(vhost, None);
    assert_eq!(out, "");
    assert!(err.contains("  jobs (with jobs_wait): dead-letters by the policy \"retry\""), "{err}");
    assert!(
        err.contains("Stop the consumers of jobs, change the pattern of the policy \"retry\" so"),
        "{err}"
    );
    assert!(!err.contains("policy \"wait\"") && !err.contains("  jobs_wait"), "{err}");
}

#[test]
fn delay_queue_without_a_dead_letter_routing_key_is_explained() {
    let vhost = TestVhost::default().classic("jobs").classic("mails").classic("dead").queue(
        QueueType::Classic,
        "wait.10s",
        &[("x-dead-letter-exchange", "".into()), ("x-message-ttl", 10_000.into())],
    );
    let (_, err, _) = imported(vhost, None);
    let line =
        "  wait.10s: holds messages for 10s and returns each to the queue that its routing key names\n";
    assert!(err.contains(line), "{err}");
    assert!(err.contains("Keep it while applications publish to it"), "{err}");
}

/// Delay levels as NServiceBus and Celery declare them: each level's TTL is twice that of the level below.
fn levels(name: &dyn Fn(usize) -> String, delivery: &str) -> TestVhost {
    let vhost = TestVhost::default()
        .queue(QueueType::Quorum, "jobs", &[])
        .exchange("jobs", "fanout")
        .bind("jobs", "jobs", "")
        .exchange(delivery, "topic")
        .bind_exchange(delivery, "jobs", "#.jobs");
    (0..28).fold(vhost, |vhost, level| {
        let next = if level == 0 { delivery.to_owned() } else { name(level - 1) };
        let arguments = [
            ("x-dead-letter-exchange", next.as_str().into()),
            ("x-message-ttl", (1_000_i64 << level).into()),
        ];
        let exchange = name(level);
        vhost
            .queue(QueueType::Quorum, &exchange, &arguments)
            .exchange(&exchange, "topic")
            .bind(&exchange, &exchange, "1.#")
            .bind_exchange(&exchange, &next, "0.#")
    })
}

#[test]
fn delay_queues_of_a_library_are_reported_as_one_entry() {
    for (name, delivery, library) in [
        ("nsb.v2.delay-level-", "nsb.v2.delay-delivery", "NServiceBus delays messages in it"),
        ("celery_delayed_", "celery_delayed_delivery", "Celery delays messages in it"),
        ("later_", "later_now", "a client library, such as NServiceBus or Celery, delays messages in it"),
    ] {
        let (out, err, _) = imported(levels(&|level| format!("{name}{level:02}"), delivery), None);
        assert_eq!(out, "");
        assert!(
            err.contains(&format!(
                "  {name}00 (with {name}01, {name}02, {name}03, {name}04, {name}05 and 22 more): {library}"
            )),
            "{err}"
        );
        assert!(err.contains("Could not import 1 queue:\n"), "{err}");
        assert!(err.contains("1 queue without a part in dead-lettering"), "{err}");
    }
}

#[test]
fn dramatiq_delay_queue_and_dlq_are_recognised() {
    let vhost = TestVhost::default().leading("emails", "emails.XQ").leading("emails.DQ", "emails.XQ").queue(
        QueueType::Classic,
        "emails.XQ",
        &[("x-message-ttl", 604_800_000.into())],
    );
    let (out, err, _) = imported(vhost, None);
    assert!(
        out.contains("# emails with no retry queue and the dead-letter queue emails.XQ.\n"),
        "{out}{err}"
    );
    assert!(err.contains("  emails.DQ: Dramatiq delays messages in it"), "{err}");
}

#[test]
fn the_error_queue_of_masstransit_becomes_the_dead_letter_queue() {
    let vhost = || {
        TestVhost::default()
            .queue(QueueType::Classic, "orders", &[])
            .exchange("orders", "fanout")
            .bind("orders", "orders", "")
    };
    let error = |vhost: TestVhost| {
        vhost.classic("orders_error").exchange("orders_error", "fanout").bind(
            "orders_error",
            "orders_error",
            "",
        )
    };
    let (out, err, _) = imported(error(vhost()), None);
    assert!(
        out.contains("# orders with no retry queue and the dead-letter queue orders_error.\n"),
        "{out}{err}"
    );
    assert!(
        out.contains("# MassTransit retries failed messages and moves them to orders_error itself."),
        "{out}"
    );
    assert!(out.contains("mode: None\n"), "{out}");
    // Without an exchange of its own it is not adopted.
    let (out, _, _) = imported(vhost().classic("orders_error"), None);
    assert!(out.contains("# orders and its dead-letter queue orders_error, as they are."), "{out}");
}

/// As `Sneakers::Handlers::Maxretry` declares them.
#[test]
fn sneakers_queues_are_imported_as_one_pipeline() {
    let by_exchange = |exchange: &str| [("x-dead-letter-exchange", exchange.into())];
    let retry = [("x-dead-letter-exchange", "jobs-retry-requeue".into()), ("x-message-ttl", 60_000.into())];
    let vhost = TestVhost::default()
        .exchange("sneakers", "direct")
        .queue(QueueType::Classic, "jobs", &by_exchange("jobs-retry"))
        .bind("sneakers", "jobs", "jobs")
        .queue(QueueType::Classic, "jobs-retry", &retry)
        .classic("jobs-error");
    let vhost = ["jobs-retry", "jobs-error", "jobs-retry-requeue"]
        .into_iter()
        .fold(vhost, |vhost, exchange| vhost.exchange(exchange, "topic"))
        .bind("jobs-retry", "jobs-retry", "#")
        .bind("jobs-error", "jobs-error", "#")
        .bind("jobs-retry-requeue", "jobs", "#");
    let (out, err, _) = imported(vhost, None);
    assert!(out.contains("# jobs and its dead-letter queue jobs-error, as they are.\n"), "{out}");
    assert!(
        out.replace("\n#", "").contains("as Sneakers declares it") && !err.contains("Not described"),
        "{out}{err}"
    );
}

#[test]
fn import_warns_about_drop_head() {
    let vhost = TestVhost::default()
        .classic("jobs")
        .classic("jobs.dlq")
        .delay("jobs.retry", "jobs", 30_000)
        .policy("bounded", "^jobs$", 0, &[("max-length", 100.into()), ("overflow", "drop-head".into())]);
    let (out, err, _) = imported(vhost, None);
    assert!(out.contains("# RabbitMQ deletes messages of jobs by its max-length today."), "{out}{err}");
}

#[test]
fn ambiguous_work_queue_needs_the_work_queue_flag() {
    let vhost = || TestVhost::default().leading("a", "b").classic("b");
    let (out, err, outcome) = imported(vhost(), None);
    assert_eq!((out.as_str(), outcome), ("", CommandOutcome::Changes));
    assert!(
        err.contains("  a (with b): dead-letters to b, and it is unclear which of them is the work queue"),
        "{err}"
    );
    assert!(err.contains("Name the work queue: --work-queue a or --work-queue b.\n"), "{err}");
    let (out, _, _) = imported(vhost(), Some("a"));
    assert!(out.contains("# a with no retry queue and the dead-letter queue b.\n"), "{out}");
    let (_, err, _) = imported(vhost(), Some("b"));
    assert!(err.contains("  b (with a): its retry queues (a) have no x-message-ttl"), "{err}");
}

#[test]
fn consumer_on_a_queue_named_dlq_needs_the_work_queue_flag() {
    let mut vhost = TestVhost::default().leading("orders", "orders.dlq").classic("orders.dlq");
    vhost.clients.consumers.insert("orders.dlq".to_owned(), 1);
    let (out, err, _) = imported(vhost, None);
    assert_eq!(out, "");
    assert!(err.contains("--work-queue orders or --work-queue orders.dlq"), "{err}");
}

#[test]
fn retry_queue_behind_an_exchange_is_recognised_without_a_ttl() {
    let by_exchange = |exchange: &str| [("x-dead-letter-exchange", exchange.into())];
    let vhost = TestVhost::default()
        .queue(QueueType::Classic, "jobs", &by_exchange("retry_dlx"))
        .queue(QueueType::Classic, "jobs.retry", &by_exchange("return_dlx"))
        .exchange("retry_dlx", "fanout")
        .exchange("return_dlx", "fanout")
        .bind("retry_dlx", "jobs.retry", "")
        .bind("return_dlx", "jobs", "");
    let (_, err, _) = imported(vhost, None);
    assert!(err.contains("  jobs (with jobs.retry): dead-letters by its arguments"), "{err}");
    assert!(!err.contains("  jobs.retry"), "{err}");
}

#[test]
fn queues_with_consumers_are_never_taken_for_retry_queues() {
    let mut vhost = TestVhost::default().delay("orders.express", "orders", 30_000).classic("orders");
    vhost.clients.consumers.extend([("orders.express".to_owned(), 2), ("orders".to_owned(), 1)]);
    let (out, err, _) = imported(vhost, None);
    assert_eq!(out, "");
    assert!(err.contains("--work-queue orders.express or --work-queue orders"), "{err}");
}

#[test]
fn ttl_policy_for_all_queues_does_not_imply_delay_queues() {
    let vhost = TestVhost::default()
        .classic("jobs")
        .classic("mails")
        .classic("dead-letters")
        .exchange("dlx", "fanout")
        .bind("dlx", "dead-letters", "")
        .policy(
            "all",
            ".*",
            0,
            &[("dead-letter-exchange", "dlx".into()), ("message-ttl", 604_800_000.into())],
        );
    let (out, err, _) = imported(vhost, None);
    assert!(!err.contains("a client library"), "{err}");
    assert!(out.contains("# jobs and its dead-letter queue dead-letters, as they are.\n"), "{out}");
}

#[test]
fn work_queue_flag_applies_in_a_dead_letter_loop() {
    let vhost = TestVhost::default().delay("jobs", "later", 3_600_000).leading("later", "jobs");
    let (_, err, _) = imported(vhost, Some("jobs"));
    assert!(err.contains("  jobs (with later): "), "{err}");
}

#[test]
fn harmless_queue_arguments_do_not_prevent_adoption() {
    let way = |more: &str| {
        jobs(&[
            ("x-dead-letter-exchange", "".into()),
            ("x-dead-letter-routing-key", "jobs.dlq".into()),
            ("x-queue-mode", "lazy".into()),
            ("x-queue-version", 2.into()),
            ("x-message-ttl", 3_600_000.into()),
            (more, 5.into()),
        ])
    };
    let (out, err, outcome) = imported(way("x-max-priority").classic("jobs.dlq"), None);
    assert!(out.contains("# Applying it only adds"), "{out}{err}");
    assert_eq!(outcome, CommandOutcome::Success);
    // In a DLQ, priorities let newer messages overtake those that a replay has selected.
    let dlq = [("x-max-priority", 5.into())];
    let (out, _, _) = imported(way("x-max-priority").queue(QueueType::Classic, "jobs.dlq", &dlq), None);
    assert!(
        out.replace("\n#", "").contains("x-max-priority is 5 instead of none") && !out.contains("adopt:"),
        "{out}"
    );
}

#[test]
fn dapr_and_symfony_queues_are_recognised() {
    let delayed = [
        ("x-dead-letter-exchange", "".into()),
        ("x-dead-letter-routing-key", "jobs".into()),
        ("x-message-ttl", 1_000.into()),
    ];
    let vhost = jobs(&[("x-dead-letter-exchange", "dlx-jobs".into())])
        .exchange("dlx-jobs", "fanout")
        .classic("dlq-jobs")
        .bind("dlx-jobs", "dlq-jobs", "")
        .queue(QueueType::Classic, "delay_messages_jobs_1000_retry", &delayed);
    let (out, err, _) = imported(vhost, None);
    assert!(
        out.replace("\n#", "").contains("as Dapr declares it")
            && err.contains("Symfony Messenger delays messages"),
        "{err}"
    );
}

#[test]
fn leader_locator_does_not_prevent_adoption() {
    let placed = [("x-queue-leader-locator", "balanced".into())];
    let vhost =
        TestVhost::default().leading("jobs", "jobs.dlq").queue(QueueType::Classic, "jobs.dlq", &placed);
    let (out, err, outcome) = imported(vhost, None);
    assert!(outcome == CommandOutcome::Success && out.contains("name: jobs"), "{out}{err}");
}

#[test]
fn a_retry_queue_that_returns_messages_through_an_exchange_is_no_work_queue() {
    let way = [("x-dead-letter-exchange", "events".into()), ("x-message-ttl", 5_000.into())];
    for (name, named) in [("jobs.retry", None), ("other", Some("jobs"))] {
        let (_, err, _) = imported(jobs(&[]).queue(QueueType::Classic, name, &way[..1]), named);
        assert!(err.contains(&format!("  jobs (with {name}): its retry queues")), "{err}");
    }
    let (_, err, _) = imported(jobs(&[]).queue(QueueType::Classic, "other", &way), None);
    assert!(err.contains("--work-queue other or --work-queue jobs"), "{err}");
}

#[test]
fn work_queue_flag_overrides_a_library_delay_queue_name() {
    let (out, err, _) =
        imported(TestVhost::default().leading("jobs.DQ", "failed").classic("failed"), Some("jobs.DQ"));
    assert!(out.contains("# jobs.DQ with no retry queue"), "{out}{err}");
}

#[rstest::rstest]
fn dlq_under_a_dead_letter_policy_for_all_queues_is_no_work_queue(
    #[values("", "dlx")] exchange: &str,
    #[values("dead-letters", "morgue")] dlq: &str,
    #[values(None, Some(604_800_000))] ttl: Option<i64>,
) {
    let mut keys = vec![("dead-letter-exchange", exchange.into()), ("dead-letter-routing-key", dlq.into())];
    keys.extend(ttl.map(|ttl| ("message-ttl", ttl.into())));
    let mut vhost = TestVhost::default().classic("jobs").classic("mails").classic(dlq);
    if !exchange.is_empty() {
        vhost = vhost.exchange(exchange, "direct").bind(exchange, dlq, dlq);
    }
    let (out, err, _) = imported(vhost.policy("all", ".*", 0, &keys), None);
    assert!(!err.contains(&format!("  {dlq}")), "{err}");
    for queue in ["jobs", "mails"] {
        let heading = format!("# {queue} and its dead-letter queue {dlq}, as they are.\n");
        assert!(out.contains(&heading), "{out}{err}");
    }
}
