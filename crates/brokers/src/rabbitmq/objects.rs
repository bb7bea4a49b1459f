//! Reads single objects, for a few pipelines in a large vhost.

use std::collections::BTreeSet;

use futures::{StreamExt, TryStreamExt, stream};
use redrive_topology::model::Binding;
use redrive_topology::names::OWNER_EXCHANGE;
use redrive_topology::observed::Observed;

use super::http::{CallDescription, ManagementCall};
use super::lenient::{Lenient, Row};
use super::management::{IN_FLIGHT, Management};
use super::path;
use super::snapshot::{EXCHANGES, QUEUES};
use super::totals::EarlierTotals;
use super::wire::{BindingRow, ExchangeRow, QueueRow};
use crate::interface::BrokerError;

/// The objects to read.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ObjectNames {
    /// Queues, with all bindings that lead to them.
    pub queues: BTreeSet<String>,
    /// Exchanges, with all bindings that lead to them.
    pub exchanges: BTreeSet<String>,
    /// The exchanges whose outgoing bindings are read too.
    pub closed: BTreeSet<String>,
}

impl Management {
    /// Reads these objects and all policies of a vhost. The result omits all other objects, so it can't prove that
    /// nothing else routes to one of these.
    ///
    /// It takes a request for each object, one for the bindings of each existing object, and one list for the totals of
    /// quorum queues. For more than a few pipelines, [`Management::snapshot`] is cheaper.
    ///
    /// # Errors
    /// As [`Management::snapshot`].
    pub async fn read_objects(&self, vhost: &str, names: &ObjectNames) -> Result<Observed, BrokerError> {
        self.read_objects_with_totals(vhost, names, &EarlierTotals::default()).await
    }

    /// Like [`Management::read_objects`], but requests no list for quorum queues that have earlier totals.
    pub async fn read_objects_with_totals(
        &self,
        vhost: &str,
        names: &ObjectNames,
        earlier: &EarlierTotals,
    ) -> Result<Observed, BrokerError> {
        // The policies first: they distinguish a missing vhost from missing objects.
        let lists = futures::try_join!(self.policies("policies", vhost), self.operator_policies(vhost));
        let (policies, operator_policies) = self.explained(vhost, lists).await?;
        let mut observed = Observed::default();
        observed.version = self.known_version().await;
        observed.policies = policies;
        observed.operator_policies = operator_policies;
        let (queues, exchanges) = futures::try_join!(
            self.queue_rows(vhost, &names.queues, earlier),
            self.each("exchanges", EXCHANGES, vhost, &names.exchanges, ExchangeRow::into_exchange),
        )?;
        queues.into_iter().for_each(|row: QueueRow| row.add_to(&mut observed));
        if !observed.unavailable.is_empty() {
            observed.outages = self.outages(vhost).await;
        }
        observed.exchanges.extend(exchanges);
        let bindings = self.bindings_of(vhost, &observed, &names.closed).await?;
        observed.set_bindings(bindings);
        Ok(observed)
    }

    /// Adds the totals and the availability of some queues to [`Management::declarations`].
    ///
    /// # Errors
    /// Connection errors.
    pub async fn add_totals(
        &self,
        vhost: &str,
        queues: &BTreeSet<String>,
        observed: &mut Observed,
    ) -> Result<(), BrokerError> {
        let rows = self.queue_rows(vhost, queues, &EarlierTotals::default()).await?;
        rows.into_iter().for_each(|row: QueueRow| row.add_to(observed));
        Ok(())
    }

    async fn queue_rows(
        &self,
        vhost: &str,
        names: &BTreeSet<String>,
        earlier: &EarlierTotals,
    ) -> Result<Vec<QueueRow>, BrokerError> {
        let mut rows = match self.each("queues", QUEUES, vhost, names, Some).await {
            Ok(rows) => rows,
            Err(error) => return Err(self.explain_failure(vhost, names, error).await),
        };
        let counted: Vec<_> = rows.extract_if(.., |row| earlier.apply_to(row)).collect();
        self.correct_totals(vhost, &mut rows).await?;
        rows.extend(counted);
        Ok(rows)
    }

    /// Reads objects by name, and omits those that do not exist.
    pub(super) async fn each<R: Row, T>(
        &self,
        kind: &'static str,
        query: &'static str,
        vhost: &str,
        names: &BTreeSet<String>,
        read: fn(R) -> Option<T>,
    ) -> Result<Vec<T>, BrokerError> {
        let objects: Vec<Option<T>> = stream::iter(names.iter().cloned().collect::<Vec<_>>())
            .map(async |name| {
                let about = CallDescription::new("read", format!("{kind} {name:?}"), vhost);
                let call = ManagementCall::get(path::api(&[kind, vhost, &name])?, query, about);
                match self.send(call, &[]).await {
                    Ok(answer) => Ok(read(answer.json::<Lenient<R>>().await?.0)),
                    Err(BrokerError::NotFound { .. }) => Ok(None),
                    Err(error) => Err(error),
                }
            })
            .buffer_unordered(IN_FLIGHT)
            .try_collect()
            .await?;
        Ok(objects.into_iter().flatten().collect())
    }

    /// The bindings to the observed queues and exchanges, and from the exchanges in `closed`.
    async fn bindings_of(
        &self,
        vhost: &str,
        observed: &Observed,
        closed: &BTreeSet<String>,
    ) -> Result<BTreeSet<Binding>, BrokerError> {
        let to_queues = observed.queues.keys().map(|name| BindingEnd::ToQueue(name.clone()));
        let exchanges = observed.exchanges.keys().filter(|name| *name != OWNER_EXCHANGE);
        let to_exchanges = exchanges.map(|name| BindingEnd::ToExchange(name.clone()));
        let closed = closed.iter().filter(|name| observed.exchanges.contains_key(*name));
        let from_exchanges = closed.map(|name| BindingEnd::FromExchange(name.clone()));
        let ends: Vec<BindingEnd> = to_queues.chain(to_exchanges).chain(from_exchanges).collect();
        let found: Vec<Vec<Binding>> = stream::iter(ends)
            .map(async |end| self.bindings_at(vhost, &end).await)
            .buffer_unordered(IN_FLIGHT)
            .try_collect()
            .await?;
        // The set removes duplicates: a binding between two of the objects is listed at both ends.
        Ok(found.into_iter().flatten().collect())
    }

    async fn bindings_at(&self, vhost: &str, end: &BindingEnd) -> Result<Vec<Binding>, BrokerError> {
        let (name, segments) = match end {
            BindingEnd::ToQueue(name) => (name, vec!["queues", vhost, name, "bindings"]),
            BindingEnd::ToExchange(name) => (name, vec!["exchanges", vhost, name, "bindings", "destination"]),
            BindingEnd::FromExchange(name) => (name, vec!["exchanges", vhost, name, "bindings", "source"]),
        };
        let about = CallDescription::new("list", format!("bindings of {name:?}"), vhost);
        let answer = match self.send(ManagementCall::get(path::api(&segments)?, "", about), &[]).await {
            // It was deleted just now, together with its bindings.
            Err(BrokerError::NotFound { .. }) => return Ok(Vec::new()),
            answer => answer?,
        };
        let mut bindings = Vec::new();
        answer.rows(|row: BindingRow| bindings.extend(row.into_binding())).await?;
        Ok(bindings)
    }
}

/// The object and direction whose bindings are listed.
enum BindingEnd {
    ToQueue(String),
    ToExchange(String),
    FromExchange(String),
}
