//! The history of replays, with their requester, time, justification and result.

mod local;

use super::undo;
use redrive_resources::replay_history::FinishedReplay;
use std::cmp::Reverse;
use std::collections::{HashMap, HashSet};

use axum::extract::State;
use axum::http::header::{CONTENT_DISPOSITION, CONTENT_TYPE};
use axum::response::IntoResponse;
use kube::ResourceExt;
use maud::html;
use redrive_resources::conditions::ReplayReason;
use redrive_resources::replay_history::ReplayHistory;
use redrive_resources::{DlqReplay, ReplayOperation, ReplayRecord, RetryPipeline, Time};
use serde::Serialize;
use serde_json::{Value, json};

use super::layout::{PageLayout, PageRefresh, with_visible_controls};
use super::parts::{ago, badge, number, operation_badge, phase_badge, seconds};
use super::{ConsoleState, PageResult};
use crate::actions::replay::audit::RecordedReplay;
use crate::console::error::PageError;
use crate::console::state::Console;

/// The maximum number of replays on the page. Downloads include all.
const MAX_SHOWN: usize = 200;
const COLUMNS: [&str; 19] = [
    "namespace",
    "name",
    "pipeline",
    "created",
    "finished",
    "requestedBy",
    "approvedBy",
    "justification",
    "select",
    "to",
    "dryRun",
    "result",
    "moved",
    "deleted",
    "operation",
    "failedAgain",
    "edit",
    "cancelledBy",
    "message",
];

#[derive(Default, Serialize)]
#[serde(rename_all = "camelCase")]
struct HistoryRow {
    namespace: String,
    name: String,
    pipeline: String,
    created: Option<Time>,
    finished: Option<Time>,
    requested_by: Option<String>,
    approved_by: Option<String>,
    justification: Option<String>,
    select: Option<Value>,
    to: Option<Value>,
    dry_run: bool,
    /// The result, or the current phase if the replay has not ended.
    result: Option<ReplayReason>,
    moved: i64,
    #[serde(skip)]
    uncounted: Option<i64>,
    /// The path of its pipeline or queue, if it can be undone.
    #[serde(skip)]
    undo_in: Option<String>,
    /// Whether the DlqReplay was deleted, so that only its record remains.
    deleted: bool,
    /// `None` in records that an older operator has written.
    operation: Option<ReplayOperation>,
    failed_again: Option<i64>,
    /// Empty for a deleted replay, whose record has no values of the edit.
    edit: Option<Value>,
    cancelled_by: Option<String>,
    /// How it has ended, with the reason for a cancellation.
    message: Option<String>,
}

impl HistoryRow {
    fn of_replay(replay: DlqReplay, console: &Console) -> Self {
        let is_undoable = FinishedReplay::of(&replay, None).is_some_and(|finished| finished.is_undoable());
        let progress = replay.status.as_ref().and_then(|status| status.progress.as_ref());
        Self {
            undo_in: is_undoable.then(|| {
                console.queue_path(&replay.namespace().unwrap_or_default(), &replay.spec.pipeline_ref.name)
            }),
            namespace: replay.namespace().unwrap_or_default(),
            name: replay.name_any(),
            created: replay.creation_timestamp(),
            finished: replay.summary().map(|summary| summary.finished.clone()),
            result: replay.phase(),
            cancelled_by: replay.cancelled_by().map(str::to_owned),
            message: replay.summary().and_then(|summary| summary.message.lines().next()).map(str::to_owned),
            moved: progress.map_or(0, |progress| progress.moved()),
            uncounted: replay.summary().and_then(|summary| summary.uncounted),
            operation: Some(replay.spec.operation()),
            failed_again: progress.and_then(|progress| progress.returned),
            to: Some(json!(replay.spec.to())),
            edit: replay.spec.edit().map(|edit| json!(edit)),
            pipeline: replay.spec.pipeline_ref.name,
            requested_by: replay.spec.requested_by,
            approved_by: replay.spec.approval.map(|approval| approval.approved_by),
            justification: Some(replay.spec.justification),
            select: replay.spec.select.map(|select| json!(select)),
            dry_run: replay.spec.dry_run,
            deleted: false,
        }
    }

