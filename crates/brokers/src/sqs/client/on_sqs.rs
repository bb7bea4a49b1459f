//! The client against the imitation of AWS.

use std::sync::Arc;
use std::time::Duration;

use redrive_dead_letter::sqs::format::NewMessage;
use redrive_testkit::sqs::{Effect, Faults, Injection, REGION, Sqs, TestMessage};
use rstest::rstest;

use super::{EntryError, ReceiveOptions, SqsClient};
use crate::interface::BrokerError;
use crate::sqs::credentials::{AccessKeys, CredentialSource, PipelineRole};
use crate::sqs::endpoint::SqsEndpoint;

const READ: ReceiveOptions = ReceiveOptions { max: 10, lease: Duration::from_mins(2), wait: Duration::ZERO };

/// The process itself may do everything.
fn client_with(sqs: &Sqs, credentials: CredentialSource) -> SqsClient {
    let admin = sqs.admin();
    let own = SqsEndpoint::for_test(REGION, sqs.endpoint(), &admin.access_key, &admin.secret_key);
    SqsClient::new(Arc::new(SqsEndpoint { credentials, ..own }))
}

async fn with_queue(queue: &str) -> (Sqs, SqsClient) {
    let sqs = Sqs::connect();
    sqs.create_queue(queue, &[]).await;
    let client = client_with(&sqs, CredentialSource::Own(Default::default()));
    (sqs, client)
}

async fn with_role(trusted_id: Option<&str>) -> (Sqs, SqsClient) {
    let (sqs, _) = with_queue("orders").await;
    let arn = sqs.create_role("shop", trusted_id, &[("sqs:Get*", "orders")]).await;
    let client =
        client_with(&sqs, CredentialSource::Role(PipelineRole::new(REGION, &arn, "prod/shop").unwrap()));
    (sqs, client)
}

fn message(body: impl Into<String>) -> NewMessage {
    NewMessage { body: body.into(), ..NewMessage::default() }
}

#[tokio::test]
async fn role_is_assumed_once_and_has_only_its_own_rights() {
    let (sqs, client) = with_role(Some("prod/shop")).await;
    client.describe("orders").await.unwrap();
    assert!(client.list_queues().await.unwrap_err().to_string().contains("it needs sqs:ListQueues"));
    assert_eq!(sqs.count_requests("AssumeRole").await, 4, "the session and three probes");
}

#[rstest]
#[case(None, "without an external id")]
#[case(Some("prod/*"), "with a wrong external id")]
#[case(Some("prod/*shop"), "with a wrong external id")]
#[case(Some("prod/billing"), "needs sts:AssumeRole")]
#[tokio::test]
async fn role_must_require_the_id_of_its_namespace(#[case] trusted_id: Option<&str>, #[case] why: &str) {
    let (sqs, client) = with_role(trusted_id).await;
    let error = client.describe("orders").await.unwrap_err().to_string();
    assert!(error.starts_with("can't use role") && error.contains(why), "{error}");
    assert_eq!(Vec::from_iter(sqs.used_permissions().await), ["sts:AssumeRole"]);
}

#[rstest]
#[tokio::test]
async fn failed_probe_does_not_prove_a_role_safe(#[values(1, 2)] after: u32) {
    let (sqs, client) = with_role(Some("prod/shop")).await;
    let failure = Effect::Error { status: 403, code: "RegionDisabledException" };
    sqs.inject(Injection::new("AssumeRole", failure).after(after).times(1)).await;
    assert!(client.describe("orders").await.unwrap_err().to_string().contains("RegionDisabled"));
}

#[tokio::test]
async fn wrong_keys_do_not_fall_back_to_those_of_the_process() {
    let (sqs, _) = with_queue("orders").await;
    let keys = AccessKeys { id: sqs.admin().access_key, secret: "wrong".to_owned(), session_token: None };
    let client = client_with(&sqs, CredentialSource::Keys(keys));
    assert!(matches!(client.describe("orders").await, Err(BrokerError::Unauthorized { .. })));
    assert!(matches!(client.identify().await, Err(BrokerError::Unauthorized { .. })));
}

