//! The card of a plan with outdated records.

use maud::{Markup, html};
use redrive_resources::{DlqReplay, ReplayPlan};
use redrive_topology::finding_code::FindingCode;

use super::parts::NO_REQUESTER;

/// `parts` have the plans of the replay `reference`. A replay that has ended still offers the next step.
pub(super) fn render(parts: &[DlqReplay], reference: &str, queue_path: &str, may_create: bool) -> Markup {
    let has_held = parts.iter().any(DlqReplay::holds_outdated_records);
    let with_states = parts.iter().find(|part| part.leaves_outdated_states());
    let is_fifo = parts.iter().filter_map(DlqReplay::plan).any(ReplayPlan::moves_groups);
    html! { @if has_held || with_states.is_some() {
        form.card #outdated method="post" action={ (queue_path) "/outdated" } {
            h2 { @if is_fifo { "Outdated messages" } @else { "Outdated records" } }
            @if has_held && is_fifo { p {
                "The messages stay, because consumers may have handled later messages of their groups. "
                b { "Does every message count, like \"add 5\", even after a later one?" }
            } } @else if has_held { p {
                "Some records stay, because their key has or may have a newer record. "
                b { "Does every record count, like \"add 5\", or only the last record of a key, like an address?" }
            } }
            @if let Some(finding) = with_states.and_then(|part| part.finding(FindingCode::OutdatedLeftOut)) { p { (finding) "." } }
            input type="hidden" name="replay" value=(reference);
            div.actions {
                @if has_held && is_fifo {
                    button.button name="action" value="ReplayAll" disabled[!may_create] { "Every message counts: replay all…" }
                } @else if has_held {
                    button.button name="action" value="ReplayAll" disabled[!may_create] { "Every record counts: replay all…" }
                    button.button name="action" value="ReplayOthers" disabled[!may_create] { "Only the last: replay the others…" }
                }
                @if with_states.is_some() {
                    button.button name="action" value="DiscardOutdated" disabled[!may_create] { "Discard the outdated records…" }
                }
                span.muted { @if may_create { "You see the new plan before anything changes." } @else { (NO_REQUESTER) } }
            }
        }
    } }
}
