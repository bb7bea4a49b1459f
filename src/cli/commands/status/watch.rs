//! `--watch`: redraws a terminal, and appends to any other output.

use std::io::{ErrorKind, Write as _};
use std::time::Duration;

use console::{Term, truncate_str};
use jiff::Timestamp;
use tokio::time::{Instant, timeout};

use super::{StatusCommandError, StatusScreen};
use crate::cli::render::output::{OutputError, OutputFormat};
use crate::cli::{CommandError, CommandOutcome};

const INTERVAL: Duration = Duration::from_secs(2);
/// How long one screen waits for the brokers.
const BROKER_WAIT: Duration = Duration::from_secs(1);
/// After this time without an answer of the API server, an error replaces the screen, whose counts are no longer live.
const LIST_TIMEOUT: Duration = Duration::from_secs(15);

const CURSOR_HOME: &str = "\u{1b}[H";
const ERASE_BELOW: &str = "\u{1b}[J";

/// Runs until the output is closed. Only an error of the first screen ends it.
pub(super) async fn watch(
    format: OutputFormat,
    read: impl AsyncFn(Duration) -> Result<StatusScreen, StatusCommandError>,
) -> Result<CommandOutcome, CommandError> {
    let mut screen = Ok(read(BROKER_WAIT).await?);
    let mut pause = INTERVAL;
    loop {
        let text = render(format, screen)?;
        let mut out = std::io::stdout();
        match out.write_all(text.as_bytes()).and_then(|()| out.flush()) {
            Err(error) if error.kind() == ErrorKind::BrokenPipe => return Ok(CommandOutcome::Success),
            written => written.map_err(OutputError::StandardOutput)?,
        }
        tokio::time::sleep(pause).await;
        let began = Instant::now();
        screen = timeout(LIST_TIMEOUT, read(BROKER_WAIT)).await.unwrap_or(Err(StatusCommandError::NoAnswer));
        pause = INTERVAL.max(began.elapsed());
    }
}

fn render(
    format: OutputFormat,
    screen: Result<StatusScreen, StatusCommandError>,
) -> Result<String, OutputError> {
    let text = match (format, screen) {
        (OutputFormat::Text, Ok(screen)) => screen.warning_lines() + &screen.text,
        (OutputFormat::Text, Err(error)) => format!("error: {error}\n"),
        (OutputFormat::Json, Ok(screen)) => return Ok(format!("{}\n", screen.escaped_value())),
        (OutputFormat::Yaml, Ok(screen)) => {
            let document = serde_yaml::to_string(&screen.escaped_value()).map_err(OutputError::Yaml)?;
            return Ok(format!("---\n{document}"));
        }
        (_, Err(error)) => {
            eprintln!("error: {error}");
            return Ok(String::new());
        }
    };
    let text = format!("Dead letters at {:.0}\n\n{text}", Timestamp::now());
    Ok(match Term::stdout().size_checked() {
        Some((height, width)) => {
            format!("{CURSOR_HOME}{ERASE_BELOW}{}", fit(&text, height.into(), width.into()))
        }
        None => text + "\n",
    })
}

/// Keeps the top of the text, because scrolling would hide the worst queues.
fn fit(text: &str, height: usize, width: usize) -> String {
    let mut lines = Vec::from_iter(text.lines().map(str::to_owned));
    if lines.len() >= height {
        let hidden = lines.split_off(height.saturating_sub(2)).len();
        lines.push(format!("and {hidden} more lines: enlarge the window, or remove --watch"));
    }
    lines.iter().map(|line| truncate_str(line, width, "…").into_owned() + "\n").collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn small_window_keeps_the_first_lines_and_counts_the_others() {
        assert_eq!(fit("a\nb\nc\n", 4, 80), "a\nb\nc\n");
        assert!(fit("a\nb\nc\nd\ne\n", 4, 80).starts_with("a\nb\nand 3 more lines"));
    }
}
