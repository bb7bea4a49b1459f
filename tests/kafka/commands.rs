//! `status`, `inspect`, `export`, `replay` and `restore` without a cluster.

use redrive_testkit::kafka::{Kafka, Listener, Resource, TestRecord, pki};
use rstest::rstest;
use serde_json::Value;

use crate::command::redrive;
use crate::incident::{Incident, TIMEOUT_TEXT, assert_has, assert_kafka_words, expect_code};

const REPLAY: &str = "replay --without-consumers --wait-for-returns 0s";

#[tokio::test]
async fn status_and_inspect_show_the_same_causes_and_write_nothing() {
    let incident = Incident::new().await;
    let kafka = &incident.kafka;
    let user = kafka.create_user("reader").await;
    kafka.allow(&user, Resource::OwnTopics, &["READ"]).await;
    let config = kafka.client_config(&user);
    let status = format!(
        "status --broker kafka://{} --client-config {}",
        kafka.listener(Listener::SaslTls),
        config.path().display()
    );
    let json = expect_code(&mut incident.command(&format!("{status} -o json")), "", 0).out;
    let topic = &serde_json::from_str::<Value>(&json).unwrap()["queues"][0];
    assert_eq!(topic["trend"][0], 4, "the timestamps show the earlier depth: {topic}");
    assert_ne!(topic["growth"]["state"], "Unknown", "{topic}");
    let status = expect_code(&mut incident.command(&status), "", 0).out;
    let suggested = status.rsplit_once("redrive ").unwrap().1.replace("\\\n", "");
    let inspection = expect_code(&mut incident.command(&suggested), "", 0).out;
    assert_has(&inspection, "6 records, 6 of them read");
    assert_has(&inspection, TIMEOUT_TEXT);
    let report: Value = serde_json::from_str(&incident.run("inspect -o json", 0).out).unwrap();
    for index in 0..2 {
        assert_has(&status, report["causes"][index]["id"].as_str().unwrap());
    }
    assert_kafka_words(&(status + &inspection));
    assert_eq!(kafka.topics().await.len(), 2);
}

#[tokio::test]
async fn suggested_replay_moves_its_cause_once_with_an_archive_and_audit_records() {
    let incident = Incident::new().await;
    incident.kafka.consume(&incident.kafka.name("billing"), &incident.work_topic, None).await;
    let report: Value = serde_json::from_str(&incident.run("inspect -o json", 0).out).unwrap();
    let suggested = report["causes"][0]["replayCommand"].as_str().unwrap().strip_prefix("redrive ").unwrap();
    let replay = expect_code(
        &mut incident.command(&format!("{suggested} -y --details --archive archive --audit-file audit")),
        "",
        0,
    );
    assert_kafka_words(&(replay.out + &replay.err));
    for file in ["archive", "audit"] {
        assert_has(&std::fs::read_to_string(incident.directory.path().join(file)).unwrap(), "\"1:1\"");
    }
    let second = expect_code(&mut incident.command(&format!("{suggested} -y")), "", 6);
    assert_has(&second.err, "4 that the ledger lists");
    assert_eq!(incident.replayed().await, 4);
    assert_has(&incident.run("inspect", 0).out, "2 records, 2 of them read");
}

#[tokio::test]
async fn replay_stops_when_records_fail_again() {
    let incident = Incident::new().await;
    let group = incident.kafka.name("billing");
    incident.kafka.consume(&group, &incident.work_topic, Some(&incident.dead_letter_topic)).await;
    let guard = "--min-returns 1 --sample 1 --canary-messages 1 --canary-after 5s --canary-tries 1";
    let replay = incident.run(&format!("replay -y --batch 1 --pause 5s {guard}"), 4);
    assert_has(&replay.out, "FAILED AGAIN");
    assert_kafka_words(&(replay.out + &replay.err));
    assert!(incident.replayed().await < 6);
}

#[tokio::test]
async fn discard_erases_nothing_and_a_restore_undoes_it() {
    let incident = Incident::new().await;
    let discard = incident.run("replay --to discard --search customer-5 --archive archive -y", 0);
    let text = discard.out + &discard.err;
    assert_has(&text, "A discard erases nothing");
    assert!(!text.to_lowercase().contains("delete") && !text.contains("permanently"), "{text}");
    assert_eq!(incident.kafka.records(&incident.dead_letter_topic).await.len(), 6);
    let export = incident.run("export", 0);
    assert_eq!(export.out.lines().count(), 5);
    let restore = incident.run("restore archive", 0);
    assert_kafka_words(&(text + &export.err + &restore.out + &restore.err));
    incident.run(&format!("{REPLAY} --search order-5 -y"), 0);
    let mut replayed = incident.kafka.records(&incident.work_topic).await;
    replayed.retain(|record| record.last_header("x-redrive-replayed-to").is_some());
    assert_eq!(
        Vec::from_iter(replayed.iter().map(|record| record.key.as_deref())),
        [Some(&b"customer-5"[..])]
    );
}

