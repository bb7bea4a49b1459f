//! Generates the manual's tables from the framework table.

use redrive_dead_letter::framework::{
    EnvelopeFormat, FRAMEWORKS, FieldLocation, FrameworkFormat, FrameworkMarker,
};

use super::check_fresh;

fn place(location: &FieldLocation) -> String {
    match location {
        FieldLocation::Header(name) | FieldLocation::Address(name) => format!("`{name}`"),
        FieldLocation::InHeader(name, path) | FieldLocation::Rejection(name, path) => {
            format!("`{path}` in `{name}`")
        }
        FieldLocation::Body(path) => format!("`{path}` in the body"),
        FieldLocation::Stamp(class, _) => format!("the stamp `{class}`"),
    }
}

fn places(columns: &[&[FieldLocation]]) -> String {
    let mut all: Vec<String> = columns.concat().iter().map(place).collect();
    all.dedup();
    all.join(", ")
}

fn marker(marker: &FrameworkMarker) -> String {
    match marker {
        FrameworkMarker::Field(location) => place(location),
        FrameworkMarker::HeaderPrefix(start) => format!("`{start}…`"),
        FrameworkMarker::ContentType(start) => format!("the content type `{start}…`"),
        FrameworkMarker::MessageType(name) => format!("the type `{name}`"),
        FrameworkMarker::JsonBody(first, others) => {
            format!("a body with `{first}`, `{}`", others.join("`, `"))
        }
        FrameworkMarker::PhpEnvelope => "a serialized `Envelope` as the body".to_owned(),
    }
}

fn table<const N: usize>(head: [&str; N], cells: fn(&FrameworkFormat) -> [String; N]) -> String {
    let rows = FRAMEWORKS.iter().filter(|row| !cells(row).concat().is_empty());
    let rows: Vec<String> =
        rows.map(|row| format!("| {} | {} |", row.name, cells(row).join(" | "))).collect();
    format!("| framework | {} |\n|{}\n{}", head.join(" | "), "---|".repeat(N + 1), rows.join("\n"))
}

#[test]
fn framework_reference_matches_the_framework_table() {
    let recognition = table(["recognised by", "work queue", "origin", "message type"], |row| {
        [
            row.markers.iter().map(marker).collect::<Vec<_>>().join(" or "),
            if row.routes_by_queue_name {
                "the routing key, if it names a queue".to_owned()
            } else {
                places(&[row.work_queue])
            },
            row.origin.map(|(_, exchange, key)| places(&[&[exchange], key.as_slice()])).unwrap_or_default(),
            places(&[row.message_type]),
        ]
    });
    let errors = table(["error type", "error message", "time", "attempts"], |row| {
        [
            places(&[row.exception, row.error_type]),
            places(&[row.exception, row.error_message]),
            places(&[row.failure_time]),
            row.attempts.map(|(counter, _)| place(&counter)).unwrap_or_default(),
        ]
    });
    let resets = table(["retry state", "expiry", "restored from the error envelope"], |row| {
        let restored = match row.envelope {
            Some(EnvelopeFormat::EasyNetQ | EnvelopeFormat::SneakersBody) => "body, properties and headers",
            Some(EnvelopeFormat::SneakersHeader) => "properties and headers",
            None => "",
        };
        [places(&[row.retry_state]), places(&[row.deadline, row.time_to_live]), restored.to_owned()]
    });
    let page = include_str!("framework-messages.md");
    check_fresh(
        "framework-messages.md",
        &page.replace("RECOGNITION", &recognition).replace("ERRORS", &errors).replace("RESETS", &resets),
    );
}
