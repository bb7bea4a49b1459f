use std::collections::BTreeMap;

use rstest::rstest;
use tempfile::NamedTempFile;

use super::*;

mod providers;

const SCRAM: &str = "org.apache.kafka.common.security.scram.ScramLoginModule required";

fn temporary_file(content: impl AsRef<[u8]>) -> NamedTempFile {
    let file = NamedTempFile::new().unwrap();
    std::fs::write(&file, content).unwrap();
    file
}

/// Also checks that a worker would get the same endpoint, and that it prints no password.
fn from_file(content: impl AsRef<[u8]>) -> Result<KafkaEndpoint, ConfigError> {
    let endpoint =
        ClientConfig::from_file(Some("kafka://kafka:9092"), Some(temporary_file(content).path()), &[])?
            .endpoint;
    assert_eq!(KafkaEndpoint::from_secret(SecretSource::new(&endpoint.to_secret())).unwrap(), endpoint);
    assert!(!format!("{endpoint:?}").contains("hunter"));
    Ok(endpoint)
}

fn from_secret(keys: &[(&str, &str)]) -> Result<KafkaEndpoint, ConfigError> {
    let keys = keys.iter().chain(&[("bootstrapServers", "kafka:9092\n")]);
    let data: BTreeMap<String, Vec<u8>> = keys.map(|&(key, value)| (key.into(), value.into())).collect();
    KafkaEndpoint::from_secret(SecretSource::new(&data))
}

#[test]
fn files_of_java_and_kcat_give_the_same_login_in_every_encoding() {
    let java = format!(
        "# Comment\r\nsecurity.protocol : SASL_SSL\r\nacks=all\r\nsasl.jaas.config={SCRAM} \\\r\n  {}\r\n",
        r#"username='app' password="hunter\\\\ \\";\u00e4";"#
    );
    let kcat = "security.protocol=sasl_ssl\nsasl.mechanisms=SCRAM-SHA-512\nsasl.username=app\nsasl.password=hunter\\ \";ä\n";
    let expected = from_file(java).unwrap();
    assert_eq!(expected.to_secret()["sasl.password"], "hunter\\ \";ä".as_bytes());
    let marked = format!("\u{feff}{kcat}");
    let utf_16: Vec<u8> = marked.encode_utf16().flat_map(u16::to_le_bytes).collect();
    for content in [kcat.as_bytes(), marked.as_bytes(), &utf_16] {
        assert_eq!(from_file(content).unwrap(), expected);
    }
}

#[rstest]
#[case::latin_1(b"ssl.key.password=\xe4", "ä")]
#[case::bytes_that_are_also_utf_8(b"ssl.key.password=\xc3\xa4", "Ã¤")]
#[case::byte_order_mark(b"\xef\xbb\xbfssl.key.password=\xc3\xa4", "ä")]
fn file_for_java_is_latin_1_unless_it_has_a_byte_order_mark(#[case] content: &[u8], #[case] expected: &str) {
    assert_eq!(super::file::parse(content).unwrap()["ssl.key.password"], expected);
}

#[test]
fn file_for_kcat_and_key_of_a_secret_are_refused_in_latin_1() {
    assert!(matches!(from_file(b"sasl.password=\xe4"), Err(ConfigError::NotText { .. })));
    let data = BTreeMap::from([("password".to_owned(), b"\xe4".to_vec())]);
    let refused = KafkaEndpoint::from_secret(SecretSource::new(&data));
    assert_eq!(refused, Err(ConfigError::NotText { file: "the key password".to_owned() }));
}

#[rstest]
#[case::kcat("ssl.key.location", r"a\\b")]
#[case::java("ssl.keystore.location", r"a\b")]
fn backslash_is_an_escape_only_in_a_file_for_java(#[case] other_setting: &str, #[case] expected: &str) {
    let settings =
        super::file::parse(format!("ssl.key.password=a\\\\b\n{other_setting}=key").as_bytes()).unwrap();
    assert_eq!(settings["ssl.key.password"], expected);
}

#[test]
fn files_of_java_and_kcat_give_the_same_token_endpoint_and_registry() {
    let common = "security.protocol=SASL_SSL\nsasl.oauthbearer.token.endpoint.url=https://login/token\n\
        schema.registry.url=https://registry\nbasic.auth.user.info=app:hunter\n";
    let java = "sasl.jaas.config=OAuthBearerLoginModule required clientId=app clientSecret='hunter' extension_pool='7';";
    let kcat = "sasl.oauthbearer.method=oidc\nsasl.oauthbearer.client.id=app\nsasl.oauthbearer.client.secret=hunter\n\
        sasl.oauthbearer.extensions=pool=7";
    assert_eq!(from_file(format!("{common}{java}")).unwrap(), from_file(format!("{common}{kcat}")).unwrap());
}

