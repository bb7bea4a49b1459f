//! Imitations of the platforms in `docs/reference/compatibility.md`.

mod asyncapi;
mod brokers;
mod flux;
mod kubeconfigs;
mod proxies;

use std::path::PathBuf;

use crate::support::world::World;

const ROOT: &str = env!("CARGO_MANIFEST_DIR");

/// Writes a file for one test, and returns its path.
fn file(world: &World, name: &str, text: &str) -> String {
    let path = PathBuf::from(env!("CARGO_TARGET_TMPDIR")).join(format!("{}-{name}", world.namespace));
    std::fs::write(&path, text).unwrap();
    path.to_str().unwrap().to_owned()
}
