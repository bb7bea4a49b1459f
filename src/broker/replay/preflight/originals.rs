//! Checks the queue that keeps the originals of edited messages.

use super::{PreflightReader, effective};
use crate::broker::{BrokerError, ObjectNames};
use crate::topology::model::{Destination, QueueType};
use crate::topology::ownership::owner_of;
use crate::topology::queue_settings::QueueSettings;

impl PreflightReader<'_> {
    /// Why the queue can't keep the originals, with the remedy. Continues "the queue".
    pub(crate) async fn originals_queue_problem(
        &self,
        name: &str,
        is_own: bool,
    ) -> Result<Option<&'static str>, BrokerError> {
        let names = ObjectNames { queues: [name.to_owned()].into(), ..ObjectNames::default() };
        let observed = self.management.read_objects(self.vhost, &names).await?;
        let Some(queue) = observed.queues.get(name) else {
            return Ok(Some("does not exist: declare it, as a replay creates no queues"));
        };
        let policies = effective::policies(&observed);
        let settings = QueueSettings::new(name, queue, &policies, None);
        let has = |key| settings.lowest(key).is_some();
        let has_owner =
            observed.bindings_to(&Destination::Queue(name.to_owned())).any(|one| owner_of(one).is_some());
        let problems = [
            (
                has_owner && !is_own,
                "belongs to a pipeline: declare a separate queue for replayPolicy.originalsQueue",
            ),
            (
                !queue.durable || queue.auto_delete || queue.exclusive || queue.kind == QueueType::Stream,
                "is temporary or a stream: use a durable classic or quorum queue",
            ),
            (
                has("message-ttl") || has("expires"),
                "lets messages expire: remove its message-ttl and expires",
            ),
            (
                (has("max-length") || has("max-length-bytes")) && !settings.rejects(),
                "drops messages when it is full: set its overflow to reject-publish",
            ),
        ];
        Ok(problems.into_iter().find_map(|(applies, why)| applies.then_some(why)))
    }
}
