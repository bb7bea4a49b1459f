//! What a pipeline may contain on a broker on which Redrive declares no topology, as CEL rules for the API server and
//! as checks for files.
//!
//! The rules are generated from a list of the fields that apply, so a new field is refused until it is listed.

use redrive_dead_letter::capabilities::Capabilities;
use redrive_dead_letter::message::broker::BrokerKind;
use redrive_dead_letter::words::BrokerWords;
use redrive_topology::validate::Problem;
use schemars::Schema;
use serde_json::Value;

use super::super::schema;
use super::{RetryPipelineSpec, TargetKind};

/// The fields that apply, by their parent. A field that is no parent here applies with all its members.
const APPLICABLE_FIELDS: [(&str, &[&str]); 5] = [
    (
        "",
        &[
            "broker",
            "consumerSelector",
            "deadLetter",
            "frameworkHeaders",
            "messageKey",
            "owner",
            "recovery",
            "replayPolicy",
            "source",
            "suspend",
        ],
    ),
    ("source.", &["ownership", "queue"]),
    ("source.queue.", &["name"]),
    ("deadLetter.", &["name", "ownership", "survey"]),
    (
        "replayPolicy.",
        &[
            "allowBody",
            "allowEdit",
            "allowedTargets",
            "audit",
            "auditHeaders",
            "keepOriginals",
            "maxRate",
            "messagesAre",
            "messagesWithoutApproval",
            "originalsQueue",
            "preset",
            "requireApproval",
            "secretRef",
            "traceUrl",
            "visibleHeaders",
        ],
    ),
];

/// The targets of replays that need no topology.
fn targets(broker: Capabilities) -> &'static [TargetKind] {
    match broker.kind {
        BrokerKind::Nats => &[TargetKind::WorkQueue, TargetKind::Discard],
        BrokerKind::RabbitMq | BrokerKind::Kafka | BrokerKind::Sqs => {
            &[TargetKind::WorkQueue, TargetKind::Queue, TargetKind::Discard]
        }
    }
}

/// CEL for the name of the dead-letter queue.
pub(super) const DEAD_LETTER_NAME: &str = "(has(self.deadLetter) && has(self.deadLetter.name) ? self.deadLetter.name : '{queue}.dlq').replace('{queue}', self.source.queue.name)";

/// The shared rules, for one product.
pub(super) struct ExternalRules {
    /// The member of `spec.broker`.
    pub(super) member: &'static str,
    pub(super) broker: Capabilities,
    /// Further fields, as in `APPLICABLE_FIELDS`.
    pub(super) further_fields: &'static [(&'static str, &'static [&'static str])],
    /// The paths in `APPLICABLE_FIELDS` that don't apply to this product.
    pub(super) excluded_fields: &'static [&'static str],
}

impl ExternalRules {
    /// Adds the shared rules and the product's `own` to the schema of a spec.
    pub(super) fn add_to(&self, spec: &mut Schema, own: Vec<(String, String)>) {
        let refused = self.find_inapplicable(spec.as_value(), "", |schema| &schema["properties"]);
        let to_rule =
            |path: &String| (format!("!({})", has(path)), format!("{path} {}", self.not_applicable()));
        for (rule, message) in self.policy_rules().into_iter().chain(own).chain(refused.iter().map(to_rule)) {
            schema::push_rules(spec, &[(&format!("!has(self.broker.{}) || {rule}", self.member), &message)]);
        }
    }

    /// `written` is the spec as its file has it, without defaults.
    pub(super) fn violations(&self, spec: &RetryPipelineSpec, written: &Value) -> Vec<Problem> {
        let inapplicable = self.find_inapplicable(written, "", |value| value);
        let mut problems =
            Vec::from_iter(inapplicable.iter().map(|path| problem(path, &self.not_applicable())));
        let mut owners = self.application_objects().iter();
        if let Some(object) = owners.rfind(|object| written[**object]["ownership"] != "External") {
            problems.push(problem(&format!("{object}.ownership"), &self.needs_external()));
        }
        if let Some(policy) = &spec.replay_policy {
            let has_other_target =
                policy.allowed_targets.iter().flatten().any(|kind| !spec.broker_has_target(*kind));
            if has_other_target && written["replayPolicy"]["allowedTargets"].is_array() {
                problems.push(problem("replayPolicy.allowedTargets", &self.invalid_target()));
            }
        }
        problems
    }

    /// The paths of the fields below `parent` that don't apply. `members` leads from a schema or a value to its fields.
    fn find_inapplicable(&self, value: &Value, parent: &str, members: fn(&Value) -> &Value) -> Vec<String> {
        let lists =
            APPLICABLE_FIELDS.iter().chain(self.further_fields).filter(|(listed, _)| *listed == parent);
        let applicable = Vec::from_iter(lists.flat_map(|(_, fields)| fields.iter().copied()));
        if applicable.is_empty() {
            return Vec::new();
        }
        let mut paths = Vec::new();
        for (name, member) in members(value).as_object().into_iter().flatten() {
            let path = format!("{parent}{name}");
            match applicable.contains(&name.as_str()) && !self.excluded_fields.contains(&path.as_str()) {
                true => paths.extend(self.find_inapplicable(member, &format!("{path}."), members)),
                false => paths.push(path),
            }
        }
        paths
    }

    /// The members of the spec that need ownership External.
    fn application_objects(&self) -> &'static [&'static str] {
        if self.broker.has_collector { &["source"] } else { &["source", "deadLetter"] }
    }

    fn policy_rules(&self) -> [(String, String); 2] {
        let is_external = |object| {
            format!("{} && self.{object}.ownership == 'External'", has(&format!("{object}.ownership")))
        };
        let ownership = Vec::from_iter(self.application_objects().iter().map(is_external)).join(" && ");
        let targets = format!(
            "!({}) || self.replayPolicy.allowedTargets.all(target, target in {})",
            has("replayPolicy.allowedTargets"),
            serde_json::json!(targets(self.broker))
        );
        [(ownership, self.needs_external()), (targets, self.invalid_target())]
    }

    fn not_applicable(&self) -> String {
        format!("does not apply to {}: leave it out", self.broker.words.product)
    }

    fn needs_external(&self) -> String {
        let BrokerWords { product, queue, .. } = self.broker.words;
        if self.broker.has_collector {
            return format!(
                "on {product} the application owns its stream and consumer: set source.ownership to External"
            );
        }
        format!(
            "on {product} the application owns its {queue}s: set source.ownership and deadLetter.ownership to External"
        )
    }

    fn invalid_target(&self) -> String {
        let product = self.broker.words.product;
        let queue = if targets(self.broker).contains(&TargetKind::Queue) { ", Queue" } else { "" };
        format!(
            "on {product}, replayPolicy.allowedTargets can list only WorkQueue{queue} and Discard: remove the others"
        )
    }
}

/// CEL for "this field and all its parents are set".
pub(super) fn has(path: &str) -> String {
    let ends = path.match_indices('.').map(|(index, _)| index).chain([path.len()]);
    ends.map(|end| format!("has(self.{})", &path[..end])).collect::<Vec<_>>().join(" && ")
}

pub(super) fn problem(field: &str, message: &str) -> Problem {
    Problem { field: field.to_owned(), message: message.to_owned() }
}

impl RetryPipelineSpec {
    /// Whether the pipeline's broker has this kind of target.
    pub fn broker_has_target(&self, target: TargetKind) -> bool {
        self.broker.has_topology() || targets(self.broker.capabilities()).contains(&target)
    }
}