    fn of_history(RecordedReplay { namespace, pipeline, replay }: RecordedReplay, console: &Console) -> Self {
        Self {
            undo_in: replay.is_undoable().then(|| console.queue_path(&namespace, &pipeline)),
            namespace,
            name: replay.name,
            pipeline,
            created: Some(replay.created),
            finished: replay.finished,
            requested_by: replay.requested_by,
            approved_by: replay.approved_by,
            justification: Some(replay.justification),
            select: replay.select,
            to: Some(replay.to),
            dry_run: false,
            result: replay.result,
            cancelled_by: replay.cancelled_by,
            message: Some(replay.message),
            moved: replay.moved.unwrap_or_default(),
            uncounted: if replay.moved.is_some() { replay.uncounted } else { replay.selected },
            deleted: true,
            operation: Some(replay.operation),
            failed_again: replay.failed_again,
            edit: replay.is_edit.then(|| json!({})),
        }
    }

    /// For a replay that has no entry in a history, such as one from before an upgrade.
    fn of_record(pipeline: &RetryPipeline, record: &ReplayRecord) -> Self {
        Self {
            namespace: pipeline.namespace().unwrap_or_default(),
            name: record.name.clone(),
            pipeline: pipeline.name_any(),
            finished: Some(record.finished.clone()),
            result: Some(record.result),
            moved: record.moved,
            operation: record.operation,
            deleted: true,
            ..Self::default()
        }
    }

    fn time(&self) -> Option<u64> {
        self.created.as_ref().or(self.finished.as_ref()).map(seconds)
    }
}

/// The namespaces and names of the replays whose messages have all come back.
fn find_undone(recorded: &[RecordedReplay]) -> HashSet<(String, String)> {
    let mut balances = HashMap::<_, i64>::new();
    for RecordedReplay { namespace, replay, .. } in recorded {
        let (name, change) = match replay.undone_replay() {
            Some(undone) => (undone, -replay.moved.unwrap_or_default()),
            None => (&*replay.name, replay.removed()),
        };
        *balances.entry((namespace.clone(), name.to_owned())).or_default() += change;
    }
    balances.into_iter().filter(|(_, balance)| *balance == 0).map(|(key, _)| key).collect()
}

/// The newest first.
async fn rows(console: &Console) -> Result<Vec<HistoryRow>, PageError> {
    if !console.has_cluster() {
        return Ok(local::rows(console).await);
    }
    let (pipelines, replays) =
        tokio::try_join!(console.list::<RetryPipeline>(), console.list::<DlqReplay>())?;
    // The CRDs and roles of earlier versions lack histories.
    let mut deleted = RecordedReplay::all(console.list::<ReplayHistory>().await.unwrap_or_default());
    let undone = find_undone(&deleted);
    let uids: HashSet<_> = replays.iter().filter_map(ResourceExt::uid).collect();
    deleted.retain(|recorded| !uids.contains(&recorded.replay.uid));
    let deleted = deleted.into_iter().map(|recorded| HistoryRow::of_history(recorded, console));
    let mut rows: Vec<_> =
        replays.into_iter().map(|replay| HistoryRow::of_replay(replay, console)).chain(deleted).collect();
    let key = |row: &HistoryRow| (row.namespace.clone(), row.name.clone());
    let existing: HashSet<_> = rows.iter().map(key).collect();
    for pipeline in &pipelines {
        let records = pipeline.status.iter().flat_map(|status| &status.replays);
        rows.extend(
            records
                .map(|record| HistoryRow::of_record(pipeline, record))
                .filter(|row| !existing.contains(&key(row))),
        );
    }
    for row in rows.iter_mut().filter(|row| undone.contains(&key(row))) {
        row.undo_in = None;
    }
    rows.sort_by_key(|row| Reverse(row.time()));
    Ok(rows)
}

