//! The brokers that Redrive supports.

/// On SQS, where each send makes a new id: the id of the dead letter that was kept or restored. A replay removes it.
pub const SOURCE_ID: &str = "x-redrive-source-id";

/// Match it without a wildcard, so that the compiler lists the places for a new broker.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum BrokerKind {
    #[default]
    RabbitMq,
    Kafka,
    Sqs,
    Nats,
}

impl BrokerKind {
    pub const ALL: [Self; 4] = [Self::RabbitMq, Self::Kafka, Self::Sqs, Self::Nats];

    /// Whether clients must encode a body that is not text.
    pub(crate) fn carries_only_text(self) -> bool {
        match self {
            Self::Sqs => true,
            Self::RabbitMq | Self::Kafka | Self::Nats => false,
        }
    }
}
