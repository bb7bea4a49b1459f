//! The released members of the types that select, classify and count the messages of a replay.

use crate::dead_letter::compatibility::{CompatibilityRules, IncompatibleFormat};
use crate::dead_letter::pipeline_queues::PipelineQueues;
use crate::dead_letter::rewrite::Wire;
use crate::edit::AppliedEdit;
use crate::message::Message;
use crate::plan::counts::{self, SelectionCounts};
use crate::plan::failure_route::FailureRoute;
use crate::selection::classifier::{self, MessageClassifier, TimeSource, UnjudgedMessages};
use crate::selection::{self, Criteria, ExpressionError, SelectionAnswer};
use crate::settings::{MessageDecision, ReplayTarget, Rewriting, RunFence};

/// Criteria that are compiled for evaluation.
#[derive(Debug)]
pub struct CompiledSelection {
    inner: selection::CompiledSelection,
    allow_body: bool,
}

impl CompiledSelection {
    /// Compiles criteria; `allow_body` is whether the expression may read bodies.
    ///
    /// # Errors
    /// [`ExpressionError`], with the position in the expression and what to write instead.
    pub fn new(criteria: Criteria, allow_body: bool) -> Result<Self, ExpressionError> {
        Ok(Self { inner: selection::CompiledSelection::new(criteria, allow_body)?, allow_body })
    }

    /// The criteria that it was compiled from.
    #[must_use]
    pub fn criteria(&self) -> &Criteria {
        self.inner.criteria()
    }

    /// The queues of the replay's pipeline.
    #[must_use]
    pub fn queues(&self) -> &PipelineQueues {
        self.inner.queues()
    }

    /// Whether a message is selected, regardless of equal messages in front of it.
    #[must_use]
    pub fn answer(&self, message: &Message, fence: RunFence) -> SelectionAnswer {
        self.inner.answer(message, fence)
    }
}

/// Classifies the messages of one run.
pub struct ReplayClassifier {
    pub(super) inner: classifier::ReplayClassifier,
    /// `inner` has its own copy, which can't be borrowed as the released type.
    selection: CompiledSelection,
}

impl ReplayClassifier {
    /// A classifier for one run. `wire` has the size limits of its connection.
    #[must_use]
    pub fn new(
        mut selection: CompiledSelection,
        target: ReplayTarget,
        rewriting: Rewriting,
        wire: Wire,
        clock: TimeSource,
    ) -> Self {
        let copy = selection::CompiledSelection::new(selection.criteria().clone(), selection.allow_body)
            .expect("these criteria were compiled before");
        selection.inner = selection.inner.for_discard(target == ReplayTarget::Discard);
        Self { inner: classifier::ReplayClassifier::new(copy, target, rewriting, wire, clock), selection }
    }

    /// Publishes through this exchange, so that messages for the target queue keep their routing key.
    #[must_use]
    pub fn through(self, replay_exchange: Option<String>) -> Self {
        Self { inner: self.inner.through(replay_exchange), ..self }
    }

    /// Sets how the formats of frameworks are treated.
    #[must_use]
    pub fn with_compatibility(self, compatibility: CompatibilityRules) -> Self {
        Self { inner: self.inner.with_compatibility(compatibility), ..self }
    }

    /// Why the message that was just classified may not work in its consumer.
    pub fn take_incompatibility(&mut self) -> Option<IncompatibleFormat> {
        self.inner.take_incompatibility()
    }

    /// The messages so far to which a filter of the selection could not be applied.
    #[must_use]
    pub fn unjudged(&self) -> &UnjudgedMessages {
        self.inner.unjudged()
    }

    /// The selection that it applies.
    #[must_use]
    pub fn selection(&self) -> &CompiledSelection {
        &self.selection
    }

    /// The queues of the replay's pipeline.
    #[must_use]
    pub fn queues(&self) -> &PipelineQueues {
        self.inner.queues()
    }
}

impl MessageClassifier for ReplayClassifier {
    fn prepare(&self, message: &mut Message) {
        self.inner.prepare(message);
    }

    fn classify(&mut self, message: Message, fence: RunFence) -> MessageDecision {
        self.inner.classify(message, fence)
    }

    fn take_edit(&mut self) -> Option<AppliedEdit> {
        self.inner.take_edit()
    }
}

/// Classifies messages one by one, and keeps none.
pub struct SelectionCounter(counts::SelectionCounter);

impl SelectionCounter {
    /// `headers` are those whose values may be shown.
    #[must_use]
    pub fn new(classifier: ReplayClassifier, _run: &str, fence: RunFence, headers: &[String]) -> Self {
        Self(counts::SelectionCounter::new(classifier.inner, fence, headers))
    }

    /// Also checks where each message would be routed if it fails again.
    #[must_use]
    pub fn checking(self, failure_route: Option<FailureRoute>) -> Self {
        Self(self.0.checking(failure_route))
    }

    /// Counts a message.
    pub fn add(&mut self, message: Message) {
        self.0.add(message);
    }

    /// The counts so far.
    #[must_use]
    pub fn counts(&self) -> SelectionCounts {
        self.0.counts()
    }
}
