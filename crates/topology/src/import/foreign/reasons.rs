//! Why no RetryPipeline can describe a queue, and what to do about it.

use super::super::super::effective::{Subject, ambiguity, top_priority};
use super::super::super::formatting;
use super::super::super::model::Policy;
use super::super::super::observed::ObservedQueue;
use super::super::super::routes::libraries::DelayQueues;
use super::super::own::retries::{RetryQueueError, shown};
use super::super::verify::NEW_WORK_QUEUE;
use super::super::{ImportInput, UnfitQueue};

const SWITCH: &str = "let the application publish to them, and delete the old ones once they are empty";

/// Why a work queue can't be described.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum UnfitReason {
    Gone,
    Transient(&'static str),
    /// It dead-letters to an exchange. `policy` is set if a policy configures that.
    Exchange {
        exchange: String,
        key: Option<String>,
        to: String,
        policy: Option<String>,
    },
    OwnKey,
    /// Its consumers move failed messages to a queue themselves.
    Published {
        to: String,
        framework: Option<&'static str>,
    },
    /// It is named like a DLQ, perhaps of this work queue, and no route leads to it.
    ErrorQueue(Option<String>),
    ToItself,
    Loop {
        through: String,
        after: Option<i64>,
    },
    ReturnsViaExchange {
        retries: String,
        exchange: String,
    },
    /// Either this queue or the one that it dead-letters to is the work queue.
    Unclear(String),
    /// Retry queues without a TTL of their own.
    Untimed(String),
    /// Messages expire after this TTL, and then go to the queue that their own routing key names.
    SharedWait(i64),
    Names(RetryQueueError),
    /// It is a retry queue of this work queue, but the imported pipeline does not include it.
    Stray(String),
    Marked,
    Unclaimed {
        to: String,
        exists: bool,
    },
}

impl UnfitReason {
    pub(super) fn exchange(exchange: &str, key: Option<&str>, to: &[&str], policy: Option<&Policy>) -> Self {
        let to = if to.is_empty() { "no queue".to_owned() } else { shown(to) };
        let policy = policy.map(|policy| policy.name.clone());
        Self::Exchange { exchange: exchange.to_owned(), key: key.map(str::to_owned), to, policy }
    }

    pub(super) fn returns_via_exchange(retries: &[&str], exchange: &str) -> Self {
        Self::ReturnsViaExchange { retries: shown(retries), exchange: exchange.to_owned() }
    }

    /// The reason and the remedy.
    pub(super) fn sentences(self, queue: &str) -> (String, String) {
        let why = self.why();
        (why, self.instead(queue))
    }

    fn why(&self) -> String {
        match self {
            Self::Gone => "retry queues dead-letter to it, but it does not exist".to_owned(),
            Self::Transient(what) => format!("{what}, and messages of such a queue are lost with it"),
            Self::Exchange { exchange, key, to, policy } => {
                through_exchange(exchange, key.as_deref(), to, policy.as_deref())
            }
            Self::OwnKey => {
                "dead-letters through the default exchange under each message's own routing key, so that its \
                 dead letters go to no single queue"
                    .to_owned()
            }
            Self::Published { to, framework } => published(to, *framework),
            Self::ErrorQueue(_) => "is named like a dead-letter queue, but no queue dead-letters to it".to_owned(),
            Self::ToItself => {
                "dead-letters to itself, so that failed messages return immediately, in an endless loop".to_owned()
            }
            Self::Loop { through, after } => {
                let after = after.map(|time| format!(" after {}", formatting::duration(time))).unwrap_or_default();
                format!(
                    "dead-letters to {through}, which leads back to it{after}: failed messages loop until the \
                     application acknowledges them, and there is no DLQ"
                )
            }
            Self::ReturnsViaExchange { retries, exchange } => format!(
                "its retry queues ({retries}) lead back through the exchange {exchange:?}, from which other queues may \
                 get the same message again; those of a RetryPipeline dead-letter straight to the work queue"
            ),
            Self::Unclear(other) => format!(
                "dead-letters to {other}, and it is unclear which of them is the work queue: {other} may be its \
                 dead-letter queue, or the work queue whose messages wait here"
            ),
            Self::Untimed(retries) => format!(
                "its retry queues ({retries}) have no x-message-ttl: a policy or each message sets how long they hold \
                 it, and those of a RetryPipeline have a fixed delay"
            ),
            Self::SharedWait(time) => format!(
                "holds messages for {} and returns each to the queue that its routing key names",
                formatting::duration(*time)
            ),
            Self::Names(error) => error.to_string(),
            Self::Stray(work) => format!(
                "returns messages to {work}, but its name does not match the naming template of the RetryPipeline \
                 for that queue"
            ),
            Self::Marked => {
                "has an ownership marker of Redrive, but its pipeline does not need it: an edit is in progress, \
                 or the pipeline was deleted"
                    .to_owned()
            }
            Self::Unclaimed { to, exists: true } => {
                format!("dead-letters to {to}, and belongs to no work queue that was found")
            }
            Self::Unclaimed { to, exists: false } => {
                format!("dead-letters to {to}, from which its messages reach no existing queue")
            }
        }
    }

