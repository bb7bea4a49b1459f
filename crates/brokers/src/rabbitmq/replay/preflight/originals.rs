//! Checks the queue that keeps the originals of edited messages.

use redrive_replay::exits::{ExitKind, ExitQuery, OutgoingMessages, VhostState, list_exits};
use redrive_topology::finding_code::FindingCode;
use redrive_topology::model::{Destination, QueueType};
use redrive_topology::names::is_originals_queue;
use redrive_topology::ownership::owner_of;

use super::PreflightReader;
use crate::interface::BrokerError;
use crate::rabbitmq::ObjectNames;

const TEMPORARY: &str =
    "is temporary or a stream: use a durable classic or quorum queue that does not expire";

impl PreflightReader<'_> {
    pub(crate) const MISSING_QUEUE: &'static str =
        "does not exist: declare it, as a replay creates no queues";

    /// Why the queue can't keep the originals, with the remedy. The string follows the words "the queue".
    pub(crate) async fn originals_queue_problem(
        &self,
        name: &str,
        is_own: bool,
    ) -> Result<Option<&'static str>, BrokerError> {
        let names = ObjectNames { queues: [name.to_owned()].into(), ..ObjectNames::default() };
        let observed = self.management.read_objects(self.vhost, &names).await?;
        let Some(queue) = observed.queues.get(name) else {
            return Ok(Some(Self::MISSING_QUEUE));
        };
        let has_owner =
            observed.bindings_to(&Destination::Queue(name.to_owned())).any(|one| owner_of(one).is_some());
        if has_owner && !is_own && !is_originals_queue(name) {
            return Ok(Some(
                "belongs to a pipeline: declare a separate queue for replayPolicy.originalsQueue",
            ));
        }
        if queue.kind == QueueType::Stream {
            return Ok(Some(TEMPORARY));
        }
        let vhost = VhostState::new(observed, None);
        let listed = list_exits(&vhost, &ExitQuery::for_storage(name), &OutgoingMessages::default());
        // A reject-publish limit loses nothing: a refused original is published again.
        let mut exits = listed.exits.iter().filter(|exit| exit.code != FindingCode::TargetLimit);
        Ok(exits.next().map(|exit| match exit.kind {
            ExitKind::QueueDeletion => TEMPORARY,
            ExitKind::Overflow => "drops messages when it is full: name a queue without a limit, or with the overflow reject-publish, in replayPolicy.originalsQueue",
            _ => "lets messages expire: name a queue without message-ttl and expires in replayPolicy.originalsQueue",
        }))
    }
}
