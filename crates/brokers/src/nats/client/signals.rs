//! What a connection reports outside of any answer: its loss, and permission violations.

use async_nats::{Event, ServerError};
use tokio::sync::broadcast::error::RecvError;
use tokio::sync::broadcast::{self};
use tokio::sync::watch;

const MAX_UNREAD_DENIALS: usize = 1024;
/// The library drops the further events of one burst.
const MAX_UNREAD_EVENTS: usize = 128;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum SubjectUse {
    Publish(String),
    Subscribe(String),
}

impl SubjectUse {
    fn from_violation(text: &str) -> Option<Self> {
        let (operation, quoted) = text.strip_prefix("Permissions Violation for ")?.split_once(" to ")?;
        // For printable text, Go's quoting is JSON's.
        let subject = serde_json::Deserializer::from_str(quoted).into_iter().next()?.ok()?;
        match operation {
            "Publish" => Some(Self::Publish(subject)),
            "Subscription" => Some(Self::Subscribe(subject)),
            _ => None,
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum NatsConnectionEnd {
    Lost,
    /// No answer can arrive.
    InboxDenied,
}

#[derive(Clone)]
pub(super) struct NatsSignals {
    inbox_prefix: String,
    end: watch::Sender<Option<NatsConnectionEnd>>,
    denials: broadcast::Sender<SubjectUse>,
}

impl NatsSignals {
    pub(super) fn new(inbox_prefix: &str) -> Self {
        Self {
            inbox_prefix: format!("{inbox_prefix}."),
            end: watch::Sender::new(None),
            denials: broadcast::Sender::new(MAX_UNREAD_DENIALS),
        }
    }

    pub(super) fn on_event(&self, event: Event) {
        match event {
            Event::Disconnected | Event::Closed => self.end(NatsConnectionEnd::Lost),
            Event::ServerError(ServerError::Other(text)) => match SubjectUse::from_violation(&text) {
                Some(SubjectUse::Subscribe(subject)) if subject.starts_with(&self.inbox_prefix) => {
                    self.end(NatsConnectionEnd::InboxDenied);
                }
                Some(denied) => drop(self.denials.send(denied)),
                None => {}
            },
            _ => {}
        }
    }

    pub(super) fn end(&self, reason: NatsConnectionEnd) {
        self.end.send_modify(|end| *end = end.or(Some(reason)));
    }

    pub(super) fn has_ended(&self) -> bool {
        self.end.borrow().is_some()
    }

    pub(super) async fn ended(&self) -> NatsConnectionEnd {
        let mut end = self.end.subscribe();
        end.wait_for(Option::is_some).await.ok().and_then(|end| *end).unwrap_or(NatsConnectionEnd::Lost)
    }

    /// Call it before the subject is used.
    pub(super) fn watch(&self, usage: SubjectUse) -> DenialWatch {
        DenialWatch { usage, denials: self.denials.subscribe(), other_denials: 0, first_other: None }
    }
}

pub(super) struct DenialWatch {
    pub(super) usage: SubjectUse,
    denials: broadcast::Receiver<SubjectUse>,
    other_denials: usize,
    first_other: Option<SubjectUse>,
}

impl DenialWatch {
    /// Another denial, if there were so many that the library may have dropped the one for this subject.
    pub(super) fn first_of_burst(&self) -> Option<&SubjectUse> {
        self.first_other.as_ref().filter(|_| self.other_denials >= MAX_UNREAD_EVENTS)
    }

    pub(super) async fn denied(&mut self) {
        loop {
            match self.denials.recv().await {
                Ok(denied) if denied == self.usage => return,
                Ok(other) => {
                    self.other_denials += 1;
                    self.first_other.get_or_insert(other);
                }
                Err(RecvError::Lagged(_)) => {}
                Err(RecvError::Closed) => std::future::pending().await,
            }
        }
    }
}
