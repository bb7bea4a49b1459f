//! Who may restore. The local console publishes with credentials that its user has anyway.
//!
//! The team console publishes with its own credentials, and can't tell an export from an invented file, because
//! fingerprints are not signed. A restore there has its own verb, needs all that an edit of bodies needs, and is always
//! approved by a second user.

use kube::ResourceExt;
use redrive_resources::{AuditLevel, PolicyNeed, RetryPipeline};

use super::ConsoleRestore;
use crate::actions::access::readable_queue::ASK_FOR_BODIES;
use crate::actions::access::rights::{is_permitted, is_permitted_on};
use crate::actions::error::ActionError;
use crate::console::scans::QueueSource;
use crate::console::team::{MessageData, QueueAccess, TeamUser};

fn require(is_met: bool, why: &str) -> Result<(), ActionError> {
    if is_met { Ok(()) } else { Err(ActionError::Forbidden(why.to_owned())) }
}

/// Asks the API server about the user for whom `source` was made.
pub(in crate::console) async fn require_restorer(source: &QueueSource) -> Result<(), ActionError> {
    let QueueSource::Pipeline { cluster, pipeline, access, .. } = source else { return Ok(()) };
    if matches!(access, QueueAccess::Local) {
        let may_replay = is_permitted(cluster, "create", None).await?;
        return require(may_replay, "a restore needs the redrive-requester role in this namespace");
    }
    let has_verb = is_permitted_on::<RetryPipeline>(cluster, "restore", Some(&pipeline.name_any())).await?;
    require(
        has_verb,
        "the requester of a restore needs the restore verb on retrypipelines: ask for the redrive-restorer role",
    )?;
    let audit = pipeline.spec.replay_policy.as_ref().and_then(|policy| policy.audit);
    require(
        audit != Some(AuditLevel::Required),
        "the pipeline has replayPolicy.audit: Required, and a restore writes no records to the audit stream: ask a user with the broker's credentials to run redrive restore",
    )?;
    if let Some(missing) = pipeline.missing_settings(&[PolicyNeed::Edit, PolicyNeed::Bodies]) {
        return Err(ActionError::Forbidden(format!(
            "a restore counts as an edit of bodies, which the pipeline forbids. {missing}"
        )));
    }
    require_body_reader(access)
}

pub(in crate::console) fn require_body_reader(access: &QueueAccess) -> Result<(), ActionError> {
    access.require_messages()?;
    let sees_bodies = access.require_visible(&[MessageData::Bodies]).is_ok();
    require(sees_bodies, &format!("a restore shows bodies: {ASK_FOR_BODIES}"))
}

/// Whether the current user, for whom `source` was made, may start a restore now.
pub(in crate::console) async fn require_confirmer(
    source: &QueueSource,
    restore: &ConsoleRestore,
) -> Result<(), ActionError> {
    if !restore.source.is_same(source) {
        return Err(ActionError::Conflict(
            "the pipeline has changed since the check: upload the file again".to_owned(),
        ));
    }
    require_restorer(&restore.source).await?;
    if let Some(requester) = &restore.requester
        && let QueueSource::Pipeline { cluster, .. } = source
    {
        let user = TeamUser::current()?;
        let is_other = user.account != requester.account && !user.name.eq_ignore_ascii_case(&requester.name);
        require(is_other, "another user must approve this restore: send them the address of this page")?;
        let may_approve = is_permitted(cluster, "approve", None).await?;
        require(may_approve, "to approve a restore you need the redrive-approver role in this namespace")?;
    }
    Ok(())
}
