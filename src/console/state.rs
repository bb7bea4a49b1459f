//! What all pages share: the cluster or the broker, and the scans.

use std::net::IpAddr;
use std::sync::Arc;

use jiff::Timestamp;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use redrive_brokers::interface::Capabilities;
use redrive_dead_letter::framework::FrameworkTable;
use redrive_dead_letter::trace_link::TraceUrl;
use redrive_replay::inspection::key::KeyLocation;
use redrive_resources::{OidcAccount, ReplayFrom, RetryPipeline};
use tokio::sync::OnceCell;
use tokio_util::sync::CancellationToken;

use super::direct::ConsoleReplays;
use super::edit_reads::EditReads;
use super::error::PageError;
use super::filter::{MessageFilter, ShownSelection};
use super::restores::ConsoleRestores;
use super::retry_reads::RetryReads;
use super::scans::{QueueSource, Scans};
use super::settings::{ApprovalNames, TeamSettings};
use super::stories::StoryReads;
use super::team::{MessageData, QueueAccess, TeamCluster, TeamUser};
use crate::actions::access::cluster::Connected;
use crate::actions::access::list;
use crate::actions::access::list::Listable;
use crate::actions::access::port_forward::ReachedBroker;
use crate::actions::error::ActionError;
use crate::actions::overview::OverviewMonitor;

pub(super) const READ_ONLY: &str =
    "To replay, discard or restore messages, start the console with --broker and --allow-writes.";
/// The vhost in the paths of a broker without vhosts. A path can't have an empty segment.
const NO_VHOST: &str = "-";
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
    /// A cluster, with the rights of each request's user.
    Team(Arc<TeamCluster>),
    /// The queues of a broker.
    Broker {
        broker: Arc<ReachedBroker>,
        /// The only queue that the first page lists.
        only_queue: Option<String>,
        allows_unknown: bool,
        frameworks: FrameworkTable,
        key: Option<KeyLocation>,
        trace_url: Option<TraceUrl>,
        /// `None` for a read-only console.
        replays: Option<ConsoleReplays>,
    },
}

impl ConsoleSource {
    /// `client` uses the console's own service account. Connections to brokers at the addresses in `api_servers` are
    /// refused.
    pub(crate) fn team(client: kube::Client, api_servers: Vec<IpAddr>, settings: &TeamSettings) -> Self {
        Self::Team(Arc::new(TeamCluster::new(client, api_servers, settings)))
    }
}

pub(super) struct Console {
    pub(super) source: ConsoleSource,
    pub(super) scans: Arc<Scans>,
    pub(super) monitor: OverviewMonitor,
    pub(super) edit_reads: EditReads,
    pub(super) restores: ConsoleRestores,
    pub(super) stories: StoryReads,
    pub(super) retry_reads: RetryReads,
    /// The name under which the API server or the broker knows the user of a local console.
    pub(super) user: OnceCell<String>,
}

/// The queue that a page is about.
pub(super) struct ShownQueue {
    /// The namespace and the pipeline, or the vhost and the queue.
    pub(super) scope: String,
    pub(super) name: String,
    /// The path of the queue's page, without a query.
    pub(super) path: String,
    pub(super) source: QueueSource,
    pub(super) trace_url: Option<TraceUrl>,
}

impl Console {
    pub(super) fn new(source: ConsoleSource, stop: CancellationToken) -> Self {
        let limits = if let ConsoleSource::Team(team) = &source { Some(team.limits) } else { None };
        let mut scans = Scans::new(stop.clone(), limits);
        let mut monitor = match limits {
            Some(limits) => {
                OverviewMonitor::new(stop, limits.interval.unsigned_abs()).with_read_turns(scans.turn.clone())
            }
            None => OverviewMonitor::new(stop, std::time::Duration::ZERO),
        };
        if let ConsoleSource::Broker { frameworks, only_queue, .. } = &source {
            monitor.only_queue.clone_from(only_queue);
            monitor.set_frameworks(frameworks.clone());
        }
        scans.overview = limits.map(|_| monitor.cause_reader());
        Self {
            source,
            scans: Arc::new(scans),
            monitor,
            edit_reads: EditReads::default(),
            restores: ConsoleRestores::default(),
            stories: StoryReads::default(),
            retry_reads: RetryReads::default(),
            user: OnceCell::new(),
        }
    }

    /// With a cluster, each pipeline has its own.
    pub(super) fn capabilities(&self) -> Capabilities {
        match &self.source {
            ConsoleSource::Broker { broker, .. } => broker.endpoint.capabilities(),
            ConsoleSource::Cluster { .. } | ConsoleSource::Team(_) => Capabilities::default(),
        }
    }

    pub(super) fn has_cluster(&self) -> bool {
        !matches!(self.source, ConsoleSource::Broker { .. })
    }

    /// `None` with a cluster, or if the broker does not tell it.
    pub(super) async fn broker_id(&self) -> Option<String> {
        let ConsoleSource::Broker { broker, .. } = &self.source else { return None };
        broker.client().id().await.ok().flatten()
    }

    pub(super) fn team(&self) -> Option<&Arc<TeamCluster>> {
        if let ConsoleSource::Team(team) = &self.source { Some(team) } else { None }
    }

    /// The account of the request's user, which only the team console knows.
    pub(super) fn account(&self) -> Result<Option<OidcAccount>, ActionError> {
        self.team().map(|_| Ok(TeamUser::current()?.account)).transpose()
    }

