//! Typos that would otherwise cause a document to be skipped, or a misleading error.

use redrive_resources::{GROUP, VERSION};
use serde_json::{Map, Value};

const KINDS: [&str; 4] = ["RetryPipeline", "DlqReplay", "CauseNoteSet", "ReplayHistory"];

/// The wrong field and its fix, if the document was meant for Redrive. Other projects may have kinds of the same name.
pub(super) fn find_misspelt_type(
    kind: &str,
    group: &str,
    document: &Map<String, Value>,
) -> Option<(&'static str, String)> {
    let is_near =
        |written: &str, known: &str| strsim::levenshtein(&written.to_lowercase(), &known.to_lowercase()) <= 3;
    let meant = KINDS.into_iter().find(|known| is_near(kind, known));
    let has_work_queue = document.get("spec").is_some_and(|spec| spec.pointer("/source/queue").is_some());
    // The group of a custom resource has a dot.
    let is_ours = group == GROUP
        || meant.is_some() && (is_near(group, GROUP) || !group.contains('.') || has_work_queue);
    if !is_ours || kind.strip_suffix("List").is_some_and(|item| KINDS.contains(&item)) {
        return None;
    }
    if meant != Some(kind) {
        let fix = meant.map_or_else(|| KINDS.join(" or "), str::to_owned);
        return Some(("kind", format!("{kind:?} is not known: write {fix}")));
    }
    let written = document.get("apiVersion").filter(|_| group != GROUP)?;
    Some(("apiVersion", format!("{written} is not known: write {GROUP}/{VERSION}")))
}

/// The first line with a space that YAML reads as text, in its indentation or after punctuation.
pub(super) fn find_unusual_space(text: &str) -> Option<(usize, String)> {
    text.lines().zip(1..).find_map(|(line, number)| {
        let mut letters = line.char_indices().take_while(|(_, letter)| !"#\"'".contains(*letter));
        let (index, space) = letters.find(|(_, letter)| letter.is_whitespace() && !letter.is_ascii())?;
        let before = &line[..index];
        let message = format!(
            "column {} has a non-breaking or other special space (U+{:04X}): replace each one with a plain space",
            before.chars().count() + 1,
            u32::from(space)
        );
        (!before.ends_with(char::is_alphanumeric)).then_some((number, message))
    })
}
