//! The Helm chart, without a cluster.
//!
//! `UPDATE_CHART=1 cargo test --test fast chart::` rewrites the generated copies in `files/` and the table of values in
//! the README. `UPDATE_GOLDEN=1` rewrites the rendered output of the files in `ci/`, which is in `tests/golden/chart`.
//! Review the diff before you commit it.

mod generated;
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

/// Compares a file with its expected content. If the environment variable `variable` is set, it writes the file first.
fn check_fresh(path: &str, wanted: &str, variable: &str) {
    let path = folder(path);
    if std::env::var_os(variable).is_some() {
        std::fs::create_dir_all(path.parent().unwrap()).unwrap();
        std::fs::write(&path, wanted).unwrap();
    }
    let found = std::fs::read_to_string(&path).unwrap_or_default();
    assert!(
        found == wanted,
        "{} is stale: run `{variable}=1 cargo test --test fast chart::`",
        path.display()
    );
}
