//! Credentials for a broker: from flags and variables, or from a pipeline's Secret.

pub(in crate::cli) mod address;
mod error;
pub(in crate::cli) mod kafka;
mod missing_dlq;
pub(in crate::cli) mod nats;
mod sqs;

use std::io::{self, IsTerminal as _};
use std::path::{Path, PathBuf};
use std::sync::OnceLock;

use console::Term;
use redrive_brokers::endpoint::BrokerEndpoint;
use redrive_brokers::interface::{BrokerError, Capabilities};
use redrive_brokers::nats_url::NatsUrl;
use redrive_brokers::rabbitmq::Endpoint;
use redrive_brokers::rabbitmq::connection::EndpointParts;
use redrive_brokers::text_file;
use redrive_brokers::text_file::NotText;
use redrive_dead_letter::message::broker::BrokerKind;
use redrive_dead_letter::sqs::format::address::SqsAddress;
use redrive_resources::{Broker, KafkaBroker, NatsBroker, RetryPipeline, SqsBroker};

use self::address::GivenAddress;
pub(in crate::cli) use self::error::BrokerAccessError;
use self::kafka::KafkaArguments;
use self::nats::NatsArguments;
use crate::actions::access::cluster::Connected;
use crate::actions::access::credentials;
use crate::actions::access::port_forward::ReachedBroker;
use crate::actions::error::ActionError;
use crate::cli::render::escape::clean;
use crate::cli::render::suggested_command::SuggestedCommand;

/// The variable with the password of the broker user.
const PASSWORD: &str = "REDRIVE_BROKER_PASSWORD";

/// The cached answers to the prompts. A command may connect to its one broker several times.
static TYPED_USER: OnceLock<Option<String>> = OnceLock::new();
static TYPED_PASSWORD: OnceLock<Option<String>> = OnceLock::new();

/// Flags for a broker and a user on it.
#[derive(Clone, Debug, Default, clap::Args)]
pub(in crate::cli) struct BrokerAccess {
    /// RabbitMQ's management UI as http://USER@HOST:15672, or kafka://HOST:PORT, sqs://REGION or nats://HOST:PORT.
    /// RabbitMQ also accepts an AMQP URL, and Amazon SQS a queue's URL or ARN. For NATS with TLS, write
    /// tls://HOST:PORT. Separate several servers of NATS with commas.
    #[arg(long, value_name = "URI", help_heading = "Broker")]
    broker: Option<String>,

    /// RabbitMQ's AMQP address, such as amqp://HOST:5672. Default: the same host, and the port that the broker reports
    /// or the standard port.
    #[arg(long, value_name = "URI", help_heading = "Broker")]
    amqp: Option<String>,

    /// The broker user. Default: the one in --broker.
    #[arg(long, value_name = "NAME", help_heading = "Broker")]
    username: Option<String>,

    /// The file with the user's password. Default: the environment variable REDRIVE_BROKER_PASSWORD, the password in
    /// the address, or a prompt.
    #[arg(long, value_name = "FILE", help_heading = "Broker")]
    password_file: Option<PathBuf>,

    /// The file with an OAuth 2 access token for RabbitMQ or a token of NATS, instead of a user and a password.
    #[arg(long, value_name = "FILE", help_heading = "Broker", conflicts_with_all = ["username", "password_file"])]
    token_file: Option<PathBuf>,

    /// The only certificate authorities to trust, as a PEM file. Default: the system's.
    #[arg(long, value_name = "FILE", help_heading = "Broker")]
    ca: Option<PathBuf>,

    /// The client certificate for a broker that requires one, as a PEM file.
    #[arg(long, value_name = "FILE", help_heading = "Broker", requires = "client_key")]
    client_cert: Option<PathBuf>,

    /// The unencrypted private key of --client-cert, as a PEM file.
    #[arg(long, value_name = "FILE", help_heading = "Broker", requires = "client_cert")]
    client_key: Option<PathBuf>,

    #[command(flatten)]
    pub(in crate::cli) kafka: KafkaArguments,

    #[command(flatten)]
    nats: NatsArguments,

