//! Prints audit records and summaries: as a table for people, and whole for programs.

use redrive_resources::conditions::ReplayReason;
use std::io::{IsTerminal, stdout};

use clap::ValueEnum;
use redrive_worker::audit::AuditRecord;
use serde::Serialize;

use crate::actions::replay::audit::RecordedReplay;
use crate::cli::print;
use crate::cli::render::escape::clean;
use crate::cli::render::table::table;

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(super) enum RecordFormat {
    /// The main fields.
    Table,
    /// One JSON object per line.
    Json,
    /// One YAML document per record.
    Yaml,
}

pub(super) struct RecordPrinter<T, const COLUMNS: usize> {
    format: RecordFormat,
    to_row: fn(&T) -> [String; COLUMNS],
    /// The first is the heading. A table is printed at the end, when its widths are known.
    rows: Vec<[String; COLUMNS]>,
}

impl RecordPrinter<AuditRecord, 6> {
    pub(super) fn of_messages(format: Option<RecordFormat>) -> Self {
        Self::new(
            format,
            ["TIME", "MESSAGE", "OUTCOME", "REQUESTED BY", "APPROVED BY", "JUSTIFICATION"],
            |record| {
                let about = &record.about;
                [
                    record.time.clone(),
                    or_dash(
                        record.key.as_ref().or(record.message_id.as_ref()).or(record.fingerprint.as_ref()),
                    ),
                    if record.edit.is_some() { "Edited".to_owned() } else { format!("{:?}", record.outcome) },
                    or_dash(about.requested_by.as_ref()),
                    or_dash(about.approved_by.as_ref()),
                    about.justification.clone(),
                ]
            },
        )
    }
}

impl RecordPrinter<RecordedReplay, 8> {
    pub(super) fn of_summaries(format: Option<RecordFormat>) -> Self {
        let heading =
            ["TIME", "NAME", "OPERATION", "MOVED", "RESULT", "REQUESTED BY", "APPROVED BY", "JUSTIFICATION"];
        Self::new(format, heading, |RecordedReplay { replay, .. }| {
            [
                replay.time().to_string(),
                replay.name.clone(),
                if replay.is_edit { "Edit" } else { replay.operation.as_str() }.to_owned(),
                or_dash(replay.moved),
                match replay.result {
                    // It names the user and the reason.
                    Some(ReplayReason::Cancelled) => format!("Cancelled ({})", replay.message),
                    result => or_dash(result),
                },
                or_dash(replay.requested_by.as_ref()),
                or_dash(replay.approved_by.as_ref()),
                replay.justification.clone(),
            ]
        })
    }
}

impl<T: Serialize, const COLUMNS: usize> RecordPrinter<T, COLUMNS> {
    fn new(
        format: Option<RecordFormat>,
        heading: [&str; COLUMNS],
        to_row: fn(&T) -> [String; COLUMNS],
    ) -> Self {
        let default = if stdout().is_terminal() { RecordFormat::Table } else { RecordFormat::Json };
        Self { format: format.unwrap_or(default), to_row, rows: vec![heading.map(str::to_owned)] }
    }

    pub(super) fn add(&mut self, record: &T) {
        let text = match self.format {
            RecordFormat::Table => return self.rows.push((self.to_row)(record).map(|cell| clean(&cell))),
            RecordFormat::Json => serde_json::to_string(record).map(|line| line + "\n").unwrap_or_default(),
            RecordFormat::Yaml => {
                serde_yaml::to_string(record).map(|text| format!("---\n{text}")).unwrap_or_default()
            }
        };
        let _ = print(&text);
    }

    pub(super) fn finish(self) {
        if self.rows.len() > 1 {
            let _ = print(&table(&self.rows, 0..0));
        }
    }
}

fn or_dash(value: Option<impl ToString>) -> String {
    value.map_or_else(|| "-".to_owned(), |value| value.to_string())
}
