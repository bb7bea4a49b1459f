//! The flags for NATS, and the variables of its own command-line tool. Both become the keys of a connection Secret.

use std::collections::BTreeMap;
use std::path::PathBuf;

use redrive_brokers::endpoint::BrokerEndpoint;
use redrive_brokers::nats_url::{NatsUrl, format_nats_url};
use redrive_brokers::rabbitmq::EndpointError;

use super::{BrokerAccess, BrokerAccessError, PASSWORD, TYPED_PASSWORD, prompt_once, read_pem, variable};

/// The heading of the flags in the help.
pub(in crate::cli) const HEADING: &str = "NATS";

#[derive(Clone, Debug, Default, clap::Args)]
pub(super) struct NatsArguments {
    /// The credentials file with a user's JWT and seed. Without a login in the flags or the address, Redrive reads
    /// NATS_CREDS, NATS_NKEY, NATS_TOKEN, or NATS_USER and NATS_PASSWORD. For TLS it reads NATS_CA, NATS_CERT and
    /// NATS_KEY.
    #[arg(long, value_name = "FILE", help_heading = HEADING)]
    creds: Option<PathBuf>,

    /// The file with the seed of a user's nkey.
    #[arg(long, value_name = "FILE", help_heading = HEADING)]
    nkey: Option<PathBuf>,

    /// Start TLS before the server's greeting, for a server with handshake_first.
    #[arg(long, help_heading = HEADING)]
    pub(super) tls_first: bool,

    /// The start of the subjects on which the user may receive answers. Default: _INBOX.
    #[arg(long, value_name = "SUBJECT", help_heading = HEADING)]
    inbox_prefix: Option<String>,
}

impl NatsArguments {
    /// The given flags that have values.
    pub(super) fn flags(&self) -> impl Iterator<Item = (&'static str, String)> {
        let to_text = |file: &PathBuf| file.to_string_lossy().into_owned();
        let flags = [
            ("--creds", self.creds.as_ref().map(to_text)),
            ("--nkey", self.nkey.as_ref().map(to_text)),
            ("--inbox-prefix", self.inbox_prefix.clone()),
        ];
        flags.into_iter().filter_map(|(flag, value)| Some((flag, value?)))
    }

    /// For every other broker.
    pub(super) fn refuse(&self) -> Result<(), BrokerAccessError> {
        let flag = self.flags().map(|(flag, _)| flag).next().or(self.tls_first.then_some("--tls-first"));
        flag.map_or(Ok(()), |flag| Err(BrokerAccessError::FlagWithoutNats(flag)))
    }
}

/// The first value for a key counts.
#[derive(Default)]
struct GivenNatsSettings {
    values: BTreeMap<String, Vec<u8>>,
    /// The flag or variable that has set each key.
    origins: BTreeMap<&'static str, &'static str>,
}

impl GivenNatsSettings {
    fn has(&self, key: &str) -> bool {
        self.values.contains_key(key)
    }

    fn add(&mut self, key: &'static str, origin: &'static str, value: Option<impl Into<Vec<u8>>>) {
        if let Some(value) = value.filter(|_| !self.has(key)) {
            self.values.insert(key.to_owned(), value.into());
            self.origins.insert(key, origin);
        }
    }

    /// The error omits the value, which may be the secret itself instead of a file's name.
    fn add_file(
        &mut self,
        key: &'static str,
        origin: &'static str,
        file: Option<PathBuf>,
    ) -> Result<(), BrokerAccessError> {
        let content =
            read_pem(origin, file.as_deref().filter(|_| !self.has(key))).map_err(|error| match error {
                BrokerAccessError::UnreadableFile { source, .. } => {
                    BrokerAccessError::UnreadableNatsFile { origin, source }
                }
                other => other,
            })?;
        self.add(key, origin, content);
        Ok(())
    }

    fn add_file_variable(&mut self, key: &'static str, name: &'static str) -> Result<(), BrokerAccessError> {
        self.add_file(key, name, variable(name).map(PathBuf::from))
    }