    /// The SQS address that `--broker` and `--queue` name together.
    #[arg(skip)]
    queue_address: OnceLock<SqsAddress>,
}

impl BrokerAccess {
    /// Whether a flag names the broker.
    pub(in crate::cli) fn is_given(&self) -> bool {
        self.is_sqs() || self.kafka_url().is_some() || self.broker.as_ref().is_some_and(|uri| !uri.is_empty())
    }

    /// Fills unset flags from REDRIVE_BROKER_URI, REDRIVE_BROKER_AMQP_URI and REDRIVE_BROKER_CA. Not for commands that
    /// use the broker of a pipeline in the cluster, which may be a different broker.
    pub(in crate::cli) fn or_environment(self) -> Self {
        if self.is_sqs() {
            return self;
        }
        let given = |text: Option<String>| text.filter(|text| !text.is_empty());
        let of_kafka = self.kafka_url().map(str::to_owned);
        let broker = given(self.broker).or_else(|| variable("REDRIVE_BROKER_URI")).or(of_kafka);
        if broker.as_deref().is_some_and(SqsAddress::is_meant) {
            return Self { broker, ..self };
        }
        let needs_amqp = |uri: &&String| {
            !kafka::is_kafka_url(uri)
                && !NatsUrl::is_meant(uri)
                && !GivenAddress::parse("--broker", uri).is_ok_and(|given| given.is_amqp())
        };
        let amqp = given(self.amqp)
            .or_else(|| broker.as_ref().filter(needs_amqp).and(variable("REDRIVE_BROKER_AMQP_URI")));
        let ca = self.ca.filter(|file| !file.as_os_str().is_empty());
        let ca = ca.or_else(|| variable("REDRIVE_BROKER_CA").map(PathBuf::from));
        Self { broker, amqp, ca, ..self }
    }

    /// Known without a connection, so that a command can refuse its flags first.
    pub(in crate::cli) fn capabilities(&self) -> Capabilities {
        if self.is_sqs() {
            Capabilities::SQS
        } else if self.kafka_url().is_some() {
            Capabilities::KAFKA
        } else if self.nats_url().is_some() {
            Capabilities::NATS
        } else {
            Capabilities::RABBITMQ
        }
    }

    /// Fails for the first flag that is paired with `true`.
    pub(in crate::cli) fn refuse_flags(
        &self,
        flags: impl IntoIterator<Item = (&'static str, bool)>,
    ) -> Result<(), BrokerAccessError> {
        refuse_flags(self.capabilities(), flags)
    }

    /// The broker that the flags name, of any product. It is no error if the broker is down.
    pub(in crate::cli) async fn any_endpoint(&self) -> Result<Option<BrokerEndpoint>, BrokerAccessError> {
        if let Some(endpoint) = self.other_endpoint()? {
            return Ok(Some(endpoint));
        }
        let Some(endpoint) = self.endpoint()? else { return Ok(None) };
        Ok(Some(self.with_amqp_port(endpoint).await.into()))
    }

    /// The broker that the flags name, unless it is RabbitMQ.
    fn other_endpoint(&self) -> Result<Option<BrokerEndpoint>, BrokerAccessError> {
        if let Some(url) = self.nats_url() {
            return self.nats_endpoint(url).map(Some);
        }
        self.nats.refuse()?;
        match self.sqs_address()? {
            Some(address) => self.sqs_endpoint(&address).map(Some),
            None => self.kafka_url().map(|url| self.kafka_endpoint(url)).transpose(),
        }
    }

    /// The first given flag that belongs to the address in `--broker`.
    fn login_flag(&self) -> Option<&'static str> {
        let flags = [
            ("--amqp", self.amqp.is_some()),
            ("--username", self.username.is_some()),
            ("--password-file", self.password_file.is_some()),
            ("--token-file", self.token_file.is_some()),
            ("--client-cert", self.client_cert.is_some()),
        ];
        flags.into_iter().find_map(|(flag, is_given)| is_given.then_some(flag))
    }

