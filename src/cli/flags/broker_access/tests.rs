use rstest::rstest;

use super::*;

fn access(addresses: &str) -> BrokerAccess {
    let mut words = addresses.split(' ').map(str::to_owned);
    BrokerAccess { broker: words.next(), amqp: words.next(), ..BrokerAccess::default() }
}

#[rstest]
#[case("amqp://ann:secret@mq/shop?heartbeat=5", "http://mq:15672 mq:5672", Some("shop"), None)]
#[case("amqps://ann:secret@[::1]:5671/%2F", "https://[::1]:15671 [::1]:5671", Some("/"), None)]
#[case("amqp://ann:secret@mq//", "http://mq:15672 mq:5672", Some("/"), None)]
#[case("amqp://ann:secret@mq/", "http://mq:15672 mq:5672", None, None)]
#[case("ann:secret@mq:81/index.html#/queues", "http://mq:81 mq:5672", None, None)]
#[case("https://ann:secret@mq/ui/#/queues/%2F/a%20b", "https://mq:443/ui mq:5671", Some("/"), Some("a b"))]
#[case("http://mq:81 amqp://ann:secret@mq:82/shop", "http://mq:81 mq:82", Some("shop"), None)]
fn copied_addresses_name_the_listeners_the_user_and_the_queue(
    #[case] addresses: &str,
    #[case] listeners: &str,
    #[case] vhost: Option<&str>,
    #[case] queue: Option<&str>,
) {
    let access = access(addresses);
    let endpoint = access.required_endpoint().unwrap();
    assert_eq!(format!("{} {}", endpoint.base_url(), endpoint.amqp), listeners);
    assert_eq!(endpoint.credentials.username, "ann");
    assert_eq!((access.vhost().as_deref(), access.queue().as_deref()), (vhost, queue));
    assert_eq!(access.require_vhost("other").is_ok(), vhost.is_none());
    let suggested = access.command("inspect", "/", "dlq").to_string();
    assert!(suggested.contains("ann@") && !suggested.contains("secret"), "{suggested}");
}

#[rstest]
#[case("amqps://ann:secret@mq:5673", "--broker https://mq:PORT")]
#[case("amqp://ann:secret@mq amqp://other", "both AMQP addresses")]
#[case("http://ann@mq amqp://bob:secret@mq", "different users")]
#[case("http://ann:12#secret@mq", "percent-encode")]
#[case("nats:4222", "write nats://HOST:PORT")]
#[case("kafka:9092", "write kafka://HOST:PORT")]
#[case("amqp://ann:/secret@mq", "percent-encode")]
fn ambiguous_addresses_are_refused_without_their_password(#[case] addresses: &str, #[case] advice: &str) {
    let error = access(addresses).required_endpoint().unwrap_err().to_string();
    assert!(error.contains(advice) && !error.contains("secret"), "{error}");
}

#[rstest]
#[case("nats://secret@a", "nats://a:4222")]
#[case("tls://ann:secret@a:1", "tls://a:1 --username ann")]
fn suggested_command_for_nats_has_no_token_or_password(#[case] address: &str, #[case] expected: &str) {
    let suggested = access(address).command("status", "", "").to_string();
    assert_eq!(suggested, format!("redrive status --broker {expected}"));
}

const QUEUE_ARN: &str = "arn:aws:sqs:eu-west-1:123456789012:dlq";
const QUEUE_URL: &str = "https://sqs.eu-west-1.amazonaws.com/123456789012/dlq";

#[rstest]
#[case("", QUEUE_ARN)]
#[case("", QUEUE_URL)]
#[case("sqs://eu-west-1", QUEUE_ARN)]
#[case(QUEUE_URL, "dlq")]
fn suggested_commands_keep_the_region_and_account_of_a_queue_address(
    #[case] broker: &str,
    #[case] queue: &str,
) {
    let access = access(broker);
    let name = access.resolve_queue(queue).unwrap();
    assert_eq!(
        access.command("inspect", "", &name).to_string(),
        "redrive inspect --broker sqs://eu-west-1/123456789012 --queue dlq"
    );
}

#[rstest]
#[case("sqs://us-east-1", QUEUE_ARN)]
#[case("sqs://eu-west-1/210987654321", QUEUE_URL)]
#[case(QUEUE_ARN, "other")]
#[case("", "sqs://eu-west-1")]
fn contradicting_or_incomplete_queue_addresses_are_refused(#[case] broker: &str, #[case] queue: &str) {
    assert!(access(broker).resolve_queue(queue).is_err());
}

#[test]
fn queue_of_rabbitmq_can_have_an_arn_as_its_name() {
    assert_eq!(access("http://ann@mq").resolve_queue(QUEUE_ARN).unwrap(), QUEUE_ARN);
}

#[test]
fn error_at_the_assumed_amqp_port_names_the_flag_and_the_missing_tag() {
    let broker = ReachedBroker::direct(access("http://ann:secret@mq:81").required_endpoint().unwrap());
    let [amqp, management] = ["mq:5672", "mq:81"].map(|address| {
        let error = BrokerError::Unreachable { address: address.to_owned(), why: "refused", source: None };
        broker.explain_scan(&error.into(), false)
    });
    assert!(amqp.contains("use --amqp") && amqp.contains("monitoring tag"), "{amqp}");
    assert!(!management.contains("--amqp"), "{management}");
}

#[test]
fn client_certificate_needs_tls_and_is_kept_in_suggested_commands() {
    let directory = tempfile::tempdir().unwrap();
    for (name, label) in [("cert", "CERTIFICATE"), ("key", "PRIVATE KEY")] {
        let pem = format!("-----BEGIN {label}-----\nAAAA\n-----END {label}-----\n");
        std::fs::write(directory.path().join(name), pem).unwrap();
    }
    let with_files = |addresses: &str, certificate: &str, key: &str| BrokerAccess {
        client_cert: Some(directory.path().join(certificate)),
        client_key: Some(directory.path().join(key)),
        ..access(addresses)
    };
    let valid = with_files("http://ann:secret@mq amqps://mq", "cert", "key");
    assert!(valid.required_endpoint().unwrap().identity.is_some());
    let suggested = valid.command("inspect", "/", "dlq").to_string();
    assert!(suggested.contains("--client-cert") && suggested.contains("--client-key"), "{suggested}");
    for (invalid, start) in [
        (with_files("http://ann:secret@mq", "cert", "key"), "--client-cert needs TLS"),
        (with_files("https://ann:secret@mq", "key", "key"), "--client-cert contains no certificate"),
        (with_files("https://ann:secret@mq", "cert", "cert"), "--client-key contains no private key"),
        (BrokerAccess { broker: None, amqp: None, ..valid }, "--client-cert needs --broker"),
    ] {
        let error = invalid.endpoint().unwrap_err().to_string();
        assert!(error.starts_with(start), "{error}");
    }
}

#[test]
fn password_file_is_decoded_by_its_byte_order_mark() {
    let file = tempfile::NamedTempFile::new().unwrap();
    for content in [&b"\xef\xbb\xbfpw\n"[..], b"\xff\xfep\0w\0\r\0\n\0"] {
        std::fs::write(&file, content).unwrap();
        assert_eq!(read_secret("--password-file", file.path()).unwrap(), "pw");
    }
}

#[test]
fn binary_certificate_is_refused_with_the_format_to_use() {
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, b"\x30\x82\x01\x0a").unwrap();
    let error = read_pem("--ca", Some(file.path())).unwrap_err().to_string();
    assert!(error.starts_with("--ca") && error.ends_with("to PEM"), "{error}");
}
