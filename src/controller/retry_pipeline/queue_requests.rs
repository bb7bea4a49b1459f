//! Declares the queue of originals or the parking lot when a replay requests it.
//!
//! The pipeline's reconciliation answers a request, so that the inventory has one writer. It writes nothing else for the
//! request and reports a failure only to the replay, so the drift policy does not apply and the pipeline stays Ready.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use redrive_resources::RetryPipeline;
use tokio::sync::{mpsc, oneshot};

use super::obstacle::Obstacle;
use super::prepared::PreparedPipeline;
use super::state::PipelineState;
use super::{Reconciliation, conditions, freshness, resolve, uid, unlisted_bindings};
use crate::controller::Context;
use crate::controller::api_server::WriteError;
use crate::controller::pipeline_name::PipelineName;
use crate::controller::vhost::VhostError;

/// A pipeline that is suspended or deleted meanwhile does not answer.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(60);

/// Why the queue was not declared.
#[derive(Clone, Debug)]
pub(crate) struct QueueRequestError {
    pub(crate) why: String,
    /// Whether another attempt may succeed.
    pub(crate) can_pass: bool,
}

type Answer = Result<(), QueueRequestError>;

/// The name of a queue, and the way to answer the replay that waits for it.
type QueueRequest = (String, oneshot::Sender<Answer>);

/// The replays that wait for a queue.
pub(crate) struct QueueRequests {
    by_pipeline_uid: Mutex<HashMap<String, Vec<QueueRequest>>>,
    triggers: mpsc::Sender<PipelineName>,
}

impl QueueRequests {
    pub(in crate::controller) fn new(triggers: mpsc::Sender<PipelineName>) -> Self {
        Self { by_pipeline_uid: Mutex::default(), triggers }
    }

    /// Triggers the pipeline's reconciliation, and waits until that has declared the queue.
    pub(crate) async fn request(&self, pipeline: &RetryPipeline, queue: &str) -> Answer {
        let (reply, answer) = oneshot::channel();
        self.by_pipeline_uid.lock().entry(uid(pipeline)).or_default().push((queue.to_owned(), reply));
        let answered = async {
            self.triggers.send(PipelineName::of(pipeline)).await.ok()?;
            answer.await.ok()
        };
        let answer = tokio::time::timeout(ANSWER_TIMEOUT, answered).await.ok().flatten();
        self.by_pipeline_uid.lock().retain(|_, replies| replies.iter().any(|(_, reply)| !reply.is_closed()));
        answer.unwrap_or_else(|| {
            let why = "the pipeline was not reconciled in time".to_owned();
            Err(QueueRequestError { why, can_pass: true })
        })
    }
}

/// Answers the requests for this pipeline. Returns the resource with its current inventory.
pub(super) async fn declare_if_requested(
    object: Arc<RetryPipeline>,
    context: &Context,
) -> Result<Arc<RetryPipeline>, WriteError> {
    let replies = context.queue_requests.by_pipeline_uid.lock().remove(&uid(&object));
    let mut object = object;
    for (queue, reply) in replies.into_iter().flatten() {
        let answer = match Box::pin(declare(&object, &queue, context)).await {
            Ok(state) => require_queue(&state, &queue),
            Err(obstacle) => {
                let is_refused =
                    matches!(&obstacle, Obstacle::Vhost(VhostError::Broker(error)) if !error.can_pass());
                Err(QueueRequestError {
                    why: conditions::explain(&object, &obstacle).1,
                    can_pass: !is_refused,
                })
            }
        };
        // The replay may have been deleted.
        let _ = reply.send(answer);
        object = freshness::latest(&object, context).await?;
    }
    Ok(object)
}

async fn declare(
    object: &Arc<RetryPipeline>,
    queue: &str,
    context: &Context,
) -> Result<PipelineState, Obstacle> {
    let broker = Box::pin(resolve::find(object, context)).await?;
    let pipeline = PreparedPipeline::new(object.clone(), &context.cluster).map_err(Obstacle::Invalid)?;
    broker.check_rights(object, &pipeline.pipeline, context)?;
    let mut reconciliation = Reconciliation {
        inventory: pipeline.inventory.clone(),
        pipeline: Arc::new(pipeline.for_requested_queue(Some(queue))),
        endpoint: Box::pin(resolve::fresh_endpoint(object, context)).await?,
        drift: Vec::new(),
        unlisted: unlisted_bindings::read(object),
        context,
    };
    Box::pin(reconciliation.run()).await
}

fn require_queue(state: &PipelineState, queue: &str) -> Answer {
    if state.depths.iter().any(|(_, name, ..)| name == queue) {
        return Ok(());
    }
    let why =
        state.blocked.first().map_or_else(|| "the pipeline has changed".to_owned(), ToString::to_string);
    Err(QueueRequestError { why, can_pass: true })
}
