//! Reads the queue. A queue gets every message back in its place; a stream keeps what is read.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use super::sample::MessageSample;
use super::source::InspectedQueue;
use crate::broker::replay::examine::Examination;
use crate::broker::replay::preflight::{PreflightReader, TouchedObjects};
use crate::broker::replay::{convert, lock};
use crate::broker::{AddressGuard, BrokerError, Management, ReadingConnection, amqp, stream};
use crate::replay::classifier::ReplayClassifier;
use crate::replay::message::Message;
use crate::replay::plan::facts::{PreflightFacts, QueueKind};
use crate::replay::plan::preflight::{PreflightSeverity, RequestedRun, findings};
use crate::replay::plan::survey::{Summary, Survey};
use crate::replay::rewrite::Wire;
use crate::replay::run::{FailureHandling, ReplayTarget, Rewriting, RunCanary, RunFence, RunGuard};
use crate::replay::selection::{CompiledSelection, Criteria};

/// The connection's name on the broker.
const NAME: &str = "redrive inspect";

pub(super) struct InspectedMessages {
    pub(super) queue: String,
    /// Messages in the queue; `None` for a stream, which has no such count.
    pub(super) ready: Option<u64>,
    pub(super) summary: Summary,
    /// The oldest messages.
    pub(super) samples: Vec<MessageSample>,
}

/// Reads at most `most` messages, and keeps the permitted parts of the first `samples`.
pub(super) async fn read(
    source: &InspectedQueue,
    most: u64,
    samples: u32,
) -> Result<InspectedMessages, String> {
    // Loopback is allowed: the caller typed the address or may read the Secret.
    let guard = AddressGuard::new(true, []);
    let error = |error: crate::broker::BrokerError| error.to_string();
    let management = Management::new(&source.endpoint, guard.clone()).map_err(error)?;
    let broker = management.overview().await.map_err(error)?;
    let connection = ReadingConnection::open(&source.endpoint, &guard, &source.vhost, NAME);
    let connection = connection.await.map_err(|error| match error {
        BrokerError::Unreachable { .. } | BrokerError::Timeout { .. } => {
            format!(
                "{error}: if AMQP has another address, put it into the Secret's key amqpUri, or use --amqp"
            )
        }
        _ => error.to_string(),
    })?;
    let reader = PreflightReader {
        management: &management,
        connection: &connection,
        endpoint: &source.endpoint,
        vhost: &source.vhost,
    };
    let touched = TouchedObjects { origin: &source.queue, target: &ReplayTarget::Discard, limit_queue: None };
    let facts = reader.facts(&broker.facts, touched).await.map_err(error)?;
    let queue = facts.origin_queue.clone().ok_or_else(|| format!("there is no queue {:?}", source.queue))?;
    let mut census = MessageCounter::new(source, samples)?;
    let ready = if queue.kind == QueueKind::Stream {
        let count = |delivery| census.count(convert::message(delivery));
        stream::read(&connection, &source.queue, None, most, count).await?;
        None
    } else {
        refuse(&facts)?;
        match lock::acquire(&connection, &source.endpoint, &source.vhost, &source.queue).await {
            Err(BrokerError::Forbidden { username, .. }) => eprintln!(
                "{username} has no configure permission on redrive.lock.*: a replay that starts meanwhile may miss \
                 the messages that are being read"
            ),
            locked => locked.map_err(error)?,
        }
        let examination = Examination {
            connection: &connection,
            endpoint: &source.endpoint,
            vhost: &source.vhost,
            queue: &source.queue,
            most,
            hold: None,
        };
        examination.run(|message| census.count(message)).await.map_err(|error| error.to_string())?;
        lock::unlock(&connection, &source.queue).await;
        Some(queue.ready.unwrap_or_default())
    };
    amqp::close(&connection).await;
    Ok(InspectedMessages {
        queue: source.queue.clone(),
        ready,
        summary: census.survey.summary(),
        samples: census.samples,
    })
}

/// Refuses a read that could lose messages or would find none.
fn refuse(facts: &PreflightFacts) -> Result<(), String> {
    let asked = RequestedRun { allow_fanout: true, keep_expiration: false, deadline: Duration::ZERO };
    let texts: Vec<String> = findings(facts, &asked, &unguarded(), None)
        .into_iter()
        // A classic queue that drops its oldest would drop what is returned; all of these are about the origin.
        .filter(|finding| finding.severity == PreflightSeverity::Error)
        .map(|finding| finding.message)
        .collect();
    if texts.is_empty() { Ok(()) } else { Err(texts.join("; ")) }
}

/// Limits without effect: inspecting moves no message.
fn unguarded() -> RunGuard {
    RunGuard {
        stop_on_return_percent: 100,
        sample: 1,
        min_returns: 1,
        canary: RunCanary { messages: 1, after: Duration::ZERO, tries: 1 },
        pause_above_target_depth: None,
        require_consumers: false,
        max_unroutable: 1,
        wait_for_returns: Duration::ZERO,
    }
}

/// Counts messages, and keeps the permitted parts of the first ones.
struct MessageCounter<'a> {
    source: &'a InspectedQueue,
    survey: Survey,
    wanted: usize,
    samples: Vec<MessageSample>,
}

impl<'a> MessageCounter<'a> {
    fn new(source: &'a InspectedQueue, samples: u32) -> Result<Self, String> {
        let selection =
            CompiledSelection::new(Criteria::default(), false).map_err(|error| error.to_string())?;
        // Never used: nothing is rewritten.
        let rewriting = Rewriting {
            request: String::new(),
            run: String::new(),
            on_failure: FailureHandling::DeadLetter,
            keep_expiration: true,
            idempotency: None,
            max_replays: u32::MAX,
            replay_limit_queue: None,
        };
        let wire = Wire { frame_max: 0, max_body: None };
        let classifier =
            ReplayClassifier::new(selection, ReplayTarget::Discard, rewriting, wire, Box::new(now));
        let fence = RunFence { count: u64::MAX, time: now() };
        let survey = Survey::new(classifier, "", fence, &source.headers);
        Ok(Self {
            source,
            survey,
            wanted: usize::try_from(samples).unwrap_or(usize::MAX),
            samples: Vec::new(),
        })
    }

    fn count(&mut self, message: Message) {
        if self.samples.len() < self.wanted {
            self.samples.push(MessageSample::new(&message, &self.source.headers, self.source.bodies));
        }
        self.survey.observe(message);
    }
}

/// Milliseconds since 1970.
fn now() -> u64 {
    let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    u64::try_from(since.as_millis()).unwrap_or(u64::MAX)
}
