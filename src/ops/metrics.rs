//! Metrics for Prometheus: the registry of all layers, the text formats, and the metrics of the
//! process itself. docs/reference/metrics.md lists all.
//!
//! Guarantees: no label contains data from a message. Metrics of a resource are computed at each scrape, so that they
//! disappear with the resource.

use std::fmt;
use std::sync::Arc;
use std::time::Instant;

use parking_lot::RwLock;
use prometheus_client::encoding::{DescriptorEncoder, EncodeLabelSet, prometheus_text, text};
use prometheus_client::metrics::MetricType;
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::metrics::histogram::Histogram;
use prometheus_client::registry::Registry;

/// All metrics of this process; clones share them.
#[derive(Clone)]
pub struct Metrics {
    registry: Arc<RwLock<Registry>>,
    /// Calls of the API server.
    pub calls: Calls,
    /// Reconciliations.
    pub reconciles: Reconciles,
    /// 1 if this process is the leader.
    leads: Family<[(&'static str, String); 1], Gauge>,
}

impl fmt::Debug for Metrics {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Metrics")
    }
}

impl Default for Metrics {
    fn default() -> Self {
        let mut registry = Registry::default();
        let calls = Calls::default();
        let reconciles = Reconciles::default();
        registry.register("rest_client_requests", "Requests to the API server", calls.0.clone());
        reconciles.register(&mut registry);
        let leads = Family::default();
        registry.register("leader_election_master_status", "1 if this process is the leader", leads.clone());
        let build = Family::<_, Gauge>::default();
        build.get_or_create(&[("version", env!("CARGO_PKG_VERSION"))]).set(1);
        registry.register("redrive_build_info", "Version of Redrive", build);
        #[cfg(target_os = "linux")]
        registry.register_collector(Box::new(super::process_metrics::ProcessMetrics::OWN));
        Self { registry: Arc::new(RwLock::new(registry)), calls, reconciles, leads }
    }
}

/// The text format of a scrape.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MetricsFormat {
    /// OpenMetrics 1.0.
    OpenMetrics,
    /// Prometheus' own text format, the default.
    Prometheus,
}

impl MetricsFormat {
    /// The format for a request with this `Accept` header.
    #[must_use]
    pub fn asked(accept: Option<&str>) -> Self {
        match accept {
            Some(accept) if accept.contains("application/openmetrics-text") => Self::OpenMetrics,
            _ => Self::Prometheus,
        }
    }

    /// The answer's `Content-Type`.
    #[must_use]
    pub fn content_type(self) -> &'static str {
        match self {
            Self::OpenMetrics => "application/openmetrics-text; version=1.0.0; charset=utf-8",
            Self::Prometheus => "text/plain; version=0.0.4; charset=utf-8",
        }
    }
}

impl Metrics {
    /// Registers the metrics of a layer.
    pub fn register(&self, add: impl FnOnce(&mut Registry)) {
        add(&mut self.registry.write());
    }

    /// Records whether this process leads under a Lease of this name.
    pub fn leads(&self, lease: &str, leads: bool) {
        self.leads.get_or_create(&[("name", lease.to_owned())]).set(leads.into());
    }

    /// Encodes the current values of all metrics.
    ///
    /// # Errors
    /// If a collector fails, which no current collector does.
    pub fn written(&self, format: MetricsFormat) -> Result<String, fmt::Error> {
        let registry = self.registry.read();
        let mut out = String::new();
        match format {
            MetricsFormat::OpenMetrics => text::encode(&mut out, &registry)?,
            MetricsFormat::Prometheus => prometheus_text::encode(&mut out, &registry)?,
        }
        Ok(out)
    }
}

