//! The behaviour of commands when the API server can't be reached.

use std::fs;
use std::path::Path;
use std::sync::atomic::AtomicUsize;
use std::sync::atomic::Ordering::SeqCst;

use redrive_testkit::fake::{Answer, Fake};

use crate::command::{Ended, feed, redrive};

#[test]
fn error_names_the_address_of_the_api_server() {
    let file = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("unreachable-{}", std::process::id()));
    let text = r#"
apiVersion: v1
kind: Config
current-context: dev
clusters: [{name: dev, cluster: {server: "http://127.0.0.1:1"}}]
contexts: [{name: dev, context: {cluster: dev, user: dev}}]
users: [{name: dev, user: {}}]
"#;
    fs::write(&file, text).unwrap();
    let ended: Ended = feed(&mut redrive(&["check", "--kubeconfig", file.to_str().unwrap()]), "").into();
    fs::remove_file(file).unwrap();
    assert_eq!((ended.code, ended.out.as_str()), (1, ""));
    let start = "error: the API server http://127.0.0.1:1/ can't be reached: ";
    assert!(ended.err.starts_with(start), "{}", ended.err);
}

/// As when the proxy of a service mesh starts after the worker.
#[test]
fn a_worker_waits_for_its_network() {
    let refusals = AtomicUsize::new(2);
    let server =
        Fake::http(move |_, _| match refusals.fetch_update(SeqCst, SeqCst, |left| left.checked_sub(1)) {
            Ok(_) => Answer::Raw(Vec::new()),
            Err(_) => Answer::json(
                404,
                r#"{"kind": "Status", "status": "Failure", "reason": "NotFound", "code": 404}"#,
            ),
        });
    let directory =
        Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("late-network-{}", std::process::id()));
    fs::create_dir_all(&directory).unwrap();
    let config = format!(
        "{{current-context: a, clusters: [{{name: a, cluster: {{server: 'http://{}'}}}}], contexts: [{{name: a, context: {{cluster: a}}}}]}}",
        server.address
    );
    for (name, text) in [("kubeconfig", config.as_str()), ("uri", "http://127.0.0.1:1"), ("token", "a.b.c")] {
        fs::write(directory.join(name), text).unwrap();
    }
    let mut worker = redrive(&["replay-worker", "--namespace=shop", "--name=r", "--uid=1", "--connection"]);
    let ended: Ended =
        feed(worker.arg(&directory).env("KUBECONFIG", directory.join("kubeconfig")), "").into();
    fs::remove_dir_all(directory).unwrap();
    assert_eq!(ended.code, 0, "{}", ended.err);
    assert!(server.requests().last().unwrap().contains("/dlqreplays/r"), "{:?}", server.requests());
}
