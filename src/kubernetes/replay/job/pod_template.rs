//! The settings that an installation adds to the pods of replay workers.

use std::str::FromStr;

use k8s_openapi::api::core::v1::PodTemplateSpec;
use serde_json::Value;

/// The name of the worker's container.
pub(super) const CONTAINER: &str = "worker";

/// Fields of the pod that Redrive sets, and what to do instead.
const RESERVED: [(&str, &str); 8] = [
    ("/metadata/labels/app.kubernetes.io~1name", "remove it"),
    ("/metadata/labels/app.kubernetes.io~1component", "remove it"),
    ("/metadata/labels/redrive.dev~1replay-namespace", "remove it"),
    ("/metadata/labels/redrive.dev~1replay-name", "remove it"),
    ("/metadata/labels/redrive.dev~1replay-uid", "remove it"),
    ("/spec/restartPolicy", "remove it"),
    ("/spec/serviceAccountName", "remove it"),
    ("/spec/hostNetwork", "use the chart value replays.hostNetwork"),
];

/// Like `RESERVED`, for the worker's container.
const RESERVED_IN_CONTAINER: [(&str, &str); 4] = [
    ("/image", "use the chart value replays.image"),
    ("/command", "remove it"),
    ("/args", "remove it"),
    ("/resources/limits/memory", "use the chart value replays.memory"),
];

/// A pod template that is merged into each worker's pod. It is parsed from YAML or JSON.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct WorkerPodTemplate(pub(super) Box<PodTemplateSpec>);

impl FromStr for WorkerPodTemplate {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let written: Option<Value> = serde_yaml::from_str(text).map_err(|error| error.to_string())?;
        let Some(written) = written else { return Ok(Self::default()) };
        let template: PodTemplateSpec = serde_json::from_value(written.clone())
            .map_err(|error| format!("it is not a pod template: {error}"))?;
        let known = serde_json::to_value(&template).map_err(|error| error.to_string())?;
        if let Some(path) = unknown_field(&written, &known) {
            return Err(format!("a pod template has no field {path}: see kubectl explain job.spec.template"));
        }
        let mut containers = written["spec"]["containers"].as_array().into_iter().flatten();
        let worker = containers.find(|container| container["name"] == CONTAINER).unwrap_or(&Value::Null);
        let reserved = RESERVED
            .iter()
            .map(|field| (&written, field))
            .chain(RESERVED_IN_CONTAINER.iter().map(|field| (worker, field)));
        for (object, (pointer, advice)) in reserved {
            if object.pointer(pointer).is_some() {
                let field = pointer[1..].replace('/', ".").replace("~1", "/");
                return Err(format!("Redrive sets {field} of a replay worker: {advice}"));
            }
        }
        Ok(Self(Box::new(template)))
    }
}

/// The path of the first field that the parser has dropped.
fn unknown_field(written: &Value, known: &Value) -> Option<String> {
    match written {
        Value::Object(fields) => {
            fields.iter().filter(|(_, value)| !value.is_null()).find_map(|(name, value)| {
                let rest =
                    known.get(name).map_or(Some(String::new()), |known| unknown_field(value, known))?;
                Some(format!(".{name}{rest}"))
            })
        }
        Value::Array(items) => items
            .iter()
            .enumerate()
            .find_map(|(index, item)| Some(format!("[{index}]{}", unknown_field(item, &known[index])?))),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use rstest::rstest;

    use super::*;

    #[rstest]
    #[case("")]
    #[case("{}")]
    #[case("spec: {tolerations: [], nodeSelector: null}")]
    #[case(
        "spec: {containers: [{name: worker, resources: {limits: {cpu: 1}}}, {name: proxy, image: proxy}]}"
    )]
    fn a_partial_template_is_accepted(#[case] text: &str) {
        assert_eq!(text.parse::<WorkerPodTemplate>().err(), None);
    }

    #[rstest]
    #[case("tolerations: []", "no field .tolerations")]
    #[case("spec: {containers: [{name: worker, resource: {}}]}", "no field .spec.containers[0].resource")]
    #[case("spec: {nodeSelector: [a]}", "it is not a pod template")]
    #[case("metadata: {labels: {app.kubernetes.io/name: a}}", "sets metadata.labels.app.kubernetes.io/name")]
    #[case("spec: {containers: [{name: worker, resources: {limits: {memory: 1Gi}}}]}", "replays.memory")]
    fn a_template_that_would_be_ignored_is_refused(#[case] text: &str, #[case] expected: &str) {
        let error = text.parse::<WorkerPodTemplate>().unwrap_err();
        assert!(error.contains(expected), "{error}");
    }
}
