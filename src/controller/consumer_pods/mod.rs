//! Reports the rollouts of the pods that pipelines select in `status.consumers`.
//!
//! No pod is cached. A watch of metadata shows which pipelines' pods have changed, and a list with the pipeline's selector
//! then reads them. The watch runs only while a pipeline in its scope has a selector.

mod rollouts;
mod watch;

use std::collections::{HashMap, HashSet};
use std::sync::Arc;
use std::time::Duration;

use futures::StreamExt;
use futures::stream::FuturesUnordered;
use kube::ResourceExt;
use redrive_resources::conditions::{now, shortened};
use redrive_resources::{ConsumerSelector, ConsumerStatus, RetryPipeline};
use tokio::sync::mpsc;
use tokio::time::{MissedTickBehavior, interval};
use tokio_util::sync::CancellationToken;
use tokio_util::task::AbortOnDropHandle;

use self::rollouts::next_status;
use self::watch::{PodEvent, WatchScope, list_pods, watch_pods};
use super::Context;
use super::patch_status::write_part;
use super::retry_pipeline::uid;

/// The changes of this time share one list.
const CHECK_INTERVAL: Duration = Duration::from_millis(500);
const PARALLEL_UPDATES: usize = 4;
/// The checks that follow a failed update before it is repeated.
const CHECKS_AFTER_FAILURE: u32 = 10;
const FORBIDDEN: &str = "the operator may not watch pods: set the chart's value rbac.watchPods to true";

struct PodWatch {
    /// `None` until the first answer.
    is_permitted: Option<bool>,
    _task: AbortOnDropHandle<Option<()>>,
}

struct TrackedPipeline {
    pipeline: Arc<RetryPipeline>,
    /// The last status that was written. The store can still have an older one.
    status: Option<ConsumerStatus>,
    /// A pod that loses its labels is recognised by its name.
    pods: Vec<String>,
    is_outdated: bool,
    is_updating: bool,
    skipped_checks: u32,
}

struct ConsumerTracker {
    context: Arc<Context>,
    /// By namespace and UID.
    tracked: HashMap<String, HashMap<String, TrackedPipeline>>,
    watches: HashMap<WatchScope, PodWatch>,
    events: mpsc::Sender<PodEvent>,
}

/// The status that is stored now, and the names of the pods.
type UpdateResult = Option<(Option<ConsumerStatus>, Vec<String>)>;

pub(super) async fn run(context: Arc<Context>, shutdown: &CancellationToken) {
    let (events, mut received) = mpsc::channel(256);
    let mut tracker = ConsumerTracker { context, tracked: HashMap::new(), watches: HashMap::new(), events };
    let mut updates = FuturesUnordered::new();
    let mut checks = interval(CHECK_INTERVAL);
    checks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let mut due = Vec::new();
    loop {
        tokio::select! {
            () = shutdown.cancelled() => return,
            Some(event) = received.recv() => tracker.on_event(event),
            Some((pipeline, result)) = updates.next() => tracker.on_updated(Arc::as_ref(&pipeline), result),
            _ = checks.tick() => due.splice(..0, tracker.find_due()).for_each(drop),
        }
        while updates.len() < PARALLEL_UPDATES
            && let Some(update) = due.pop()
        {
            updates.push(Box::pin(StatusUpdate::run(update)));
        }
    }
}

impl ConsumerTracker {
    fn scope_of(&self, namespace: &str) -> WatchScope {
        (!self.context.settings.namespaces.is_empty()).then(|| namespace.to_owned())
    }

    /// Tracks the pipelines that have a selector, or a status that must be removed.
    fn follow_store(&mut self) {
        let mut earlier = std::mem::take(&mut self.tracked);
        for object in self.context.store.state() {
            let Ok(shared) = &object.0 else { continue };
            let pipeline = &shared.0;
            let Some(stored) = pipeline.reported_status().map(|status| &status.consumers) else { continue };
            if pipeline.spec.consumer_selector.is_none() && stored.is_none() {
                continue;
            }
            let (namespace, uid) = (pipeline.namespace().unwrap_or_default(), uid(pipeline));
            let known = earlier.get_mut(&namespace).and_then(|all| all.remove(&uid));
            let mut one = known.unwrap_or_else(|| TrackedPipeline {
                pipeline: pipeline.clone(),
                status: stored.clone(),
                pods: Vec::new(),
                is_outdated: true,
                is_updating: false,
                skipped_checks: 0,
            });
            one.is_outdated |= one.pipeline.spec.consumer_selector != pipeline.spec.consumer_selector;
            one.pipeline = pipeline.clone();
            self.tracked.entry(namespace).or_default().insert(uid, one);
        }
    }

    fn update_watches(&mut self) {
        let scopes: HashSet<WatchScope> =
            self.tracked.keys().map(|namespace| self.scope_of(namespace)).collect();
        self.watches.retain(|scope, _| scopes.contains(scope));
        for scope in scopes {
            self.watches.entry(scope.clone()).or_insert_with(|| {
                let watch = watch_pods(self.context.client.clone(), scope, self.events.clone());
                PodWatch { is_permitted: None, _task: AbortOnDropHandle::new(tokio::spawn(watch)) }
            });
        }
    }

