//! The manifest of a worker's Job: its pod, and the files of the run's Secret in it.

use k8s_openapi::DeepMerge;
use k8s_openapi::api::batch::v1::Job;
use kube::ResourceExt;
use redrive_brokers::audit_address::AuditAddress;
use redrive_resources::DlqReplay;
use serde_json::{Value, json};
use sha2::{Digest, Sha256};

use super::super::{INTERRUPTED, MEMORY, files};
use super::pod_template::{CONTAINER, WorkerPodTemplate};

/// The replay's namespace.
pub(crate) const LABEL_NAMESPACE: &str = "redrive.dev/replay-namespace";
/// The replay's name.
pub(crate) const LABEL_NAME: &str = "redrive.dev/replay-name";
/// The replay's UID.
const LABEL_UID: &str = "redrive.dev/replay-uid";

/// The hash of the settings from which a Job was created.
const ANNOTATION_TEMPLATE: &str = "redrive.dev/template-hash";

/// Where the connections are mounted.
const MOUNT: &str = "/etc/redrive";

/// The directory and the file with the fingerprints of an exact plan.
pub(super) const PLAN_FILE: (&str, &str) = ("plan", "fingerprints");

/// Failures of pods until a run is given up.
const BACKOFF_LIMIT: i32 = 6;

/// The time that a run may take beyond its deadline, to wait for its turn and to settle, in seconds.
const BEYOND_DEADLINE: i64 = 600;

/// How long a pod may take to settle its messages after SIGTERM, in seconds.
pub(super) const GRACE: i64 = 30;

/// The seconds after which Kubernetes deletes a finished Job with its Secret, if the operator has not, as after a replay was
/// deleted by force.
const ABANDONED_AFTER: i64 = 24 * 60 * 60;

/// Names under which no image is published. The owner of the account could supply any binary, so an image of such a
/// name runs only if it is on the node, unless the pod template sets a pull policy. `redrive.pullPolicy` in the chart
/// has the same rule.
const UNPUBLISHED: [&str; 2] = ["ghcr.io/redrive/redrive:", "redrive/redrive:"];

/// How long the Job of a check may run, and how long it is kept, in seconds.
const CHECK_LIFETIME: i64 = 120;

/// The settings from which Jobs are created.
#[derive(Clone, Debug)]
pub(crate) struct JobTemplate {
    pub(crate) namespace: String,
    pub(crate) image: String,
    pub(crate) service_account: String,
    /// In MiB.
    pub(crate) memory: u32,
    pub(crate) host_network: bool,
    pub(crate) environment: Vec<(String, String)>,
    pub(crate) allow_local_brokers: bool,
    pub(crate) pod: WorkerPodTemplate,
}

impl JobTemplate {
    fn hash(&self) -> String {
        format!("{:.16x}", Sha256::digest(format!("{self:?}")))
    }

    /// Whether a Job was created from the same settings.
    pub(super) fn has_created(&self, job: &Job) -> bool {
        job.annotations().get(ANNOTATION_TEMPLATE) == Some(&self.hash())
    }
}

/// The name of a replay's Job and Secret.
pub(crate) fn name(replay: &DlqReplay) -> String {
    format!("redrive-replay-{}", replay.uid().unwrap_or_default())
}

/// The key in the run's Secret of a file in one of its directories.
pub(super) fn key_of(directory: &str, file: &str) -> String {
    format!("{directory}.{file}")
}

