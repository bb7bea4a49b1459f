//! The development SQS, as another program sees it: plain JSON requests to `hack/sqs_proxy`.
//!
//! Each [`Sqs`] is a new AWS account, so tests can use the same names in parallel. Its own requests meet no faults, need
//! no permissions and are not recorded.

mod control;
mod message;

use std::io::{Read, Write};
use std::net::TcpStream;
use std::sync::Arc;

use serde_json::{Map, Value, json};
use tokio_util::task::AbortOnDropHandle;

#[allow(unused_imports, reason = "each test binary uses its own part")]
pub use self::control::{Effect, Faults, Injection, Invocation, Request, User};
pub use self::message::TestMessage;

pub const REGION: &str = "eu-west-1";
pub const BROKER_URI: &str = "sqs://eu-west-1";

const BATCH_ENTRIES: usize = 10;
const BATCH_BYTES: usize = 1 << 20;
/// Longer than any test.
const HOLD_SECONDS: u32 = 3600;

#[derive(Clone)]
pub struct Sqs {
    http: reqwest::Client,
    account: Arc<Account>,
}

struct Account {
    endpoint: String,
    id: String,
}

impl Drop for Account {
    /// Deletes the queues. The request blocks, because the runtime may be gone.
    fn drop(&mut self) {
        if let Ok(mut stream) = TcpStream::connect(self.endpoint.trim_start_matches("http://")) {
            let _ = write!(stream, "POST /test/{}/Close HTTP/1.0\r\n\r\n", self.id);
            let _ = stream.read_to_end(&mut Vec::new());
        }
    }
}

/// Exact, even while the counts of other callers are late.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Counts {
    pub visible: u64,
    pub hidden: u64,
}

fn to_object(pairs: &[(&str, &str)]) -> Map<String, Value> {
    pairs.iter().map(|(name, value)| ((*name).to_owned(), json!(value))).collect()
}

impl Sqs {
    pub fn connect() -> Self {
        let endpoint = std::env::var("REDRIVE_SQS")
            .expect("REDRIVE_SQS is not set: hack/dev up sqs && eval \"$(hack/dev env)\"");
        let id = format!("{:012}", getrandom::u64().unwrap() % 10_u64.pow(12));
        let http = reqwest::Client::builder().no_proxy().tls_certs_only([]).build().unwrap();
        Self { http, account: Arc::new(Account { endpoint, id }) }
    }

    /// The URL of SQS, STS and Lambda.
    pub fn endpoint(&self) -> &str {
        &self.account.endpoint
    }

    pub fn account(&self) -> &str {
        &self.account.id
    }

    pub fn arn(&self, queue: &str) -> String {
        format!("arn:aws:sqs:{REGION}:{}:{queue}", self.account())
    }

    pub fn url(&self, queue: &str) -> String {
        format!("{}/{}/{queue}", self.endpoint(), self.account())
    }

    /// Any action of SQS's API. The error is the body of the refusal.
    pub async fn try_call(&self, action: &str, request: Value) -> Result<Value, Value> {
        let url = format!("{}/test/{}/{action}", self.endpoint(), self.account());
        let response = self.http.post(url).json(&request).send().await.unwrap();
        let is_success = response.status().is_success();
        let body = response.json().await.unwrap();
        if is_success { Ok(body) } else { Err(body) }
    }

    pub async fn call(&self, action: &str, request: Value) -> Value {
        self.try_call(action, request).await.unwrap_or_else(|error| panic!("{action}: {error}"))
    }

    /// A name that ends in `.fifo` makes a FIFO queue.
    pub async fn create_queue(&self, queue: &str, attributes: &[(&str, &str)]) {
        let mut attributes = to_object(attributes);
        if queue.ends_with(".fifo") {
            attributes.insert("FifoQueue".to_owned(), json!("true"));
        }
        self.call("CreateQueue", json!({"QueueName": queue, "Attributes": attributes})).await;
    }

    /// A queue whose messages go to `dlq` if they are not deleted within a second after their first receive.
    pub async fn create_source(&self, queue: &str, dlq: &str) {
        let policy = self.redrive_policy(dlq, 1);
        self.create_queue(queue, &[("RedrivePolicy", &policy), ("VisibilityTimeout", "1")]).await;
    }

    /// The value of the attribute `RedrivePolicy`.
    pub fn redrive_policy(&self, dlq: &str, max_receive_count: u32) -> String {
        json!({"deadLetterTargetArn": self.arn(dlq), "maxReceiveCount": max_receive_count}).to_string()
    }

    pub async fn set_attributes(&self, queue: &str, attributes: &[(&str, &str)]) {
        let request = json!({"QueueUrl": self.url(queue), "Attributes": to_object(attributes)});
        self.call("SetQueueAttributes", request).await;
    }

    pub async fn delete_queue(&self, queue: &str) {
        self.call("DeleteQueue", json!({"QueueUrl": self.url(queue)})).await;
    }

    pub async fn counts(&self, queue: &str) -> Counts {
        let request = json!({"QueueUrl": self.url(queue), "AttributeNames": ["All"]});
        let response = self.call("GetQueueAttributes", request).await;
        let count = |name: &str| response["Attributes"][name].as_str().unwrap().parse().unwrap();
        Counts {
            visible: count("ApproximateNumberOfMessages"),
            hidden: count("ApproximateNumberOfMessagesNotVisible"),
        }
    }

