//! The Helm chart, without a cluster.
//!
//! `make chart` rewrites the generated copies in `files/`, the table of values in the README, and the rendered output
//! of the files in `ci/`, which is in `tests/golden/chart`.

mod generated;
mod golden;
mod packaged;
mod readme;
mod refused;
mod rendered;
mod rights;
mod schema;
mod team_console;

use std::path::PathBuf;

fn folder(below: &str) -> PathBuf {
    PathBuf::from(env!("CARGO_MANIFEST_DIR")).join(below)
}

fn check_fresh(path: &str, wanted: &str) {
    expect_test::expect_file![folder(path)].assert_eq(wanted);
}
