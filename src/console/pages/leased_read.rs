//! What the pages of a queue show if its reads hide messages and are billed.

use jiff::Timestamp;
use maud::{Markup, html};
use redrive_brokers::interface::Capabilities;
use redrive_dead_letter::words::capitalized;

use crate::actions::access::leased_read::describe_effects;
use crate::console::scans::ScanProgress;

pub(super) fn notices(progress: &ScanProgress, now: Timestamp, capabilities: Capabilities) -> Markup {
    if !capabilities.has_leased_reads {
        return Markup::default();
    }
    html! {
        @if let Some(wait) = progress.hidden_wait.filter(|_| progress.result.is_none()) { p.notice.busy {
            "Waiting up to " (wait.as_secs()) " s for messages that the queue counts, but another reader may hide."
        } }
        @if progress.is_outdated && progress.index.is_some() && progress.next.is_none() && progress.change.is_none() { p.notice.warn {
            b { "This page may be out of date: " } "the queue may have changed since the last read. Choose Read again."
        } }
        @if let Some(warning) = &progress.release_warning { p.notice.warn { (capitalized(warning)) "." } }
        p.notice.plain {
            @if progress.awaits_request() { b { "Not read yet. " } }
            @if let Some(expiry) = progress.next_expiry { b { "Next expiry in the queue: " } (expiry.describe(now)) "." br; }
            (capitalized(&describe_effects())) "."
        }
    }
}
