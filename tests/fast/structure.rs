//! How the code is arranged: the pure modules need no broker, cluster, clock or randomness, imports inside the
//! controller run in one direction, and a type is found by its name.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

/// Crates and modules that a pure module must not name, and what they bring.
const FORBIDDEN: [(&str, &str); 17] = [
    ("kube::", "a Kubernetes client"),
    ("k8s_openapi", "Kubernetes types"),
    ("lapin", "an AMQP client"),
    ("reqwest", "an HTTP client"),
    ("tokio", "a runtime"),
    ("futures", "a runtime"),
    ("std::time::Instant", "a clock"),
    ("std::time::SystemTime", "a clock"),
    ("std::env", "the environment"),
    ("std::fs", "files"),
    ("std::net", "the network"),
    ("rand::", "luck"),
    ("crate::api", "the resources"),
    ("crate::broker", "the broker"),
    ("crate::controller", "the controller"),
    ("crate::cli", "the command line"),
    ("crate::ops", "telemetry"),
];

/// The pure modules, each with the crates that it may use.
const ALLOWED: [(&str, &[&str]); 2] = [
    ("topology", &["std", "serde", "serde_json", "sha2", "fancy_regex", "litemap"]),
    ("replay", &["std", "serde", "serde_json", "sha2", "cel", "regex"]),
];

fn sources(folder: &Path) -> Vec<PathBuf> {
    let Ok(entries) = std::fs::read_dir(folder) else { return Vec::new() };
    let paths = entries.map(|entry| entry.expect("an entry").path());
    paths.flat_map(|path| if path.is_dir() { sources(&path) } else { vec![path] }).collect()
}

fn code_lines(path: &Path) -> Vec<(usize, String)> {
    let text = std::fs::read_to_string(path).expect("a source file");
    let lines = text.lines().enumerate().map(|(index, line)| (index + 1, line.trim_end().to_owned()));
    lines.filter(|(_, line)| !line.trim_start().starts_with("//")).collect()
}

#[test]
fn pure_modules_use_no_client_no_clock_and_no_luck() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("src");
    let topology = sources(&root.join("topology"));
    assert!(topology.len() > 10, "the topology is where it was");
    for path in topology.into_iter().chain(sources(&root.join("replay"))) {
        for (number, line) in code_lines(&path) {
            for (name, what) in FORBIDDEN {
                assert!(!line.contains(name), "{}:{number} uses {what}: {line}", path.display());
            }
        }
    }
}

#[test]
fn pure_modules_import_nothing_else_than_allowed() {
    for (module, crates) in ALLOWED {
        let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("src").join(module);
        // What tests the module is not part of it.
        for path in sources(&root).into_iter().filter(|path| !path.ends_with("tests.rs")) {
            for (number, line) in code_lines(&path) {
                let Some(first) = imported(&line) else { continue };
                let own = ["super", "crate", "self"].contains(&first) || is_module(&root, first);
                let sibling = is_module(&path.with_extension(""), first)
                    || path.parent().is_some_and(|folder| is_module(folder, first));
                let allowed = own || sibling || crates.contains(&first);
                assert!(allowed, "{}:{number} imports {first}", path.display());
            }
        }
    }
}

/// The first name of a path that is imported.
fn imported(line: &str) -> Option<&str> {
    let imports = line.starts_with("use ") || line.starts_with("pub");
    let (_, imported) = line.split_once("use ").filter(|_| imports)?;
    imported.split([':', ';', ' ']).next()
}

fn is_module(folder: &Path, name: &str) -> bool {
    folder.join(format!("{name}.rs")).exists() || folder.join(name).join("mod.rs").exists()
}

/// The modules of the controller; each imports only those before it.
const CONTROLLER: [&str; 19] = [
    "settings",
    "api_server",
    "backoff",
    "crds",
    "events",
    "kubernetes_cluster",
    "patch_status",
    "shared_pipeline",
    "pipeline_name",
    "secrets",
    "watching",
    "claims",
    "rabbitmq_cluster",
    "broker_events",
    "vhost",
    "queue_metrics",
    "retry_pipeline",
    "dlq_replay",
    "metrics",
];

/// The modules of the controller that a file below it imports.
fn imported_from_controller<'a>(below: &Path, text: &'a str) -> Vec<&'a str> {
    let is_root = below.file_name().is_some_and(|name| name == "mod.rs");
    let relative = "super::".repeat(below.components().count() - usize::from(is_root));
    let mut found = Vec::new();
    for prefix in [relative.as_str(), "crate::controller::"] {
        for (at, _) in text.match_indices(prefix).filter(|(at, _)| !text[..*at].ends_with("::")) {
            let path = &text[at + prefix.len()..];
            let end = if path.starts_with('{') { path.find(';') } else { path.find(|c: char| !is_word(c)) };
            found.extend(path[..end.unwrap_or_default()].split(|c| !is_word(c)));
        }
    }
    found
}

fn is_word(character: char) -> bool {
    character.is_alphanumeric() || character == '_'
}

#[test]
fn imports_inside_the_controller_run_in_one_direction() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("src/controller");
    let rank = |module: &str| CONTROLLER.iter().position(|known| *known == module);
    let mut imports = 0;
    for path in sources(&root) {
        let below = path.strip_prefix(&root).expect("a file below it");
        let Some(first) = below.components().next().filter(|_| below != Path::new("mod.rs")) else {
            continue;
        };
        let module = Path::new(first.as_os_str()).file_stem().and_then(|name| name.to_str()).expect("a name");
        let own = rank(module).unwrap_or_else(|| panic!("add {module} to the list above, where it belongs"));
        let text: String = code_lines(&path).into_iter().map(|(_, line)| line + "\n").collect();
        for imported in imported_from_controller(below, &text) {
            let Some(other) = rank(imported).filter(|other| *other != own) else { continue };
            imports += 1;
            assert!(other < own, "{} imports {imported}, which stands above {module}", below.display());
        }
    }
    assert!(imports > 30, "{imports} imports are found");
}

#[test]
fn every_type_has_a_name_of_its_own() {
    let mut places: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for path in sources(&Path::new(env!("CARGO_MANIFEST_DIR")).join("src")) {
        for (number, line) in code_lines(&path) {
            if let Some(name) = declared_type(&line) {
                places.entry(name.to_owned()).or_default().push(format!("{}:{number}", path.display()));
            }
        }
    }
    assert!(places.len() > 400, "{} types are found", places.len());
    places.retain(|_, places| places.len() > 1);
    assert!(places.is_empty(), "several types have one name: {places:#?}");
}

/// The type that a line declares. What a trait asks for, such as `Item`, has the name that the trait gives it.
fn declared_type(line: &str) -> Option<&str> {
    let is_associated = line.starts_with(' ') && line.trim_start().starts_with("type ");
    let line = line.trim_start();
    let public = line.strip_prefix("pub ");
    let restricted = || Some(line.strip_prefix("pub(")?.split_once(") ")?.1);
    let line = public.or_else(restricted).unwrap_or(line);
    let kinds = ["struct ", "enum ", "trait ", "type "];
    let name = kinds.into_iter().find_map(|kind| line.strip_prefix(kind)).filter(|_| !is_associated)?;
    name.split(|c| !is_word(c)).next().filter(|name| !name.is_empty())
}
