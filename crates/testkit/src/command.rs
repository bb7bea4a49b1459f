//! Runs tools and `redrive` with a given standard input, and captures their results.

use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::{Command, Output, Stdio};

use crate::{aws, test_cluster};

const STATE_HOME: &str = "XDG_STATE_HOME";

/// How a command ended, and what it printed.
pub struct Ended {
    pub code: i32,
    pub out: String,
    pub err: String,
}

impl From<Output> for Ended {
    fn from(output: Output) -> Self {
        let text = |bytes| String::from_utf8(bytes).unwrap();
        Self { code: output.status.code().unwrap(), out: text(output.stdout), err: text(output.stderr) }
    }
}

/// A `redrive` command in the project's directory, without any `REDRIVE_*` and `NATS_*` environment variables, and
/// without access to AWS or to the developer's own cluster and archives.
pub fn redrive(arguments: &[&str]) -> Command {
    let mut command =
        Command::new(std::env::var_os("CARGO_BIN_EXE_redrive").expect("Cargo or nextest runs the test"));
    for (name, _) in
        std::env::vars().filter(|(name, _)| name.starts_with("REDRIVE_") || name.starts_with("NATS_"))
    {
        command.env_remove(name);
    }
    test_cluster::isolate(&mut command);
    aws::isolate(&mut command).args(arguments).current_dir(project_directory());
    command.env(STATE_HOME, std::env::temp_dir().join("redrive-test-state"));
    command
}

/// Lets a `redrive` command run in this directory, with `redrive` inside it as its state directory.
pub fn keep_files_in(command: &mut Command, directory: impl AsRef<Path>) -> &mut Command {
    command.env(STATE_HOME, directory.as_ref()).current_dir(directory)
}

/// Runs a command to completion with this standard input, which it need not read entirely.
pub fn feed(command: &mut Command, input: impl AsRef<[u8]>) -> Output {
    let pipes = command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
    let mut child = pipes.spawn().unwrap_or_else(|error| panic!("{pipes:?}: {error}"));
    let _ = child.stdin.take().unwrap().write_all(input.as_ref());
    child.wait_with_output().unwrap()
}

/// The path of a tool from `hack/tools`, which installs it if necessary.
pub fn tool(name: &str) -> PathBuf {
    let script = project_directory().join("hack/tools");
    let output = Command::new(script).arg(name).output().unwrap();
    assert!(output.status.success(), "hack/tools {name}: {}", String::from_utf8_lossy(&output.stderr));
    PathBuf::from(String::from_utf8(output.stdout).unwrap().trim())
}

fn project_directory() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR")).ancestors().nth(2).unwrap()
}