    fn find_due(&mut self) -> Vec<StatusUpdate> {
        self.follow_store();
        self.update_watches();
        let now = now().0;
        let mut due = Vec::new();
        for namespace in Vec::from_iter(self.tracked.keys().cloned()) {
            // A list before the start of the watch could miss a change.
            let Some(may_watch) = self.watches[&self.scope_of(&namespace)].is_permitted else { continue };
            for one in self.tracked.entry(namespace).or_default().values_mut() {
                let delay_end = one
                    .status
                    .as_ref()
                    .filter(|status| status.delays_replays)
                    .and_then(ConsumerStatus::end_of_delay);
                one.skipped_checks = one.skipped_checks.saturating_sub(1);
                if (one.is_outdated || delay_end.is_some_and(|end| end <= now))
                    && !one.is_updating
                    && one.skipped_checks == 0
                {
                    (one.is_outdated, one.is_updating) = (false, true);
                    let (pipeline, last) = (one.pipeline.clone(), one.status.clone());
                    due.push(StatusUpdate { context: self.context.clone(), pipeline, last, may_watch });
                }
            }
        }
        due
    }

    fn on_event(&mut self, event: PodEvent) {
        let (scope, is_permitted) = match event {
            PodEvent::Listed(scope) => (scope, true),
            PodEvent::Forbidden(scope) => (scope, false),
            PodEvent::Changed { namespace, name, labels } => {
                for one in self.tracked.get_mut(&namespace).into_iter().flat_map(HashMap::values_mut) {
                    let selector = one.pipeline.spec.consumer_selector.as_ref();
                    one.is_outdated |= selector.is_some_and(|selector| selector.matches(&labels))
                        || one.pods.contains(&name);
                }
                return;
            }
        };
        self.watches.get_mut(&scope).into_iter().for_each(|watch| watch.is_permitted = Some(is_permitted));
        let in_scope = self
            .tracked
            .iter_mut()
            .filter(|(namespace, _)| scope.as_ref().is_none_or(|own| own == *namespace));
        in_scope.flat_map(|(_, all)| all.values_mut()).for_each(|one| one.is_outdated = true);
    }

    fn on_updated(&mut self, pipeline: &RetryPipeline, result: UpdateResult) {
        let in_namespace = self.tracked.get_mut(&pipeline.namespace().unwrap_or_default());
        let Some(one) = in_namespace.and_then(|all| all.get_mut(&uid(pipeline))) else { return };
        one.is_updating = false;
        match result {
            Some(result) => (one.status, one.pods) = result,
            None => (one.is_outdated, one.skipped_checks) = (true, CHECKS_AFTER_FAILURE),
        }
    }
}

struct StatusUpdate {
    context: Arc<Context>,
    pipeline: Arc<RetryPipeline>,
    last: Option<ConsumerStatus>,
    may_watch: bool,
}

impl StatusUpdate {
    async fn run(self) -> (Arc<RetryPipeline>, UpdateResult) {
        let result = self.read_and_write().await;
        let (namespace, name) = (self.pipeline.namespace(), self.pipeline.name_any());
        let result = result.inspect_err(|error| {
            tracing::info!(namespace, name, error, "the consumer's pods can't be recorded")
        });
        (self.pipeline, result.ok())
    }

    async fn read_and_write(&self) -> Result<(Option<ConsumerStatus>, Vec<String>), String> {
        let (next, names) = match &self.pipeline.spec.consumer_selector {
            Some(selector) => self
                .read(selector)
                .await
                .map(|(status, names)| (Some(status), names))
                .map_err(|error| error.to_string())?,
            None => (None, Vec::new()),
        };
        if next != self.last {
            write_part(&self.context.client, &self.pipeline, "consumers", next.as_ref())
                .await
                .map_err(|error| error.to_string())?;
        }
        Ok((next, names))
    }

    async fn read(&self, selector: &ConsumerSelector) -> kube::Result<(ConsumerStatus, Vec<String>)> {
        let selector = selector.to_query();
        let last = self.last.clone().filter(|last| last.selector == selector);
        let last = last.unwrap_or(ConsumerStatus { selector, ..ConsumerStatus::default() });
        let unknown = |why: String| {
            let status = ConsumerStatus {
                unknown: Some(shortened(why)),
                releases: Vec::new(),
                delays_replays: false,
                ..last.clone()
            };
            Ok((status, Vec::new()))
        };
        if !self.may_watch {
            return unknown(FORBIDDEN.to_owned());
        }
        let namespace = self.pipeline.namespace().unwrap_or_default();
        match list_pods(self.context.client.clone(), &namespace, &last.selector).await {
            Err(kube::Error::Api(status)) if status.code == 400 => {
                unknown(format!("consumerSelector is invalid: {}", status.message))
            }
            listed => {
                let (names, pods) = listed?.into_iter().unzip();
                Ok((next_status(&last, pods, now().0), names))
            }
        }
    }
}
