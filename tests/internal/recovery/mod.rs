//! Recovery without services.

mod breaker;
mod routing;
mod schedule;
mod simulation;
mod thresholds;

use std::time::Duration;

use jiff::Timestamp;
use redrive_dead_letter::message::{HeaderValue, Message};
use redrive_dead_letter::rewrite::Wire;
use redrive_dead_letter::time::{to_epoch_millis, to_epoch_seconds};
use redrive_replay::recovery::count::{DeadLetterCensus, RecoveryCount};
use redrive_replay::selection::CompiledSelection;
use redrive_replay::selection::classifier::{MessageClassifier, ReplayClassifier};
use redrive_replay::settings::{MessageDecision, RunFence};
use redrive_resources::{DlqReplaySpec, ReplayPolicy, RetryPipelineSpec, RunName, Time};
use redrive_testkit::lab::checked;
use serde_json::{Value, json};

const SECOND: Duration = Duration::from_secs(1);
const MINUTE: Duration = Duration::from_mins(1);
const HOUR: Duration = Duration::from_hours(1);
const START: Timestamp = Timestamp::constant(1_800_000_000, 0);

fn pipeline(more: &Value) -> RetryPipelineSpec {
    let mut spec = json!({"broker": {"secretRef": {"name": "s"}}, "source": {"queue": {"name": "orders"}}, "recovery": {}});
    json_patch::merge(&mut spec, more);
    serde_json::from_value(spec).unwrap()
}

fn with_quarantine() -> Value {
    json!({"deadLetter": {"quarantine": [{"category": "crash", "reasons": ["delivery_limit"]}]}})
}

/// The message after a consumer has reported this error.
fn failed(mut message: Message, error: &str, now: Timestamp) -> Message {
    message.properties.headers.get_or_insert_default().extend([
        ("x-error-type".to_owned(), HeaderValue::from(error)),
        ("x-error-time".to_owned(), HeaderValue::Timestamp(to_epoch_seconds(now))),
    ]);
    message
}

fn count<'a>(
    spec: &RetryPipelineSpec,
    messages: impl IntoIterator<Item = &'a Message>,
    now: Timestamp,
) -> RecoveryCount {
    let Replay(mut classifier, _) = Replay::new(spec, Some(false), now);
    let mut census = DeadLetterCensus::default();
    messages.into_iter().for_each(|message| census.add(message.clone(), false, None, &mut classifier, now));
    census.count
}

/// A replay's classifier and fence.
struct Replay(ReplayClassifier, RunFence);

impl Replay {
    /// `others_succeed` is `None` for a user's replay.
    fn new(spec: &RetryPipelineSpec, others_succeed: Option<bool>, now: Timestamp) -> Self {
        let replay =
            others_succeed.and_then(|succeed| spec.automatic_replay("orders", succeed)).unwrap_or_default();
        Self::of(spec, &replay, now)
    }

    fn excusing(spec: &RetryPipelineSpec, since: Timestamp, now: Timestamp) -> Self {
        let mut replay = spec.automatic_replay("orders", true).unwrap();
        replay.recovery.as_mut().unwrap().excused_since = Some(Time(since));
        Self::of(spec, &replay, now)
    }

    fn of(spec: &RetryPipelineSpec, replay: &DlqReplaySpec, now: Timestamp) -> Self {
        let name = RunName { namespace: "shop", name: &to_epoch_millis(now).to_string(), uid: "u" };
        let run = replay
            .to_pipeline_settings(name, &checked(&spec.to_topology()), &[], &ReplayPolicy::default())
            .unwrap();
        let selection = CompiledSelection::new(run.criteria, false).unwrap();
        let wire = Wire { frame_max: 0, max_body: None };
        let classifier =
            ReplayClassifier::new(selection, run.target, run.rewriting, wire, Box::new(move || now));
        Self(classifier, RunFence { count: 0, time: now })
    }

    /// The message as it is published, and whether it goes to quarantine. `None` if it stays.
    fn take(&mut self, message: &Message) -> Option<(Message, bool)> {
        match self.0.classify(message.clone(), self.1) {
            MessageDecision::Publish { message, over_limit } => {
                Some((Message { properties: message.properties, ..Message::default() }, over_limit))
            }
            _ => None,
        }
    }
}
