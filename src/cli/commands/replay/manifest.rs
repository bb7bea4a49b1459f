//! Converts flags to a manifest. Pure: uses neither the cluster nor a clock.

use k8s_openapi::jiff::Timestamp;
use redrive_dead_letter::sqs::format::function_name;
use redrive_resources::{
    AfterRelease, Canary, Category, DlqReplay, DlqReplaySpec, Expiration, Guard, Idempotency, OnFailure,
    Pace, PipelineRef, Ramp, ReplayOperation, ReplayTo, TargetExchange, TargetQueue, Time,
};

use super::ReplayArguments;
use super::error::ReplayFlagError;
use crate::actions::replay::create::generated_name;
use crate::cli::CommandError;
use crate::cli::flags::accept_loss::to_accepted_losses;
use crate::cli::flags::place::QueueOrExchange;

/// The minimum length of a justification, in characters.
const MIN_JUSTIFICATION: usize = 5;

/// The default justification of a dry run and of a replay without a cluster.
pub(super) const NO_JUSTIFICATION: &str = "no justification given";

/// The manifest for the flags, or an error that names the wrong flag.
pub(super) fn manifest(
    arguments: &ReplayArguments,
    pipeline: &str,
    now: Timestamp,
) -> Result<DlqReplay, CommandError> {
    let justification = arguments.justification.as_deref().unwrap_or(NO_JUSTIFICATION).trim();
    if !arguments.is_direct() && justification.chars().count() < MIN_JUSTIFICATION {
        return Err(ReplayFlagError::ShortJustification.into());
    }
    let mut spec = DlqReplaySpec {
        pipeline_ref: PipelineRef { name: pipeline.to_owned() },
        from: arguments
            .from
            .as_ref()
            .map(|place| place.to_source().ok_or(ReplayFlagError::InvalidSource))
            .transpose()?,
        to: arguments.to.clone().map(|place| to(place, arguments.to_key.as_deref())).transpose()?,
        select: given(arguments.select.to_selection()?),
        pace: given(pace(arguments)),
        adaptive_pace: arguments.adaptive,
        guard: given(guard(arguments)),
        on_failure: arguments.retry_failures.then_some(OnFailure::Retry),
        expiration: arguments.keep_expiration.then_some(Expiration::Keep),
        max_replays_per_message: arguments.max_replays_per_message,
        idempotency: arguments
            .idempotency_header
            .clone()
            .map(|header| Idempotency { header, generate: arguments.idempotency_generate }),
        allow_fanout: arguments.allow_fanout,
        allow_incompatible: arguments.allow_incompatible,
        accept_loss: to_accepted_losses(&arguments.accept_loss),
        string_headers: arguments.string_headers,
        dry_run: arguments.dry_run,
        justification: justification.to_owned(),
        requested_by: None,
        requester_account: None,
        approval: None,
        not_before: arguments.not_before.map(Time),
        after_release: arguments.after_release.clone().map(|image| AfterRelease { image, timeout: None }),
        plan_expires_after: None,
        deadline: arguments.deadline,
        suspend: arguments.suspend,
        cancel: false,
        cancel_reason: None,
        ttl_after_finished: arguments.ttl,
        recovery: None,
    };
    if arguments.to_key.is_some() && !matches!(spec.to, Some(ReplayTo::Exchange(_))) {
        return Err(ReplayFlagError::KeyWithoutExchange.into());
    }
    if !arguments.is_direct()
        && matches!(&arguments.to, Some(QueueOrExchange::Resource(name)) if function_name(name).is_none())
    {
        return Err(ReplayFlagError::AddressWithPipeline.into());
    }
    if spec.adaptive_pace && spec.operation() != ReplayOperation::Replay {
        return Err(ReplayFlagError::AdaptiveWithoutConsumers.into());
    }
    arguments.edit.add_to(&mut spec)?;
    let name = arguments.name.clone().unwrap_or_else(|| generated_name(pipeline, now));
    let mut manifest = DlqReplay::new(&name, spec);
    manifest.metadata.namespace.clone_from(&arguments.cluster.namespace);
    Ok(manifest)
}

/// `None` if the flags have left `part` at its default.
fn given<T: Default + PartialEq>(part: T) -> Option<T> {
    (part != T::default()).then_some(part)
}

fn to(place: QueueOrExchange, key: Option<&str>) -> Result<ReplayTo, ReplayFlagError> {
    match place {
        QueueOrExchange::WorkQueue => Ok(ReplayTo::WorkQueue {}),
        QueueOrExchange::Origin => Ok(ReplayTo::Origin {}),
        QueueOrExchange::Quarantine(category) => Ok(ReplayTo::Quarantine(Category { category })),
        QueueOrExchange::ParkingLot => Ok(ReplayTo::ParkingLot {}),
        QueueOrExchange::Queue(name) | QueueOrExchange::Topic(name) | QueueOrExchange::Resource(name) => {
            Ok(ReplayTo::Queue(TargetQueue { name }))
        }
        QueueOrExchange::Exchange(name) => {
            Ok(ReplayTo::Exchange(TargetExchange { name, routing_key: key.unwrap_or_default().to_owned() }))
        }
        QueueOrExchange::Discard => Ok(ReplayTo::Discard {}),
        QueueOrExchange::DeadLetter => Err(ReplayFlagError::InvalidTarget),
    }
}

fn pace(arguments: &ReplayArguments) -> Pace {
    Pace {
        messages_per_second: arguments.rate,
        batch: arguments.batch,
        pause_between_batches: arguments.pause,
        ramp: arguments.ramp_from.map(|from| Ramp {
            from,
            every: arguments.ramp_every,
            factor: arguments.ramp_factor,
        }),
        window: arguments.window,
    }
}

fn guard(arguments: &ReplayArguments) -> Guard {
    Guard {
        stop_on_return_percent: arguments.stop_on_return_percent,
        sample: arguments.sample,
        min_returns: arguments.min_returns,
        canary: given(Canary {
            messages: arguments.canary_messages,
            after: arguments.canary_after,
            tries: arguments.canary_tries,
        }),
        pause_above_target_depth: arguments.pause_above_target_depth,
        require_consumers: arguments.without_consumers.then_some(false),
        max_unroutable: arguments.max_unroutable,
        wait_for_returns: arguments.wait_for_returns,
    }
}
