//! What a pipeline on Kafka may contain, as CEL rules for the API server and as checks for files.

use redrive_dead_letter::capabilities::Capabilities;
use redrive_topology::names;
use redrive_topology::validate::Problem;
use schemars::Schema;
use serde_json::Value;

use super::super::schema;
use super::RetryPipelineSpec;
use super::external_rules::{DEAD_LETTER_NAME, ExternalRules, has, problem};
use super::kafka::LEDGER_SUFFIX;

const RULES: ExternalRules = ExternalRules {
    member: "kafka",
    broker: Capabilities::KAFKA,
    further_fields: &RECOVERY_FIELDS,
    excluded_fields: &[],
};

const RECOVERY_FIELDS: [(&str, &[&str]); 2] = [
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
            "outdated",
            "scanLimit",
        ],
    ),
];

const MAX_TOPIC_NAME: usize = 249;

/// The fields that only some brokers have: the parent, the field, and the members of `spec.broker` that allow it.
const RESTRICTED_FIELDS: [(&str, &str, &[&str]); 4] = [
    ("replayPolicy", "messagesAre", &["kafka", "sqs"]),
    ("frameworkHeaders", "partition", &["kafka"]),
    ("frameworkHeaders", "offset", &["kafka"]),
    ("recovery.select", "outdated", &["kafka"]),
];
const INVALID_TOPIC: &str = "is not a topic name: write at most 249 ASCII letters, digits, dots, hyphens and underscores, and don't start with two underscores";
const LONG_LEDGER: &str =
    "the ledger's default name would be longer than 249 characters: set broker.kafka.ledgerTopic";
const TOPIC_TWICE: &str = "the work topic, dead-letter topic, replayTopic, ledger and originalsQueue must differ: give each its own name";

/// Adds the rules to the schema of a spec.
pub(super) fn add_rules(spec: &mut Schema) {
    RULES.add_to(spec, topic_rules());
    for (parent, field, brokers) in RESTRICTED_FIELDS {
        let allowed = Vec::from_iter(brokers.iter().map(|broker| format!("has(self.broker.{broker})")));
        let rule = format!("{} || !({})", allowed.join(" || "), has(&format!("{parent}.{field}")));
        schema::push_rules(spec, &[(&rule, &describe_restricted_field(parent, field, brokers))]);
    }
}

fn describe_restricted_field(parent: &str, field: &str, brokers: &[&str]) -> String {
    let products = if brokers.contains(&"sqs") { "Kafka and SQS" } else { "Kafka" };
    format!("{parent}.{field} applies only to {products}: leave it out")
}

fn topic_rules() -> Vec<(String, String)> {
    let is_topic = |name: &str| {
        format!("{name}.matches('^[A-Za-z0-9._-]{{1,{MAX_TOPIC_NAME}}}$') && !{name}.startsWith('__')")
    };
    let mut rules = vec![(is_topic(DEAD_LETTER_NAME), format!("deadLetter.name {INVALID_TOPIC}"))];
    let mut names = vec![DEAD_LETTER_NAME.to_owned()];
    // The defaults of absent topics are no topic names, so they equal no other name.
    let defaults = [
        ("source.queue.name", "''".to_owned()),
        ("broker.kafka.replayTopic", "'no replays'".to_owned()),
        ("broker.kafka.ledgerTopic", format!("{DEAD_LETTER_NAME} + '{LEDGER_SUFFIX}'")),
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
    let fits = format!("has(self.broker.kafka.ledgerTopic) || {DEAD_LETTER_NAME}.size() <= {longest}");
    rules.push((fits, LONG_LEDGER.to_owned()));
    rules
}

fn is_topic_name(name: &str) -> bool {
    let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || b"._-".contains(&byte);
    (1..=MAX_TOPIC_NAME).contains(&name.len()) && name.bytes().all(is_allowed) && !name.starts_with("__")
}

impl RetryPipelineSpec {
    pub(super) fn kafka_violations(&self, written: &Value) -> Vec<Problem> {
        let Some(kafka) = self.broker.kafka() else {
            let is_refused = |(parent, field, brokers): &(&str, &str, &[&str])| {
                parent.split('.').fold(written, |value, name| &value[name])[field].is_string()
                    && brokers.iter().all(|broker| written["broker"][broker].is_null())
            };
            let fields = RESTRICTED_FIELDS.into_iter().filter(is_refused);
            return fields
                .map(|(parent, field, brokers)| {
                    problem(parent, &describe_restricted_field(parent, field, brokers))
                })
                .collect();
        };
        let mut problems = RULES.violations(self, written);
        if let Some(why) = kafka.consumer_group.as_ref().and_then(|group| names::problem("the group", group))
        {
            problems.push(problem("broker.kafka.consumerGroup", &why));
        }
        problems.extend(self.first_topic_violation());
        problems
    }

    /// Only the first, because later names can be derived from it.
    fn first_topic_violation(&self) -> Option<Problem> {
        let topics = self.used_queues();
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
