//! Leader election, probes and metrics of the operator process.

use std::hash::BuildHasher as _;
use std::net::SocketAddr;

use clap::builder::FalseyValueParser;
use kube::Client;
use redrive_brokers::term::Term;
use tokio_util::sync::CancellationToken;

use crate::actions::error::{chain, explain};
use crate::cli::cluster::{ClusterAccess, ClusterError};
use crate::cli::signals::{SignalError, stop_on_signals};
use crate::controller::{self, ControllerError, OperatorProcess, OperatorSettings};
use crate::ops::admin::{self, Health, ProcessStage};
use crate::ops::kubernetes;
use crate::ops::lease::Candidate;
use crate::ops::metrics::Metrics;
use crate::ops::traces::TracesError;

/// Why the operator does not start, or has ended without a signal.
#[derive(Debug, thiserror::Error)]
pub(in crate::cli) enum OperatorProcessError {
    #[error("traces can't be sent: {}", chain(.0))]
    Traces(#[source] TracesError),
    #[error(transparent)]
    Signals(#[from] SignalError),
    #[error(transparent)]
    Cluster(#[from] ClusterError),
    #[error("the operator can't listen at {address}: {source}")]
    Listen { address: SocketAddr, source: std::io::Error },
    #[error("{}", explain(.0))]
    Controller(#[from] ControllerError),
    #[error("this process has lost the Lease: another one leads now")]
    LeaseLost,
}

/// Flags for leader election, probes and metrics.
#[derive(Debug, clap::Args)]
#[command(next_help_heading = "Process")]
pub(super) struct ProcessArguments {
    /// Enable leader election, with a Lease in the operator's namespace. Several processes can then
    /// run: one is the leader, and a standby takes over within 15 seconds.
    #[arg(long, env = "REDRIVE_LEADER_ELECT", value_parser = FalseyValueParser::new())]
    leader_elect: bool,

    /// The name of the Lease for leader election.
    #[arg(long, value_name = "NAME", env = "REDRIVE_LEASE_NAME", default_value = "redrive")]
    lease_name: String,

    /// Serve GET /metrics at this address, such as 0.0.0.0:8080.
    #[arg(long, value_name = "ADDRESS", env = "REDRIVE_METRICS_ADDRESS", value_parser = address)]
    metrics_address: Option<ListenAddress>,

    /// Serve the probes GET /livez and GET /readyz at this address, such as 0.0.0.0:8081.
    #[arg(long, value_name = "ADDRESS", env = "REDRIVE_HEALTH_ADDRESS", value_parser = address)]
    health_address: Option<ListenAddress>,
}

/// A listen address. `None` for an empty string, which the chart passes for an unset value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct ListenAddress(Option<SocketAddr>);

fn address(text: &str) -> Result<ListenAddress, String> {
    if text.is_empty() {
        return Ok(ListenAddress(None));
    }
    let address = text.parse().map_err(|_| {
        format!("{text:?} is not a listen address: write IP:PORT, such as 0.0.0.0:8080 or [::]:8080")
    });
    address.map(|address| ListenAddress(Some(address)))
}

/// Runs the operator until it receives a stop signal or loses the Lease.
pub(super) async fn serve(
    settings: OperatorSettings,
    arguments: ProcessArguments,
    cluster: &ClusterAccess,
) -> Result<(), OperatorProcessError> {
    let shutdown = CancellationToken::new();
    stop_on_signals(shutdown.clone())?;
    // No read timeout: an idle watch is not an error, and the controller sets timeouts on its own calls.
    let config = cluster.config().await?;
    let version = env!("CARGO_PKG_VERSION");
    let api_server = &config.cluster_url;
    tracing::info!(version, %api_server, ?settings, "the operator starts");
    let metrics = Metrics::default();
    let health = Health::default();
    arguments.answer(&metrics, &health, &shutdown).await?;
    let client = kubernetes::client_of_term(config.clone(), Term::unlimited(), metrics.calls.clone());
    let client = client.map_err(|error| ClusterError::Client(Box::new(error)))?;
    // Checked before leader election, so that the old leader keeps running during an upgrade while CRDs are missing.
    tokio::select! {
        checked = controller::check_crds(&client) => checked?,
        () = shutdown.cancelled() => return Ok(()),
    }
    match arguments.leader_elect {
        true => lead(&arguments.lease_name, client, config, settings, metrics, &health, &shutdown).await,
        false => {
            health.reach(ProcessStage::Leads);
            let process = OperatorProcess { client, term: Term::unlimited(), metrics };
            controller::run(process, settings, shutdown)
                .await
                .map(|_| ())
                .map_err(OperatorProcessError::Controller)
        }
    }
}

impl ProcessArguments {
    /// Serves metrics and probes at the addresses that are set.
    async fn answer(
        &self,
        metrics: &Metrics,
        health: &Health,
        shutdown: &CancellationToken,
    ) -> Result<(), OperatorProcessError> {
        if let Some(ListenAddress(Some(address))) = self.metrics_address {
            let served = admin::serve_metrics(address, metrics.clone(), shutdown.clone());
            served.await.map_err(|source| OperatorProcessError::Listen { address, source })?;
        }
        if let Some(ListenAddress(Some(address))) = self.health_address {
            let served = admin::serve_health(address, health.clone(), shutdown.clone());
            served.await.map_err(|source| OperatorProcessError::Listen { address, source })?;
        }
        let health = health.clone();
        let shutdown = shutdown.clone();
        tokio::spawn(async move {
            shutdown.cancelled().await;
            health.reach(ProcessStage::Stopping);
        });
        Ok(())
    }
}

/// Waits for the Lease, and runs the operator while this process holds it.
async fn lead(
    lease: &str,
    unlimited: Client,
    config: kube::Config,
    settings: OperatorSettings,
    metrics: Metrics,
    health: &Health,
    shutdown: &CancellationToken,
) -> Result<(), OperatorProcessError> {
    let candidate = Candidate::new(unlimited, &config.default_namespace, lease, identity());
    metrics.leads(lease, false);
    let mut leader = tokio::select! {
        leader = candidate.elected(|| health.reach(ProcessStage::Follows)) => leader,
        () = shutdown.cancelled() => return Ok(()),
    };
    tracing::info!(lease, "this process is the leader now");
    metrics.leads(lease, true);
    health.reach(ProcessStage::Leads);
    let term = leader.term();
    let client = kubernetes::client_of_term(config, term.clone(), metrics.calls.clone());
    let client = client.map_err(|error| ClusterError::Client(Box::new(error)))?;
    let process = OperatorProcess { client, term, metrics };
    let outcome = tokio::select! {
        outcome = controller::run(process, settings, shutdown.clone()) =>
            outcome.map(|_| ()).map_err(OperatorProcessError::Controller),
        // Running work is cancelled; the next leader continues it.
        () = leader.lead() => return Err(OperatorProcessError::LeaseLost),
    };
    leader.release().await;
    outcome
}

/// The holder identity in the Lease: the pod's name, and a number that makes it unique.
fn identity() -> String {
    let host = std::env::var("HOSTNAME").ok().filter(|host| !host.is_empty());
    let nonce = std::collections::hash_map::RandomState::new().hash_one(std::process::id());
    format!("{}_{nonce:016x}", host.as_deref().unwrap_or("redrive"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn listen_address_needs_ip_and_port() {
        assert_eq!(address(""), Ok(ListenAddress(None)));
        assert_eq!(address("0.0.0.0:8080"), Ok(ListenAddress(Some(([0, 0, 0, 0], 8080).into()))));
        for malformed in ["8080", ":8080", "localhost:8080"] {
            assert!(address(malformed).unwrap_err().contains("write IP:PORT"), "{malformed}");
        }
    }

    #[test]
    fn lease_identity_is_unique() {
        assert_ne!(identity(), identity());
    }
}
