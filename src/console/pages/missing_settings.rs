//! The jobs that a pipeline forbids, with one patch that allows them.

use maud::{Markup, html};
use redrive_resources::{MissingSettings, PolicyNeed, TargetKind};

use super::parts::command;
use crate::console::state::{Console, ShownQueue};

/// The notice that replaces the form of a replay. `None` if the pipeline allows the replay.
pub(super) fn policy_refusal(
    console: &Console,
    queue: &ShownQueue,
    kind: TargetKind,
    is_edit: bool,
) -> Option<Markup> {
    let pipeline = queue.source.pipeline()?;
    let mut needs = vec![PolicyNeed::Target(kind)];
    needs.extend(is_edit.then_some(PolicyNeed::Edit));
    pipeline.missing_settings(&needs)?;
    // The form can edit headers without bodies, but the user should not need a second patch.
    needs.extend(is_edit.then_some(PolicyNeed::Bodies));
    let missing = pipeline.missing_settings(&needs)?;
    Some(html! {
        section.card #refusal {
            p { b { "The pipeline " (queue.name) " does not allow this." } " This patch adds the settings that the job needs:" }
            (patch(console, queue, &missing))
        }
        (forbidden_jobs(console, queue))
    })
}

/// Empty if the pipeline allows all everyday jobs.
pub(super) fn forbidden_jobs(console: &Console, queue: &ShownQueue) -> Markup {
    let Some(pipeline) = queue.source.pipeline() else { return Markup::default() };
    html! { @if let Some(missing) = pipeline.missing_on_call_settings() { details.card #forbidden-jobs {
        summary { "Jobs that this pipeline forbids: " (pipeline.forbidden_on_call_jobs().join(", ")) }
        p { "This patch allows them all. Another user then approves each edit and discard." }
        (patch(console, queue, &missing))
    } } }
}

fn patch(console: &Console, queue: &ShownQueue, missing: &MissingSettings) -> Markup {
    html! {
        (command(&(missing.command() + &console.flags(&queue.scope))))
        @if let Some(note) = missing.approval_note() { p { (note) } }
        p.muted { "With GitOps, merge these lines into the manifest instead:" }
        pre { (serde_yaml::to_string(&missing.patch).unwrap_or_default()) }
        @if let Some(obstacle) = &missing.obstacle { p.notice.warn { "In addition, " (obstacle) } }
    }
}