    /// Returns the results in the order of the entries, all of which must succeed.
    async fn call_in_batches(&self, action: &str, queue: &str, mut entries: Vec<Value>) -> Vec<Value> {
        let largest = entries.iter().map(|entry| entry.to_string().len()).max().unwrap_or(1);
        let mut results = Vec::new();
        for batch in entries.chunks_mut((BATCH_BYTES / largest).clamp(1, BATCH_ENTRIES)) {
            for (index, entry) in batch.iter_mut().enumerate() {
                entry["Id"] = json!(index.to_string());
            }
            let response = self.call(action, json!({"QueueUrl": self.url(queue), "Entries": batch})).await;
            let mut successful = response["Successful"].as_array().unwrap().clone();
            assert_eq!(successful.len(), batch.len(), "{action}: {response}");
            successful.sort_by_key(|result| result["Id"].to_string());
            results.extend(successful);
        }
        results
    }

    /// Returns the message ids.
    pub async fn send(&self, queue: &str, messages: &[TestMessage]) -> Vec<String> {
        let entries = messages.iter().map(|message| message.to_entry(queue.ends_with(".fifo"))).collect();
        let results = self.call_in_batches("SendMessageBatch", queue, entries).await;
        results.iter().map(|result| result["MessageId"].as_str().unwrap().to_owned()).collect()
    }

    async fn receive(&self, queue: &str, limit: usize, wait_seconds: u32) -> Vec<TestMessage> {
        let request = json!({
            "QueueUrl": self.url(queue),
            "MaxNumberOfMessages": limit.min(BATCH_ENTRIES),
            "VisibilityTimeout": HOLD_SECONDS,
            "WaitTimeSeconds": wait_seconds,
            "MessageAttributeNames": ["All"],
            "MessageSystemAttributeNames": ["All"],
        });
        let response = self.call("ReceiveMessage", request).await;
        response["Messages"].as_array().into_iter().flatten().map(TestMessage::from_received).collect()
    }

    /// Hides up to `limit` messages until they are released.
    pub async fn hold(&self, queue: &str, limit: usize) -> Vec<TestMessage> {
        let mut held = Vec::new();
        while held.len() < limit {
            let batch = self.receive(queue, limit - held.len(), 0).await;
            if batch.is_empty() {
                break;
            }
            held.extend(batch);
        }
        held
    }

    pub async fn release(&self, queue: &str, held: &[TestMessage]) {
        let entries = held.iter().map(|one| json!({"ReceiptHandle": one.receipt, "VisibilityTimeout": 0}));
        self.call_in_batches("ChangeMessageVisibilityBatch", queue, entries.collect()).await;
    }

    pub async fn delete(&self, queue: &str, held: &[TestMessage]) {
        let entries = held.iter().map(|one| json!({"ReceiptHandle": one.receipt}));
        self.call_in_batches("DeleteMessageBatch", queue, entries.collect()).await;
    }

    /// The visible messages, but at most ten of a FIFO group. This counts as a receive, so use it only on DLQs.
    pub async fn peek(&self, queue: &str) -> Vec<TestMessage> {
        let held = self.hold(queue, usize::MAX).await;
        self.release(queue, &held).await;
        held
    }

    /// Removes the visible messages, and returns them. FIFO groups are in order.
    pub async fn take(&self, queue: &str) -> Vec<TestMessage> {
        let mut taken = Vec::new();
        loop {
            let held = self.hold(queue, usize::MAX).await;
            if held.is_empty() {
                return taken;
            }
            self.delete(queue, &held).await;
            taken.extend(held);
        }
    }

    /// Sends the messages, and fails everything in `source` until its redrive policy has moved it. Returns their ids.
    pub async fn dead_letter(&self, source: &str, messages: &[TestMessage]) -> Vec<String> {
        let held_by_others = self.counts(source).await.hidden;
        let ids = self.send(source, messages).await;
        // A message that was just released can still count as hidden.
        let has_more = |counts: Counts| counts.visible > 0 || counts.hidden > held_by_others;
        while has_more(self.counts(source).await) {
            self.peek(source).await;
        }
        ids
    }

    /// Consumes until the result is dropped. Deletes a message if `succeeds` returns true, and otherwise releases it.
    /// A test that blocks on a command meanwhile needs `#[tokio::test(flavor = "multi_thread")]`.
    pub fn consume(
        &self,
        queue: &str,
        mut succeeds: impl FnMut(&TestMessage) -> bool + Send + 'static,
    ) -> AbortOnDropHandle<()> {
        let sqs = self.clone();
        let queue = queue.to_owned();
        AbortOnDropHandle::new(tokio::spawn(async move {
            loop {
                let received = sqs.receive(&queue, BATCH_ENTRIES, 1).await;
                let (done, failed): (Vec<_>, Vec<_>) = received.into_iter().partition(&mut succeeds);
                sqs.delete(&queue, &done).await;
                sqs.release(&queue, &failed).await;
            }
        }))
    }
}
