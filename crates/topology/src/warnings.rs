//! Parts of a valid specification that probably don't do what its author meant. `redrive diff` and the condition
//! Ready report them.

use super::desired::Desired;
use super::effective::{PolicyIndex, Subject, top_priority};
use super::external;
use super::model::{Arg, BindingSpec, Policy, Queue, QueueType};
use super::observed::{BrokerFacts, Observed};
use super::ownership::is_policy_of;
use super::policy_check::dangers;
use super::spec::SettingsSpec;
use super::validate::Pipeline;
use super::versions::is_mirroring_key;
use crate::finding::Finding;
use crate::finding_code::FindingCode;

/// All warnings, without a final period. Bindings to an exchange whose type is unknown get none.
#[must_use]
pub fn warnings(
    pipeline: &Pipeline,
    desired: &Desired,
    facts: &BrokerFacts,
    observed: &Observed,
    policies: &PolicyIndex,
) -> Vec<Finding> {
    let warning = |code: FindingCode| move |message: String| Finding::warning(code, message);
    let bindings = pipeline.spec.source.bindings.iter().enumerate().filter_map(|(index, binding)| {
        let kind = exchange_type(pipeline, observed, &binding.exchange)?;
        let problem = binding_problem(binding, kind)?;
        Some(format!("source.bindings[{index}] to the {kind} exchange {} {problem}", binding.exchange))
    });
    let declared = desired.queues.iter().filter(|wanted| wanted.declared);
    let overridden = declared.filter_map(|wanted| {
        overridden_keys(pipeline, &wanted.queue, desired.policy_of(&wanted.queue.name)?, policies)
    });
    let ineffective = ineffective_setting(pipeline, facts).map(str::to_owned);
    bindings
        .map(warning(FindingCode::BindingMismatch))
        .chain(overridden.map(warning(FindingCode::OverriddenPolicy)))
        .chain(foreign_limit(pipeline, desired, observed, policies).map(warning(FindingCode::ForeignLimit)))
        .chain(external::warnings(pipeline, observed).into_iter().map(warning(FindingCode::ExternalQueue)))
        .chain(ineffective.map(warning(FindingCode::IneffectiveSetting)))
        .collect()
}

fn exchange_type<'a>(pipeline: &'a Pipeline, observed: &'a Observed, name: &str) -> Option<&'a str> {
    let declared = pipeline.spec.source.exchange.as_ref().filter(|exchange| exchange.name == name);
    let kind = declared.map(|exchange| &exchange.kind).or_else(|| Some(&observed.exchanges.get(name)?.kind));
    kind.map(String::as_str).or(match name {
        "amq.direct" => Some("direct"),
        "amq.fanout" => Some("fanout"),
        "amq.topic" => Some("topic"),
        "amq.headers" | "amq.match" => Some("headers"),
        _ => None,
    })
}

fn binding_problem(binding: &BindingSpec, kind: &str) -> Option<&'static str> {
    let BindingSpec { routing_key, arguments, .. } = binding;
    let mode = match arguments.get("x-match") {
        Some(Arg::Str(mode)) => mode.as_str(),
        _ => "all",
    };
    let mut headers = arguments.keys().filter(|name| *name != "x-match");
    let is_ignored = |name: &String| name.starts_with("x-") && !mode.ends_with("-with-x");
    Some(match kind {
        "headers" if headers.any(is_ignored) => {
            "ignores the headers that begin with x-: write x-match: all-with-x or any-with-x"
        }
        "headers" if arguments.keys().all(|name| name == "x-match") => match mode.starts_with("any") {
            true => "has no header to match, and so matches no message: list the headers in arguments",
            false if !arguments.is_empty() && routing_key.is_empty() => return None,
            false => {
                "matches every message, whatever its routing key: list the headers in arguments, or only x-match: all \
                 if that is meant"
            }
        },
        "headers" if !routing_key.is_empty() => "ignores its routingKey: remove it",
        "direct" | "fanout" | "topic" if !arguments.is_empty() => {
            "ignores its arguments: remove them, or bind a headers exchange"
        }
        "topic" if routing_key.is_empty() => {
            "has no routingKey, and so matches only messages with an empty key: write \"#\" with the quotes to match all, \
             because YAML reads # as a comment"
        }
        "direct" if routing_key.split('.').any(|word| matches!(word, "#" | "*")) => {
            "matches only its exact routingKey, because wildcards need a topic exchange"
        }
        _ => return None,
    })
}

/// A warning about foreign policy keys that no longer apply. A queue has only one policy, so Redrive's policy switches
/// off the keys of the one that it overrides.
fn overridden_keys(
    pipeline: &Pipeline,
    queue: &Queue,
    ours: &Policy,
    policies: &PolicyIndex,
) -> Option<String> {
    let matching = policies.user(&queue.name, Subject::Queue(queue.kind)).into_iter();
    let others = top_priority(matching.filter(|other| !is_policy_of(&pipeline.identity, other)));
    let is_off = |key: &str, theirs: &Arg| match (
        queue.arguments.get(&format!("x-{key}")).or(ours.definition.get(key)),
        theirs,
    ) {
        (Some(Arg::Int(limit)), Arg::Int(theirs)) => *theirs >= 0 && !(0..=*theirs).contains(limit),
        (value, _) => value != Some(theirs),
    };
    others.into_iter().filter(|other| other.priority < ours.priority).find_map(|other| {
        let off = other.definition.iter().filter(|(key, value)| is_off(key, value) && !is_mirroring_key(key));
        let off: Vec<String> = off.map(|(key, value)| format!("{key}: {value}")).collect();
        (!off.is_empty()).then(|| {
            format!(
                "Redrive's policy overrides the policy {:?} for queue {}, which switches off {}: set these limits in \
                 the spec, or exclude the queue from that policy",
                other.name,
                queue.name,
                off.join(", ")
            )
        })
    })
}

/// The first length limit that another user's policy sets, and that loses no messages.
fn foreign_limit(
    pipeline: &Pipeline,
    desired: &Desired,
    observed: &Observed,
    policies: &PolicyIndex,
) -> Option<String> {
    desired.queues.iter().filter(|_| !pipeline.spec.dead_letter.is_external).find_map(|wanted| {
        let name = &wanted.queue.name;
        let mut keys = dangers(&pipeline.identity, wanted, desired.policy_of(name), policies).into_iter();
        let limit = keys.find(|key| key.is_backpressure(wanted, desired, observed))?;
        Some(format!(
            "the policy {:?} sets {}: {} for queues such as {name}. A full queue delays dead letters and refuses \
             publishers, which need publisher confirms to notice that",
            limit.policy, limit.key, limit.value
        ))
    })
}

/// A setting that has no effect on this broker. Redrive accepts it, as an upgrade of the broker can cause it.
pub fn ineffective_setting(pipeline: &Pipeline, facts: &BrokerFacts) -> Option<&'static str> {
    let source = &pipeline.spec.source;
    let is_ineffective = source.consumer_timeout.is_some()
        && source.kind == QueueType::Classic
        && !facts.has_classic_consumer_timeout();
    is_ineffective.then_some(match pipeline.spec.settings {
        SettingsSpec::Policy { .. } => {
            "source.queue.consumerTimeout has no effect on a classic queue from RabbitMQ 4.3 on: remove it, or use a quorum queue"
        }
        SettingsSpec::Arguments => {
            "from 4.3 on RabbitMQ refuses to declare a classic queue with source.queue.consumerTimeout: remove it, or use a quorum queue"
        }
    })
}
