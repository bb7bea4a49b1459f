//! Reads the events of one broker, and reconnects after each failure.

use std::sync::Arc;
use std::time::{Duration, Instant};

use backon::BackoffBuilder as _;
use redrive_brokers::address_guard::AddressGuard;
use redrive_brokers::rabbitmq::events::{EventConsumer, EventsError};
use tokio::time::MissedTickBehavior;

use super::EventSource;
use super::registry::ListenedBroker;
use crate::controller::backoff::{doubling_up_to, jittered};

/// The longest delay before a reconnect.
const LONGEST: Duration = Duration::from_secs(60);

/// The duration of a connection loss from which it is reported.
const PATIENCE: Duration = Duration::from_secs(120);

/// The time between two checks that events still arrive.
const CHECK: Duration = Duration::from_secs(30);

/// Listens until it is aborted.
pub(super) async fn run(wanted: EventSource, place: Arc<ListenedBroker>, guard: AddressGuard) {
    let address = wanted.endpoint.amqp.to_string();
    let mut delays = doubling_up_to(LONGEST).build();
    let mut silent_since = Instant::now();
    let mut logged = None;
    loop {
        let why = match EventConsumer::open(&wanted.endpoint, &guard, &wanted.vhost).await {
            Ok(mut events) => {
                tracing::info!(broker = address, vhost = wanted.vhost, "reading the broker's events");
                place.connected();
                let why = listen(&mut events, &place).await;
                delays = doubling_up_to(LONGEST).build();
                silent_since = Instant::now();
                logged = None;
                why
            }
            Err(why) => why,
        };
        let text = explained(&why, &address);
        match why {
            EventsError::Broker(_) | EventsError::NotPublished if silent_since.elapsed() < PATIENCE => {
                place.disconnected()
            }
            _ => place.can_not_listen(text.clone()),
        }
        if logged.as_ref() != Some(&text) {
            tracing::warn!(broker = address, %why, "can't read the broker's events");
            logged = Some(text);
        }
        tokio::time::sleep(jittered(delays.next().unwrap_or(LONGEST))).await;
    }
}

/// The message for the status. It omits connection errors, because their text changes from one attempt to the next.
fn explained(why: &EventsError, address: &str) -> String {
    match why {
        EventsError::NoExchange { .. } | EventsError::Forbidden { .. } | EventsError::NotPublished => {
            why.to_string()
        }
        EventsError::Broker(_) => {
            format!("the broker's events can't be read at {address}: see the operator's log")
        }
    }
}

/// Passes on events until the connection fails.
async fn listen(events: &mut EventConsumer, place: &ListenedBroker) -> EventsError {
    let mut check = tokio::time::interval(CHECK);
    check.set_missed_tick_behavior(MissedTickBehavior::Delay);
    check.tick().await;
    loop {
        tokio::select! {
            received = events.next() => match received {
                Ok(received) => {
                    place.publish_changes(&received.events);
                    if !received.complete {
                        tracing::warn!("the broker has dropped events: comparing all its pipelines");
                        place.events_were_missed();
                    }
                }
                Err(why) => return why,
            },
            _ = check.tick() => if let Err(why) = events.check().await {
                return why;
            },
        }
    }
}
