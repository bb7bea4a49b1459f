//! The ways to log in to NATS, other than a client certificate.

use std::collections::BTreeMap;
use std::fmt;

use base64::prelude::{BASE64_URL_SAFE_NO_PAD, Engine as _};
use nkeys::{KeyPair, KeyPairType};

use crate::nats_url::NatsUrlLogin;
use crate::rabbitmq::EndpointError;

const MAX_USER_LENGTH: usize = 100;

/// The keys of a Secret. Empty ones count as absent.
#[derive(Clone, Copy)]
pub(super) struct NatsSecretKeys<'a>(pub(super) &'a BTreeMap<String, Vec<u8>>);

impl<'a> NatsSecretKeys<'a> {
    pub(super) fn bytes(self, key: &str) -> Option<&'a [u8]> {
        self.0.get(key).map(Vec::as_slice).filter(|value| !value.is_empty())
    }

    /// Without the line break at the end of a file.
    pub(super) fn text(self, key: &'static str) -> Result<Option<&'a str>, EndpointError> {
        let text = self.bytes(key).map(str::from_utf8).transpose();
        let text = text.map_err(|_| EndpointError::invalid(key, "is not UTF-8", "write it as plain text"))?;
        Ok(text.map(|text| text.trim_end_matches(['\r', '\n'])))
    }
}

#[derive(Clone, PartialEq, Eq)]
pub(super) enum NatsCredentials {
    Anonymous,
    Password {
        user: String,
        password: String,
    },
    Token(String),
    /// An nkey, with the user's JWT if it is from a credentials file.
    Key {
        user: String,
        seed: String,
        jwt: Option<String>,
    },
}

impl NatsCredentials {
    pub(super) fn parse(
        keys: NatsSecretKeys<'_>,
        in_url: Option<NatsUrlLogin>,
    ) -> Result<Self, EndpointError> {
        let logins = [
            ("url", in_url.map(Self::from_url)),
            ("creds", keys.text("creds")?.map(Self::from_credentials_file).transpose()?),
            ("nkey", keys.text("nkey")?.map(Self::from_seed_file).transpose()?),
            ("token", keys.text("token")?.map(|token| Self::Token(token.to_owned()))),
            ("username", Self::from_password(keys)?),
        ];
        let mut given = logins.into_iter().filter_map(|(key, login)| Some((key, login?)));
        let first = given.next().map_or(Self::Anonymous, |(_, login)| login);
        let advice = "keep one of a credentials file, an nkey, a token, a user, and a login in the address";
        match given.next() {
            Some((key, _)) => Err(EndpointError::invalid(key, "is a second login", advice)),
            None => Ok(first),
        }
    }

    /// For messages and audit records.
    pub(super) fn user(&self) -> &str {
        match self {
            Self::Anonymous => "anonymous",
            Self::Token(_) => "token",
            Self::Password { user, .. } | Self::Key { user, .. } => user,
        }
    }

    fn from_url(login: NatsUrlLogin) -> Self {
        match login.password {
            Some(password) => Self::Password { user: login.name, password },
            None => Self::Token(login.name),
        }
    }

    fn from_password(keys: NatsSecretKeys<'_>) -> Result<Option<Self>, EndpointError> {
        let missing =
            |key| EndpointError::Missing { key, advice: "give both a user and a password, or neither" };
        match (keys.text("username")?, keys.text("password")?) {
            (None, None) => Ok(None),
            (Some(user), Some(password)) => {
                Ok(Some(Self::Password { user: user.into(), password: password.into() }))
            }
            (Some(_), None) => Err(missing("password")),
            (None, Some(_)) => Err(missing("username")),
        }
    }

    fn from_seed_file(file: &str) -> Result<Self, EndpointError> {
        let invalid =
            EndpointError::invalid("nkey", "has no seed of a user", "use the key that starts with SU");
        let (seed, user) = find_seed(file).ok_or(invalid)?;
        Ok(Self::Key { user, seed, jwt: None })
    }

    fn from_credentials_file(file: &str) -> Result<Self, EndpointError> {
        let advice = "use the whole output of nsc generate creds";
        let invalid = EndpointError::invalid("creds", "lacks a user's JWT or seed", advice);
        let jwt = file.lines().map(str::trim).find(|line| line.starts_with("eyJ"));
        let (jwt, (seed, public_key)) = jwt.zip(find_seed(file)).ok_or(invalid)?;
        Ok(Self::Key { user: name_in_jwt(jwt).unwrap_or(public_key), seed, jwt: Some(jwt.to_owned()) })
    }
}

impl fmt::Debug for NatsCredentials {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_struct("NatsCredentials").field("user", &self.user()).finish_non_exhaustive()
    }
}

/// The seed and its public key.
fn find_seed(file: &str) -> Option<(String, String)> {
    let seed = file.lines().map(str::trim).find(|line| line.starts_with("SU"))?;
    let pair = KeyPair::from_seed(seed).ok().filter(|pair| pair.key_pair_type() == KeyPairType::User)?;
    Some((seed.to_owned(), pair.public_key()))
}

fn name_in_jwt(jwt: &str) -> Option<String> {
    let claims = BASE64_URL_SAFE_NO_PAD.decode(jwt.split('.').nth(1)?).ok()?;
    let claims: serde_json::Value = serde_json::from_slice(&claims).ok()?;
    claims["name"].as_str().filter(|name| (1..=MAX_USER_LENGTH).contains(&name.len())).map(str::to_owned)
}
