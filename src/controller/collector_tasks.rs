//! One task for each pipeline whose dead-letter queue the operator fills. A task writes only within the leader's term.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::{Mutex, MutexGuard};
use redrive_brokers::interface::{Broker, BrokerError};
use redrive_brokers::term::Term;
use redrive_topology::finding::Finding;
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;
use tokio_util::task::AbortOnDropHandle;

/// How long a reconciliation waits for the first pass of a task.
const FIRST_PASS_WAIT: Duration = Duration::from_secs(2);

/// The result of a task's last pass.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum CollectorTaskState {
    Starting,
    Collecting,
    Failing(String),
}

struct CollectorTask {
    broker: Arc<dyn Broker>,
    state: watch::Receiver<CollectorTaskState>,
    handle: AbortOnDropHandle<()>,
}

/// The tasks, by the pipeline's UID.
pub(crate) struct CollectorTasks {
    pub(crate) term: Term,
    shutdown: CancellationToken,
    tasks: Mutex<HashMap<String, CollectorTask>>,
}

impl CollectorTasks {
    pub(crate) fn new(term: Term, shutdown: CancellationToken) -> Self {
        Self { term, shutdown, tasks: Mutex::default() }
    }

    /// Starts the pipeline's task, unless it runs with this client.
    pub(crate) async fn keep_running(
        &self,
        uid: &str,
        broker: &Arc<dyn Broker>,
        queue: &str,
    ) -> CollectorTaskState {
        let mut state = {
            let mut tasks = self.lock();
            let running = tasks
                .remove(uid)
                .filter(|task| Arc::ptr_eq(&task.broker, broker) && !task.handle.is_finished());
            let task = running.unwrap_or_else(|| self.spawn(broker.clone(), queue.to_owned()));
            tasks.entry(uid.to_owned()).or_insert(task).state.clone()
        };
        let first_pass = state.wait_for(|state| *state != CollectorTaskState::Starting);
        match tokio::time::timeout(FIRST_PASS_WAIT, first_pass).await {
            Ok(Ok(state)) => state.clone(),
            Ok(Err(_)) | Err(_) => CollectorTaskState::Starting,
        }
    }

    pub(crate) fn stop(&self, uid: &str) {
        self.lock().remove(uid);
    }

    fn spawn(&self, broker: Arc<dyn Broker>, queue: String) -> CollectorTask {
        let (sender, state) = watch::channel(CollectorTaskState::Starting);
        let report = move |pass: Result<Option<Finding>, BrokerError>| {
            sender.send_replace(match pass {
                Ok(None) => CollectorTaskState::Collecting,
                Ok(Some(obstacle)) => CollectorTaskState::Failing(obstacle.message),
                Err(error) => CollectorTaskState::Failing(error.to_string()),
            });
        };
        let client = broker.clone();
        let term = self.term.clone();
        let shutdown = self.shutdown.clone();
        let handle = tokio::spawn(async move {
            if let Some(collector) = client.storage().collector() {
                shutdown.run_until_cancelled(collector.run(&queue, &term, &report)).await;
            }
        });
        CollectorTask { broker, state, handle: AbortOnDropHandle::new(handle) }
    }

    fn lock(&self) -> MutexGuard<'_, HashMap<String, CollectorTask>> {
        self.tasks.lock()
    }
}
