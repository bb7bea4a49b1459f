//! Reads the facts for a replay's preflight checks: the replayed queue, the target with the queues it routes to, and
//! alarms.
//!
//! Nothing is written. Both arguments and policies are considered. `replay::plan::preflight` evaluates the facts.

mod effective;
mod replay_exchange;

use std::collections::{BTreeMap, BTreeSet};

use redrive_replay::exits::{QueueDepth, QueueDepths};
use redrive_replay::plan::facts::{ExchangeFacts, PreflightFacts, QueueFacts, Routes, TargetFacts};
use redrive_replay::plan::failure_route::FailureRoute;
use redrive_replay::settings::ReplayTarget;
use redrive_topology::observed::{BrokerFacts, Observed};
use redrive_topology::routes;
use redrive_topology::routes::DeadLetterRoute;

use super::super::amqp::{self, PassiveDeclaration};
use super::super::{Endpoint, Management, ObjectNames, ReadingConnection};
use super::replayed_queue::ReplayedQueue;
use crate::interface::BrokerError;

/// The maximum number of exchanges that a route is followed through.
const MAX_HOPS: usize = 16;

/// Reads the facts for the preflight checks from a broker.
#[derive(Clone, Copy)]
pub struct PreflightReader<'a> {
    /// The management API.
    pub management: &'a Management,
    /// A connection into the vhost, for exact counts.
    pub connection: &'a ReadingConnection,
    /// The endpoint of that connection.
    pub endpoint: &'a Endpoint,
    /// The vhost.
    pub vhost: &'a str,
}

/// The queues and exchanges that a replay uses.
#[derive(Clone, Copy, Debug)]
pub struct TouchedObjects<'a> {
    /// The queue it reads.
    pub from: &'a str,
    /// The target it publishes to.
    pub target: &'a ReplayTarget,
    /// The queue for messages replayed too often.
    pub limit_queue: Option<&'a str>,
}

impl ReplayedQueue {
    pub(super) fn preflight<'a>(
        &'a self,
        management: &'a Management,
        connection: &'a ReadingConnection,
    ) -> PreflightReader<'a> {
        PreflightReader { management, connection, endpoint: &self.endpoint, vhost: &self.vhost }
    }
}

