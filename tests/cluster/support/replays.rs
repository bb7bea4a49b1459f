//! Helpers that create and await replays in a test's world.

use kube::Api;
use kube::api::{DeleteParams, Patch, PatchParams};
use redrive::controller::{ReplaySettings, WorkerMode};
use redrive_resources::DlqReplay;
use redrive_resources::replay_history::{FinishedReplay, ReplayHistory};
use redrive_testkit::full::long;
use serde_json::{Value, json};

use super::broker::Broker;
use super::world::{SLOW_POLL, World, merge};
use super::{eventually, kubernetes};

/// The dead-letter queue of the pipeline `orders`.
pub(crate) const DLQ: &str = "orders.queue.dlq";

/// The work queue of the pipeline `orders`.
pub(crate) const SOURCE: &str = "orders.queue";

impl World {
    /// A world whose operator runs replays in-process and accepts unverified approvals.
    pub(crate) async fn for_replays(purpose: &str) -> Self {
        Self::for_replays_on("43", purpose).await
    }

    /// Like [`Self::for_replays`], on this broker version.
    pub(crate) async fn for_replays_on(version: &str, purpose: &str) -> Self {
        Self::for_replays_at(Broker::of(version), purpose).await
    }

    /// Like [`Self::for_replays`], on this broker.
    pub(crate) async fn for_replays_at(broker: Broker, purpose: &str) -> Self {
        let mut world = Self::at(broker, purpose).await;
        if !long("replays with an operator that polls every two seconds") {
            world.settings.poll_interval = SLOW_POLL;
        }
        world.settings.replays = ReplaySettings {
            worker_mode: WorkerMode::InProcess,
            namespace: Some(world.namespace.clone()),
            allow_unverified_approval: true,
            print_records: false,
            patience: std::time::Duration::from_secs(15),
            ..ReplaySettings::default()
        };
        world
    }

    /// A replay world with a running operator, the pipeline `orders` with this `replayPolicy`, and `messages` dead
    /// letters.
    pub(crate) async fn with_dead_letters(purpose: &str, policy: Value, messages: usize) -> Self {
        let mut world = Self::for_replays(purpose).await;
        world.start();
        world.create_ready("orders", json!({"replayPolicy": policy})).await;
        world.broker.fill(&world.vhost, DLQ, messages).await;
        world
    }

    pub(crate) fn replays(&self) -> Api<DlqReplay> {
        Api::namespaced(self.client.clone(), &self.namespace)
    }

    /// Creates a replay of `orders`. It requires no consumers unless `spec` overrides that.
    pub(crate) async fn replay(&self, name: &str, spec: Value) -> DlqReplay {
        let mut object = json!({
            "apiVersion": "redrive.dev/v1alpha1",
            "kind": "DlqReplay",
            "metadata": {"name": name, "namespace": self.namespace},
            "spec": {
                "pipelineRef": {"name": "orders"},
                "justification": "the fix is deployed",
                "guard": {"requireConsumers": false},
            },
        });
        merge(&mut object["spec"], spec);
        kubernetes::create(&self.replays(), &object).await.unwrap()
    }

    pub(crate) async fn edit_replay(&self, name: &str, spec: Value) -> DlqReplay {
        let patch = Patch::Merge(json!({"spec": spec}));
        self.replays().patch(name, &PatchParams::default().validation_strict(), &patch).await.unwrap()
    }

    /// Approves the plan in the replay's status.
    pub(crate) async fn approve(&self, name: &str, max_messages: i64) -> DlqReplay {
        let replay = self.replays().get(name).await.unwrap();
        let hash = replay.status.and_then(|status| status.plan).expect("a plan").hash;
        let approval =
            json!({"approvedBy": "approver@example.com", "maxMessages": max_messages, "planHash": hash});
        self.edit_replay(name, json!({"approval": approval})).await
    }

    pub(crate) async fn delete_replay(&self, name: &str) {
        self.replays().delete(name, &DeleteParams::default()).await.unwrap();
    }

