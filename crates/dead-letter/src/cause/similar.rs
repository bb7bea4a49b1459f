//! Finds causes that differ only in a name or a slug, so that they can be shown as one row. No id depends on these rules.
//!
//! A replay of the row selects its causes by their ids, so it does not include a tenant whose messages fail later.

use std::collections::HashMap;
use std::ops::Range;

use super::pattern::VARIABLE;
use super::vocabulary::{
    BEFORE_DATA_NAME, BEFORE_SCHEMA_NAME, WordList, is_capitalized, states_fault, words,
};
use super::{Cause, MAX_SELECTED_CAUSES};

/// The minimum number of causes in a row. Two similar causes may just as well be two faults.
const MIN_MEMBERS: usize = 3;
/// The minimum number of words that the causes of a row share.
const MIN_SHARED_WORDS: usize = 2;

/// Words of validation errors. In `customer email is required`, the second word is a field.
static VALIDATION_WORDS: WordList =
    WordList::new("required missing must invalid valid null empty blank too failed");
/// Words in or next to the name of a dependency, a setting or a reason.
static SYSTEM_WORDS: WordList = WordList::new(
    "service svc api db database server gateway host queue exchange topic setting config code reason status error \
    request connect connection unavailable unreachable down timed timeout returned responded get post put delete",
);

/// The causes of one row.
pub struct SimilarCauses {
    /// Their positions in the input. They are few enough for one selection.
    pub members: Vec<usize>,
    /// What they have in common. With several members, its id selects none of them.
    pub cause: Cause,
}

/// Puts each cause into one row. The rows are in the order of their first members.
pub fn group_similar(causes: &[&Cause]) -> Vec<SimilarCauses> {
    let mut by_template = HashMap::<Option<Cause>, Vec<usize>>::new();
    for (index, cause) in causes.iter().enumerate() {
        by_template.entry(without_names(cause)).or_default().push(index);
    }
    let mut rows = Vec::new();
    for (template, members) in by_template {
        let template = template.filter(|_| members.len() >= MIN_MEMBERS);
        for members in members.chunks(if template.is_some() { MAX_SELECTED_CAUSES } else { 1 }) {
            let cause = template.as_ref().filter(|_| members.len() > 1).unwrap_or(causes[members[0]]).clone();
            rows.push(SimilarCauses { members: members.to_vec(), cause });
        }
    }
    rows.sort_unstable_by_key(|row| row.members[0]);
    rows
}

fn without_names(cause: &Cause) -> Option<Cause> {
    let Cause::Error { error_type, pattern: Some(pattern) } = cause else { return None };
    let is_validation = words(pattern).any(|word| VALIDATION_WORDS.contains(word));
    let mut template = String::new();
    let mut end = 0;
    while let Some(token) = next_token(pattern, end) {
        template.push_str(&pattern[end..token.start]);
        end = token.end;
        if !is_name(&pattern[..token.start], &pattern[token.clone()], &pattern[end..], is_validation) {
            template.push_str(&pattern[token]);
        } else if template.trim_end().ends_with(VARIABLE) {
            template.truncate(template.trim_end().len());
        } else {
            template.push_str(VARIABLE);
        }
    }
    template.push_str(&pattern[end..]);
    (words(&template).count() >= MIN_SHARED_WORDS)
        .then(|| Cause::Error { error_type: error_type.clone(), pattern: Some(template) })
}

/// A word, a slug, a path, or several capitalized words.
fn next_token(text: &str, from: usize) -> Option<Range<usize>> {
    let is_inside = |letter: char| letter.is_alphanumeric() || "-_./<*>".contains(letter);
    let word_at = |start: usize| {
        text[start..].split(|letter| !is_inside(letter)).next().unwrap_or_default().trim_end_matches('.')
    };
    let start = from + text[from..].find(|letter| letter != '.' && is_inside(letter))?;
    let first = word_at(start);
    let mut end = start + first.len();
    let can_continue = start > 0 && is_capitalized(first) && !BEFORE_DATA_NAME.contains(first);
    while can_continue && text[end..].starts_with(' ') && is_capitalized(word_at(end + 1)) {
        end += 1 + word_at(end + 1).len();
    }
    Some(start..end)
}

fn is_name(before: &str, token: &str, after: &str, is_validation: bool) -> bool {
    let previous = words(before).next_back().unwrap_or_default();
    let mut context = words(before).rev().take(2).chain(words(token)).chain(words(after).take(2));
    if states_fault(token)
        || BEFORE_SCHEMA_NAME.contains(previous)
        || context.any(|word| SYSTEM_WORDS.contains(word))
    {
        return false;
    }
    // A reason can follow a colon, or end the message: `account frozen`.
    let is_introduced = BEFORE_DATA_NAME.contains(previous)
        && before.trim_end_matches([' ', '=', '\'', '"']).ends_with(previous)
        && (!before.ends_with(' ') || words(after).next().is_some_and(states_fault) || is_object(before));
    let is_slug = token.contains('-') && !token.contains(char::is_uppercase);
    let is_file = token.contains('/') && token.contains('.');
    before.trim_end().ends_with(['„', '«', '「'])
        || is_file
        || (is_introduced && !is_validation)
        || ((is_slug || token.contains(' '))
            && (!before.ends_with(": ") || previous == "found" || BEFORE_DATA_NAME.contains(previous)))
}

/// Whether a name must follow, as after `for tenant` or `unknown tenant`.
fn is_object(before: &str) -> bool {
    words(before)
        .nth_back(1)
        .is_some_and(|word| ["for", "of", "unknown", "such"].contains(&&*word.to_lowercase()))
}
