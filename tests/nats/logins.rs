//! Each kind of credentials, from flags and from variables.

use base64::prelude::{BASE64_URL_SAFE_NO_PAD, Engine as _};
use nkeys::KeyPair;
use redrive_testkit::authority::Authority;
use redrive_testkit::nats::Server;
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::command::redrive;
use crate::printed::Printed;

/// The working directory of the commands.
struct Home(TempDir);

impl Home {
    fn with(files: &[(&str, &str)]) -> Self {
        let directory = TempDir::new().unwrap();
        for (name, content) in files {
            std::fs::write(directory.path().join(name), content).unwrap();
        }
        Self(directory)
    }

    /// `words` are flags, and variables as `NAME=value`.
    fn status(&self, url: &str, words: &str) -> Printed {
        let mut command = redrive(&["status", "--broker", url]);
        for word in words.split_whitespace() {
            match word.split_once('=') {
                Some((name, value)) => command.env(name, value),
                None => command.arg(word),
            };
        }
        Printed::of(command.current_dir(self.0.path())).lacks("hidden")
    }
}

#[tokio::test]
async fn password_logs_in_and_flags_replace_variables() {
    let server = Server::start("authorization { user: ann, password: \"hidden/1\" }").await;
    let home = Home::with(&[("password", "hidden/1\n"), ("empty", "")]);
    let url = server.url();
    home.status(&url, "NATS_USER=ann NATS_PASSWORD=hidden/1").succeeds();
    home.status(&url, "--username ann --password-file password NATS_CREDS=missing").succeeds();
    home.status(&url.replace("//", "//ann:hidden%2F1@"), "NATS_TOKEN=other").succeeds();
    home.status(&url, "--username ann REDRIVE_BROKER_PASSWORD=hidden")
        .fails()
        .has("refuses the user \"ann\"");
    home.status(&url, "").fails().has("without a login");
    home.status(&url, "--creds empty").fails().has("--creds is empty");
    home.status(&url, "NATS_USER=ann NATS_PASSWORD=hidden NATS_TOKEN=hidden")
        .fails()
        .has("NATS_USER is a second login");
}

#[tokio::test]
async fn token_logs_in() {
    let server = Server::start("authorization { token: hidden }").await;
    let home = Home::with(&[("token", "hidden\n")]);
    for words in ["NATS_TOKEN=hidden", "NATS_USER=hidden", "--token-file token"] {
        home.status(&server.url(), words).succeeds();
    }
    home.status(&server.url().replace("//", "//hidden@"), "").succeeds();
    home.status(&server.url().replace("//", "//hidden2@"), "").fails().has("refuses the token");
}

#[tokio::test]
async fn nkey_logs_in_with_its_own_inbox() {
    let user = KeyPair::new_user();
    let users = json!([{"nkey": user.public_key(), "permissions": {"subscribe": "own.>"}}]);
    let server = Server::start(&format!("authorization {{ users: {users} }}")).await;
    let home =
        Home::with(&[("seed", &user.seed().unwrap()), ("other", &KeyPair::new_user().seed().unwrap())]);
    home.status(&server.url(), "NATS_NKEY=seed --inbox-prefix own").succeeds();
    home.status(&server.url(), "--nkey seed").fails().has("subscribe to _INBOX.>").has(&user.public_key());
    home.status(&server.url(), "--nkey other").fails().has("refuses the credentials");
    home.status(&server.url(), "NATS_NKEY=SUhidden").fails().has("NATS_NKEY");
}

fn sign_jwt(issuer: &KeyPair, subject: &KeyPair, mut nats: Value) -> String {
    nats["version"] = json!(2);
    let claims = json!({"iss": issuer.public_key(), "sub": subject.public_key(), "iat": 1, "name": "ann", "nats": nats});
    let parts = [json!({"typ": "JWT", "alg": "ed25519-nkey"}), claims];
    let signed = parts.map(|part| BASE64_URL_SAFE_NO_PAD.encode(part.to_string())).join(".");
    format!("{signed}.{}", BASE64_URL_SAFE_NO_PAD.encode(issuer.sign(signed.as_bytes()).unwrap()))
}

