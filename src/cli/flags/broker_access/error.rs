//! Why flags, variables or a Secret give no access to a broker.

use std::io;
use std::path::PathBuf;

use redrive_brokers::endpoint::SqsEndpointError;
use redrive_brokers::interface::BrokerError;
use redrive_brokers::rabbitmq::EndpointError;
use redrive_dead_letter::sqs::format::address::SqsAddressError;

use super::PASSWORD;
use super::address::GivenAddressError;
use crate::actions::error::ActionError;
use crate::cli::render::escape::lines;

/// No variant has the broker's address as it was given, because it may contain a password.
#[derive(Debug, thiserror::Error)]
pub(in crate::cli) enum BrokerAccessError {
    #[error("--broker is missing: write one such as http://USER@HOST:15672, or set REDRIVE_BROKER_URI")]
    MissingBroker,
    #[error("the pipeline is on {0}: give --broker an address of {0}, or leave it out")]
    OtherProduct(&'static str),
    #[error("the pipeline sets the consumer group and the ledger: leave out {0}")]
    SetByPipeline(&'static str),
    #[error("{0} needs --broker")]
    FlagWithoutBroker(&'static str),
    #[error("{0} needs --broker kafka://HOST:PORT")]
    FlagWithoutKafka(&'static str),
    #[error("{0} needs --broker nats://HOST:PORT")]
    FlagWithoutNats(&'static str),
    #[error("--broker has the port of NATS: write nats://HOST:PORT, or for RabbitMQ http://USER@HOST:PORT")]
    MissingNatsScheme,
    #[error("{origin} {problem}: {advice}")]
    NatsSetting { origin: &'static str, problem: &'static str, advice: &'static str },
    #[error("{origin} names no readable file: {source}")]
    UnreadableNatsFile { origin: &'static str, source: io::Error },
    #[error("a client certificate needs NATS_CERT and NATS_KEY: set both or neither")]
    IncompleteNatsCertificate,
    #[error(
        "{0} does not apply to SQS: remove it. Credentials and the endpoint come from AWS_PROFILE and the other settings of the AWS SDK"
    )]
    FlagWithSqs(&'static str),
    #[error(
        "in this command, --queue needs --broker sqs://REGION or nats://HOST:PORT, or the URL or ARN of an SQS queue"
    )]
    UnusedQueueFlag,
    #[error("--queue names no queue: write its name, URL or ARN")]
    AddressWithoutQueue,
    #[error("{flag}: {}", lines(&.source.to_string()))]
    SqsAddress { flag: &'static str, source: SqsAddressError },
    #[error("the pipeline sets the region, the account and the queue: write --broker {}", lines(.0))]
    OtherSqsAddress(String),
    #[error(transparent)]
    SqsEndpoint(#[from] SqsEndpointError),
    #[error("{flag} does not apply to {product}: remove it")]
    InapplicableFlag { flag: &'static str, product: &'static str },
    #[error(
        "this command needs RabbitMQ as --broker: docs/reference/brokers.md lists what works on each broker"
    )]
    NeedsRabbitMq,
    #[error("--message-id {0:?}: write PARTITION:OFFSET, such as 2:1045, or find a key with --search")]
    NotPosition(String),
    #[error("--broker has the port of Kafka: write kafka://HOST:PORT, or for RabbitMQ http://USER@HOST:PORT")]
    MissingKafkaScheme,
    #[error("{flag} contains a login: put it into --client-config, as {setting}")]
    LoginInAddress { flag: &'static str, setting: &'static str },
    #[error("{}", lines(&.0.to_string()))]
    KafkaSettings(#[source] Box<dyn std::error::Error + Send + Sync>),
    #[error(transparent)]
    Address(#[from] GivenAddressError),
    #[error("--broker and --amqp are both AMQP addresses: pass the management UI as --broker")]
    TwoAmqpAddresses,
    #[error("{0} names a user, and --token-file replaces it: remove one of them")]
    UserWithToken(&'static str),
    #[error("--broker and --amqp (or REDRIVE_BROKER_AMQP_URI) name different users: remove one")]
    DifferentUsers,
    #[error(
        "--broker names no user: write one such as http://USER@HOST:15672, or begin it with kafka:// or nats://"
    )]
    MissingUser,
    #[error("there is no password: use --password-file, or set {PASSWORD}")]
    MissingPassword,
    #[error("--client-cert needs TLS: write --broker https://HOST:PORT, or add --amqp amqps://HOST:PORT")]
    CertificateWithoutTls,
    #[error("{flag} {} can't be read: {source}", .path.display())]
    UnreadableFile { flag: &'static str, path: PathBuf, source: io::Error },
    #[error("{}", explained(.0))]
    Endpoint(#[from] EndpointError),
    #[error(
        "the broker's address names the vhost {in_address:?}, but a pipeline is in {of_pipeline:?}: change \
         spec.vhost, or remove the vhost from the address"
    )]
    OtherVhost { in_address: String, of_pipeline: String },
    #[error(transparent)]
    Connection(BrokerError),
    #[error("{source}: if the management API has another address, {advice}")]
    AssumedManagementPort { source: Box<BrokerError>, advice: String },
    #[error("{}", lines(&.0.to_string()))]
    MissingQueue(#[source] ActionError),
    #[error("{0}: use --broker with a broker user of your own")]
    InaccessibleCredentials(#[source] ActionError),
    #[error("{}", lines(&.0.to_string()))]
    UnusableCredentials(#[source] ActionError),
}

impl BrokerAccessError {
    /// Why the credentials of a broker can't be read, with advice for users who may not read them.
    pub(in crate::cli) fn from_credentials(error: ActionError) -> Self {
        match error {
            ActionError::Forbidden(_) | ActionError::Unavailable(_) => Self::InaccessibleCredentials(error),
            _ => Self::UnusableCredentials(error),
        }
    }
}

/// Formats an endpoint error with flags in place of the Secret keys that it names.
fn explained(error: &EndpointError) -> String {
    let (key, problem, advice) = match error {
        EndpointError::Missing { key, advice } => (*key, "is missing", *advice),
        EndpointError::Invalid { key, problem, advice } => (*key, *problem, *advice),
    };
    let flag = match key {
        "ca.crt" => "--ca",
        "tls.crt" => "--client-cert",
        "tls.key" => "--client-key",
        "username" => "the broker user",
        "token" => "--token-file",
        "password" => "the password",
        "amqpUri" => "--amqp",
        _ => "--broker",
    };
    format!("{flag} {problem}: {advice}")
}
