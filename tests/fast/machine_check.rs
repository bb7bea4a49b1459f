//! `hack/check-machine` names everything that a machine lacks, before `make demo` or `make test` starts any work.

use std::fs;
use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::Path;
use std::process::Command;

use rstest::rstest;

use crate::command::Ended;

const REAL_COMMANDS: &str = "awk bash cat cut dirname grep mkdir readlink sha256sum";
const SILENT_COMMANDS: &str = "cargo cc curl flock getconf git kill micromamba npm openssl pkill setsid";
const SCRIPTS: [(&str, &str); 7] = [
    ("id", "echo 1000"),
    ("uname", "[ $1 = -s ] && echo Linux || echo x86_64"),
    ("df", "echo; echo disk 0 0 99000000"),
    ("go", "echo go version go1.21.0"),
    ("helm", "echo v4.1.3"),
    ("node", "echo v22.1.0"),
    ("python3", "[ $1 = -c ] && echo \"$HOME\" || echo Python 3.11.2"),
];
const UBUNTU: &str = "ID=ubuntu\nID_LIKE=debian\n";

/// Runs a script of `hack/` on a simulated machine that has everything, except for the changed commands. An empty
/// script removes a command.
fn run(script: &[&str], os_release: &str, changes: &[(&str, &str)]) -> Ended {
    let test = std::thread::current().name().unwrap().replace(':', "-");
    let home = Path::new(env!("CARGO_TARGET_TMPDIR")).join(test);
    let _ = fs::remove_dir_all(&home);
    fs::create_dir_all(&home).unwrap();
    fs::write(home.join("os-release"), os_release).unwrap();
    fs::write(home.join("Python.h"), "").unwrap();
    let path = std::env::var_os("PATH").unwrap();
    for name in REAL_COMMANDS.split(' ') {
        let real = std::env::split_paths(&path).map(|folder| folder.join(name)).find(|file| file.exists());
        symlink(real.unwrap(), home.join(name)).unwrap();
    }
    let silent = SILENT_COMMANDS.split(' ').map(|name| (name, "true"));
    for (name, body) in silent.chain(SCRIPTS).chain(changes.iter().copied()) {
        let file = home.join(name);
        if body.is_empty() {
            fs::remove_file(file).unwrap();
        } else {
            fs::write(&file, format!("#!/bin/sh\n{body}\n")).unwrap();
            fs::set_permissions(file, fs::Permissions::from_mode(0o755)).unwrap();
        }
    }
    let mut command = Command::new(Path::new(env!("CARGO_MANIFEST_DIR")).join("hack").join(script[0]));
    command
        .args(&script[1..])
        .env_clear()
        .envs(["PATH", "HOME", "CARGO_TARGET_DIR"].map(|name| (name, &home)));
    command.env("REDRIVE_TEST_OS_RELEASE", home.join("os-release")).output().unwrap().into()
}

#[rstest]
fn an_ordinary_user_passes_with_any_conda_client(#[values("micromamba", "mamba", "conda")] client: &str) {
    let ended = run(&["check-machine", "test"], "ID=fedora\n", &[("micromamba", ""), (client, "true")]);
    assert_eq!((ended.code, ended.err.as_str()), (0, ""));
}

#[rstest]
#[case::demo(&["demo"], &["Rust", "micromamba, mamba or conda", "4 GiB"])]
#[case::tests(&["test", "main"], &["Rust", "micromamba, mamba or conda", "8 GiB", "Node.js 20.19", "Go 1.21"])]
fn one_message_names_everything_that_is_missing(#[case] script: &[&str], #[case] expected: &[&str]) {
    let changes = [
        ("cargo", ""),
        ("micromamba", ""),
        ("node", "echo v20.9.0"),
        ("go", "echo go version go1.19.8"),
        ("df", "echo; echo disk 0 0 1000"),
    ];
    let Ended { code, out, err } = run(script, UBUNTU, &changes);
    assert_eq!((code, out.as_str(), err.matches("\n  - ").count()), (1, "", expected.len()), "{err}");
    assert!(expected.iter().all(|item| err.contains(item)), "{err}");
}

#[rstest]
#[case::root_on_debian("echo 0", "ID=debian\n", false)]
#[case::user_on_debian("echo 1000", "ID=debian\n", true)]
#[case::root_on_ubuntu("echo 0", UBUNTU, true)]
fn only_root_on_debian_needs_no_conda_client(#[case] id: &str, #[case] system: &str, #[case] fails: bool) {
    let Ended { code, err, .. } = run(&["check-machine", "test"], system, &[("id", id), ("micromamba", "")]);
    assert_eq!((code != 0, err.contains("conda-forge")), (fails, fails), "{err}");
}

#[rstest]
#[case::macos("uname", "echo Darwin", "use the development container")]
#[case::arm("uname", "[ $1 = -s ] && echo Linux || echo aarch64", "an amd64 CPU")]
#[case::musl("getconf", "false", "glibc")]
fn an_unsupported_platform_is_refused(#[case] name: &str, #[case] body: &str, #[case] advice: &str) {
    let Ended { code, err, .. } = run(&["demo"], "", &[(name, body)]);
    assert!(code == 1 && err.contains(advice), "{err}");
}
