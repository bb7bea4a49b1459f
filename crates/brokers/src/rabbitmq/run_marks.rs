//! Stores a pipeline's run marks in a binding of its replay exchange to itself. Such a binding routes no message, ends
//! with the exchange, and is part of the broker's exported definitions.

use crate::rabbitmq::ObjectNames;
use redrive_topology::model::{Arg, Binding, Destination};
use redrive_topology::pipeline::PipelineNames;
use redrive_topology::routes::self_binding;

use super::management::Management;
use crate::interface::{BrokerError, RunMarkPlace, RunMarks};

const ARGUMENT: &str = "redrive-finished-replays";

pub(super) async fn read_run_marks(
    management: &Management,
    place: RunMarkPlace<'_>,
) -> Result<RunMarks, BrokerError> {
    let add = |marks: RunMarks, binding: &Binding| match binding.arguments.get(ARGUMENT) {
        Some(Arg::Str(text)) => marks.with_text(text),
        _ => marks,
    };
    Ok(list_mark_bindings(management, place).await?.iter().fold(RunMarks::default(), add))
}

/// The earlier bindings are removed last, so that an interruption loses no mark.
pub(super) async fn write_run_marks(
    management: &Management,
    place: RunMarkPlace<'_>,
    marks: &RunMarks,
) -> Result<(), BrokerError> {
    let Some(exchange) = replay_exchange(place) else { return Ok(()) };
    let earlier = list_mark_bindings(management, place).await?;
    let mut binding = self_binding(&exchange);
    binding.arguments.insert(ARGUMENT.to_owned(), Arg::Str(marks.to_text()));
    management.bind(place.vhost, &binding).await?;
    for replaced in earlier.iter().filter(|found| **found != binding) {
        management.unbind(place.vhost, replaced).await?;
    }
    Ok(())
}

async fn list_mark_bindings(
    management: &Management,
    place: RunMarkPlace<'_>,
) -> Result<Vec<Binding>, BrokerError> {
    let Some(exchange) = replay_exchange(place) else { return Ok(Vec::new()) };
    let names = ObjectNames {
        exchanges: [exchange.clone()].into(),
        closed: [exchange.clone()].into(),
        ..ObjectNames::default()
    };
    let observed = management.read_objects(place.vhost, &names).await?;
    let itself = Destination::Exchange(exchange.clone());
    let has_marks =
        |binding: &&Binding| binding.destination == itself && binding.arguments.contains_key(ARGUMENT);
    Ok(observed.bindings_from(&exchange).filter(has_marks).cloned().collect())
}

fn replay_exchange(place: RunMarkPlace<'_>) -> Option<String> {
    PipelineNames::new(place.work_queue, "").replays()
}
