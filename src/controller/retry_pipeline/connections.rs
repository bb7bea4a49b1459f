//! Detects changed connection settings. Secrets and the objects that a RabbitmqCluster refers to are not watched, and
//! the poll of an unchanged vhost triggers no reconciliation.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;

use tokio::sync::mpsc;
use tokio_util::sync::CancellationToken;

use super::super::Context;
use super::super::backoff::jittered;
use super::super::pipeline_name::PipelineName;
use super::resolve::{BrokerReference, source};
use super::uid;
use crate::kubernetes::rabbitmq_cluster::{ClusterFacts, ClusterName};

/// Triggers the pipelines whose connection has changed, once per poll interval until the shutdown.
pub(crate) async fn run(
    context: Arc<Context>,
    triggers: mpsc::Sender<PipelineName>,
    shutdown: CancellationToken,
) {
    let mut clusters = HashMap::new();
    let polls = async {
        loop {
            tokio::time::sleep(jittered(context.settings.poll_interval)).await;
            for name in changed(&context, &mut clusters).await {
                // Only fails when the operator stops.
                let _ = triggers.send(name).await;
            }
        }
    };
    tokio::select! {
        () = polls => {}
        () = shutdown.cancelled() => {}
    }
}

/// The pipelines that were last read with another connection than the one that they name now.
async fn changed(
    context: &Context,
    clusters: &mut HashMap<ClusterName, Arc<ClusterFacts>>,
) -> Vec<PipelineName> {
    let mut references: BTreeMap<BrokerReference, Vec<(PipelineName, String)>> = BTreeMap::new();
    for object in context.store.state() {
        if let Ok(pipeline) = &object.0
            && let Some(used) = context.vhosts.endpoint_of(&uid(pipeline))
        {
            references.entry(source(pipeline)).or_default().push((PipelineName::of(pipeline), used));
        }
    }
    let mut found = Vec::new();
    for (reference, pipelines) in references {
        let present = fingerprint(&reference, context, clusters).await;
        let differs =
            |(name, used): (PipelineName, String)| (present.as_ref() != Some(&used)).then_some(name);
        found.extend(pipelines.into_iter().filter_map(differs));
    }
    found
}

/// The fingerprint of the current connection; `None` if it can't be read, or if the RabbitmqCluster has changed.
async fn fingerprint(
    reference: &BrokerReference,
    context: &Context,
    clusters: &mut HashMap<ClusterName, Arc<ClusterFacts>>,
) -> Option<String> {
    let endpoint = match reference {
        BrokerReference::Secret(key) => context.secrets.endpoint(key).await.ok()?,
        BrokerReference::Cluster(key) => {
            let facts = context.clusters.facts(key).await.ok()?;
            let before = clusters.insert(key.clone(), facts.clone());
            (before.as_ref() == Some(&facts)).then_some(())?;
            context.clusters.endpoint(&facts).await.ok()?
        }
    };
    Some(endpoint.fingerprint())
}