/// The Job of a replay.
pub(super) fn manifest(
    template: &JobTemplate,
    replay: &DlqReplay,
    stream: Option<&AuditAddress>,
) -> serde_json::Result<Job> {
    let name = name(replay);
    let deadline = replay.deadline().to_std().as_secs();
    let labels =
        json!({LABEL_NAMESPACE: replay.namespace(), LABEL_NAME: replay.name_any(), LABEL_UID: replay.uid()});
    let directories =
        [Some("connection"), stream.map(|_| "audit"), has_binding_plan(replay).then_some(PLAN_FILE.0)];
    let directories: Vec<&str> = directories.into_iter().flatten().collect();
    let spec = json!({
        "backoffLimit": BACKOFF_LIMIT,
        "activeDeadlineSeconds": i64::try_from(deadline).unwrap_or(i64::MAX).saturating_add(BEYOND_DEADLINE),
        "ttlSecondsAfterFinished": ABANDONED_AFTER,
        // Prevents two concurrent pods: the second would only wait for the lock.
        "podReplacementPolicy": "Failed",
        "podFailurePolicy": {"rules": [
            {"action": "Ignore", "onPodConditions": [{"type": "DisruptionTarget", "status": "True"}]},
            {"action": "Ignore", "onExitCodes": {"containerName": CONTAINER, "operator": "In", "values": [INTERRUPTED]}},
        ]},
        "template": {"spec": pod(template, &arguments(template, replay, stream), &directories, &name)},
    });
    job(
        template,
        json!({"name": name, "labels": labels, "annotations": {ANNOTATION_TEMPLATE: template.hash()}}),
        spec,
    )
}

/// A Job with the pod of a worker that only prints its version. Kubernetes deletes it if its creator doesn't.
pub(super) fn check_manifest(template: &JobTemplate) -> serde_json::Result<Job> {
    let spec = json!({
        "backoffLimit": 0,
        "activeDeadlineSeconds": CHECK_LIFETIME,
        "ttlSecondsAfterFinished": CHECK_LIFETIME,
        "template": {"spec": pod(template, &["--version".to_owned()], &[], "")},
    });
    job(template, json!({"generateName": "redrive-check-"}), spec)
}

/// Merges the installation's template into the pod. The Job and its pod get the same labels.
fn job(template: &JobTemplate, mut metadata: Value, mut spec: Value) -> serde_json::Result<Job> {
    metadata["namespace"] = json!(template.namespace);
    metadata["labels"]["app.kubernetes.io/name"] = json!("redrive");
    metadata["labels"]["app.kubernetes.io/component"] = json!("replay-worker");
    spec["template"]["metadata"] = json!({"labels": metadata["labels"]});
    let mut job: Job = serde_json::from_value(json!({"metadata": metadata, "spec": spec}))?;
    let pod = &mut job.spec.get_or_insert_default().template;
    pod.merge_from((*template.pod.0).clone());
    job.metadata.labels = pod.metadata.as_ref().and_then(|metadata| metadata.labels.clone());
    Ok(job)
}

fn has_binding_plan(replay: &DlqReplay) -> bool {
    replay.plan().is_some_and(|plan| plan.exact.is_some() || plan.cut_off.is_some())
}

fn arguments(template: &JobTemplate, replay: &DlqReplay, stream: Option<&AuditAddress>) -> Vec<String> {
    let mut arguments = vec![
        "replay-worker".to_owned(),
        format!("--namespace={}", replay.namespace().unwrap_or_default()),
        format!("--name={}", replay.name_any()),
        format!("--uid={}", replay.uid().unwrap_or_default()),
        format!("--connection={MOUNT}/connection"),
    ];
    if has_binding_plan(replay) {
        arguments.push(format!("--plan={MOUNT}/{}/{}", PLAN_FILE.0, PLAN_FILE.1));
    }
    if template.allow_local_brokers {
        arguments.push("--allow-local-brokers".to_owned());
    }
    if let Some(stream) = stream {
        arguments.push(format!("--audit={MOUNT}/audit"));
        arguments.push(format!("--audit-vhost={}", stream.location));
    }
    arguments
}

