//! Traces by OTLP over HTTP: the steps of each reconciliation, and the duration of each call to a broker or to the API
//! server.
//!
//! Only spans are sent, never log lines. A span contains names of objects, methods, addresses, codes and times, but no
//! credentials and no data from a message.

use std::time::Duration;

use opentelemetry::KeyValue;
use opentelemetry::trace::TracerProvider as _;
use opentelemetry_otlp::{
    ExporterBuildError, Protocol, SpanExporter, WithExportConfig as _, WithHttpConfig as _,
};
use opentelemetry_sdk::Resource;
use opentelemetry_sdk::resource::{EnvResourceDetector, TelemetryResourceDetector};
use opentelemetry_sdk::trace::SdkTracerProvider;
use tracing::level_filters::LevelFilter;
use tracing::subscriber::Interest;
use tracing::{Metadata, Subscriber};
use tracing_subscriber::Layer;
use tracing_subscriber::filter::dynamic_filter_fn;
use tracing_subscriber::registry::LookupSpan;

/// The prefixes of the crates whose spans are sent.
const TRACED: [&str; 3] = ["redrive", "kube_runtime", KUBE_CLIENT];

/// A crate whose calls are sent only as part of another span: the rest are watches, and reads of a Lease
/// every two seconds.
const KUBE_CLIENT: &str = "kube_client";

/// Finer spans are only useful to developers.
const FINEST: LevelFilter = LevelFilter::DEBUG;

/// How long the collector may take for one answer.
const TIMEOUT: Duration = Duration::from_secs(10);

/// The timeout for the last spans: the rest of the pod's termination grace period.
const LAST: Duration = Duration::from_secs(2);

/// Why traces can't be set up.
#[derive(Debug, thiserror::Error)]
pub enum TracesError {
    /// The HTTP client can't be created.
    #[error("can't create the HTTP client for traces")]
    Client(#[from] reqwest::Error),
    /// The exporter can't be built, for example because the address is invalid.
    #[error(transparent)]
    Exporter(#[from] ExporterBuildError),
}

/// Sends spans in the background, some seconds after they have ended.
#[derive(Debug)]
pub struct Traces(SdkTracerProvider);

impl Traces {
    /// Exports to a collector at the base URL of its OTLP/HTTP endpoint, such as `http://collector:4318`. Headers,
    /// sampling and resource attributes are read from OpenTelemetry's environment variables. Don't call it in an
    /// asynchronous context, where its client would block.
    ///
    /// # Errors
    /// If the address is invalid, or the client can't be created. An unreachable collector is not an error: its spans
    /// are lost, which is logged.
    pub fn to(endpoint: &str) -> Result<Self, TracesError> {
        let url = format!("{}/v1/traces", endpoint.trim_end_matches('/'));
        let mut client = reqwest::blocking::Client::builder().timeout(TIMEOUT).no_proxy();
        if !url.starts_with("https:") {
            // The system's certificates may be missing, which matters only for HTTPS.
            client = client.tls_certs_only(std::iter::empty());
        }
        let exporter = SpanExporter::builder().with_http().with_http_client(client.build()?);
        let exporter = exporter.with_protocol(Protocol::HttpBinary).with_endpoint(url).build()?;
        let provider = SdkTracerProvider::builder().with_batch_exporter(exporter).with_resource(resource());
        Ok(Self(provider.build()))
    }

    /// The `tracing` layer that exports the spans of the process.
    pub fn layer<S: Subscriber + for<'span> LookupSpan<'span>>(&self) -> impl Layer<S> + use<S> {
        let traced = dynamic_filter_fn(|metadata, context| {
            is_traced(metadata) && (module(metadata) != KUBE_CLIENT || context.lookup_current().is_some())
        });
        let traced = traced.with_max_level_hint(FINEST).with_callsite_filter(|metadata| {
            if is_traced(metadata) { Interest::sometimes() } else { Interest::never() }
        });
        let tracer = self.0.tracer("redrive");
        tracing_opentelemetry::layer().with_tracer(tracer).with_threads(false).with_filter(traced)
    }

    /// Sends the remaining spans, for at most two seconds.
    pub fn finish(self) {
        if let Err(error) = self.0.shutdown_with_timeout(LAST) {
            tracing::warn!(%error, "the last spans could not be sent");
        }
    }
}

/// Attributes from the environment take precedence over Redrive's defaults.
fn resource() -> Resource {
    let ours = [
        KeyValue::new("service.name", "redrive"),
        KeyValue::new("service.version", env!("CARGO_PKG_VERSION")),
    ];
    let resource = Resource::builder_empty()
        .with_attributes(ours)
        .with_detectors(&[Box::new(TelemetryResourceDetector), Box::new(EnvResourceDetector::new())]);
    match std::env::var("OTEL_SERVICE_NAME") {
        Ok(name) if !name.is_empty() => resource.with_service_name(name).build(),
        _ => resource.build(),
    }
}

fn is_traced(metadata: &Metadata<'_>) -> bool {
    let is_traced_crate = TRACED.iter().any(|prefix| module(metadata).starts_with(prefix));
    metadata.is_span() && *metadata.level() <= FINEST && is_traced_crate
}

/// The crate that a span belongs to.
fn module<'a>(metadata: &Metadata<'a>) -> &'a str {
    metadata.target().split("::").next().unwrap_or_default()
}
