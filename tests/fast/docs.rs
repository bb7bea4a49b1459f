//! The documentation matches the code: it explains every condition reason, its links resolve, and its command output is
//! what the command prints.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use redrive_resources::conditions::{PipelineReason, ReplayReason};

use crate::command;
use crate::command::{Ended, feed};

fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).to_path_buf()
}

fn read(below: &str) -> String {
    fs::read_to_string(root().join(below)).unwrap_or_else(|error| panic!("{below}: {error}"))
}

/// The first cell of each row, in all tables whose first column has this heading.
fn first_cells<'a>(page: &'a str, heading: &str) -> Vec<&'a str> {
    let heading = format!("| {heading} |");
    let mut found = Vec::new();
    let mut is_inside = false;
    for line in page.lines() {
        if line.starts_with(&heading) {
            is_inside = true;
        } else if !line.starts_with('|') {
            is_inside = false;
        } else if is_inside && !line.starts_with("|---") {
            found.push(line.split('|').nth(1).unwrap_or_default().trim());
        }
    }
    found
}

/// Asserts that a page explains each of `reasons` exactly once, and no other reason.
fn assert_explained<'a>(page: &str, reasons: impl Iterator<Item = &'a str>) {
    let explained = first_cells(page, "reason");
    let mut left: Vec<&str> = explained.iter().map(|cell| cell.trim_matches('`')).collect();
    for reason in reasons {
        let place = left.iter().position(|explained| *explained == reason);
        left.remove(place.unwrap_or_else(|| panic!("{reason} is not explained")));
    }
    assert!(left.is_empty(), "explained twice, or no reasons at all: {left:?}");
}

#[test]
fn conditions_page_explains_exactly_the_existing_reasons() {
    let page = read("docs/reference/conditions.md");
    let (pipelines, replays) = page.split_once("\n## Conditions of a DlqReplay\n").unwrap();
    assert_explained(pipelines, PipelineReason::ALL.iter().map(|reason| reason.as_str()));
    assert_explained(replays, ReplayReason::ALL.iter().map(|reason| reason.as_str()));
}

/// All pages, by their path below the root.
fn pages() -> Vec<String> {
    let top = [root(), root().join("tests")].into_iter().flat_map(|folder| fs::read_dir(folder).unwrap());
    let top = top.map(|entry| entry.unwrap().path());
    let folders =
        ["docs", "examples", "hack", "tests/cases"].iter().flat_map(|folder| files(&root().join(folder)));
    let pages = top.chain(folders).filter(|path| path.extension().is_some_and(|end| end == "md"));
    let names = pages.map(|path| path.strip_prefix(root()).unwrap().to_str().unwrap().to_owned());
    let found: Vec<String> = names.collect();
    assert!(found.len() > 60, "{found:?}");
    found
}

/// A page without its blocks of code.
fn prose(page: &str) -> String {
    page.split("```").step_by(2).collect()
}

/// The link targets of a page.
fn links(page: &str) -> Vec<String> {
    let prose = prose(page);
    let ends = prose.split("](").skip(1);
    ends.filter_map(|end| end.split_once(')')).map(|(target, _)| target.to_owned()).collect()
}

/// The link anchors of a page's headings.
fn anchors(page: &str) -> BTreeSet<String> {
    let prose = prose(page);
    let headings = prose.lines().filter(|line| line.starts_with('#'));
    let slug = |heading: &str| {
        let text = heading.trim_start_matches('#').trim().to_lowercase();
        let kept = text.chars().filter(|letter| letter.is_alphanumeric() || "-_ ".contains(*letter));
        kept.collect::<String>().replace(' ', "-")
    };
    headings.map(slug).collect()
}

/// Resolves a relative link to a path from the repository root, without `..`.
fn resolved(page: &str, target: &str) -> String {
    let mut parts: Vec<&str> = page.split('/').collect();
    parts.pop();
    for part in target.split('/').filter(|part| !part.is_empty() && *part != ".") {
        if part == ".." {
            parts.pop().unwrap_or_else(|| panic!("{page}: {target} leads out of the project"));
        } else {
            parts.push(part);
        }
    }
    parts.join("/")
}

#[test]
fn every_relative_link_and_anchor_resolves() {
    let mut broken = Vec::new();
    for page in pages() {
        for link in links(&read(&page)) {
            if link.contains("://") || link.starts_with("mailto:") {
                continue;
            }
            let (target, anchor) = link.split_once('#').unwrap_or((&link, ""));
            let place = if target.is_empty() { page.clone() } else { resolved(&page, target) };
            if !root().join(&place).exists() {
                broken.push(format!("{page}: {link} is not there"));
            } else if !anchor.is_empty() && !anchors(&read(&place)).contains(anchor) {
                broken.push(format!("{page}: {link} has no such heading"));
            }
        }
    }
    assert!(broken.is_empty(), "{broken:#?}");
}

