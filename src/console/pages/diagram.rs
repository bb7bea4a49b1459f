//! The state of a pipeline: its queues with their depths, and its conditions in words.

use std::collections::BTreeMap;

use maud::{Markup, html};
use redrive_dead_letter::words::capitalized;
use redrive_resources::conditions::PipelineCondition;
use redrive_resources::{
    Category, DriftAction, QueueDepth, QueueRole, ReplayFrom, RetryPipeline, TargetQueue,
};

use super::parts::{ago, number, seconds, split_words};
use crate::actions::access::leased_read::mark_count;
use crate::console::filter::MessageFilter;

/// The conditions that can report a problem, each with the status that means a problem and the tone of its badge.
const PROBLEMS: [(PipelineCondition, &str, &str); 8] = [
    (PipelineCondition::Ready, "False", "bad"),
    (PipelineCondition::ConsumersHealthy, "False", "bad"),
    (PipelineCondition::DeadLetterTopicHealthy, "False", "bad"),
    (PipelineCondition::DeadLetterQueueHealthy, "False", "bad"),
    (PipelineCondition::CollectorHealthy, "False", "bad"),
    (PipelineCondition::Drifted, "True", "warn"),
    (PipelineCondition::Suspended, "True", "warn"),
    (PipelineCondition::AtLeastOnce, "False", "plain"),
];

/// Shows the live `depths` from the broker, or else the depths in the status, but never a mix of both.
pub(super) fn queues(pipeline: &RetryPipeline, path: &str, depths: &BTreeMap<String, i64>) -> Markup {
    let words = pipeline.spec.broker.capabilities().words;
    let all = pipeline.status.as_ref().map_or(&[][..], |status| &status.queues);
    let counted = pipeline.status.as_ref().and_then(|status| status.dead_letters_counted.as_ref());
    let links = links(pipeline, path);
    let is_approximate = pipeline.spec.broker.capabilities().has_leased_reads;
    let stage = |title: &str, roles: &[QueueRole]| {
        let queues: Vec<&QueueDepth> = all.iter().filter(|queue| roles.contains(&queue.role)).collect();
        html! { @if !queues.is_empty() { li.stage { h3 { (title) } ul { @for queue in queues {
            @let depth = if depths.is_empty() { Some(queue.total()) } else { depths.get(&queue.name).copied() };
            @let link = links.get(&queue.name);
            li.queue.alarm[depth > Some(0) && link.is_some() && queue.role != QueueRole::ParkingLot] {
                @if let Some(address) = link { a href=(address) { (queue.name) } } @else { span { (queue.name) } }
                b { (depth.map_or_else(|| "–".to_owned(), |depth| mark_count(number(depth), is_approximate))) }
            }
        } } } } }
    };
    html! {
        @if !all.is_empty() { section.card {
            div.heading { h2 { (capitalized(words.queues)) } span.muted { @if depths.is_empty() { "Counted by the operator" @if let Some(time) = counted { ", dead letters " (ago(Some(seconds(time)))) } } @else if is_approximate { (capitalized(words.messages)) ", approximate" } @else { (capitalized(words.messages)) ", live" } } }
            ol.diagram {
                (stage(&capitalized(words.work_queue), &[QueueRole::Source]))
                (stage(&format!("Retry {queues}, which return {messages}", messages = words.messages, queues = words.queues), &[QueueRole::Retry]))
                (stage("Dead letters", &[QueueRole::DeadLetter, QueueRole::Quarantine, QueueRole::ParkingLot]))
            }
        } }
    }
}

/// The page URL of each queue of dead letters, by queue name.
fn links(pipeline: &RetryPipeline, path: &str) -> BTreeMap<String, String> {
    let Ok(checked) = pipeline.to_pipeline() else { return BTreeMap::new() };
    let categories = pipeline.spec.dead_letter.iter().flat_map(|dead_letter| &dead_letter.quarantine);
    let categories = categories.map(|entry| entry.category.as_str()).chain(["replay-limit"]);
    let quarantines = categories.map(|name| {
        (format!("quarantine:{name}"), ReplayFrom::Quarantine(Category { category: name.to_owned() }))
    });
    let others =
        [(String::new(), ReplayFrom::DeadLetter {}), ("parking-lot".to_owned(), ReplayFrom::ParkingLot {})];
    let link = |(from, queue): (String, ReplayFrom)| {
        let name = queue.queue(&checked, &pipeline.dead_letter_queues()).ok()?;
        Some((name, MessageFilter { from, ..MessageFilter::default() }.address(path)))
    };
    let additional = checked
        .additional_dlqs()
        .map(|name| (format!("queue:{name}"), ReplayFrom::Queue(TargetQueue { name })));
    quarantines.chain(others).chain(additional).filter_map(link).collect()
}

pub(super) fn problems(pipeline: &RetryPipeline) -> Markup {
    let drift = pipeline.status.as_ref().and_then(|status| status.drift.as_ref()?.last.as_ref());
    let mut shown = std::collections::HashSet::new();
    html! {
        @for (kind, status, tone) in PROBLEMS {
            @if let Some(found) = super::parts::condition(pipeline, kind).filter(|found| found.status == status && shown.insert(&found.message)) {
                p class={ "notice " (tone) } { b { (split_words(&found.reason)) ": " } (found.message) }
            }
        }
        @if let Some(drift) = drift {
            p.notice.plain {
                b { "Last drift, " (ago(Some(seconds(&drift.time)))) ": " } (drift.object) ": " (drift.what)
                @if let Some(user) = &drift.by { ", by " (user) } ". "
                (match drift.action {
                    DriftAction::Repaired => "Redrive has repaired it.",
                    DriftAction::Reported => "Redrive has only reported it.",
                    DriftAction::Blocked => "Redrive can't repair it without losing messages.",
                })
            }
        }
    }
}
