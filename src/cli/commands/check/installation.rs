//! Checks that all parts of an installation exist and work together.

use std::collections::BTreeMap;

use k8s_openapi::api::apps::v1::Deployment;
use k8s_openapi::api::authorization::v1::{
    ResourceAttributes, SelfSubjectAccessReview, SelfSubjectAccessReviewSpec,
};
use k8s_openapi::api::core::v1::Secret;
use kube::api::{ListParams, PostParams};
use kube::{Api, ResourceExt as _};
use redrive_brokers::address_guard::AddressGuard;
use redrive_brokers::audit_address::AuditAddress;
use redrive_brokers::interface::{BrokerError, RecordStreamError};
use redrive_brokers::rabbitmq::{Management, amqp};
use redrive_resources::{GROUP, RetryPipeline};
use redrive_topology::finding::Severity;

use super::consumers::not_ready;
use super::part::{CheckedPart, PartState, ready_pods};
use crate::actions::access::cluster::Connected;
use crate::actions::access::port_forward::ReachedBroker;
use crate::actions::error::{ActionError, chain, explain};
use crate::cli::cluster::{ClusterError, answered};
use crate::cli::commands::version;
use crate::cli::flags::broker_access::{BrokerAccess, BrokerAccessError};
use crate::controller::check_crds_once;
use crate::controller::dlq_replay::verifiability;
use crate::kubernetes::connection_secret::{ConnectionSecretError, InvalidConnection, read_any_endpoint};

/// The maximum number of broker connections that are checked.
const MAX_BROKERS: usize = 20;

/// The maximum number of listed pipelines that are not Ready. The rest are only counted.
const MAX_LISTED_PIPELINES: usize = 10;

/// The verb and resource to check, and the role that grants them.
const RIGHTS: [(&str, &str, &str); 4] = [
    ("get", "retrypipelines", "redrive-viewer"),
    ("update", "retrypipelines", "redrive-pipeline-editor"),
    ("create", "dlqreplays", "redrive-requester"),
    ("approve", "dlqreplays", "redrive-approver"),
];

