//! Settings that differ from the specification and can't be changed in place.

use std::collections::BTreeSet;

use super::auxiliary::is_expiry_setting;
use super::desired::{Desired, DesiredQueue, QueuePurpose};
use super::model::{Arg, Args, Exchange, PRIORITIES, Queue, QueueType};
use super::observed::{ObservedExchange, ObservedQueue};
use super::validate::Pipeline;
use super::versions::UNREACHABLE_LIMIT;

const DELIVERY_LIMIT: &str = "x-delivery-limit";

/// Arguments from earlier versions of RabbitMQ, and those that only place a queue: none changes what happens to
/// its messages.
const HARMLESS: [&str; 3] = ["x-queue-mode", "x-queue-version", "x-queue-leader-locator"];

/// An immutable setting that differs from the spec.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SettingMismatch {
    pub key: String,
    pub wanted: String,
    pub found: String,
}

/// Compares a queue's immutable settings. A queue type that the broker filled in
/// as a default is not a difference.
#[must_use]
pub fn queue_mismatches(wanted: &Queue, found: &ObservedQueue) -> Vec<SettingMismatch> {
    let mut mismatches = Vec::new();
    compare(&mut mismatches, "x-queue-type", wanted.kind.as_str(), found.kind.as_str());
    compare(&mut mismatches, "durable", "true", flag(found.durable));
    compare(&mut mismatches, "auto_delete", "false", flag(found.auto_delete));
    compare(&mut mismatches, "exclusive", "false", flag(found.exclusive));
    let without_type: Args = wanted
        .arguments
        .iter()
        .filter(|(key, _)| *key != "x-queue-type")
        .map(|(key, value)| (key.clone(), value.clone()))
        .collect();
    let counts = |key: &str| without_type.contains_key(key) || !HARMLESS.contains(&key);
    let found = found.arguments.iter().filter(|(key, _)| counts(key));
    let found = found.map(|(key, value)| (key.clone(), value.clone())).collect();
    compare_args(&mut mismatches, &without_type, &found);
    // A queue that was declared on RabbitMQ 3.13 needs no change after the upgrade.
    if without_type.get(DELIVERY_LIMIT) == Some(&Arg::Int(-1))
        && found.get(DELIVERY_LIMIT) == Some(&Arg::Int(UNREACHABLE_LIMIT))
    {
        mismatches.retain(|mismatch| mismatch.key != DELIVERY_LIMIT);
    }
    mismatches
}

/// Like [`queue_mismatches`], but a classic work queue may have priorities that the spec does not name. In a DLQ or a
/// retry queue, priorities would break the message order that replays and delays rely on.
///
/// The queue of originals keeps the settings that the DLQ had at its declaration, so that no edit recreates it.
pub(crate) fn mismatches_in_role(wanted: &DesiredQueue, found: &ObservedQueue) -> Vec<SettingMismatch> {
    if wanted.role == QueuePurpose::Originals {
        return Vec::new();
    }
    let mut mismatches = queue_mismatches(&wanted.queue, found);
    if wanted.role == QueuePurpose::RecentErrors {
        mismatches.retain(|mismatch| !is_expiry_setting(&wanted.queue.name, &mismatch.key));
    }
    if wanted.role == QueuePurpose::Source
        && found.kind == QueueType::Classic
        && !wanted.queue.arguments.contains_key(PRIORITIES)
    {
        mismatches.retain(|mismatch| mismatch.key != PRIORITIES);
    }
    mismatches
}

/// Compares a queue that its application may have declared. An argument counts only if it would override the policy and
/// lose messages or cut their retries short.
pub(crate) fn shared_mismatches(
    wanted: &Queue,
    policy: &Args,
    found: &ObservedQueue,
) -> Vec<SettingMismatch> {
    queue_mismatches(&with_accepted_arguments(wanted, policy, &found.arguments), found)
}