fn credentials_file(account: &KeyPair, may_publish: &str) -> String {
    let user = KeyPair::new_user();
    let rights =
        json!({"type": "user", "subs": -1, "data": -1, "payload": -1, "pub": {"allow": [may_publish]}});
    format!(
        "-----BEGIN NATS USER JWT-----\r\n{}\r\n------END NATS USER JWT------\r\n\r\n\
         -----BEGIN USER NKEY SEED-----\r\n{}\r\n------END USER NKEY SEED------",
        sign_jwt(account, &user, rights),
        user.seed().unwrap()
    )
}

#[tokio::test]
async fn credentials_file_logs_in() {
    let operator = KeyPair::new_operator();
    let system = KeyPair::new_account();
    let account = KeyPair::new_account();
    let limits =
        json!({"subs": -1, "conn": -1, "data": -1, "payload": -1, "imports": -1, "disk_storage": -1});
    let accounts = json!({
        system.public_key(): sign_jwt(&operator, &system, json!({"type": "account"})),
        account.public_key(): sign_jwt(&operator, &account, json!({"type": "account", "limits": limits})),
    });
    let config = format!(
        "operator: {:?}\nsystem_account: {}\nresolver: MEMORY\nresolver_preload: {accounts}",
        sign_jwt(&operator, &operator, json!({"type": "operator"})),
        system.public_key()
    );
    let server = Server::start(&config).await;
    let home = Home::with(&[
        ("full", &credentials_file(&account, ">")),
        ("limited", &credentials_file(&account, "orders")),
        ("foreign", &credentials_file(&KeyPair::new_account(), ">")),
    ]);
    home.status(&server.url(), "NATS_CREDS=full").succeeds();
    home.status(&server.url(), "--creds limited")
        .fails()
        .has("\"ann\" has no permission")
        .has("publish to $JS.API.");
    home.status(&server.url(), "--creds foreign").fails().has("refuses the credentials").lacks("eyJ");
}

/// The server's certificate is only for the name `localhost`.
async fn start_with_tls(setting: &str) -> (Home, Server, String) {
    let authority = Authority::new();
    let (certificate, key) = authority.sign("localhost");
    let home = Home::with(&[("ca", &authority.pem()), ("crt", &certificate), ("key", &key)]);
    let [ca, certificate, key] = ["ca", "crt", "key"].map(|name| home.0.path().join(name));
    let config =
        format!("tls {{ ca_file: {ca:?}, cert_file: {certificate:?}, key_file: {key:?}, {setting} }}");
    let server = Server::start(&config).await;
    let url = format!("nats://localhost:{}", server.port());
    (home, server, url)
}

#[tokio::test]
async fn tls_verifies_the_host_name_and_presents_the_client_certificate() {
    let (home, server, url) = start_with_tls("verify: true").await;
    home.status(&url, "NATS_CA=ca NATS_CERT=crt NATS_KEY=key").succeeds();
    home.status(&url, "SSL_CERT_FILE=ca --client-cert crt --client-key key").succeeds();
    home.status(&server.url(), "--ca ca").fails().has("use localhost as host name");
    home.status(&url, "").fails().has("not signed by a trusted authority");
    home.status(&url, "--ca ca").fails();
    home.status(&url, "NATS_CERT=crt").fails().has("NATS_KEY");
}

#[tokio::test]
async fn tls_can_come_first_and_is_never_skipped() {
    let (home, _server, url) = start_with_tls("handshake_first: true").await;
    home.status(&url, "--ca ca --tls-first").succeeds();
    home.status(&url, "--ca ca").fails().has("--tls-first");
    let plain = Server::start("").await;
    home.status(&plain.url(), "--ca ca").fails().has("offers no TLS");
    home.status(&plain.url().replace("nats:", "tls:"), "").fails().has("offers no TLS");
}
