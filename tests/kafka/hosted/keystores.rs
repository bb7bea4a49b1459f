//! JKS files from Java's keytool. These tests need only the ordinary node.

use std::process::Command;

use redrive_testkit::kafka::{Listener, pki};
use rstest::rstest;

use super::replay_at;
use crate::command::tool;
use crate::orders::Orders;
use crate::printed::Printed;

fn create_stores(orders: &Orders, key_password: &str) {
    let keytool = tool("java").with_file_name("keytool");
    let run = |arguments: &str, source: &str| {
        let mut command = Command::new(&keytool);
        command.args(arguments.split(' ')).arg(pki(source)).current_dir(orders.directory.path());
        Printed::of(&mut command).succeeds();
    };
    run(
        "-importcert -noprompt -storetype JKS -keystore trust.jks -storepass of-the-truststore -file",
        "ca.crt",
    );
    let import = format!(
        "-importkeystore -deststoretype JKS -destkeystore key.jks -deststorepass of-the-keystore \
         -destkeypass {key_password} -srcalias 1 -srcstorepass redrive -srckeystore"
    );
    run(&import, "user.p12");
}

#[rstest]
#[case::store_passwords("of-the-keystore", &["ssl.truststore.password=of-the-truststore"])]
#[case::key_password("of-the-key", &["ssl.truststore.password=of-the-truststore", "ssl.key.password=of-the-key"])]
#[case::no_truststore_password("of-the-keystore", &["ssl.truststore.type=JKS", "ssl.keystore.type=JKS"])]
#[tokio::test]
async fn mutual_tls_works_with_jks_files(#[case] key_password: &str, #[case] more_settings: &[&str]) {
    let orders = Orders::create(&[]).await;
    orders.dead_letter(&["a", "b"]).await;
    create_stores(&orders, key_password);
    let mut settings = vec![
        "security.protocol=SSL",
        "ssl.truststore.location=trust.jks",
        "ssl.keystore.location=key.jks",
        "ssl.keystore.password=of-the-keystore",
    ];
    settings.extend_from_slice(more_settings);

    Printed::of(&mut replay_at(&orders, Listener::MutualTls, &settings)).succeeds();

    assert_eq!(orders.replayed().await, ["a", "b"]);
}
