//! The command `kubectl redrive`: `redrive` under the name by which kubectl finds plugins.

use std::process::ExitCode;

/// As in `main.rs`.
#[cfg(all(feature = "jemalloc", target_os = "linux"))]
#[global_allocator]
static ALLOCATOR: tikv_jemallocator::Jemalloc = tikv_jemallocator::Jemalloc;

fn main() -> ExitCode {
    redrive::cli::run()
}
