//! Credentials for a broker: from flags and variables, or from a pipeline's Secret.

use std::path::PathBuf;

use percent_encoding::percent_decode_str;
use reqwest::Url;

use crate::actions::cluster::Connected;
use crate::actions::credentials;
use crate::actions::error::ActionError;
use crate::actions::port_forward::ReachedBroker;
use crate::api::{Broker, RetryPipeline};
use crate::broker::connection::{EndpointParts, parse_token};
use crate::broker::{Endpoint, EndpointError};

/// The variable with the password of the broker user.
const PASSWORD: &str = "REDRIVE_BROKER_PASSWORD";

/// Flags for a broker and a user on it.
#[derive(Clone, Debug, Default, clap::Args)]
pub(super) struct BrokerAccess {
    /// The broker: the address of its management API, such as http://USER@HOST:15672.
    #[arg(long, visible_alias = "broker-uri", value_name = "URI", help_heading = "Broker")]
    broker: Option<String>,

    /// The broker's AMQP address, such as amqp://HOST:5672. Default: the same host, standard port.
    #[arg(long, visible_alias = "amqp-uri", value_name = "URI", help_heading = "Broker")]
    amqp: Option<String>,

    /// The broker user. Default: the one in --broker.
    #[arg(long, value_name = "NAME", help_heading = "Broker")]
    username: Option<String>,

    /// The file with the user's password. Default: the environment variable REDRIVE_BROKER_PASSWORD.
    #[arg(long, value_name = "FILE", help_heading = "Broker")]
    password_file: Option<PathBuf>,

    /// The file with an OAuth 2 access token, instead of a user and a password.
    #[arg(long, value_name = "FILE", help_heading = "Broker", conflicts_with_all = ["username", "password_file"])]
    token_file: Option<PathBuf>,

    /// The only certificate authorities to trust, as a PEM file. Default: the system's.
    #[arg(long, value_name = "FILE", help_heading = "Broker")]
    ca: Option<PathBuf>,
}

impl BrokerAccess {
    /// Whether a flag names the broker.
    pub(super) fn is_given(&self) -> bool {
        self.broker.as_ref().is_some_and(|uri| !uri.is_empty())
    }

    /// Adds what is missing from REDRIVE_BROKER_URI, REDRIVE_BROKER_AMQP_URI and REDRIVE_BROKER_CA. Only for commands
    /// that don't read the broker of a pipeline in the cluster: that one may be another.
    pub(super) fn or_environment(self) -> Self {
        let given = |text: Option<String>| text.filter(|text| !text.is_empty());
        let broker = given(self.broker).or_else(|| variable("REDRIVE_BROKER_URI"));
        let amqp =
            given(self.amqp).or_else(|| broker.as_ref().and_then(|_| variable("REDRIVE_BROKER_AMQP_URI")));
        let ca = self.ca.filter(|file| !file.as_os_str().is_empty());
        let ca = ca.or_else(|| variable("REDRIVE_BROKER_CA").map(PathBuf::from));
        Self { broker, amqp, ca, ..self }
    }

    /// The broker that the flags name. No message repeats the address, which may hold a password.
    pub(super) fn endpoint(&self) -> Result<Option<Endpoint>, String> {
        let Some(uri) = &self.broker else {
            let others = [
                ("--amqp", self.amqp.is_some()),
                ("--username", self.username.is_some()),
                ("--password-file", self.password_file.is_some()),
                ("--token-file", self.token_file.is_some()),
            ];
            return match others.into_iter().find(|(_, is_given)| *is_given) {
                Some((flag, _)) => Err(format!("{flag} needs --broker")),
                None => Ok(None),
            };
        };
        self.parse(uri).map(Some)
    }

    /// `first` with the token that the file has now. A pipe can be read only once.
    pub(super) fn with_current_token(&self, first: &Endpoint) -> Result<Endpoint, String> {
        let Some(file) = self.token_file.as_ref().filter(|file| file.is_file()) else {
            return Ok(first.clone());
        };
        let credentials =
            parse_token(&read_secret("--token-file", file)?).map_err(|error| explained(&error))?;
        Ok(Endpoint { credentials, ..first.clone() })
    }

    /// As [`Self::endpoint`], for commands that need one.
    pub(super) fn required_endpoint(&self) -> Result<Endpoint, String> {
        let missing =
            "--broker is missing: write one such as http://USER@HOST:15672, or set REDRIVE_BROKER_URI";
        self.endpoint()?.ok_or_else(|| missing.to_owned())
    }

    /// The broker of a pipeline: the one that the flags name, or else that of its connection.
    pub(super) async fn reach(
        &self,
        cluster: &Connected,
        pipeline: &RetryPipeline,
    ) -> Result<ReachedBroker, String> {
        self.reach_with(cluster, pipeline, &pipeline.spec.broker_for_replays()).await.map_err(with_advice)
    }

