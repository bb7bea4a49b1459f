//! Advice for messages whose headers Redrive doesn't know.

use maud::{Markup, html};
use redrive_dead_letter::broker_rules::MissingTarget;
use redrive_dead_letter::words::BrokerWords;

use super::parts::{command, counted};
use crate::console::index::MessageIndex;

pub(super) fn notices(index: &MessageIndex, words: BrokerWords) -> Markup {
    let row = index.header_names.suggestion.row();
    let lines =
        String::from_iter(row.iter().map(|(column, header)| format!("\n  {}: {header}", column.field())));
    html! {
        @if index.without_topic > 0 { p.notice.warn {
            "No known header names the work topic of " (counted(index.without_topic, words.message)) ". For a replay, enter a target topic in its form."
        } }
        @for (why, count) in &index.without_target {
            @if *why != MissingTarget::Unrecorded || index.routes.work_queues.len() != 1 { p.notice.warn {
                b { (counted(count, words.message)) " without a target: " } (describe_missing_target(*why)) "."
            } }
        }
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

/// The remedy names the form instead of a flag.
fn describe_missing_target(why: MissingTarget) -> String {
    match why {
MissingTarget::AmbiguousWriter => "the headers of several failures name different origins. Enter the target in the form of a replay".to_owned(),
MissingTarget::UnrecordedSubject | MissingTarget::UnknownConsumer => why.to_string(),
MissingTarget::Unrecorded => "no source queue is recorded. Enter a target queue in the form of a replay".to_owned(),
MissingTarget::UnnamedFunction => "Lambda does not record the function. Enter function:NAME as the target of a replay".to_owned(),
MissingTarget::Subscription => "SNS would deliver to every subscriber again. Enter the subscriber's queue or function as the target of a replay".to_owned(),
MissingTarget::NotLocal | MissingTarget::Unsupported => "Redrive can't send to the recorded target. Enter another one in the form of a replay".to_owned(),
MissingTarget::StreamPointer | MissingTarget::ScheduledCall => why.to_string(),
}
}
