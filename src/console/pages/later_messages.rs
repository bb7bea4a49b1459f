//! A form selects only what its page has shown. This notice names the messages that have arrived since.

use jiff::Timestamp;
use maud::{Markup, html};

use super::parts::{counted, number};
use crate::console::filter::MessageFilter;
use crate::console::index::MessageIndex;
use crate::console::scans::QueueChange;
use crate::console::state::{Console, ShownQueue};

/// `filter` has opened the form at `page`, and has selected `shown` messages.
pub(super) async fn notice(
    console: &Console,
    queue: &ShownQueue,
    filter: &MessageFilter,
    shown: usize,
    page: &str,
) -> Markup {
    let words = queue.source.capabilities().words;
    let is_named = !filter.fingerprint.is_empty() || !filter.after.is_empty();
    let Some(scan) = console.scans.last(&queue.source).filter(|_| !is_named) else {
        return Markup::default();
    };
    scan.check_for_changes(queue.source.clone()).await;
    let progress = scan.progress();
    let index = progress.index.as_ref().filter(|_| progress.result.is_some());
    let later = index.map_or(0, |index| count_later(index, filter, shown));
    let current = MessageFilter { scan: Some(scan.id()), ..filter.clone() };
    let list = MessageFilter { scan: None, at: None, to: String::new(), ..filter.clone() };
    html! {
        @if later > 0 { p.notice.warn.later-messages {
            b { "This form leaves out " (counted(later, &format!("matching {}", words.message))) } " that a later read has found. "
            a href=(current.address(&format!("{}{page}", queue.path))) { "Start again with all of them" }
        } }
        @if progress.change.is_some() || index.is_none() { p.notice.warn {
            b { "This form may leave out matching " (words.messages) ": " }
            @match progress.change {
                Some(QueueChange::Depth { before, now }) if now > before => { "the " (words.queue) " has grown by " (number(now - before)) " since the last read. " }
                _ => { "the " (words.queue) " may have changed since the last read. " }
            }
            a href=(list.address(&queue.path)) { "Select again" }
        } }
    }
}

fn count_later(index: &MessageIndex, filter: &MessageFilter, shown: usize) -> usize {
    let now = Timestamp::now();
    let count = |filter: &MessageFilter| filter.selectable_rows(index, now).map_or(0, |rows| rows.len());
    let knows_arrivals = filter.scan.is_some_and(|scan| index.arrivals.covers(scan));
    let selected = if knows_arrivals { count(filter) } else { shown };
    count(&MessageFilter { scan: None, ..filter.clone() }).saturating_sub(selected)
}
