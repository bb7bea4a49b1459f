//! A real RabbitMQ cluster of three nodes, in a separate development cluster that is removed at the end. Each node can
//! be killed, and restarted with its data.

use std::process::{Command, Stdio};

/// The nodes, and the name of their development cluster.
pub(crate) struct Trio {
    pub(crate) name: String,
    /// Each node's management API and AMQP URI, with user and password.
    pub(crate) uris: Vec<(String, String)>,
}

fn variable(name: &str) -> String {
    std::env::var(name).unwrap_or_else(|_| panic!("{name} is not set: eval \"$(hack/dev env)\""))
}

/// Calls `hack/dev` for the development cluster of this name.
fn develop(name: &str, arguments: &[&str]) {
    let mut command = Command::new(variable("REDRIVE_DEV"));
    let status = command.args(arguments).env("REDRIVE_DEV_NAME", name).stdout(Stdio::null()).status();
    assert!(status.expect("hack/dev runs").success(), "hack/dev {arguments:?} failed");
}

impl Trio {
    /// Starts an empty three-node cluster of a version such as `43`, separate from the brokers of other tests.
    pub(crate) async fn start(purpose: &str, version: &str) -> Self {
        let name = format!("{}-{purpose}", variable("REDRIVE_DEV_NAME"));
        let mut trio = Self { name, uris: Vec::new() };
        trio.call(&["clean"]).await;
        trio.call(&["trio", "up", version]).await;
        trio.uris = uris(&trio.name);
        assert_eq!(trio.uris.len(), 3, "{:?}", trio.uris);
        trio
    }

    /// Kills a node. Nodes are numbered from 1.
    pub(crate) async fn kill(&self, node: usize) {
        self.call(&["trio", "kill", &node.to_string()]).await;
    }

    /// Evaluates an Erlang expression on a node.
    #[allow(dead_code, reason = "not every suite needs it")]
    pub(crate) async fn evaluate(&self, node: usize, expression: &str) {
        self.call(&["trio", "ctl", &node.to_string(), "eval", expression]).await;
    }

    /// Restarts a node, and waits until it responds.
    pub(crate) async fn start_again(&self, node: usize) {
        self.call(&["trio", "start", &node.to_string()]).await;
    }

    /// Runs `hack/dev` on a blocking thread, so that the test's messages keep flowing.
    async fn call(&self, arguments: &[&str]) {
        let name = self.name.clone();
        let arguments: Vec<String> = arguments.iter().map(|&argument| argument.to_owned()).collect();
        let call = move || develop(&name, &arguments.iter().map(String::as_str).collect::<Vec<_>>());
        tokio::task::spawn_blocking(call).await.expect("hack/dev");
    }
}

impl Drop for Trio {
    fn drop(&mut self) {
        let mut clean = Command::new(variable("REDRIVE_DEV"));
        let _ = clean.arg("clean").env("REDRIVE_DEV_NAME", &self.name).status();
    }
}

/// The nodes' URIs, from `hack/dev env`.
fn uris(name: &str) -> Vec<(String, String)> {
    // The exit status is ignored: `hack/dev env` fails if only the trio is running, but still prints its URIs.
    let mut command = Command::new(variable("REDRIVE_DEV"));
    let output = command.arg("env").env("REDRIVE_DEV_NAME", name).env_remove("REDRIVE_DEV_NODES").output();
    let environment = String::from_utf8(output.expect("hack/dev runs").stdout).expect("text");
    let list = |variable: &str| -> Vec<String> {
        let start = format!("export {variable}=");
        let line = environment.lines().find_map(|line| line.strip_prefix(&start)).expect("a trio");
        // Quoted for a shell.
        line.replace('\\', "").split(',').map(str::to_owned).collect()
    };
    list("REDRIVE_TRIO_URIS").into_iter().zip(list("REDRIVE_TRIO_AMQP_URIS")).collect()
}
