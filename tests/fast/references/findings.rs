//! Generates the reference of findings from the doc comments of their codes.

use std::fmt::Write as _;

use redrive_topology::finding_code::FindingCode;

use super::check_fresh;

/// The page without its tables. Each subject needs a heading here.
const TEMPLATE: &str = include_str!("findings.md");
const EXAMPLE_PLAN: &str = include_str!("../../golden/replay/selected.txt");

fn format_table(subject: &str) -> String {
    let mut rows = Vec::from_iter(FindingCode::ALL.iter().filter(|code| code.subject() == subject));
    assert!(!rows.is_empty(), "no code has the subject {subject:?}");
    rows.sort_by_key(|code| code.as_str());
    let mut table = "| code | meaning and remedy |\n|---|---|\n".to_owned();
    for code in rows {
        let _ = writeln!(table, "| `{code}` | {} |", code.description().trim().replace('|', "\\|"));
    }
    table
}

#[test]
fn every_finding_has_an_entry() {
    let example = &EXAMPLE_PLAN[EXAMPLE_PLAN.find("Findings\n").unwrap()..];
    let mut sections = TEMPLATE.split("\n## ");
    let mut page = sections.next().unwrap().replace("EXAMPLE", example.trim_end());
    for section in sections {
        let subject = section.lines().next().unwrap();
        let _ = write!(page, "\n## {section}\n{}", format_table(subject));
    }
    for code in FindingCode::ALL {
        let subject = code.subject();
        assert!(code.description().ends_with('.'), "the doc comment of {code} must end with a full stop");
        assert!(page.contains(&format!("\n| `{code}` | ")), "{code} needs the heading {subject:?}");
    }
    check_fresh("findings.md", &page);
}
