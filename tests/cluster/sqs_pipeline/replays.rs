//! Replays inside the operator, and in the process of a Job.

use std::collections::BTreeSet;

use redrive_testkit::sqs::{Effect, Injection, TestMessage};
use redrive_testkit::terminal::assert_one_question;
use serde_json::json;

use super::scene::{DLQ, QUEUE, SqsScene, with_secret, without_wait};
use crate::inspect::run;
use crate::kafka_replays::scene::numbered;
use crate::replay_batch::on_terminal;
use crate::support::replays::{moved, text_of};
use crate::support::worker::Run;

#[tokio::test]
async fn approved_replay_moves_only_the_planned_messages_of_its_work_queue() {
    let mut scene = SqsScene::new("sqs-tour").await;
    scene.sqs.create_source("payroll", DLQ).await;
    scene.fail("payroll", &numbered("foreign", 1)).await;
    scene.sqs.send(DLQ, &[TestMessage::new("unknown")]).await;
    scene.fail(QUEUE, &numbered("order", 6)).await;
    scene.start(json!({"replayPolicy": {"messagesWithoutApproval": 0}})).await;
    let SqsScene { world, sqs, .. } = &scene;
    let key = sqs.admin().access_key;
    for (command, expected) in [
        (&["status"][..], "orders"),
        (&["check", "orders"], "orders"),
        (&["inspect", "orders"], "maxReceiveCount"),
    ] {
        let words = [command, &["-n", &world.namespace]].concat();
        let (code, out, err) = run(&words, &[("AWS_ACCESS_KEY_ID", &key)]).await;
        println!("$ redrive {}\n{out}{err}", words.join(" "));
        assert!(code != 1 && out.contains(expected));
    }

    world.replay("fix", without_wait(json!({}))).await;
    world.until_phase("fix", "AwaitingApproval").await;
    sqs.clear_requests().await;
    let (_, shown, err) =
        run(&["approve", "fix", "-n", &world.namespace], &[("AWS_ACCESS_KEY_ID", &key)]).await;
    assert!(shown.contains("replay 6 messages"), "{shown}{err}");
    scene.until_polled().await;
    assert_eq!((sqs.count_requests("ReceiveMessage").await, sqs.counts(DLQ).await.hidden), (0, 0));
    scene.fail(QUEUE, &numbered("late", 1)).await;
    world.approve("fix", 7).await;
    assert_eq!(moved(&world.until_phase("fix", "CompletedWithFailures").await), 6);
    assert_eq!(scene.take(QUEUE).await, numbered("order", 6));
    assert_eq!(scene.take(DLQ).await, ["foreign-000", "late-000", "unknown"]);
    scene.world.leave().await;
}

