//! The card of a plan with outdated records.

use maud::{Markup, html};
use redrive_resources::{DlqReplay, ReplayOperation};
use redrive_topology::finding_code::FindingCode;

use super::parts::{NO_REQUESTER, counted};

/// `parts` have the plans of the replay `reference`. A replay that has left outdated records out still offers their discard.
pub(super) fn render(parts: &[DlqReplay], reference: &str, queue_path: &str, may_create: bool) -> Markup {
    let is_unstarted = |part: &&DlqReplay| part.progress().is_none();
    let mixed = parts.iter().filter(is_unstarted).filter(|part| part.mixes_outdated_records());
    let outdated: i64 = mixed.filter_map(|part| Some(part.plan()?.keys.as_ref()?.outdated)).sum();
    let has_left_out = parts.iter().any(|part| {
        part.spec.operation() == ReplayOperation::Replay
            && part.finding(FindingCode::OutdatedLeftOut).is_some()
    });
    let finding = parts.iter().find_map(|part| part.finding(FindingCode::OutdatedLeftOut));
    html! { @if outdated > 0 || has_left_out {
        form.card #outdated method="post" action={ (queue_path) "/outdated" } {
            h2 { "Outdated records" }
            @if outdated > 0 { p { "The plan has " b { (counted(outdated, "record")) } " whose key has a newer record. Their replay can overwrite newer data." } }
            @else { p { (finding.unwrap_or_default()) "." } }
            input type="hidden" name="replay" value=(reference);
            div.actions {
                @if outdated > 0 { button.button.primary name="action" value="ReplayOthers" disabled[!may_create] { "Replay the others…" } }
                button.button name="action" value="DiscardOutdated" disabled[!may_create] { "Discard the outdated records…" }
                span.muted { @if may_create { "You see the new plan before anything changes." } @else { (NO_REQUESTER) } }
            }
        }
    } }
}