#[rstest]
#[case("sasl.mechanism=GSSAPI", "sasl.mechanism has an unsupported value")]
#[case("ssl.cipher.suites=hunter\nsecurty.protocol=SSL", "honour securty.protocol, ssl.cipher.suites")]
#[case("security.protocol=SSL\nenable.ssl.certificate.verification=false", "always verifies")]
#[case("security.protocol=PLAINTEXT\nsasl.password=hunter", "honour sasl.password")]
#[case("sasl.mechanism=PLAIN\nsasl.username=a\nsasl.password=hunter", "security.protocol is missing")]
#[case("sasl.jaas.config=PlainLoginModule required password=\"hunter;", "sasl.jaas.config can't be parsed")]
#[case("sasl.jaas.config=Krb5LoginModule required;", "unsupported login module")]
#[case(
    "sasl.jaas.config=ScramLoginModule required username=a password=hunter tokenauth=true;",
    "tokenauth in"
)]
#[case("sasl.password=\nhunter.2", "line 2")]
#[case("acks=1\nhunter2==", "line 2")]
#[case("sasl.mechanism=PLAIN\nsasl.mechanisms=hunter", "contradict")]
#[case("ssl.ca.pem=hunter", "ssl.ca.pem has no certificate")]
fn bad_setting_is_refused_by_name_without_its_value(#[case] content: &str, #[case] expected: &str) {
    let error = from_file(content).unwrap_err().to_string();
    assert!(error.contains(expected) && !error.contains("hunter"), "{error}");
}

#[rstest]
#[case("kafka://a:1, kafka://b:2/", Some("a:1,b:2"))]
#[case("PLAINTEXT://[fd00::1]:9092", Some("[fd00::1]:9092"))]
#[case("kafka://a", None)]
#[case("kafka://a:1/orders", None)]
#[case("kafka://user:password@a:1", None)]
#[case("SASL_SSL://a:1", None)]
#[case("amqp://a:1", None)]
fn servers_are_hosts_with_ports(#[case] servers: &str, #[case] expected: Option<&str>) {
    let endpoint = ClientConfig::from_file(Some(servers), None, &[]).map(|config| config.endpoint);
    assert_eq!(endpoint.ok().map(|endpoint| endpoint.address()).as_deref(), expected);
}

#[test]
fn damaged_jks_file_is_refused() {
    let store = temporary_file([jks::PREFIX.as_slice(), &[0xff; 40]].concat());
    let error = from_file(format!("ssl.truststore.location={}", store.path().display())).unwrap_err();
    assert!(error.to_string().contains("can't be opened"), "{error}");
}

#[rstest]
#[case("ssl.ca.location", "FILE")]
#[case("client.properties", "ssl.keystore.location=FILE")]
#[case("sasl.oauthbearer.token.endpoint.url", "file://FILE")]
#[case("client.properties", "schema.registry.url=https://registry\nschema.registry.ssl.key.location=FILE")]
fn secret_cannot_name_a_local_file(#[case] key: &str, #[case] value: &str) {
    let file = temporary_file("token");
    let error = from_secret(&[(key, &value.replace("FILE", file.path().to_str().unwrap()))]).unwrap_err();
    assert!(error.to_string().contains("names a file"), "{error}");
}

#[rstest]
#[case("group.id", "orders")]
#[case("client.properties", "sasl.kerberos.service.name=kafka")]
#[case("client.properties", "securty.protocol=SSL")]
fn own_key_or_security_setting_that_is_not_honoured_is_refused(#[case] key: &str, #[case] value: &str) {
    assert!(from_secret(&[(key, value)]).is_err());
}

#[test]
fn file_in_a_secret_can_have_the_settings_of_an_application() {
    let file = "acks=all\nclient.dns.lookup=use_all_dns_ips\napplication.id=billing\ngroup.protocol=consumer";
    assert_eq!(from_secret(&[("client.properties", file)]).unwrap(), from_secret(&[]).unwrap());
}

#[test]
fn secret_of_a_strimzi_user_with_a_password_uses_scram_sha_512() {
    let jaas = format!(r#"{SCRAM} username="app" password="hunter";"#);
    let endpoint = from_secret(&[("password", "hunter"), ("sasl.jaas.config", &jaas)]).unwrap();
    assert_eq!(endpoint, from_secret(&[("username", "app"), ("password", "hunter")]).unwrap());
    assert_eq!(endpoint.to_secret()["sasl.mechanism"], b"SCRAM-SHA-512");
}

#[test]
fn secret_of_a_strimzi_user_with_a_certificate_does_not_trust_the_ca_of_clients() {
    let issued = rcgen::generate_simple_self_signed(Vec::new()).unwrap();
    let certificate = issued.cert.pem();
    let key = issued.signing_key.serialize_pem();
    let keys = [
        ("ca.crt", certificate.as_str()),
        ("user.crt", &certificate),
        ("user.key", &key),
        ("user.p12", "copy"),
    ];
    let endpoint = from_secret(&keys).unwrap();
    assert_eq!(endpoint.tls.as_ref().unwrap().ca, None);
    assert_eq!(endpoint.user(), "CN=rcgen self signed cert");

    let java = format!(
        "ssl.keystore.type=PEM\nssl.keystore.certificate.chain={}\nssl.keystore.key={}",
        certificate.trim().replace('\n', " \\\n"),
        key.trim().replace('\n', " \\\n"),
    );
    assert_eq!(from_file(java).unwrap(), endpoint);
}
