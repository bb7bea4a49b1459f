//! Changes to topology: idempotent, one request each (unbinding takes two).
//!
//! Bodies always contain `durable: true`, `auto_delete: false` and an explicit `x-queue-type`: without them the broker
//! declares a transient classic queue (IMM-08), and `exclusive` is never sent (IMM-09). Nothing is ever null (API-17).

use std::time::SystemTime;

use redrive_topology::model::{ApplyTo, Args, Binding, Destination, Exchange, Policy, Queue};
use reqwest::{Method, StatusCode};
use serde_json::{Map, Value, json};

use super::http::{CallDescription, ManagementCall};
use super::management::Management;
use super::path;
use super::wire::BindingRow;
use crate::interface::BrokerError;

/// The result of a declaration.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Declared {
    /// It did not exist (201), or the request had to be repeated: Redrive created it.
    Created,
    /// An equivalent object existed, or a policy was replaced (204).
    Existed,
}

/// The result of a deletion.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Removed {
    /// The object existed and was deleted.
    Gone,
    /// The object or its vhost did not exist.
    Absent,
}

impl Management {
    /// Declares a queue: durable, not auto-delete, not exclusive, of its
    /// explicit type. The next snapshot shows the type that it really has
    /// (IMM-11: a node setting relaxes the broker's own check).
    ///
    /// # Errors
    /// [`BrokerError::Inequivalent`] if it exists and differs,
    /// [`BrokerError::QuotaExceeded`] at the vhost's queue limit,
    /// [`BrokerError::Refused`] if the broker does not accept an argument,
    /// [`BrokerError::VhostNotFound`], [`BrokerError::Forbidden`] without
    /// configure permission on it, or read and write on its dead-letter
    /// exchange (VHO-06).
    pub async fn put_queue(&self, vhost: &str, queue: &Queue) -> Result<Declared, BrokerError> {
        let mut arguments = object(&queue.arguments);
        arguments.insert("x-queue-type".to_owned(), Value::from(queue.kind.as_str()));
        let body = json!({"durable": true, "auto_delete": false, "arguments": arguments});
        let about = CallDescription::new("declare", format!("queue {:?}", queue.name), vhost);
        self.put(path::api(&["queues", vhost, &queue.name])?, body, about).await
    }

    /// Declares an exchange: durable, not auto-delete.
    ///
    /// # Errors
    /// As [`Management::put_queue`]; an exchange type that the broker does not
    /// know is [`BrokerError::Refused`].
    pub async fn put_exchange(&self, vhost: &str, exchange: &Exchange) -> Result<Declared, BrokerError> {
        let body = json!({
            "type": exchange.kind,
            "durable": true,
            "auto_delete": false,
            "internal": exchange.internal,
            "arguments": object(&exchange.arguments),
        });
        let about = CallDescription::new("declare", format!("exchange {:?}", exchange.name), vhost);
        self.put(path::api(&["exchanges", vhost, &exchange.name])?, body, about).await
    }

    /// Writes a whole user policy; one of the same name is silently replaced (POL-20), so check the snapshot first.
    ///
    /// # Errors
    /// [`BrokerError::Refused`] for keys or values that the broker does not
    /// accept, [`BrokerError::Forbidden`] without the tag `policymaker`.
    pub async fn put_policy(&self, vhost: &str, policy: &Policy) -> Result<Declared, BrokerError> {
        self.put(policy_path(vhost, policy)?, policy_body(policy, ""), policy_call(vhost, policy)).await
    }

    pub async fn put_operator_policy(&self, vhost: &str, policy: &Policy) -> Result<Declared, BrokerError> {
        let about = CallDescription::new("write", format!("operator policy {:?}", policy.name), vhost);
        self.put(path::api(&["operator-policies", vhost, &policy.name])?, policy_body(policy, ""), about)
            .await
    }