pub(in crate::console) async fn show(State(console): ConsoleState) -> PageResult {
    let rows = rows(&console).await?;
    let has_cluster = console.has_cluster();
    let content = html! {
        div.heading { h1 { "History" } div.actions { a.button href="/history.csv" { "CSV" } a.button href="/history.json" { "JSON" } } }
        section.card #history data-live {
            @if rows.is_empty() { p.empty { "There are no replays yet. Open a dead-letter queue, and replay one of its causes." } } @else { table {
                thead { tr { th { "Replay" } th.wide { "When" } th.wide { "Who" } th.wide { "Why" } th.number { "Messages" } th { "Result" } th { "Action" } } }
                tbody { @for row in rows.iter().take(MAX_SHOWN) { tr {
                    td {
                        @if row.deleted { (row.name) } @else { a.row href={ "/replays/" (row.namespace) "/" (row.name) } { (row.name) } }
                        small { @if !row.namespace.is_empty() && row.namespace != "/" { (row.namespace) "/" } (row.pipeline) @if row.dry_run { ", dry run" } @if row.deleted && has_cluster { ", only its record remains" } }
                    }
                    td.wide { (ago(row.time())) }
                    td.wide { (row.requested_by.as_deref().unwrap_or("–")) @if let Some(user) = &row.approved_by { small { "approved by " (user) } } }
                    td.wide { (row.justification.as_deref().unwrap_or("–")) }
                    td.number {
                        (number(row.moved)) @if let Some(more) = row.uncounted { " to " (number(row.moved + more)) }
                        @if let Some(operation) = row.operation { small { (operation.participle(console.capabilities().words)) } }
                        @if let Some(count @ 1..) = row.failed_again { small { (number(count)) " failed again" } }
                    }
                    td { @if let Some(operation) = row.operation { (operation_badge(operation)) " " } @if row.edit.is_some() { (badge("plain", "Edit")) " " }
                        @if has_cluster { (row.result.map_or_else(|| badge("plain", if row.deleted { "Unknown" } else { "New" }), phase_badge)) }
                        @if let (Some(ReplayReason::Cancelled), Some(message)) = (row.result, &row.message) { small { (message) } }
                    }
                    td { @if let Some(path) = &row.undo_in { (undo::button(path, &row.name)) } }
                } } }
            } }
            @if rows.len() > MAX_SHOWN { p.muted { "The downloads have all " (number(rows.len())) " replays." } }
        }
    };
    Ok(PageLayout { title: "History", refresh: PageRefresh::Slow, parents: &[] }.render(&content))
}

pub(in crate::console) async fn json(State(console): ConsoleState) -> PageResult {
    let text = with_visible_controls(&format!("{:#}\n", json!(rows(&console).await?)));
    Ok((
        [(CONTENT_TYPE, "application/json"), (CONTENT_DISPOSITION, "attachment; filename=replays.json")],
        text,
    )
        .into_response())
}

pub(in crate::console) async fn csv(State(console): ConsoleState) -> PageResult {
    let line = |row: &HistoryRow| {
        let mut row = json!(row);
        // The list can exceed the size of a spreadsheet's cell.
        if let Some(fingerprints) = row.pointer_mut("/select/fingerprints").filter(|list| list.is_array()) {
            *fingerprints = json!(fingerprints.as_array().map(Vec::len));
        }
        COLUMNS.map(|column| cell(&row[column])).join(",") + "\r\n"
    };
    // Excel reads UTF-8 only after a byte order mark.
    let text = format!(
        "\u{feff}{}\r\n{}",
        COLUMNS.join(","),
        rows(&console).await?.iter().map(line).collect::<String>()
    );
    Ok((
        [
            (CONTENT_TYPE, "text/csv; charset=utf-8"),
            (CONTENT_DISPOSITION, "attachment; filename=replays.csv"),
        ],
        text,
    )
        .into_response())
}

/// Formats a CSV cell. A leading apostrophe keeps a spreadsheet from evaluating text as a formula. Some spreadsheets
/// split cells at semicolons, tabs or line breaks even inside quotes, so each part is guarded.
fn cell(value: &Value) -> String {
    let text = match value {
        Value::Null => return String::new(),
        Value::Bool(_) | Value::Number(_) => return value.to_string(),
        Value::String(text) => with_visible_controls(text),
        other => with_visible_controls(&other.to_string()),
    };
    let guarded = text.split_inclusive([';', '\t', '\r', '\n']).map(|part| {
        let is_formula = part.trim_start_matches([' ', '"']).starts_with(['=', '+', '-', '@']);
        format!("{}{}", if is_formula { "'" } else { "" }, part.replace('"', "\"\""))
    });
    format!("\"{}\"", guarded.collect::<String>())
}

#[cfg(test)]
mod tests {
    use rstest::rstest;

    use super::*;

    #[rstest]
    #[case(json!("fixed in \"4.2\", today"), "\"fixed in \"\"4.2\"\", today\"")]
    #[case(json!("=1+1"), "\"'=1+1\"")]
    #[case(json!("\t@SUM(A1)"), "\"\t'@SUM(A1)\"")]
    #[case(json!("a;+1"), "\"a;'+1\"")]
    #[case(json!("\u{1b}[2J"), "\"\\u001b[2J\"")]
    #[case(json!(7), "7")]
    fn csv_cell_is_never_a_formula(#[case] value: Value, #[case] expected: &str) {
        assert_eq!(cell(&value), expected);
    }

    #[test]
    fn csv_columns_match_the_row_fields() {
        let row = json!(HistoryRow::default());
        assert!(
            row.as_object().is_some_and(|fields| fields.len() == COLUMNS.len()
                && COLUMNS.iter().all(|name| fields.contains_key(*name)))
        );
    }
}
