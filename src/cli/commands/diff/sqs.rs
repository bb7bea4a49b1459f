//! The queues and functions that a pipeline on SQS uses, as an IAM policy.

use redrive_dead_letter::sqs::format::{Arn, function_name};
use redrive_resources::{RetryPipelineSpec, SqsBroker};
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

const NOTES: [&str; 3] = [
    "Redrive declares no queues on SQS: `redrive check PIPELINE` checks the existing ones.",
    "A restore also needs sqs:SendMessage on the dead-letter queue.",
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
            notes: NOTES.map(str::to_owned).into_iter().chain([identity]).collect(),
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

fn to_policy(spec: &RetryPipelineSpec, sqs: &SqsBroker) -> Value {
    let role = sqs.role_arn.as_deref().and_then(Arn::parse);
    let partition = role.as_ref().map_or("aws", |role| &role.partition);
    let account = role.as_ref().map_or("ACCOUNT", |role| &role.account);
    let to_statement = |name: &str| {
        let (service, actions) = match function_name(name) {
            Some(_) => ("lambda", json!(["lambda:InvokeFunction"])),
            None if name == spec.dead_letter_name() => ("sqs", json!(READ_ACTIONS)),
            None => ("sqs", json!(SEND_ACTIONS)),
        };
        let resource = format!("arn:{partition}:{service}:{}:{account}:{name}", sqs.region);
        json!({"Effect": "Allow", "Action": actions, "Resource": resource})
    };
    let statements = Vec::from_iter(spec.used_queues().iter().map(|used| to_statement(&used.name)));
    json!({"Version": "2012-10-17", "Statement": statements})
}
