//! Passes the leases of a plan's read on to the first pass of its run, which saves two of five requests.
//!
//! That applies to a standard queue, with `--yes` and an archive, if the run has a steady pace and takes up to a
//! minute.

use std::path::Path;
use std::sync::Arc;

use parking_lot::Mutex;
use redrive_replay::settings::RunPace;
use tokio_util::sync::DropGuard;

use super::leases::{LEASE, Leases, MessageSpool, MovedIds};

/// Clones share their state.
#[derive(Clone, Default)]
pub(super) struct KeptRead(Arc<Mutex<KeptReadState>>);

#[derive(Default)]
struct KeptReadState {
    /// For the next read.
    spool: MessageSpool,
    leases: Option<(Arc<Leases>, DropGuard)>,
}

impl KeptRead {
    pub(super) fn request(&self, directory: &Path) {
        self.0.lock().spool = MessageSpool::create(directory);
    }

    pub(super) fn take_spool(&self) -> MessageSpool {
        std::mem::take(&mut self.0.lock().spool)
    }

    pub(super) fn keep(&self, leases: Arc<Leases>, release_on_drop: DropGuard) {
        self.0.lock().leases = Some((leases, release_on_drop));
    }

    pub(super) fn take(&self) -> Option<(Arc<Leases>, DropGuard)> {
        self.0.lock().leases.take()
    }

    /// Releases the messages unless the run is quick. Returns the set that all passes of the run must share.
    pub(super) async fn prepare_run(&self, pace: &RunPace) -> MovedIds {
        let leases = self.0.lock().leases.as_ref().map(|(leases, _)| leases.clone());
        if let Some(leases) = leases.filter(|leases| ends_before_renewal(leases.count(), pace)) {
            return leases.moved.clone();
        }
        self.release().await;
        MovedIds::default()
    }

    pub(super) async fn release(&self) {
        if let Some((leases, _)) = self.take() {
            leases.release().await;
        }
    }
}

/// Renewals would cost more than the second read.
fn ends_before_renewal(messages: u64, pace: &RunPace) -> bool {
    let is_steady = pace.pause.is_zero() && pace.ramp.is_none();
    is_steady && messages <= u64::from(pace.per_second) * (LEASE / 2).as_secs()
}
