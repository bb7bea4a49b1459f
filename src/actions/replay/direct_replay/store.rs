//! The state of a part, which exists only in memory.

use redrive_worker::audit::AuditRecord;
use std::future::ready;

use futures::future::BoxFuture;
use futures::stream::{self, BoxStream, StreamExt};
use redrive_replay::settings::ReplayControls;
use redrive_resources::conditions::{ReplayCondition, ReplayReason, put};
use redrive_resources::{DlqReplay, ReplayProgress};
use redrive_worker::store::{Directive, ReplayStore, RequestedEnd, StoreError};
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

use super::DirectReplayPart;

pub(super) struct MemoryStore {
    state: watch::Sender<DlqReplay>,
    controls: ReplayControls,
    cancel: CancellationToken,
}

impl MemoryStore {
    pub(super) fn new(part: &DirectReplayPart, cancel: CancellationToken) -> Self {
        Self { state: watch::Sender::new(part.replay.clone()), controls: part.run.initial_controls(), cancel }
    }

    /// The part's replay with the saved progress.
    pub(super) fn replay(&self) -> DlqReplay {
        self.state.borrow().clone()
    }

    /// Each later state, unless a newer one replaces it first.
    pub(super) fn changes(&self) -> BoxStream<'static, DlqReplay> {
        let next = async |mut states: watch::Receiver<DlqReplay>| {
            states.changed().await.ok()?;
            let replay = states.borrow_and_update().clone();
            Some((replay, states))
        };
        stream::unfold(self.state.subscribe(), next).boxed()
    }
}

impl ReplayStore for MemoryStore {
    fn saved_progress(&self) -> ReplayProgress {
        self.state.borrow().progress().cloned().unwrap_or_default()
    }

    fn save_progress<'a>(&'a self, progress: &'a ReplayProgress) -> BoxFuture<'a, Result<(), StoreError>> {
        let mut message = progress.message.clone().unwrap_or_default();
        message.extend(progress.next_test.as_ref().map(|time| format!("; the next test is at {}", time.0)));
        self.state.send_modify(|replay| {
            let status = replay.status.get_or_insert_default();
            put(
                &mut status.conditions,
                ReplayCondition::Succeeded.as_str(),
                "Unknown",
                progress.phase().as_str(),
                message,
                None,
            );
            status.progress = Some(progress.clone());
        });
        Box::pin(ready(Ok(())))
    }

    /// The audit file has them.
    fn save_records<'a>(&'a self, _: &'a [AuditRecord]) -> BoxFuture<'a, Result<Option<String>, StoreError>> {
        Box::pin(async { Ok(None) })
    }

    fn directives(&self) -> BoxStream<'static, Directive> {
        let first = (!self.cancel.is_cancelled()).then(|| Directive::Go(self.controls.clone()));
        let end = |()| {
            Directive::End(RequestedEnd { reason: ReplayReason::Cancelled, why: "interrupted".to_owned() })
        };
        stream::iter(first).chain(stream::once(self.cancel.clone().cancelled_owned()).map(end)).boxed()
    }
}
