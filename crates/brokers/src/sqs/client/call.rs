//! The calls, with their wording and their permissions.

use crate::interface::BrokerError;

/// What a call does, and therefore which IAM action it needs.
#[derive(Clone, Copy)]
pub(super) enum AwsCall<'a> {
    ListQueues,
    Find(&'a str),
    Describe(&'a str),
    ListSources(&'a str),
    ListTags(&'a str),
    Tag(&'a str),
    Receive(&'a str),
    ChangeVisibility(&'a str),
    Delete(&'a str),
    Send(&'a str),
    Invoke(&'a str),
    AssumeRole(&'a str),
    Identify,
}

impl AwsCall<'_> {
    pub(super) fn action(self) -> String {
        match self {
            Self::ListQueues => "list the queues".to_owned(),
            Self::Find(queue) => format!("find queue {queue:?}"),
            Self::Describe(queue) => format!("read the attributes of queue {queue:?}"),
            Self::ListSources(queue) => format!("list the source queues of {queue:?}"),
            Self::ListTags(queue) => format!("read the tags of queue {queue:?}"),
            Self::Tag(queue) => format!("tag queue {queue:?}"),
            Self::Receive(queue) => format!("read queue {queue:?}"),
            Self::ChangeVisibility(queue) => format!("hide or release messages of queue {queue:?}"),
            Self::Delete(queue) => format!("delete messages from queue {queue:?}"),
            Self::Send(queue) => format!("send to queue {queue:?}"),
            Self::Invoke(function) => format!("invoke function {function:?}"),
            Self::AssumeRole(role) => format!("assume role {role:?}"),
            Self::Identify => "identify the user".to_owned(),
        }
    }

    /// Batches have no IAM actions of their own.
    pub(super) fn iam_action(self) -> &'static str {
        match self {
            Self::ListQueues => "sqs:ListQueues",
            Self::Find(_) => "sqs:GetQueueUrl",
            Self::Describe(_) => "sqs:GetQueueAttributes",
            Self::ListSources(_) => "sqs:ListDeadLetterSourceQueues",
            Self::ListTags(_) => "sqs:ListQueueTags",
            Self::Tag(_) => "sqs:TagQueue",
            Self::Receive(_) => "sqs:ReceiveMessage",
            Self::ChangeVisibility(_) => "sqs:ChangeMessageVisibility",
            Self::Delete(_) => "sqs:DeleteMessage",
            Self::Send(_) => "sqs:SendMessage",
            Self::Invoke(_) => "lambda:InvokeFunction",
            Self::AssumeRole(_) => "sts:AssumeRole",
            Self::Identify => "sts:GetCallerIdentity",
        }
    }

    pub(super) fn key_permission(self) -> &'static str {
        match self {
            Self::Send(_) => "it needs kms:GenerateDataKey and kms:Decrypt on the queue's key",
            Self::Invoke(_) => "the function needs kms:Decrypt on its key",
            // A dead letter stays encrypted with the key of its source.
            _ => "it needs kms:Decrypt on the keys of the queue and of its source queues",
        }
    }

    pub(super) fn service(self) -> &'static str {
        match self {
            Self::Invoke(_) => "Lambda",
            Self::AssumeRole(_) | Self::Identify => "STS",
            _ => "SQS",
        }
    }

    pub(super) fn not_found(self) -> BrokerError {
        let reason = match self {
            Self::Invoke(_) => "it does not exist in this account and region".to_owned(),
            // SQS does not reveal a queue to a user without access.
            _ => format!(
                "it does not exist in this account and region, or the user lacks {}",
                self.iam_action()
            ),
        };
        BrokerError::NotFound { action: self.action(), reason }
    }
}
