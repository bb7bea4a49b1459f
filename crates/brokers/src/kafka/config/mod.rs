//! The addresses and credentials of a Kafka cluster, from a file for Java's tools or kcat, or from a Secret.
//!
//! Each part takes the settings that it honours, and a security setting that is left is refused by name. No error contains a value.

mod certificates;
mod endpoint;
mod error;
mod file;
#[cfg(any(test, fuzzing, feature = "test-util"))]
pub mod fuzz;
mod http;
mod iam;
mod jaas;
mod jks;
mod registry;
mod sasl;
mod secret;
mod settings;
#[cfg(test)]
mod tests;
mod tls;

pub use self::endpoint::{ClientConfig, KafkaEndpoint};
pub(crate) use self::error::ConfigError;
pub(crate) use self::iam::{IamIdentity, IamLogin};
pub(crate) use self::registry::RegistryEndpoint;
pub(crate) use self::sasl::{
    OAuthSettings, PasswordMechanism, Sasl, TokenEndpoint, TokenSource, read_token_file, token_claims,
};
pub use self::secret::SecretSource;
pub(crate) use self::tls::TlsSettings;
