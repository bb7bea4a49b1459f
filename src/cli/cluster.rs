//! Access to the Kubernetes cluster with the same flags as kubectl, and errors of the API server
//! as plain sentences.

use std::error::Error;
use std::io::ErrorKind;
use std::path::PathBuf;
use std::sync::OnceLock;

use http::{HeaderName, HeaderValue};
use k8s_openapi::api::authentication::v1::SelfSubjectReview;
use kube::api::PostParams;
use kube::config::{KubeConfigOptions, Kubeconfig, KubeconfigError};
use kube::core::Status;
use kube::{Api, Client, Config};

use super::causes::chain;
use crate::ops::kubernetes::{self, apply_no_proxy};

/// The address of the API server, for errors. A command talks to one cluster.
static API_SERVER: OnceLock<String> = OnceLock::new();

/// Flags that choose the cluster and the namespace.
#[derive(Clone, Debug, Default, clap::Args)]
#[command(next_help_heading = "Cluster")]
pub(super) struct Cluster {
    /// The namespace. Default: that of the kubeconfig's context.
    #[arg(short, long, value_name = "NAMESPACE")]
    pub(super) namespace: Option<String>,

    #[command(flatten)]
    access: ClusterAccess,
}

/// Flags that choose the cluster and the user.
#[derive(Clone, Debug, Default, clap::Args)]
#[command(next_help_heading = "Cluster")]
pub(super) struct ClusterAccess {
    /// The kubeconfig's context. Default: its current one.
    #[arg(long, value_name = "NAME")]
    context: Option<String>,

    /// The kubeconfig. Default: $KUBECONFIG, then ~/.kube/config.
    #[arg(long, value_name = "FILE")]
    kubeconfig: Option<PathBuf>,

    /// The user to impersonate.
    #[arg(long = "as", value_name = "USER")]
    impersonated: Option<String>,
}

/// A client for the cluster, and the namespace that the command works in.
pub(super) struct Connected {
    pub(super) client: Client,
    pub(super) namespace: String,
}

/// The namespace of manifests that name none.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct DefaultNamespace {
    pub(super) name: String,
    /// Whether `--namespace` names it: manifests can't name another one then.
    pub(super) is_required: bool,
}

impl DefaultNamespace {
    /// That of the pod in which the command runs, or `default`.
    fn of_pod() -> Self {
        match Config::incluster() {
            Ok(config) => Self { name: config.default_namespace, is_required: false },
            Err(_) => Self::default(),
        }
    }
}

impl Default for DefaultNamespace {
    fn default() -> Self {
        Self { name: "default".to_owned(), is_required: false }
    }
}

impl Cluster {
    /// The namespace that `kubectl apply` would take. Without a kubeconfig it is `default`.
    pub(super) fn default_namespace(&self) -> Result<DefaultNamespace, String> {
        if let Some(name) = &self.namespace {
            return Ok(DefaultNamespace { name: name.clone(), is_required: true });
        }
        let ClusterAccess { context: wanted, kubeconfig, .. } = &self.access;
        let config = match kubeconfig {
            Some(file) => Kubeconfig::read_from(file),
            None => Kubeconfig::read(),
        };
        let config = match config {
            Ok(config) => config,
            Err(error) if kubeconfig.is_some() || wanted.is_some() => return Err(chain(&error)),
            Err(_) => return Ok(DefaultNamespace::of_pod()),
        };
        let current = wanted.as_ref().or(config.current_context.as_ref());
        let context = config.contexts.iter().find(|context| Some(&context.name) == current);
        if let (Some(name), None) = (wanted, context) {
            return Err(format!("the kubeconfig has no context {name:?}"));
        }
        let namespace = context.and_then(|context| context.context.as_ref()?.namespace.clone());
        let namespace = namespace.filter(|name| !name.is_empty());
        Ok(namespace
            .map_or_else(DefaultNamespace::default, |name| DefaultNamespace { name, is_required: false }))
    }

