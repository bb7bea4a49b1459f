//! The namespace of one lab: its pipeline, and the replays that an operator process plans there.

use std::time::{Duration, Instant};

use k8s_openapi::NamespaceResourceScope;
use k8s_openapi::api::batch::v1::Job;
use k8s_openapi::api::core::v1::{Namespace, Secret};
use kube::api::{DeleteParams, ListParams, Patch, PatchParams, PostParams};
use kube::config::{KubeConfigOptions, Kubeconfig};
use kube::{Api, Client, Config, Resource, ResourceExt};
use redrive_resources::{DlqReplay, ReplayPlan, ReplaySummary, RetryPipeline};
use serde_json::{Value, from_value, json};

use crate::lab::WORK_QUEUE;
use crate::process::Operator;
use crate::{Result, poll};

const PIPELINE: &str = "work";
const POLL_INTERVAL: Duration = Duration::from_millis(100);

pub(crate) struct LabNamespace {
    client: Client,
    name: String,
}

/// A replay whose Job waits for a worker.
pub(crate) struct PendingReplay {
    pub(crate) name: String,
    pub(crate) plan: ReplayPlan,
    /// From the creation of the replay until its status has the plan.
    pub(crate) plan_time: Duration,
    pub(crate) job: Job,
    pub(crate) secret: Secret,
}

impl LabNamespace {
    pub(crate) async fn create(name: &str) -> Result<Self> {
        let kubeconfig = Kubeconfig::read_from(crate::test_cluster::kubeconfig())?;
        let config = Config::from_custom_kubeconfig(kubeconfig, &KubeConfigOptions::default()).await?;
        let client = Client::try_from(config)?;
        let namespace: Namespace = from_value(json!({"metadata": {"name": name}}))?;
        Api::all(client.clone()).create(&PostParams::default(), &namespace).await?;
        Ok(Self { client, name: name.to_owned() })
    }

    /// Declares the queues in the vhost that has the name of this namespace.
    pub(crate) async fn create_pipeline(&self, connection: Value) -> Result<()> {
        let secret: Secret = from_value(json!({"metadata": {"name": "rabbit"}, "stringData": connection}))?;
        self.api().create(&PostParams::default(), &secret).await?;
        let spec = from_value(json!({
            "broker": {"secretRef": {"name": "rabbit"}},
            "vhost": self.name,
            "source": {"queue": {"name": WORK_QUEUE}},
            "retry": {"delays": ["5s"]},
            "replayPolicy": {"maxRate": 100_000},
        }))?;
        self.api().create(&PostParams::default(), &RetryPipeline::new(PIPELINE, spec)).await?;
        self.start_operator().await?.stop().await
    }

    pub(crate) async fn edit_policy(&self, policy: Value) -> Result<()> {
        let edit = Patch::Merge(json!({"spec": {"replayPolicy": policy}}));
        self.api::<RetryPipeline>().patch(PIPELINE, &PatchParams::default(), &edit).await?;
        Ok(())
    }

    /// Returns when the operator has reconciled the pipeline, so that no figure includes its start.
    pub(crate) async fn start_operator(&self) -> Result<Operator> {
        // The service account does not exist, so Jobs get no pods. A survey would delay the plan.
        let flags = [
            "--replay-runner=job",
            &format!("--replay-namespace={}", self.name),
            "--replay-service-account=absent",
            "--survey-interval=0s",
        ];
        let operator = Operator::start_with(&self.name, &flags)?;
        let pipelines = self.api::<RetryPipeline>();
        let edit = Patch::Merge(json!({"spec": {"owner": {"team": format!("bench-{}", operator.pid())}}}));
        let generation = pipelines.patch(PIPELINE, &PatchParams::default(), &edit).await?.metadata.generation;
        poll("a Ready pipeline", POLL_INTERVAL, async || {
            let status = pipelines.get(PIPELINE).await?.status.unwrap_or_default();
            let is_ready = status.conditions.iter().any(|one| one.type_ == "Ready" && one.status == "True");
            Ok((is_ready && status.observed_generation == generation).then_some(()))
        })
        .await?;
        Ok(operator)
    }

    /// Creates a replay with the `pace` and `select` of `spec`.
    pub(crate) async fn create_replay(&self, mut spec: Value) -> Result<PendingReplay> {
        spec["pipelineRef"] = json!({"name": PIPELINE});
        spec["justification"] = json!("a benchmark");
        spec["guard"] = json!({"requireConsumers": false, "waitForReturns": "0s"});
        let replay: DlqReplay = from_value(json!({"metadata": {"generateName": "bench-"}, "spec": spec}))?;
        let began = Instant::now();
        let replay = self.api().create(&PostParams::default(), &replay).await?;
        let name = replay.name_any();
        let plan = poll("the plan", POLL_INTERVAL, async || self.read_plan(&name).await).await?;
        let plan_time = began.elapsed();
        let job_name = format!("redrive-replay-{}", replay.uid().unwrap_or_default());
        let secret = poll("the Job's Secret", POLL_INTERVAL, async || {
            self.read_plan(&name).await?;
            Ok(self.api().get_opt(&job_name).await?)
        })
        .await?;
        Ok(PendingReplay { name, plan, plan_time, job: self.api().get(&job_name).await?, secret })
    }

    /// Fails if the replay has ended.
    async fn read_plan(&self, name: &str) -> Result<Option<ReplayPlan>> {
        let replay: DlqReplay = self.api().get(name).await?;
        if replay.summary().is_some() {
            return Err(format!("the replay did not start: {}", replay.describe_phase()).into());
        }
        Ok(replay.status.and_then(|status| status.plan))
    }

    pub(crate) async fn await_summary(&self, name: &str) -> Result<ReplaySummary> {
        let replays = self.api::<DlqReplay>();
        poll("the summary", POLL_INTERVAL, async || Ok(replays.get(name).await?.summary().cloned())).await
    }

    /// Deletes the namespace. It removes the finalizers first, so it needs no operator.
    pub(crate) async fn delete(&self) -> Result<()> {
        let no_finalizers = Patch::Merge(json!({"metadata": {"finalizers": null}}));
        let (replays, pipelines) = (self.api::<DlqReplay>(), self.api::<RetryPipeline>());
        for replay in replays.list_metadata(&ListParams::default()).await? {
            replays.patch(&replay.name_any(), &PatchParams::default(), &no_finalizers).await?;
        }
        for pipeline in pipelines.list_metadata(&ListParams::default()).await? {
            pipelines.patch(&pipeline.name_any(), &PatchParams::default(), &no_finalizers).await?;
        }
        Api::<Namespace>::all(self.client.clone()).delete(&self.name, &DeleteParams::default()).await?;
        Ok(())
    }

    fn api<K: Resource<Scope = NamespaceResourceScope, DynamicType = ()>>(&self) -> Api<K> {
        Api::namespaced(self.client.clone(), &self.name)
    }
}