    /// Writes a policy so that it has reached the existing queues when this returns, under an equivalent pattern.
    ///
    /// The broker stores a policy and then applies it, in the process of the HTTP request. If the connection ends in
    /// between, the policy is listed and does not apply, and writing it again is ignored as no change. So each attempt
    /// has a unique pattern, by which a later comparison also detects that the write is unfinished. The write that
    /// follows changes nothing for the queues, and may be interrupted.
    ///
    /// # Errors
    /// As [`Management::put_policy`].
    pub async fn put_provisional_policy(&self, vhost: &str, policy: &Policy) -> Result<(), BrokerError> {
        for _ in 0..2 {
            let unique = SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default().as_nanos();
            let body = Some(policy_body(policy, &format!("(?:{unique}){{0}}")));
            let path = policy_path(vhost, policy)?;
            let about = policy_call(vhost, policy);
            let call = ManagementCall { method: Method::PUT, path, query: "", body, about };
            if !self.send(call, &[]).await?.is_repeated {
                return Ok(());
            }
        }
        Err(BrokerError::Unreachable {
            address: self.address(),
            why: "it closes connections during writes",
            source: None,
        })
    }

    /// Detaches a policy from its queues before it is deleted: an interrupted deletion would leave it in effect, but
    /// unlisted.
    ///
    /// # Errors
    /// As [`Management::put_policy`].
    pub async fn detach_policy(&self, vhost: &str, name: &str) -> Result<(), BrokerError> {
        // No queue has an empty name, and a definition must have a key.
        let definition = [("queue-leader-locator".to_owned(), "client-local".into())].into();
        let name = name.to_owned();
        let pattern = "^$".to_owned();
        let policy = Policy { name, pattern, apply_to: ApplyTo::Queues, priority: 0, definition };
        self.put_provisional_policy(vhost, &policy).await
    }

    async fn put(
        &self,
        path: String,
        body: Value,
        about: CallDescription<'_>,
    ) -> Result<Declared, BrokerError> {
        let call = ManagementCall { method: Method::PUT, path, query: "", body: Some(body), about };
        let answer = self.send(call, &[]).await?;
        // The first of two requests may have created it.
        Ok(if answer.status() == StatusCode::CREATED || answer.is_repeated {
            Declared::Created
        } else {
            Declared::Existed
        })
    }

    /// Creates a binding. Idempotent: the response is the same if the binding exists.
    ///
    /// # Errors
    /// [`BrokerError::NotFound`] if one of its ends does not exist,
    /// [`BrokerError::Forbidden`] without read on the source and write on the
    /// destination, [`BrokerError::Unaddressable`] for arguments together with
    /// a `~` before the key's last character: the broker would create that
    /// binding, answer 500, and fail to list any binding of the vhost after it.
    pub async fn bind(&self, vhost: &str, binding: &Binding) -> Result<(), BrokerError> {
        if breaks_lists(binding) {
            return Err(BrokerError::Unaddressable { name: binding.routing_key.clone() });
        }
        let body = json!({"routing_key": binding.routing_key, "arguments": object(&binding.arguments)});
        let call = ManagementCall {
            method: Method::POST,
            path: path::api(&pair(vhost, binding))?,
            query: "",
            body: Some(body),
            about: CallDescription::new("create", format!("binding {binding}"), vhost),
        };
        self.send(call, &[]).await.map(|_| ())
    }

    /// Removes exactly this binding. Its `properties_key` is looked up, never computed: a wrong key removes nothing, or
    /// another binding (NAM-14).
    ///
    /// # Errors
    /// Connection errors.
    pub async fn unbind(&self, vhost: &str, binding: &Binding) -> Result<Removed, BrokerError> {
        let about = CallDescription::new("remove", format!("binding {binding}"), vhost);
        let segments = pair(vhost, binding);
        let mut key = None;
        let list = ManagementCall::get(path::api(&segments)?, "", about.clone());
        let answer = match self.send(list, &[]).await {
            Err(error) if means_absent(&error) => return Ok(Removed::Absent),
            answer => answer?,
        };
        answer
            .rows(|mut row: BindingRow| {
                let properties_key = row.properties_key.take();
                if row.into_binding().as_ref() == Some(binding) {
                    key = properties_key;
                }
            })
            .await?;
        let Some(key) = key else { return Ok(Removed::Absent) };
        // A path segment can't be `.` or `..`, but the broker decodes this segment twice.
        let key = if matches!(key.as_str(), "." | "..") { key.replace('.', "%2E") } else { key };
        let path = path::api(&[&segments[..], &[key.as_str()]].concat())?;
        self.delete(path, "", about).await
    }

