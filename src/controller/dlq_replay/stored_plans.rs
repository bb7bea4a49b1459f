//! The fingerprints of exact plans: a ConfigMap for each replay in the operator's namespace, until the replay has ended or,
//! if it was rejected, is deleted. The status has their digest, so an edit of the ConfigMap can only make the replay fail.

use std::collections::HashMap;
use std::sync::Arc;

use k8s_openapi::ByteString;
use k8s_openapi::api::core::v1::ConfigMap;
use kube::api::{DeleteParams, ObjectMeta, PostParams};
use kube::{Api, Client, ResourceExt};
use parking_lot::{Mutex, MutexGuard};
use redrive_dead_letter::words::BrokerWords;
use redrive_replay::plan::messages::PlannedMessages;
use redrive_resources::{DlqReplay, ReplayOperation, ReplayPlan};
use redrive_topology::finding::{Finding, Severity};
use redrive_topology::finding_code::FindingCode;

use super::uid;
use crate::controller::api_server::{WriteError, written};
use crate::kubernetes::replay::job::{LABEL_NAME, LABEL_NAMESPACE};

const KEY: &str = "fingerprints";

/// The number of fingerprints in memory (16 MB) from which a plan that can't be stored is refused.
const MAX_IN_MEMORY: u64 = 2_000_000;

const NOT_STORED: &str = "the operator can't create the ConfigMap for the plan's fingerprints: check its role, and the quota of its namespace";

pub(super) struct StoredPlans {
    api: Api<ConfigMap>,
    /// The plans of running replays and the plans that could not be stored, by UID.
    in_memory: Mutex<HashMap<String, Arc<PlannedMessages>>>,
}

impl StoredPlans {
    pub(super) fn new(client: Client, namespace: &str) -> Self {
        Self { api: Api::namespaced(client, namespace), in_memory: Mutex::default() }
    }

    /// Stores the fingerprints of a plan. The RBAC roles of some released versions don't permit that. The plan then
    /// gets a cut-off, which survives a restart, or is kept in memory if it has to be exact.
    pub(super) async fn save(
        &self,
        replay: &DlqReplay,
        plan: &mut ReplayPlan,
        messages: &Arc<PlannedMessages>,
        words: BrokerWords,
    ) -> Result<(), WriteError> {
        self.forget(replay);
        let config_map = config_map(replay, messages);
        let result = match written(self.api.create(&PostParams::default(), &config_map)).await {
            Err(WriteError::Conflict) => self.replace(&config_map).await,
            result => result.map(drop),
        };
        match result {
            Err(error) if error.is_forbidden() || matches!(error, WriteError::Gone) => {
                tracing::warn!(%error, "{NOT_STORED}")
            }
            result => return result,
        }
        let names_messages =
            replay.spec.select.as_ref().is_some_and(|select| !select.fingerprints.is_empty());
        if names_messages
            || plan.moves_groups()
            || plan.finding(FindingCode::MessagesWithheld).is_some()
            || replay.spec.operation() == ReplayOperation::Discard
        {
            let mut in_memory = self.lock();
            let (severity, effect) =
                if in_memory.values().map(|plan| plan.count()).sum::<u64>() < MAX_IN_MEMORY {
                    in_memory.insert(uid(replay), messages.clone());
                    (Severity::Warning, "is lost if the operator restarts")
                } else {
                    (Severity::Error, "can't be kept")
                };
            let message = format!("this plan {effect}, because {NOT_STORED}");
            plan.add_findings([Finding::new(severity, FindingCode::PlanNotStored, message)]);
        } else {
            plan.use_cut_off(NOT_STORED, words);
        }
        Ok(())
    }

    /// The messages of the replay's plan; `None` if it is not exact, or they are lost.
    pub(super) async fn load(&self, replay: &DlqReplay) -> Result<Option<Arc<PlannedMessages>>, WriteError> {
        if replay.plan().is_none_or(|plan| !plan.has_stored_list()) {
            return Ok(None);
        }
        let known = self.lock().get(&uid(replay)).cloned();
        if known.is_some() || replay.finding(FindingCode::PlanNotStored).is_some() {
            return Ok(known);
        }
        let stored =
            written(self.api.get_opt(&name(replay))).await?.and_then(|found| found.binary_data?.remove(KEY));
        let messages = stored.map(|bytes| Arc::new(PlannedMessages::from_bytes(&bytes.0)));
        self.lock().extend(messages.clone().map(|messages| (uid(replay), messages)));
        Ok(messages)
    }

    /// Deletes the ConfigMap, or empties it if the operator's role permits no deletion.
    pub(super) async fn delete(&self, replay: &DlqReplay) -> Result<(), WriteError> {
        self.forget(replay);
        let result = match written(self.api.delete(&name(replay), &DeleteParams::default())).await {
            Err(error) if error.is_forbidden() => {
                tracing::warn!(%error, "the ConfigMap of a plan can't be deleted: apply the roles of this version");
                self.replace(&config_map(replay, &PlannedMessages::default())).await
            }
            result => result.map(drop),
        };
        result.or_else(|error| {
            if error.is_forbidden() || matches!(error, WriteError::Gone) { Ok(()) } else { Err(error) }
        })
    }

    pub(super) fn forget(&self, replay: &DlqReplay) {
        self.lock().remove(&uid(replay));
    }

    async fn replace(&self, config_map: &ConfigMap) -> Result<(), WriteError> {
        written(self.api.replace(&config_map.name_any(), &PostParams::default(), config_map)).await.map(drop)
    }

    fn lock(&self) -> MutexGuard<'_, HashMap<String, Arc<PlannedMessages>>> {
        self.in_memory.lock()
    }
}

fn name(replay: &DlqReplay) -> String {
    format!("redrive-plan-{}", uid(replay))
}

fn config_map(replay: &DlqReplay, messages: &PlannedMessages) -> ConfigMap {
    let labels = [
        ("app.kubernetes.io/name", "redrive".to_owned()),
        ("app.kubernetes.io/component", "replay-plan".to_owned()),
        (LABEL_NAMESPACE, replay.namespace().unwrap_or_default()),
        (LABEL_NAME, replay.name_any()),
    ];
    let labels = Some(labels.map(|(name, value)| (name.to_owned(), value)).into());
    ConfigMap {
        metadata: ObjectMeta { name: Some(name(replay)), labels, ..ObjectMeta::default() },
        binary_data: Some([(KEY.to_owned(), ByteString(messages.to_bytes()))].into()),
        ..ConfigMap::default()
    }
}
