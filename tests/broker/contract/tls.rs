//! Certificate verification and its error messages, against the brokers' own TLS listeners.

use lapin::options::{QueueDeclareOptions, QueueDeleteOptions};
use lapin::types::FieldTable;
use redrive_brokers::interface::BrokerError;
use redrive_brokers::rabbitmq::connection::EndpointParts;
use redrive_brokers::rabbitmq::{Endpoint, Management, amqp};
use redrive_testkit::authority::Authority;
use redrive_testkit::tls_listener::{Listener, Protocol, Shows};
use rstest::rstest;

use crate::command::{Ended, redrive};
use crate::support::Version::{self, V40, V43};
use crate::support::*;

type Identity = (String, String);

/// The management and AMQP listeners of a broker, with one certificate.
struct Secured {
    plain: Endpoint,
    management: Listener,
    amqp: Listener,
}

impl Secured {
    fn start(version: Version, shows: &Shows<'_>) -> Self {
        let plain = version.endpoint();
        let listen = |protocol, port| Listener::start(version.series(), port, protocol, None, shows);
        let management = listen(Protocol::Management, plain.management.port);
        let amqp = listen(Protocol::Amqp, plain.amqp.port);
        Self { plain, management, amqp }
    }

    fn endpoint(&self, host: &str, ca: Option<&Authority>, client: Option<&Identity>) -> Endpoint {
        let ca = ca.map(Authority::pem);
        Endpoint::new(EndpointParts {
            uri: &format!("https://{host}:{}", self.management.port),
            amqp_uri: Some(&format!("amqps://{host}:{}", self.amqp.port)),
            username: &self.plain.credentials.username,
            password: &self.plain.credentials.password,
            ca: ca.as_deref().map(str::as_bytes),
            certificate: client.map(|(certificate, _)| certificate.as_bytes()),
            key: client.map(|(_, key)| key.as_bytes()),
        })
        .unwrap()
    }
}

async fn by_http(endpoint: &Endpoint) -> Result<(), BrokerError> {
    Management::new(endpoint, guard()).unwrap().overview().await.map(drop)
}

async fn by_amqp(endpoint: &Endpoint) -> Result<(), BrokerError> {
    let connection = amqp::connect(endpoint, &guard(), "/", "tls").await?;
    connection.close(200, "OK".into()).await.unwrap();
    Ok(())
}

/// Retries twice after a timeout, because a busy broker's handshake can take longer than the client waits.
async fn answer<R: Future<Output = Result<(), BrokerError>>>(
    connect: impl Fn() -> R,
) -> Result<(), BrokerError> {
    for _ in 0..2 {
        match connect().await {
            Err(BrokerError::Timeout { .. }) => {}
            answer => return answer,
        }
    }
    connect().await
}

async fn answers(endpoint: &Endpoint) -> [Result<(), BrokerError>; 2] {
    [answer(|| by_http(endpoint)).await, answer(|| by_amqp(endpoint)).await]
}

async fn is_trusted(endpoint: &Endpoint) {
    for answer in answers(endpoint).await {
        answer.unwrap();
    }
}

async fn is_refused(endpoint: &Endpoint, why: &str) {
    for error in answers(endpoint).await.map(Result::unwrap_err) {
        assert_eq!(error.reason(), "TLSVerifyFailed", "{error:?}");
        assert!(error.to_string().contains(why), "{error}");
    }
}

#[rstest]
#[tokio::test]
async fn private_ca_is_trusted_only_if_it_is_configured(#[values(V40, V43)] version: Version) {
    let authority = Authority::new();
    let identity = authority.sign("localhost");
    let secured = Secured::start(version, &Shows { identity: &identity, clients: None });
    is_trusted(&secured.endpoint("localhost", Some(&authority), None)).await;
    is_refused(&secured.endpoint("localhost", None, None), "into ca.crt").await;
    is_refused(&secured.endpoint("localhost", Some(&Authority::new()), None), "into ca.crt").await;
    let by_address = secured.endpoint("127.0.0.1", Some(&authority), None);
    is_refused(&by_address, "for another name: use localhost as host name").await;
}

