//! Suggestions for words that mean the same as a command or a flag. clap suggests only names with a similar spelling.

use std::ffi::OsString;

use clap::error::{ContextKind, ContextValue};

/// The user's word, and the command.
const COMMANDS: [(&str, &str); 2] = [("pause", "suspend"), ("plan", "diff")];

/// The command, the user's word, and the flag.
const FLAGS: [(&str, &str, &str); 3] = [
    ("approve", "--max-messages", "--limit"),
    ("crds", "--output", "--dir"),
    ("import", "--dead-letter-queue", "--dlq"),
];

/// Replaces clap's suggestion if the unknown word is listed. `arguments` begin with the binary and the command.
pub(in crate::cli) fn improve(mut error: clap::Error, arguments: &[OsString]) -> clap::Error {
    let has_refused =
        |kind, word: &str| matches!(error.get(kind), Some(ContextValue::String(typed)) if typed == word);
    let command = COMMANDS.iter().find(|(word, _)| has_refused(ContextKind::InvalidSubcommand, word));
    let flag = FLAGS.iter().find(|(command, word, _)| {
        arguments.get(1).is_some_and(|typed| typed == command) && has_refused(ContextKind::InvalidArg, word)
    });
    if let Some((_, command)) = command {
        error.insert(ContextKind::SuggestedSubcommand, ContextValue::String((*command).to_owned()));
    }
    if let Some((.., flag)) = flag {
        error.insert(ContextKind::SuggestedArg, ContextValue::String((*flag).to_owned()));
        // This tip explains how to pass the word as a value.
        error.remove(ContextKind::Suggested);
    }
    error
}
