//! The flags for Kafka, and the meaning that the common flags have there.

use std::path::PathBuf;
use std::sync::OnceLock;

use redrive_brokers::endpoint::BrokerEndpoint;
use redrive_brokers::interface::{Broker, LedgerState};
#[cfg(feature = "kafka")]
use redrive_brokers::kafka::KafkaOptions;
#[cfg(feature = "kafka")]
use redrive_brokers::kafka::config::ClientConfig;
use redrive_brokers::kafka_options::MAX_TOPIC_LENGTH;
use redrive_resources::RetryPipelineSpec;

use super::{BrokerAccess, BrokerAccessError, PASSWORD, TYPED_PASSWORD, prompt_once, read_secret, variable};
#[cfg(feature = "kafka")]
use crate::actions::replay::direct_replay::files::state_directory;

/// The heading of the flags in the help.
pub(in crate::cli) const HEADING: &str = "Kafka";

/// Settings of a Kafka client by name. They replace those of `--client-config`.
type ClientProperties = Vec<(&'static str, String)>;

#[derive(Clone, Debug, Default, clap::Args)]
pub(in crate::cli) struct KafkaArguments {
    /// The properties file that you use with Kafka's tools or kcat, for TLS, SASL and the schema registry.
    #[arg(long, value_name = "FILE", help_heading = HEADING)]
    client_config: Option<PathBuf>,

    /// The schema registry that decodes Avro, Protobuf and JSON Schema values. Default: schema.registry.url of
    /// --client-config.
    #[arg(long, value_name = "URL", help_heading = HEADING)]
    schema_registry: Option<String>,

    /// The consumer group whose records have failed. Dead letters that name another group are left out.
    #[arg(long, value_name = "GROUP", help_heading = HEADING, value_parser = clap::builder::NonEmptyStringValueParser::new())]
    pub(in crate::cli) consumer_group: Option<String>,

    /// The topic that lists the replayed and discarded records. Default: the dead-letter topic's name with .redrive.
    /// While that topic is unused, the default is the ledger of your last replay from this dead-letter topic.
    #[arg(long, value_name = "TOPIC", help_heading = HEADING, value_parser = topic_name)]
    ledger_topic: Option<String>,

    /// Also list the replayed and discarded records in this file. If you may not create or write the ledger topic, only
    /// the file has them, and other users can repeat your replay.
    #[arg(long = "ledger-file", value_name = "FILE", help_heading = HEADING)]
    pub(in crate::cli) ledger: Option<PathBuf>,
    #[arg(skip)]
    url_in_file: OnceLock<Option<String>>,
}

impl KafkaArguments {
    /// The given flags with their values.
    pub(super) fn flags(&self) -> impl Iterator<Item = (&'static str, String)> {
        let flags = [
            ("--client-config", to_text(self.client_config.as_ref())),
            ("--schema-registry", self.schema_registry.clone()),
            ("--consumer-group", self.consumer_group.clone()),
            ("--ledger-topic", self.ledger_topic.clone()),
            ("--ledger-file", to_text(self.ledger.as_ref())),
        ];
        flags.into_iter().filter_map(|(flag, value)| Some((flag, value?)))
    }

    /// A ledger that another user has named can't be found, so its mistyped name looks like a new ledger.
    pub(in crate::cli) fn warn_of_new_ledger(&self, ledger: &LedgerState) {
        if self.ledger_topic.is_some() && !ledger.has_history && ledger.read_warning().is_none() {
            eprintln!(
                "warning: --ledger-topic: {:?} lists no earlier replay of this topic. If there was one, check the name. \
                 Other users must pass the same --ledger-topic, or they will replay these records again",
                ledger.name
            );
        }
    }

    #[cfg(feature = "kafka")]
    fn to_endpoint(
        &self,
        servers: &str,
        properties: &ClientProperties,
    ) -> Result<BrokerEndpoint, BrokerAccessError> {
        let overrides = Vec::from_iter(properties.iter().map(|(name, value)| (*name, value.as_str())));
        let ClientConfig { endpoint, unapplied } =
            ClientConfig::from_file(Some(servers), self.client_config.as_deref(), &overrides)
                .map_err(|error| BrokerAccessError::KafkaSettings(error.into()))?;
        self.report_unapplied(&unapplied);
        let options = KafkaOptions {
            consumer_group: self.consumer_group.clone(),
            ledger_topic: self.ledger_topic.clone(),
            ledger_file: self.ledger.clone(),
            ledger_names: state_directory().map(|directory| directory.join("ledgers")),
            ..KafkaOptions::default()
        };
        Ok(BrokerEndpoint::Kafka { endpoint: endpoint.into(), options })
    }

    fn read_url(&self) -> Option<String> {
        #[cfg(not(feature = "kafka"))]
        return None;
        #[cfg(feature = "kafka")]
        ClientConfig::read_url(self.client_config.as_deref()?)
    }

    /// A command can read its configuration several times.
    #[cfg(feature = "kafka")]
    fn report_unapplied(&self, names: &[String]) {
        static REPORTED: std::sync::Once = std::sync::Once::new();
        if names.is_empty() {
            return;
        }
        let lacks_group = self.consumer_group.is_none() && names.iter().any(|name| name == "group.id");
        let advice = if lacks_group { ". To select a group, add --consumer-group" } else { "" };
        REPORTED.call_once(|| eprintln!("note: --client-config: not applied: {}{advice}", names.join(", ")));
    }

    #[cfg(not(feature = "kafka"))]
    fn to_endpoint(&self, _: &str, _: &ClientProperties) -> Result<BrokerEndpoint, BrokerAccessError> {
        Err(BrokerAccessError::KafkaSettings(redrive_brokers::endpoint::NO_KAFKA.into()))
    }
}

impl BrokerAccess {
    /// The value of `--broker`, if it names Kafka. Without any broker, the servers of `--client-config`.
    pub(super) fn kafka_url(&self) -> Option<&str> {
        match self.broker.as_deref() {
            None if variable("REDRIVE_BROKER_URI").is_none() => {
                self.kafka.url_in_file.get_or_init(|| self.kafka.read_url()).as_deref()
            }
            given => given.filter(|uri| is_kafka_url(uri)),
        }
    }

    pub(super) fn kafka_endpoint(&self, url: &str) -> Result<BrokerEndpoint, BrokerAccessError> {
        self.refuse_flags([("--amqp", self.amqp.is_some()), ("--token-file", self.token_file.is_some())])?;
        // Suggested commands repeat both addresses.
        if url.contains('@') {
            return Err(BrokerAccessError::LoginInAddress {
                flag: "--broker",
                setting: "sasl.username and sasl.password",
            });
        }
        if self.kafka.schema_registry.as_ref().is_some_and(|registry| registry.contains('@')) {
            return Err(BrokerAccessError::LoginInAddress {
                flag: "--schema-registry",
                setting: "basic.auth.user.info",
            });
        }
        self.kafka.to_endpoint(url, &self.client_properties()?)
    }

    /// Adds the pipeline's consumer group and ledger to a broker that the flags name.
    pub(super) fn with_topics_of(&self, spec: &RetryPipelineSpec) -> Result<Self, BrokerAccessError> {
        let mut access = self.clone();
        let Some(kafka) = spec.broker.kafka() else { return Ok(access) };
        let is_in_spec = |flag: &&str| ["--consumer-group", "--ledger-topic", "--ledger-file"].contains(flag);
        if let Some(flag) = self.kafka.flags().map(|(flag, _)| flag).find(is_in_spec) {
            return Err(BrokerAccessError::SetByPipeline(flag));
        }
        if self.is_given() {
            access.kafka.consumer_group.clone_from(&kafka.consumer_group);
            access.kafka.ledger_topic = spec.ledger_topic();
        }
        Ok(access)
    }

    fn client_properties(&self) -> Result<ClientProperties, BrokerAccessError> {
        let properties = [
            ("ssl.ca.location", to_text(self.ca.as_ref())),
            ("ssl.certificate.location", to_text(self.client_cert.as_ref())),
            ("ssl.key.location", to_text(self.client_key.as_ref())),
            ("sasl.username", self.username.clone()),
            ("sasl.password", self.sasl_password()?),
            ("schema.registry.url", self.kafka.schema_registry.clone()),
        ];
        Ok(properties.into_iter().filter_map(|(name, value)| Some((name, value?))).collect())
    }

    /// The variable counts only with `--username`, because it may be set for another broker.
    fn sasl_password(&self) -> Result<Option<String>, BrokerAccessError> {
        if let Some(file) = &self.password_file {
            return read_secret("--password-file", file).map(Some);
        }
        let Some(user) = &self.username else { return Ok(None) };
        let ask =
            || prompt_once(&TYPED_PASSWORD, &format!("Password for {user}"), console::Term::read_secure_line);
        variable(PASSWORD).or_else(ask).map(Some).ok_or(BrokerAccessError::MissingPassword)
    }
}

pub(super) fn is_kafka_url(uri: &str) -> bool {
    uri.starts_with("kafka://")
}

/// Whether an address has Kafka's standard port, and neither a scheme nor a user.
pub(super) fn is_bare_address(uri: &str) -> bool {
    uri.ends_with(":9092") && !uri.contains(['/', '@'])
}

fn to_text(file: Option<&PathBuf>) -> Option<String> {
    file.map(|file| file.to_string_lossy().into_owned())
}

fn topic_name(text: &str) -> Result<String, String> {
    let is_legal = |byte: u8| byte.is_ascii_alphanumeric() || b"._-".contains(&byte);
    if (1..=MAX_TOPIC_LENGTH).contains(&text.len()) && text.bytes().all(is_legal) {
        return Ok(text.to_owned());
    }
    Err(format!("write up to {MAX_TOPIC_LENGTH} letters, digits, dots, underscores and hyphens"))
}

impl BrokerAccess {
    pub(in crate::cli) fn has_ledger_file(&self) -> bool {
        self.kafka.ledger.is_some()
    }

    /// Reports the records that a ledger or a group hides from a read.
    pub(in crate::cli) async fn report_omissions(&self, broker: &dyn Broker, queue: &str) {
        if let Some(file) = self.kafka.ledger.as_ref().filter(|file| !file.exists()) {
            eprintln!("warning: --ledger-file: {file:?} does not exist, so it hides nothing");
        }
        let Ok(Some(ledger)) = broker.storage().ledger(queue).await else { return };
        if let Some(group) = self.kafka.consumer_group.as_ref().filter(|_| ledger.of_other_groups > 0) {
            eprintln!("note: left out: {} of other consumer groups than {group:?}", ledger.of_other_groups);
        }
        self.kafka.warn_of_new_ledger(&ledger);
        if let Some(warning) = ledger.read_warning() {
            eprintln!("warning: {warning}");
        }
        if let Some(note) = ledger.read_note() {
            eprintln!("note: {note}");
        }
    }
}
