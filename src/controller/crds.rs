//! Checks that the API server serves the CRDs of this version.
//!
//! With older CRDs it would silently prune new fields from specs and statuses, such as the inventory or a
//! setting. The operator therefore waits until the new ones are served. Only fields are compared: other
//! differences make validation stricter or laxer, and lose no data.

use std::time::Duration;

use http::Request;
use k8s_openapi::apiextensions_apiserver::pkg::apis::apiextensions::v1::CustomResourceDefinition;
use kube::api::ListParams;
use kube::{Api, Client};
use redrive_resources::{GROUP, VERSION, crds};
use serde_json::Value;
use tokio::time::Instant;

use super::{ControllerError, GuardedPipeline};

/// The API server publishes a changed CRD with a delay of some seconds.
const PATIENCE: Duration = Duration::from_secs(30);

const RECHECK: Duration = Duration::from_secs(1);

/// The maximum number of missing fields that a message names.
const NAMED: usize = 5;

/// Waits up to half a minute for the CRDs of this version, or of a later one.
///
/// # Errors
/// If the CRDs are still missing or outdated, or the API server can't be reached.
pub async fn check(client: &Client) -> Result<(), ControllerError> {
    let end = Instant::now() + PATIENCE;
    let mut is_logged = false;
    loop {
        match check_once(client).await {
            Err(error) if Instant::now() < end => {
                if !std::mem::replace(&mut is_logged, true) {
                    tracing::warn!(%error, "the CRDs are not ready yet; checking again for half a minute");
                }
                tokio::time::sleep(RECHECK).await;
            }
            outcome => return outcome,
        }
    }
}

/// Whether the kind is served and may be read in at least one of the namespaces, since permissions in another may
/// be granted later.
pub(super) async fn is_served(apis: &[Api<GuardedPipeline>]) -> Result<(), ControllerError> {
    let mut outcome = Ok(());
    let one = ListParams::default().limit(1);
    for api in apis {
        match api.list_metadata(&one).await {
            Ok(_) => return Ok(()),
            Err(kube::Error::Api(status)) if status.code == 404 => {
                outcome = Err(ControllerError::NotInstalled)
            }
            Err(source) => outcome = Err(ControllerError::Kubernetes { what: "RetryPipelines", source }),
        }
    }
    outcome
}

/// As [`check`], without waiting.
pub(crate) async fn check_once(client: &Client) -> Result<(), ControllerError> {
    let what = "the CRDs";
    let request = Request::get(format!("/openapi/v3/apis/{GROUP}/{VERSION}")).body(Vec::new());
    let request = request
        .map_err(|error| ControllerError::Kubernetes { what, source: kube::Error::HttpError(error) })?;
    let served = match client.request::<Value>(request).await {
        Ok(served) => served,
        Err(source) => return unanswered(source, what),
    };
    let lacking: Vec<String> = crds::required().iter().flat_map(|crd| of_kind(crd, &served)).collect();
    match lacking.is_empty() {
        true => Ok(()),
        false => Err(ControllerError::Outdated { lacking: list(&lacking) }),
    }
}

fn of_kind(crd: &CustomResourceDefinition, served: &Value) -> Vec<String> {
    let kind = &crd.spec.names.kind;
    let schema = crd.spec.versions.first().and_then(|version| version.schema.as_ref());
    let schema = serde_json::to_value(schema.and_then(|schema| schema.open_api_v3_schema.as_ref()));
    lacking(kind, &schema.unwrap_or_default(), published(served, kind))
}

/// Without the permission to read the schema, which every user has by default, the CRDs are not compared.
fn unanswered(error: kube::Error, what: &'static str) -> Result<(), ControllerError> {
    match &error {
        kube::Error::Api(status) if status.code == 404 => Err(ControllerError::NotInstalled),
        kube::Error::Api(status) if status.code == 403 => {
            tracing::warn!(
                error = status.message,
                "can't check whether the CRDs match this version of Redrive"
            );
            Ok(())
        }
        _ => Err(ControllerError::Kubernetes { what, source: error }),
    }
}

/// The schema of a kind, among all of its group and version.
fn published<'a>(document: &'a Value, kind: &str) -> Option<&'a Value> {
    let is_it = |schema: &&Value| {
        let names = schema["x-kubernetes-group-version-kind"].as_array();
        names.is_some_and(|names| names.iter().any(|name| name["group"] == GROUP && name["kind"] == kind))
    };
    document["components"]["schemas"].as_object()?.values().find(is_it)
}