    fn instead(&self, queue: &str) -> String {
        match self {
            Self::Gone | Self::Unclaimed { exists: false, .. } => {
                "declare the missing queue with its bindings, and import again; or delete unused queues once they are empty".to_owned()
            }
            Self::Unclaimed { .. } => {
                "if it is unused, delete it once it is empty; otherwise write a RetryPipeline by hand".to_owned()
            }
            // If only the exchange were removed from the policy, its other keys would drop messages.
            Self::Exchange { policy: Some(policy), .. } => format!(
                "create a RetryPipeline for {queue} with source.ownership External, which reports the conflict and \
                 changes nothing yet. Stop the consumers of {queue}, change the pattern of the policy {policy:?} so \
                 that it does not match {queue}, wait until the pipeline is Ready, and start the consumers again"
            ),
            Self::Unclear(other) => {
                format!("name the work queue: --work-queue {queue} or --work-queue {other}")
            }
            Self::Untimed(_) => format!(
                "if {queue} has no x-dead-letter arguments, create a RetryPipeline for it with source.ownership \
                 External; otherwise {NEW_WORK_QUEUE}. Let the application reject failed messages, and delete the old retry \
                 queues once they are empty"
            ),
            Self::ErrorQueue(work) => format!(
                "if consumers publish failed messages to it, add --dlq {}={queue}. Repeat the flag for \
                 each work queue and each of its dead-letter queues",
                work.as_deref().unwrap_or("WORK_QUEUE")
            ),
            Self::Published { .. } => {
                "let the application reject failed messages, remove deadLetter from the manifest, and add retry".to_owned()
            }
            Self::SharedWait(_) => {
                "keep it while applications publish to it; the retry queues of a RetryPipeline serve one work queue each"
                    .to_owned()
            }
            Self::Transient(_) | Self::Exchange { .. } | Self::OwnKey | Self::ToItself => NEW_WORK_QUEUE.to_owned(),
            Self::Loop { .. } => format!("{NEW_WORK_QUEUE}. In mode Broker the DLQ gets a message after its last attempt"),
            Self::ReturnsViaExchange { .. } => format!(
                "declare retry queues with x-dead-letter-exchange \"\" and x-dead-letter-routing-key {queue:?}, {SWITCH}"
            ),
            Self::Names(_) => {
                format!("declare retry queues with numbered names, such as NAME.retry.1 and NAME.retry.2, {SWITCH}")
            }
            Self::Stray(_) => format!("it keeps working; to include such queues, declare others with matching names, {SWITCH}"),
            Self::Marked => "check again later; if its pipeline was deleted, delete it once it is unused and empty".to_owned(),
        }
    }
}

