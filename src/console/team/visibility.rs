//! The rule that protects hidden data: the result of a request may depend only on data that its user may see.
//!
//! A count of matches confirms a guess as well as a page would. Each input is therefore destructured without `..`, so
//! that a new field does not compile until it is listed with the data that it reads.

#[cfg(test)]
mod tests;

use redrive_replay::selection::Expression;
use redrive_replay::selection::expression::ExpressionVariables;
use redrive_resources::{DlqReplaySpec, ReplayEdit, Selection};

use crate::actions::access::readable_queue::ASK_FOR_BODIES;
use crate::console::filter::MessageFilter;

/// A part of a queue's content that the team console can hide.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(in crate::console) enum MessageData {
    /// Every user who may read messages sees their properties.
    Properties,
    Header(String),
    AnyHeader,
    Bodies,
    /// The content of all messages in the queue, which in a shared queue include those of other pipelines.
    WholeQueue,
    /// Messages that the selection takes although they belong to another or an unknown work queue.
    OtherWorkQueues,
    /// An expression does not compile, for this reason.
    Unknown(String),
}

/// Whether a user sees bodies.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum BodyVisibility {
    Shown,
    HiddenByPipeline,
    /// The pipeline allows bodies, but the user lacks the verb.
    HiddenFromUser,
}

impl BodyVisibility {
    pub(super) fn new(is_allowed: bool, may_read_bodies: bool) -> Self {
        match (is_allowed, may_read_bodies) {
            (true, true) => Self::Shown,
            (true, false) => Self::HiddenFromUser,
            (false, _) => Self::HiddenByPipeline,
        }
    }
}

/// What the pages show to a user who may read a queue.
pub(super) struct Visibility {
    /// The headers that the policy lists by name.
    pub(super) headers: Vec<String>,
    /// All other headers can be as confidential as bodies, and need the same verb.
    pub(super) other_headers: BodyVisibility,
    pub(super) bodies: BodyVisibility,
    pub(super) is_shared: bool,
}

impl Visibility {
    /// The refusal of a request that reads this data, or `None` if the user sees it anyway.
    pub(super) fn why_hidden(&self, data: &MessageData) -> Option<String> {
        match data {
            MessageData::Properties => None,
            MessageData::Header(name) if self.headers.contains(name) => None,
MessageData::Header(_) | MessageData::AnyHeader if self.other_headers == BodyVisibility::Shown => None,
MessageData::Header(_) | MessageData::AnyHeader if self.other_headers == BodyVisibility::HiddenFromUser => {
Some(format!("you see only the headers that the pipeline lists by name: {ASK_FOR_BODIES}"))
}
            MessageData::Header(name) => Some(format!(
                "the pipeline doesn't show the header {name}: add it to replayPolicy.visibleHeaders"
            )),
            MessageData::AnyHeader => Some(
                "an expression with headers can reveal hidden headers: select by a header that is in \
                 replayPolicy.visibleHeaders, or use the command line"
                    .to_owned(),
            ),
            MessageData::Bodies => match self.bodies {
                BodyVisibility::Shown => None,
                BodyVisibility::HiddenByPipeline => {
                    Some("the pipeline doesn't show bodies: set replayPolicy.allowBody".to_owned())
                }
                BodyVisibility::HiddenFromUser => {
                    Some(format!("patches and expressions read bodies: {ASK_FOR_BODIES}"))
                }
            },
            MessageData::WholeQueue if !self.is_shared => None,
            MessageData::WholeQueue | MessageData::OtherWorkQueues => Some(
                "this selection can match messages of another pipeline: narrow the search, or use the command line"
                    .to_owned(),
            ),
            MessageData::Unknown(why) => Some(format!("select.expression: {why}")),
        }
    }
}

