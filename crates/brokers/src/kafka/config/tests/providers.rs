//! The files of hosted services, with the settings that their manuals name.

use super::*;
use crate::kafka_options::RoleAccess;

const EVENT_HUBS: &str = r#"security.protocol=SASL_SSL
sasl.mechanism=PLAIN
sasl.jaas.config=PlainLoginModule required username="$ConnectionString" password="Endpoint=sb://a/;SharedAccessKey=hunter=";
max.request.size=1000000
connections.max.idle.ms=180000
metadata.max.age.ms=180000"#;

const AIVEN: &str = "security.protocol=SSL
ssl.protocol=TLS
ssl.endpoint.identification.algorithm=
ssl.keystore.type=PKCS12
ssl.keystore.location=keys/client.keystore.p12
ssl.keystore.password=hunter
ssl.key.password=hunter
ssl.truststore.location=keys/client.truststore.jks
ssl.truststore.password=hunter
ssl.truststore.type=JKS";

const MSK: &str = "bootstrap.servers=b-1.shop.abc.c2.kafka.eu-west-1.amazonaws.com:9098
security.protocol=SASL_SSL
sasl.mechanism=AWS_MSK_IAM
sasl.jaas.config=software.amazon.msk.auth.iam.IAMLoginModule required;
sasl.client.callback.handler.class=software.amazon.msk.auth.iam.IAMClientCallbackHandler";

const ROLE: (&str, &str) = ("awsRoleArn", "arn:aws:iam::111122223333:role/replay");
const KEYS: [(&str, &str); 2] = [("AWS_ACCESS_KEY_ID", "made-up"), ("AWS_SECRET_ACCESS_KEY", "hunter")];

fn msk_secret(file: &str, keys: &[(&str, &str)]) -> Result<KafkaEndpoint, ConfigError> {
    let keys = keys.iter().copied().chain([("client.properties", file)]);
    KafkaEndpoint::from_secret(SecretSource::new(
        &keys.map(|(key, value)| (key.into(), value.into())).collect(),
    ))
}

#[test]
fn file_of_event_hubs_sets_its_limits() {
    let endpoint = from_file(EVENT_HUBS).unwrap();
    assert_eq!([endpoint.max_request_bytes, endpoint.max_idle_millis], [Some(1_000_000), Some(180_000)]);
    assert_eq!(from_secret(&[("client.properties", EVENT_HUBS)]).unwrap(), endpoint);
}

#[rstest]
fn keys_of_a_secret_stand_in_for_the_files_of_aiven(#[values("ca.crt", "client.truststore.jks")] ca: &str) {
    let issued = rcgen::generate_simple_self_signed(Vec::new()).unwrap();
    let [certificate, key] = [issued.cert.pem(), issued.signing_key.serialize_pem()];
    let keys =
        [("client.properties", AIVEN), (ca, &certificate), ("tls.crt", &certificate), ("tls.key", &key)];
    let tls = from_secret(&keys).unwrap().tls.unwrap();
    assert!(tls.ca.is_some() && tls.identity.is_some());
}

#[rstest]
#[case::list("https://registry,https://other", "https://registry")]
#[case::login("https://a:hunter%21@registry", "https://registry\nbasic.auth.user.info=a:hunter!")]
#[case::oauth(
    "https://registry\nbearer.auth.credentials.source=OAUTHBEARER\nbearer.auth.client.id=a",
    "https://registry"
)]
fn settings_of_a_registry_never_refuse_the_brokers(#[case] written: &str, #[case] meant: &str) {
    let [written, meant] =
        [written, meant].map(|rest| from_file(format!("schema.registry.url={rest}")).unwrap());
    assert_eq!(written, meant);
}

#[test]
fn both_mechanisms_of_msk_take_the_region_from_the_host() {
    let oauth = MSK.replace("AWS_MSK_IAM", "OAUTHBEARER").replace("IAMClient", "IAMOAuthBearerLogin");
    let endpoint = msk_secret(MSK, &KEYS).unwrap();
    assert_eq!(endpoint.to_secret()["AWS_REGION"], b"eu-west-1");
    assert_eq!(msk_secret(&oauth, &KEYS).unwrap(), endpoint);
    assert_eq!(KafkaEndpoint::from_secret(SecretSource::new(&endpoint.to_secret())).unwrap(), endpoint);
}

#[rstest]
#[case::no_identity("", &[], "add the key awsRoleArn")]
#[case::profile(" awsProfileName=operator", &[ROLE], "honour awsProfileName")]
#[case::external_id(" awsRoleExternalId=prod/other", &[ROLE], "honour awsRoleExternalId")]
#[case::two_identities("", &[ROLE, KEYS[0]], "contradict")]
fn secret_cannot_use_the_rights_of_the_operator(
    #[case] option: &str,
    #[case] keys: &[(&str, &str)],
    #[case] wanted: &str,
) {
    let error = msk_secret(&MSK.replace(';', &format!("{option};")), keys).unwrap_err();
    assert!(error.to_string().contains(wanted), "{error}");
}

#[test]
fn namespaces_share_no_client_for_the_same_role() {
    let [shop, billing] = ["prod/shop", "prod/billing"].map(|id| {
        let mut endpoint = msk_secret(MSK, &[ROLE]).unwrap();
        endpoint.bind_role(RoleAccess::ExternalId(id));
        endpoint
    });
    assert_ne!(shop.fingerprint(), billing.fingerprint());
    assert_eq!(shop.to_secret(), billing.to_secret());
}
