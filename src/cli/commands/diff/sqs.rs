//! The queues and functions that a pipeline on SQS uses, as an IAM policy.

use redrive_dead_letter::sqs::format::{Arn, function_name};
use redrive_resources::{RetryPipelineSpec, SqsBroker};
use redrive_topology::formatting::shell_word;
use serde::Serialize;
use serde_json::{Value, json};

use crate::cli::manifest::Manifest;
use crate::kubernetes::aws_role::external_id;

const READ_ACTIONS: [&str; 6] = [
    "sqs:GetQueueUrl",
    "sqs:GetQueueAttributes",
    "sqs:ListDeadLetterSourceQueues",
    "sqs:ReceiveMessage",
    "sqs:ChangeMessageVisibility",
    "sqs:DeleteMessage",
];
const SEND_ACTIONS: [&str; 3] = ["sqs:GetQueueUrl", "sqs:GetQueueAttributes", "sqs:SendMessage"];

/// An undo sends messages to the dead-letter queue, whose tags list the finished replays.
const DLQ_ACTIONS: [&str; 3] = ["sqs:SendMessage", "sqs:ListQueueTags", "sqs:TagQueue"];
/// The longest retention that SQS has: 14 days.
const RETENTION_SECONDS: u32 = 1_209_600;

const NOTES: [&str; 2] = [
    "Redrive declares no queues on SQS: `redrive check PIPELINE` checks the existing ones.",
    "Queues with your own KMS key also need kms:Decrypt and kms:GenerateDataKey.",
];

#[derive(Debug, Serialize)]
pub(super) struct AccessDiff {
    file: String,
    document: usize,
    namespace: String,
    name: String,
    policy: Value,
    notes: Vec<String>,
}

impl AccessDiff {
    /// `None` for a pipeline on another broker.
    pub(super) fn new(manifest: &Manifest, cluster_id: Option<&str>) -> Option<Self> {
        let Manifest { file, document, namespace, name, spec, .. } = manifest;
        let sqs = spec.broker.sqs()?;
        let identity = match sqs.role_arn {
            Some(_) => format!(
                "The role's trust policy must require the external id that the condition Ready shows: {}.",
                external_id(cluster_id.unwrap_or("CLUSTER"), namespace)
            ),
            None => "Replace ACCOUNT with the account of the Secret's keys.".to_owned(),
        };
        Some(Self {
            file: file.clone(),
            document: *document,
            namespace: namespace.clone(),
            name: name.clone(),
            policy: to_policy(spec, sqs),
            notes: NOTES
                .map(str::to_owned)
                .into_iter()
                .chain([identity])
                .chain(describe_originals_queue(spec, sqs))
                .collect(),
        })
    }

    /// Appends a YAML document: the notes as comments, and the policy as JSON.
    pub(super) fn write(&self, out: &mut String) {
        if !out.is_empty() {
            out.push_str("\n---\n");
        }
        out.extend(["# The IAM policy of ", &self.namespace, "/", &self.name, ". Nothing was written.\n"]);
        for note in &self.notes {
            out.extend(["# ", note, "\n"]);
        }
        out.push_str(&format!("{:#}\n", self.policy));
    }
}

fn used_originals_queue(spec: &RetryPipelineSpec) -> Option<String> {
    spec.originals_queue().filter(|_| spec.uses_originals_queue())
}

fn describe_originals_queue(spec: &RetryPipelineSpec, sqs: &SqsBroker) -> Vec<String> {
    let Some(name) = used_originals_queue(spec) else { return Vec::new() };
    let fifo = if spec.broker.capabilities().kind.has_ordered_groups(&name) { ",FifoQueue=true" } else { "" };
    vec![
        "Create the queue that keeps originals. Without it, no replay can be undone, and discards and edits are refused:".to_owned(),
        format!(
            "  aws sqs create-queue --region {} --queue-name {} --attributes MessageRetentionPeriod={RETENTION_SECONDS}{fifo}",
            shell_word(&sqs.region),
            shell_word(&name)
        ),
    ]
}

fn to_policy(spec: &RetryPipelineSpec, sqs: &SqsBroker) -> Value {
    let role = sqs.role_arn.as_deref().and_then(Arn::parse);
    let partition = role.as_ref().map_or("aws", |role| &role.partition);
    let account = role.as_ref().map_or("ACCOUNT", |role| &role.account);
    let originals = used_originals_queue(spec);
    let to_statement = |name: &str| {
        let (service, actions) = match function_name(name) {
            Some(_) => ("lambda", json!(["lambda:InvokeFunction"])),
            None if name == spec.dead_letter_name() => {
                ("sqs", json!([&READ_ACTIONS[..], &DLQ_ACTIONS].concat()))
            }
            None if Some(name) == originals.as_deref() => {
                ("sqs", json!([&READ_ACTIONS[..], &["sqs:SendMessage"]].concat()))
            }
            None => ("sqs", json!(SEND_ACTIONS)),
        };
        let resource = format!("arn:{partition}:{service}:{}:{account}:{name}", sqs.region);
        json!({"Effect": "Allow", "Action": actions, "Resource": resource})
    };
    let mut names = Vec::from_iter(spec.used_queues().into_iter().map(|used| used.name));
    names.extend(originals.clone().filter(|name| !names.contains(name)));
    let statements = Vec::from_iter(names.iter().map(|name| to_statement(name)));
    json!({"Version": "2012-10-17", "Statement": statements})
}
