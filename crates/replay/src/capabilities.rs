//! What differs between brokers for their users: what a broker can do, and the words of its manual.

use std::sync::LazyLock;

use regex::{Captures, Regex};

use crate::message::Properties;
use crate::message::broker::BrokerKind;

/// Code above the interface of the brokers asks for these, or matches on `kind`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Capabilities {
    pub kind: BrokerKind,
    pub words: BrokerWords,
    /// Without vhosts, every queue is in one with an empty name.
    pub has_vhosts: bool,
    /// Whether the broker routes, dead-letters and expires single messages itself.
    pub has_exchanges: bool,
    /// Whether each message has a routing key or a subject, which a selection matches with wildcards.
    pub has_routing_keys: bool,
    /// Whether the broker only reports failures, so that Redrive declares and fills each consumer's dead-letter queue.
    pub has_collector: bool,
    /// Whether a read changes nothing and delays no other reader, so that it needs no request by a user.
    pub has_free_reads: bool,
    /// Whether a read hides messages for a time, counts as a delivery and costs money. Such a queue has no order, its
    /// counts are approximate and late, and it is read only when a user asks.
    pub has_leased_reads: bool,
    /// Whether messages can belong to a group, which a selection names in place of a routing key.
    pub has_message_groups: bool,
    /// Whether a target can be a function, and can be named by a URL or an ARN.
    pub has_resource_names: bool,
    /// Whether replayed and discarded messages stay on the broker, and a ledger hides them.
    pub has_ledger: bool,
    /// Whether several groups of consumers can each receive all messages of one queue.
    pub has_consumer_groups: bool,
}

impl Capabilities {
    pub const RABBITMQ: Self = Self {
        kind: BrokerKind::RabbitMq,
        words: BrokerWords {
            product: "RabbitMQ",
            queue: "queue",
            work_queue: "work queue",
            message: "message",
            key: "routing key",
        },
        has_vhosts: true,
        has_exchanges: true,
        has_routing_keys: true,
        has_collector: false,
        has_free_reads: false,
        has_leased_reads: false,
        has_message_groups: false,
        has_resource_names: false,
        has_ledger: false,
        has_consumer_groups: false,
    };

    pub const KAFKA: Self = Self {
        kind: BrokerKind::Kafka,
        words: BrokerWords {
            product: "Kafka",
            queue: "topic",
            work_queue: "work topic",
            message: "record",
            key: "key",
        },
        has_vhosts: false,
        has_exchanges: false,
        has_routing_keys: false,
        has_collector: false,
        has_free_reads: true,
        has_leased_reads: false,
        has_message_groups: false,
        has_resource_names: false,
        has_ledger: true,
        has_consumer_groups: true,
    };

    pub const SQS: Self = Self {
        kind: BrokerKind::Sqs,
        words: BrokerWords {
            product: "SQS",
            queue: "queue",
            work_queue: "work queue",
            message: "message",
            key: "message group",
        },
        has_vhosts: false,
        has_exchanges: false,
        has_routing_keys: false,
        has_collector: false,
        has_free_reads: false,
        has_leased_reads: true,
        has_message_groups: true,
        has_resource_names: true,
        has_ledger: false,
        has_consumer_groups: false,
    };

    pub const NATS: Self = Self {
        kind: BrokerKind::Nats,
        words: BrokerWords {
            product: "NATS",
            queue: "queue",
            work_queue: "consumer",
            message: "message",
            key: "subject",
        },
        has_vhosts: false,
        has_exchanges: false,
        has_routing_keys: true,
        has_collector: true,
        has_free_reads: true,
        has_leased_reads: false,
        has_message_groups: false,
        has_resource_names: false,
        has_ledger: false,
        has_consumer_groups: true,
    };

    /// Those of the broker from which a message was read.
    pub fn of_message(properties: &Properties) -> Self {
        match BrokerKind::of(properties) {
            BrokerKind::RabbitMq => Self::RABBITMQ,
            BrokerKind::Kafka => Self::KAFKA,
            BrokerKind::Sqs => Self::SQS,
            BrokerKind::Nats => Self::NATS,
        }
    }