/// The fields of a schema that the served one lacks.
fn lacking(path: &str, expected: &Value, served: Option<&Value>) -> Vec<String> {
    let Some(served) = served else { return vec![path.to_owned()] };
    let fields = expected["properties"].as_object().into_iter().flatten();
    let fields =
        fields.map(|(name, field)| (format!("{path}.{name}"), field, served["properties"].get(name)));
    let parts = ["items", "additionalProperties"].into_iter().filter(|part| expected[part].is_object());
    let parts = parts.map(|part| (path.to_owned(), &expected[part], served.get(part)));
    fields.chain(parts).flat_map(|(path, expected, served)| lacking(&path, expected, served)).collect()
}

fn list(lacking: &[String]) -> String {
    let named = lacking.iter().take(NAMED).map(String::as_str).collect::<Vec<_>>().join(", ");
    match lacking.len().saturating_sub(NAMED) {
        0 => named,
        more => format!("{named} and {more} more"),
    }
}

#[cfg(test)]
mod tests {
    use kube::core::Status;
    use serde_json::json;

    use super::*;

    fn schema(fields: &Value) -> Value {
        json!({"properties": {"spec": {"properties": fields}}})
    }

    #[test]
    fn fields_missing_from_an_older_crd_are_listed() {
        let text = json!({"type": "string"});
        let old = json!({"queue": text, "tiers": {"items": {"properties": {"delay": text}}}});
        let new = json!({
            "queue": text, "mode": text,
            "tiers": {"items": {"properties": {"delay": text, "queue": text}}},
            "labels": {"additionalProperties": {"properties": {"value": text}}},
        });
        let old = schema(&old);
        let new = schema(&new);
        let found = lacking("Kind", &new, Some(&old));
        assert_eq!(found, ["Kind.spec.labels", "Kind.spec.mode", "Kind.spec.tiers.queue"]);
        assert_eq!(lacking("Kind", &old, Some(&new)), Vec::<String>::new(), "a later one may have more");
        assert_eq!(lacking("Kind", &old, None), ["Kind"]);
    }

    #[test]
    fn schema_is_found_by_group_and_kind() {
        let of = |group: &str, kind: &str| json!({"x-kubernetes-group-version-kind": [{"group": group, "kind": kind}]});
        let document = json!({"components": {"schemas": {
            "a": of("", "RetryPipeline"), "b": of(GROUP, "RetryPipelineList"), "c": of(GROUP, "RetryPipeline"),
        }}});
        assert_eq!(published(&document, "RetryPipeline"), Some(&of(GROUP, "RetryPipeline")));
        assert_eq!(published(&document, "DlqReplay"), None);
    }

    #[test]
    fn crd_check_is_skipped_only_if_it_is_forbidden() {
        let answer = |code: u16| {
            let status = Status { code, ..Status::default() };
            unanswered(kube::Error::Api(Box::new(status)), "the CRDs")
        };
        assert!(answer(403).is_ok());
        assert!(matches!(answer(404), Err(ControllerError::NotInstalled)));
        assert!(matches!(answer(500), Err(ControllerError::Kubernetes { .. })));
    }

    #[tokio::test]
    async fn operator_needs_no_crd_for_notes_or_records() {
        let mut document = json!({});
        for crd in crds::all()
            .iter()
            .filter(|crd| ["RetryPipeline", "DlqReplay", "ReplayHistory"].contains(&&*crd.spec.names.kind))
        {
            let kind = &crd.spec.names.kind;
            let mut schema = json!(crd.spec.versions[0].schema)["openAPIV3Schema"].take();
            schema["x-kubernetes-group-version-kind"] = json!([{"group": GROUP, "kind": kind}]);
            document["components"]["schemas"][kind] = schema;
        }
        let server: axum::Router =
            axum::Router::new().fallback(move || std::future::ready(document.to_string()));
        assert!(check_once(&Client::new(server, "default")).await.is_ok());
    }

    #[test]
    fn a_long_list_is_cut() {
        let lacking: Vec<String> = (0..7).map(|i| format!("f{i}")).collect();
        assert_eq!(list(&lacking), "f0, f1, f2, f3, f4 and 2 more");
        assert_eq!(list(&lacking[..1]), "f0");
    }
}