/// The declaration of a missing queue. A Shared queue gets the arguments that it had, or its application could not
/// declare it any more.
pub(crate) fn redeclared(pipeline: &Pipeline, desired: &Desired, wanted: &DesiredQueue) -> Queue {
    let policy = desired.policy_of(&wanted.queue.name).filter(|_| wanted.is_shared());
    let Some(policy) = policy else { return wanted.queue.clone() };
    with_accepted_arguments(&wanted.queue, &policy.definition, &pipeline.source_arguments)
}

/// A Shared queue with an application's arguments, corrected where they are not acceptable.
fn with_accepted_arguments(wanted: &Queue, policy: &Args, declared: &Args) -> Queue {
    let accepted = |key: &str, value: &Arg| -> Option<Arg> {
        let by_policy = policy.get(key.strip_prefix("x-")?);
        match (key, by_policy) {
            ("x-overflow", None) if *value != Arg::from("reject-publish-dlx") => Some(value.clone()),
            ("x-expires" | "x-overflow", by_policy) => by_policy.cloned(),
            (key, by_policy) if key.starts_with("x-dead-letter-") => by_policy.cloned(),
            (_, Some(Arg::Int(limit))) if matches!(value, Arg::Int(own) if *own < 0 || own >= limit) => {
                Some(value.clone())
            }
            (_, Some(by_policy)) => Some(by_policy.clone()),
            (_, None) => Some(value.clone()),
        }
    };
    let mut arguments: Args =
        declared.iter().filter_map(|(key, value)| Some((key.clone(), accepted(key, value)?))).collect();
    for (key, value) in
        wanted.arguments.iter().filter(|(key, _)| ["x-queue-type", PRIORITIES].contains(&key.as_str()))
    {
        arguments.insert(key.clone(), value.clone());
    }
    Queue { arguments, ..wanted.clone() }
}

pub(crate) fn exchange_mismatches(wanted: &Exchange, found: &ObservedExchange) -> Vec<SettingMismatch> {
    let mut mismatches = Vec::new();
    compare(&mut mismatches, "type", &wanted.kind, &found.kind);
    compare(&mut mismatches, "durable", "true", flag(found.durable));
    compare(&mut mismatches, "auto_delete", "false", flag(found.auto_delete));
    compare(&mut mismatches, "internal", flag(wanted.internal), flag(found.internal));
    compare_args(&mut mismatches, &wanted.arguments, &found.arguments);
    mismatches.retain(|mismatch| !is_expiry_setting(&wanted.name, &mismatch.key));
    mismatches
}

fn flag(value: bool) -> &'static str {
    if value { "true" } else { "false" }
}

fn compare(mismatches: &mut Vec<SettingMismatch>, key: &str, wanted: &str, found: &str) {
    if wanted != found {
        mismatches.push(SettingMismatch {
            key: key.to_owned(),
            wanted: wanted.to_owned(),
            found: found.to_owned(),
        });
    }
}

fn compare_args(mismatches: &mut Vec<SettingMismatch>, wanted: &Args, found: &Args) {
    let text = |value: Option<&Arg>| value.map_or_else(|| "none".to_owned(), Arg::to_string);
    let keys: BTreeSet<&String> = wanted.keys().chain(found.keys()).collect();
    for key in keys {
        compare(mismatches, key, &text(wanted.get(key)), &text(found.get(key)));
    }
}

/// The end of each description of mismatches. An import omits it, because it gives its own remedy.
pub(crate) const IMMUTABLE_NOTE: &str = "; it can't be changed in place and is left alone";

pub(crate) fn describe_mismatches(mismatches: &[SettingMismatch]) -> String {
    let parts: Vec<String> = mismatches
        .iter()
        .map(|mismatch| format!("{} is {} instead of {}", mismatch.key, mismatch.found, mismatch.wanted))
        .collect();
    format!("{}{IMMUTABLE_NOTE}", parts.join(", "))
}
