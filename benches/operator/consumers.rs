//! The operator's memory for pipelines that follow their consumers' pods.

use std::time::Duration;

use futures::{StreamExt, TryStreamExt};
use k8s_openapi::api::core::v1::Pod;
use kube::api::{ApiResource, DynamicObject, ListParams, Patch, PatchParams, PostParams};
use kube::{Api, ResourceExt};
use redrive_resources::RetryPipeline;
use serde_json::json;

use crate::Result;
use crate::cluster::{Cluster, PARALLEL};
use crate::figures::{Bench, VHOST, rest};
use crate::process::Operator;
use crate::scale::restart;
use crate::shapes::Shape;
use crate::table::Figure;

const PIPELINES: usize = 1_000;
const PODS_PER_PIPELINE: usize = 3;
const VHOSTS: usize = 10;

impl Bench {
    pub(crate) async fn consumer_pods(&mut self) -> Result<()> {
        let vhosts: Vec<String> = (0..VHOSTS).map(|number| format!("{VHOST}-{number}")).collect();
        let cluster = self.fresh("pods", &vhosts).await?;
        let operator = Operator::start(&cluster.namespace)?;
        self.apply(&cluster, &operator, (Shape::ClassicApplication, PIPELINES), &vhosts, "Retain").await?;
        let (operator, without) = measure_restarted(operator, &cluster).await?;

        let names = cluster.pipelines.list_metadata(&ListParams::default()).await?.items;
        futures::stream::iter(&names)
            .map(async |pipeline| add_consumer(&cluster, &pipeline.name_any()).await)
            .buffer_unordered(PARALLEL)
            .try_collect::<()>()
            .await?;
        cluster.all_ready(PIPELINES).await?;
        until_releases_are_reported(&cluster).await?;
        let (operator, with) = measure_restarted(operator, &cluster).await?;

        self.add(Figure::quantity("resident with 1,000 pipelines", without, "MiB", None));
        self.add(Figure::quantity("… added by three pods for each", with - without, "MiB", Some(10.0)));
        self.clean(operator, cluster, &vhosts).await
    }
}

/// Returns the new process, and its resident memory in MiB.
async fn measure_restarted(operator: Operator, cluster: &Cluster) -> Result<(Operator, f64)> {
    operator.stop().await?;
    let (operator, _) = restart(&cluster.namespace, PIPELINES, &["--poll-interval", "1h"]).await?;
    rest().await;
    let resident = operator.resident()? / 1024.0;
    Ok((operator, resident))
}

/// No scheduler takes these pods.
async fn add_consumer(cluster: &Cluster, name: &str) -> Result<()> {
    let pods: Api<Pod> = Api::namespaced(cluster.client.clone(), &cluster.namespace);
    for number in 0..PODS_PER_PIPELINE {
        let pod = json!({
            "metadata": {"name": format!("{name}-{number}"), "labels": {"app": name}},
            "spec": {"schedulerName": "none", "containers": [{"name": "app", "image": format!("example.com/shop/{name}:1.0.0")}]},
        });
        pods.create(&PostParams::default(), &serde_json::from_value(pod)?).await?;
    }
    let selector = json!({"spec": {"consumerSelector": {"matchLabels": {"app": name}}}});
    cluster.pipelines.patch(name, &PatchParams::default(), &Patch::Merge(selector)).await?;
    Ok(())
}

async fn until_releases_are_reported(cluster: &Cluster) -> Result<()> {
    let resource = ApiResource::erase::<RetryPipeline>(&());
    let pipelines: Api<DynamicObject> =
        Api::namespaced_with(cluster.client.clone(), &cluster.namespace, &resource);
    for _ in 0..60 {
        let all = pipelines.list(&ListParams::default()).await?.items;
        if all.iter().all(|pipeline| pipeline.data["status"]["consumers"]["releases"].is_array()) {
            return Ok(());
        }
        tokio::time::sleep(Duration::from_secs(5)).await;
    }
    Err("the operator has not reported the pods of all pipelines".into())
}
