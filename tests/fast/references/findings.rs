//! Generates the reference of findings from the doc comments of their codes.

use std::fmt::Write as _;

use redrive_topology::finding_code::FindingCode;
use redrive_topology::note_topic::NoteTopic;

use super::check_fresh;

/// The page without its tables. Each subject needs a heading here.
const TEMPLATE: &str = include_str!("findings.md");
const EXAMPLE_PLAN: &str = include_str!("../../golden/replay/selected.txt");

struct FindingEntry {
    subject: &'static str,
    code: &'static str,
    description: &'static str,
}

fn list_entries() -> Vec<FindingEntry> {
    let findings = FindingCode::ALL.iter().map(|code| FindingEntry {
        subject: code.subject(),
        code: code.as_str(),
        description: code.description(),
    });
    let notes = NoteTopic::ALL.iter().map(|topic| FindingEntry {
        subject: topic.subject(),
        code: topic.as_str(),
        description: topic.description(),
    });
    findings.chain(notes).collect()
}

fn format_table(subject: &str, entries: &[FindingEntry]) -> String {
    let mut rows = Vec::from_iter(entries.iter().filter(|entry| entry.subject == subject));
    assert!(!rows.is_empty(), "no code has the subject {subject:?}");
    rows.sort_by_key(|entry| entry.code);
    let mut table = "| code | meaning and remedy |\n|---|---|\n".to_owned();
    for entry in rows {
        let _ = writeln!(table, "| `{}` | {} |", entry.code, entry.description.trim().replace('|', "\\|"));
    }
    table
}

#[test]
fn every_finding_has_an_entry() {
    let entries = list_entries();
    let example = &EXAMPLE_PLAN[EXAMPLE_PLAN.find("Findings\n").unwrap()..];
    let mut sections = TEMPLATE.split("\n## ");
    let mut page = sections.next().unwrap().replace("EXAMPLE", example.trim_end());
    for section in sections {
        let subject = section.lines().next().unwrap();
        let _ = write!(page, "\n## {section}\n{}", format_table(subject, &entries));
    }
    for FindingEntry { subject, code, description } in entries {
        assert!(description.ends_with('.'), "the doc comment of {code} must end with a full stop");
        assert!(page.contains(&format!("\n| `{code}` | ")), "{code} needs the heading {subject:?}");
    }
    check_fresh("findings.md", &page);
}
