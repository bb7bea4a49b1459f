//! Checks and measures the queue that keeps originals, and declares the exchange that leads to Redrive's own.
//!
//! That exchange is `auto-delete`, so it ends with its queue and needs no entry in a pipeline's inventory.

use std::time::Duration;

use crate::rabbitmq::ObjectNames;
use lapin::ExchangeKind;
use lapin::options::{ExchangeDeclareOptions, QueueBindOptions};
use lapin::types::FieldTable;
use redrive_dead_letter::kept::OriginalsPlace;
use redrive_replay::exits::{ExitKind, ExitQuery, OutgoingMessages, VhostState, list_exits};
use redrive_replay::originals::OriginalsState;
use redrive_topology::finding_code::FindingCode;
use redrive_topology::model::{Destination, QueueType};
use redrive_topology::names::{is_originals_queue, originals_exchange};
use redrive_topology::observed::Observed;
use redrive_topology::ownership::owner_of;
use tokio::time::timeout;

use super::ReplayedQueue;
use super::preflight::PreflightReader;
use crate::interface::{BrokerError, ORIGINALS_CONNECTION};
use crate::rabbitmq::amqp;
use crate::rabbitmq::management::Management;
use crate::rabbitmq::reading::ReadingConnection;

const DECLARATION_TIMEOUT: Duration = Duration::from_secs(15);
const TEMPORARY: &str =
    "is temporary or a stream: use a durable classic or quorum queue that does not expire";

/// The exchange through which copies reach the queue. A user's own queue has only the default exchange.
pub(in crate::rabbitmq) fn exchange_of(place: &OriginalsPlace) -> String {
    originals_exchange(&place.queue).filter(|_| place.retention.is_some()).unwrap_or_default()
}

pub(in crate::rabbitmq) async fn check(
    queue: &ReplayedQueue,
    management: &Management,
    dlq: &str,
    place: &OriginalsPlace,
    declares: bool,
) -> Result<OriginalsState, BrokerError> {
    let ReplayedQueue { endpoint, guard, vhost, .. } = queue;
    let names = ObjectNames { queues: [place.queue.clone()].into(), ..ObjectNames::default() };
    let observed = management.read_objects(vhost, &names).await?;
    let exchange = exchange_of(place);
    let is_bound = exchange.is_empty()
        || observed
            .bindings_to(&Destination::Queue(place.queue.clone()))
            .any(|binding| binding.source == exchange);
    if let Some(problem) = find_unsafe_setting(observed, dlq, place) {
        return Ok(OriginalsState::with_problem(Some(problem)));
    }
    let connection = ReadingConnection::for_checks(endpoint, guard, vhost, ORIGINALS_CONNECTION).await?;
    let reader = queue.preflight(management, &connection);
    let state = async {
        if !is_bound && let Some(problem) = bind(reader, &exchange, &place.queue, declares).await? {
            return Ok(OriginalsState::with_problem(Some(problem)));
        }
        measure(reader, &exchange, &place.queue).await
    };
    let state = state.await;
    amqp::close(&connection).await;
    state
}

fn find_unsafe_setting(observed: Observed, dlq: &str, place: &OriginalsPlace) -> Option<&'static str> {
    let name = &place.queue;
    let Some(queue) = observed.queues.get(name) else {
        return Some(match place.retention {
            Some(_) => "does not exist: check that the pipeline is Ready, which declares it again",
            None => "does not exist: declare it, as a replay creates no queues",
        });
    };
    if queue.kind == QueueType::Stream {
        return Some(TEMPORARY);
    }
    if observed.unavailable.contains(name) {
        return Some("is unavailable: start its nodes");
    }
    let has_owner =
        observed.bindings_to(&Destination::Queue(name.clone())).any(|one| owner_of(one).is_some());
    if has_owner && !is_originals_queue(name) && name.strip_prefix(dlq) != Some(".parking") {
        return Some("belongs to a pipeline: declare a separate queue for replayPolicy.originalsQueue");
    }
    let vhost = VhostState::new(observed, None);
    let outlasts_copies =
        vhost.message_ttl(name).zip(place.retention).is_some_and(|(ttl, retention)| ttl >= retention);
    let listed = list_exits(&vhost, &ExitQuery::for_storage(name), &OutgoingMessages::default());
    // A reject-publish limit loses nothing, because the broker refuses the copy.
    let mut exits = listed.exits.iter().filter(|exit| exit.code != FindingCode::TargetLimit);
    exits.find_map(|exit| match exit.kind {
        ExitKind::Expiry if outlasts_copies => None,
        ExitKind::QueueDeletion => Some(TEMPORARY),
        ExitKind::Overflow => Some("drops messages when it is full: remove its limit, or set the overflow reject-publish"),
        _ if place.retention.is_some() => {
            Some("lets messages expire early: exclude it from the policy with message-ttl, or lower replayPolicy.originalsRetention")
        }
        _ => Some("lets messages expire: name a queue without message-ttl and expires in replayPolicy.originalsQueue"),
    })
}

/// Returns why the exchange still does not lead to the queue.
async fn bind(
    reader: PreflightReader<'_>,
    exchange: &str,
    queue: &str,
    declares: bool,
) -> Result<Option<String>, BrokerError> {
    let user = &reader.endpoint.credentials.username;
    let problem = format!(
        "lacks its exchange: give the user {user:?} configure and read permission on {exchange:?}, and write permission on the queue"
    );
    if !declares {
        return Ok(Some(problem));
    }
    let declare = async {
        let channel = amqp::open_channel(reader.connection).await?;
        let options =
            ExchangeDeclareOptions { durable: true, auto_delete: true, ..ExchangeDeclareOptions::default() };
        channel
            .exchange_declare(exchange.into(), ExchangeKind::Fanout, options, FieldTable::default())
            .await?;
        channel
            .queue_bind(
                queue.into(),
                exchange.into(),
                "".into(),
                QueueBindOptions::default(),
                FieldTable::default(),
            )
            .await
    };
    let declared = timeout(DECLARATION_TIMEOUT, declare).await.map_err(|_| amqp::late(reader.endpoint))?;
    let action = format!("declare the exchange {exchange:?}");
    match declared.map_err(|error| amqp::classify_error(reader.endpoint, reader.vhost, &action, error)) {
        Err(BrokerError::Forbidden { .. }) => Ok(Some(problem)),
        declared => declared.map(|()| None),
    }
}

async fn measure(
    reader: PreflightReader<'_>,
    exchange: &str,
    queue: &str,
) -> Result<OriginalsState, BrokerError> {
    if !reader.may_publish(exchange).await? {
        let user = &reader.endpoint.credentials.username;
        let exchange = if exchange.is_empty() { "amq.default" } else { exchange };
        let problem =
            format!("is not writable: give the user {user:?} write permission on the exchange {exchange:?}");
        return Ok(OriginalsState::with_problem(Some(problem)));
    }
    let messages = reader.depths([queue.to_owned()].into()).await?.get(queue).map_or(0, |depth| depth.ready);
    // The statistics are some seconds old, so they can still show the bytes of a purged queue.
    let bytes = match messages {
        0 => None,
        _ => reader.management.message_bytes(reader.vhost, queue).await?,
    };
    Ok(OriginalsState {
        bytes: bytes.unwrap_or_default().unsigned_abs(),
        unmeasured_headers: messages,
        ..OriginalsState::default()
    })
}
