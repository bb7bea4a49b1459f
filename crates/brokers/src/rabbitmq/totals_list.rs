//! The list of a vhost's totals, which concurrent reads of single queues share.
//!
//! Counting the messages of a quorum queue needs this list, and before RabbitMQ 3.13 so does a classic queue.

use std::collections::HashMap;
use std::sync::{Arc, Weak};

use tokio::sync::Mutex as AsyncMutex;
use tokio::time::Instant;

use super::wire::QueueRow;
use crate::interface::BrokerError;

pub(super) const TOTALS: &str = "?disable_stats=true&enable_queue_totals=true&columns=name,type,state,messages,messages_ready,messages_unacknowledged";

/// The last list of each vhost. It exists only while a caller needs it, and is locked during a request.
#[derive(Debug, Default)]
pub(super) struct SharedLists(parking_lot::Mutex<HashMap<String, Weak<SharedList>>>);

type SharedList = AsyncMutex<Option<TotalsList>>;

pub(super) struct TotalsList {
    pub(super) requested: Instant,
    pub(super) rows: Result<HashMap<String, QueueRow>, BrokerError>,
}

impl SharedLists {
    pub(super) fn of_vhost(&self, vhost: &str) -> Arc<SharedList> {
        let mut lists = self.0.lock();
        if let Some(list) = lists.get(vhost).and_then(Weak::upgrade) {
            return list;
        }
        let list = Arc::default();
        lists.retain(|_, list| list.strong_count() > 0);
        lists.insert(vhost.to_owned(), Arc::downgrade(&list));
        list
    }
}