    /// Reads the kubeconfig. Nothing is sent yet.
    pub(super) async fn connect(&self) -> Result<Connected, String> {
        let config = self.access.config().await?;
        let namespace = self.namespace.clone().unwrap_or_else(|| config.default_namespace.clone());
        let client = kubernetes::client(config).map_err(|error| chain(&error))?;
        Ok(Connected { client, namespace })
    }
}

impl ClusterAccess {
    /// How the API server is reached. Nothing is sent yet.
    pub(super) async fn config(&self) -> Result<Config, String> {
        let mut config = apply_no_proxy(self.configured().await?);
        let _ = API_SERVER.set(config.cluster_url.to_string());
        if let Some(user) = &self.impersonated {
            let user = HeaderValue::from_str(user).map_err(|_| format!("--as: {user:?} is no user name"))?;
            config.headers.push((HeaderName::from_static("impersonate-user"), user));
        }
        Ok(config)
    }

    async fn configured(&self) -> Result<Config, String> {
        let options = KubeConfigOptions { context: self.context.clone(), ..KubeConfigOptions::default() };
        match &self.kubeconfig {
            Some(file) => {
                let read = Kubeconfig::read_from(file).map_err(|error| chain(&error))?;
                Config::from_custom_kubeconfig(read, &options).await.map_err(|error| chain(&error))
            }
            None if self.context.is_some() => {
                Config::from_kubeconfig(&options).await.map_err(|error| chain(&error))
            }
            None => {
                Config::infer().await.map_err(|error| missing_kubeconfig().unwrap_or_else(|| chain(&error)))
            }
        }
    }
}

/// The error outside a pod, if there is no kubeconfig.
fn missing_kubeconfig() -> Option<String> {
    let is_in_pod = std::env::var_os("KUBERNETES_SERVICE_HOST").is_some();
    match Kubeconfig::read() {
        Err(KubeconfigError::ReadConfig(error, file))
            if error.kind() == ErrorKind::NotFound && !is_in_pod =>
        {
            Some(format!("there is no kubeconfig at {}: set KUBECONFIG or --kubeconfig", file.display()))
        }
        _ => None,
    }
}

impl Connected {
    /// Resources of a kind in the namespace.
    pub(super) fn api<K>(&self) -> Api<K>
    where
        K: kube::Resource<Scope = kube::core::NamespaceResourceScope>,
        K::DynamicType: Default,
    {
        Api::namespaced(self.client.clone(), &self.namespace)
    }

    /// The user name under which the API server knows the caller.
    pub(super) async fn own_name(&self) -> Result<String, String> {
        let reviews = Api::<SelfSubjectReview>::all(self.client.clone());
        let review = answered(reviews.create(&PostParams::default(), &SelfSubjectReview::default())).await?;
        review
            .status
            .and_then(|status| status.user_info)
            .and_then(|user| user.username)
            .filter(|name| !name.is_empty())
            .ok_or_else(|| "the API server does not report your user name: log in first".to_owned())
    }
}

/// The API server's answer, or its error as one sentence.
pub(super) async fn answered<T>(answer: impl Future<Output = Result<T, kube::Error>>) -> Result<T, String> {
    answer.await.map_err(|error| sentence(&error))
}

/// An error with its causes, in plain words if the cause is a call of the API server.
pub(super) fn explain(error: &dyn Error) -> String {
    match error.source().and_then(|cause| cause.downcast_ref()) {
        Some(cause) => format!("{error}: {}", sentence(cause)),
        None => chain(error),
    }
}

fn sentence(error: &kube::Error) -> String {
    match error {
        kube::Error::Api(status) => refusal(status),
        kube::Error::Service(_) | kube::Error::HyperError(_) => {
            let mut cause: &dyn Error = error;
            while let Some(deeper) = cause.source() {
                cause = deeper;
            }
            let address = API_SERVER.get().map_or("", String::as_str);
            format!("the API server {address} can't be reached: {cause}")
        }
        other => chain(other),
    }
}

