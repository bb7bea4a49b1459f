//! Checks the team consoles that the chart has installed.

use k8s_openapi::api::apps::v1::Deployment;
use k8s_openapi::api::core::v1::ConfigMap;
use kube::{Api, ResourceExt as _};
use serde_json::Value;

use super::part::{CheckedPart, PartState, ready_pods};
use crate::actions::access::cluster::Connected;
use crate::cli::cluster::answered;
use crate::cli::commands::version::labelled_deployments;

const PART: &str = "team console";
const SELECTOR: &str = "app.kubernetes.io/name=redrive-console";

/// Empty if no team console is installed.
pub(super) async fn check(cluster: &Connected) -> Vec<CheckedPart> {
    let deployments = match labelled_deployments(cluster, SELECTOR).await {
        Ok(deployments) => deployments,
        Err(why) => return vec![CheckedPart::new(PART, PartState::NotChecked, why)],
    };
    let mut parts = Vec::new();
    for deployment in &deployments {
        let settings = match read_settings(cluster, deployment).await {
            Some(settings) => describe_settings(&settings, &cluster.namespace),
            None => "its settings can't be read".to_owned(),
        };
        let pods = ready_pods(deployment, SELECTOR);
        parts.push(CheckedPart::of(PART, pods.map(|pods| format!("{pods}; {settings}"))));
    }
    parts
}

/// The chart gives the console's `ConfigMap` the name of its Deployment.
async fn read_settings(cluster: &Connected, deployment: &Deployment) -> Option<Value> {
    let config_maps = Api::<ConfigMap>::namespaced(cluster.client.clone(), &deployment.namespace()?);
    let config_map = answered(config_maps.get(&deployment.name_any())).await.ok()?;
    serde_yaml::from_str(config_map.data?.get("console.yaml")?).ok()
}

/// The console's address, and what its users can't do in `namespace`.
fn describe_settings(settings: &Value, namespace: &str) -> String {
    let mut notes = vec![format!("its address is {}", settings["url"].as_str().unwrap_or("unknown"))];
    if settings["secrets"][namespace].is_null() {
        notes.push(format!(
            "it can't read messages in the namespace {namespace} (chart value console.secrets)"
        ));
    }
    if settings["approvals"]["names"].as_str().is_none_or(str::is_empty) {
        notes.push("its users can't approve replays (chart value console.approvals.names)".to_owned());
    }
    notes.join("; ")
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn description_names_the_missing_chart_values() {
        let mut settings =
            json!({"url": "https://r", "secrets": {"shop": ["s"]}, "approvals": {"names": "ConsoleOnly"}});
        assert_eq!(describe_settings(&settings, "shop"), "its address is https://r");
        assert!(describe_settings(&settings, "mail").contains("console.secrets"));
        settings["approvals"]["names"] = json!("");
        assert!(describe_settings(&settings, "shop").contains("console.approvals.names"));
    }
}