#[tokio::test]
async fn restore_refuses_a_line_that_is_not_a_record() {
    let incident = Incident::new().await;
    let mut line: Value = serde_json::from_str(&incident.run("export --limit 1", 0).out).unwrap();
    line.as_object_mut().unwrap().remove("record").unwrap();
    std::fs::write(incident.directory.path().join("export"), line.to_string()).unwrap();
    assert_has(&incident.run("restore export --allow-edited", 1).err, "line 1 was not exported from Kafka");
}

#[tokio::test]
async fn plan_names_the_start_time_only_while_records_are_older_than_the_ledger() {
    let incident = Incident::new().await;
    assert_has(&incident.run_on_screen(REPLAY, "n\n", 1).out, "Start time");
    assert_eq!(incident.kafka.topics().await.len(), 2, "a declined replay has created the ledger");
    let recent = incident.run_on_screen(&format!("{REPLAY} --newer-than 1h"), "y\n", 0).out;
    assert!(!recent.contains("Start time"), "{recent}");
    assert_eq!(incident.replayed().await, 2);
    incident.run_on_terminal(REPLAY, "y\n", 0);
    assert_has(&incident.run(&format!("{REPLAY} -y"), 0).out, "No record is left");
    let later = TestRecord { offset: 9, ..TestRecord::new("later") }.failed_in_spring(
        &incident.work_topic,
        "billing",
        "shop.Timeout",
        "",
    );
    incident.kafka.produce(&incident.dead_letter_topic, &[later]).await;
    let later = incident.run_on_screen(REPLAY, "y\n", 0).out;
    assert!(!later.contains("Start time"), "{later}");
    assert_eq!(incident.replayed().await, 7);
}

#[tokio::test]
async fn ordinary_replay_asks_one_question_and_keeps_its_files_in_the_state_directory() {
    let incident = Incident::new().await;
    let screen = incident.run_on_screen(&format!("{REPLAY} --search key=customer-1"), "y\n", 0).out;
    assert_eq!(screen.matches("[y/N]").count(), 1, "{screen}");
    assert_has(&screen, &format!("Timeout: {TIMEOUT_TEXT}"));
    assert_has(&screen, "key=customer-1");
    let count_files = |path: &std::path::Path| std::fs::read_dir(path).unwrap().count();
    let directory = incident.directory.path();
    assert_eq!((count_files(directory), count_files(&directory.join("redrive"))), (1, 2));
}

#[tokio::test]
async fn topic_without_recent_records_is_known_not_to_grow() {
    let kafka = Kafka::connect();
    let topic = kafka.name("quiet-dlt");
    kafka.create_topic(&topic, 2, &[]).await;
    let earlier = jiff::Timestamp::now().as_millisecond() - 3_600_000;
    let record = TestRecord { timestamp: Some(earlier), ..TestRecord::new("old") };
    kafka.produce(&topic, &[record.failed_in_spring("orders", "billing", "shop.Timeout", "")]).await;
    let user = kafka.create_user("reader").await;
    kafka.allow(&user, Resource::OwnTopics, &["READ"]).await;
    let config = kafka.client_config(&user);
    let broker = format!("--broker=kafka://{}", kafka.listener(Listener::SaslTls));

    let mut status = redrive(&["status", "-o=json", &broker, "--client-config"]);
    let status: Value = serde_json::from_str(&expect_code(status.arg(config.path()), "", 0).out).unwrap();

    assert_eq!(status["queues"][0]["growth"]["state"], "Steady", "{status}");
}