type CallLabels = [(&'static str, String); 3];

/// Counts calls of the API server, as client-go does.
#[derive(Clone, Debug, Default)]
pub struct Calls(Family<CallLabels, Counter>);

impl Calls {
    pub(super) fn count(&self, code: String, method: String, host: String) {
        self.0.get_or_create(&[("code", code), ("method", method), ("host", host)]).inc();
    }
}

/// The kind that is reconciled, as controller-runtime labels it.
type ControllerLabel = [(&'static str, &'static str); 1];

/// Metrics of reconciliations, with the names of controller-runtime so that its dashboards work.
#[derive(Clone, Debug)]
pub struct Reconciles {
    total: Family<[(&'static str, &'static str); 2], Counter>,
    errors: Family<ControllerLabel, Counter>,
    time: Family<ControllerLabel, Histogram>,
    active: Family<ControllerLabel, Gauge>,
    most: Family<ControllerLabel, Gauge>,
}

impl Default for Reconciles {
    fn default() -> Self {
        Self {
            total: Family::default(),
            errors: Family::default(),
            time: Family::new_with_constructor(|| Histogram::new(SECONDS)),
            active: Family::default(),
            most: Family::default(),
        }
    }
}

/// Buckets in seconds: from a reconciliation that changes nothing to a deletion that waits for empty queues.
const SECONDS: [f64; 12] = [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1.0, 5.0, 10.0, 30.0, 60.0];

/// How a reconciliation ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ReconcileResult {
    /// Nothing is left to do.
    Success,
    /// The resource is reconciled again, because work is in progress.
    RequeueAfter,
    /// The resource is reconciled again after a failure.
    Error,
}

impl Reconciles {
    fn register(&self, registry: &mut Registry) {
        let name = |rest: &str| format!("controller_runtime_{rest}");
        registry.register(name("reconcile"), "Reconciliations by result", self.total.clone());
        registry.register(name("reconcile_errors"), "Reconciliations that failed", self.errors.clone());
        registry.register(name("reconcile_time_seconds"), "Duration of reconciliations", self.time.clone());
        registry.register(name("active_workers"), "Reconciliations in progress", self.active.clone());
        registry.register(
            name("max_concurrent_reconciles"),
            "Maximum number of concurrent reconciliations",
            self.most.clone(),
        );
    }

    /// Records the concurrency limit.
    pub(crate) fn limit(&self, kind: &'static str, most: u16) {
        self.most.get_or_create(&[("controller", kind)]).set(most.into());
        // Creates the series at 0: a counter that first appears with its first error shows no increase.
        drop(self.errors.get_or_create(&[("controller", kind)]));
    }

    /// Runs and measures one reconciliation; `ended` derives the outcome from its result.
    pub(crate) async fn count<T>(
        &self,
        kind: &'static str,
        work: impl Future<Output = T>,
        ended: impl FnOnce(&T) -> ReconcileResult,
    ) -> T {
        let of = [("controller", kind)];
        let active = RunningReconciles::begin(self.active.get_or_create_owned(&of));
        let began = Instant::now();
        let result = work.await;
        drop(active);
        self.time.get_or_create(&of).observe(began.elapsed().as_secs_f64());
        let ended = ended(&result);
        let outcome = match ended {
            ReconcileResult::Success => "success",
            ReconcileResult::RequeueAfter => "requeue_after",
            ReconcileResult::Error => "error",
        };
        self.total.get_or_create(&[("controller", kind), ("result", outcome)]).inc();
        if ended == ReconcileResult::Error {
            self.errors.get_or_create(&of).inc();
        }
        result
    }
}

/// Decrements the gauge on drop, even if the reconciliation is cancelled.
struct RunningReconciles(Gauge);

impl RunningReconciles {
    fn begin(gauge: Gauge) -> Self {
        gauge.inc();
        Self(gauge)
    }
}

impl Drop for RunningReconciles {
    fn drop(&mut self) {
        self.0.dec();
    }
}

/// Encodes a metric family whose values are computed at each scrape.
pub(crate) fn family<L: EncodeLabelSet>(
    encoder: &mut DescriptorEncoder,
    kind: MetricType,
    name: &str,
    help: &str,
    values: Vec<(L, f64)>,
) -> fmt::Result {
    let is_counter = matches!(kind, MetricType::Counter);
    let mut family = encoder.encode_descriptor(name, help, None, kind)?;
    for (labels, value) in values {
        let mut one = family.encode_family(&labels)?;
        if is_counter {
            one.encode_counter::<NoExemplar, _, f64>(&value, None)?;
        } else {
            one.encode_gauge(&value)?;
        }
    }
    Ok(())
}

type NoExemplar = [(&'static str, &'static str); 0];
