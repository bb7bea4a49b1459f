//! Contradictions between RabbitMQ's `x-death` and the headers of frameworks. Consumers copy both to follow-up messages.

use super::rewrite::header;
use super::vhost_routes::VhostRoutes;
use crate::framework::{self, FrameworkTable};
use crate::message::Message;
use crate::message::death::{self, Death};

/// Whether a framework has recorded a failure outside this queue.
fn is_recorded_elsewhere(queue: &str, message: &Message, routes: Option<&VhostRoutes>) -> bool {
    match framework::work_queue(message, FrameworkTable::BUILT_IN) {
        Some(recorded) => recorded != queue,
        None => routes.is_some_and(|routes| routes.origin_excludes(queue, message)),
    }
}

/// Whether the consumer of another queue has published the dead letter after this death.
pub(crate) fn is_inherited(death: &Death, message: &Message, routes: Option<&VhostRoutes>) -> bool {
    let Some(queue) = death.queue.as_deref().filter(|queue| is_recorded_elsewhere(queue, message, routes))
    else {
        return false;
    };
    is_written_after_death(message)
        .unwrap_or_else(|| routes.is_some_and(|routes| routes.has_arrived_otherwise(queue, message)))
}

/// Whether neither a time, a replay nor the route shows which came last. Any consumer can use the default exchange.
pub(crate) fn is_undecided(queue: &str, message: &Message, routes: Option<&VhostRoutes>) -> bool {
    routes.is_some()
        && super::origin::arrival(message).0.is_empty()
        && message.properties.header(header::AT).is_none()
        && framework::failure_times(message).next().is_none()
        && is_recorded_elsewhere(queue, message, routes)
}

/// `None` if a time is missing, or both are in the same second.
pub(crate) fn is_written_after_death(message: &Message) -> Option<bool> {
    let written = framework::failure_times(message).max()?;
    death::last_time(message).filter(|died| *died != written).map(|died| written > died)
}

/// Whether one framework names this queue, and another an origin that does not lead to it. A replay removes the name,
/// so after a replay the name is the newer of the two.
pub(crate) fn is_contradicted(queue: &str, message: &Message, routes: Option<&VhostRoutes>) -> bool {
    message.properties.header(header::AT).is_none()
        && framework::formats_with(message, |row| row.origin.is_some() && row.work_queue.is_empty())
            .next()
            .is_some()
        && routes.is_some_and(|routes| routes.origin_excludes(queue, message))
}

#[cfg(test)]
mod tests {
    use rstest::rstest;

    use crate::cause::Cause;
    use crate::failure::FailureContext;
    use crate::message::{HeaderTable, HeaderValue, Message};
    use crate::pipeline_queues::PipelineQueues;

    #[rstest]
    #[case("1700000060", "bills", "Declined")]
    #[case("1699999940", "orders", "rejected")]
    fn later_of_broker_and_consumer_names_queue_and_cause(
        #[case] written: &str,
        #[case] queue: &str,
        #[case] cause: &str,
    ) {
        let table = |pairs: &[(&str, &str)]| {
            HeaderTable::from_iter(pairs.iter().map(|(name, text)| ((*name).to_owned(), (*text).into())))
        };
        let mut death = table(&[("queue", "orders"), ("reason", "rejected")]);
        death.insert("time".to_owned(), HeaderValue::Timestamp(1_700_000_000));
        let mut headers =
            table(&[("x-error-queue", "bills"), ("x-error-type", "Declined"), ("x-error-time", written)]);
        headers.insert("x-death".to_owned(), HeaderValue::Array(vec![HeaderValue::Table(death)]));
        let mut message = Message::default();
        message.properties.headers = Some(headers);
        let queues = PipelineQueues::default();
        let context = FailureContext::built_in(&queues);
        assert_eq!(context.return_queue(&message).as_deref(), Some(queue));
        assert_eq!(Cause::read(&message, context).summary(), cause);
    }
}