#[test]
fn the_index_names_every_page() {
    let index: BTreeSet<String> =
        links(&read("docs/README.md")).iter().map(|link| resolved("docs/README.md", link)).collect();
    let is_missing = |page: &&String| {
        page.starts_with("docs/") && !page.starts_with("docs/runbooks/") && !index.contains(*page)
    };
    let pages = pages();
    let missing: Vec<&String> =
        pages.iter().filter(is_missing).filter(|page| *page != "docs/README.md").collect();
    assert!(missing.is_empty(), "{missing:?}");
}

#[test]
fn the_indexes_of_runbooks_and_examples_name_every_file() {
    for folder in ["docs/runbooks", "examples"] {
        let linked = links(&read(&format!("{folder}/README.md")));
        for entry in fs::read_dir(root().join(folder)).unwrap() {
            let name = entry.unwrap().file_name().into_string().unwrap();
            let is_linked = linked.iter().any(|link| link.split('/').next() == Some(&name));
            assert!(is_linked || name == "README.md", "{folder}/README.md lacks {name}");
        }
    }
}

#[test]
fn alerts_link_to_their_own_runbook_sections_and_each_section_has_an_alert() {
    let rules = files(&root().join("charts/redrive/rules")).into_iter().map(fs::read_to_string);
    let rules: String = rules.map(Result::unwrap).collect();
    let url = regex::Regex::new(r"runbook_url: .*?([\w-]+\.md#(\w+))").unwrap();
    let mut linked = BTreeSet::new();
    for rule in rules.split("- alert: ").skip(1) {
        let name = rule.lines().next().unwrap();
        let link = url.captures(rule).unwrap_or_else(|| panic!("{name} links to no section"));
        assert_eq!(link[2], name.to_lowercase());
        linked.insert(format!("docs/runbooks/{}", &link[1]));
    }
    let mut sections = BTreeSet::new();
    for page in pages().iter().filter(|page| page.starts_with("docs/runbooks/")) {
        let alerts = anchors(&read(page)).into_iter().filter(|anchor| anchor.starts_with("redrive"));
        sections.extend(alerts.map(|anchor| format!("{page}#{anchor}")));
    }
    let unmatched: Vec<_> = linked.symmetric_difference(&sections).collect();
    assert!(unmatched.is_empty(), "{unmatched:#?}");
}

/// Messages, help texts and the chart send users to pages.
#[test]
fn every_page_that_the_product_names_exists() {
    let path = regex::Regex::new(r"(docs/[\w/-]+\.md)(?:#([\w-]+))?").unwrap();
    for file in ["src", "crates", "charts", "admission", "examples"]
        .iter()
        .flat_map(|folder| files(&root().join(folder)))
    {
        let text = String::from_utf8_lossy(&fs::read(&file).unwrap()).into_owned();
        for found in path.captures_iter(&text) {
            let anchors = anchors(&read(&found[1]));
            let has_anchor = found.get(2).is_none_or(|anchor| anchors.contains(anchor.as_str()));
            assert!(has_anchor, "{}: {}", file.display(), &found[0]);
        }
    }
}

/// The first block of code in this language.
fn block<'a>(page: &'a str, language: &str) -> &'a str {
    let (_, begun) = page.split_once(&format!("```{language}\n")).unwrap();
    begun.split("```").next().unwrap()
}

/// Runs the command, with the pipeline of the README's picture as its file.
fn printed(arguments: &[&str]) -> String {
    let arguments = arguments.iter().map(|argument| if *argument == "orders.yaml" { "-" } else { argument });
    let arguments: Vec<&str> = arguments.collect();
    Ended::from(feed(&mut command::redrive(&arguments), read("examples/on-call.yaml"))).out
}

/// The rows of the table of client frameworks, cell by cell.
fn frameworks(page: &str) -> Vec<Vec<&str>> {
    let rows = page.lines().filter(|line| line.starts_with("| `") && line.contains("` | ["));
    rows.map(|row| row.trim_matches('|').split('|').map(str::trim).collect()).collect()
}