impl MessageData {
    /// What the plan of a replay depends on. The operator counts the matches among all messages of the queue.
    pub(in crate::console) fn read_by_plan(spec: &DlqReplaySpec) -> Vec<Self> {
        let DlqReplaySpec {
            select,
            idempotency,
            // An edit is a target. Other targets read no content.
            to: _,
            // These decide whose rights are checked.
            pipeline_ref: _,
            from: _,
            // These read only properties and the records of failures.
            expiration: _,
            max_replays_per_message: _,
            allow_fanout: _,
            allow_incompatible: _,
            accept_loss: _,
            string_headers: _,
            adaptive_pace: _,
            recovery: _,
            // These read no message.
            pace: _,
            guard: _,
            on_failure: _,
            dry_run: _,
            justification: _,
            requested_by: _,
            requester_account: _,
            approval: _,
            not_before: _,
            after_release: _,
            plan_expires_after: _,
            deadline: _,
            suspend: _,
            cancel: _,
            cancel_reason: _,
            ttl_after_finished: _,
        } = spec;
        let mut read = Vec::from_iter(spec.edit().into_iter().flat_map(read_by_edit));
        read.extend(idempotency.iter().map(|idempotency| Self::Header(idempotency.header.clone())));
        read.extend(select.iter().flat_map(read_by_selection));
        read
    }

    /// What the examples of an edit depend on.
    pub(in crate::console) fn read_by_examples(spec: &DlqReplaySpec) -> Vec<Self> {
        let mut read = vec![Self::Properties];
        read.extend(spec.edit().into_iter().flat_map(read_by_edit));
        read.extend(spec.select.iter().flat_map(Self::read_by_scan));
        read
    }

    /// What a scan of the console depends on. Unlike a plan, it withholds the messages of other pipelines.
    pub(in crate::console) fn read_by_scan(select: &Selection) -> Vec<Self> {
        let mut read = read_by_selection(select);
        read.retain(|data| !matches!(data, Self::WholeQueue | Self::OtherWorkQueues));
        read
    }

    /// What the rows of a page depend on. A selection that is made from them is checked again.
    pub(in crate::console) fn read_by_filter(filter: &MessageFilter) -> Vec<Self> {
        let MessageFilter {
            body,
            // These search the index, which has only data that the user sees.
            cause: _,
            text: _,
            whole: _,
            header: _,
            id: _,
            group: _,
            fingerprint: _,
            newer: _,
            older: _,
            sort: _,
            // These read no message.
            from: _,
            cause_start: _,
            order: _,
            start: _,
            scan: _,
            at: _,
            to: _,
            after: _,
        } = filter;
        Vec::from_iter((!body.is_empty()).then_some(Self::Bodies))
    }
}

fn read_by_selection(select: &Selection) -> Vec<MessageData> {
    let Selection {
        headers,
        expression,
        fingerprints,
        first_death_queues,
        routing_keys,
        // Statuses show causes, reasons, ids, ages and outdated records to every viewer.
        causes: _,
        reasons: _,
        message_ids: _,
        failed_after: _,
        failed_before: _,
        older_than: _,
        newer_than: _,
        outdated: _,
        // These read no message.
        limit: _,
        scan_limit: _,
        empty_fields: _,
    } = select;
    let mut read = Vec::from_iter(headers.keys().cloned().map(MessageData::Header));
    read.extend(expression.iter().flat_map(|source| read_by_expression(source)));
    // The pages show fingerprints only of the pipeline's own messages.
    if !read.is_empty() && fingerprints.is_empty() {
        read.push(MessageData::WholeQueue);
    }
    if !first_death_queues.is_empty() || !routing_keys.is_empty() {
        read.push(MessageData::OtherWorkQueues);
    }
    read
}

fn read_by_expression(source: &str) -> Vec<MessageData> {
    let expression = match Expression::new(source, true) {
        Ok(expression) => expression,
        Err(error) => return vec![MessageData::Unknown(error.message)],
    };
    let ExpressionVariables { headers, properties, body } = expression.variables();
    let variables = [
        (headers, MessageData::AnyHeader),
        (properties, MessageData::Properties),
        (body, MessageData::Bodies),
    ];
    variables.into_iter().filter_map(|(is_read, data)| is_read.then_some(data)).collect()
}

fn read_by_edit(edit: &ReplayEdit) -> Option<MessageData> {
    let ReplayEdit {
        patch,
        // Setting and removing a header depend on its existence and type, but never on its value.
        set_headers: _,
        remove_headers: _,
        target: _,
    } = edit;
    patch.as_ref().map(|_| MessageData::Bodies)
}
