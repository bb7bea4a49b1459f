//! Metrics and tracing spans for calls to brokers.

use std::time::{Duration, Instant};

use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::histogram::Histogram;
use prometheus_client::registry::Registry;
use reqwest::{Method, StatusCode};
use tracing::Span;
use tracing::field::Empty;

use crate::interface::BrokerError;

type BrokerCallLabels<const N: usize> = [(&'static str, String); N];

/// The request metrics of all brokers; clones share them.
#[derive(Clone, Debug)]
pub struct BrokerMeter {
    requests: Family<BrokerCallLabels<3>, Counter>,
    time: Family<BrokerCallLabels<2>, Histogram>,
    policies: Family<BrokerCallLabels<1>, Histogram>,
}

/// Histogram buckets, from the latency of a nearby broker to the timeout of a call.
const SECONDS: [f64; 11] = [0.002, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 1.0, 5.0, 15.0, 30.0];

impl Default for BrokerMeter {
    fn default() -> Self {
        Self {
            requests: Family::default(),
            time: Family::new_with_constructor(|| Histogram::new(SECONDS)),
            policies: Family::new_with_constructor(|| Histogram::new(SECONDS)),
        }
    }
}

/// Policy writes have their own histogram, because their cost grows with the number of queues.
const POLICIES: &str = "/api/policies/";

impl BrokerMeter {
    /// Registers the metrics for export.
    pub fn register(&self, registry: &mut Registry) {
        registry.register(
            "redrive_broker_requests",
            "Requests to management APIs, by their answer",
            self.requests.clone(),
        );
        registry.register(
            "redrive_broker_request_duration_seconds",
            "Time until a broker sends the response headers",
            self.time.clone(),
        );
        registry.register(
            "redrive_broker_policy_write_duration_seconds",
            "How long a broker takes to write or clear a policy",
            self.policies.clone(),
        );
    }

    /// Starts to measure a call.
    pub(super) fn begin<'a>(&'a self, broker: &'a str, method: &'a Method, path: &'a str) -> Measured<'a> {
        Measured {
            meter: self,
            broker,
            method,
            path,
            began: Instant::now(),
            span: span(broker, method, path),
        }
    }

    fn count(&self, broker: &str, method: &Method, path: &str, took: Duration, code: String) {
        let place = ("broker", broker.to_owned());
        let verb = ("method", method.to_string());
        let seconds = took.as_secs_f64();
        if *method != Method::GET && path.starts_with(POLICIES) {
            self.policies.get_or_create(&[("broker", broker.to_owned())]).observe(seconds);
        }
        self.time.get_or_create(&[place.clone(), verb.clone()]).observe(seconds);
        self.requests.get_or_create(&[place, verb, ("code", code)]).inc();
    }
}

/// A call in flight.
pub(super) struct Measured<'a> {
    meter: &'a BrokerMeter,
    broker: &'a str,
    method: &'a Method,
    path: &'a str,
    began: Instant,
    span: Span,
}

impl Measured<'_> {
    /// The tracing span of the call.
    pub(super) fn span(&self) -> Span {
        self.span.clone()
    }

    /// Records the response status; `is_good` is whether the caller expected it. The span stays open until the returned
    /// value is dropped.
    pub(super) fn end(self, answer: Result<StatusCode, &BrokerError>, is_good: bool) -> Span {
        let code = match answer {
            Ok(status) => status.as_str().to_owned(),
            Err(BrokerError::Timeout { .. }) => "timeout".to_owned(),
            Err(BrokerError::Tls { .. }) => "tls".to_owned(),
            Err(BrokerError::Unreachable { .. }) => "connect".to_owned(),
            Err(_) => "other".to_owned(),
        };
        if let Ok(status) = answer {
            self.span.record("http.response.status_code", status.as_u16());
        }
        if !is_good {
            self.span.record("error.type", &code).record("otel.status_code", "ERROR");
        }
        self.meter.count(self.broker, self.method, self.path, self.began.elapsed(), code);
        self.span
    }
}

/// Follows OpenTelemetry's semantic conventions for HTTP clients.
fn span(broker: &str, method: &Method, path: &str) -> Span {
    let (host, port) = broker.rsplit_once(':').unwrap_or((broker, ""));
    tracing::debug_span!(
        "broker call",
        otel.name = format_args!("{method} {}", route(path)),
        otel.kind = "client",
        otel.status_code = Empty,
        http.request.method = %method,
        http.response.status_code = Empty,
        error.type = Empty,
        server.address = host,
        server.port = port.parse::<u16>().ok(),
        url.path = path,
    )
}

/// The path without vhost and object names, such as `/api/queues`.
fn route(path: &str) -> &str {
    path.match_indices('/').nth(2).map_or(path, |(end, _)| &path[..end])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn route_omits_vhost_and_object_names() {
        for (path, expected) in [
            ("/api/queues/%2F/orders", "/api/queues"),
            ("/api/overview", "/api/overview"),
            ("/api", "/api"),
            ("", ""),
        ] {
            assert_eq!(route(path), expected);
        }
    }
}
