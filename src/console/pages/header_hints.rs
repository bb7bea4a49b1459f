//! Advice for messages whose headers Redrive doesn't know.

use maud::{Markup, html};

use super::parts::{command, counted};
use crate::console::index::MessageIndex;

pub(super) fn notices(index: &MessageIndex) -> Markup {
    let row = index.header_names.suggestion.row();
    let lines =
        String::from_iter(row.iter().map(|(column, header)| format!("\n  {}: {header}", column.field())));
    html! {
        @if index.without_topic > 0 { p.notice.warn {
            "No known header names the work topic of " (counted(index.without_topic, "message")) ". For a replay, enter a target topic in its form."
        } }
        @if !row.is_empty() {
            p.notice.plain {
                "Some headers seem to record the failure. If they do, add these lines to "
                @if index.queue.pipeline.is_some() { "the pipeline's spec:" }
                @else { "a file, and start the console with " code { "--framework-headers FILE" } ":" }
            }
            (command(&format!("frameworkHeaders:{lines}")))
        }
    }
}
