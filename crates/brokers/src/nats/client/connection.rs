//! One connection, and the requests that wait for its answers.
//!
//! The library's own requests can't be sent and awaited separately, keep their memory after a timeout, and wait out
//! a lost connection or a permission violation.

use std::collections::HashMap;
use std::collections::hash_map::Entry;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use async_nats::{Client, HeaderMap, Message, PublishErrorKind, StatusCode, Subscriber};
use bytes::Bytes;
use futures::StreamExt as _;
use parking_lot::{Mutex, MutexGuard};
use tokio::sync::oneshot;
use tokio::time::{Instant, sleep_until, timeout};
use tokio_util::task::AbortOnDropHandle;

use super::errors::{NatsError, NatsErrorKind, printable};
use super::handshake;
use super::signals::{DenialWatch, NatsConnectionEnd, NatsSignals, SubjectUse};
use crate::address_guard::AddressGuard;
use crate::interface::BrokerError;
use crate::nats::endpoint::NatsEndpoint;

pub(super) const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);
/// A violation names only the subject, and can overtake the answer to an earlier request that was still permitted.
const DENIAL_DELAY: Duration = Duration::from_millis(100);
/// For the subject and the reply subject. The server closes a connection whose control line exceeds 4,096 bytes.
const MAX_SUBJECT_BYTES: usize = 4_064;

struct AwaitedAnswer {
    sender: oneshot::Sender<Message>,
    is_answer: fn(&[u8]) -> bool,
}

/// By reply subject.
#[derive(Clone, Default)]
struct AwaitedAnswers(Arc<Mutex<HashMap<String, AwaitedAnswer>>>);

impl AwaitedAnswers {
    fn lock(&self) -> MutexGuard<'_, HashMap<String, AwaitedAnswer>> {
        self.0.lock()
    }

    async fn dispatch(self, mut inbox: Subscriber, signals: NatsSignals) {
        while let Some(answer) = inbox.next().await {
            if let Entry::Occupied(request) = self.lock().entry(answer.subject.to_string())
                && (answer.status.is_some() || (request.get().is_answer)(&answer.payload))
            {
                let _ = request.remove().sender.send(answer);
            }
        }
        signals.end(NatsConnectionEnd::Lost);
    }
}

pub(super) struct NatsConnection {
    pub(super) client: Client,
    pub(super) signals: NatsSignals,
    endpoint: Arc<NatsEndpoint>,
    inbox: String,
    next_request: AtomicU64,
    awaited: AwaitedAnswers,
    _dispatcher: AbortOnDropHandle<()>,
}

pub(super) struct NatsRequest<'a> {
    /// Completes "can't".
    pub(super) action: &'a str,
    pub(super) subject: &'a str,
    pub(super) headers: HeaderMap,
    pub(super) body: Bytes,
    /// Any subscriber of the subject can reply. Bodies that fail this test are skipped.
    pub(super) is_answer: fn(&[u8]) -> bool,
}

impl<'a> NatsRequest<'a> {
    pub(super) fn new(action: &'a str, subject: &'a str, body: impl Into<Bytes>) -> Self {
        Self { action, subject, headers: HeaderMap::new(), body: body.into(), is_answer: |_| true }
    }
}

impl NatsConnection {
    pub(super) async fn open(endpoint: &Arc<NatsEndpoint>, guard: &AddressGuard) -> Result<Self, NatsError> {
        let not_connected = |error| NatsErrorKind::NotConnected.with(error);
        let (client, signals) = handshake::connect(endpoint, guard).await.map_err(not_connected)?;
        let inbox = client.new_inbox();
        let answers =
            client.subscribe(format!("{inbox}.*")).await.map_err(|_| not_connected(lost(endpoint)))?;
        let awaited = AwaitedAnswers::default();
        Ok(Self {
            _dispatcher: AbortOnDropHandle::new(tokio::spawn(
                awaited.clone().dispatch(answers, signals.clone()),
            )),
            client,
            signals,
            endpoint: endpoint.clone(),
            inbox,
            next_request: AtomicU64::new(0),
            awaited,
        })
    }

    pub(super) fn is_open(&self) -> bool {
        !self.signals.has_ended()
    }

    /// Requests are written in the order of the calls. After an error, nothing was sent.
    pub(super) async fn send(
        self: &Arc<Self>,
        request: NatsRequest<'_>,
    ) -> Result<PendingNatsAnswer, NatsError> {
        self.send_with_reply(request, self.new_reply_subject()).await
    }

    /// Returns when the server has processed everything that was sent before. A denial proves that too.
    pub(super) async fn round_trip(self: &Arc<Self>, action: &str) -> Result<(), NatsError> {
        let reply = self.new_reply_subject();
        match self.send_with_reply(NatsRequest::new(action, &reply, ""), reply.clone()).await?.body().await {
            Err(error) if error.kind != NatsErrorKind::Forbidden => Err(error),
            _ => Ok(()),
        }
    }

    fn new_reply_subject(&self) -> String {
        format!("{}.{}", self.inbox, self.next_request.fetch_add(1, Ordering::Relaxed))
    }

