//! Runs a command on a pseudo-terminal, as a user does.

use std::process::Command;

/// Types its own input into the terminal, and prints what the terminal shows.
const SCREEN: &str = "import os, pty, sys; sys.exit(os.waitstatus_to_exitcode(pty.spawn(sys.argv[1:])))";

/// A Python script that gets the command as its arguments, and has its environment and directory.
pub fn wrap(script: &str, command: &Command) -> Command {
    let mut python = Command::new("python3");
    python.args(["-c", script]).arg(command.get_program()).args(command.get_args());
    for (name, value) in command.get_envs() {
        match value {
            Some(value) => python.env(name, value),
            None => python.env_remove(name),
        };
    }
    if let Some(directory) = command.get_current_dir() {
        python.current_dir(directory);
    }
    python
}

/// Its standard output is the text that stays on the screen: a dumb terminal gets no progress bar.
pub fn on_screen(command: &Command) -> Command {
    let mut python = wrap(SCREEN, command);
    python.env("TERM", "dumb");
    python
}

#[track_caller]
pub fn assert_one_question(screen: &str) {
    assert_eq!(screen.matches("[y/N]").count(), 1, "{screen}");
}