    /// The RabbitMQ broker that the flags name. Errors omit the address, which may contain a password.
    pub(in crate::cli) fn endpoint(&self) -> Result<Option<Endpoint>, BrokerAccessError> {
        if self.capabilities() != Capabilities::RABBITMQ {
            return Err(BrokerAccessError::NeedsRabbitMq);
        }
        if let Some((flag, _)) = self.kafka.flags().next() {
            return Err(BrokerAccessError::FlagWithoutKafka(flag));
        }
        self.nats.refuse()?;
        let Some(uri) = &self.broker else {
            return match self.login_flag() {
                Some(flag) => Err(BrokerAccessError::FlagWithoutBroker(flag)),
                None => Ok(None),
            };
        };
        self.parse(uri).map(Some)
    }

    /// Like [`Self::endpoint`], but fails without `--broker`.
    pub(in crate::cli) fn required_endpoint(&self) -> Result<Endpoint, BrokerAccessError> {
        self.endpoint()?.ok_or(BrokerAccessError::MissingBroker)
    }

    /// Connects to the broker of the flags. From then on, the command's output has that broker's words.
    pub(in crate::cli) async fn connect(&self) -> Result<ReachedBroker, BrokerAccessError> {
        let Some(endpoint) = self.other_endpoint()? else { return self.connect_to_rabbitmq().await };
        let broker = ReachedBroker::direct(endpoint);
        broker.client().id().await.map_err(BrokerAccessError::Connection)?;
        Ok(broker)
    }

    /// As [`Self::required_endpoint`], with the AMQP port that the broker reports.
    pub(in crate::cli) async fn connect_to_rabbitmq(&self) -> Result<ReachedBroker, BrokerAccessError> {
        let mut endpoint = self.required_endpoint()?;
        let Err(error) = self.ask_amqp_port(&mut endpoint).await else {
            return Ok(ReachedBroker::direct(endpoint));
        };
        let is_wrong_port = error.concerns_connection() && !matches!(error, BrokerError::Unauthorized { .. });
        Err(match self.addresses().find(|(_, given)| given.is_amqp() && is_wrong_port) {
            Some((_, given)) => BrokerAccessError::AssumedManagementPort {
                source: Box::new(error),
                advice: given.management_advice(),
            },
            None => BrokerAccessError::Connection(error),
        })
    }

    /// Connects to the broker of the flags or environment variables, and returns it with the vhost and the queue's
    /// name. The vhost is `vhost`, else that in the address, else `/`. If the queue does not exist, the error suggests
    /// the nearest name.
    pub(in crate::cli) async fn find_queue(
        &self,
        vhost: Option<&str>,
        queue: &str,
    ) -> Result<(ReachedBroker, String, String), BrokerAccessError> {
        let queue = self.resolve_queue(queue)?;
        let access = self.clone().or_environment();
        let has_vhosts = access.capabilities().has_vhosts;
        access.refuse_flags([("--vhost", vhost.is_some() && !has_vhosts)])?;
        let default = if has_vhosts { "/" } else { "" };
        let vhost = vhost.map(str::to_owned).or_else(|| access.vhost()).unwrap_or_else(|| default.to_owned());
        let broker = access.connect().await?;
        access
            .require_queue(&*broker.client(), &vhost, &queue)
            .await
            .map_err(BrokerAccessError::MissingQueue)?;
        Ok((broker, vhost, queue))
    }

    /// Sets the AMQP port that the broker reports. Ignores errors, for commands that start even if the broker is down.
    pub(in crate::cli) async fn with_amqp_port(&self, mut endpoint: Endpoint) -> Endpoint {
        let _ = self.ask_amqp_port(&mut endpoint).await;
        endpoint
    }

    async fn ask_amqp_port(&self, endpoint: &mut Endpoint) -> Result<(), BrokerError> {
        if self.amqp.is_none() {
            let reported =
                ReachedBroker::direct(endpoint.clone()).management()?.amqp_listener(endpoint).await?;
            if !self.addresses().any(|(_, given)| given.is_amqp()) {
                endpoint.amqp = reported;
            }
        }
        Ok(())
    }

