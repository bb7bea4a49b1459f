//! What the proxy offers besides SQS's API: faults, users, roles, functions and the record of requests.

use std::collections::{BTreeMap, BTreeSet};

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::{REGION, Sqs};

/// What AWS may do at any time. A new account has none of it. Limits and the rules for receipts always apply.
#[derive(Clone, Copy, Debug, Default, Serialize)]
pub struct Faults {
    /// Receives return fewer messages than there are, and short polls sometimes none.
    pub short_batches: bool,
    /// Some entries of batches fail once, with `InternalError`.
    pub failing_entries: bool,
    /// A standard queue delivers a hidden message to its holder again, which outdates the first receipt.
    pub duplicates: bool,
    /// A standard queue delivers a deleted message once more.
    pub duplicates_after_delete: bool,
    /// After a change, the earlier counts are reported for so many seconds.
    pub late_counts: u32,
    /// Lists have one queue on each page.
    pub pages: bool,
    pub throttling: bool,
    pub no_order: bool,
}

impl Faults {
    /// All except `duplicates_after_delete`, after which a later read can't be exact.
    pub const USUAL: Self = Self {
        short_batches: true,
        failing_entries: true,
        duplicates: true,
        duplicates_after_delete: false,
        late_counts: 1,
        pages: true,
        throttling: true,
        no_order: true,
    };
}

#[derive(Clone, Copy, Debug, Serialize)]
#[serde(tag = "kind")]
pub enum Effect<'a> {
    /// Refuses the request.
    Error { status: u16, code: &'a str },
    /// Fails the entries of a batch whose message has this text in its body.
    FailEntries { containing: &'a str, code: &'a str, sender_fault: bool },
    /// Carries out the request, and closes the connection without a response.
    LoseResponse,
    /// Records the request, and delays it until [`Sqs::clear_injections`]. It is dropped if its sender has gone by then.
    Stall,
}

/// A fault for chosen requests.
#[derive(Clone, Copy, Debug, Serialize)]
pub struct Injection<'a> {
    action: &'a str,
    effect: Effect<'a>,
    resource: Option<&'a str>,
    after: u32,
    times: u32,
}

impl<'a> Injection<'a> {
    /// For every request of an action such as `SendMessageBatch`, `Invoke` or `AssumeRole`.
    pub fn new(action: &'a str, effect: Effect<'a>) -> Self {
        Self { action, effect, resource: None, after: 0, times: u32::MAX }
    }

    /// Only for the queue, function or role of this name.
    pub fn on(self, resource: &'a str) -> Self {
        Self { resource: Some(resource), ..self }
    }

    /// Lets so many requests pass first.
    pub fn after(self, after: u32) -> Self {
        Self { after, ..self }
    }

    pub fn times(self, times: u32) -> Self {
        Self { times, ..self }
    }
}

#[derive(Clone, Debug)]
pub struct User {
    pub access_key: String,
    pub secret_key: String,
}

/// A signed request to this account.
#[derive(Clone, Debug, Deserialize)]
pub struct Request {
    /// The name of a user or a role.
    pub caller: String,
    /// Such as `DeleteMessageBatch`.
    pub action: String,
    /// Such as `sqs:DeleteMessage`.
    pub permission: String,
    /// The name of a queue, function or role, or empty.
    pub resource: String,
    pub parameters: Value,
    /// The code of the refusal.
    pub error: Option<String>,
}

#[derive(Clone, Debug, Deserialize)]
pub struct Invocation {
    pub qualifier: Option<String>,
    /// `Event` is asynchronous.
    pub invocation_type: String,
    pub payload: String,
    pub request_id: String,
}

impl Sqs {
    async fn fetch<T: DeserializeOwned>(&self, action: &str, request: Value) -> T {
        serde_json::from_value(self.call(action, request).await).unwrap()
    }

    pub async fn set_faults(&self, faults: Faults) {
        self.call("SetFaults", json!(faults)).await;
    }

    /// How often each field of [`Faults`], `outdated_receipts` and `injections` had an effect. Zeros are left out.
    pub async fn occurred_faults(&self) -> BTreeMap<String, u64> {
        self.fetch("GetOccurredFaults", json!({})).await
    }

    pub async fn inject(&self, injection: Injection<'_>) {
        self.call("Inject", json!(injection)).await;
    }

    pub async fn clear_injections(&self) {
        self.call("ClearInjections", json!({})).await;
    }

    /// Ends all visibility timeouts now, so that a test need not wait for those of a killed reader.
    pub async fn expire_leases(&self, queue: &str) {
        self.call("ExpireLeases", json!({"QueueUrl": self.url(queue)})).await;
    }

    /// The user `admin`, who may do everything.
    pub fn admin(&self) -> User {
        self.user("admin")
    }

    /// A new user who may do everything.
    pub fn other_admin(&self) -> User {
        self.user(&format!("admin{}", getrandom::u32().unwrap()))
    }

    fn user(&self, name: &str) -> User {
        User { access_key: format!("AKIA{}{name}", self.account()), secret_key: "made-up-secret".to_owned() }
    }

    /// Creates or replaces a user who may do only this, such as `("sqs:ReceiveMessage", "orders-dlq")`. Both parts may
    /// contain `*`, and the second may be an ARN.
    pub async fn create_user(&self, name: &str, allowed: &[(&str, &str)]) -> User {
        self.call("PutPrincipal", json!({"name": name, "allowed": allowed})).await;
        self.user(name)
    }

    /// Creates or replaces a role, and returns its ARN. Users of all accounts who have `sts:AssumeRole` can assume it,
    /// with the external id if it has one. That may contain `*`.
    pub async fn create_role(
        &self,
        name: &str,
        external_id: Option<&str>,
        allowed: &[(&str, &str)],
    ) -> String {
        let role = json!({"name": name, "allowed": allowed, "is_role": true, "external_id": external_id});
        self.call("PutPrincipal", role).await;
        format!("arn:aws:iam::{}:role/{name}", self.account())
    }

    /// Makes later sessions of a role expire sooner than after an hour.
    pub async fn set_session_seconds(&self, role: &str, seconds: u32) {
        self.call("SetSessionSeconds", json!({"name": role, "seconds": seconds})).await;
    }

    /// Returns the ARN of the Lambda function.
    pub async fn create_function(&self, name: &str) -> String {
        self.call("CreateFunction", json!({"name": name})).await;
        format!("arn:aws:lambda:{REGION}:{}:function:{name}", self.account())
    }

    /// The accepted invocations, without dry runs.
    pub async fn invocations(&self, function: &str) -> Vec<Invocation> {
        self.fetch("GetInvocations", json!({"name": function})).await
    }

    pub async fn requests(&self) -> Vec<Request> {
        self.fetch("GetRequests", json!({})).await
    }

    pub async fn clear_requests(&self) {
        self.call("ClearRequests", json!({})).await;
    }

    pub async fn count_requests(&self, action: &str) -> usize {
        self.requests().await.iter().filter(|request| request.action == action).count()
    }

    /// The IAM actions that the requests needed.
    pub async fn used_permissions(&self) -> BTreeSet<String> {
        self.requests().await.into_iter().map(|request| request.permission).collect()
    }
}