    /// Deletes a user policy.
    ///
    /// # Errors
    /// [`BrokerError::Forbidden`] without the tag `policymaker`.
    pub async fn delete_policy(&self, vhost: &str, name: &str) -> Result<Removed, BrokerError> {
        let about = CallDescription::new("delete", format!("policy {name:?}"), vhost);
        self.delete(path::api(&["policies", vhost, name])?, "", about).await
    }

    /// Deletes an exchange with all bindings from and to it; with `if_unused` only if it is the source of no binding.
    /// Queues that dead-letter to it and exchanges that fall back to it do not count as use (DEL-05).
    ///
    /// # Errors
    /// [`BrokerError::InUse`] with `if_unused`.
    pub async fn delete_exchange(
        &self,
        vhost: &str,
        name: &str,
        if_unused: bool,
    ) -> Result<Removed, BrokerError> {
        // DEL-02: any other spelling means "delete unconditionally".
        let query = if if_unused { "?if-unused=true" } else { "" };
        let about = CallDescription::new("delete", format!("exchange {name:?}"), vhost);
        self.delete(path::api(&["exchanges", vhost, name])?, query, about).await
    }

    /// Deletes a queue **with its messages**, whatever it holds: quorum queues don't support `if-empty` (DEL-01). Prove
    /// it empty first, and prefer [`TopologyClient::delete`](super::TopologyClient::delete).
    ///
    /// # Errors
    /// [`BrokerError::Forbidden`] without configure permission.
    pub async fn delete_queue(&self, vhost: &str, name: &str) -> Result<Removed, BrokerError> {
        let about = CallDescription::new("delete", format!("queue {name:?}"), vhost);
        self.delete(path::api(&["queues", vhost, name])?, "", about).await
    }

    /// Deletes a queue or an exchange unconditionally.
    pub async fn delete_object(&self, vhost: &str, object: &Destination) -> Result<(), BrokerError> {
        match object {
            Destination::Queue(name) => self.delete_queue(vhost, name).await.map(drop),
            Destination::Exchange(name) => self.delete_exchange(vhost, name, false).await.map(drop),
        }
    }

    async fn delete(
        &self,
        path: String,
        query: &'static str,
        about: CallDescription<'_>,
    ) -> Result<Removed, BrokerError> {
        let call = ManagementCall { method: Method::DELETE, path, query, body: None, about };
        match self.send(call, &[]).await {
            Ok(_) => Ok(Removed::Gone),
            Err(error) if means_absent(&error) => Ok(Removed::Absent),
            Err(error) => Err(error),
        }
    }
}

fn policy_path(vhost: &str, policy: &Policy) -> Result<String, BrokerError> {
    path::api(&["policies", vhost, &policy.name])
}

fn policy_call<'a>(vhost: &'a str, policy: &Policy) -> CallDescription<'a> {
    CallDescription::new("write", format!("policy {:?}", policy.name), vhost)
}

fn policy_body(policy: &Policy, pattern_suffix: &str) -> Value {
    json!({
        "pattern": format!("{}{pattern_suffix}", policy.pattern),
        "definition": object(&policy.definition),
        "priority": policy.priority,
        "apply-to": policy.apply_to.as_str(),
    })
}

/// Whether the object to delete is already gone, alone or with its vhost.
fn means_absent(error: &BrokerError) -> bool {
    matches!(error, BrokerError::NotFound { .. } | BrokerError::VhostNotFound { .. })
}

/// See [`BrokerError::Unlistable`].
fn breaks_lists(binding: &Binding) -> bool {
    let key = binding.routing_key.as_str();
    let all_but_last = key.char_indices().next_back().map_or("", |(last, _)| &key[..last]);
    // The key "~" alone is fine, and so is one that ends with its only tilde.
    !binding.arguments.is_empty() && all_but_last.contains('~')
}

/// The path of all bindings between two ends.
fn pair<'a>(vhost: &'a str, binding: &'a Binding) -> [&'a str; 6] {
    let (kind, destination) = match &binding.destination {
        Destination::Queue(name) => ("q", name),
        Destination::Exchange(name) => ("e", name),
    };
    ["bindings", vhost, "e", &binding.source, kind, destination]
}

fn object(arguments: &Args) -> Map<String, Value> {
    arguments.iter().map(|(key, value)| (key.clone(), value.into())).collect()
}
