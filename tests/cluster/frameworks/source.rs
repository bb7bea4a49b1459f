//! The source of an application in `tests/frameworks/LANGUAGE/NAME`, changed as the guide tells its readers.
//!
//! Empty lines divide the output of `redrive client` into parts. The lines from `<quickstart> 2` to `</quickstart>`
//! are replaced with part 2. The word `declaration` follows the numbers of the parts that declare the queue. A marker
//! of a part that `--without-cause` does not print keeps its lines.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use serde_json::{Value, json};

use crate::support::command::{Ended, feed, redrive};

pub(super) struct Source {
    pub(super) name: &'static str,
    /// The directory of the language, which has the script `run`.
    pub(super) language: PathBuf,
    /// The content of each file, by its relative path.
    files: BTreeMap<PathBuf, String>,
}

impl Source {
    /// With all that `redrive client` prints for a pipeline with this `spec.source`.
    pub(super) fn with_printed_code(name: &'static str, source: &Value) -> Self {
        Self::with_parts(name, &print_code(name, source, &[]), |_| true)
    }

    /// As [`Self::with_printed_code`], for a pipeline with `recentErrors`.
    pub(super) fn with_sampling_code(name: &'static str, source: &Value) -> Self {
        Self::with_parts(name, &print_for(name, json!({"source": source, "recentErrors": true}), &[]), |_| {
            true
        })
    }

    /// With all that `redrive client --without-cause` prints.
    pub(super) fn with_rejecting_code(name: &'static str, source: &Value) -> Self {
        Self::with_parts(name, &print_code(name, source, &["--without-cause"]), |_| true)
    }

    /// With only the printed declaration.
    pub(super) fn with_printed_declaration(name: &'static str, source: &Value) -> Self {
        let printed = print_code(name, source, &["--without-cause"]);
        Self::with_parts(name, &printed, |marker| marker.ends_with(" declaration"))
    }

    /// The application in `LANGUAGE/standalone/NAME`, which has no code from Redrive.
    pub(super) fn standalone(name: &'static str) -> Self {
        Self::read(name, &format!("standalone/{name}"))
    }

    fn read(name: &'static str, directory: &str) -> Self {
        let languages = fs::read_dir(project().join("tests/frameworks")).unwrap();
        let language =
            languages.map(|entry| entry.unwrap().path()).find(|path| path.join(directory).is_dir()).unwrap();
        let mut files = BTreeMap::new();
        read_files(&language.join(directory), Path::new(""), &mut files);
        Self { name, language, files }
    }

    fn with_parts(name: &'static str, printed: &str, is_replaced: fn(&str) -> bool) -> Self {
        let Self { language, mut files, .. } = Self::read(name, name);
        let mut parts: Vec<Option<&str>> = printed.split("\n\n").map(Some).collect();
        for text in files.values_mut() {
            let (mut changed, mut is_skipping) = (String::new(), false);
            for line in text.lines() {
                if let Some((_, marker)) = line.split_once("<quickstart>") {
                    for number in marker.split(' ').filter_map(|word| word.parse::<usize>().ok()) {
                        let Some(part) = parts.get_mut(number - 1) else { continue };
                        let part = part.take().unwrap();
                        is_skipping = is_replaced(marker);
                        if is_skipping {
                            changed += &indent_like(line, part);
                        }
                    }
                } else if line.contains("</quickstart>") {
                    is_skipping = false;
                } else if !is_skipping {
                    changed.extend([line, "\n"]);
                }
            }
            *text = changed;
        }
        assert!(parts.iter().all(Option::is_none), "{name} has no marker for {parts:?}");
        Self { name, language, files }
    }

    /// Replaces every occurrence of a string that the source must have.
    pub(super) fn replace(&mut self, old: &str, new: &str) {
        assert!(self.files.values().any(|text| text.contains(old)), "{} has no {old:?}", self.name);
        for text in self.files.values_mut() {
            *text = text.replace(old, new);
        }
    }

    pub(super) fn write(&self, directory: &Path) {
        for (path, text) in &self.files {
            let path = directory.join(path);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, text).unwrap();
        }
    }
}

fn project() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR"))
}

fn read_files(root: &Path, below: &Path, files: &mut BTreeMap<PathBuf, String>) {
    for entry in fs::read_dir(root.join(below)).unwrap() {
        let relative = below.join(entry.unwrap().file_name());
        let path = root.join(&relative);
        if path.is_dir() {
            read_files(root, &relative, files);
        } else {
            files.insert(relative, fs::read_to_string(path).unwrap());
        }
    }
}

fn print_code(name: &str, source: &Value, flags: &[&str]) -> String {
    print_for(name, json!({"source": source}), flags)
}

fn print_for(name: &str, mut spec: Value, flags: &[&str]) -> String {
    spec["broker"] = json!({"secretRef": {"name": "rabbit"}});
    let manifest = json!({
        "apiVersion": "redrive.dev/v1alpha1", "kind": "RetryPipeline", "metadata": {"name": "orders"},
        "spec": spec,
    });
    let mut command = redrive(&["client", "orders", "-f", "-", "--for", name]);
    command.args(flags);
    let ended = Ended::from(feed(&mut command, manifest.to_string()));
    assert_eq!(ended.code, 0, "{}", ended.err);
    ended.out
}

fn indent_like(line: &str, code: &str) -> String {
    let indentation = &line[..line.len() - line.trim_start().len()];
    code.lines().flat_map(|line| [indentation, line, "\n"]).collect()
}
