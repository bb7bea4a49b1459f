//! The jobs that a pipeline forbids, with one patch that allows them.

use maud::{Markup, html};
use redrive_resources::{MissingSettings, PolicyNeed, TargetKind};

use super::parts::command;
use crate::console::filter::MessageFilter;
use crate::console::state::{Console, ShownQueue};

/// The notice that replaces the form of a replay. `None` if the pipeline allows the replay.
pub(super) fn policy_refusal(
    console: &Console,
    queue: &ShownQueue,
    filter: &MessageFilter,
    kind: TargetKind,
    is_edit: bool,
) -> Option<Markup> {
    let pipeline = queue.source.pipeline()?;
    if is_edit && !pipeline.spec.broker.keeps_originals() {
        return Some(html! { section.card #refusal { p {
            b { "The pipeline " (queue.name) " can't edit messages," } " because its broker has no queue for their originals. "
            "Use redrive replay with --broker and --queue, which keeps them in a file."
        } } });
    }
    let mut needs = vec![PolicyNeed::Target(kind)];
    needs.extend(is_edit.then_some(PolicyNeed::Edit));
    needs.extend((is_edit && filter.from == "parking-lot").then_some(PolicyNeed::OriginalsQueue));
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
        p { "This patch allows them all. Another user then approves each " (pipeline.approved_on_call_jobs()) "." }
        (patch(console, queue, &missing))
    } } }
}

fn patch(console: &Console, queue: &ShownQueue, missing: &MissingSettings) -> Markup {
    html! {
        (command(&(missing.command() + &console.flags(&queue.scope))))
        @if let Some(name) = missing.queue_to_declare() { p { "Also declare the durable queue " code { (name) } ", which keeps the originals." } }
        @if let Some(note) = missing.approval_note() { p { (note) } }
        p.muted { "With GitOps, merge these lines into the manifest instead:" }
        pre { (serde_yaml::to_string(&missing.patch).unwrap_or_default()) }
        @if let Some(obstacle) = &missing.obstacle { p.notice.warn { "In addition, " (obstacle) } }
    }
}
