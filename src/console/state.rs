//! What all pages share: the cluster or the broker, and the scans.

use std::sync::Arc;

use jiff::Timestamp;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use tokio::sync::OnceCell;
use tokio_util::sync::CancellationToken;

use super::direct::ConsoleReplays;
use super::edit_reads::EditReads;
use super::error::PageError;
use super::filter::{MessageFilter, ShownSelection};
use super::scans::{QueueSource, Scans};
use crate::actions::cluster::Connected;
use crate::actions::error::ActionError;
use crate::actions::list::{self, Listable};
use crate::actions::port_forward::ReachedBroker;
use crate::api::RetryPipeline;
use crate::replay::trace_link::TraceUrl;

pub(super) const READ_ONLY: &str =
    "To replay or discard messages, start the console with --broker and --allow-writes.";
const PATH_SEGMENT: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_');

/// What the console shows.
pub(crate) enum ConsoleSource {
    Cluster {
        cluster: Connected,
        /// The kubeconfig context, and the address of the API server.
        name: String,
        /// Whether lists are limited to the cluster's namespace.
        is_one_namespace: bool,
        /// The flags that choose the cluster in a command, each after a space.
        flags: String,
    },
    /// The queues of a broker.
    Broker {
        broker: Arc<ReachedBroker>,
        allows_unknown: bool,
        trace_url: Option<TraceUrl>,
        /// `None` for a read-only console.
        replays: Option<ConsoleReplays>,
    },
}

pub(super) struct Console {
    pub(super) source: ConsoleSource,
    pub(super) scans: Arc<Scans>,
    pub(super) edit_reads: EditReads,
    /// The name under which the API server knows the user.
    pub(super) user: OnceCell<String>,
}

/// The queue that a page is about.
pub(super) struct ShownQueue {
    /// The namespace and the pipeline, or the vhost and the queue.
    pub(super) scope: String,
    pub(super) name: String,
    /// The address of its page, without a query.
    pub(super) path: String,
    pub(super) source: QueueSource,
    pub(super) trace_url: Option<TraceUrl>,
}

impl Console {
    pub(super) fn new(source: ConsoleSource, stop: CancellationToken) -> Self {
        Self {
            source,
            scans: Arc::new(Scans::new(stop)),
            edit_reads: EditReads::default(),
            user: OnceCell::new(),
        }
    }

    pub(super) fn has_cluster(&self) -> bool {
        matches!(self.source, ConsoleSource::Cluster { .. })
    }

    pub(super) fn own_replays(&self) -> Result<&ConsoleReplays, PageError> {
        match &self.source {
            ConsoleSource::Broker { replays: Some(replays), .. } => Ok(replays),
            _ => Err(ActionError::Conflict(READ_ONLY.to_owned()).into()),
        }
    }

    pub(super) fn queue_prefix(&self) -> &'static str {
        if self.has_cluster() { "/pipelines" } else { "/queues" }
    }

    pub(super) fn queue_path(&self, scope: &str, name: &str) -> String {
        let [scope, name] = [scope, name].map(|text| utf8_percent_encode(text, PATH_SEGMENT));
        format!("{}/{scope}/{name}", self.queue_prefix())
    }

    /// The cluster, for a resource whose namespace and name come from an address.
    pub(super) fn cluster_for(&self, namespace: &str, name: &str) -> Result<Connected, PageError> {
        let ConsoleSource::Cluster { cluster, .. } = &self.source else { return Err(no_cluster()) };
        // Both become part of the path of a call.
        let is_name = |text: &str| {
            text.starts_with(|letter: char| letter.is_ascii_alphanumeric())
                && text.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-.".contains(&byte))
        };
        if !is_name(namespace) || !is_name(name) {
            return Err(PageError::invalid(format!("{namespace}/{name} is not the name of a resource")));
        }
        Ok(Connected { client: cluster.client.clone(), namespace: namespace.to_owned() })
    }

    pub(super) async fn list<K: Listable>(&self) -> Result<Vec<K>, PageError> {
        Ok(match &self.source {
            ConsoleSource::Cluster { cluster, is_one_namespace: true, .. } => {
                list::in_namespace(cluster).await?
            }
            ConsoleSource::Cluster { cluster, .. } => list::everywhere(cluster).await?,
            ConsoleSource::Broker { .. } => return Err(no_cluster()),
        })
    }

    /// The flags of a command that acts in a namespace, each after a space.
    pub(super) fn flags(&self, namespace: &str) -> String {
        match &self.source {
            ConsoleSource::Cluster { flags, .. } => format!(" -n {namespace}{flags}"),
            ConsoleSource::Broker { .. } => String::new(),
        }
    }

    /// The messages of a filter in the last scan. Refused if the filter comes from the page of another scan.
    pub(super) fn selection(
        &self,
        source: &QueueSource,
        filter: &MessageFilter,
    ) -> Result<ShownSelection, PageError> {
        let scan = self.scans.last(source).filter(|scan| filter.scan.is_none_or(|id| id == scan.id()));
        let progress = scan.as_ref().map(|scan| scan.progress()).filter(|progress| progress.result.is_some());
        let index = progress.as_ref().and_then(|progress| progress.index.as_ref());
        if filter.scan.is_some() && index.is_none() {
            let why = "the console no longer has the messages that the page showed: go back, and reload it";
            return Err(ActionError::Conflict(why.to_owned()).into());
        }
        filter.selection(index, Timestamp::now()).map_err(PageError::invalid)
    }

    /// Reads the pipeline for each page, so that the user's current rights and its current rules apply.
    pub(super) async fn queue(
        &self,
        scope: String,
        name: String,
        filter: &MessageFilter,
    ) -> Result<ShownQueue, PageError> {
        let source = if let ConsoleSource::Broker { broker, allows_unknown, .. } = &self.source {
            QueueSource::Broker {
                broker: broker.clone(),
                vhost: scope.clone(),
                queue: name.clone(),
                allows_unknown: *allows_unknown,
            }
        } else {
            let cluster = self.cluster_for(&scope, &name)?;
            let pipeline = Arc::new(cluster.api::<RetryPipeline>().get(&name).await?);
            QueueSource::Pipeline { cluster: Arc::new(cluster), pipeline, from: filter.queue()? }
        };
        let trace_url = match &self.source {
            ConsoleSource::Broker { trace_url, .. } => trace_url.clone(),
            ConsoleSource::Cluster { .. } => source
                .pipeline()
                .and_then(|pipeline| pipeline.spec.replay_policy.as_ref()?.trace_url.as_ref()?.parse().ok()),
        };
        Ok(ShownQueue { path: self.queue_path(&scope, &name), scope, name, source, trace_url })
    }
}

fn no_cluster() -> PageError {
    PageError(ActionError::NotFound(
        "this page needs a cluster: start the console without --broker".to_owned(),
    ))
}
