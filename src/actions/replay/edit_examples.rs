//! Shows an edit on the first selected messages. The user's client reads them, because no status contains their values.

use std::collections::BTreeMap;

use redrive_brokers::interface::MessageVisitor;
use redrive_dead_letter::edit::json_difference::{compact, differences};
use redrive_dead_letter::edit::{EditFailure, EditPreview, MessageEdit};
use redrive_dead_letter::failure;
use redrive_dead_letter::message::fingerprint::Fingerprint;
use redrive_dead_letter::message::{Message, death, truncate};
use redrive_replay::selection::parsed::ParsedMessage;
use redrive_replay::selection::{CompiledSelection, SelectionAnswer};
use redrive_replay::settings::RunFence;
use redrive_resources::{DlqReplay, DlqReplaySpec, Expiration, ReplayEdit, RetryPipeline};
use serde_json::value::RawValue;
use tokio_util::sync::CancellationToken;

use crate::actions::access::cluster::Connected;
use crate::actions::access::credentials;
use crate::actions::access::port_forward::ReachedBroker;
use crate::actions::access::readable_queue::ReadableQueue;
use crate::actions::error::ActionError;

const MAX_EXAMPLES: usize = 3;
/// The maximum number of changes that are listed for one body.
pub(crate) const MAX_CHANGES: usize = 50;
/// The maximum displayed length of a value, in characters.
const MAX_VALUE: usize = 500;
const ABSENT: &str = "(none)";

/// One statement for each header and each operation of the patch, unabridged.
pub(crate) fn describe_edit(
    ReplayEdit { set_headers, remove_headers, patch, .. }: &ReplayEdit,
) -> Vec<String> {
    let operations = patch.iter().flat_map(|patch| match serde_json::from_str::<Vec<&RawValue>>(patch) {
        Ok(operations) => operations.iter().map(|operation| compact(operation.get())).collect(),
        Err(_) => vec![patch.clone()],
    });
    (set_headers.iter().map(|header| format!("set header {} = {:?}", header.name, header.value)))
        .chain(remove_headers.iter().map(|name| format!("remove header {name}")))
        .chain(operations.map(|operation| format!("patch {operation}")))
        .collect()
}

#[derive(Clone, Debug)]
pub(crate) struct EditExample {
    /// The key, or else the message id or the fingerprint.
    pub(crate) message: String,
    /// Each field with its value before and after.
    pub(crate) changes: Vec<[String; 3]>,
    /// A remark on what `changes` omits.
    pub(crate) note: Option<String>,
}

/// Keeps the first messages to which an edit applies. The plan counts the others.
pub(crate) struct EditExampleCollector {
    pub(crate) examples: Vec<EditExample>,
    edit: MessageEdit,
    /// The edited headers, and whether their old value may be shown.
    headers: BTreeMap<String, bool>,
    keeps_expiration: bool,
    queue: ReadableQueue,
    limit: usize,
}

impl EditExampleCollector {
    /// `None` without a valid edit.
    pub(crate) fn new(spec: &DlqReplaySpec, queue: &ReadableQueue) -> Option<Self> {
        let edit = spec.edit()?;
        let names = edit.set_headers.iter().map(|header| &header.name).chain(&edit.remove_headers);
        let is_shown = |name| queue.headers.as_ref().is_none_or(|listed| listed.contains(name));
        let limit = spec.select.as_ref().and_then(|select| usize::try_from(select.limit?).ok());
        Some(Self {
            examples: Vec::new(),
            edit: edit.compile().ok()?,
            headers: names.map(|name| (name.clone(), is_shown(name))).collect(),
            keeps_expiration: spec.expiration == Some(Expiration::Keep),
            queue: queue.clone(),
            limit: limit.unwrap_or(usize::MAX).min(MAX_EXAMPLES),
        })
    }

    fn is_full(&self) -> bool {
        self.examples.len() >= self.limit
    }

    /// Returns the reason if the edit does not apply to the message.
    pub(crate) fn add(&mut self, message: &Message, fingerprint: Fingerprint) -> Option<EditFailure> {
        if failure::Failure::read(message, self.queue.failure_context()).is_foreign(&self.queue.queues)
            || self.queue.withholds(message)
        {
            return Some(EditFailure::OtherQueue);
        }
        let EditPreview { before, after, .. } =
            match self.edit.preview(message, &self.queue.frameworks, self.keeps_expiration) {
                Ok(preview) if !self.is_full() => preview,
                other => return other.err(),
            };
        let header = |(name, is_shown): (&String, &bool)| {
            let [old, new] = [&before, &after].map(|message| {
                let value = message.properties.header(name)?;
                Some(value.printed().unwrap_or_else(|| "(not a string)".to_owned()))
            });
            let hidden = || "(hidden: add it to replayPolicy.visibleHeaders)".to_owned();
            [Some(format!("header {name}")), old.map(|old| if *is_shown { old } else { hidden() }), new]
                .map(shorten)
        };
        let mut changes: Vec<_> = self.headers.iter().map(header).collect();
        let note = match differences(&before.body, &after.body) {
            _ if before.body == after.body => Some("the body is unchanged".to_owned()),
            _ if !self.queue.allows_bodies => {
                Some(format!("the body is hidden: {}", self.queue.body_remedy("set replayPolicy.allowBody")))
            }
            _ if self.queue.failure_context().has_unknown_queue(message) => {
                Some("the body is hidden, because its work queue is unknown".to_owned())
            }
            Ok(found) => {
                let more = found.len().saturating_sub(MAX_CHANGES);
                let listed = found.into_iter().take(MAX_CHANGES);
                changes.extend(
                    listed
                        .map(|one| [Some(format!("body {}", one.path)), one.before, one.after].map(shorten)),
                );
                (more > 0).then(|| format!("further changes of the body: {more}"))
            }
            Err(_) => Some("the body changes, and can't be compared".to_owned()),
        };
        let id = message.properties.message_id.clone().filter(|id| !id.trim().is_empty());
        self.examples.push(EditExample {
            message: self.queue.key_label(message).or(id).unwrap_or_else(|| fingerprint.to_string()),
            changes,
            note,
        });
        None
    }
}

