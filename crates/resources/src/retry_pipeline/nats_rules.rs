//! What a pipeline on NATS may contain, as CEL rules for the API server and as checks for files.

use redrive_dead_letter::capabilities::Capabilities;
use redrive_topology::validate::Problem;
use regex::Regex;
use schemars::Schema;
use serde_json::Value;

use super::super::schema;
use super::external_rules::{ExternalRules, has, problem};
use super::{DeletionPolicy, RetryPipelineSpec};

const RULES: ExternalRules = ExternalRules {
    member: "nats",
    broker: Capabilities::NATS,
    further_fields: &[
        ("", &["deletionPolicy"]),
        ("replayPolicy.", &["originalsMaxBytes", "originalsRetention"]),
    ],
    excluded_fields: &[
        "source.queue",
        "deadLetter.name",
        "deadLetter.ownership",
        "replayPolicy.originalsQueue",
    ],
};

// The patterns mean the same in CEL and in Rust.
const NAME_PATTERN: &str = "^[^[:^graph:].*>/\\\\{}]+$";
const SUBJECT_PATTERN: &str = "^[^[:^graph:].*>$][^[:^graph:].*>]*([.][^[:^graph:].*>]+)*$";
const RESERVED_PATTERN: &str = "^(amq|redrive|REDRIVE_.*)$";

const NEEDS_QUEUE: &str = "source.queue is missing: name the work queue in source.queue.name";
const INVALID_NAME: &str =
    "is not a name: write printable ASCII without spaces, dots, wildcards, slashes and braces";
const INVALID_SUBJECT: &str = "is not a subject to publish to: write printable ASCII without spaces, wildcards and a leading $, such as orders.replay.billing";
const RESERVED_STREAM: &str =
    "the stream names amq, redrive and REDRIVE_* are reserved: name a stream of the application";
const NO_RECOVERY: &str = "NATS has no recovery, because a consumer's counters don't tell handled messages from terminated ones, so nothing proves that an outage has ended: leave out recovery, and run redrive replay";
const NO_WORK_QUEUE_HEADER: &str =
    "on NATS, each dead-letter queue belongs to one consumer: leave out frameworkHeaders.workQueue";
const NO_DELETE: &str = "on NATS, Redrive deletes its streams only when they are empty: set deletionPolicy to DeleteIfEmpty or Retain";

/// The members of `broker.nats` that have a format, with their refusals.
const FORMATS: [(&str, &str, &str); 3] = [
    ("stream", NAME_PATTERN, INVALID_NAME),
    ("consumer", NAME_PATTERN, INVALID_NAME),
    ("replaySubject", SUBJECT_PATTERN, INVALID_SUBJECT),
];

/// Adds the rules to the schema of a spec, which must already have those of all other brokers.
pub(super) fn add_rules(spec: &mut Schema) {
    require_queue_of_other_brokers(spec);
    let mut rules = vec![
        ("!has(self.recovery)".to_owned(), NO_RECOVERY.to_owned()),
        (format!("!({})", has("frameworkHeaders.workQueue")), NO_WORK_QUEUE_HEADER.to_owned()),
        ("!has(self.deletionPolicy) || self.deletionPolicy != 'Delete'".to_owned(), NO_DELETE.to_owned()),
        (format!("!self.broker.nats.stream.matches('{RESERVED_PATTERN}')"), RESERVED_STREAM.to_owned()),
    ];
    for (member, pattern, refusal) in FORMATS {
        let path = format!("broker.nats.{member}");
        rules.push((
            format!("!({}) || self.{path}.matches(r'{pattern}')", has(&path)),
            format!("{path} {refusal}"),
        ));
    }
    RULES.add_to(spec, rules);
}

/// A rule that reads an absent field fails, so the rules for `source.queue` apply only where it is present.
fn require_queue_of_other_brokers(spec: &mut Schema) {
    let rules = spec.get_mut("x-kubernetes-validations").and_then(Value::as_array_mut);
    for entry in rules.into_iter().flatten() {
        for queue in ["oldSelf.source.queue", "self.source.queue"] {
            if let Some(rule) = entry["rule"].as_str().filter(|rule| rule.contains(queue)) {
                entry["rule"] = format!("!has({queue}) || ({rule})").into();
            }
        }
    }
    schema::push_rules(spec, &[("has(self.source.queue) || has(self.broker.nats)", NEEDS_QUEUE)]);
}

fn is_match(pattern: &str, text: &str) -> bool {
    Regex::new(pattern).is_ok_and(|pattern| pattern.is_match(text))
}

impl RetryPipelineSpec {
    pub(super) fn nats_violations(&self, written: &Value) -> Vec<Problem> {
        let Some(nats) = self.broker.nats() else { return Vec::new() };
        let checks = [
            ("recovery", self.recovery.is_some(), NO_RECOVERY),
            ("frameworkHeaders", !written["frameworkHeaders"]["workQueue"].is_null(), NO_WORK_QUEUE_HEADER),
            ("deletionPolicy", self.deletion_policy() == DeletionPolicy::Delete, NO_DELETE),
            ("broker.nats.stream", is_match(RESERVED_PATTERN, &nats.stream), RESERVED_STREAM),
        ];
        let violated = checks.into_iter().filter(|(_, is_violated, _)| *is_violated);
        let mut problems = RULES.violations(self, written);
        problems.extend(violated.map(|(field, _, message)| problem(field, message)));
        for (member, pattern, refusal) in FORMATS {
            if written["broker"]["nats"][member].as_str().is_some_and(|text| !is_match(pattern, text)) {
                problems.push(problem(&format!("broker.nats.{member}"), refusal));
            }
        }
        problems
    }
}