#[tokio::test]
async fn user_with_two_acls_answers_for_the_ledger_and_the_unknown_facts() {
    let mut incident = Incident::new().await.with_two_acls().await;
    assert_has(&incident.run("inspect", 0).err, "needs Read on the ledger");
    let status = expect_code(&mut incident.on_broker("status"), "", 2);
    assert_has(&status.out, TIMEOUT_TEXT);
    assert_has(&status.err, "causes include replayed records");
    let refused = incident.run(&format!("{REPLAY} -y"), 6).err;
    assert_has(&refused, "--ledger-file FILE");
    assert_has(&refused, "kafka-acls.sh");
    let with_file =
        format!("{REPLAY} -y --outdated include --ledger-file {}.ledger.jsonl", incident.dead_letter_topic);
    assert_has(&incident.run(&with_file, 6).err, "--allow-unknown-settings");
    assert_has(&incident.run_on_terminal(REPLAY, "n\n", 1).err, "Only this machine will know");
    assert_has(&incident.run_on_terminal(REPLAY, "y\ny\nn\n", 1).err, "Continue anyway?");
    assert_eq!(incident.replayed().await, 0);
    incident.run_on_terminal(&format!("{REPLAY} --newer-than 1h"), "y\ny\ny\ny\n", 0);
    incident.run(&format!("{with_file} --allow-unknown-settings"), 0);
    incident.connection = format!("--broker {}", incident.kafka.uri());
    assert_has(&incident.run(&format!("{REPLAY} -y"), 6).err, "lists earlier replays");
    assert_eq!(incident.replayed().await, 6);
}

#[tokio::test]
async fn common_flags_give_a_client_certificate() {
    let mut incident = Incident::new().await;
    let [ca, certificate, key] =
        ["ca.crt", "user.crt", "user.key"].map(|file| pki(file).display().to_string());
    let listener = incident.kafka.listener(Listener::MutualTls);
    incident.connection =
        format!("--broker kafka://{listener} --ca {ca} --client-cert {certificate} --client-key {key}");
    assert_has(&incident.run("inspect", 0).out, "6 records");
}

#[tokio::test]
async fn misspelt_topic_gets_a_suggestion_and_is_not_created() {
    let mut incident = Incident::new().await;
    let suggestion = format!("did you mean {:?}?", incident.dead_letter_topic);
    incident.dead_letter_topic.push('x');
    assert_has(&incident.run("inspect", 1).err, &suggestion);
    assert_eq!(incident.kafka.topics().await.len(), 2);
}

#[tokio::test]
async fn record_without_headers_is_replayed_to_a_named_topic() {
    let incident = Incident::new().await;
    incident.kafka.produce(&incident.dead_letter_topic, &[TestRecord::new("plain")]).await;
    let inspection = incident.run("inspect", 0).out;
    assert_eq!(inspection.matches("--to queue:TOPIC").count(), 1, "{inspection}");
    let replay = incident.run(&format!("{REPLAY} -y --message-id 0:3 --to topic:{}", incident.work_topic), 0);
    assert_kafka_words(&(inspection + &replay.out));
    assert_eq!(incident.replayed().await, 1);
}

#[rstest]
#[case("status --broker kafka://HOST --vhost shop", "--vhost does not apply to Kafka")]
#[case("inspect --broker kafka://HOST --queue a --vhost shop", "--vhost does not apply")]
#[case("console --broker kafka://HOST --amqp amqp://HOST", "--amqp does not apply")]
#[case("replay --broker kafka://HOST --queue a --to origin", "--to origin does not apply")]
#[case("replay --broker kafka://HOST --queue a --routing-key b", "--routing-key does not apply")]
#[case("replay --broker http://HOST --queue a --allow-fanout", "it needs a pipeline")]
#[case("status --broker http://HOST --ledger-file file", "--ledger-file needs --broker kafka://")]
#[case("replay --broker kafka://HOST --topic a --message-id 1-4", "write PARTITION:OFFSET")]
#[case("import --broker kafka://HOST --vhost shop", "needs RabbitMQ")]
#[case("status --broker kafka://ann:secret@HOST", "--broker contains a login")]
#[case("status --broker kafka://HOST --schema-registry http://ann:secret@HOST", "basic.auth.user.info")]
#[tokio::test]
async fn flags_that_do_not_apply_are_refused(#[case] words: &str, #[case] wanted: &str) {
    let words = words.replace("HOST", Kafka::connect().address());
    let error = expect_code(&mut redrive(&Vec::from_iter(words.split(' '))), "", 1).err;
    assert!(error.contains(wanted) && !error.contains("secret"), "{error}");
}

#[tokio::test]
async fn settings_of_the_application_are_named_once_as_not_applied() {
    let incident = Incident::new().await;
    std::fs::write(incident.directory.path().join("client"), "group.id=billing\nacks=1\nclient.id=shop")
        .unwrap();
    for command in ["inspect", "export", "replay --dry-run"] {
        let printed = incident.run(&format!("{command} --client-config client"), 0).err;
        assert_eq!(printed.matches("not applied: acks, group.id. To select").count(), 1, "{printed}");
    }
}
