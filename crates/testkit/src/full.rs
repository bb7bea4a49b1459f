//! The parts of tests that only `make test-full` runs, and the long series that `LONG=1` adds.

use std::fs::OpenOptions;
use std::io::Write;

/// Whether a slow check runs, such as one that waits for a timer of the broker.
pub fn full(what: &str) -> bool {
    is_enabled("REDRIVE_TEST_FULL", &format!("make test-full: {what}"))
}

/// Whether a long series runs: the same checks with more cases, more messages or optimised binaries.
pub fn long(what: &str) -> bool {
    is_enabled("REDRIVE_TEST_LONG", &format!("make test-full LONG=1: {what}"))
}

/// All items in the long series, otherwise every `step`-th.
pub fn sample<T>(what: &str, items: Vec<T>, step: usize) -> Vec<T> {
    let is_long = long(&format!("{what}: all {} instead of one in {step}", items.len()));
    items.into_iter().step_by(if is_long { 1 } else { step }).collect()
}

/// The size of an input: `large` in the long series, otherwise `small`.
pub fn size(what: &str, small: usize, large: usize) -> usize {
    if long(&format!("{what}: {large} instead of {small}")) { large } else { small }
}

/// The number of cases of a series: `all` in `make test-full`, otherwise a third.
pub fn cases(what: &str, all: usize) -> usize {
    if full(&format!("{what}: three times as many")) { all } else { all.div_ceil(3) }
}

/// Unless the variable is set, appends `what` to the file from which `hack/test` lists the skipped work.
fn is_enabled(variable: &str, what: &str) -> bool {
    let is_set = std::env::var(variable).is_ok_and(|value| value == "1");
    if !is_set && let Some(path) = std::env::var_os("REDRIVE_TEST_LEFT_OUT") {
        let mut file = OpenOptions::new().create(true).append(true).open(path).expect("the list");
        // A single write, because other tests append to the file concurrently.
        file.write_all(format!("{what}\n").as_bytes()).expect("the list");
    }
    is_set
}