    /// The vhost that an address names. Without a user, `--amqp` names only a listener, as in a Secret.
    pub(in crate::cli) fn vhost(&self) -> Option<String> {
        self.addresses()
            .find_map(|(flag, given)| given.vhost.filter(|_| flag == "--broker" || given.user.is_some()))
    }

    /// Fails if an address names a different vhost than that of the pipeline which the command would change.
    pub(in crate::cli) fn require_vhost(&self, of_pipeline: &str) -> Result<(), BrokerAccessError> {
        match self.vhost().filter(|vhost| vhost != of_pipeline) {
            Some(in_address) => {
                Err(BrokerAccessError::OtherVhost { in_address, of_pipeline: of_pipeline.to_owned() })
            }
            None => Ok(()),
        }
    }

    /// The queue, if `--broker` is the address of its page in the management UI, or its URL or ARN.
    pub(in crate::cli) fn queue(&self) -> Option<String> {
        if self.is_sqs() {
            // `find_queue` reports why an address is invalid.
            return self.only_queue(None).unwrap_or_else(|_| self.broker.clone());
        }
        self.addresses().find_map(|(_, given)| given.queue)
    }

    /// A command for a queue of this broker. It contains no password.
    pub(in crate::cli) fn command(&self, name: &str, vhost: &str, queue: &str) -> SuggestedCommand {
        self.command_with(&[name], vhost, queue)
    }

    /// As [`Self::command`], with positional arguments after the name.
    pub(in crate::cli) fn command_with(&self, words: &[&str], vhost: &str, queue: &str) -> SuggestedCommand {
        let user = self.username.as_ref().or_else(|| TYPED_USER.get()?.as_ref());
        let files = [
            ("--password-file", &self.password_file),
            ("--token-file", &self.token_file),
            ("--ca", &self.ca),
            ("--client-cert", &self.client_cert),
            ("--client-key", &self.client_key),
        ];
        SuggestedCommand::new(words)
            .with(self.addresses().map(|(flag, given)| (flag, given.to_printable())))
            .with(self.kafka_url().map(|url| ("--broker", url)))
            .with(self.sqs_address().ok().flatten().map(|address| ("--broker", address.url())))
            .with(self.nats_address_flags())
            .with(self.kafka.flags())
            .with(self.nats.flags())
            .with_switch("--tls-first", self.nats.tls_first)
            .with(user.map(|user| ("--username", user)))
            .with(files.into_iter().filter_map(|(flag, file)| Some((flag, file.as_ref()?.to_string_lossy()))))
            .with((!vhost.is_empty()).then_some(("--vhost", vhost)))
            .with((!queue.is_empty()).then_some(("--queue", queue)))
    }

    /// The valid addresses with their flags. [`Self::endpoint`] reports the others.
    fn addresses(&self) -> impl Iterator<Item = (&'static str, GivenAddress)> {
        let flags = [("--broker", &self.broker), ("--amqp", &self.amqp)];
        flags
            .into_iter()
            .filter(|_| self.capabilities() == Capabilities::RABBITMQ)
            .filter_map(|(flag, uri)| Some((flag, GivenAddress::parse(flag, uri.as_ref()?).ok()?)))
    }

    /// Reaches the broker that the flags name, or else the broker that the pipeline uses for replays.
    pub(in crate::cli) async fn reach(
        &self,
        cluster: &Connected,
        pipeline: &RetryPipeline,
    ) -> Result<ReachedBroker, BrokerAccessError> {
        self.reach_with(cluster, pipeline, &pipeline.spec.broker_for_replays())
            .await
            .map_err(BrokerAccessError::from_credentials)
    }

    /// Like [`Self::reach`], with a specific connection of the pipeline.
    pub(in crate::cli) async fn reach_with(
        &self,
        cluster: &Connected,
        pipeline: &RetryPipeline,
        broker: &Broker,
    ) -> Result<ReachedBroker, ActionError> {
        let given = self.endpoint_for(pipeline).await;
        let endpoint = match given.map_err(|error| ActionError::Invalid(error.to_string()))? {
            Some(endpoint) => endpoint,
            None => credentials::of_broker(cluster, pipeline, broker).await?,
        };
        ReachedBroker::through(cluster, endpoint).await
    }

