//! The broker from which a message was read.
//!
//! [`Properties`] is released and can't gain a field. A message that is not from RabbitMQ therefore has a reserved header:
//! a list with the data of its broker's view, followed by the [`BrokerKind`]. The list begins with a short string, which
//! no broker delivers and no export can express, so a publisher can't forge it. It is never published or shown.

use super::{HeaderValue, Properties};

/// The empty name sorts first, so finding the header needs no search.
pub(crate) const RESERVED_HEADER: &str = "";

/// On SQS, where each send makes a new id: the id of the dead letter that was kept or restored. A replay removes it.
pub(crate) const SOURCE_ID: &str = "x-redrive-source-id";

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
    pub(crate) const ALL: [Self; 4] = [Self::RabbitMq, Self::Kafka, Self::Sqs, Self::Nats];

    #[inline]
    pub fn of(properties: &Properties) -> Self {
        read_reserved_header(properties).map_or(Self::RabbitMq, |(kind, _)| kind)
    }

    /// The data of this broker's view. `None` for a message from another broker.
    #[inline]
    pub(crate) fn reserved_items(self, properties: &Properties) -> Option<&[HeaderValue]> {
        read_reserved_header(properties).filter(|(kind, _)| *kind == self).map(|(_, items)| items)
    }

    /// The first item must be a short string.
    pub(crate) fn to_reserved_header(self, items: impl IntoIterator<Item = HeaderValue>) -> HeaderValue {
        HeaderValue::Array(items.into_iter().chain([HeaderValue::U8(self.tag())]).collect())
    }

    /// Its position in [`Self::ALL`]. A kind that is missing there does not compile.
    fn tag(self) -> u8 {
        const fn position(kind: BrokerKind) -> u8 {
            assert!(BrokerKind::ALL[kind as usize] as u8 == kind as u8);
            kind as u8
        }
        match self {
            Self::RabbitMq => const { position(Self::RabbitMq) },
            Self::Kafka => const { position(Self::Kafka) },
            Self::Sqs => const { position(Self::Sqs) },
            Self::Nats => const { position(Self::Nats) },
        }
    }

    /// Whether clients must encode a body that is not text.
    pub(crate) fn carries_only_text(self) -> bool {
        match self {
            Self::Sqs => true,
            Self::RabbitMq | Self::Kafka | Self::Nats => false,
        }
    }

    /// How many items at the end of its view follow from the others.
    fn derived_items(self) -> usize {
        match self {
            Self::Kafka => 5,
            Self::Sqs => 2,
            Self::RabbitMq | Self::Nats => 0,
        }
    }
}

#[inline]
fn read_reserved_header(properties: &Properties) -> Option<(BrokerKind, &[HeaderValue])> {
    let (name, HeaderValue::Array(list)) = properties.headers.as_ref()?.first_key_value()? else {
        return None;
    };
    match list.split_last()? {
        (HeaderValue::U8(kind), items @ [HeaderValue::Short(_), ..]) if name == RESERVED_HEADER => {
            Some((*BrokerKind::ALL.get(usize::from(*kind))?, items))
        }
        _ => None,
    }
}

/// False for an AMQP message.
#[inline]
pub(crate) fn has_reserved_header(properties: &Properties) -> bool {
    read_reserved_header(properties).is_some()
}

/// What a fingerprint covers of the reserved header. Empty for an AMQP message.
pub(crate) fn identifying_items(properties: &Properties) -> &[HeaderValue] {
    let Some((kind, items)) = read_reserved_header(properties) else { return &[] };
    &items[..items.len().saturating_sub(kind.derived_items())]
}

impl Properties {
    /// All headers except the reserved one.
    pub fn shown_headers(&self) -> impl Iterator<Item = (&String, &HeaderValue)> {
        self.headers.iter().flatten().skip(has_reserved_header(self).into())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read_back(kind: BrokerKind, first_item: HeaderValue) -> BrokerKind {
        let headers = [(RESERVED_HEADER.to_owned(), kind.to_reserved_header([first_item]))];
        BrokerKind::of(&Properties { headers: Some(headers.into()), ..Properties::default() })
    }

    #[test]
    fn views_of_equal_length_keep_their_brokers() {
        assert_eq!(
            BrokerKind::ALL.map(|kind| read_back(kind, HeaderValue::Short(String::new()))),
            BrokerKind::ALL
        );
    }

    #[test]
    fn header_that_a_publisher_can_write_names_no_other_broker() {
        assert_eq!(read_back(BrokerKind::Kafka, HeaderValue::Text(Vec::new())), BrokerKind::RabbitMq);
    }
}