pub(crate) fn shorten(value: Option<String>) -> String {
    let value = value.unwrap_or_else(|| ABSENT.to_owned());
    let start = truncate(&value, MAX_VALUE);
    if start.len() < value.len() { format!("{start}… ({} bytes)", value.len()) } else { value }
}

struct EditExampleScan {
    selection: CompiledSelection,
    fence: RunFence,
    collector: EditExampleCollector,
}

impl MessageVisitor for EditExampleScan {
    fn visit(&mut self, mut message: Message) {
        if self.collector.is_full() {
            return;
        }
        let fingerprint = Fingerprint::of(&message);
        self.selection.queues().remove_foreign_headers(&mut message);
        if !death::is_after(&message, self.fence.time)
            && self.selection.select_next(&ParsedMessage::with_fingerprint(&message, fingerprint), self.fence)
                == SelectionAnswer::Yes
            && !self.selection.criteria().leaves_superseded(&message)
        {
            self.collector.add(&message, fingerprint);
        }
    }
}

/// Reads the queue of a planned replay with the user's permissions. It reads as far as the plan did, because a shorter
/// read can reorder the queue. The error explains why there is no example.
pub(crate) async fn read_examples(
    cluster: &Connected,
    replay: &DlqReplay,
    stop: &CancellationToken,
) -> Result<Vec<EditExample>, String> {
    let open = async {
        let pipeline = cluster.api::<RetryPipeline>().get(&replay.spec.pipeline_ref.name).await;
        let pipeline = pipeline.map_err(ActionError::from)?;
        let queue = ReadableQueue::of_pipeline(cluster, &pipeline, &replay.spec.from()).await;
        let queue = queue.map_err(|error| error.to_string())?;
        let endpoint = credentials::of_broker(cluster, &pipeline, &pipeline.spec.broker_for_replays()).await;
        let endpoint =
            endpoint.map_err(|error| format!("reading messages needs the broker's Secret: {error}"))?;
        Ok::<_, String>((pipeline, queue, ReachedBroker::through(cluster, endpoint).await?))
    };
    let (pipeline, queue, broker) = stop.run_until_cancelled(Box::pin(open)).await.ok_or("interrupted")??;
    scan_examples(replay, &pipeline, queue, &broker, stop).await
}

/// Like [`read_examples`], for a caller that already has the queue and its broker.
pub(crate) async fn scan_examples(
    replay: &DlqReplay,
    pipeline: &RetryPipeline,
    mut queue: ReadableQueue,
    broker: &ReachedBroker,
    stop: &CancellationToken,
) -> Result<Vec<EditExample>, String> {
    let plan = replay.plan().ok_or("there is no plan")?;
    let run = replay.to_settings(pipeline).map_err(|error| error.to_string())?;
    let mut selection = CompiledSelection::new(run.criteria, run.allow_body)
        .map_err(|error| error.to_string())?
        .with_frameworks(run.frameworks);
    let open = queue.open_with_routes(&*broker.client(), "redrive examples of an edit", stop).await;
    let open = open.map_err(|error| broker.explain(error))?;
    selection.set_queues(queue.queues.clone());
    let collector = EditExampleCollector::new(&replay.spec, &queue).ok_or("the replay has no valid edit")?;
    let scan = EditExampleScan { selection, fence: RunFence::at(0, plan.made.0), collector };
    let scan = open.scan(run.limits.scan, stop, scan).await;
    open.close().await;
    Ok(scan.map_err(|error| error.to_string())?.visitor.collector.examples)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn examples(headers: Option<Vec<String>>, allows_bodies: bool) -> Vec<EditExample> {
        let patch = Some(r#"[{"op":"replace","path":"/a","value":1.10}]"#.to_owned());
        let mut spec = DlqReplaySpec::default();
        spec.set_edit(ReplayEdit {
            patch,
            remove_headers: vec!["token".to_owned()],
            ..ReplayEdit::default()
        })
        .unwrap();
        let queue = ReadableQueue::without_pipeline("/".to_owned(), "dead".to_owned());
        let queue = ReadableQueue { headers, allows_bodies, ..queue };
        let mut collector = EditExampleCollector::new(&spec, &queue).unwrap();
        for body in ["{}", r#"{"a":"secret","b":2}"#].repeat(5) {
            let mut message = Message { body: body.into(), ..Message::default() };
            message.properties.headers = Some([("token".to_owned(), "secret".into())].into());
            collector.add(&message, Fingerprint::of(&message));
        }
        collector.examples
    }

    #[test]
    fn examples_are_the_first_messages_to_which_the_edit_applies() {
        let changes = Vec::from_iter(examples(None, true).into_iter().map(|example| example.changes));
        assert_eq!(
            changes,
            [[["header token", "secret", ABSENT], ["body /a", "\"secret\"", "1.10"]]; MAX_EXAMPLES]
        );
    }

    #[test]
    fn hidden_values_are_replaced_by_the_setting_that_shows_them() {
        let shown = format!("{:?}", examples(Some(Vec::new()), false));
        assert!(
            !shown.contains("secret") && shown.contains("visibleHeaders") && shown.contains("allowBody"),
            "{shown}"
        );
    }
}
