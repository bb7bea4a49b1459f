//! How the code is arranged: the pure modules need no broker, cluster, clock or randomness, and imports run in one
//! direction.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use regex::Regex;

use crate::imports::{CRATES, Module, imports};

const PURE_CRATES: [&str; 3] = ["topology", "dead-letter", "replay"];

/// What a pure crate must not use. Its manifest keeps out clients and runtimes.
const FORBIDDEN: [(&str, &str); 6] = [
    ("std::time::Instant", "a clock"),
    ("std::time::SystemTime", "a clock"),
    ("std::env", "the environment"),
    ("std::fs", "files"),
    ("std::net", "the network"),
    ("::now(", "a clock"),
];

fn sources(folder: &Path) -> Vec<PathBuf> {
    let Ok(entries) = std::fs::read_dir(folder) else { return Vec::new() };
    let paths = entries.map(|entry| entry.expect("an entry").path());
    paths.flat_map(|path| if path.is_dir() { sources(&path) } else { vec![path] }).collect()
}

fn pure_sources() -> Vec<PathBuf> {
    let crates = Path::new(env!("CARGO_MANIFEST_DIR")).join("crates");
    let files = PURE_CRATES.map(|name| sources(&crates.join(name).join("src")));
    assert!(files.iter().all(|files| !files.is_empty()));
    files.concat()
}

fn code_lines(path: &Path) -> Vec<(usize, String)> {
    let text = std::fs::read_to_string(path).expect("a source file");
    let lines = text.lines().enumerate().map(|(index, line)| (index + 1, line.trim_end().to_owned()));
    lines.filter(|(_, line)| !line.trim_start().starts_with("//")).collect()
}

#[test]
fn pure_crates_use_no_io_and_no_clock() {
    for path in pure_sources() {
        for (number, line) in code_lines(&path) {
            for (name, what) in FORBIDDEN {
                assert!(!line.contains(name), "{}:{number} uses {what}: {line}", path.display());
            }
        }
    }
}

/// The code that reads, plans and moves dead letters. The connection to a broker is made elsewhere.
const ABOVE_THE_INTERFACE: [&str; 7] = [
    "worker",
    "actions",
    "console",
    "controller/survey",
    "controller/recovery",
    "cli/commands/restore",
    "cli/commands/replay",
];
const COMMANDS_FOR_DEAD_LETTERS: [&str; 4] =
    ["cli/commands/inspect", "cli/commands/export", "cli/commands/status", "cli/flags/queue_access"];

/// They turn an address or a Secret into a broker.
const CONNECTING: [&str; 3] =
    ["actions/access/port_forward", "actions/access/port_forward/kafka", "actions/access/credentials"];

#[test]
fn code_for_dead_letters_knows_only_the_interface_of_brokers() {
    let imports = imports();
    for folder in ABOVE_THE_INTERFACE.into_iter().chain(COMMANDS_FOR_DEAD_LETTERS) {
        let prefix = Vec::from_iter(folder.split('/').map(str::to_owned));
        let own = Vec::from_iter(imports.iter().filter(|(from, _)| from.starts_with(&prefix)));
        assert!(!own.is_empty(), "{folder} does not exist");
        for (from, to) in own.into_iter().map(|(from, to)| (from.join("/"), to.join("/"))) {
            let is_shared = to.starts_with("brokers/interface")
                || ["brokers/address_guard", "brokers/term", "brokers/text_file"].contains(&to.as_str());
            let is_allowed = is_shared || !to.starts_with("brokers/") || CONNECTING.contains(&from.as_str());
            assert!(is_allowed, "{from} imports {to}");
        }
    }
}

#[test]
fn channels_are_opened_through_open_channel() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("crates/brokers/src");
    let callers: Vec<_> = sources(&root)
        .into_iter()
        .filter(|path| code_lines(path).iter().any(|(_, line)| line.contains("create_channel(")))
        .collect();
    assert_eq!(callers, [root.join("rabbitmq/amqp.rs")]);
}

/// The methods of the management client that only the other ones read through, or that send no request.
const NO_READS: &str = "^(new|supervised|with_limits|address|send|list|each|queue_columns|explained|explain_failure|correct_totals)$";
const WRITES: &str = "^((put|delete|detach)_.*|bind|unbind|permit_write)$";

