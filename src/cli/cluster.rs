//! Access to the Kubernetes cluster with the same flags as kubectl.

use std::io::ErrorKind;
use std::path::PathBuf;

use http::{HeaderName, HeaderValue};
use kube::Config;
use kube::config::{InferConfigError, KubeConfigOptions, Kubeconfig, KubeconfigError};
use redrive_brokers::interface::Capabilities;
use redrive_resources::RetryPipeline;
use redrive_topology::formatting::shell_word;

use super::render::escape::lines;
use crate::actions::access::cluster::Connected;
use crate::actions::access::missing;
use crate::actions::error::{API_SERVER, ActionError, chain};
use crate::ops::kubernetes::{self, apply_no_proxy};

/// Why the cluster can't be reached, or has refused a request.
#[derive(Debug, thiserror::Error)]
pub(super) enum ClusterError {
    #[error("there is no kubeconfig at {}: set KUBECONFIG or --kubeconfig", .0.display())]
    MissingKubeconfig(PathBuf),
    #[error("{}", chain(.0))]
    Kubeconfig(#[source] Box<KubeconfigError>),
    #[error("{}", chain(.0))]
    InferConfig(#[source] Box<InferConfigError>),
    #[error("the kubeconfig has no context {0:?}")]
    MissingContext(String),
    #[error("--as: {0:?} is not a user name")]
    InvalidUser(String),
    #[error("{}", chain(.0))]
    Client(#[source] Box<kube::Error>),
    #[error(transparent)]
    Request(ActionError),
    #[error("{}", lines(&.0.to_string()))]
    Pipeline(#[source] ActionError),
}

impl From<KubeconfigError> for ClusterError {
    fn from(error: KubeconfigError) -> Self {
        Self::Kubeconfig(Box::new(error))
    }
}

/// Flags that choose the cluster and the namespace.
#[derive(Clone, Debug, Default, clap::Args)]
#[command(next_help_heading = "Cluster")]
pub(super) struct Cluster {
    /// The namespace. Default: the namespace of the kubeconfig context.
    #[arg(short, long, value_name = "NAMESPACE")]
    pub(super) namespace: Option<String>,

    #[command(flatten)]
    access: ClusterAccess,
}

/// Flags that choose the cluster and the user.
#[derive(Clone, Debug, Default, clap::Args)]
#[command(next_help_heading = "Cluster")]
pub(super) struct ClusterAccess {
    /// The kubeconfig context to use. Default: the current context.
    #[arg(long, value_name = "NAME")]
    context: Option<String>,

    /// The kubeconfig. Default: $KUBECONFIG, then ~/.kube/config.
    #[arg(long, value_name = "FILE")]
    kubeconfig: Option<PathBuf>,

    /// The user to impersonate.
    #[arg(long = "as", value_name = "USER")]
    impersonated: Option<String>,
}

/// The namespace of manifests that name none.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct DefaultNamespace {
    pub(super) name: String,
    /// Whether `--namespace` sets it. Manifests must then not name another namespace.
    pub(super) is_required: bool,
}

impl DefaultNamespace {
    /// The namespace of the pod in which the command runs, or `default` outside a pod.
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
    /// Completes a text that ends with a kubectl command, so that the command reaches the same cluster.
    pub(super) fn with_kubectl_flags(&self, text: impl std::fmt::Display) -> String {
        let flags = self.flags().into_iter().filter(|(flag, _)| *flag != "-n");
        let flags: String = flags.map(|(flag, value)| format!(" {flag} {}", shell_word(&value))).collect();
        super::render::escape::lines(&format!("{text}{flags}"))
    }

    /// The namespace that `kubectl apply` would use. Without a kubeconfig it is the pod's namespace or `default`.
    pub(super) fn default_namespace(&self) -> Result<DefaultNamespace, ClusterError> {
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
            Err(error) if kubeconfig.is_some() || wanted.is_some() => return Err(error.into()),
            Err(_) => return Ok(DefaultNamespace::of_pod()),
        };
        let current = wanted.as_ref().or(config.current_context.as_ref());
        let context = config.contexts.iter().find(|context| Some(&context.name) == current);
        if let (Some(name), None) = (wanted, context) {
            return Err(ClusterError::MissingContext(name.clone()));
        }
        let namespace = context.and_then(|context| context.context.as_ref()?.namespace.clone());
        let namespace = namespace.filter(|name| !name.is_empty());
        Ok(namespace
            .map_or_else(DefaultNamespace::default, |name| DefaultNamespace { name, is_required: false }))
    }

    /// The flags that the user has given, to repeat them in a suggested command.
    pub(super) fn flags(&self) -> Vec<(&'static str, String)> {
        let ClusterAccess { context, kubeconfig, impersonated } = &self.access;
        let kubeconfig = kubeconfig.as_ref().map(|file| file.display().to_string());
        let flags = [
            ("-n", &self.namespace),
            ("--context", context),
            ("--kubeconfig", &kubeconfig),
            ("--as", impersonated),
        ];
        flags.into_iter().filter_map(|(flag, value)| Some((flag, value.clone()?))).collect()
    }

    /// Reads the kubeconfig. Nothing is sent yet.
    pub(super) async fn connect(&self) -> Result<Connected, ClusterError> {
        let config = self.access.config().await?;
        let namespace = self.namespace.clone().unwrap_or_else(|| config.default_namespace.clone());
        let client = kubernetes::client(config).map_err(|error| ClusterError::Client(Box::new(error)))?;
        Ok(Connected { client, namespace })
    }
}

impl ClusterAccess {
    /// The client configuration for the API server. Sends no request.
    pub(super) async fn config(&self) -> Result<Config, ClusterError> {
        let mut config = apply_no_proxy(self.configured().await?);
        let _ = API_SERVER.set(config.cluster_url.to_string());
        if let Some(user) = &self.impersonated {
            let user = HeaderValue::from_str(user).map_err(|_| ClusterError::InvalidUser(user.clone()))?;
            config.headers.push((HeaderName::from_static("impersonate-user"), user));
        }
        Ok(config)
    }

    async fn configured(&self) -> Result<Config, ClusterError> {
        let options = KubeConfigOptions { context: self.context.clone(), ..KubeConfigOptions::default() };
        match &self.kubeconfig {
            Some(file) => {
                let read = Kubeconfig::read_from(file)?;
                Ok(Config::from_custom_kubeconfig(read, &options).await?)
            }
            None if self.context.is_some() => Ok(Config::from_kubeconfig(&options).await?),
            None => Config::infer().await.map_err(|error| match missing_kubeconfig() {
                Some(file) => ClusterError::MissingKubeconfig(file),
                None => ClusterError::InferConfig(Box::new(error)),
            }),
        }
    }
}

/// The path of the kubeconfig, if it does not exist and the command runs outside a pod.
fn missing_kubeconfig() -> Option<PathBuf> {
    let is_in_pod = std::env::var_os("KUBERNETES_SERVICE_HOST").is_some();
    match Kubeconfig::read() {
        Err(KubeconfigError::ReadConfig(error, file))
            if error.kind() == ErrorKind::NotFound && !is_in_pod =>
        {
            Some(file)
        }
        _ => None,
    }
}

/// Reads a pipeline. If it is missing, the error suggests the nearest name.
pub(super) async fn get_pipeline(cluster: &Connected, name: &str) -> Result<RetryPipeline, ClusterError> {
    match cluster.api::<RetryPipeline>().get(name).await {
        Ok(pipeline) => Ok(pipeline),
        Err(error) => Err(ClusterError::Pipeline(missing::explain_pipeline(cluster, name, error).await)),
    }
}

/// Awaits a request to the API server, and formats its error as one sentence.
pub(super) async fn answered<T>(
    answer: impl Future<Output = Result<T, kube::Error>>,
) -> Result<T, ClusterError> {
    answer.await.map_err(|error| ClusterError::Request(error.into()))
}

/// For a command that otherwise reads only a replay. The user may lack the right to read its pipeline.
pub(super) async fn read_capabilities(cluster: &Connected, pipeline: &str) -> Capabilities {
    let pipeline = cluster.api::<RetryPipeline>().get(pipeline).await;
    pipeline.map(|pipeline| pipeline.spec.broker.capabilities()).unwrap_or_default()
}
