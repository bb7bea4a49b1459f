//! Stacks that are large enough for any message.
//!
//! A frame of 128 KiB can hold headers that are nested 26,000 levels deep, and lapin parses them recursively. One such
//! dead letter would abort the process. lapin starts its threads with the default size, which only a variable sets.

use std::env;
use std::os::unix::process::CommandExt as _;
use std::process::{Command, ExitCode};

const VARIABLE: &str = "RUST_MIN_STACK";

/// Address space for each thread. Only the pages that it uses take memory: about 50 MiB for such a message, and
/// six times as much without optimisation.
const BYTES: usize = if cfg!(debug_assertions) { 512 << 20 } else { 128 << 20 };

/// Runs the program with large stacks. It first replaces the process to set the variable, because safe Rust
/// has no other way.
pub(super) fn with_large_stacks(program: fn() -> ExitCode) -> ExitCode {
    if env::var(VARIABLE).ok().and_then(|size| size.parse().ok()) < Some(BYTES)
        && let Ok(path) = env::current_exe()
    {
        let mut arguments = env::args_os();
        let name = arguments.next().unwrap_or_default();
        // If it returns, the program still works with all ordinary messages.
        let _ = Command::new(path).arg0(name).args(arguments).env(VARIABLE, BYTES.to_string()).exec();
    }
    match std::thread::Builder::new().stack_size(BYTES).spawn(program) {
        Ok(thread) => thread.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic)),
        Err(error) => super::fail(format!("no thread can be started: {error}")).exit_code(),
    }
}
