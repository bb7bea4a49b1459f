//! `hack/lint-scripts` finds mistakes in Python and JavaScript, and checks types everywhere but in tests.

use std::fs;
use std::path::Path;
use std::process::Command;

use rstest::rstest;

use crate::command::Ended;

/// Lints one file with this path and content.
fn lint(path: &str, content: &str) -> Ended {
    let root = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("linters-{}", path.replace('/', "-")));
    let file = root.join(path);
    fs::create_dir_all(file.parent().unwrap()).unwrap();
    fs::write(file, content).unwrap();
    let mut script = Command::new(concat!(env!("CARGO_MANIFEST_DIR"), "/hack/lint-scripts"));
    script.arg(path).current_dir(root).output().unwrap().into()
}

const UNTYPED_PYTHON: &str = "def double(number):\n    return 2 * number\n";
const UNTYPED_JAVASCRIPT: &str = "export const double = (number) => 2 * number;\n";

#[rstest]
#[case::ruff("tests/unused.py", "import os\n", "`os` imported but unused")]
#[case::mypy("untyped.py", UNTYPED_PYTHON, "[no-untyped-def]")]
#[case::eslint("tests/unused.mjs", "const unused = 1;\n", "no-unused-vars")]
#[case::tsc("untyped.mjs", UNTYPED_JAVASCRIPT, "implicitly has an 'any' type")]
fn a_mistake_fails_the_lint(#[case] path: &str, #[case] content: &str, #[case] error: &str) {
    let Ended { code, out, err } = lint(path, content);
    assert!(code == 1 && out.contains(error), "{code}: {out}{err}");
}

#[rstest]
#[case::python("tests/untyped.py", UNTYPED_PYTHON)]
#[case::javascript("tests/untyped.mjs", UNTYPED_JAVASCRIPT)]
fn tests_need_no_types(#[case] path: &str, #[case] content: &str) {
    let Ended { code, out, err } = lint(path, content);
    assert_eq!(code, 0, "{out}{err}");
}

#[test]
fn a_checkout_on_windows_keeps_the_line_endings_of_scripts() {
    let mut git = Command::new("git");
    git.args(["-c", "core.autocrlf=true", "cat-file", "--filters", "HEAD:hack/release-binary"]);
    let ended: Ended = git.current_dir(env!("CARGO_MANIFEST_DIR")).output().unwrap().into();
    assert!(ended.out.starts_with("#!/usr/bin/env bash\n"), "{}{}", ended.out, ended.err);
}