impl PreflightReader<'_> {
    /// Reads the facts about the objects that a replay uses.
    ///
    /// # Errors
    /// [`BrokerError::VhostNotFound`], [`BrokerError::Forbidden`] if the user may not read one of them, and connection
    /// errors.
    pub async fn facts(
        &self,
        broker: &BrokerFacts,
        touched: TouchedObjects<'_>,
    ) -> Result<PreflightFacts, BrokerError> {
        let alarms = self.management.alarms().await?;
        let mut names: BTreeSet<String> = [touched.from.to_owned()].into();
        names.extend(touched.limit_queue.map(str::to_owned));
        let mut routes = Routes::default();
        let mut exchanges = BTreeSet::new();
        match touched.target {
            ReplayTarget::Queue(queue) => drop(names.insert(queue.clone())),
            ReplayTarget::Exchange { name, routing_key } => {
                routes = self.routes(name, routing_key).await?;
                names.extend(routes.queues.keys().cloned());
                exchanges.insert(name.clone());
            }
            ReplayTarget::Origin { exchanges: allowed } => exchanges.extend(allowed.iter().cloned()),
            ReplayTarget::Discard => {}
        }
        let names = ObjectNames { queues: names, exchanges, closed: BTreeSet::new() };
        let observed = self.management.read_objects(self.vhost, &names).await?;
        let mut queues = self.queues(&observed, names.queues, touched.from).await?;
        let limit_queue = touched.limit_queue.map(|name| (name.to_owned(), queues.get(name).cloned()));
        let target = target(touched.target, &observed, routes, &queues);
        Ok(PreflightFacts {
            from: touched.from.to_owned(),
            from_queue: queues.remove(touched.from),
            target,
            limit_queue,
            alarms,
            own_timeout: broker.has_timeout_per_consumer(),
            frame_max: self.connection.frame_max(),
            has_amqp10_clients: self.management.has_amqp10_clients(self.vhost).await.unwrap_or(false),
        })
    }

    /// Observes one queue that is about to be read.
    ///
    /// # Errors
    /// As [`Self::facts`].
    pub async fn queue(&self, name: &str) -> Result<Option<QueueFacts>, BrokerError> {
        let names = ObjectNames { queues: [name.to_owned()].into(), ..ObjectNames::default() };
        let observed = self.management.read_objects(self.vhost, &names).await?;
        Ok(self.queues(&observed, names.queues, name).await?.remove(name))
    }

    /// The counts of the queues that can be counted. The user needs no permission on them.
    pub async fn depths(&self, names: BTreeSet<String>) -> Result<QueueDepths, BrokerError> {
        let mut depths = QueueDepths::new();
        for name in names {
            let (counts, is_delayed) =
                match amqp::declared(self.connection, self.endpoint, self.vhost, &name).await {
                    Err(BrokerError::Forbidden { .. }) => {
                        (self.management.listed_counts(self.vhost, &name).await?, true)
                    }
                    Err(BrokerError::NodeDown { .. }) => continue,
                    counts => (counts?, false),
                };
            if let Some(PassiveDeclaration { ready, consumers }) = counts {
                depths.insert(
                    name,
                    QueueDepth { ready: ready.into(), consumers: consumers.into(), is_delayed },
                );
            }
        }
        Ok(depths)
    }

    /// The facts and counts of the named queues that exist. Publishing needs no permission on a queue, so only the
    /// counts of the replayed queue must be exact.
    pub(super) async fn queues(
        &self,
        observed: &Observed,
        names: BTreeSet<String>,
        from: &str,
    ) -> Result<BTreeMap<String, QueueFacts>, BrokerError> {
        let policies = effective::policies(observed);
        let mut queues = BTreeMap::new();
        for name in names {
            let Some(queue) = observed.queues.get(&name) else { continue };
            let available = !observed.unavailable.contains(&name);
            // An exclusive or unavailable queue can't be declared passively.
            let counts = if available && !queue.exclusive {
                match amqp::declared(self.connection, self.endpoint, self.vhost, &name).await {
                    Err(BrokerError::Forbidden { .. }) if name != from => {
                        self.management.listed_counts(self.vhost, &name).await?
                    }
                    counts => counts?,
                }
            } else {
                None
            };
            let PassiveDeclaration { ready, consumers } =
                counts.unwrap_or(PassiveDeclaration { ready: 0, consumers: 0 });
            let known = |count: u32| counts.map(|_| u64::from(count));
            let facts = effective::queue(self.vhost, &name, queue, &policies);
            queues.insert(
                name,
                QueueFacts { available, ready: known(ready), consumers: known(consumers), ..facts },
            );
        }
        Ok(queues)
    }

    /// The queues that a publish reaches.
    async fn routes(&self, exchange: &str, routing_key: &str) -> Result<Routes, BrokerError> {
        let (observed, is_complete) = self.exchanges_behind(exchange, Some(routing_key)).await?;
        let reached = routes::follow(&observed, &effective::policies(&observed), exchange, Some(routing_key));
        let too_long = || (!is_complete).then(|| format!("its messages pass more than {MAX_HOPS} exchanges"));
        let queues = reached.queues.into_iter().map(|queue| (queue, None)).collect();
        Ok(Routes { queues, unknown: too_long().or(reached.unknown) })
    }

    /// Where the broker routes a message that fails again in this work queue.
    ///
    /// # Errors
    /// As [`Self::facts`].
    pub async fn failure_route(&self, work_queue: &str, dlq: &str) -> Result<FailureRoute, BrokerError> {
        let names = ObjectNames { queues: [work_queue.to_owned()].into(), ..ObjectNames::default() };
        let own = self.management.read_objects(self.vhost, &names).await?;
        let policies = effective::policies(&own);
        let route =
            own.queues.get(work_queue).and_then(|queue| DeadLetterRoute::of(work_queue, queue, &policies));
        let behind = match &route {
            Some(DeadLetterRoute { exchange: "", key, .. }) => {
                let queues = [work_queue, dlq].into_iter().chain(*key).map(str::to_owned).collect();
                self.management.read_objects(self.vhost, &ObjectNames { queues, ..names }).await?
            }
            Some(route) => self.exchanges_behind(route.exchange, route.key).await?.0,
            None => Observed::default(),
        };
        Ok(FailureRoute::new(route.as_ref(), behind, dlq))
    }

    /// The exchanges that a message passes through, with their bindings, and whether the list is complete.
    async fn exchanges_behind(
        &self,
        exchange: &str,
        key: Option<&str>,
    ) -> Result<(Observed, bool), BrokerError> {
        let mut exchanges = BTreeSet::from([exchange.to_owned()]);
        let mut hops = 1;
        loop {
            let names =
                ObjectNames { queues: BTreeSet::new(), exchanges: exchanges.clone(), closed: exchanges };
            let observed = self.management.read_objects(self.vhost, &names).await?;
            exchanges = routes::follow(&observed, &effective::policies(&observed), exchange, key).exchanges;
            let is_complete = exchanges.is_subset(&names.exchanges);
            if is_complete || hops == MAX_HOPS {
                return Ok((observed, is_complete));
            }
            hops += 1;
        }
    }
}

fn target(
    target: &ReplayTarget,
    observed: &Observed,
    routes: Routes,
    queues: &BTreeMap<String, QueueFacts>,
) -> TargetFacts {
    let policies = effective::policies(observed);
    let exchange = |name: &String| -> Option<ExchangeFacts> {
        let found = observed.exchanges.get(name)?;
        Some(ExchangeFacts {
            name: name.clone(),
            internal: found.internal,
            alternate: routes::alternate(name, found, &policies),
        })
    };
    match target {
        ReplayTarget::Queue(queue) => TargetFacts::Queue(queue.clone(), queues.get(queue).cloned()),
        ReplayTarget::Exchange { name, .. } => {
            let known = |(queue, _): (String, _)| {
                let facts = queues.get(&queue).cloned();
                (queue, facts)
            };
            let queues = routes.queues.into_iter().map(known).collect();
            TargetFacts::Exchange(name.clone(), exchange(name), Routes { queues, unknown: routes.unknown })
        }
        ReplayTarget::Origin { exchanges } => {
            TargetFacts::Origin(exchanges.iter().filter_map(exchange).collect())
        }
        ReplayTarget::Discard => TargetFacts::Discard,
    }
}