/// Remarks about a work queue for its user, in addition to the manifest.
pub(super) fn remarks(
    queue: &str,
    managed: bool,
    dead_letters: bool,
    policy: Option<&Policy>,
) -> Vec<String> {
    let mut remarks = Vec::new();
    if !managed {
        remarks.push(format!(
            "{queue} is External: it has no dead-letter arguments, and arguments can't be changed. Redrive adds a policy."
        ));
    }
    if !dead_letters {
        remarks.push(format!(
            "{queue} has no dead-lettering today: messages that its consumers reject are lost."
        ));
    }
    if let Some(policy) = policy {
        remarks.push(format!(
            "The policy {:?} configures the dead-lettering of {queue} today. Redrive merges its keys into its own policy and keeps it.",
            policy.name
        ));
    }
    remarks
}

/// The remark for a client that has its own error queue.
pub(super) fn moved_by_client(error_queue: &str) -> String {
    format!(
        "MassTransit retries failed messages and moves them to {error_queue} itself. The pipeline reports and replays them."
    )
}

/// A warning if it is unknown which policy the queue has.
pub(super) fn ambiguous_policy(input: &ImportInput<'_>, name: &str, queue: &ObservedQueue) -> Option<String> {
    let why = ambiguity(&top_priority(input.policies.user(name, Subject::Queue(queue.kind))))?;
    Some(format!("For {name} {why}, and import again."))
}

/// A warning about limits that drop messages while the queue has no dead-lettering.
pub(super) fn drops(input: &ImportInput<'_>, name: &str, queue: &ObservedQueue) -> Option<String> {
    const LIMITS: [&str; 3] = ["max-length", "max-length-bytes", "message-ttl"];
    let policy = input.policies.user(name, Subject::Queue(queue.kind)).into_iter().next();
    let has = |key: &&&str| {
        queue.arguments.contains_key(&format!("x-{key}"))
            || policy.is_some_and(|policy| policy.definition.contains_key(**key))
    };
    let limits: Vec<&str> = LIMITS.iter().filter(has).copied().collect();
    let limits = (!limits.is_empty()).then(|| limits.join(" and "))?;
    Some(format!(
        "RabbitMQ deletes messages of {name} by its {limits} today. With a dead-letter queue it moves them there instead."
    ))
}

fn published(to: &str, framework: Option<&str>) -> String {
    let framework = framework.map(|name| format!(", as {name} does")).unwrap_or_default();
    format!("its consumers move failed messages to the queue {to} themselves{framework}")
}

fn through_exchange(exchange: &str, key: Option<&str>, to: &str, policy: Option<&str>) -> String {
    let key = key.map(|key| format!(" with the key {key:?}")).unwrap_or_default();
    let by = match policy {
        Some(policy) => format!("by the policy {policy:?}"),
        None => "by its arguments".to_owned(),
    };
    let library = if exchange == "DLX" {
        ", as Spring Cloud Stream declares it"
    } else if exchange.starts_with("dlx-") {
        ", as Dapr declares it"
    } else if exchange.ends_with("-retry") && to == exchange {
        ", as Sneakers declares it"
    } else {
        ""
    };
    format!(
        "dead-letters {by} to the exchange {exchange:?}{key}, which leads to {to}{library}; the source of a \
         RetryPipeline dead-letters straight to its DLQ, or to an exchange of its own"
    )
}

impl DelayQueues<'_> {
    /// One report entry for all these queues.
    pub(super) fn entry(&self) -> Option<UnfitQueue> {
        let (first, others) = self.queues.split_first()?;
        let library = self.library.unwrap_or("a client library, such as NServiceBus or Celery,");
        Some(UnfitQueue {
            queue: (*first).to_owned(),
            related: others.iter().map(|name| (*name).to_owned()).collect(),
            why: format!("{library} delays messages in it, for any work queue"),
            instead:
                "keep it for delayed messages. To let a RetryPipeline retry instead, turn the library's own \
                      retries off, and create a RetryPipeline for the work queue: docs/guides/frameworks.md"
                    .to_owned(),
        })
    }
}
