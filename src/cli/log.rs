//! Log lines of the long-running commands. They go to standard error.

use std::io::IsTerminal as _;

use clap::ValueEnum;
use redrive_brokers::rabbitmq::is_loggable;
use tracing::Subscriber;
use tracing_subscriber::filter::{FilterExt as _, LevelFilter, filter_fn};
use tracing_subscriber::layer::SubscriberExt as _;
use tracing_subscriber::registry::LookupSpan;
use tracing_subscriber::util::SubscriberInitExt as _;
use tracing_subscriber::{EnvFilter, Layer, Registry, fmt};

use crate::ops::traces::Traces;

/// The variable with the log filter.
pub(super) const LOG: &str = "REDRIVE_LOG";

/// The variable with the log format.
pub(super) const LOG_FORMAT: &str = "REDRIVE_LOG_FORMAT";

/// Format of log lines.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(super) enum LogFormat {
    /// Plain text.
    Text,
    /// One JSON object per line.
    Json,
}

impl LogFormat {
    /// The value as it is written in flags and environment variables.
    pub(super) fn name(self) -> String {
        self.to_possible_value().map(|value| value.get_name().to_owned()).unwrap_or_default()
    }
}

/// Starts logging with a filter, and tracing. Lines that contain message bodies are never logged.
///
/// A filter directive can't exclude these lines, because a span directive such as `[io_loop]=trace` takes precedence
/// over every module directive.
pub(super) fn start_logging(asked: EnvFilter, format: LogFormat, traces: Option<&Traces>) {
    // The Kafka client's spans carry the keys of records, and its lines repeat errors that the callers report.
    // The AWS SDK and the NATS client trace whole requests and responses.
    let is_client =
        |target: &str| ["krafka", "aws_", "async_nats"].iter().any(|name| target.starts_with(name));
    let shown = asked.and(filter_fn(move |line| is_loggable(line) && !is_client(line.target())));
    Registry::default().with(lines(format).with_filter(shown)).with(traces.map(Traces::layer)).init();
}

/// Logs the warnings of work that has to run before [`start_logging`].
pub(super) fn before<T>(format: LogFormat, work: impl FnOnce() -> T) -> T {
    let early = Registry::default().with(lines(format).with_filter(LevelFilter::WARN));
    tracing::subscriber::with_default(early, work)
}

fn lines<S>(format: LogFormat) -> Box<dyn Layer<S> + Send + Sync>
where
    S: Subscriber + for<'span> LookupSpan<'span>,
{
    let has_colours =
        std::io::stderr().is_terminal() && std::env::var_os("NO_COLOR").is_none_or(|no| no.is_empty());
    let lines = fmt::layer().with_writer(std::io::stderr).with_ansi(has_colours);
    match format {
        LogFormat::Text => lines.boxed(),
        LogFormat::Json => lines.json().flatten_event(true).boxed(),
    }
}
