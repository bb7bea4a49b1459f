//! Where and why a message is published, and why that can be impossible.

/// The size limits of a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Wire {
    /// The negotiated `frame_max`; zero for no limit.
    pub frame_max: u32,
    /// The largest body that the broker accepts, if known.
    pub max_body: Option<u64>,
}

/// Where one message goes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PublishAddress<'a> {
    /// The exchange; empty for the default one.
    pub exchange: &'a str,
    /// The routing key.
    pub routing_key: &'a str,
}

/// Why a message is moved.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Purpose {
    /// To be handled by its consumer again.
    Replay,
    /// To be set aside, in a quarantine queue or the parking lot. It keeps its failure and its count of replays.
    Quarantine,
}

/// Why a message can never be published.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Unmovable {
    /// Its properties exceed a frame, or its broker would refuse or change its headers, attributes or subject.
    Headers {
        /// The size of its header frame, in bytes.
        bytes: usize,
    },
    /// Its target refuses the size or the form of its body, or the dead letter lacks the content of the failed record.
    Body {
        /// Its size in bytes.
        bytes: usize,
    },
    /// Its `reply_to` is the direct reply-to pseudo-queue, which the broker refuses on another channel.
    DirectReply,
    /// Its expiration is to be kept, but is invalid.
    Expiration,
}

/// An [`Unmovable`], with the explanation of the broker that has found it.
#[derive(Debug)]
pub struct MoveRefusal {
    pub kind: Unmovable,
    /// Continues "because". It has no content of the message.
    pub reason: Option<&'static str>,
}

impl Unmovable {
    pub fn because(self, reason: &'static str) -> MoveRefusal {
        MoveRefusal { kind: self, reason: Some(reason) }
    }
}

impl From<Unmovable> for MoveRefusal {
    fn from(kind: Unmovable) -> Self {
        Self { kind, reason: None }
    }
}
