//! Chromium, and the servers that it visits.

use std::io::{BufRead, BufReader};
use std::process::{Child, Command, Stdio};

/// A child process that is killed on drop.
pub(crate) struct Started {
    pub(crate) child: Child,
    /// The last word of the first line on its standard output.
    pub(crate) word: String,
}

impl Started {
    pub(crate) async fn new(command: &mut Command) -> Self {
        let mut child = command.stdout(Stdio::piped()).spawn().unwrap();
        let mut output = BufReader::new(child.stdout.take().unwrap());
        let line = tokio::task::spawn_blocking(move || (&mut output).lines().next().unwrap().unwrap());
        Self { child, word: line.await.unwrap().rsplit(' ').next().unwrap().to_owned() }
    }
}

impl Drop for Started {
    fn drop(&mut self) {
        self.child.kill().unwrap();
        self.child.wait().unwrap();
    }
}

/// Runs a scenario of `tests/console/scenarios.mjs`, and prints its output.
pub(crate) async fn browse(scenario: &str, arguments: &[&str]) {
    let mut command = Command::new(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/console/run"));
    command.arg(scenario).args(arguments);
    let output = tokio::task::spawn_blocking(move || command.output()).await.unwrap().unwrap();
    print!("{}", String::from_utf8_lossy(&output.stdout));
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
}