    pub(super) fn allows_approval(&self) -> bool {
        self.team().is_none_or(|team| team.names != ApprovalNames::Unset)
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
        let scope = if scope.is_empty() { NO_VHOST } else { scope };
        let [scope, name] = [scope, name].map(|text| utf8_percent_encode(text, PATH_SEGMENT));
        format!("{}/{scope}/{name}", self.queue_prefix())
    }

    /// The cluster with the user's permissions, for a resource whose namespace and name come from a URL.
    pub(super) fn cluster_for(&self, namespace: &str, name: &str) -> Result<Connected, PageError> {
        let client = match &self.source {
            ConsoleSource::Cluster { cluster, .. } => cluster.client.clone(),
            ConsoleSource::Team(_) => TeamUser::current()?.client,
            ConsoleSource::Broker { .. } => return Err(no_cluster()),
        };
        // Both become part of the path of an API request.
        let is_name = |text: &str| {
            text.starts_with(|letter: char| letter.is_ascii_alphanumeric())
                && text.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-.".contains(&byte))
        };
        if !is_name(namespace) || !is_name(name) {
            return Err(PageError::invalid(format!("{namespace}/{name} is not the name of a resource")));
        }
        Ok(Connected { client, namespace: namespace.to_owned() })
    }

    pub(super) async fn list<K: Listable>(&self) -> Result<Vec<K>, PageError> {
        Ok(match &self.source {
            ConsoleSource::Cluster { cluster, is_one_namespace: true, .. } => {
                list::in_namespace(cluster).await?
            }
            ConsoleSource::Cluster { cluster, .. } => list::everywhere(cluster).await?,
            ConsoleSource::Team(team) => {
                let cluster = Connected { client: TeamUser::current()?.client, namespace: String::new() };
                list::everywhere_or_in(&cluster, Some(&team.namespaces)).await?
            }
            ConsoleSource::Broker { .. } => return Err(no_cluster()),
        })
    }

    /// The flags of a command that acts in a namespace, each after a space.
    pub(super) fn flags(&self, namespace: &str) -> String {
        match &self.source {
            ConsoleSource::Cluster { flags, .. } => format!(" -n {namespace}{flags}"),
            ConsoleSource::Team(_) => format!(" -n {namespace}"),
            ConsoleSource::Broker { .. } => String::new(),
        }
    }

    /// The messages of a filter in the last scan. Refused if it is unknown which of them the page has shown.
    pub(super) fn selection(
        &self,
        source: &QueueSource,
        filter: &MessageFilter,
    ) -> Result<ShownSelection, PageError> {
        if filter.scan.is_some() || filter.has_text() {
            source.access().require_messages()?;
        }
        // The first screen links to a cause without a scan. An older scan would lack its newer messages.
        let is_whole_cause = !filter.cause.is_empty()
            && *filter == MessageFilter { cause: filter.cause.clone(), ..MessageFilter::default() };
        let scan = self.scans.last(source).filter(|_| !is_whole_cause);
        let progress = scan.as_ref().map(|scan| scan.progress()).filter(|progress| progress.result.is_some());
        let index = progress.as_ref().and_then(|progress| progress.index.as_ref());
        if filter.scan.is_some_and(|scan| !index.is_some_and(|index| index.arrivals.covers(scan))) {
            let why = "the console no longer has the messages that the page showed: go back, and reload it";
            return Err(ActionError::Conflict(why.to_owned()).into());
        }
        filter.selection(index, Timestamp::now()).map_err(PageError::invalid)
    }

    /// Reads the pipeline for each page, so that the user's current rights and its current rules apply.
    pub(super) async fn pipeline_queue(
        &self,
        namespace: &str,
        name: &str,
        from: ReplayFrom,
    ) -> Result<QueueSource, PageError> {
        let cluster = Arc::new(self.cluster_for(namespace, name)?);
        let pipeline = Arc::new(cluster.api::<RetryPipeline>().get(name).await?);
        let access = match self.team() {
            Some(team) => Box::pin(QueueAccess::check(team, &pipeline, &from)).await?,
            None => QueueAccess::Local,
        };
        Ok(QueueSource::Pipeline { cluster, pipeline, from, access })
    }

    pub(super) async fn queue(
        &self,
        scope: String,
        name: String,
        filter: &MessageFilter,
    ) -> Result<ShownQueue, PageError> {
        let scope = if self.capabilities().has_vhosts { scope } else { String::new() };
        let source =
            if let ConsoleSource::Broker { broker, allows_unknown, frameworks, key, .. } = &self.source {
                QueueSource::Broker {
                    broker: broker.clone(),
                    vhost: scope.clone(),
                    queue: name.clone(),
                    allows_unknown: *allows_unknown,
                    frameworks: frameworks.clone(),
                    key: key.clone(),
                }
            } else {
                self.pipeline_queue(&scope, &name, filter.queue()?).await?
            };
        if !filter.group.is_empty() && !source.capabilities().has_message_groups {
            return Err(PageError::invalid(
                "this broker has no message groups: remove group from the address",
            ));
        }
        source.access().require_visible(&MessageData::read_by_filter(filter))?;
        let trace_url = match &self.source {
            ConsoleSource::Broker { trace_url, .. } => trace_url.clone(),
            ConsoleSource::Cluster { .. } | ConsoleSource::Team(_) => source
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
