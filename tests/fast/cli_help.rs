//! Help texts and shell completion.

use std::fs;
use std::io::{BufRead, BufReader};
use std::path::Path;
use std::process::{Command, Stdio};

use crate::cli::redrive_with;
use crate::command;

fn print_help(arguments: &[&str], flag: &str) -> String {
    let ended = redrive_with(&[arguments, &[flag]].concat(), b"", &[]);
    assert_eq!(ended.code, 0, "{arguments:?}: {}", ended.err);
    ended.out
}

fn help(arguments: &[&str]) -> String {
    print_help(arguments, "--help")
}

pub(crate) fn complete_help(command: &str) -> String {
    print_help(&[command], "--help-all")
}

/// The names of all commands.
pub(crate) fn commands() -> Vec<String> {
    let overview = help(&[]);
    let listed = overview.lines().skip_while(|line| !line.starts_with("Usage:"));
    let names =
        listed.filter(|line| line.starts_with("  ")).filter_map(|line| line.split_whitespace().next());
    let names: Vec<String> = names.map(str::to_owned).collect();
    assert!(names.len() > 10, "{overview}");
    names
}

#[test]
fn help_fits_two_screens_and_begins_with_three_examples() {
    for text in commands().iter().map(|name| help(&[name])).chain([help(&[])]) {
        assert!(text.lines().count() <= 2 * 24, "{text}");
        let examples = text.split("\n\n").nth(1).unwrap();
        assert!(examples.starts_with("Examples:") && examples.lines().count() == 4, "{text}");
    }
}

#[test]
fn everyday_commands_come_first() {
    assert_eq!(commands()[..3], ["status", "inspect", "replay"]);
}

#[test]
fn complete_help_without_a_command_has_the_flags_of_all_commands() {
    let text = print_help(&[], "--help-all");
    assert!(text.contains("--canary-tries") && text.contains("--leader-elect"), "{text}");
}

#[test]
fn every_line_fits_eighty_columns() {
    for text in commands().iter().flat_map(|name| [help(&[name]), complete_help(name)]).chain([help(&[])]) {
        let long: Vec<&str> = text.lines().filter(|line| line.chars().count() > 80).collect();
        assert!(long.is_empty(), "{long:#?}");
    }
}

#[test]
fn help_names_the_exit_codes_and_no_password() {
    let secret = [("REDRIVE_BROKER_URI", "http://user:hidden@host")];
    let ended = redrive_with(&["diff", "--help-all"], b"", &secret);
    assert_eq!(ended.code, 0);
    assert!(ended.out.contains("Exit codes:"));
    assert!(!ended.out.contains("hidden"), "{}", ended.out);
}

/// The first line of the operator's log, which comes before it contacts the cluster.
fn first_log_line(arguments: &[&str]) -> String {
    let kubeconfig = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("closed-{}", std::process::id()));
    let config = serde_json::json!({
        "apiVersion": "v1", "kind": "Config", "current-context": "closed",
        "clusters": [{"name": "closed", "cluster": {"server": "http://127.0.0.1:1"}}],
        "contexts": [{"name": "closed", "context": {"cluster": "closed", "user": ""}}],
    });
    fs::write(&kubeconfig, config.to_string()).unwrap();
    let mut operator = command::redrive(arguments);
    operator.env("KUBECONFIG", &kubeconfig).env_remove("NO_COLOR").stderr(Stdio::piped());
    let mut operator = operator.spawn().unwrap();
    let line = BufReader::new(operator.stderr.take().unwrap()).lines().next();
    operator.kill().unwrap();
    operator.wait().unwrap();
    fs::remove_file(kubeconfig).unwrap();
    line.unwrap().unwrap()
}

#[test]
fn help_errors_and_logs_have_no_colour_codes_in_a_pipe() {
    let error = redrive_with(&["diff", "--unknown"], b"", &[]).err;
    for (text, word) in [(help(&[]), "Usage:"), (error, "error:"), (first_log_line(&["controller"]), "INFO")]
    {
        assert!(text.contains(word) && !text.contains('\u{1b}'), "{text:?}");
    }
}

#[test]
fn operator_accepts_the_namespace_flag_of_the_other_commands() {
    for arguments in [["-n", "shop", "controller"], ["controller", "--namespace", "shop"]] {
        let line = first_log_line(&arguments);
        assert!(line.contains(r#"namespaces: ["shop"]"#), "{line}");
    }
}

/// kubectl runs a plugin by its file name, here a symbolic link.
#[test]
fn help_shows_kubectl_redrive_when_run_as_a_plugin() {
    let folder = std::env::temp_dir().join(format!("redrive-plugin-{}", std::process::id()));
    fs::create_dir_all(&folder).unwrap();
    let link = folder.join("kubectl-redrive");
    std::os::unix::fs::symlink(env!("CARGO_BIN_EXE_redrive"), &link).unwrap();
    let help = |arguments: &[&str]| {
        let output = Command::new(&link).args(arguments).output().unwrap();
        assert!(output.status.success());
        String::from_utf8(output.stdout).unwrap()
    };
    assert!(help(&["--help"]).contains("Usage: kubectl redrive <COMMAND>"));
    let text = help(&["approve", "--help"]);
    assert!(text.contains("Usage: kubectl redrive approve [OPTIONS] <NAME>"), "{text}");
    assert!(text.contains("\n  kubectl redrive approve currency-fix\n"), "{text}");
    assert!(!text.replace("kubectl redrive ", "").contains("redrive "), "{text}");
    fs::remove_dir_all(folder).unwrap();
}

#[test]
fn package_builds_the_kubectl_plugin_binary() {
    let output = Command::new(env!("CARGO_BIN_EXE_kubectl-redrive")).arg("--help").output().unwrap();
    assert!(String::from_utf8(output.stdout).unwrap().contains("Usage: kubectl redrive <COMMAND>"));
}

/// What bash completes after these words, with the script of `redrive completion bash`.
fn completed(words: &[&str]) -> Vec<String> {
    let script = r#"
        source <(redrive completion bash)
        COMP_WORDS=(redrive "$@") COMP_CWORD=$# COMP_TYPE=9
        _clap_complete_redrive redrive "${!#}" ""
        printf '%s\n' "${COMPREPLY[@]}""#;
    let folder = Path::new(env!("CARGO_BIN_EXE_redrive")).parent().unwrap().display().to_string();
    let path = format!("{folder}:{}", std::env::var("PATH").unwrap());
    let bash =
        Command::new("bash").args(["-c", script, "bash"]).args(words).env("PATH", path).output().unwrap();
    String::from_utf8(bash.stdout).unwrap().lines().map(|line| line.trim_end().to_owned()).collect()
}

#[test]
fn bash_completes_commands_and_flags() {
    assert_eq!(completed(&["insp"]), ["inspect"]);
    assert_eq!(completed(&["diff", "--cap"]), ["--capacity"]);
    for shell in ["zsh", "fish"] {
        let script = redrive_with(&["completion", shell], b"", &[]).out;
        assert!(script.contains("REDRIVE_COMPLETE") && script.contains(shell), "{script}");
    }
}