/// The pod names no user or group: the image has a numeric user, and OpenShift assigns its own.
fn pod(template: &JobTemplate, arguments: &[String], directories: &[&str], secret: &str) -> Value {
    let volumes: Vec<Value> = directories.iter().map(|directory| volume(directory, secret)).collect();
    let mounts = directories.iter().map(
        |directory| json!({"name": directory, "mountPath": format!("{MOUNT}/{directory}"), "readOnly": true}),
    );
    let environment = template.environment.iter().map(|(name, value)| json!({"name": name, "value": value}));
    let memory = format!("{}Mi", template.memory);
    let environment = environment.chain([json!({"name": MEMORY, "value": memory})]);
    let is_unpublished =
        UNPUBLISHED.iter().any(|name| template.image.starts_with(name)) && !template.image.contains('@');
    json!({
        "restartPolicy": "Never",
        "serviceAccountName": template.service_account,
        "terminationGracePeriodSeconds": GRACE,
        "hostNetwork": template.host_network,
        "dnsPolicy": if template.host_network { "ClusterFirstWithHostNet" } else { "ClusterFirst" },
        "enableServiceLinks": false,
        "securityContext": {"runAsNonRoot": true, "seccompProfile": {"type": "RuntimeDefault"}},
        "containers": [{
            "name": CONTAINER,
            "image": template.image,
            "imagePullPolicy": if is_unpublished { "Never" } else { "IfNotPresent" },
            "args": arguments,
            "env": environment.collect::<Vec<_>>(),
            "terminationMessagePolicy": "FallbackToLogsOnError",
            "securityContext": {
                "allowPrivilegeEscalation": false,
                "readOnlyRootFilesystem": true,
                "capabilities": {"drop": ["ALL"]},
            },
            "resources": {
                "requests": {"cpu": "100m", "memory": "64Mi"},
                "limits": {"memory": memory},
            },
            "volumeMounts": mounts.collect::<Vec<_>>(),
        }],
        "volumes": volumes,
    })
}

/// One directory of the run's Secret. Its address is required, so that pods wait until the Secret exists.
fn volume(directory: &str, secret: &str) -> Value {
    let [address, others @ ..] = files::KEYS;
    let sources = match directory == PLAN_FILE.0 {
        true => vec![secret_projection(directory, secret, &[PLAN_FILE.1], false)],
        false => vec![
            secret_projection(directory, secret, &[address], false),
            secret_projection(directory, secret, &others, true),
        ],
    };
    json!({
        "name": directory,
        "projected": {
            // The user of the pod is not known. Only the worker's container mounts the files.
            "defaultMode": 0o444,
            "sources": sources,
        },
    })
}

fn secret_projection(directory: &str, secret: &str, files: &[&str], optional: bool) -> Value {
    let items: Vec<Value> =
        files.iter().map(|file| json!({"key": key_of(directory, file), "path": file})).collect();
    json!({"secret": {"name": secret, "items": items, "optional": optional}})
}

#[cfg(test)]
mod tests {
    use redrive_brokers::rabbitmq::Endpoint;

    use super::*;

    fn replay() -> DlqReplay {
        serde_json::from_value(json!({
            "apiVersion": "redrive.dev/v1alpha1", "kind": "DlqReplay",
            "metadata": {"name": "r", "namespace": "shop", "uid": "dcb4e07b-1e86-4c1f-8d55-9ab2a4a6d3e1"},
            "spec": {"pipelineRef": {"name": "orders"}, "justification": "the fix is deployed", "deadline": "2h"},
        }))
        .unwrap()
    }

    fn template() -> JobTemplate {
        JobTemplate {
            namespace: "redrive-system".to_owned(),
            image: "redrive:1".to_owned(),
            service_account: "redrive-replay-worker".to_owned(),
            memory: 512,
            host_network: false,
            environment: vec![("REDRIVE_LOG_FORMAT".to_owned(), "json".to_owned())],
            allow_local_brokers: false,
            pod: WorkerPodTemplate::default(),
        }
    }

    fn endpoint() -> Endpoint {
        let secret =
            [("uri", "http://rabbit:15672"), ("username", "geheim-user"), ("password", "geheim-password")];
        let secret = secret.map(|(key, value)| (key.to_owned(), value.as_bytes().to_vec()));
        Endpoint::from_secret(&secret.into()).unwrap()
    }

