//! Counts the messages of a run that are dead letters again.

use redrive_replay::dead_letter::pipeline_queues::PipelineQueues;
use redrive_replay::results::returns::{EarlierMessages, ReturnCriteria};
use redrive_replay::settings::RunFence;
use redrive_replay::settings::setting_names::SettingNames;
use redrive_replay::words::BrokerWords;
use tokio_util::sync::CancellationToken;

use super::scanner::Scanner;
use crate::brokers::interface::ScanError;
use crate::replay_worker::transfer::ReturnTracker;

/// Identifies the messages of a run by their headers.
#[derive(Clone)]
pub struct ReturnSearch {
    /// The run as `namespace/name`, which its messages carry in a header.
    pub request: String,
    /// The maximum number of messages to read.
    pub scan_limit: u64,
}

impl ReturnSearch {
    /// How many moved messages are in the scanner's queue; `None` if the read can't see all of them.
    ///
    /// # Errors
    /// [`ScanError`].
    #[deprecated = "it misses messages whose consumers drop headers"]
    pub async fn count(
        &self,
        scanner: &Scanner,
        fence: RunFence,
        stop: &CancellationToken,
    ) -> Result<Option<u64>, ScanError> {
        let found = self.to_tracker().observe(scanner, fence, EarlierMessages::default(), stop).await?;
        Ok(found.returned.complete())
    }

    pub(super) fn to_tracker(&self) -> ReturnTracker {
        let criteria = ReturnCriteria {
            request: self.request.clone(),
            queues: PipelineQueues::default(),
            frameworks: Default::default(),
            may_drop_headers: false,
            earlier_records: None,
        };
        ReturnTracker::new(criteria, self.scan_limit, SettingNames::Fields, BrokerWords::COMMON)
    }
}
