//! A connection as files: the form in which a replay worker's pod receives a Secret.

#[cfg(feature = "kafka")]
mod kafka;
mod nats;
#[cfg(feature = "sqs")]
mod sqs;

use std::collections::BTreeMap;
use std::error::Error;
use std::path::Path;

use redrive_brokers::endpoint::BrokerEndpoint;
use redrive_brokers::rabbitmq::{Credentials, Endpoint};

/// A whole connection to Kafka, whose settings have no fixed list of names.
const KAFKA_KEY: &str = "kafka.json";
const SQS_KEY: &str = "sqs.json";
const NATS_KEY: &str = "nats.json";

/// The keys of a connection, which are the names of its files too. Every connection has the first.
pub(super) const KEYS: [&str; 11] = [
    "uri", "amqpUri", "username", "password", "token", "ca.crt", "tls.crt", "tls.key", KAFKA_KEY, SQS_KEY,
    NATS_KEY,
];

/// Why no connection can be read from a directory.
#[derive(Debug, thiserror::Error)]
pub(crate) enum ConnectionFilesError {
    /// A file can't be read.
    #[error("{file} can't be read: {source}")]
    Unreadable {
        /// The file's path.
        file: String,
        /// The operating system's error.
        #[source]
        source: std::io::Error,
    },
    /// The files do not describe a valid connection.
    #[error("{directory} holds no connection: {source}")]
    Invalid {
        /// The directory's path.
        directory: String,
        /// The invalid key and the expected value.
        #[source]
        source: Box<dyn Error + Send + Sync>,
    },
}

/// The data of a connection Secret for this endpoint.
pub(crate) fn data(endpoint: &BrokerEndpoint) -> BTreeMap<&'static str, Vec<u8>> {
    match endpoint {
        BrokerEndpoint::RabbitMq(endpoint) => rabbitmq_data(endpoint),
        #[cfg(feature = "kafka")]
        BrokerEndpoint::Kafka { endpoint, options } => BTreeMap::from([
            ("uri", endpoint.url().into_bytes()),
            (KAFKA_KEY, kafka::encode(endpoint, options)),
        ]),
        #[cfg(feature = "sqs")]
        BrokerEndpoint::Sqs(endpoint) => {
            BTreeMap::from([("uri", endpoint.url().into_bytes()), (SQS_KEY, sqs::encode(endpoint))])
        }
        #[cfg(feature = "nats")]
        BrokerEndpoint::Nats(endpoint) => BTreeMap::from([
            ("uri", endpoint.url().into_bytes()),
            (NATS_KEY, nats::encode(endpoint.to_secret())),
        ]),
    }
}

fn rabbitmq_data(endpoint: &Endpoint) -> BTreeMap<&'static str, Vec<u8>> {
    let scheme = if endpoint.amqp.tls { "amqps" } else { "amqp" };
    let mut data = BTreeMap::from([
        ("uri", endpoint.base_url().into_bytes()),
        ("amqpUri", format!("{scheme}://{}", endpoint.amqp).into_bytes()),
    ]);
    let Credentials { username, password } = &endpoint.credentials;
    match endpoint.credentials.token() {
        Some(token) => data.extend([("token", token.into())]),
        None => data.extend([("username", username.as_str().into()), ("password", password.as_str().into())]),
    }
    if let Some(ca) = &endpoint.ca {
        data.insert("ca.crt", ca.clone());
    }
    if let Some(identity) = &endpoint.identity {
        data.insert("tls.crt", identity.chain.clone());
        data.insert("tls.key", identity.key.clone());
    }
    data
}

/// Reads a connection from a directory in which a Secret is mounted.
pub(crate) fn read(directory: &Path) -> Result<BrokerEndpoint, ConnectionFilesError> {
    let mut found = BTreeMap::new();
    for key in KEYS {
        let file = directory.join(key);
        match std::fs::read(&file) {
            Ok(bytes) => drop(found.insert(key.to_owned(), bytes)),
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => {}
            Err(source) => {
                return Err(ConnectionFilesError::Unreadable { file: file.display().to_string(), source });
            }
        }
    }
    parse(&found).map_err(|source| ConnectionFilesError::Invalid {
        directory: directory.display().to_string(),
        source,
    })
}

fn parse(files: &BTreeMap<String, Vec<u8>>) -> Result<BrokerEndpoint, Box<dyn Error + Send + Sync>> {
    if let Some(file) = files.get(NATS_KEY) {
        return nats::decode(file);
    }
    match (files.get(KAFKA_KEY), files.get(SQS_KEY)) {
        (None, None) => Ok(Endpoint::from_secret(files)?.into()),
        #[cfg(feature = "kafka")]
        (Some(file), _) => kafka::decode(file),
        #[cfg(not(feature = "kafka"))]
        (Some(_), _) => Err(redrive_brokers::endpoint::NO_KAFKA.into()),
        #[cfg(feature = "sqs")]
        (None, Some(file)) => sqs::decode(file),
        #[cfg(not(feature = "sqs"))]
        (None, Some(_)) => Err(redrive_brokers::endpoint::SqsEndpointError::NoClient.into()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn connection_round_trips_through_files() {
        let key = rcgen::generate_simple_self_signed(["rabbit".to_owned()]).unwrap();
        let certificate = key.cert.pem().into_bytes();
        let private = key.signing_key.serialize_pem().into_bytes();
        let secret = BTreeMap::from([
            ("uri".to_owned(), b"https://rabbit:15671/prefix".to_vec()),
            ("amqpUri".to_owned(), b"amqps://[::1]:5671".to_vec()),
            ("username".to_owned(), b"u".to_vec()),
            ("password".to_owned(), b"p%/".to_vec()),
            ("ca.crt".to_owned(), certificate.clone()),
            ("tls.crt".to_owned(), certificate),
            ("tls.key".to_owned(), private),
        ]);
        let endpoint = Endpoint::from_secret(&secret).unwrap();
        let directory = std::env::temp_dir().join(format!("redrive-files-{}", std::process::id()));
        std::fs::create_dir_all(&directory).unwrap();
        for (key, bytes) in data(&endpoint.clone().into()) {
            std::fs::write(directory.join(key), bytes).unwrap();
        }
        let back = read(&directory);
        std::fs::remove_dir_all(&directory).unwrap();
        assert_eq!(**back.unwrap().rabbitmq().unwrap(), endpoint);
    }

    #[cfg(feature = "nats")]
    #[test]
    fn connection_to_nats_round_trips_through_files() {
        let secret = [("url", "tls://a,b"), ("token", "t"), ("inboxPrefix", "own")]
            .map(|(key, value)| (key.into(), value.into()));
        let endpoint = BrokerEndpoint::from_nats_secret(&secret.into()).unwrap();
        let files = data(&endpoint).into_iter().map(|(key, value)| (key.to_owned(), value)).collect();
        assert_eq!(parse(&files).unwrap().fingerprint(), endpoint.fingerprint());
    }

    #[test]
    fn error_for_a_missing_directory_names_the_missing_key() {
        let text = read(Path::new("/nonexistent")).unwrap_err().to_string();
        assert!(text.contains("uri"), "{text}");
    }
}
