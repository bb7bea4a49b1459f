//! Thread stacks that are large enough for any message.
//!
//! A frame of 128 KiB can hold headers that are nested 26,000 levels deep, and lapin parses them recursively. One such
//! dead letter would abort the process. lapin starts its threads with the default stack size, which only an environment
//! variable can change.

use std::env;
use std::os::unix::process::CommandExt as _;
use std::process::{Command, ExitCode};

const VARIABLE: &str = "RUST_MIN_STACK";

/// The stack size of each thread. Only used pages take memory: about 50 MiB for the most deeply nested message, and six
/// times as much without optimisation.
const BYTES: usize = if cfg!(debug_assertions) { 512 << 20 } else { 128 << 20 };

/// Runs `program` with large stacks. The process first re-executes itself with the variable set, because safe Rust has
/// no other way to set it.
pub(super) fn with_large_stacks(program: fn() -> ExitCode) -> ExitCode {
    if env::var(VARIABLE).ok().and_then(|size| size.parse().ok()) < Some(BYTES)
        && let Ok(path) = env::current_exe()
    {
        let mut arguments = env::args_os();
        let name = arguments.next().unwrap_or_default();
        // If `exec` fails, the binary still handles all ordinary messages.
        let _ = Command::new(path).arg0(name).args(arguments).env(VARIABLE, BYTES.to_string()).exec();
    }
    match std::thread::Builder::new().stack_size(BYTES).spawn(program) {
        Ok(thread) => thread.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic)),
        Err(error) => super::fail(super::CommandError::Thread(error)).exit_code(),
    }
}
