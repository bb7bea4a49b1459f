//! `redrive replay` with a terminal as its input, so that it asks before it starts.

use std::fs::{self, File};
use std::io::Write as _;
use std::path::PathBuf;
use std::process::{Child, Stdio};

use redrive_testkit::terminal::wrap;

use super::super::command::{command, directory};
use crate::support::{Vhost, eventually};

/// Passes one answer to the command's terminal, and interrupts the command when its own input ends.
const TERMINAL: &str = "
import os, pty, signal, subprocess, sys, threading
master, slave = pty.openpty()
child = subprocess.Popen(sys.argv[1:], stdin=slave)
def forward():
    while answer := os.read(0, 100):
        os.write(master, answer)
    child.send_signal(signal.SIGINT)
threading.Thread(target=forward, daemon=True).start()
sys.exit(child.wait())";

/// The states in which a replay may wait until its deadline.
const WAITS: [&str; 3] = ["Paused", "wait for the consumers", "waiting until the consumers have finished"];

pub(super) struct TerminalReplay {
    child: Child,
    output: PathBuf,
}

impl TerminalReplay {
    pub(super) fn start(v: &Vhost) -> Self {
        let replay =
            command(v, "replay --to queue:orders --audit-file audit --wait-for-returns 1s --batch 5");
        let output = directory(v).join("output");
        let file = File::create(&output).unwrap();
        let mut terminal = wrap(TERMINAL, &replay);
        terminal
            .current_dir(directory(v))
            .stdin(Stdio::piped())
            .stdout(file.try_clone().unwrap())
            .stderr(file);
        Self { child: terminal.spawn().unwrap(), output }
    }

    fn text(&self) -> String {
        fs::read_to_string(&self.output).unwrap()
    }

    fn one_line(&self) -> String {
        Vec::from_iter(self.text().split_whitespace()).join(" ")
    }

    fn has_ended(&mut self) -> bool {
        self.child.try_wait().unwrap().is_some()
    }

    /// False if the plan is refused.
    pub(super) async fn asks(&mut self) -> bool {
        eventually("the plan is made", async || self.text().contains("[y/N]") || self.has_ended()).await;
        !self.has_ended()
    }

    pub(super) fn confirm(&mut self) {
        self.child.stdin.as_mut().unwrap().write_all(b"y\n").unwrap();
    }

    pub(super) fn has_stopped(&mut self) -> bool {
        let text = self.one_line();
        self.has_ended() || WAITS.iter().any(|state| text.contains(state))
    }

    /// A pace that protects the target may pause the replay for a while.
    pub(super) async fn wait_for_end(&mut self) {
        eventually("the replay ends by itself", async || self.has_ended()).await;
    }

    /// Interrupts a replay that waits. Returns the exit code, and the output on one line.
    pub(super) async fn finish(mut self) -> (i32, String) {
        eventually("the replay ends or waits", async || self.has_stopped()).await;
        drop(self.child.stdin.take());
        eventually("the replay ends", async || self.has_ended()).await;
        let code = self.child.wait().unwrap().code().unwrap();
        (code, self.one_line())
    }
}
