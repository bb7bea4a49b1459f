//! The values of `--from` and `--to`, which all commands spell alike.

use std::str::FromStr;

use redrive_resources::{Category, ReplayFrom, TargetQueue};

/// A queue or exchange that a replay reads from or moves to.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(in crate::cli) enum QueueOrExchange {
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

impl QueueOrExchange {
    /// `None` unless a pipeline can keep dead letters there.
    pub(in crate::cli) fn to_source(&self) -> Option<ReplayFrom> {
        match self.clone() {
            Self::DeadLetter => Some(ReplayFrom::DeadLetter {}),
            Self::Quarantine(category) => Some(ReplayFrom::Quarantine(Category { category })),
            Self::ParkingLot => Some(ReplayFrom::ParkingLot {}),
            Self::Queue(name) | Self::Topic(name) => Some(ReplayFrom::Queue(TargetQueue { name })),
            _ => None,
        }
    }
}

/// Parses the name of one of a pipeline's queues for dead letters.
pub(in crate::cli) fn source(text: &str) -> Result<ReplayFrom, &'static str> {
    let place = text.parse().ok().and_then(|place: QueueOrExchange| place.to_source());
    place.ok_or("write dead-letter, quarantine:CATEGORY, parking-lot or queue:NAME")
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
}
