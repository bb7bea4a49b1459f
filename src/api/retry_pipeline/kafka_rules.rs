//! What a pipeline on Kafka may contain, as CEL rules for the API server and as checks for files.
//!
//! The rules are generated from a list of the fields that apply, so a new field is refused until it is listed.

use schemars::Schema;
use serde_json::Value;

use super::super::schema;
use super::kafka::LEDGER_SUFFIX;
use super::{Ownership, RetryPipelineSpec, TargetKind};
use crate::topology::names;
use crate::topology::validate::Problem;

/// The fields that apply, by their parent. A field that is no parent here applies with all its members.
const APPLICABLE_FIELDS: [(&str, &[&str]); 7] = [
    (
        "",
        &[
            "broker",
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
            "messagesWithoutApproval",
            "originalsQueue",
            "preset",
            "requireApproval",
            "secretRef",
            "traceUrl",
            "visibleHeaders",
        ],
    ),
    ("recovery.", &["delays", "failureTime", "pace", "select"]),
    (
        "recovery.select.",
        &[
            "causes",
            "emptyFields",
            "expression",
            "failedAfter",
            "failedBefore",
            "fingerprints",
            "headers",
            "limit",
            "messageIds",
            "newerThan",
            "olderThan",
            "scanLimit",
        ],
    ),
];

/// The targets of replays that exist on Kafka.
const TARGETS: [TargetKind; 3] = [TargetKind::WorkQueue, TargetKind::Queue, TargetKind::Discard];

const MAX_TOPIC_NAME: usize = 249;

const NOT_APPLICABLE: &str = "does not apply to Kafka: leave it out";
const PARTITION_WITHOUT_KAFKA: &str = "frameworkHeaders.partition applies only to Kafka: leave it out";
const NEEDS_EXTERNAL: &str =
    "on Kafka the application owns its topics: set source.ownership and deadLetter.ownership to External";
const INVALID_TOPIC: &str = "is not a topic name: write at most 249 ASCII letters, digits, dots, hyphens and underscores, and don't start with two underscores";
const LONG_LEDGER: &str =
    "the ledger's default name would be longer than 249 characters: set broker.kafka.ledgerTopic";
const TOPIC_TWICE: &str = "the work topic, dead-letter topic, replayTopic, ledger and originalsQueue must differ: give each its own name";
const INVALID_TARGET: &str =
    "on Kafka, replayPolicy.allowedTargets can list only WorkQueue, Queue and Discard: remove the others";
const NEEDS_ORIGINALS: &str = "edits need a topic for the original records, and Kafka has no parking lot: name an existing topic in replayPolicy.originalsQueue, or set replayPolicy.allowEdit to false";

/// CEL for the name of the dead-letter topic.
const DEAD_LETTER_TOPIC: &str = "(has(self.deadLetter) && has(self.deadLetter.name) ? self.deadLetter.name : '{queue}.dlq').replace('{queue}', self.source.queue.name)";

/// Adds the rules to the schema of a spec.
pub(super) fn add_rules(spec: &mut Schema) {
    let refused = find_inapplicable(spec.as_value(), "", |schema| &schema["properties"]);
    let fields = refused.iter().map(|path| (format!("!({})", has(path)), format!("{path} {NOT_APPLICABLE}")));
    for (rule, message) in policy_rules().into_iter().chain(topic_rules()).chain(fields) {
        schema::push_rules(spec, &[(&format!("!has(self.broker.kafka) || {rule}"), &message)]);
    }
    let partition = format!("has(self.broker.kafka) || !({})", has("frameworkHeaders.partition"));
    schema::push_rules(spec, &[(&partition, PARTITION_WITHOUT_KAFKA)]);
}

/// The paths of the fields below `parent` that don't apply. `members` leads from a schema or a value to its fields.
fn find_inapplicable(value: &Value, parent: &str, members: fn(&Value) -> &Value) -> Vec<String> {
    let Some((_, applicable)) = APPLICABLE_FIELDS.iter().find(|(listed, _)| *listed == parent) else {
        return Vec::new();
    };
    let mut paths = Vec::new();
    for (name, member) in members(value).as_object().into_iter().flatten() {
        match applicable.contains(&name.as_str()) {
            true => paths.extend(find_inapplicable(member, &format!("{parent}{name}."), members)),
            false => paths.push(format!("{parent}{name}")),
        }
    }
    paths
}

/// CEL for "this field and all its parents are set".
fn has(path: &str) -> String {
    let ends = path.match_indices('.').map(|(index, _)| index).chain([path.len()]);
    ends.map(|end| format!("has(self.{})", &path[..end])).collect::<Vec<_>>().join(" && ")
}

fn policy_rules() -> [(String, String); 3] {
    let is_external = |path| format!("{} && self.{path} == 'External'", has(path));
    let ownership = ["source.ownership", "deadLetter.ownership"].map(is_external).join(" && ");
    let targets = format!(
        "!({}) || self.replayPolicy.allowedTargets.all(target, target in {})",
        has("replayPolicy.allowedTargets"),
        serde_json::json!(TARGETS)
    );
    let originals = "!has(self.replayPolicy) || has(self.replayPolicy.originalsQueue) || \
        !(has(self.replayPolicy.allowEdit) ? self.replayPolicy.allowEdit : has(self.replayPolicy.preset))";
    [(ownership, NEEDS_EXTERNAL), (targets, INVALID_TARGET), (originals.to_owned(), NEEDS_ORIGINALS)]
        .map(|(rule, message)| (rule, message.to_owned()))
}

