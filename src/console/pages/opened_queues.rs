//! Without a cluster, the first screen follows the causes of the queues that the user has opened.
//!
//! It never reads an application's queue unasked, because some frameworks delete a message that was delivered before.

use std::collections::BTreeMap;

use futures::future::join_all;
use jiff::Timestamp;
use redrive_resources::timestamp;

use super::replay_causes::cause_rows;
use crate::actions::overview::{CauseLine, CauseList, DataAge, DeadLetterOverview, MAX_CAUSES, urgency};
use crate::console::scans::{QueueSource, ScanProgress};
use crate::console::state::Console;

/// By vhost and queue.
pub(super) type OpenedCauses = BTreeMap<(String, String), CauseList>;

pub(super) async fn follow(console: &Console, overview: &DeadLetterOverview) -> OpenedCauses {
    let lists = console.scans.opened_queues().into_iter().map(|source| async move {
        let QueueSource::Broker { vhost, queue, .. } = &source else { return None };
        let row = overview.queues.iter().find(|row| row.queue.vhost == *vhost && row.queue.name == *queue)?;
        if !row.queue.routes.role.keeps_messages() || row.queue.messages == Some(0) {
            return None;
        }
        let scan = console.scans.follow(&source).await;
        let list = cause_list(&scan.progress(), row.queue.messages, overview.now)?;
        Some(((vhost.clone(), queue.clone()), list))
    });
    join_all(lists).await.into_iter().flatten().collect()
}

fn cause_list(progress: &ScanProgress, depth: Option<i64>, now: Timestamp) -> Option<CauseList> {
    let index = progress.index.as_ref()?;
    let messages = index.rows.len() as u64;
    let mut causes = Vec::from_iter(cause_rows(index, index.rows.iter()).into_iter().map(|row| {
        let activity = progress.activity(&[&row.id], now);
        CauseLine::new(row, messages, activity)
    }));
    causes.sort_by_key(urgency);
    causes.truncate(MAX_CAUSES);
    let is_current = depth == Some(index.read.cast_signed());
    let mut list = CauseList {
        age: if is_current {
            DataAge::of_answer(progress.known_until, now)
        } else {
            DataAge::Earlier(progress.known_until)
        },
        messages,
        missing: 0,
        next_expiry: progress.next_expiry,
        is_complete: index.is_complete,
        oldest: index.rows.iter().filter_map(|row| row.time).min().and_then(timestamp),
        causes,
    };
    list.compare_depths(index.read, depth.map_or(index.read, i64::unsigned_abs));
    Some(list)
}
