//! The lock of a writer on a broker where new messages can't disturb a reader.

use futures::future::BoxFuture;
use redrive_replay::exits::{ExitQuery, OutgoingMessages};

use super::interface::{BrokerError, QueueLock, QueueRoom};

/// The result of [`QueueLock::watch_room`].
pub(super) type OpeningRoom = BoxFuture<'static, Result<Option<Box<dyn QueueRoom>>, BrokerError>>;

struct UnneededLock<C> {
    client: C,
    open_room: fn(C, ExitQuery) -> OpeningRoom,
}

pub(super) fn without_lock<C: Clone + Send + Sync + 'static>(
    client: C,
    open_room: fn(C, ExitQuery) -> OpeningRoom,
) -> BoxFuture<'static, Result<Box<dyn QueueLock>, BrokerError>> {
    Box::pin(async move { Ok(Box::new(UnneededLock { client, open_room }) as Box<dyn QueueLock>) })
}

impl<C: Clone + Send + Sync> QueueLock for UnneededLock<C> {
    fn is_taken(&self) -> bool {
        true
    }

    fn is_lost(&self) -> bool {
        false
    }

    fn watch_room<'a>(
        &'a self,
        query: ExitQuery,
        _: OutgoingMessages,
    ) -> BoxFuture<'a, Result<Option<Box<dyn QueueRoom + 'a>>, BrokerError>> {
        Box::pin(async move {
            let room: Option<Box<dyn QueueRoom + 'a>> = (self.open_room)(self.client.clone(), query).await?;
            Ok(room)
        })
    }

    fn release(self: Box<Self>) -> BoxFuture<'static, ()> {
        Box::pin(async {})
    }
}