#[rstest]
#[tokio::test]
async fn a_certificate_that_has_expired_is_refused(#[values(V40, V43)] version: Version) {
    let authority = Authority::new();
    let identity = authority.sign_expired("localhost");
    let secured = Secured::start(version, &Shows { identity: &identity, clients: None });
    let endpoint = secured.endpoint("localhost", Some(&authority), None);
    is_refused(&endpoint, "was valid until 2021-01-01T00:00:00Z: renew it").await;
}

#[rstest]
#[tokio::test]
async fn client_certificate_is_sent_to_a_broker_that_requires_one(#[values(V40, V43)] version: Version) {
    let authority = Authority::new();
    let identity = authority.sign("localhost");
    let secured = Secured::start(version, &Shows { identity: &identity, clients: Some(&authority) });
    let client = authority.sign("redrive");
    is_trusted(&secured.endpoint("localhost", Some(&authority), Some(&client))).await;
    is_refused(&secured.endpoint("localhost", Some(&authority), None), "may want a client certificate").await;
    let foreign = Authority::new().sign("redrive");
    let stranger = secured.endpoint("localhost", Some(&authority), Some(&foreign));
    is_refused(&stranger, "may want a client certificate").await;
}

#[tokio::test]
async fn command_reads_a_queue_with_a_client_certificate() {
    let authority = Authority::new();
    let identity = authority.sign("localhost");
    let secured = Secured::start(V43, &Shows { identity: &identity, clients: Some(&authority) });
    let queue = format!("client-certificate-{}", std::process::id());
    let connection = amqp::connect(&secured.plain, &guard(), "/", "tls").await.unwrap();
    let channel = connection.create_channel().await.unwrap();
    let durable = QueueDeclareOptions { durable: true, ..QueueDeclareOptions::default() };
    channel.queue_declare(queue.as_str().into(), durable, FieldTable::default()).await.unwrap();

    let directory = std::path::Path::new(env!("CARGO_TARGET_TMPDIR")).join(&queue);
    std::fs::create_dir_all(&directory).unwrap();
    let client = authority.sign("redrive");
    let both = format!("\u{feff}{}{}", client.0, client.1);
    let utf16: Vec<u8> = both.encode_utf16().flat_map(u16::to_le_bytes).collect();
    std::fs::write(directory.join("utf16"), utf16).unwrap();
    let other_key = authority.sign("other").1;
    for (name, pem) in
        [("ca", authority.pem()), ("cert", client.0), ("key", client.1), ("both", both), ("other", other_key)]
    {
        std::fs::write(directory.join(name), pem).unwrap();
    }
    let credentials = &secured.plain.credentials;
    let management = format!("https://{}@localhost:{}", credentials.username, secured.management.port);
    let listener = format!("amqps://localhost:{}", secured.amqp.port);
    for (flags, error) in [
        ("--client-cert cert --client-key key", None),
        ("--client-cert both --client-key both", None),
        ("--client-cert utf16 --client-key utf16", None),
        ("", Some("--client-cert and --client-key")),
        ("--client-cert cert --client-key other", Some("matches its key")),
    ] {
        let mut command = redrive(&["inspect", "--broker", &management, "--amqp", &listener, "--ca", "ca"]);
        command.args(["--queue", &queue]).args(flags.split_whitespace()).current_dir(&directory);
        let ended =
            Ended::from(command.env("REDRIVE_BROKER_PASSWORD", &credentials.password).output().unwrap());
        assert_eq!(ended.code == 0, error.is_none(), "{flags}: {}", ended.err);
        assert!(error.is_none_or(|error| ended.err.contains(error)), "{flags}: {}", ended.err);
    }
    channel.queue_delete(queue.as_str().into(), QueueDeleteOptions::default()).await.unwrap();
    std::fs::remove_dir_all(directory).unwrap();
}