#[tokio::test]
async fn replay_reaches_only_the_targets_that_its_pipeline_names() {
    let mut scene = SqsScene::new("sqs-targets").await;
    scene.sqs.create_queue("failures", &[]).await;
    scene.sqs.create_queue("repairs", &[]).await;
    let resize = scene.sqs.create_function("resize").await;
    let refund = scene.sqs.create_function("refund").await;
    let event = |body, target: &str| {
        TestMessage::new(json!({"id": body}))
            .attribute("RULE_ARN", "arn:aws:events:eu-west-1:111122223333:rule/images")
            .attribute("ERROR_CODE", "NO_PERMISSIONS")
            .attribute("TARGET_ARN", target)
    };
    let ids = scene.sqs.send("failures", &[event(1, &resize), event(2, &resize), event(3, &refund)]).await;
    let fields = json!({
        "broker": {"sqs": {"replayTargets": ["repairs"]}},
        "source": {"queue": {"name": "function:resize"}},
        "deadLetter": {"name": "failures"},
        "replayPolicy": {"allowedTargets": ["WorkQueue", "Queue"]},
    });
    scene.start(fields).await;
    let SqsScene { world, sqs, .. } = &scene;
    let first_to =
        |name| without_wait(json!({"to": {"queue": {"name": name}}, "select": {"messageIds": [ids[0]]}}));
    world.replay("unlisted", first_to("function:refund")).await;
    assert!(
        text_of(&world.until_phase("unlisted", "InvalidSpec").await, "Succeeded").contains("replayTargets")
    );
    assert_eq!(sqs.count_requests("ReceiveMessage").await, 0);
    for (name, spec) in [("listed", first_to("repairs")), ("rest", without_wait(json!({})))] {
        world.replay(name, spec).await;
        assert_eq!(moved(&world.until_phase(name, "Completed").await), 1);
    }
    assert_eq!(scene.take("repairs").await, [r#"{"id":1}"#]);
    assert_eq!(sqs.invocations("resize").await[0].payload, r#"{"id":2}"#);
    assert_eq!(scene.take("failures").await, [r#"{"id":3}"#]);
    scene.world.leave().await;
}

#[tokio::test]
async fn plan_whose_read_has_failed_is_not_repeated() {
    let mut scene = SqsScene::new("sqs-failed-plan").await;
    scene.fail(QUEUE, &numbered("order", 15)).await;
    scene.start(json!({})).await;
    let refusal = Effect::Error { status: 403, code: "AccessDenied" };
    scene.sqs.inject(Injection::new("ReceiveMessage", refusal).after(1)).await;
    scene.world.replay("fix", json!({})).await;
    let failed = scene.world.until_phase("fix", "PreflightFailed").await;
    assert!(text_of(&failed, "Succeeded").contains("sqs:ReceiveMessage"));
    assert_eq!(scene.take(DLQ).await, numbered("order", 15));
    scene.world.leave().await;
}

#[tokio::test]
async fn worker_with_a_secret_moves_a_whole_fifo_group_and_logs_each_message() {
    let mut scene = SqsScene::new("sqs-fifo").await;
    Run::without_pods(&mut scene.world);
    scene.sqs.create_queue("dead.fifo", &[]).await;
    scene.sqs.create_source("work.fifo", "dead.fifo").await;
    let bodies = numbered("order", 25);
    let group = Vec::from_iter(bodies.iter().map(|body| TestMessage::new(body).group("ann")));
    let ids = scene.sqs.dead_letter("work.fifo", &group).await;
    scene.sqs.dead_letter("work.fifo", &[TestMessage::new("other").group("bob")]).await;
    scene.write_keys(&scene.sqs, &[]).await;
    let mut fields = with_secret();
    fields["source"]["queue"]["name"] = json!("work.fifo");
    fields["deadLetter"]["name"] = json!("dead.fifo");
    // The plan sees only ten messages of the group, but the others count too.
    fields["replayPolicy"]["messagesWithoutApproval"] = json!(15);
    fields["replayPolicy"]["messagesAre"] = json!("Events");
    scene.start(fields).await;
    let SqsScene { world, sqs, .. } = &scene;
    let replay = world.replay("fix", without_wait(json!({"select": {"routingKeys": ["ann"]}}))).await;
    world.until_phase("fix", "AwaitingApproval").await;
    world.approve("fix", 30).await;
    let mut run = Run::of(world, &replay).await;
    run.start().succeeds().await;
    world.until_phase("fix", "Completed").await;
    assert_eq!(Vec::from_iter(sqs.take("work.fifo").await.into_iter().map(|message| message.body)), bodies);
    assert_eq!(run.recorded(), BTreeSet::from_iter(ids));
    assert_eq!(scene.take("dead.fifo").await, ["other"]);
    scene.world.leave().await;
}

#[tokio::test]
async fn ordinary_replay_asks_once() {
    let mut scene = SqsScene::new("sqs-brief").await;
    scene.fail(QUEUE, &numbered("order", 5)).await;
    scene.start(json!({"replayPolicy": {"preset": "OnCall"}})).await;
    let _consumer = scene.sqs.consume(QUEUE, |_| true);
    let (code, screen) = on_terminal(&scene.world, "replay orders -j fixed-in-4.2.1", "y\n").await;
    assert_eq!(code, 0, "{screen}");
    assert_one_question(&screen);
    scene.world.leave().await;
}
