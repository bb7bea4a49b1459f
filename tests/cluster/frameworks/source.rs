//! The source of an application in `tests/frameworks/LANGUAGE/NAME`, changed as the guide tells its readers.
//!
//! Empty lines divide the output of `redrive client` into parts. The lines from `<quickstart> 2` to `</quickstart>`
//! are replaced with part 2. The word `declaration` follows the numbers of the parts that declare the queue.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use serde_json::{Value, json};

use super::DLQ;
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
        Self::with_parts(name, source, |_| true)
    }

    /// With only the printed declaration.
    pub(super) fn with_printed_declaration(name: &'static str, source: &Value) -> Self {
        Self::with_parts(name, source, |marker| marker.ends_with(" declaration"))
    }

    fn with_parts(name: &'static str, source: &Value, is_replaced: fn(&str) -> bool) -> Self {
        let languages = fs::read_dir(project().join("tests/frameworks")).unwrap();
        let language =
            languages.map(|entry| entry.unwrap().path()).find(|path| path.join(name).is_dir()).unwrap();
        let mut files = BTreeMap::new();
        read_files(&language.join(name), Path::new(""), &mut files);

        let printed = print_code(name, source);
        let mut parts: Vec<Option<&str>> = printed.split("\n\n").map(Some).collect();
        for text in files.values_mut() {
            let (mut changed, mut is_skipping) = (String::new(), false);
            for line in text.lines() {
                if let Some((_, marker)) = line.split_once("<quickstart>") {
                    is_skipping = is_replaced(marker);
                    for number in marker.split(' ').filter_map(|word| word.parse::<usize>().ok()) {
                        let part = parts[number - 1].take().unwrap();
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

    /// Follows the paragraph "Why it failed" of the guide, with this name in place of the DLQ's.
    ///
    /// It understands "replace `A` with `B`" and "after `A`, add `B`", where `B` may be a block of code.
    pub(super) fn with_recipe(mut self, dlq: &str) -> Self {
        let recipe = read_recipe(self.name).replace(DLQ, dlq);
        // Prose and code alternate.
        let mut pieces = Vec::new();
        for (index, piece) in recipe.split("```").enumerate() {
            if index % 2 == 0 {
                pieces.extend(piece.split('`'));
            } else {
                pieces.push(piece.split_once('\n').unwrap().1);
            }
        }
        let mut edits = 0;
        for window in pieces.windows(4).step_by(2) {
            let (verb, anchor, code) = (window[0].trim_end().to_lowercase(), window[1], window[3]);
            let link = window[2].trim_matches([' ', '\n', ',', ':']);
            let is_replacement = verb.ends_with("replace") && link == "with";
            if is_replacement || (verb.ends_with("after") && link == "add") {
                self.edit(anchor, code, is_replacement);
                edits += 1;
            }
        }
        assert!(edits > 0, "the recipe of {} has no instruction", self.name);
        self
    }

    /// Edits at the last occurrence of the anchor: a function is defined before it is called.
    fn edit(&mut self, anchor: &str, code: &str, is_replacement: bool) {
        let found = self.files.values_mut().find_map(|text| Some((text.rfind(anchor)?, text)));
        let (start, text) = found.unwrap_or_else(|| panic!("{} has no {anchor:?}", self.name));
        let line_start = text[..start].rfind('\n').map_or(0, |index| index + 1);
        let line_end = start + text[start..].find('\n').unwrap() + 1;
        let code = indent_like(&text[line_start..line_end], code);
        if is_replacement {
            text.replace_range(start..start + anchor.len(), code.trim());
        } else {
            text.insert_str(line_end, &code);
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

fn print_code(name: &str, source: &Value) -> String {
    let manifest = json!({
        "apiVersion": "redrive.dev/v1alpha1", "kind": "RetryPipeline", "metadata": {"name": "orders"},
        "spec": {"broker": {"secretRef": {"name": "rabbit"}}, "source": source},
    });
    let mut command = redrive(&["client", "orders", "-f", "-", "--for", name]);
    let ended = Ended::from(feed(&mut command, manifest.to_string()));
    assert_eq!(ended.code, 0, "{}", ended.err);
    ended.out
}

fn read_recipe(name: &str) -> String {
    let page = fs::read_to_string(project().join("docs/guides/frameworks.md")).unwrap();
    let (_, row) = page.split_once(&format!("| `{name}` | [")).unwrap();
    let (title, _) = row.split_once("](").unwrap();
    let (_, section) = page.split_once(&format!("\n## {title}\n")).unwrap();
    let (_, recipe) = section.split("\n## ").next().unwrap().split_once("**Why it failed:**").unwrap();
    recipe.split("\n**").next().unwrap().to_owned()
}

fn indent_like(line: &str, code: &str) -> String {
    let indentation = &line[..line.len() - line.trim_start().len()];
    code.lines().flat_map(|line| [indentation, line, "\n"]).collect()
}
