//! The long test series, which only `make test-full` runs.

#![allow(dead_code, unreachable_pub, reason = "each test binary uses its own part")]

use std::fs::OpenOptions;
use std::io::Write;

/// Whether the long series run too. If not, appends `what` to the file from which `hack/test` lists the skipped work.
pub fn full(what: &str) -> bool {
    let full = std::env::var("REDRIVE_TEST_FULL").is_ok_and(|value| value == "1");
    if !full && let Some(path) = std::env::var_os("REDRIVE_TEST_LEFT_OUT") {
        let mut file = OpenOptions::new().create(true).append(true).open(path).expect("the list");
        // A single write, because other tests append to the file concurrently.
        file.write_all(format!("{what}\n").as_bytes()).expect("the list");
    }
    full
}

/// All items in the full series, otherwise every `step`-th.
pub fn sample<T>(what: &str, items: Vec<T>, step: usize) -> Vec<T> {
    let is_full = full(&format!("{what}: all {} instead of one in {step}", items.len()));
    items.into_iter().step_by(if is_full { 1 } else { step }).collect()
}

/// The size of an input: `long` in the full series, otherwise `short`.
pub fn size(what: &str, short: usize, long: usize) -> usize {
    if full(&format!("{what}: {long} instead of {short}")) { long } else { short }
}
