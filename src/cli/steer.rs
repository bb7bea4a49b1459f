//! `redrive cancel`, `suspend` and `resume`: control a replay.

use kube::api::{Patch, PatchParams};
use serde_json::json;

use super::cluster::{Cluster, answered};
use super::replay::{Ending, failed, text};
use super::{fail, print};
use crate::api::annotations::CHANGED_BY;
use crate::api::{DlqReplay, DlqReplaySpec};

#[derive(Debug, clap::Args)]
pub(super) struct ReplayControlArguments {
    /// The replay's name.
    #[arg(add = super::completion::replays(), value_parser = super::names::replay)]
    name: String,

    #[command(flatten)]
    cluster: Cluster,
}

/// A change to a replay that has not ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ReplayAction {
    Cancel,
    Suspend,
    Resume,
}

impl ReplayAction {
    fn patch(self) -> serde_json::Value {
        match self {
            Self::Cancel => json!({"cancel": true}),
            Self::Suspend => json!({"suspend": true}),
            Self::Resume => json!({"suspend": false}),
        }
    }

    /// Whether this changes the spec.
    fn changes(self, spec: &DlqReplaySpec) -> bool {
        match self {
            Self::Cancel => !spec.cancel,
            Self::Suspend => !spec.suspend,
            Self::Resume => spec.suspend,
        }
    }

    const fn done(self) -> &'static str {
        match self {
            Self::Cancel => {
                "cancelled: it ends when the messages in flight are settled, and never runs again"
            }
            Self::Suspend => "suspended: it pauses when the messages in flight are settled",
            Self::Resume => "resumed",
        }
    }
}

/// Changes the replay, unless it has ended.
pub(super) fn run(arguments: &ReplayControlArguments, steering: ReplayAction) -> Ending {
    super::block_on(steer(arguments, steering)).unwrap_or_else(failed)
}

async fn steer(arguments: &ReplayControlArguments, steering: ReplayAction) -> Result<Ending, String> {
    let cluster = arguments.cluster.connect().await?;
    let api = cluster.api::<DlqReplay>();
    let replay = answered(api.get(&arguments.name)).await?;
    if replay.status.as_ref().is_some_and(|status| status.summary.is_some()) {
        fail(format!("the replay has already ended, {}", text::phase(&replay)));
        return Ok(Ending::Failed);
    }
    let mut metadata = json!({"uid": replay.metadata.uid});
    if steering.changes(&replay.spec) {
        let generation = replay.metadata.generation.unwrap_or_default() + 1;
        let uid = replay.metadata.uid.clone().unwrap_or_default();
        let changed_by = format!("{uid}/{generation} {}", cluster.own_name().await?);
        metadata["annotations"] = json!({CHANGED_BY: changed_by});
    }
    let patch = json!({"metadata": metadata, "spec": steering.patch()});
    answered(api.patch(&arguments.name, &PatchParams::default(), &Patch::Merge(patch))).await?;
    print(&format!("dlqreplay/{} {}\n", arguments.name, steering.done()));
    Ok(Ending::Good)
}
