//! Downloads the messages of a filter as `redrive export` writes them. It reads the queue again.

use std::io;
use std::time::Duration;

use axum::body::Body;
use axum::extract::{Path, Query, State};
use axum::http::Method;
use axum::http::header::{CONTENT_DISPOSITION, CONTENT_TYPE, HeaderName};
use axum::response::IntoResponse;
use futures::{Stream, StreamExt, stream};
use jiff::Timestamp;
use redrive_replay::inspection::export::ExportedMessage;
use tokio::runtime::Handle;
use tokio::sync::mpsc;

use super::{ConsoleState, PageResult};
use crate::actions::error::ActionError;
use crate::actions::read::export::MessageExport;
use crate::console::error::PageError;
use crate::console::filter::MessageFilter;
use crate::console::team::MessageData;

/// How long a stalled download may keep the queue locked.
const SEND_TIMEOUT: Duration = Duration::from_secs(30);
const BUFFERED_LINES: usize = 4;
/// Proxies end a response that is silent for too long, commonly after 30 or 60 seconds.
const KEEPALIVE_INTERVAL: Duration = Duration::from_secs(25);
/// Ends before the first keepalive, so that a page can still report that the queue is in use.
const LOCK_TIMEOUT: Duration = Duration::from_secs(20);

type ExportChunk = Result<Vec<u8>, String>;

/// An error after the first byte ends the connection, so that the browser reports a failed download.
pub(in crate::console) async fn download(
    State(console): ConsoleState,
    method: Method,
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
    let (mut queue, broker) =
        source.open().await.map_err(|error| ActionError::Conflict(error.to_string()))?;
    queue.lock_timeout = LOCK_TIMEOUT;
    queue.is_requested = method == Method::POST;
    // No read of a long FIFO group is complete, but it can find all listed messages.
    let needs_whole_queue =
        select.fingerprints.is_empty() || !broker.endpoint.capabilities().has_message_groups;
    let (sender, receiver) = mpsc::channel::<ExportChunk>(BUFFERED_LINES);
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
    let turns = console.scans.other_turns.clone();
    console.scans.reads.spawn(async move {
        let turn = tokio::select! {
            turn = turns.acquire() => turn,
            () = sender.closed() => return,
        };
        let result = export.run(u64::MAX, &*broker.client(), &stop).await;
        drop(turn);
        let error = match result {
            Ok(summary)
                if !summary.coverage.is_complete()
                    && (needs_whole_queue || summary.missing_fingerprints > 0) =>
            {
                let gaps = summary.coverage.describe_gaps(source.capabilities().words);
                format!("the export is incomplete: {}", gaps.unwrap_or_default())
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
    respond_with_file(receiver).await
}

async fn respond_with_file(lines: mpsc::Receiver<ExportChunk>) -> PageResult {
    let mut chunks = Box::pin(with_keepalive(lines).fuse());
    let first = chunks.next().await.transpose().map_err(ActionError::Conflict)?;
    let headers = [
        (CONTENT_TYPE, "application/jsonl"),
        (CONTENT_DISPOSITION, "attachment; filename=dead-letters.jsonl"),
        // nginx would otherwise withhold the keepalives from a load balancer in front of it.
        (HeaderName::from_static("x-accel-buffering"), "no"),
    ];
    Ok((headers, Body::from_stream(stream::iter(first.map(Ok)).chain(chunks))).into_response())
}

/// Sends a space while the scan waits for its turn or finds no match. JSON permits spaces before the next line's object.
fn with_keepalive(lines: mpsc::Receiver<ExportChunk>) -> impl Stream<Item = ExportChunk> {
    stream::unfold(lines, |mut lines| async move {
        let received = tokio::time::timeout(KEEPALIVE_INTERVAL, lines.recv()).await;
        let chunk = received.unwrap_or_else(|_| Some(Ok(b" ".to_vec())))?;
        Some((chunk, lines))
    })
}

#[cfg(test)]
mod tests {
    use rstest::rstest;

    use super::*;

    #[rstest]
    #[case::complete(Ok(b"{}\n".to_vec()), Some("  {}\n"))]
    #[case::failed(Err("the export is incomplete".to_owned()), None)]
    #[tokio::test(start_paused = true)]
    async fn export_without_an_early_match_sends_spaces_until_its_result(
        #[case] result: ExportChunk,
        #[case] expected: Option<&str>,
    ) {
        let (sender, receiver) = mpsc::channel(BUFFERED_LINES);
        tokio::spawn(async move {
            tokio::time::sleep(Duration::from_secs(60)).await;
            sender.send(result).await
        });
        let response = respond_with_file(receiver).await.into_response();
        let file = axum::body::to_bytes(response.into_body(), 100).await.ok();
        assert_eq!(file.as_deref(), expected.map(str::as_bytes));
    }
}