fn topic_rules() -> Vec<(String, String)> {
    let is_topic = |name: &str| {
        format!("{name}.matches('^[A-Za-z0-9._-]{{1,{MAX_TOPIC_NAME}}}$') && !{name}.startsWith('__')")
    };
    let mut rules = vec![(is_topic(DEAD_LETTER_TOPIC), format!("deadLetter.name {INVALID_TOPIC}"))];
    let mut names = vec![DEAD_LETTER_TOPIC.to_owned()];
    // The defaults of absent topics are no topic names, so they equal no other name.
    let defaults = [
        ("source.queue.name", "''".to_owned()),
        ("broker.kafka.replayTopic", "'no replays'".to_owned()),
        ("broker.kafka.ledgerTopic", format!("{DEAD_LETTER_TOPIC} + '{LEDGER_SUFFIX}'")),
        ("replayPolicy.originalsQueue", "'no originals'".to_owned()),
    ];
    for (path, default) in defaults {
        let rule = format!("!({}) || {}", has(path), is_topic(&format!("self.{path}")));
        rules.push((rule, format!("{path} {INVALID_TOPIC}")));
        names.push(format!("({} ? self.{path} : {default})", has(path)));
    }
    // The API server can't estimate the cost of a comprehension over computed strings.
    let differs = |index: usize| format!("!({} in [{}])", names[index - 1], names[index..].join(", "));
    rules.push(((1..names.len()).map(differs).collect::<Vec<_>>().join(" && "), TOPIC_TWICE.to_owned()));
    let longest = MAX_TOPIC_NAME - LEDGER_SUFFIX.len();
    let fits = format!("has(self.broker.kafka.ledgerTopic) || {DEAD_LETTER_TOPIC}.size() <= {longest}");
    rules.push((fits, LONG_LEDGER.to_owned()));
    rules
}

fn problem(field: &str, message: &str) -> Problem {
    Problem { field: field.to_owned(), message: message.to_owned() }
}

fn is_topic_name(name: &str) -> bool {
    let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || b"._-".contains(&byte);
    (1..=MAX_TOPIC_NAME).contains(&name.len()) && name.bytes().all(is_allowed) && !name.starts_with("__")
}

impl RetryPipelineSpec {
    /// Whether the pipeline's broker has this kind of target.
    pub(crate) fn broker_has_target(&self, target: TargetKind) -> bool {
        self.broker.kafka().is_none() || TARGETS.contains(&target)
    }

    /// The violations of the rules for Kafka. `written` is this spec as its file has it, without defaults.
    pub(crate) fn kafka_violations(&self, written: &Value) -> Vec<Problem> {
        let Some(kafka) = self.broker.kafka() else {
            let partition = written["frameworkHeaders"]["partition"].as_str();
            return Vec::from_iter(partition.map(|_| problem("frameworkHeaders", PARTITION_WITHOUT_KAFKA)));
        };
        let inapplicable = find_inapplicable(written, "", |value| value);
        let mut problems = Vec::from_iter(inapplicable.iter().map(|path| problem(path, NOT_APPLICABLE)));
        if self.source.ownership() != Ownership::External || !self.has_external_dlq() {
            problems.push(problem("deadLetter.ownership", NEEDS_EXTERNAL));
        }
        if let Some(why) = kafka.consumer_group.as_ref().and_then(|group| names::problem("the group", group))
        {
            problems.push(problem("broker.kafka.consumerGroup", &why));
        }
        if let Some(policy) = &self.replay_policy {
            let has_other_target =
                policy.allowed_targets.iter().flatten().any(|kind| !TARGETS.contains(kind));
            if has_other_target && written["replayPolicy"]["allowedTargets"].is_array() {
                problems.push(problem("replayPolicy.allowedTargets", INVALID_TARGET));
            }
            if policy.allow_edit && policy.originals_queue.is_none() {
                problems.push(problem("replayPolicy", NEEDS_ORIGINALS));
            }
        }
        problems.extend(self.first_topic_violation());
        problems
    }

    /// Only the first, because later names can be derived from it.
    fn first_topic_violation(&self) -> Option<Problem> {
        let topics = self.used_topics();
        topics.iter().enumerate().find_map(|(index, topic)| {
            let name = topic.name.as_str();
            let message = if !is_topic_name(name) || name == "." || name == ".." {
                if name == self.dead_letter_name() + LEDGER_SUFFIX { LONG_LEDGER } else { INVALID_TOPIC }
            } else if name.starts_with("amq.") || name.starts_with("redrive.") {
                schema::OWN_NAME_RULE.1
            } else if topics[..index].iter().any(|earlier| earlier.name == name) {
                TOPIC_TWICE
            } else {
                return None;
            };
            Some(problem(&topic.field, message))
        })
    }
}