#[tokio::test]
async fn endpoint_without_sts_has_no_id() {
    let (sqs, client) = with_queue("orders").await;
    sqs.inject(
        Injection::new("GetCallerIdentity", Effect::Error { status: 400, code: "InvalidAction" }).times(1),
    )
    .await;
    assert_eq!(client.identify().await.unwrap(), None);
    assert_eq!(client.identify().await.unwrap(), Some(format!("{}/{REGION}", sqs.account())));
}

#[tokio::test]
async fn lists_have_all_pages() {
    let (sqs, client) = with_queue("dlq").await;
    sqs.create_source("a", "dlq").await;
    sqs.create_source("b", "dlq").await;
    sqs.set_faults(Faults::USUAL).await;
    assert_eq!(client.list_queues().await.unwrap(), ["a", "b", "dlq"]);
    assert_eq!(client.list_sources("dlq").await.unwrap(), ["a", "b"]);
}

#[tokio::test]
async fn batches_keep_both_limits() {
    let (sqs, client) = with_queue("orders").await;
    let messages = [vec![message("x".repeat(220_000)); 5], vec![message("small"); 10]].concat();
    assert!(client.send("orders", &messages).await.iter().all(Result::is_ok));
    let requests = sqs.requests().await;
    let sizes = requests.iter().filter_map(|request| request.parameters["Entries"].as_array().map(Vec::len));
    assert_eq!(Vec::from_iter(sizes), [4, 10, 1]);
}

#[tokio::test]
async fn batch_that_is_refused_as_a_whole_is_sent_singly() {
    let (sqs, client) = with_queue("orders").await;
    let refusal = Effect::Error { status: 400, code: "InvalidParameterValue" };
    sqs.inject(Injection::new("SendMessageBatch", refusal).times(2)).await;
    let results = client.send("orders", &["a", "b", "c"].map(message)).await;
    assert_eq!(results.iter().filter(|result| matches!(result, Err(EntryError::Rejected { .. }))).count(), 1);
    assert_eq!(sqs.counts("orders").await.visible, 2);
}

#[rstest]
#[case("orders", 0, true)]
#[case("orders.fifo", 1, false)]
#[tokio::test]
async fn lost_receive_is_recovered_or_reported(
    #[case] queue: &str,
    #[case] seen: usize,
    #[case] hides: bool,
) {
    let (sqs, client) = with_queue(queue).await;
    sqs.send(queue, &[TestMessage::new("a").group("g")]).await;
    sqs.inject(Injection::new("ReceiveMessage", Effect::LoseResponse).times(1)).await;
    let batch = client.receive(queue, READ).await.unwrap();
    assert_eq!((batch.messages.len(), batch.may_hide_others), (seen, hides));
}

#[tokio::test]
async fn expired_receipt_is_recognised() {
    let (sqs, client) = with_queue("orders.fifo").await;
    sqs.send("orders.fifo", &[TestMessage::new("a").group("g")]).await;
    let receipt = client.receive("orders.fifo", READ).await.unwrap().messages.remove(0).receipt;
    sqs.expire_leases("orders.fifo").await;
    assert!(client.delete("orders.fifo", &[receipt]).await.remove(0).unwrap_err().is_outdated_receipt());
}

#[tokio::test]
async fn invocation_is_repeated_after_throttling_but_not_after_a_lost_answer() {
    let (sqs, client) = with_queue("orders").await;
    assert!(matches!(client.check_invoke("resize").await, Err(BrokerError::NotFound { .. })));
    sqs.create_function("resize").await;
    client.check_invoke("resize").await.unwrap();

    let throttled = Effect::Error { status: 429, code: "TooManyRequestsException" };
    sqs.inject(Injection::new("Invoke", throttled).times(1)).await;
    let request_id = client.invoke("resize:live", b"1").await.unwrap();
    sqs.inject(Injection::new("Invoke", Effect::LoseResponse).times(1)).await;
    assert!(matches!(client.invoke("resize", b"2").await, Err(EntryError::InDoubt(_))));

    let invocations = sqs.invocations("resize").await;
    assert_eq!(Vec::from_iter(invocations.iter().map(|one| one.payload.as_str())), ["1", "2"]);
    assert_eq!(invocations[0].request_id, request_id);
    assert_eq!(invocations[0].qualifier.as_deref(), Some("live"));
    assert_eq!(invocations[0].invocation_type, "Event");
}
