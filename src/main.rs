//! The command `redrive`.

use std::process::ExitCode;

/// jemalloc returns unused memory to the system. The system's allocator keeps the memory of
/// the last large vhost that was read: 108 MiB instead of 43 with a thousand pipelines.
#[cfg(all(feature = "jemalloc", target_os = "linux"))]
#[global_allocator]
static ALLOCATOR: tikv_jemallocator::Jemalloc = tikv_jemallocator::Jemalloc;

fn main() -> ExitCode {
    redrive::cli::run()
}
