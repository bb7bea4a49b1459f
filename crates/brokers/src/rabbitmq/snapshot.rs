//! Reads all objects of a vhost.

use std::collections::{BTreeMap, HashSet};

use redrive_topology::model::Policy;
use redrive_topology::observed::Observed;

use super::http::{CallDescription, ManagementCall};
use super::lenient::Row;
use super::management::Management;
use super::path;
use super::wire::{BindingArguments, BindingRow, ExchangeRow, PolicyRow, QueueRow};
use crate::interface::{BrokerError, ReplyCode};

/// Configuration without statistics is fresh (API-01: 0.01 s instead of up to
/// 8.7 s after a change). The totals are current for classic queues and up to
/// 5 s old for quorum queues (measured on 4.0.5 and 4.3.6).
///
/// Naming the columns halves the response time for a thousand pipelines.
pub(super) const QUEUES: &str = "?disable_stats=true&enable_queue_totals=true&columns=name,type,durable,auto_delete,exclusive,arguments,state,messages,messages_ready,messages_unacknowledged";
/// Omits the totals. With them the broker leaves out unavailable queues (QQ-07, measured on 4.0.5 and 4.3.6), although
/// these still exist with all their messages.
pub(super) const ALL_QUEUES: &str =
    "?disable_stats=true&columns=name,type,durable,auto_delete,exclusive,arguments,state,node,members,online";
pub(super) const EXCHANGES: &str =
    "?disable_stats=true&columns=name,type,durable,auto_delete,internal,arguments";
const BINDINGS: &str = "?columns=source,destination,destination_type,routing_key,arguments";

impl Management {
    /// Reads queues with their totals, exchanges, bindings, policies and operator policies of a vhost: five requests in
    /// parallel, and one more if queues are unavailable.
    ///
    /// The five lists are not read atomically: a concurrent change can appear in only some of them. The next snapshot
    /// shows all of it.
    ///
    /// # Errors
    /// [`BrokerError::VhostNotFound`] (see [`Management::vhost_exists`]), [`BrokerError::Forbidden`] where the user has
    /// no permission in the vhost, [`BrokerError::Unlistable`], and connection errors. Operator policies are `None` if
    /// the user may not read them (4.0.5 and 4.3.6 show them to every user who has a permission in the vhost).
    pub async fn snapshot(&self, vhost: &str) -> Result<Observed, BrokerError> {
        self.snapshot_with(vhost, QUEUES, QueueRow::add_to).await
    }

    /// As [`Management::snapshot`], without totals, for which the broker would query every queue.
    ///
    /// # Errors
    /// As [`Management::snapshot`].
    pub async fn declarations(&self, vhost: &str) -> Result<Observed, BrokerError> {
        self.snapshot_with(vhost, ALL_QUEUES, QueueRow::add_declaration).await
    }

    async fn snapshot_with(
        &self,
        vhost: &str,
        queues: &'static str,
        add_queue: fn(QueueRow, &mut Observed),
    ) -> Result<Observed, BrokerError> {
        let mut observed = Observed::default();
        let mut exchanges = BTreeMap::new();
        let mut bindings = Vec::new();
        let mut arguments = BindingArguments::default();
        let mut existing: HashSet<String> = HashSet::new();
        let mut add = |row: BindingRow| {
            existing.extend(row.queue_by_default().map(str::to_owned));
            bindings.extend(row.into_binding_with(&mut arguments));
        };
        let result = futures::try_join!(
            self.list("queues", queues, vhost, |row| add_queue(row, &mut observed)),
            self.list("exchanges", EXCHANGES, vhost, |row: ExchangeRow| {
                exchanges.extend(row.into_exchange());
            }),
            self.bindings(vhost, &mut add),
            self.policies("policies", vhost),
            self.operator_policies(vhost),
        );
        let (_, _, _, policies, operator_policies) = self.explained(vhost, result).await?;
        observed.exchanges = exchanges;
        observed.version = self.known_version().await;
        observed.policies = policies;
        observed.operator_policies = operator_policies;
        observed.set_bindings(bindings);
        existing.retain(|name| !observed.queues.contains_key(name));
        if !existing.is_empty() || !observed.unavailable.is_empty() {
            self.list("queues", ALL_QUEUES, vhost, |row: QueueRow| row.add_left_out(&mut observed)).await?;
        }
        Ok(observed)
    }

    /// Reports a 404 for a list as a missing vhost, if that is the cause.
    pub(super) async fn explained<T>(
        &self,
        vhost: &str,
        result: Result<T, BrokerError>,
    ) -> Result<T, BrokerError> {
        if let Err(BrokerError::NotFound { .. }) = &result {
            self.explain_missing(vhost).await?;
        }
        result
    }

    pub(super) async fn list<T: Row>(
        &self,
        what: &'static str,
        query: &'static str,
        vhost: &str,
        each: impl FnMut(T),
    ) -> Result<(), BrokerError> {
        let about = CallDescription::new("list", what, vhost);
        let call = ManagementCall::get(path::api(&[what, vhost])?, query, about);
        self.send(call, &[]).await?.rows(each).await
    }

    async fn bindings(&self, vhost: &str, each: impl FnMut(BindingRow)) -> Result<(), BrokerError> {
        match self.list("bindings", BINDINGS, vhost, each).await {
            Err(BrokerError::ServerError { code: Some(ReplyCode::Http(500)), .. }) => {
                Err(BrokerError::Unlistable { vhost: vhost.to_owned() })
            }
            result => result,
        }
    }

    pub async fn policies(&self, what: &'static str, vhost: &str) -> Result<Vec<Policy>, BrokerError> {
        let mut policies = Vec::new();
        self.list(what, "", vhost, |row: PolicyRow| policies.extend(row.into_policy())).await?;
        Ok(policies)
    }

    pub async fn operator_policies(&self, vhost: &str) -> Result<Option<Vec<Policy>>, BrokerError> {
        match self.policies("operator-policies", vhost).await {
            Ok(policies) => Ok(Some(policies)),
            Err(BrokerError::Forbidden { .. }) => Ok(None),
            Err(error) => Err(error),
        }
    }
}