    fn add_login_variables(&mut self) -> Result<(), BrokerAccessError> {
        self.add("token", "NATS_TOKEN", variable("NATS_TOKEN"));
        self.add("password", "NATS_PASSWORD", variable("NATS_PASSWORD"));
        // For NATS's own tool too, a user without a password is a token.
        let key = if self.has("password") { "username" } else { "token" };
        self.add(key, "NATS_USER", variable("NATS_USER"));
        self.add_file_variable("creds", "NATS_CREDS")?;
        self.add_file_variable("nkey", "NATS_NKEY")
    }

    fn into_endpoint(self) -> Result<BrokerEndpoint, BrokerAccessError> {
        if let Some((key, _)) = self.values.iter().find(|(_, value)| value.trim_ascii().is_empty()) {
            return Err(self.invalid(key, "is empty", "give it a value, or leave it out"));
        }
        BrokerEndpoint::from_nats_secret(&self.values).map_err(|error| match error {
            EndpointError::Invalid { key, problem, advice } => self.invalid(key, problem, advice),
            EndpointError::Missing { key: "username", .. } => {
                self.invalid("password", "needs a user", "add --username")
            }
            EndpointError::Missing { .. } => BrokerAccessError::IncompleteNatsCertificate,
        })
    }

    fn invalid(&self, key: &str, problem: &'static str, advice: &'static str) -> BrokerAccessError {
        BrokerAccessError::NatsSetting {
            origin: self.origins.get(key).unwrap_or(&"--broker"),
            problem,
            advice,
        }
    }
}

impl BrokerAccess {
    /// The value of `--broker`, if it names NATS. It may contain a login.
    pub(super) fn nats_url(&self) -> Option<&str> {
        self.broker.as_deref().filter(|uri| NatsUrl::is_meant(uri))
    }

    /// The flags that repeat the address without its password or token.
    pub(super) fn nats_address_flags(&self) -> Vec<(&'static str, String)> {
        let Some(url) = self.nats_url().and_then(|url| NatsUrl::parse(url).ok()) else { return Vec::new() };
        let user = url.login.filter(|login| login.password.is_some()).map(|login| ("--username", login.name));
        [("--broker", format_nats_url(&url.servers))].into_iter().chain(user).collect()
    }

    pub(super) fn nats_endpoint(&self, url: &str) -> Result<BrokerEndpoint, BrokerAccessError> {
        self.refuse_flags([("--amqp", self.amqp.is_some())])?;
        self.refuse_flags(self.kafka.flags().map(|(flag, _)| (flag, true)))?;
        let mut settings = GivenNatsSettings::default();
        settings.add("url", "--broker", Some(url));
        settings.add("username", "--username", self.username.clone());
        settings.add("inboxPrefix", "--inbox-prefix", self.nats.inbox_prefix.clone());
        settings.add("tlsFirst", "--tls-first", self.nats.tls_first.then_some("true"));
        for (key, flag, file) in [
            ("creds", "--creds", &self.nats.creds),
            ("nkey", "--nkey", &self.nats.nkey),
            ("token", "--token-file", &self.token_file),
            ("password", "--password-file", &self.password_file),
            ("ca.crt", "--ca", &self.ca),
            ("tls.crt", "--client-cert", &self.client_cert),
            ("tls.key", "--client-key", &self.client_key),
        ] {
            settings.add_file(key, flag, file.clone())?;
        }
        for (key, name) in [("ca.crt", "NATS_CA"), ("tls.crt", "NATS_CERT"), ("tls.key", "NATS_KEY")] {
            settings.add_file_variable(key, name)?;
        }
        if let Some(user) = self.username.as_ref().filter(|_| !settings.has("password")) {
            let password =
                variable(PASSWORD).or_else(|| variable("NATS_PASSWORD")).or_else(|| ask_password(user));
            settings.add(
                "password",
                "the password",
                Some(password.ok_or(BrokerAccessError::MissingPassword)?),
            );
        }
        if !url.contains('@') && !["creds", "nkey", "token", "username"].iter().any(|key| settings.has(key)) {
            settings.add_login_variables()?;
        }
        settings.into_endpoint()
    }
}

fn ask_password(user: &str) -> Option<String> {
    prompt_once(&TYPED_PASSWORD, &format!("Password for {user}"), console::Term::read_secure_line)
}

/// Whether an address has the standard port of NATS, and neither a scheme nor a user.
pub(super) fn is_bare_address(uri: &str) -> bool {
    uri.ends_with(":4222") && !uri.contains(['/', '@'])
}