#[test]
fn every_read_of_the_management_api_is_compared_on_three_nodes() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("crates/brokers/src/rabbitmq");
    let comparison = include_str!("../internal/rabbitmq/on_broker.rs");
    let [block, method, request, exempt] = [
        r"(?ms)^impl Management \{.*?^\}",
        r"(?m)^    pub\S* (?:\w+ )*fn (\w+)",
        r#"ManagementCall(::get| \{)|\.(list|each)\(\s*"|\.queue_columns\("#,
        &format!("{NO_READS}|{WRITES}"),
    ]
    .map(|pattern| Regex::new(pattern).unwrap());
    let mut reads = Vec::new();
    for path in sources(&root).into_iter().filter(|path| !path.ends_with("http.rs")) {
        let source = std::fs::read_to_string(&path).unwrap();
        let methods = block.find_iter(&source).flat_map(|block| method.captures_iter(block.as_str()));
        reads.extend(methods.map(|found| found[1].to_owned()).filter(|name| !exempt.is_match(name)));
        let has_own_request = request.is_match(&block.replace_all(&source, ""));
        assert!(!has_own_request, "{}: move the request into a method of Management", path.display());
    }
    assert!(reads.len() > 40, "{} reads are found", reads.len());
    reads.retain(|name| !comparison.contains(&format!("client.{name}(")));
    assert!(
        reads.is_empty(),
        "add a call of each of these to tests/internal/rabbitmq/on_broker.rs: {reads:?}"
    );
}

#[test]
fn the_layers_import_what_the_architecture_lists() {
    let text =
        std::fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join("ARCHITECTURE.md")).unwrap();
    let quoted = |cell: &str| cell.split('`').skip(1).step_by(2).map(str::to_owned).collect::<Vec<_>>();
    let mut listed = BTreeSet::new();
    for row in text.lines().filter(|line| line.starts_with("| `src/")) {
        let cells: Vec<&str> = row.split('|').collect();
        let layer = quoted(cells[1])[0].split('/').nth(1).unwrap().to_owned();
        listed.extend(quoted(cells[3]).into_iter().map(|other| (layer.clone(), other)));
    }
    let layers = |(from, to): (Module, Module)| Some((from.first()?.clone(), to.first()?.clone()));
    let found: BTreeSet<_> = imports()
        .into_iter()
        .filter_map(layers)
        .filter(|(from, to)| from != to && !CRATES.contains(&to.as_str()))
        .collect();
    let (unlisted, unused) = (&found - &listed, &listed - &found);
    assert!(
        unlisted.is_empty() && unused.is_empty(),
        "not in the table: {unlisted:?}; not imported: {unused:?}"
    );
}

/// A directory counts as one module for its siblings, so a cycle is found at every depth. A module and its own
/// submodules may use each other.
#[test]
fn modules_have_no_import_cycles() {
    let mut edges: BTreeMap<(String, String), String> = BTreeMap::new();
    for (from, to) in imports() {
        let depth = from.iter().zip(&to).take_while(|(left, right)| left == right).count();
        if depth < from.len() && depth < to.len() {
            let example = format!("{} imports {}", from.join("/"), to.join("/"));
            edges.insert((from[..=depth].join("/"), to[..=depth].join("/")), example);
        }
    }
    assert!(edges.len() > 500, "{} imports are found", edges.len());
    // Removes the imports at both ends of each chain, until only cycles are left.
    let mut count = 0;
    while std::mem::replace(&mut count, edges.len()) != edges.len() {
        let (importing, imported): (BTreeSet<String>, BTreeSet<String>) = edges.keys().cloned().unzip();
        edges.retain(|(from, to), _| imported.contains(from) && importing.contains(to));
    }
    assert!(edges.is_empty(), "{:#?}", edges.values());
}

#[cfg(feature = "service-tests")]
#[test]
fn a_checkout_on_windows_keeps_the_line_endings_of_scripts() {
    let mut git = std::process::Command::new("git");
    git.args(["-c", "core.autocrlf=true", "cat-file", "--filters", "HEAD:hack/release-binary"]);
    let ended: crate::command::Ended = git.current_dir(env!("CARGO_MANIFEST_DIR")).output().unwrap().into();
    assert!(ended.out.starts_with("#!/usr/bin/env bash\n"), "{}{}", ended.out, ended.err);
}
