//! What a pipeline on Amazon SQS may contain, as CEL rules for the API server and as checks for files.

use redrive_dead_letter::capabilities::Capabilities;
use redrive_topology::validate::Problem;
use regex::Regex;
use schemars::Schema;
use serde_json::Value;

use super::external_rules::{DEAD_LETTER_NAME, ExternalRules, has, problem};
use super::{RetryPipelineSpec, SqsBroker, TargetKind};

const RULES: ExternalRules =
    ExternalRules { member: "sqs", broker: Capabilities::SQS, further_fields: &[], excluded_fields: &[] };

const ONE_IDENTITY: &str = "a pipeline never uses the operator's rights on AWS: set exactly one of broker.sqs.roleArn and broker.sqs.secretRef";
const NO_SURVEY: &str = "SQS has no periodic scans, because each read hides messages, counts as a receive and can clear your alarms: leave out deadLetter.survey, and run redrive inspect";
const NO_RECOVERY: &str = "SQS has no recovery, because each read hides messages, counts as a receive and can clear your alarms: leave out recovery, and run redrive replay";
const TARGETS_NOT_ALLOWED: &str = "broker.sqs.replayTargets has no effect without Queue in replayPolicy.allowedTargets: add it, or leave out the list";

const QUEUE_PATTERN: &str = "[A-Za-z0-9_-]{1,80}|[A-Za-z0-9_-]{1,75}[.]fifo";
const FUNCTION_PATTERN: &str = "function:[A-Za-z0-9_-]{1,64}(:[A-Za-z0-9_-]{1,128})?";

enum NameFormat {
    /// It becomes part of a host name.
    Region,
    Role,
    Queue,
    Target,
}

impl NameFormat {
    /// It means the same in CEL and in Rust.
    fn pattern(&self) -> String {
        match self {
            Self::Region => "^([a-z]{2}|eusc)(-[a-z]{1,16}){1,2}-[0-9]{1,2}$".to_owned(),
            Self::Role => "^arn:aws(-[a-z]+)*:iam::[0-9]{12}:role/[A-Za-z0-9+=,.@_/-]+$".to_owned(),
            Self::Queue => format!("^({QUEUE_PATTERN})$"),
            Self::Target => format!("^({QUEUE_PATTERN}|{FUNCTION_PATTERN})$"),
        }
    }

    fn refusal(&self) -> &'static str {
        match self {
            Self::Region => "is not a region: write its code, such as eu-west-1",
            Self::Role => "is not the ARN of a role: write arn:aws:iam::ACCOUNT:role/NAME",
            Self::Queue => {
                "needs the name of a queue, without URL or ARN: write at most 80 ASCII letters, digits, hyphens and underscores, including any suffix .fifo"
            }
            Self::Target => {
                "names no queue or Lambda function: write the queue's name without URL or ARN, function:NAME or function:NAME:ALIAS"
            }
        }
    }

    fn to_cel(&self, value: &str) -> String {
        format!("{value}.matches('{}')", self.pattern())
    }

    fn to_rule(&self, path: &str) -> (String, String) {
        let rule = format!("!({}) || {}", has(path), self.to_cel(&format!("self.{path}")));
        (rule, format!("{path} {}", self.refusal()))
    }

    fn check(&self, path: &str, name: &str) -> Option<Problem> {
        let is_valid = Regex::new(&self.pattern()).is_ok_and(|pattern| pattern.is_match(name));
        (!is_valid).then(|| problem(path, self.refusal()))
    }
}

/// Adds the rules to the schema of a spec.
pub(super) fn add_rules(spec: &mut Schema) {
    let for_each_target = |rule: String| {
        format!("!has(self.broker.sqs.replayTargets) || self.broker.sqs.replayTargets.all(name, {rule})")
    };
    let allows_queue =
        format!("{} && 'Queue' in self.replayPolicy.allowedTargets", has("replayPolicy.allowedTargets"));
    let rules = vec![
        (
            "has(self.broker.sqs.roleArn) != has(self.broker.sqs.secretRef)".to_owned(),
            ONE_IDENTITY.to_owned(),
        ),
        (format!("!({} && self.deadLetter.survey)", has("deadLetter.survey")), NO_SURVEY.to_owned()),
        ("!has(self.recovery)".to_owned(), NO_RECOVERY.to_owned()),
        (for_each_target(allows_queue), TARGETS_NOT_ALLOWED.to_owned()),
        NameFormat::Region.to_rule("broker.sqs.region"),
        NameFormat::Role.to_rule("broker.sqs.roleArn"),
        NameFormat::Target.to_rule("source.queue.name"),
        (
            NameFormat::Queue.to_cel(DEAD_LETTER_NAME),
            format!("deadLetter.name {}", NameFormat::Queue.refusal()),
        ),
        NameFormat::Queue.to_rule("replayPolicy.originalsQueue"),
        (
            for_each_target(NameFormat::Target.to_cel("name")),
            format!("broker.sqs.replayTargets {}", NameFormat::Target.refusal()),
        ),
    ];
    RULES.add_to(spec, rules);
}

impl RetryPipelineSpec {
    pub(super) fn sqs_violations(&self, written: &Value) -> Vec<Problem> {
        let Some(sqs) = self.broker.sqs() else { return Vec::new() };
        let allowed = self.replay_policy.clone().unwrap_or_default().resolved().allowed_targets;
        let has_unused_targets = !sqs.replay_targets.is_empty() && !allowed.contains(&TargetKind::Queue);
        let checks = [
            ("broker.sqs", sqs.role_arn.is_some() == sqs.secret_ref.is_some(), ONE_IDENTITY),
            ("deadLetter.survey", written["deadLetter"]["survey"] == true, NO_SURVEY),
            ("recovery", self.recovery.is_some(), NO_RECOVERY),
            ("broker.sqs.replayTargets", has_unused_targets, TARGETS_NOT_ALLOWED),
        ];
        let violated = checks.into_iter().filter(|(_, is_violated, _)| *is_violated);
        let mut problems = RULES.violations(self, written);
        problems.extend(violated.map(|(field, _, message)| problem(field, message)));
        problems.extend(self.malformed_names(sqs));
        problems
    }

    fn malformed_names(&self, sqs: &SqsBroker) -> Vec<Problem> {
        let originals = self.replay_policy.as_ref().and_then(|policy| policy.originals_queue.as_ref());
        let problems = [
            NameFormat::Region.check("broker.sqs.region", &sqs.region),
            sqs.role_arn.as_ref().and_then(|role| NameFormat::Role.check("broker.sqs.roleArn", role)),
            NameFormat::Target.check("source.queue.name", &self.source.queue.name),
            NameFormat::Queue.check("deadLetter.name", &self.dead_letter_name()),
            originals.and_then(|queue| NameFormat::Queue.check("replayPolicy.originalsQueue", queue)),
            sqs.replay_targets
                .iter()
                .find_map(|name| NameFormat::Target.check("broker.sqs.replayTargets", name)),
        ];
        problems.into_iter().flatten().collect()
    }
}

pub(super) fn is_target_name(name: &str) -> bool {
    NameFormat::Target.check("broker.sqs.replayTargets", name).is_none()
}
