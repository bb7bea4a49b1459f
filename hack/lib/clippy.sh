# shellcheck shell=bash
# Makes clippy the compiler of our own crates, with warnings denied. `cargo clippy` would check each dependency and
# leave nothing that a test could use.
export RUSTC_WORKSPACE_WRAPPER=clippy-driver
# In the form in which `cargo clippy` passes its arguments.
export CLIPPY_ARGS='-Dwarnings__CLIPPY_HACKERY__'
