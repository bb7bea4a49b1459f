//! Parses the values of flags.

use std::str::FromStr;

use k8s_openapi::jiff::Timestamp;

use crate::resources::DeathReason;

/// A queue or exchange that a replay reads from or moves to.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum QueueOrExchange {
    /// The dead-letter queue.
    DeadLetter,
    /// The work queue.
    WorkQueue,
    /// The exchange and routing key that each message was first published with.
    Origin,
    /// A quarantine queue, by its category.
    Quarantine(String),
    /// The parking lot.
    ParkingLot,
    /// A queue by name.
    Queue(String),
    /// A queue by name, on a broker that calls it a topic.
    Topic(String),
    /// A function, a URL or an ARN, as the user has written it.
    Resource(String),
    /// An exchange by name.
    Exchange(String),
    /// Messages are deleted.
    Discard,
}

impl FromStr for QueueOrExchange {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let place = match text.split_once(':') {
            None => match text {
                "dead-letter" | "dlq" => Some(Self::DeadLetter),
                "work-queue" => Some(Self::WorkQueue),
                "origin" => Some(Self::Origin),
                "parking-lot" => Some(Self::ParkingLot),
                "discard" => Some(Self::Discard),
                _ => None,
            },
            // Everything after the first colon is the name, which may itself contain colons.
            Some((_, "")) => None,
            Some(("quarantine", category)) => Some(Self::Quarantine(category.to_owned())),
            Some(("function", arn)) if arn.starts_with("arn:aws") => Some(Self::Resource(arn.to_owned())),
            Some(("queue", name)) => Some(Self::Queue(name.to_owned())),
            Some(("topic", name)) => Some(Self::Topic(name.to_owned())),
            Some(("function" | "arn" | "https", _)) => Some(Self::Resource(text.to_owned())),
            Some(("exchange", name)) => Some(Self::Exchange(name.to_owned())),
            Some(_) => None,
        };
        place.ok_or_else(|| {
            "write dead-letter, work-queue, origin, parking-lot, discard, quarantine:CATEGORY, queue:NAME or \
             exchange:NAME; on Kafka also topic:NAME; on SQS also function:NAME, a URL or an ARN"
                .to_owned()
        })
    }
}

/// A header and its exact text.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Header {
    pub(super) name: String,
    pub(super) value: String,
}

impl FromStr for Header {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        match text.split_once('=') {
            Some((name, value)) if !name.is_empty() => {
                Ok(Self { name: name.to_owned(), value: value.to_owned() })
            }
            _ => Err("write NAME=VALUE, such as x-error-type=Timeout".to_owned()),
        }
    }
}

/// The reason for which messages were dead-lettered.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Reason(pub(super) DeathReason);

impl FromStr for Reason {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        use DeathReason::{DeliveryLimit, Expired, Maxlen, Rejected};
        [Rejected, Expired, Maxlen, DeliveryLimit]
            .into_iter()
            .find(|reason| reason.as_str() == text)
            .map(Self)
            .ok_or_else(|| "write rejected, expired, maxlen or delivery_limit".to_owned())
    }
}

/// Parses a timestamp, which must include its UTC offset.
pub(super) fn moment(text: &str) -> Result<Timestamp, String> {
    text.parse().map_err(|_| "write a time with its UTC offset, such as 2026-11-29T22:00:00Z".to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn queue_name_may_contain_colons() {
        assert_eq!("queue:a:b".parse(), Ok(QueueOrExchange::Queue("a:b".to_owned())));
        assert_eq!("exchange:shop.events".parse(), Ok(QueueOrExchange::Exchange("shop.events".to_owned())));
        assert!("queue:".parse::<QueueOrExchange>().is_err());
        assert!("orders.queue".parse::<QueueOrExchange>().is_err());
    }

    #[test]
    fn a_header_may_have_equals_signs_in_its_value() {
        let header = Header { name: "a".to_owned(), value: "b=c".to_owned() };
        assert_eq!("a=b=c".parse(), Ok(header));
        assert!("=b".parse::<Header>().is_err());
        assert!("a".parse::<Header>().is_err());
    }

    #[test]
    fn reasons_use_the_x_death_spelling() {
        assert_eq!("delivery_limit".parse(), Ok(Reason(DeathReason::DeliveryLimit)));
        assert!("Rejected".parse::<Reason>().is_err());
    }
}
