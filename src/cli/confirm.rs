//! Asks the user before messages move.

use std::io::{BufRead as _, IsTerminal as _, Write as _};

/// Why the user can't be asked.
#[derive(Debug, thiserror::Error)]
pub(super) enum ConfirmError {
    #[error(
        "standard input is not a terminal, so the command can't ask for confirmation: review the plan, and add \
         --yes"
    )]
    NoTerminal,
    #[error("the answer can't be read: {0}")]
    UnreadableAnswer(#[source] std::io::Error),
}

/// Fails unless standard input is a terminal.
pub(super) fn require_terminal() -> Result<(), ConfirmError> {
    if std::io::stdin().is_terminal() { Ok(()) } else { Err(ConfirmError::NoTerminal) }
}

/// Whether the user answers yes.
pub(super) fn confirm(question: &str) -> Result<bool, ConfirmError> {
    let answer = read_answer(&format!("{question} [y/N]"))?.unwrap_or_default();
    Ok(matches!(answer.to_lowercase().as_str(), "y" | "yes"))
}

/// The user's trimmed line, or `None` at the end of the input.
pub(super) fn read_answer(question: &str) -> Result<Option<String>, ConfirmError> {
    require_terminal()?;
    let mut error = std::io::stderr();
    let _ = write!(error, "{question} ");
    let _ = error.flush();
    let mut answer = String::new();
    std::io::stdin().lock().read_line(&mut answer).map_err(ConfirmError::UnreadableAnswer)?;
    Ok((!answer.is_empty()).then(|| answer.trim().to_owned()))
}

/// Prompts on a detached thread, so that the process can exit after Ctrl-C without an answer.
pub(super) async fn ask(question: String) -> Result<bool, ConfirmError> {
    let (sender, answer) = tokio::sync::oneshot::channel();
    std::thread::spawn(move || sender.send(confirm(&question)));
    answer.await.unwrap_or(Ok(false))
}
