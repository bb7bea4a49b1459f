//! The overview with the rights of one user. The API server decides for each request, so shared answers reveal nothing.

use std::cmp::Reverse;
use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;
use std::time::Duration;

use futures::future::{BoxFuture, ready, try_join_all};
use futures::{StreamExt, TryStreamExt, stream};
use k8s_openapi::api::core::v1::Secret;
use kube::{Client, ResourceExt};
use redrive_resources::{DlqReplay, QueueDepth, RetryPipeline};

use super::grant::{resolve_endpoint, usable_connection};
use super::{TeamCluster, TeamUser};
use crate::actions::access::cluster::Connected;
use crate::actions::access::credentials::BrokerEndpoint;
use crate::actions::access::port_forward::ReachedBroker;
use crate::actions::access::rights::{is_permitted, is_permitted_on};
use crate::actions::error::ActionError;
use crate::actions::overview::{
    BrokerConnector, ClusterQuery, DeadLetterOverview, LiveAccess, OverviewMonitor, dead_letter_queue,
};

const PARALLEL_NAMESPACES: usize = 8;
/// The maximum number of a namespace's pipelines that are checked for a role with `resourceNames`.
const MAX_NAMED_PIPELINES: usize = 10;
const NO_INSPECTOR: &str = "live numbers need the redrive-inspector role in the namespace";

/// The access to each pipeline, by UID.
type PipelineAccess = HashMap<Option<String>, LiveAccess>;

impl TeamCluster {
    /// `pipelines` and `replays` must be listed as the current user.
    pub(in crate::console) async fn overview(
        self: &Arc<Self>,
        monitor: &OverviewMonitor,
        pipelines: Vec<RetryPipeline>,
        replays: Vec<DlqReplay>,
        wait: Duration,
    ) -> Result<DeadLetterOverview, ActionError> {
        let granted = self.check_access(&pipelines).await?;
        let access = |pipeline: &RetryPipeline| {
            granted.get(&pipeline.metadata.uid).cloned().unwrap_or_else(|| {
                LiveAccess::Refused(
                    usable_connection(self, pipeline)
                        .err()
                        .map_or_else(|| NO_INSPECTOR.to_owned(), |refusal| refusal.to_string()),
                )
            })
        };
        let hides_queues = pipelines.iter().any(|pipeline| {
            pipeline.spec.broker.capabilities().has_vhosts && access(pipeline) == LiveAccess::Pipeline
        });
        let connector = Arc::new(TeamConnector(self.clone()));
        let mut overview =
            monitor.of_cluster(ClusterQuery { pipelines, replays, connector, access: &access }, wait).await;
        if hides_queues {
            let hint = "To see queues without a pipeline here, you need the redrive-inspector role in all namespaces, \
                        or the verb get on the connection Secrets.";
            overview.omissions.push(hint.to_owned());
        }
        Ok(overview)
    }

    async fn check_access(&self, pipelines: &[RetryPipeline]) -> Result<PipelineAccess, ActionError> {
        let usable =
            Vec::from_iter(pipelines.iter().filter(|pipeline| usable_connection(self, pipeline).is_ok()));
        let everywhere = Connected { client: TeamUser::current()?.client, namespace: String::new() };
        if may_inspect(&everywhere, None).await? {
            return Ok(usable.iter().map(|pipeline| (pipeline.uid(), LiveAccess::Vhost)).collect());
        }
        let mut namespaces = BTreeMap::<_, Vec<_>>::new();
        for pipeline in usable {
            namespaces.entry(pipeline.namespace().unwrap_or_default()).or_default().push(pipeline);
        }
        let checks = Vec::from_iter(namespaces.into_iter().map(|(namespace, pipelines)| {
            self.check_namespace(Connected { client: everywhere.client.clone(), namespace }, pipelines)
        }));
        stream::iter(checks).buffer_unordered(PARALLEL_NAMESPACES).try_concat().await
    }

    async fn check_namespace(
        &self,
        cluster: Connected,
        mut pipelines: Vec<&RetryPipeline>,
    ) -> Result<PipelineAccess, ActionError> {
        if may_inspect(&cluster, None).await? {
            // Tenants can share a vhost. A user who may read the credentials could list its queues anyway.
            let mut checks = Vec::new();
            for secret in self.secrets.get(&cluster.namespace).into_iter().flatten() {
                checks.push(is_permitted_on::<Secret>(&cluster, "get", Some(secret)));
            }
            let access = if try_join_all(checks).await?.contains(&false) {
                LiveAccess::Pipeline
            } else {
                LiveAccess::Vhost
            };
            return Ok(pipelines.iter().map(|pipeline| (pipeline.uid(), access.clone())).collect());
        }
        pipelines.sort_by_key(|pipeline| Reverse(dead_letter_queue(pipeline).map(QueueDepth::total)));
        pipelines.truncate(MAX_NAMED_PIPELINES);
        let mut granted = PipelineAccess::new();
        for pipeline in pipelines {
            if may_inspect(&cluster, Some(&pipeline.name_any())).await? {
                granted.insert(pipeline.uid(), LiveAccess::Pipeline);
            }
        }
        Ok(granted)
    }
}

/// The rights that a `ReadGrant` needs.
async fn may_inspect(cluster: &Connected, name: Option<&str>) -> Result<bool, ActionError> {
    Ok(is_permitted_on::<RetryPipeline>(cluster, "inspect", name).await?
        && is_permitted(cluster, "list", None).await?)
}

/// Reaches brokers as the console, with the listed Secrets.
struct TeamConnector(Arc<TeamCluster>);

impl BrokerConnector for TeamConnector {
    fn credentials<'a>(
        &'a self,
        pipeline: &'a RetryPipeline,
    ) -> BoxFuture<'a, Result<BrokerEndpoint, ActionError>> {
        Box::pin(resolve_endpoint(&self.0, pipeline))
    }

    fn reach<'a>(
        &'a self,
        _: &'a str,
        endpoint: BrokerEndpoint,
    ) -> BoxFuture<'a, Result<ReachedBroker, ActionError>> {
        let mut broker = ReachedBroker::direct(endpoint);
        broker.guard = self.0.guard.clone();
        Box::pin(ready(Ok(broker)))
    }

    fn trusts_addresses(&self) -> bool {
        true
    }

    fn client(&self) -> Client {
        self.0.own_client.clone()
    }
}
