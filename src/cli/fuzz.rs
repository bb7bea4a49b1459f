//! The fuzz target for files of manifests.

use super::manifest::Manifests;

/// Each problem has a line of the file, and each accepted specification can be written and read again.
pub(crate) fn manifests(input: &[u8]) {
    let text = String::from_utf8_lossy(input);
    let Manifests { pipelines, problems, .. } = Manifests::of_text("-", &text);
    // The end of the file counts as a line.
    let lines = 1..=text.matches(['\n', '\r']).count() + 2;
    for problem in problems {
        assert!(problem.line.is_none_or(|line| lines.contains(&line)), "{problem}");
    }
    for manifest in pipelines {
        let again = serde_json::to_value(&manifest.spec).and_then(serde_json::from_value);
        assert_eq!(again.ok(), Some(manifest.spec));
    }
}
