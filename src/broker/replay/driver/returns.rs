//! Counts replayed messages that returned to the origin queue, when the engine requests it.

use std::sync::Arc;
use std::time::Duration;

use futures::{FutureExt, StreamExt};
use tokio::time::timeout;

use super::super::Journal;
use super::super::examine::ExamineError;
use super::{Driver, FinishedTask};
use crate::replay::engine::{CommandNumber, Counted};

/// How long a run that is over waits for a count. A pod has 30 seconds to end.
const COUNTED_WITHIN: Duration = Duration::from_secs(15);

/// What a session has counted, with its number; `None` without a session.
pub(super) type ReturnCount = Option<(u32, Result<Option<u64>, ExamineError>)>;

impl<R: Journal> Driver<R> {
    pub(super) fn count_returns(&mut self, order: CommandNumber) {
        self.is_counting = true;
        let session = self.session.as_ref().map(|session| (session.number, session.reading()));
        let (fence, returns) = (self.engine.fence(), Arc::clone(&self.plan.returns));
        self.answers.push(
            async move {
                let Some(((number, connection), fence)) = session.zip(fence) else {
                    return FinishedTask::Counted(order, None);
                };
                FinishedTask::Counted(order, Some((number, returns.count_over(&connection, fence).await)))
            }
            .boxed(),
        );
    }

    pub(super) fn counted(&self, answer: ReturnCount) -> Counted {
        match answer {
            Some((_, Ok(Some(returned)))) => Counted::Returned(returned),
            // An error in a session that is still open would recur indefinitely.
            Some((number, Err(_))) if !self.is_current(number) => Counted::Lost,
            Some(_) => Counted::TooMany,
            None => Counted::Lost,
        }
    }

    /// Waits for a count that is under way, but not for long. Closing its connection would return the
    /// messages that it holds in disorder.
    pub(super) async fn finish_count(&mut self) {
        let finish = async {
            while self.is_counting {
                match self.answers.next().await {
                    Some(FinishedTask::Counted(..)) | None => self.is_counting = false,
                    Some(_) => {}
                }
            }
        };
        let _ = timeout(COUNTED_WITHIN, finish).await;
    }
}