/// Why an operator's audit stream does not work.
#[derive(Debug, thiserror::Error)]
enum AuditStreamCheckError {
    #[error(transparent)]
    ReadSecret(#[from] ActionError),
    #[error(transparent)]
    InvalidSecret(#[from] InvalidConnection),
    #[error(transparent)]
    Append(#[from] RecordStreamError),
}

/// Which listener of a broker does not respond.
#[derive(Debug, thiserror::Error)]
enum BrokerCheckError {
    #[error("management API: {source}{remedy}")]
    Management { source: BrokerError, remedy: &'static str },
    #[error("AMQP: {0}: if AMQP has another address, put it into the Secret's key amqpUri")]
    Amqp(#[source] BrokerError),
    #[error(transparent)]
    OtherProduct(BrokerError),
}

pub(super) async fn check(cluster: &Connected, access: &BrokerAccess) -> Vec<CheckedPart> {
    let (crds, policies, rights, operators, consoles, pipelines) = futures::join!(
        crds(cluster),
        admission_policies(cluster),
        rights(cluster),
        operators(cluster),
        super::console::check(cluster),
        pipelines(cluster, access)
    );
    [crds, policies, rights].into_iter().chain(operators).chain(consoles).chain(pipelines).collect()
}

async fn crds(cluster: &Connected) -> CheckedPart {
    let served = check_crds_once(&cluster.client).await;
    let served = served.map(|()| "they have all fields of this version".to_owned());
    CheckedPart::of("CRDs", served.map_err(|error| explain(&error)))
}

async fn admission_policies(cluster: &Connected) -> CheckedPart {
    let part = "admission policies";
    match verifiability::verify(&cluster.client).await {
        Ok(result) if result.is_verified() => CheckedPart::new(part, PartState::Works, result.to_string()),
        Ok(result) if result.is_unreadable() => {
            CheckedPart::new(part, PartState::NotChecked, "you may not read them")
        }
        Ok(result) => CheckedPart::new(part, PartState::Problem, result.to_string()),
        Err(error) => CheckedPart::new(part, PartState::Problem, chain(&error)),
    }
}

/// Checks the caller's permissions in the namespace.
async fn rights(cluster: &Connected) -> CheckedPart {
    let mut allowed = Vec::new();
    let mut refused = Vec::new();
    for (verb, resource, role) in RIGHTS {
        let action = format!("{verb} {resource}");
        match is_allowed(cluster, verb, resource).await {
            Ok(true) => allowed.push(action),
            Ok(false) => refused.push(format!("{action} (role {role})")),
            Err(why) => return CheckedPart::new("your rights", PartState::NotChecked, why),
        }
    }
    let list = |actions: &[String]| match actions.is_empty() {
        true => "nothing".to_owned(),
        false => actions.join(", "),
    };
    let namespace = &cluster.namespace;
    let message = match refused.is_empty() {
        true => format!("in the namespace {namespace} you may {}", list(&allowed)),
        false => {
            format!("in the namespace {namespace} you may {}, but not {}", list(&allowed), list(&refused))
        }
    };
    CheckedPart::new("your rights", PartState::Works, message)
}

async fn is_allowed(cluster: &Connected, verb: &str, resource: &str) -> Result<bool, ClusterError> {
    let attributes = ResourceAttributes {
        group: Some(GROUP.to_owned()),
        resource: Some(resource.to_owned()),
        verb: Some(verb.to_owned()),
        namespace: Some(cluster.namespace.clone()),
        ..ResourceAttributes::default()
    };
    let spec = SelfSubjectAccessReviewSpec { resource_attributes: Some(attributes), ..Default::default() };
    let review = SelfSubjectAccessReview { spec, ..Default::default() };
    let reviews = Api::<SelfSubjectAccessReview>::all(cluster.client.clone());
    let review = answered(reviews.create(&PostParams::default(), &review)).await?;
    Ok(review.status.is_some_and(|status| status.allowed))
}

/// Each operator that the chart has installed, its audit stream and its replay workers.
async fn operators(cluster: &Connected) -> Vec<CheckedPart> {
    match version::deployments(cluster).await {
        Err(why) => vec![CheckedPart::new("operator", PartState::NotChecked, why)],
        Ok(found) if found.is_empty() => {
            let message = "no Deployment from the Helm chart was found; other installations are not checked";
            vec![CheckedPart::new("operator", PartState::NotChecked, message)]
        }
        Ok(found) => {
            let mut parts = Vec::new();
            for deployment in &found {
                parts.push(CheckedPart::of("operator", ready_pods(deployment, version::SELECTOR)));
                parts.push(audit_stream(cluster, deployment).await);
                parts.push(super::worker::check(cluster, deployment).await);
            }
            parts
        }
    }
}

async fn connect_to_audit_broker(address: &AuditAddress, guard: &AddressGuard) -> Result<(), BrokerError> {
    let Some(endpoint) = address.endpoint.rabbitmq() else {
        return address.endpoint.client(guard.clone()).id().await.map(drop);
    };
    let connection =
        amqp::connect_small(endpoint, guard, &address.location, "redrive check", amqp::SMALL_FRAME).await?;
    amqp::close(&connection).await;
    Ok(())
}

async fn audit_stream(cluster: &Connected, deployment: &Deployment) -> CheckedPart {
    let part = "audit stream";
    let Some((location, name)) = version::audit_settings(deployment) else {
        let message = "none: each replay keeps its first records in its status (chart value replays.audit)";
        return CheckedPart::new(part, PartState::NotChecked, message);
    };
    let namespace = deployment.namespace().unwrap_or_default();
    let secrets = Api::<Secret>::namespaced(cluster.client.clone(), &namespace);
    let check = async {
        let endpoint = match read_any_endpoint(&secrets, &name).await {
            Ok(endpoint) => endpoint,
            Err(ConnectionSecretError::Invalid(error)) => return Err(error.into()),
            Err(ConnectionSecretError::Request { name, source }) => match *source {
                kube::Error::Api(status) if status.code == 403 => {
                    let message = format!("you may not read the Secret {namespace}/{name}");
                    return Ok(CheckedPart::new(part, PartState::NotChecked, message));
                }
                error => return Err(ActionError::from(error).into()),
            },
        };
        let guard = AddressGuard::new(true, []);
        let address = AuditAddress { endpoint, location };
        let connected = connect_to_audit_broker(&address, &guard).await;
        if let Err(error @ (BrokerError::Unreachable { .. } | BrokerError::Timeout { .. })) = connected {
            let message =
                format!("{error}. If only pods reach it, the plan of a replay checks it: use --dry-run");
            return Ok(CheckedPart::new(part, PartState::NotChecked, message));
        }
        let stream = address.to_client(&guard);
        stream.check().await?;
        if let Some(mut finding) = stream.compare_durability().await? {
            if finding.severity != Severity::Error {
                finding.message = format!("{address} accepts records, but {}", finding.message);
            }
            return Ok(CheckedPart::of_finding(part, &finding));
        }
        Ok(CheckedPart::new(part, PartState::Works, format!("{address} accepts records")))
    };
    check.await.unwrap_or_else(|error: AuditStreamCheckError| {
        CheckedPart::new(part, PartState::Problem, format!("Secret {namespace}/{name}: {error}"))
    })
}

/// The number of Ready pipelines, and why the others are not Ready.
fn readiness(pipelines: &[RetryPipeline], namespace: &str) -> Vec<CheckedPart> {
    let problems = Vec::from_iter(pipelines.iter().filter_map(|pipeline| {
        Some(CheckedPart::of(&format!("pipeline {}", pipeline.name_any()), Err(not_ready(pipeline)?)))
    }));
    let total = pipelines.len();
    let ready = format!("{} of {total} in the namespace {namespace} are Ready", total - problems.len());
    let (state, message) = match (total, problems.len()) {
        (0, _) => (PartState::NotChecked, format!("the namespace {namespace} has none")),
        (_, 0) => (PartState::Works, ready),
        _ => (PartState::Problem, ready),
    };
    let listed = problems.into_iter().take(MAX_LISTED_PIPELINES);
    std::iter::once(CheckedPart::new("pipelines", state, message)).chain(listed).collect()
}

/// The namespace's pipelines, and their brokers with each vhost.
async fn pipelines(cluster: &Connected, access: &BrokerAccess) -> Vec<CheckedPart> {
    let pipelines = match answered(cluster.api::<RetryPipeline>().list(&ListParams::default())).await {
        Ok(pipelines) => pipelines.items,
        Err(why) => {
            return ["pipelines", "brokers"]
                .map(|part| CheckedPart::new(part, PartState::NotChecked, &why))
                .into();
        }
    };
    let distinct: BTreeMap<(String, String), &RetryPipeline> = pipelines
        .iter()
        .map(|pipeline| ((format!("{:?}", pipeline.spec.broker), pipeline.spec.vhost().to_owned()), pipeline))
        .collect();
    let mut parts = readiness(&pipelines, &cluster.namespace);
    parts.extend(
        pipelines.iter().filter_map(super::pipeline_report::reported_problem).take(MAX_LISTED_PIPELINES),
    );
    parts.extend(
        pipelines.iter().filter_map(super::pipeline_report::collector_problem).take(MAX_LISTED_PIPELINES),
    );
    parts.extend(super::on_call::check(&pipelines));
    for pipeline in distinct.values().take(MAX_BROKERS) {
        let part = format!("broker of {}", pipeline.name_any());
        parts.push(broker(cluster, access, pipeline, &part).await);
    }
    if distinct.len() > MAX_BROKERS {
        let message = format!("{} more are not checked", distinct.len() - MAX_BROKERS);
        parts.push(CheckedPart::new("brokers", PartState::NotChecked, message));
    }
    parts
}

async fn broker(
    cluster: &Connected,
    access: &BrokerAccess,
    pipeline: &RetryPipeline,
    part: &str,
) -> CheckedPart {
    // A tenant's spec must not put the user's own AWS identity to use.
    if pipeline.spec.broker.role_arn().is_some() {
        return CheckedPart::new(
            part,
            PartState::NotChecked,
            "only the operator can assume the pipeline's role",
        );
    }
    let remedy = if access.is_given() { "" } else { UNREACHABLE };
    match access.reach_with(cluster, pipeline, &pipeline.spec.broker).await {
        Ok(broker) => {
            let answer = answers(&broker, pipeline.spec.vhost(), remedy).await;
            let connection_note = access.connection_note(&pipeline.spec.broker);
            CheckedPart::of(part, answer.map_err(|error| broker.explain(error) + &connection_note))
        }
        Err(ActionError::Forbidden(why)) => CheckedPart::new(part, PartState::NotChecked, why),
        Err(error) => CheckedPart::new(part, PartState::Problem, BrokerAccessError::from_credentials(error)),
    }
}

/// The remedy if the address in the Secret is unreachable.
const UNREACHABLE: &str = ": if only pods reach this address, forward its port and add --broker; if it is wrong, correct `uri` in the Secret";

/// Checks that a broker responds over HTTP and AMQP. `remedy` is appended if the management API is unreachable.
async fn answers(
    broker: &ReachedBroker,
    vhost: &str,
    remedy: &'static str,
) -> Result<String, BrokerCheckError> {
    let guard = &broker.guard;
    let Some(endpoint) = broker.endpoint.rabbitmq() else {
        broker.client().id().await.map_err(BrokerCheckError::OtherProduct)?;
        return Ok(format!("{} answers", broker.endpoint.base_url()));
    };
    let management = async {
        let management = Management::new(endpoint, guard.clone())?;
        let version = management.overview().await?.version;
        // The user needs rights in the vhost for this.
        management.default_queue_type(vhost).await?;
        Ok(version)
    };
    let version = management.await.map_err(|error: BrokerError| {
        let is_unreachable = matches!(error, BrokerError::Unreachable { .. } | BrokerError::Timeout { .. });
        BrokerCheckError::Management { source: error, remedy: if is_unreachable { remedy } else { "" } }
    })?;
    let connection = amqp::connect_small(endpoint, guard, vhost, "redrive check", amqp::SMALL_FRAME).await;
    let connection = connection.map_err(BrokerCheckError::Amqp)?;
    amqp::close(&connection).await;
    Ok(format!("RabbitMQ {version} answers over HTTP and AMQP, vhost {vhost}"))
}