    /// Flags replace only the address and the credentials of a pipeline.
    async fn endpoint_for(
        &self,
        pipeline: &RetryPipeline,
    ) -> Result<Option<BrokerEndpoint>, BrokerAccessError> {
        let of_pipeline = pipeline.spec.broker.capabilities();
        if self.is_given() && self.capabilities() != of_pipeline {
            return Err(BrokerAccessError::OtherProduct(of_pipeline.words.product));
        }
        if let Some(endpoint) = self.sqs_endpoint_for(&pipeline.spec)? {
            return Ok(Some(endpoint));
        }
        self.with_topics_of(&pipeline.spec)?.any_endpoint().await
    }

    /// The suffix of an error that names the Secret or RabbitmqCluster of the connection. Empty if flags override it.
    pub(in crate::cli) fn connection_note(&self, broker: &Broker) -> String {
        match broker {
            _ if self.is_given() => String::new(),
            Broker::SecretRef(secret)
            | Broker::Kafka(KafkaBroker { secret_ref: secret, .. })
            | Broker::Nats(NatsBroker { secret_ref: secret, .. })
            | Broker::Sqs(SqsBroker { secret_ref: Some(secret), .. }) => {
                format!(" (connection from the Secret {})", secret.name)
            }
            Broker::Sqs(_) => " (connection with your own AWS credentials)".to_owned(),
            Broker::ClusterRef(cluster) => format!(" (connection from the RabbitmqCluster {})", cluster.name),
        }
    }

    fn parse(&self, uri: &str) -> Result<Endpoint, BrokerAccessError> {
        let has_no_login = self.username.is_none() && self.token_file.is_none() && self.amqp.is_none();
        if has_no_login && kafka::is_bare_address(uri) {
            return Err(BrokerAccessError::MissingKafkaScheme);
        }
        if has_no_login && nats::is_bare_address(uri) {
            return Err(BrokerAccessError::MissingNatsScheme);
        }
        let broker = GivenAddress::parse("--broker", uri)?;
        let amqp = self.amqp.as_deref().filter(|uri| !uri.trim().is_empty());
        let amqp = amqp.map(|uri| GivenAddress::parse("--amqp", uri)).transpose()?;
        if broker.is_amqp() && amqp.is_some() {
            return Err(BrokerAccessError::TwoAmqpAddresses);
        }
        let uri = broker.management_uri()?;
        let named = self.addresses().find_map(|(flag, given)| Some((flag, given.user?)));
        let token = self.token_file.as_ref().map(|file| read_secret("--token-file", file)).transpose()?;
        let (user, password) = match (&token, named) {
            (Some(_), Some((flag, _))) => return Err(BrokerAccessError::UserWithToken(flag)),
            (Some(_), None) => Default::default(),
            (None, named) => self.user_and_password(named.map(|(_, user)| user))?,
        };
        let ca = read_pem("--ca", self.ca.as_deref())?;
        let certificate = read_pem("--client-cert", self.client_cert.as_deref())?;
        let key = read_pem("--client-key", self.client_key.as_deref())?;
        let parts = EndpointParts {
            uri: &uri,
            amqp_uri: amqp.as_ref().map(|given| given.url.as_str()),
            username: &user,
            password: &password,
            ca: ca.as_deref(),
            certificate: certificate.as_deref(),
            key: key.as_deref(),
        };
        let endpoint = Endpoint::with_token(parts, token.as_deref())?;
        if endpoint.identity.is_some() && !endpoint.management.tls && !endpoint.amqp.tls {
            return Err(BrokerAccessError::CertificateWithoutTls);
        }
        self.token_file.iter().for_each(|file| endpoint.credentials.renew_from(file));
        Ok(endpoint)
    }

