//! Runs the target of `src/fuzz.rs` that `REDRIVE_FUZZ_TARGET` names.

#![no_main]

use std::sync::LazyLock;

static TARGET: LazyLock<fn(&[u8])> = LazyLock::new(|| {
    let name = std::env::var("REDRIVE_FUZZ_TARGET").unwrap_or_default();
    redrive::fuzz::target(&name).expect("REDRIVE_FUZZ_TARGET names a directory of tests/fuzz/seeds")
});

libfuzzer_sys::fuzz_target!(|input: &[u8]| TARGET(input));