#[test]
fn the_page_of_client_frameworks_shows_what_the_command_prints() {
    let page = read("docs/reference/frameworks.md");
    let pipeline = "{apiVersion: redrive.dev/v1alpha1, kind: RetryPipeline, metadata: {name: orders}, spec: \
                    {broker: {secretRef: {name: s}}, source: {ownership: Shared, queue: {name: orders.queue}}}}";
    let frameworks = frameworks(&page);
    assert!(frameworks.len() >= 21, "{}", frameworks.len());
    for cells in frameworks {
        let name = cells[0].trim_matches('`');
        let print = |flags: &[&str]| {
            let mut client = command::redrive(&["client", "orders", "-f", "-", "--for", name]);
            client.args(flags);
            Ended::from(feed(&mut client, pipeline)).out
        };
        let title = cells[1].split(['[', ']']).nth(1).unwrap();
        let (_, section) =
            page.split_once(&format!("\n## {title}\n")).unwrap_or_else(|| panic!("no {title}"));
        let (printed, plain) = (print(&[]), print(&["--without-cause"]));
        if name == "pika" {
            assert_eq!(block(&read("docs/guides/frameworks.md"), "python"), printed);
        }
        // The section has one numbered item for each part.
        let lines = section.split("\n## ").next().unwrap().lines();
        let items = lines
            .filter(|line| line.split_once(". ").is_some_and(|(number, _)| number.parse::<u8>().is_ok()));
        assert_eq!(items.count(), printed.split("\n\n").count(), "{name}");
        let of_the_quickstart = quickstart(name);
        let added = |code: &str| {
            code.lines().filter(|line| !line.is_empty() && !of_the_quickstart.contains(line.trim())).count()
        };
        assert_eq!(cells[2], format!("{} ({})", added(&printed), added(&plain)), "{name}");
    }
}

#[test]
fn the_page_of_client_frameworks_shows_the_generic_contract() {
    let contract = printed(&["client", "orders", "-f", "orders.yaml", "--for", "generic"]);
    assert_eq!(block(&read("docs/reference/frameworks.md"), "text"), contract);
}

/// The lines of a framework's test application that the output of `redrive client` replaces.
fn quickstart(name: &str) -> BTreeSet<String> {
    let is_its = |path: &PathBuf| path.parent().unwrap().ends_with(name);
    let texts = files(&root().join("tests/frameworks")).into_iter().filter(is_its).map(fs::read);
    let texts: Vec<String> = texts.map(|text| String::from_utf8_lossy(&text.unwrap()).into_owned()).collect();
    let parts = texts.iter().flat_map(|text| text.split("<quickstart>").skip(1));
    let lines = parts.flat_map(|part| part.split("</quickstart>").next().unwrap().lines());
    lines.map(|line| line.trim().to_owned()).collect()
}

/// The tests run the frameworks in the versions that the page names.
#[test]
fn the_versions_of_client_frameworks_are_those_that_are_tested() {
    let pinned: Vec<String> = ["python", "javascript", "java", "go", "php", "ruby", "rust"]
        .into_iter()
        .flat_map(|language| files(&root().join("tests/frameworks").join(language)))
        .map(|path| fs::read_to_string(path).unwrap())
        .collect();
    for cells in frameworks(&read("docs/reference/frameworks.md")) {
        let title = cells[1].split(['[', ']']).nth(1).unwrap();
        let words = title.split([' ', '(', ')']);
        for version in words.filter(|word| word.starts_with(|letter: char| letter.is_ascii_digit())) {
            assert!(pinned.iter().any(|text| text.contains(version)), "{title}");
        }
    }
}

fn files(folder: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path());
    entries.flat_map(|path| if path.is_dir() { files(&path) } else { vec![path] }).collect()
}

#[test]
fn the_capacity_page_shows_what_the_command_prints() {
    let page = read("docs/operate/capacity.md");
    let shown: Vec<&str> = page.split("```text\n$ redrive ").skip(1).collect();
    assert_eq!(shown.len(), 2);
    for block in shown {
        let (command, output) = block.split("```").next().unwrap().split_once('\n').unwrap();
        let arguments: Vec<&str> = command.split(' ').collect();
        let printed = printed(&arguments);
        assert!(printed.contains(output), "{command} prints:\n{printed}");
    }
}

#[test]
fn changes_in_the_gitops_guide_name_a_field_manager_that_flux_keeps() {
    let change =
        regex::Regex::new(r"kubectl (-n \S+ )?(patch|annotate|label) (rp|retrypipeline|dlqreplay)\b.*")
            .unwrap();
    let guide = read("docs/guides/gitops-and-keda.md");
    let commands: Vec<&str> = change.find_iter(&guide).map(|found| found.as_str()).collect();
    assert!(!commands.is_empty(), "the guide shows no change with kubectl");
    for command in commands {
        assert!(command.contains("--field-manager=flux-client-side-apply"), "{command}");
    }
}
