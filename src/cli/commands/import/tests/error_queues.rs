//! Which queues keep the dead letters of a work queue.

use super::*;

/// Each pipeline as `WORK_QUEUE=DLQ+ADDITIONAL`, and the report.
fn pipelines(vhost: TestVhost, flags: &[&str]) -> (Vec<String>, String) {
    let dead_letter_queues = flags.iter().map(|flag| queue_pair(flag).unwrap()).collect();
    let (out, err, _) = vhost.import(&ImportRequest { dead_letter_queues, prefers_external: true, ..all() });
    assert!(!out.contains("also takes"), "{out}");
    let manifests = crate::cli::manifest::Manifests::of_text("-", &out);
    let found = manifests.pipelines.iter().map(|manifest| {
        let spec = manifest.spec.to_topology();
        let dlqs = [vec![spec.dead_letter.template], spec.dead_letter.additional_queues].concat().join("+");
        format!("{{queue}}={dlqs}").replace("{queue}", &spec.source.queue)
    });
    (found.collect(), err)
}

fn queues(names: &[&str]) -> TestVhost {
    names.iter().fold(TestVhost::default(), |vhost, name| vhost.classic(name))
}

fn with_fanouts(names: &[&str]) -> TestVhost {
    names.iter().fold(queues(names), |vhost, name| vhost.exchange(name, "fanout").bind(name, name, ""))
}

#[test]
fn routing_keys_are_followed_through_topic_chained_and_alternate_exchanges() {
    let mut vhost = queues(&["one", "two", "three", "four"])
        .exchange("dlx", "topic")
        .exchange("next", "direct")
        .exchange("rest", "headers")
        .exchange("in", "topic")
        .bind("dlx", "one", "a.*")
        .bind_exchange("dlx", "next", "b.#")
        .bind("next", "two", "b.dead")
        .bind("next", "one", "b.other")
        .bind("rest", "three", "")
        .queue(QueueType::Classic, "d", &[("x-dead-letter-exchange", "dlx".into())])
        .bind("in", "d", "own.*")
        .bind("dlx", "four", "own.#");
    vhost.observed.exchanges.get_mut("dlx").unwrap().arguments =
        [("alternate-exchange".to_owned(), "rest".into())].into_iter().collect();
    for (name, key) in [("a", "a.dead"), ("b", "b.dead"), ("c", "unbound")] {
        let route = [("x-dead-letter-exchange", "dlx".into()), ("x-dead-letter-routing-key", key.into())];
        vhost = vhost.queue(QueueType::Classic, name, &route);
    }
    assert_eq!(pipelines(vhost, &[]).0, ["a=one", "b=two", "c=three", "d=four"]);
}

#[test]
fn error_queues_of_frameworks_are_found() {
    let rebus = queues(&["jobs", "error", "other"]).exchange("RebusDirect", "direct");
    let easynetq =
        queues(&["Order, Shop_a", "EasyNetQ_Default_Error_Queue", "other"]).exchange("Order, Shop", "topic");
    for (vhost, expected) in [
        (with_fanouts(&["jobs", "jobs_skipped", "jobs_error"]), "jobs=jobs_error+jobs_skipped"),
        (with_fanouts(&["jobs", "jobs_skipped"]), "jobs=jobs_skipped"),
        (
            with_fanouts(&["job-failed", "job-failed_error", "job-failed_skipped"]),
            "job-failed=job-failed_error+job-failed_skipped",
        ),
        (with_fanouts(&["jobs", "error", "audit"]), "jobs=error"),
        (with_fanouts(&["messages", "failed"]).classic("other"), "messages=failed"),
        (with_fanouts(&["messages", "messages_failed"]), "messages=messages_failed"),
        (rebus.bind("RebusDirect", "jobs", "jobs").bind("RebusDirect", "error", "error"), "jobs=error"),
        (easynetq.bind("Order, Shop", "Order, Shop_a", "#"), "Order, Shop_a=EasyNetQ_Default_Error_Queue"),
        (queues(&["jobs.XQ"]).leading("jobs", "jobs.XQ").leading("jobs.DQ", "jobs.XQ"), "jobs=jobs.XQ"),
        (queues(&["jobs", "error.jobs"]), "jobs=error.jobs"),
        (queues(&["in-main-queue", "in-dead-queue", "out-main-queue"]), "in-main-queue=in-dead-queue"),
    ] {
        let (found, report) = pipelines(vhost, &[]);
        assert_eq!(found, [expected], "{report}");
        assert!(!report.contains("Not described"), "{report}");
    }
}

#[test]
fn queue_with_consumers_is_not_an_error_queue_despite_its_name() {
    let mut vhost = queues(&["payment", "payment.failed"]);
    vhost.clients.consumers.insert("payment.failed".to_owned(), 1);
    let (found, report) = pipelines(vhost, &[]);
    assert!(found.is_empty() && !report.contains("Not described"), "{found:?} {report}");
}

#[test]
fn an_error_queue_of_unknown_work_queues_is_reported_with_the_flag_that_imports_it() {
    let vhost = || queues(&["a", "a.old", "b", "wolverine-dead-letter-queue"]);
    let (found, report) = pipelines(vhost(), &[]);
    assert!(found.is_empty() && report.contains("--dlq WORK_QUEUE=wolverine-dead-letter-queue"), "{report}");
    let (found, report) =
        pipelines(vhost(), &["a=wolverine-dead-letter-queue", "b=wolverine-dead-letter-queue", "a=a.old"]);
    assert_eq!(found, ["a=wolverine-dead-letter-queue+a.old", "b=wolverine-dead-letter-queue"]);
    assert!(!report.contains("Not described"), "{report}");
}

#[test]
fn invalid_work_queue_and_dlq_pair_is_reported() {
    for text in ["jobs", "jobs=", "=failed", "jobs=jobs"] {
        assert!(queue_pair(text).is_err(), "{text}");
    }
    let vhost = queues(&["jobs", "jobs_failed"]).queue(QueueType::Stream, "log", &[]);
    let (found, report) = pipelines(vhost, &["jobs=log"]);
    assert!(
        found.is_empty() && report.contains("jobs (with log): a pipeline can't use a stream"),
        "{report}"
    );
}