    /// As [`Self::reach`], with a certain connection of the pipeline.
    pub(super) async fn reach_with(
        &self,
        cluster: &Connected,
        pipeline: &RetryPipeline,
        broker: &Broker,
    ) -> Result<ReachedBroker, ActionError> {
        let endpoint = match self.endpoint().map_err(ActionError::Invalid)? {
            Some(endpoint) => endpoint,
            None => credentials::of_broker(cluster, pipeline, broker).await?,
        };
        ReachedBroker::through(cluster, endpoint).await
    }

    /// Adds to an error where [`Self::reach`] has found the connection.
    pub(super) fn explain(&self, pipeline: &RetryPipeline, error: String) -> String {
        self.explain_for(&pipeline.spec.broker_for_replays(), error)
    }

    /// Adds to an error where the connection is from, unless flags have replaced it.
    pub(super) fn explain_for(&self, broker: &Broker, error: String) -> String {
        match broker {
            _ if self.is_given() => error,
            Broker::SecretRef(secret) => format!("{error} (connection from the Secret {})", secret.name),
            Broker::ClusterRef(cluster) => {
                format!("{error} (connection from the RabbitmqCluster {})", cluster.name)
            }
        }
    }

    fn parse(&self, uri: &str) -> Result<Endpoint, String> {
        let with_scheme = if uri.contains("://") { uri.to_owned() } else { format!("http://{uri}") };
        let mut url = Url::parse(&with_scheme)
            .map_err(|_| "--broker is not a URL: write one such as http://USER@HOST:15672".to_owned())?;
        let token = self.token_file.as_ref().map(|file| read_secret("--token-file", file)).transpose()?;
        if token.is_some() && !url.username().is_empty() {
            return Err("--broker names a user, and --token-file replaces it: remove one of them".to_owned());
        }
        let (user, password) =
            if token.is_some() { Default::default() } else { self.user_and_password(&url)? };
        let ca = self.ca.as_ref().map(|file| {
            std::fs::read(file).map_err(|error| format!("--ca {} can't be read: {error}", file.display()))
        });
        let ca = ca.transpose()?;
        // Both fail only for URLs without a host, which the endpoint refuses.
        let _ = url.set_username("");
        let _ = url.set_password(None);
        let parts = EndpointParts {
            uri: url.as_str(),
            amqp_uri: self.amqp.as_deref(),
            username: &user,
            password: &password,
            ca: ca.as_deref(),
            ..EndpointParts::default()
        };
        Endpoint::with_token(parts, token.as_deref()).map_err(|error| explained(&error))
    }

    fn user_and_password(&self, url: &Url) -> Result<(String, String), String> {
        let decoded = |text: &str| percent_decode_str(text).decode_utf8_lossy().into_owned();
        let user = self.username.clone().unwrap_or_else(|| decoded(url.username()));
        if user.is_empty() {
            return Err("--broker names no user: write one such as http://USER@HOST:15672".to_owned());
        }
        let password = match &self.password_file {
            Some(file) => read_secret("--password-file", file)?,
            None => variable(PASSWORD)
                .or_else(|| url.password().map(decoded))
                .ok_or_else(|| format!("there is no password: use --password-file, or set {PASSWORD}"))?,
        };
        Ok((user, password))
    }
}

/// A variable; an empty one counts as not set.
fn variable(name: &str) -> Option<String> {
    std::env::var(name).ok().filter(|text| !text.is_empty())
}

/// Editors and `echo` end the file with a line break.
fn read_secret(flag: &str, file: &PathBuf) -> Result<String, String> {
    std::fs::read_to_string(file)
        .map(|text| text.trim_end_matches(['\r', '\n']).to_owned())
        .map_err(|error| format!("{flag} {} can't be read: {error}", file.display()))
}

/// An endpoint's error names keys of a Secret; here they come from flags.
fn explained(error: &EndpointError) -> String {
    let (key, problem, advice) = match error {
        EndpointError::Missing { key, advice } => (*key, "is missing", *advice),
        EndpointError::Invalid { key, problem, advice } => (*key, *problem, *advice),
    };
    if problem == "contains credentials" {
        return "--amqp (or REDRIVE_BROKER_AMQP_URI) contains credentials: remove them, the user of --broker is used".to_owned();
    }
    let flag = match key {
        "ca.crt" => "--ca",
        "username" => "the broker user",
        "token" => "--token-file",
        "password" => "the password",
        "amqpUri" => "--amqp",
        _ => "--broker",
    };
    format!("{flag} {problem}: {advice}")
}

/// Why the credentials of a broker can't be read, with advice for users who may not read them.
pub(super) fn with_advice(error: ActionError) -> String {
    match error {
        ActionError::Forbidden(why) | ActionError::Unavailable(why) => {
            format!("{why}: use --broker with a broker user of your own")
        }
        other => other.into(),
    }
}
