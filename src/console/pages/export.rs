//! Downloads the messages of a filter as `redrive export` writes them. It reads the queue again.

use std::io;
use std::time::Duration;

use axum::body::Body;
use axum::extract::{Path, Query, State};
use axum::http::header::{CONTENT_DISPOSITION, CONTENT_TYPE};
use axum::response::IntoResponse;
use futures::{StreamExt, stream};
use jiff::Timestamp;
use tokio::runtime::Handle;
use tokio::sync::mpsc;

use super::{ConsoleState, PageResult};
use crate::actions::error::ActionError;
use crate::actions::export::MessageExport;
use crate::console::error::PageError;
use crate::console::filter::MessageFilter;
use crate::console::team::MessageData;
use crate::replay::export::ExportedMessage;

/// How long a stalled download may keep the queue locked.
const SEND_TIMEOUT: Duration = Duration::from_secs(30);
const BUFFERED_LINES: usize = 4;

/// An error after the first line ends the connection, so that the browser reports a failed download.
pub(in crate::console) async fn download(
    State(console): ConsoleState,
    Path((scope, name)): Path<(String, String)>,
    Query(filter): Query<MessageFilter>,
) -> PageResult {
    let source = console.queue(scope, name, &filter).await?.source;
    source.access().require_messages()?;
    // A URL without a scan id exports the messages that match now.
    let select = if filter.scan.is_none() && !filter.has_text() {
        filter.selection(None, Timestamp::now()).map_err(PageError::invalid)?.select
    } else {
        console.selection(&source, &filter)?.select
    };
    source.access().require_visible(&MessageData::read_by_scan(&select))?;
    let busy = "the console is at its limit of parallel exports and previews: try again in a moment";
    let turn = console
        .scans
        .other_turns
        .clone()
        .try_acquire_owned()
        .map_err(|_| ActionError::Conflict(busy.to_owned()))?;
    let (queue, broker) = source.open().await.map_err(ActionError::Conflict)?;
    let (sender, mut receiver) = mpsc::channel::<Result<Vec<u8>, String>>(BUFFERED_LINES);
    let lines = sender.clone();
    let runtime = Handle::current();
    let stop = console.scans.stop.clone();
    let export = MessageExport::new(&queue, &select, move |message: &ExportedMessage| {
        let line = [serde_json::to_vec(message)?, b"\n".to_vec()].concat();
        runtime
            .block_on(lines.send_timeout(Ok(line), SEND_TIMEOUT))
            .map_err(|_| io::ErrorKind::BrokenPipe.into())
    })?;
    source.access().log_read("export", filter.fingerprint.parse().ok());
    console.scans.reads.spawn(async move {
        let result = export.run(u64::MAX, &*broker.client(), &stop).await;
        drop(turn);
        let error = match result {
            Ok(summary) if !summary.coverage.is_complete() => {
                let gaps = Vec::from_iter(summary.coverage.gaps().iter().map(ToString::to_string));
                format!("the export is incomplete: {}", gaps.join("; "))
            }
            Ok(summary) if summary.missing_fingerprints > 0 => {
                "the export is incomplete, because messages have left the queue: choose Read again".to_owned()
            }
            Ok(_) => return,
            Err(error) => error.to_string(),
        };
        if source.access().scope().is_some() {
            tracing::warn!(vhost = queue.vhost, queue = queue.name, error, "an export has failed");
        }
        stop.run_until_cancelled(sender.send(Err(error))).await;
    });
    let first = receiver.recv().await.transpose().map_err(ActionError::Conflict)?;
    let lines =
        stream::iter(first.map(Ok)).chain(stream::poll_fn(move |context| receiver.poll_recv(context)));
    let headers = [
        (CONTENT_TYPE, "application/jsonl"),
        (CONTENT_DISPOSITION, "attachment; filename=dead-letters.jsonl"),
    ];
    Ok((headers, Body::from_stream(lines)).into_response())
}