    #[test]
    fn job_is_named_by_uid_and_runs_ten_minutes_beyond_the_deadline() {
        let job = manifest(&template(), &replay(), None).unwrap();
        assert_eq!(job.metadata.name.as_deref(), Some("redrive-replay-dcb4e07b-1e86-4c1f-8d55-9ab2a4a6d3e1"));
        assert_eq!(job.spec.unwrap().active_deadline_seconds, Some(7_200 + 600));
    }

    #[test]
    fn job_is_outdated_once_the_pod_template_has_changed() {
        let job = manifest(&template(), &replay(), None).unwrap();
        let corrected =
            JobTemplate { pod: "spec: {imagePullSecrets: [{name: pull}]}".parse().unwrap(), ..template() };
        assert!(template().has_created(&job) && !corrected.has_created(&job));
    }

    #[test]
    fn no_credential_is_in_the_job() {
        let stream = AuditAddress { endpoint: endpoint().into(), location: "audit".to_owned() };
        let text = json!(manifest(&template(), &replay(), Some(&stream)).unwrap()).to_string();
        assert!(text.contains("--audit-vhost=audit"), "{text}");
        assert!(!text.contains("geheim"), "{text}");
        assert!(text.contains(r#""env":[{"name":"REDRIVE_LOG_FORMAT","value":"json"},"#), "{text}");
        assert_eq!(text.matches("512Mi").count(), 2, "the pod and the worker know the limit: {text}");
    }

    #[test]
    fn a_pod_template_adds_to_the_pod() {
        let pod = "{metadata: {labels: {team: a}}, spec: {containers: [{name: worker, resources: {limits: {cpu: 1}}}]}}";
        let template = JobTemplate { pod: pod.parse().unwrap(), host_network: true, ..template() };
        let job = json!(manifest(&template, &replay(), None).unwrap());
        let labels = &job["metadata"]["labels"];
        let pod = &job["spec"]["template"]["spec"];
        assert_eq!((&labels["team"], &labels[LABEL_NAME]), (&json!("a"), &json!("r")));
        assert_eq!(pod["containers"][0]["resources"]["limits"], json!({"cpu": "1", "memory": "512Mi"}));
        assert_eq!(
            (&pod["containers"][0]["image"], &pod["restartPolicy"]),
            (&json!("redrive:1"), &json!("Never"))
        );
        assert_eq!(pod["dnsPolicy"], "ClusterFirstWithHostNet");
    }

    #[rstest::rstest]
    #[case("ghcr.io/redrive/redrive:0.1.0", "Never")]
    #[case("redrive/redrive:0.1.0", "Never")]
    #[case("ghcr.io/redrive/redrive:0.1.0@sha256:0123", "IfNotPresent")]
    #[case("registry.example.com/redrive/redrive:0.1.0", "IfNotPresent")]
    fn an_unpublished_image_is_never_pulled(#[case] image: &str, #[case] policy: &str) {
        let template = JobTemplate { image: image.to_owned(), ..template() };
        assert_eq!(pod(&template, &[], &[], "")["containers"][0]["imagePullPolicy"], policy);
    }

    #[test]
    fn a_pod_template_sets_the_pull_policy() {
        let pod = "spec: {containers: [{name: worker, imagePullPolicy: Always}]}".parse().unwrap();
        let template = JobTemplate { image: "ghcr.io/redrive/redrive:0.1.0".to_owned(), pod, ..template() };
        let job = json!(manifest(&template, &replay(), None).unwrap());
        assert_eq!(job["spec"]["template"]["spec"]["containers"][0]["imagePullPolicy"], "Always");
    }

    #[test]
    fn every_file_of_a_connection_is_mounted() {
        let text = volume("audit", "s").to_string();
        for key in ["uri", "amqpUri", "username", "password", "token", "ca.crt", "tls.crt", "tls.key"] {
            assert!(text.contains(&format!("\"audit.{key}\"")), "{key}: {text}");
        }
    }
}