    fn user_and_password(&self, in_address: Option<String>) -> Result<(String, String), BrokerAccessError> {
        if self.addresses().any(|(_, given)| given.user.is_some() && given.user != in_address) {
            return Err(BrokerAccessError::DifferentUsers);
        }
        let read_line = |_: &Term| io::stdin().lines().next().unwrap_or_else(|| Ok(String::new()));
        let user = (self.username.clone().or(in_address).filter(|user| !user.is_empty()))
            .or_else(|| prompt_once(&TYPED_USER, "Broker user", read_line))
            .ok_or(BrokerAccessError::MissingUser)?;
        let password = match &self.password_file {
            Some(file) => read_secret("--password-file", file)?,
            None => variable(PASSWORD)
                .or_else(|| self.addresses().find_map(|(_, given)| given.password))
                .or_else(|| {
                    prompt_once(&TYPED_PASSWORD, &format!("Password for {user}"), Term::read_secure_line)
                })
                .ok_or(BrokerAccessError::MissingPassword)?,
        };
        Ok((user, password))
    }
}

/// Fails for the first flag that is paired with `true`, because it does not apply to this broker.
pub(in crate::cli) fn refuse_flags(
    broker: Capabilities,
    flags: impl IntoIterator<Item = (&'static str, bool)>,
) -> Result<(), BrokerAccessError> {
    match flags.into_iter().find(|(_, is_refused)| *is_refused) {
        Some((flag, _)) => Err(BrokerAccessError::InapplicableFlag { flag, product: broker.words.product }),
        None => Ok(()),
    }
}

/// A broker with a ledger identifies each message by its position.
pub(in crate::cli) fn check_message_ids(
    broker: Capabilities,
    ids: &[String],
) -> Result<(), BrokerAccessError> {
    let is_number = |text: &str| text.parse::<u64>().is_ok();
    let is_position = |id: &str| {
        id.split_once(':').is_some_and(|(partition, offset)| is_number(partition) && is_number(offset))
    };
    match ids.iter().find(|id| broker.kind == BrokerKind::Kafka && !is_position(id)) {
        Some(id) => Err(BrokerAccessError::NotPosition(id.clone())),
        None => Ok(()),
    }
}

/// `None` without a terminal or an answer.
fn prompt_once(
    answer: &OnceLock<Option<String>>,
    question: &str,
    read: fn(&Term) -> io::Result<String>,
) -> Option<String> {
    let ask = || {
        let terminal =
            Some(Term::stderr()).filter(|terminal| terminal.is_term() && io::stdin().is_terminal())?;
        terminal.write_str(&format!("{}: ", clean(question))).ok()?;
        read(&terminal).ok().filter(|text| !text.is_empty())
    };
    answer.get_or_init(ask).clone()
}

/// Reads an environment variable. An empty value counts as unset.
fn variable(name: &str) -> Option<String> {
    std::env::var(name).ok().filter(|text| !text.is_empty())
}

/// Reads a password or token file without the trailing line break that editors and `echo` add.
fn read_secret(flag: &'static str, file: &Path) -> Result<String, BrokerAccessError> {
    text_file::read(file)
        .map(|text| text.trim_end_matches(['\r', '\n']).to_owned())
        .map_err(|source| BrokerAccessError::UnreadableFile { flag, path: file.to_owned(), source })
}

/// Reads a PEM file, and returns it in UTF-8.
fn read_pem(flag: &'static str, file: Option<&Path>) -> Result<Option<Vec<u8>>, BrokerAccessError> {
    const NOT_PEM: &str = "it is not UTF-8 text: save it as UTF-8, and convert DER or PKCS#12 to PEM";
    let Some(file) = file else { return Ok(None) };
    let unreadable = |source| BrokerAccessError::UnreadableFile { flag, path: file.to_owned(), source };
    let bytes = std::fs::read(file).map_err(unreadable)?;
    let text = text_file::decode(&bytes).map_err(|NotText| unreadable(io::Error::other(NOT_PEM)))?;
    Ok(Some(text.as_bytes().to_vec()))
}

#[cfg(test)]
mod tests;

/// Whether a command for topologies refuses the flags under this heading of its help.
pub(in crate::cli) fn is_refused_heading(heading: &str, command: &str) -> bool {
    heading == kafka::HEADING || heading == nats::HEADING && command == "import"
}
