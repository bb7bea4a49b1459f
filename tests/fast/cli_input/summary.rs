//! `redrive diff` on a terminal.

use std::process::Command;

use crate::cli::{assert_golden, redrive};
use crate::command::{Ended, feed};

fn plan_on_terminal(arguments: &[&str]) -> String {
    let mut terminal = Command::new("python3");
    terminal.args(["-c", "import pty, sys; pty.spawn(sys.argv[1:])", env!("CARGO_BIN_EXE_redrive"), "diff"]);
    for (name, _) in std::env::vars().filter(|(name, _)| name.starts_with("REDRIVE_")) {
        terminal.env_remove(name);
    }
    Ended::from(feed(terminal.args(arguments).env("KUBECONFIG", "no-kubeconfig"), "")).out.replace('\r', "")
}

#[test]
fn plan_on_a_terminal_fits_one_screen() {
    let one = plan_on_terminal(&["-f", "examples/orders.yaml"]);
    let several = plan_on_terminal(&[
        "-f",
        "examples/orders.yaml",
        "-f",
        "examples/none.yaml",
        "-f",
        "examples/replay-dry-run.yaml",
    ]);
    for text in [&one, &several] {
        assert!(text.lines().count() <= 24 && text.lines().all(|line| line.chars().count() <= 100), "{text}");
    }
    assert_golden("summary.txt", &format!("{one}---\n{several}"));
}

#[test]
fn details_on_a_terminal_equal_the_output_in_a_pipe() {
    let piped = redrive(&["diff", "-f", "examples/orders.yaml"]).out;
    assert_eq!(plan_on_terminal(&["-f", "examples/orders.yaml", "--details"]), piped);
}
