//! The login of the team console, with a real provider behind a private CA. `tests/console/login.mjs` has the cases.

use std::fs;
use std::path::Path;
use std::process::Command;

use redrive_testkit::authority::Authority;

#[test]
fn only_users_with_a_valid_login_reach_the_team_console() {
    let directory = Path::new(env!("CARGO_TARGET_TMPDIR")).join("console-login");
    fs::create_dir_all(&directory).unwrap();
    let authority = Authority::new();
    let (certificate, key) = authority.sign("127.0.0.1");
    for (name, pem) in [("ca.crt", authority.pem()), ("tls.crt", certificate), ("tls.key", key)] {
        fs::write(directory.join(name), pem).unwrap();
    }
    let status = Command::new("node")
        .args([
            concat!(env!("CARGO_MANIFEST_DIR"), "/tests/console/login.mjs"),
            env!("CARGO_BIN_EXE_redrive"),
        ])
        .env("NODE_EXTRA_CA_CERTS", directory.join("ca.crt"))
        .current_dir(directory)
        .status();
    assert!(status.unwrap().success());
}