    async fn send_with_reply(
        self: &Arc<Self>,
        request: NatsRequest<'_>,
        reply: String,
    ) -> Result<PendingNatsAnswer, NatsError> {
        let NatsRequest { action, subject, headers, body, is_answer } = request;
        if subject.len() + reply.len() > MAX_SUBJECT_BYTES {
            return Err(NatsErrorKind::Invalid.because(action, "the subject is too long"));
        }
        let (sender, answer) = oneshot::channel();
        self.awaited.lock().insert(reply.clone(), AwaitedAnswer { sender, is_answer });
        let pending = PendingNatsAnswer {
            connection: self.clone(),
            action: action.to_owned(),
            reply: reply.clone(),
            answer,
            denial: self.signals.watch(SubjectUse::Publish(subject.to_owned())),
            sent_at: Instant::now(),
        };
        let queued = self.client.publish_with_reply_and_headers(subject.to_owned(), reply, headers, body);
        match timeout(REQUEST_TIMEOUT, queued).await.map(|result| result.map_err(|error| error.kind())) {
            Ok(Ok(())) => Ok(pending),
            Ok(Err(PublishErrorKind::MaxPayloadExceeded)) => {
                let reason =
                    format!("it exceeds the server's max_payload of {} bytes", self.client.max_payload());
                Err(NatsErrorKind::TooLarge.because(action, &reason))
            }
            Ok(Err(PublishErrorKind::InvalidSubject)) => {
                Err(NatsErrorKind::Invalid.because(action, "the subject is invalid"))
            }
            _ => {
                self.signals.end(NatsConnectionEnd::Lost);
                Err(NatsErrorKind::NotConnected.with(lost(&self.endpoint)))
            }
        }
    }

    pub(super) fn forbidden(&self, action: &str, usage: &SubjectUse) -> NatsError {
        let reason = match usage {
            SubjectUse::Publish(subject) => {
                format!("allow it to publish to {}", printable(&to_permission(subject)))
            }
            SubjectUse::Subscribe(subject) => format!("allow it to subscribe to {}", printable(subject)),
        };
        let username = Some(self.endpoint.user());
        NatsErrorKind::Forbidden.with(BrokerError::Forbidden { username, action: action.to_owned(), reason })
    }

    fn timeout_error(&self, denial: &DenialWatch) -> NatsError {
        NatsErrorKind::Unanswered.with(match denial.first_of_burst() {
            Some(usage) => self.forbidden("use some subjects", usage).error,
            None => BrokerError::Timeout { address: self.endpoint.address(), action: None, source: None },
        })
    }

    /// The server executes a request even if its sender may not receive the answer.
    pub(super) fn end_error(&self, end: NatsConnectionEnd) -> NatsError {
        NatsErrorKind::Unanswered.with(match end {
            NatsConnectionEnd::Lost => lost(&self.endpoint),
            NatsConnectionEnd::InboxDenied => BrokerError::Forbidden {
                username: Some(self.endpoint.user()),
                action: "receive answers".to_owned(),
                reason: format!(
                    "allow it to subscribe to {}.>, or name its prefix with --inbox-prefix, or inboxPrefix in the Secret",
                    self.endpoint.inbox_prefix
                ),
            },
        })
    }
}

fn lost(endpoint: &NatsEndpoint) -> BrokerError {
    BrokerError::Unreachable { address: endpoint.address(), why: "the connection was closed", source: None }
}

pub(super) struct PendingNatsAnswer {
    connection: Arc<NatsConnection>,
    action: String,
    reply: String,
    answer: oneshot::Receiver<Message>,
    denial: DenialWatch,
    sent_at: Instant,
}

impl PendingNatsAnswer {
    pub(super) async fn body(mut self) -> Result<Bytes, NatsError> {
        let Self { connection, action, answer, denial, sent_at, .. } = &mut self;
        let failure = async {
            tokio::select! {
                biased;
                () = denial.denied() => {
                    sleep_until(*sent_at + DENIAL_DELAY).await;
                    connection.forbidden(action, &denial.usage)
                }
                end = connection.signals.ended() => connection.end_error(end),
                () = sleep_until(*sent_at + REQUEST_TIMEOUT) => connection.timeout_error(denial),
            }
        };
        let answer = tokio::select! {
            biased;
            Ok(answer) = answer => answer,
            error = failure => return Err(error),
        };
        if answer.status == Some(StatusCode::NO_RESPONDERS) {
            let reason = "nothing answers: check that JetStream is enabled, and that the stream exists and has a leader";
            return Err(NatsErrorKind::NoResponders.because(action, reason));
        }
        Ok(answer.payload)
    }
}

impl Drop for PendingNatsAnswer {
    fn drop(&mut self) {
        self.connection.awaited.lock().remove(&self.reply);
    }
}

/// Copies and acknowledgements have a subject for each message, which continues after the stream and the consumer.
fn to_permission(subject: &str) -> String {
    match Vec::from_iter(subject.splitn(5, '.'))[..] {
        ["redrive", "dlq", stream, consumer, _] => format!("redrive.dlq.{stream}.{consumer}.>"),
        ["$JS", "ACK", stream, consumer, _] => format!("$JS.ACK.{stream}.{consumer}.>"),
        _ => subject.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn advised_permission_covers_all_messages_of_a_consumer() {
        assert_eq!(super::to_permission("redrive.dlq.S.c.collected.45.17"), "redrive.dlq.S.c.>");
        assert_eq!(super::to_permission("$JS.API.STREAM.INFO.S"), "$JS.API.STREAM.INFO.S");
    }
}
