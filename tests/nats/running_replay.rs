//! A replay in the background, whose output a test follows.

use std::fs;
use std::process::{Child, Command, Output};

use redrive_testkit::patience::eventually;
use tempfile::NamedTempFile;

use crate::orders::Orders;
use crate::printed::Printed;

/// Returns their sorted bodies once they are collected.
pub(crate) async fn add_dead_letters(orders: &Orders, count: usize) -> Vec<String> {
    let bodies = Vec::from_iter((0..count).map(|number| format!("order-{number:03}")));
    orders.dead_letter(&bodies).await;
    assert_eq!(orders.count_left(), count);
    bodies
}

pub(crate) struct RunningReplay {
    child: Child,
    output: NamedTempFile,
}

impl RunningReplay {
    pub(crate) fn start(orders: &Orders, usual_flags: &[&str], flags: &[&str]) -> Self {
        let output = NamedTempFile::new().unwrap();
        let file = || output.as_file().try_clone().unwrap();
        let mut command = orders.command("replay");
        command.args(usual_flags).args(flags).stdout(file()).stderr(file());
        Self { child: command.spawn().unwrap(), output }
    }

    pub(crate) async fn wait_for(&self, wanted: &str) {
        eventually(wanted, async || {
            let text = fs::read_to_string(&self.output).unwrap();
            if text.contains(wanted) { Ok(()) } else { Err(text) }
        })
        .await;
    }

    pub(crate) fn interrupt(&self) {
        assert!(
            Command::new("kill").args(["-INT", &self.child.id().to_string()]).status().unwrap().success()
        );
    }

    pub(crate) async fn finish(mut self) -> Printed {
        let read = || fs::read_to_string(&self.output).unwrap();
        let status =
            eventually("the replay ends", async || self.child.try_wait().unwrap().ok_or_else(read)).await;
        Printed::from_output(Output { status, stdout: read().into(), stderr: Vec::new() })
    }
}

impl Drop for RunningReplay {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}