/// The part of an error that was written for users, without the API server's technical prefix.
pub(super) fn refusal(status: &Status) -> String {
    // Of an admission policy: `… is forbidden: ValidatingAdmissionPolicy '…' with binding '…' denied request: …`
    if let Some((_, sentence)) = status.message.split_once(" denied request: ") {
        return sentence.to_owned();
    }
    let mut causes: Vec<String> = status
        .details
        .iter()
        .flat_map(|details| &details.causes)
        // The API server adds this cause when the others kept it from checking further rules.
        .filter(|cause| !cause.message.contains("some validation rules were not checked"))
        .map(|cause| match without_value(&cause.message) {
            sentence if cause.field.is_empty() || cause.field == "spec" => sentence.to_owned(),
            sentence => format!("{}: {sentence}", cause.field),
        })
        .collect();
    causes.sort();
    causes.dedup();
    if !causes.is_empty() {
        return causes.join("; ");
    }
    if status.code == 404 && status.message.contains("page not found") {
        return "the cluster has no CRD for this kind: install the CRDs with `redrive crds | kubectl apply -f -`"
            .to_owned();
    }
    // A permission is missing: `dlqreplays.redrive.dev "…" is forbidden: User "…" cannot …`
    match status.message.split_once(" is forbidden: ") {
        Some((_, sentence)) => sentence.to_owned(),
        None => status.message.clone(),
    }
}

/// `Invalid value: "…": names that …` without the value, which the user knows.
fn without_value(message: &str) -> &str {
    let Some(rest) = message.strip_prefix("Invalid value: ") else { return message };
    if rest.starts_with('"') {
        return rest.split_once("\": ").map_or(rest, |(_, sentence)| sentence);
    }
    match rest.split_once(": ") {
        Some((number, sentence)) if number.parse::<f64>().is_ok() => sentence,
        _ => rest,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    fn described(status: serde_json::Value) -> String {
        refusal(&serde_json::from_value(status).unwrap())
    }

    #[test]
    fn a_policy_speaks_for_itself() {
        let message = "dlqreplays.redrive.dev \"a\" is forbidden: ValidatingAdmissionPolicy 'p' with binding 'b' \
                       denied request: the requester may not approve their own replay: let another user approve";
        let found = described(json!({"status": "Failure", "code": 422, "message": message}));
        assert_eq!(found, "the requester may not approve their own replay: let another user approve");
    }

    #[test]
    fn a_schema_names_fields_and_repeats_no_value() {
        let found = described(json!({
            "status": "Failure", "code": 422, "message": "DlqReplay.redrive.dev \"a\" is invalid: […]",
            "details": {"causes": [
                {"field": "spec.pace.batch", "message": "Invalid value: 0: spec.pace.batch in body should be greater than or equal to 1"},
                {"field": "spec", "message": "Invalid value: from and to are the same queue: choose another target"},
                {"field": "<nil>", "message": "Invalid value: null: some validation rules were not checked because …"},
            ]},
        }));
        let wanted = "from and to are the same queue: choose another target; \
                      spec.pace.batch: spec.pace.batch in body should be greater than or equal to 1";
        assert_eq!(found, wanted);
    }

    #[test]
    fn missing_rights_are_named_without_the_object() {
        let message = "dlqreplays.redrive.dev is forbidden: User \"a\" cannot create resource \"dlqreplays\" in API \
                       group \"redrive.dev\" in the namespace \"shop\"";
        let found = described(json!({"status": "Failure", "code": 403, "message": message}));
        assert!(found.starts_with("User \"a\" cannot create"), "{found}");
    }

    #[test]
    fn a_cluster_without_the_definitions_is_told_apart() {
        let found = described(json!({"status": "Failure", "code": 404, "message": "404 page not found\n"}));
        assert!(found.contains("install the CRDs"), "{found}");
        let message = "dlqreplays.redrive.dev \"a\" not found";
        assert_eq!(described(json!({"status": "Failure", "code": 404, "message": message})), message);
    }
}
