//! HTTP endpoints for probes and scrapes.

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU8, Ordering};

use axum::Router;
use axum::extract::State;
use axum::http::{HeaderMap, StatusCode, header};
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use tokio::net::TcpListener;
use tokio_util::sync::CancellationToken;

use super::metrics::{Metrics, MetricsFormat};

/// The lifecycle stage of a process.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u8)]
pub enum ProcessStage {
    /// The API server has not answered successfully yet.
    Starting,
    /// Standby: this process takes over if the leader ends.
    Follows,
    /// Leader: this process reconciles.
    Leads,
    /// The process is shutting down.
    Stopping,
}

/// The lifecycle stage of this process; clones share it.
#[derive(Clone, Debug)]
pub struct Health(Arc<AtomicU8>);

impl Default for Health {
    fn default() -> Self {
        Self(Arc::new(AtomicU8::new(ProcessStage::Starting as u8)))
    }
}

impl Health {
    /// Advances to a stage, never to an earlier one.
    pub fn reach(&self, stage: ProcessStage) {
        self.0.fetch_max(stage as u8, Ordering::AcqRel);
    }

    fn stage(&self) -> ProcessStage {
        match self.0.load(Ordering::Acquire) {
            0 => ProcessStage::Starting,
            1 => ProcessStage::Follows,
            2 => ProcessStage::Leads,
            _ => ProcessStage::Stopping,
        }
    }
}

/// Answers `/livez` and `/readyz` until the shutdown.
///
/// # Errors
/// Fails if the address can't be bound.
pub async fn serve_health(
    address: SocketAddr,
    health: Health,
    shutdown: CancellationToken,
) -> std::io::Result<()> {
    // Any answer shows that the process is not stuck.
    let routes = Router::new().route("/livez", get(async || "ok\n"));
    serve(address, routes.route("/readyz", get(ready)).with_state(health), shutdown).await
}

/// A standby is ready as well: it can take over at any time.
async fn ready(State(health): State<Health>) -> (StatusCode, &'static str) {
    match health.stage() {
        ProcessStage::Starting => (StatusCode::SERVICE_UNAVAILABLE, "not ready yet: see the log\n"),
        ProcessStage::Follows => (StatusCode::OK, "follows\n"),
        ProcessStage::Leads => (StatusCode::OK, "leads\n"),
        ProcessStage::Stopping => (StatusCode::SERVICE_UNAVAILABLE, "stopping\n"),
    }
}

/// Answers `/metrics` until the shutdown.
///
/// # Errors
/// Fails if the address can't be bound.
pub async fn serve_metrics(
    address: SocketAddr,
    metrics: Metrics,
    shutdown: CancellationToken,
) -> std::io::Result<()> {
    serve(address, Router::new().route("/metrics", get(scrape)).with_state(metrics), shutdown).await
}

async fn scrape(State(metrics): State<Metrics>, headers: HeaderMap) -> Response {
    let accept = headers.get(header::ACCEPT).and_then(|accept| accept.to_str().ok());
    let format = MetricsFormat::asked(accept);
    match metrics.written(format) {
        Ok(text) => ([(header::CONTENT_TYPE, format.content_type())], text).into_response(),
        Err(error) => (StatusCode::INTERNAL_SERVER_ERROR, error.to_string()).into_response(),
    }
}

async fn serve(address: SocketAddr, routes: Router, shutdown: CancellationToken) -> std::io::Result<()> {
    let listener = TcpListener::bind(address).await?;
    let server = axum::serve(listener, routes).with_graceful_shutdown(shutdown.cancelled_owned());
    tokio::spawn(async move { server.await });
    Ok(())
}