    /// As [`BrokerWords::translate`], for a text about the effect of a replay or a discard. With a ledger, it then
    /// claims no deletion.
    pub fn translate_effect(self, text: &str) -> String {
        let text = self.words.translate(text);
        if !self.has_ledger {
            return text;
        }
        replace_words(&text, |word| match word {
            "delete" => Some("discard".to_owned()),
            "deletes" => Some("discards".to_owned()),
            "deleted" => Some("discarded".to_owned()),
            _ => None,
        })
    }
}

impl Default for Capabilities {
    fn default() -> Self {
        Self::RABBITMQ
    }
}

/// The nouns of a broker, in the singular.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct BrokerWords {
    pub product: &'static str,
    pub queue: &'static str,
    pub work_queue: &'static str,
    pub message: &'static str,
    pub key: &'static str,
}

impl BrokerWords {
    /// Rewords a text of Redrive, which is written with RabbitMQ's nouns. Flags, fields, paths and anything in double
    /// quotes or backticks are kept. Never pass unquoted text from a user or a message.
    pub fn translate(self, text: &str) -> String {
        if self == Capabilities::RABBITMQ.words {
            return text.to_owned();
        }
        // A topic keeps its replayed records.
        let text = match self.queue {
            "queue" => text.to_owned(),
            _ => text.replace("no longer in the queue", "no longer among the dead letters"),
        };
        replace_words(&text, |word| {
            let singular = word.strip_suffix('s').unwrap_or(word);
            let noun = match singular {
                "queue" => self.queue,
                "work queue" => self.work_queue,
                "message" => self.message,
                "routing key" => self.key,
                _ => return None,
            };
            Some(format!("{noun}{}", &word[singular.len()..]))
        })
    }
}

/// `replace` gets each word in lower case. Its result takes the case of that word.
fn replace_words(text: &str, replace: impl Fn(&str) -> Option<String>) -> String {
    static WORDS: LazyLock<Regex> = LazyLock::new(|| {
        Regex::new(r#""(?:[^"\\]|\\.)*"|`[^`]*`|[Rr]outing keys?|[Ww]ork queues?|WORK QUEUES?|[-./:=0-9A-Z_a-z]*[0-9A-Z_a-z]"#)
            .expect("a valid pattern")
    });
    let replaced = WORDS.replace_all(text, |found: &Captures<'_>| {
        let word = &found[0];
        match replace(&word.to_ascii_lowercase()) {
            None => word.to_owned(),
            Some(new) if !word.contains(char::is_lowercase) => new.to_uppercase(),
            Some(new) if word.starts_with(char::is_uppercase) => new[..1].to_uppercase() + &new[1..],
            Some(new) => new,
        }
    });
    replaced.into_owned()
}

#[cfg(test)]
mod tests {
    use rstest::rstest;

    use super::*;

    #[test]
    fn work_queue_is_translated_as_one_term() {
        let text = "Work queues, WORK QUEUE, a work-queue stream";
        assert_eq!(Capabilities::NATS.words.translate(text), "Consumers, CONSUMER, a work-queue stream");
        assert_eq!(Capabilities::KAFKA.words.translate(text), "Work topics, WORK TOPIC, a work-queue stream");
    }

    #[rstest]
    #[case("Messages stay in the queue.", "Records stay in the topic.")]
    #[case("QUEUE: the message's routing key", "TOPIC: the record's key")]
    #[case("2 no longer in the queue", "2 no longer among the dead letters")]
    #[case("Delete 1 message, 2 deleted", "Discard 1 record, 2 discarded")]
    fn translation_keeps_number_and_case(#[case] text: &str, #[case] wanted: &str) {
        assert_eq!(Capabilities::KAFKA.translate_effect(text), wanted);
        assert_eq!(Capabilities::RABBITMQ.translate_effect(text), text);
    }

    #[rstest]
    #[case("--queue --message-id --to queue:a work-queue")]
    #[case("max.message.bytes /tmp/messages cleanup.policy=delete")]
    #[case(r#""a \" queue" `a queue` Größe"#)]
    fn translation_keeps_flags_settings_and_quoted_names(#[case] text: &str) {
        assert_eq!(Capabilities::KAFKA.translate_effect(text), text);
    }
}
