//! The progress and the audit records of a replay, which outlast its workers.

use redrive_worker::audit::AuditRecord;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex};

use futures::future::BoxFuture;
use futures::stream::{self, BoxStream, StreamExt};
use redrive_brokers::interface::{RecordStream, RecordStreamError};
use redrive_resources::ReplayProgress;
use redrive_worker::store::{Directive, ReplayStore, StoreError};
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

pub(crate) struct ReplayStorage {
    pub(crate) progress: watch::Sender<ReplayProgress>,
    /// Each progress that was saved.
    pub(crate) history: Mutex<Vec<ReplayProgress>>,
    pub(crate) directive: watch::Sender<Directive>,
    pub(crate) audit_records: Mutex<Vec<Vec<u8>>>,
    pub(crate) refuses_records: AtomicBool,
    pub(crate) refuses_progress: AtomicBool,
    /// How often the progress was saved.
    pub(crate) saves: AtomicU64,
}

impl ReplayStorage {
    pub(super) fn new(directive: Directive) -> Self {
        Self {
            progress: watch::Sender::default(),
            history: Mutex::default(),
            directive: watch::Sender::new(directive),
            audit_records: Mutex::default(),
            refuses_records: AtomicBool::default(),
            refuses_progress: AtomicBool::default(),
            saves: AtomicU64::default(),
        }
    }
}

/// One worker's access to the storage. The moments before and after each write are the steps at which it can be killed.
pub(super) struct WorkerStorage {
    storage: Arc<ReplayStorage>,
    steps: AtomicU64,
    last_step: u64,
    pub(super) killed: CancellationToken,
}

impl WorkerStorage {
    pub(super) fn new(storage: Arc<ReplayStorage>, last_step: u64) -> Self {
        Self { storage, steps: AtomicU64::default(), last_step, killed: CancellationToken::new() }
    }

    /// Never returns once the worker is killed, so that its background tasks write nothing either.
    async fn step(&self) {
        if self.steps.fetch_add(1, Ordering::Relaxed) >= self.last_step {
            self.killed.cancel();
            std::future::pending::<()>().await;
        }
    }
}

impl ReplayStore for WorkerStorage {
    fn saved_progress(&self) -> ReplayProgress {
        self.storage.progress.borrow().clone()
    }

    fn save_progress<'a>(&'a self, progress: &'a ReplayProgress) -> BoxFuture<'a, Result<(), StoreError>> {
        Box::pin(async move {
            self.step().await;
            if self.storage.refuses_progress.load(Ordering::Relaxed) {
                return Err(StoreError("the store is down".into()));
            }
            self.storage.progress.send_replace(progress.clone());
            self.storage.history.lock().unwrap().push(progress.clone());
            self.storage.saves.fetch_add(1, Ordering::Relaxed);
            self.step().await;
            Ok(())
        })
    }

    fn save_records<'a>(
        &'a self,
        records: &'a [AuditRecord],
    ) -> BoxFuture<'a, Result<Option<String>, StoreError>> {
        let encoded = records.iter().map(|record| serde_json::to_vec(record).unwrap()).collect();
        Box::pin(async move { Ok(self.append("", encoded).await.err().map(|error| error.to_string())) })
    }

    fn directives(&self) -> BoxStream<'static, Directive> {
        let mut directives = self.storage.directive.subscribe();
        directives.mark_changed();
        let next = async |mut directives: watch::Receiver<Directive>| {
            directives.changed().await.ok()?;
            let directive = directives.borrow_and_update().clone();
            Some((directive, directives))
        };
        stream::unfold(directives, next).boxed()
    }
}

impl RecordStream for WorkerStorage {
    fn append<'a>(
        &'a self,
        _: &'a str,
        records: Vec<Vec<u8>>,
    ) -> BoxFuture<'a, Result<(), RecordStreamError>> {
        Box::pin(async move {
            self.step().await;
            if self.storage.refuses_records.load(Ordering::Relaxed) {
                return Err(RecordStreamError::Refused);
            }
            self.storage.audit_records.lock().unwrap().extend(records);
            self.step().await;
            Ok(())
        })
    }

    fn read<'a>(
        &'a self,
        _: &'a str,
        visit: &'a mut (dyn FnMut(Vec<u8>) + Send),
    ) -> BoxFuture<'a, Result<(), RecordStreamError>> {
        Box::pin(async move {
            self.storage.audit_records.lock().unwrap().iter().cloned().for_each(visit);
            Ok(())
        })
    }
}
