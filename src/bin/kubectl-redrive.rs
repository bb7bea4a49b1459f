//! The command `kubectl redrive`: `redrive` under the name by which kubectl finds plugins.

use std::process::ExitCode;

/// As in `main.rs`.
#[cfg(feature = "jemalloc")]
#[global_allocator]
static ALLOCATOR: tikv_jemallocator::Jemalloc = tikv_jemallocator::Jemalloc;

fn main() -> ExitCode {
    redrive::cli::run()
}
