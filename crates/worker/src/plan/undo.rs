//! Reads the originals and the dead letters before the plan of an undo, so that no message comes back twice.

use std::collections::HashSet;

use redrive_brokers::interface::{Broker, DeadLetterQueue, MessageVisitor, ScanError};
use redrive_dead_letter::message::Message;
use redrive_dead_letter::message::fingerprint::Fingerprint;
use redrive_replay::originals::UndoExclusions;
use redrive_replay::plan::settings::RunSettings;
use tokio_util::sync::CancellationToken;

use super::open_options;

type AddMessage = fn(&mut UndoExclusions, &Message);

struct ExclusionVisitor(UndoExclusions, AddMessage);

impl MessageVisitor for ExclusionVisitor {
    fn visit(&mut self, message: Message) {
        self.1(&mut self.0, &message);
    }
}

/// The originals that an undo must leave. `own` is the run's client, and `broker` the pipeline's ordinary one.
pub async fn find_excluded_originals(
    own: &dyn Broker,
    broker: &dyn Broker,
    run: &RunSettings,
    stop: &CancellationToken,
) -> Result<HashSet<Fingerprint>, ScanError> {
    let Some(replay) = &run.undone_replay else { return Ok(HashSet::new()) };
    let has_ledger = broker.capabilities().has_ledger;
    let scan = async |queue: &dyn DeadLetterQueue, exclusions, add: AddMessage| match queue.state() {
        Some(_) => queue
            .scan(run.limits.scan, stop, ExclusionVisitor(exclusions, add))
            .await
            .map(|scan| scan.visitor.0),
        None => Ok(exclusions),
    };

    let originals = own.open(&run.vhost, &run.from, open_options(run)).await?;
    let add: AddMessage =
        if has_ledger { UndoExclusions::add_candidate } else { UndoExclusions::add_original };
    let read = scan(&*originals, UndoExclusions::new(replay), add).await;
    originals.close().await;
    let mut exclusions = read?;
    if !exclusions.has_candidates() {
        return Ok(HashSet::new());
    }

    for name in &run.failure_queues {
        let queue = broker.open(&run.vhost, name, open_options(run)).await?;
        let mut read = scan(&*queue, exclusions, UndoExclusions::add_dead_letter).await;
        if let Some(settled) = queue.settled(run.limits.scan)
            && let Ok(exclusions) = read
        {
            read = scan(&*settled, exclusions, UndoExclusions::add_settled).await;
        }
        queue.close().await;
        exclusions = read?;
    }
    Ok(exclusions.into_excluded())
}