    /// Waits until a replay satisfies the predicate.
    pub(crate) async fn until_replay(
        &self,
        name: &str,
        what: &str,
        holds: impl Fn(&DlqReplay) -> bool,
    ) -> DlqReplay {
        eventually(&format!("the replay {name}: {what}"), async || {
            let replay = self.replays().get(name).await.map_err(|error| error.to_string())?;
            let status = serde_json::to_string(&replay.status).unwrap();
            if holds(&replay) { Ok(replay) } else { Err(status) }
        })
        .await
    }

    /// Waits until a replay is in this phase. Panics immediately if it has ended in another phase.
    pub(crate) async fn until_phase(&self, name: &str, phase: &str) -> DlqReplay {
        self.until_replay(name, phase, |replay| {
            let (found, ended) =
                (phase_of(replay), replay.status.as_ref().is_some_and(|one| one.summary.is_some()));
            assert!(
                found == phase || !ended,
                "{name} has ended as {found}: {}",
                text_of(replay, "Succeeded")
            );
            found == phase
        })
        .await
    }

    /// Waits until the history of `orders` has the end of a replay.
    pub(crate) async fn until_remembered(&self, name: &str) -> FinishedReplay {
        let histories: Api<ReplayHistory> = Api::namespaced(self.client.clone(), &self.namespace);
        eventually(&format!("the history has {name}"), async || {
            let replays = histories.get("orders").await.map_err(|error| error.to_string())?.spec.replays;
            let found = replays.iter().rfind(|record| record.name == name && record.result.is_some());
            found.cloned().ok_or_else(|| format!("{replays:?}"))
        })
        .await
    }

    pub(crate) async fn until_replay_is_gone(&self, name: &str) {
        eventually(&format!("the replay {name} is gone"), async || {
            match self.replays().get_opt(name).await {
                Ok(None) => Ok(()),
                Ok(Some(replay)) => Err(serde_json::to_string(&replay.status).unwrap()),
                Err(error) => Err(error.to_string()),
            }
        })
        .await;
    }

    /// Waits until each queue has the given number of messages, none of them unacknowledged.
    pub(crate) async fn until_messages(&self, wanted: &[(&str, u64)]) {
        eventually(&format!("{wanted:?}"), async || {
            let mut found = Vec::new();
            for (queue, _) in wanted {
                let row = self.broker.totals(&self.vhost, queue).await;
                found.push((row["messages"].as_u64(), row["messages_unacknowledged"].as_u64()));
            }
            let right =
                wanted.iter().zip(&found).all(|((_, count), found)| *found == (Some(*count), Some(0)));
            if right { Ok(()) } else { Err(format!("{found:?}")) }
        })
        .await;
    }
}

/// The phase that a user sees.
pub(crate) fn phase_of(replay: &DlqReplay) -> String {
    part(replay, "Succeeded", |condition| condition.reason.clone())
}

/// `Status Reason` of a condition.
pub(crate) fn verdict_of(replay: &DlqReplay, kind: &str) -> String {
    part(replay, kind, |condition| format!("{} {}", condition.status, condition.reason))
}

/// The message of a condition.
pub(crate) fn text_of(replay: &DlqReplay, kind: &str) -> String {
    part(replay, kind, |condition| condition.message.clone())
}

/// The message of the plan's finding with this code. Fails if there is none.
#[track_caller]
pub(crate) fn finding_of(replay: &DlqReplay, code: &str) -> String {
    let findings = &json!(replay.status)["plan"]["findings"];
    let found = findings.as_array().into_iter().flatten().find(|finding| finding["check"] == code);
    let Some(finding) = found else { panic!("no finding {code} in {findings}") };
    finding["message"].as_str().unwrap().to_owned()
}

fn part(replay: &DlqReplay, kind: &str, read: impl Fn(&redrive_resources::Condition) -> String) -> String {
    let conditions = replay.status.iter().flat_map(|status| &status.conditions);
    conditions.into_iter().find(|condition| condition.type_ == kind).map(read).unwrap_or_default()
}

/// How many messages a replay has moved.
pub(crate) fn moved(replay: &DlqReplay) -> i64 {
    let progress = replay.status.as_ref().and_then(|status| status.progress.as_ref());
    progress.map_or(0, |progress| progress.replayed)
}
