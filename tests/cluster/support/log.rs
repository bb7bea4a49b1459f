//! Logging for operators under test: to the terminal for debugging, or in full to a file that is checked for secrets
//! afterwards.

use std::fs::{File, OpenOptions};
use std::io::{BufRead, BufReader};
use std::path::PathBuf;
use std::process::Stdio;

use redrive_brokers::rabbitmq::is_loggable;
use tracing_subscriber::filter::{FilterExt as _, filter_fn};
use tracing_subscriber::layer::SubscriberExt as _;
use tracing_subscriber::util::SubscriberInitExt as _;
use tracing_subscriber::{EnvFilter, Layer as _, Registry, fmt};

/// The most verbose filter. `is_loggable` still applies at every level.
const ALL: &str = "debug,redrive=trace,hyper=info,h2=info,rustls=info";

/// The log destination of operator subprocesses: the file that in-process operators also use.
pub(crate) fn of_processes() -> Stdio {
    let path = std::env::var_os("REDRIVE_TEST_LOG_FILE");
    path.map_or_else(Stdio::null, |path| {
        OpenOptions::new().create(true).append(true).open(path).unwrap().into()
    })
}

pub(super) fn begin() {
    if std::env::var_os("REDRIVE_TEST_LOG").is_some() {
        let filter = EnvFilter::from_env("REDRIVE_TEST_LOG");
        let _ = fmt().with_env_filter(filter).try_init();
    } else if let Some(path) = std::env::var_os("REDRIVE_TEST_LOG_FILE") {
        let file = OpenOptions::new().create(true).append(true).open(path).unwrap();
        let lines = fmt::layer().json().flatten_event(true).with_writer(std::sync::Arc::new(file));
        let filter = EnvFilter::new(ALL).and(filter_fn(is_loggable));
        let _ = Registry::default().with(lines.with_filter(filter)).try_init();
    }
}

/// The lines of the API server's audit log, including the last rotated file.
pub(crate) fn audit_log() -> impl Iterator<Item = String> {
    let current = PathBuf::from(super::variable("REDRIVE_AUDIT_LOG"));
    let files = std::fs::read_dir(current.parent().unwrap()).unwrap().map(|entry| entry.unwrap().path());
    let full = files.filter(|path| path.file_name().unwrap().to_string_lossy().starts_with("audit-"));
    let logs = full.max().into_iter().chain([current]);
    logs.flat_map(|path| BufReader::new(File::open(path).unwrap()).lines()).map(Result::unwrap)
}
