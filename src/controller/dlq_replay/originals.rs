//! Prepares and checks the place for a replay's originals. A pipeline that never replays costs no queue.

use redrive_brokers::interface::BrokerError;
use redrive_dead_letter::kept::OriginalsPlace;
use redrive_dead_letter::message::broker::BrokerKind;
use redrive_replay::originals::{ADDED_HEADER_BYTES, OriginalsState};
use redrive_replay::plan::settings::RunSettings;
use redrive_resources::{DlqReplay, ReplayOperation, ReplayPlan, RetryPipeline, StoredOriginals};
use redrive_topology::finding::Finding;
use redrive_topology::finding_code::FindingCode;
use redrive_topology::formatting;
use redrive_worker::plan::describe_kept_originals;

use super::resolve;
use crate::controller::Context;

const OR_ERASE: &str =
    "To go on without copies, set replayPolicy.keepOriginals to false, and create a new replay";

/// Why the place can't take the originals of the plan now, with the remedy.
pub(super) async fn find_obstacle(
    replay: &DlqReplay,
    pipeline: &RetryPipeline,
    plan: &ReplayPlan,
    context: &Context,
) -> Option<String> {
    let run = replay.to_settings(pipeline).ok()?;
    let place = run.originals.as_ref()?;
    let state = read_state(place, &run, replay, pipeline, context).await;
    obstacle(&state, place, &run, replay, plan).map(|why| describe_wait(&why, &run))
}

/// Tells whether the plan can be undone, and for how long. `log_retention` is that of a dead-letter topic, in milliseconds.
pub(super) async fn to_finding(
    run: &RunSettings,
    replay: &DlqReplay,
    pipeline: &RetryPipeline,
    plan: &ReplayPlan,
    log_retention: Option<i64>,
    context: &Context,
) -> Option<Finding> {
    let broker = pipeline.spec.broker.capabilities();
    let operation = replay.spec.operation();
    if plan.max_messages() == 0 || matches!(operation, ReplayOperation::SetAside | ReplayOperation::Undo) {
        return None;
    }
    let Some((place, planned)) = run.originals.as_ref().zip(plan.facts().originals.clone()) else {
        return match broker.has_ledger {
            true => Some(describe_log(&run.from, log_retention, plan)),
            false => (operation == ReplayOperation::Discard).then(|| {
                let message = format!("the {} are deleted permanently, because the pipeline has replayPolicy.keepOriginals: false", broker.words.messages);
                Finding::warning(FindingCode::NoCopyKept, message)
            }),
        };
    };
    let state = read_state(place, run, replay, pipeline, context).await;
    let Some(why) = obstacle(&state, place, run, replay, plan) else {
        let own =
            state.retention.map(|time| redrive_resources::Duration::from_secs(time.as_secs().cast_signed()));
        let shown = StoredOriginals { retention: planned.retention.or(own), ..planned };
        return Some(Finding::info(
            FindingCode::OriginalsKept,
            describe_kept_originals(&shown, broker.words),
        ));
    };
    // Only a user creates a queue on these brokers, and a plan of SQS can't wait without hiding its messages.
    let is_refused = matches!(broker.kind, BrokerKind::Sqs | BrokerKind::Kafka);
    Some(match planned.is_required {
        true if is_refused => Finding::error(FindingCode::OriginalsQueue, describe_wait(&why, run)),
        true => Finding::warning(FindingCode::OriginalsQueue, describe_wait(&why, run)),
        false => {
            let message = format!(
                "{} that fail again return, but the replay can't be undone completely, because {why}",
                broker.words.messages
            );
            Finding::warning(FindingCode::NoCopyKept, message)
        }
    })
}

fn describe_wait(why: &str, run: &RunSettings) -> String {
    let text = format!("a message could be lost without its copy, and {why}");
    if run.edits_messages() { text } else { format!("{text}. {OR_ERASE}") }
}

/// A topic's retention counts from the failure, and not from the replay.
fn describe_log(topic: &str, retention: Option<i64>, plan: &ReplayPlan) -> Finding {
    let oldest = plan.causes.iter().filter_map(|cause| cause.since.as_ref()).min();
    let how_long = match retention {
        None => "until its own settings remove them".to_owned(),
        Some(millis) => {
            let end =
                oldest.and_then(|time| time.0.checked_add(jiff::SignedDuration::from_millis(millis)).ok());
            let first = end.map(|end| format!(", the oldest until about {end:.0}")).unwrap_or_default();
            format!("for {} after their failure{first}", formatting::duration(millis))
        }
    };
    Finding::info(
        FindingCode::OriginalsKept,
        format!("{topic:?} keeps the originals of the records {how_long}"),
    )
}

fn obstacle(
    state: &OriginalsState,
    place: &OriginalsPlace,
    run: &RunSettings,
    replay: &DlqReplay,
    plan: &ReplayPlan,
) -> Option<String> {
    let messages = replay.message_limit().unwrap_or(i64::MAX).min(plan.max_messages()).unsigned_abs();
    let mean =
        plan.matching_bytes.unwrap_or_default().unsigned_abs().div_ceil(plan.matching.unsigned_abs().max(1));
    state.obstacle(place, run.kept_for.operation, messages.saturating_mul(mean + ADDED_HEADER_BYTES), 0)
}

/// A dry run declares nothing, and assumes that the declaration would succeed.
async fn read_state(
    place: &OriginalsPlace,
    run: &RunSettings,
    replay: &DlqReplay,
    pipeline: &RetryPipeline,
    context: &Context,
) -> OriginalsState {
    let read = async {
        let own = resolve::own_broker(pipeline, context).await?;
        if place.retention.is_some() && !own.has_queue(&run.vhost, &place.queue).await? {
            if replay.spec.dry_run {
                return Ok(OriginalsState::default());
            }
            if pipeline.spec.broker.has_topology()
                && let Err(error) = context.queue_requests.request(pipeline, &place.queue).await
            {
                return Ok(OriginalsState::with_problem(Some(format!("can't be declared: {}", error.why))));
            }
        }
        let check =
            async |broker: &dyn redrive_brokers::interface::Broker| -> Result<OriginalsState, BrokerError> {
                broker.check_originals(&run.vhost, &run.from, place, true).await
            };
        let state = check(&*own).await;
        if pipeline.spec.broker_for_replays() == pipeline.spec.broker {
            return Ok(state?);
        }
        Ok::<_, Box<dyn std::error::Error + Send + Sync>>(
            check(&*resolve::broker(pipeline, context, false).await?).await?,
        )
    };
    Box::pin(read)
        .await
        .unwrap_or_else(|error| OriginalsState::with_problem(Some(format!("can't be checked: {error}"))))
}
