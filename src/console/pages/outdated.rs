//! The buttons of a plan with outdated records. Each makes a new plan, which the user then starts.

use axum::Form;
use axum::extract::{Path, State};
use kube::ResourceExt;
use redrive_resources::{DlqReplay, DlqReplaySpec, OutdatedRecords, ReplayOperation};
use serde::Deserialize;

use super::new_replay::{PLAN_LIFETIME, submit};
use super::{ConsoleState, PageResult};
use crate::actions::replay::control::{ReplayAction, control};
use crate::console::error::PageError;
use crate::console::filter::MessageFilter;
use crate::console::state::Console;

/// The longest name, without the room for a suffix and for a number.
const MAX_NAME_START: usize = 50;

#[derive(Clone, Copy, PartialEq, Eq, Deserialize)]
enum OutdatedAction {
    ReplayAll,
    ReplayOthers,
    DiscardOutdated,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(in crate::console) struct OutdatedForm {
    /// The name of the replay, or without a cluster the path of its page.
    replay: String,
    action: OutdatedAction,
}

pub(in crate::console) async fn create(
    State(console): ConsoleState,
    Path((scope, queue)): Path<(String, String)>,
    Form(form): Form<OutdatedForm>,
) -> PageResult {
    let earlier = find_request(&console, &scope, &form.replay).await?;
    if earlier.spec.pipeline_ref.name != queue || earlier.spec.operation() != ReplayOperation::Replay {
        return Err(PageError::invalid(format!("{:?} is no replay of {queue:?}", form.replay)));
    }
    let (suffix, spec) = match form.action {
        OutdatedAction::ReplayAll => ("all", earlier.spec.with_outdated(OutdatedRecords::Include)),
        OutdatedAction::ReplayOthers => ("others", earlier.spec.with_outdated(OutdatedRecords::Exclude)),
        OutdatedAction::DiscardOutdated => ("outdated", earlier.spec.discarding_outdated()),
    };
    let spec = DlqReplaySpec {
        requester_account: console.account()?,
        suspend: console.has_cluster(),
        plan_expires_after: console.has_cluster().then_some(PLAN_LIFETIME),
        ..spec
    };
    // A double click leads to the same name, and so to one replay.
    let start = String::from_iter(earlier.name_any().chars().take(MAX_NAME_START));
    let wanted = DlqReplay::new(&format!("{}-{suffix}", start.trim_end_matches(['-', '.'])), spec);
    let response = submit(&console, scope.clone(), &MessageFilter::default(), wanted, "").await?;
    if form.action != OutdatedAction::DiscardOutdated {
        withdraw(&console, &scope, &form.replay, &earlier).await?;
    }
    Ok(response)
}

async fn find_request(console: &Console, scope: &str, reference: &str) -> Result<DlqReplay, PageError> {
    if console.has_cluster() {
        return Ok(console.cluster_for(scope, reference)?.api::<DlqReplay>().get(reference).await?);
    }
    Ok(super::direct_replay::find(console, reference)?.request.clone())
}

/// Cancels the plan that the new one replaces, unless it has started or is another user's.
async fn withdraw(
    console: &Console,
    scope: &str,
    reference: &str,
    earlier: &DlqReplay,
) -> Result<(), PageError> {
    if !console.has_cluster() {
        super::direct_replay::find(console, reference)?.cancel_unstarted();
        return Ok(());
    }
    let cluster = console.cluster_for(scope, reference)?;
    let is_unstarted = earlier.spec.suspend && earlier.admission().is_none() && earlier.summary().is_none();
    if is_unstarted && earlier.spec.requested_by == Some(cluster.own_name().await?) {
        control(&cluster, reference, ReplayAction::Cancel).await?;
    }
    Ok(())
}
