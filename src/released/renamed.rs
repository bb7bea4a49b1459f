//! Released names of methods and enum variants that were renamed or replaced since.

#![allow(non_snake_case, non_upper_case_globals, reason = "some stand in for enum variants")]

use std::collections::BTreeMap;

use crate::brokers::interface::BrokerError;
use crate::brokers::rabbitmq::replay::preflight::PreflightReader;
use crate::replay::engine::{EngineEvent, Tag};
use crate::replay::message::Message;
use crate::replay::recovery::retry_breaker::RetryBreaker;
use crate::replay::rewrite::Purpose;
use crate::replay::run::ReplayControls;
use crate::replay::selection::Expression;
use crate::topology::changes::ChangeAuthors;
use crate::topology::consumers::{ConsumerHistory, ConsumerMistake, ConsumerVerdict};

#[doc(hidden)]
impl PreflightReader<'_> {
    #[deprecated(note = "use `replay_exchange_problem`")]
    pub async fn return_exchange_problem(
        &self,
        exchange: &str,
        queue: &str,
    ) -> Result<Option<String>, BrokerError> {
        self.replay_exchange_problem(exchange, queue).await
    }
}

#[doc(hidden)]
impl EngineEvent {
    #[deprecated(note = "use `ControlsChanged`")]
    pub fn Ordered(controls: ReplayControls) -> Self {
        Self::ControlsChanged(controls)
    }

    #[deprecated(note = "use `Unroutable`")]
    pub fn Returned(tag: Tag) -> Self {
        Self::Unroutable(tag)
    }
}

#[doc(hidden)]
impl Purpose {
    #[deprecated(note = "use `Quarantine`")]
    pub const PutAside: Self = Self::Quarantine;
}

#[doc(hidden)]
impl Expression {
    #[deprecated(note = "use `evaluate`")]
    pub fn holds(&self, message: &Message) -> Option<bool> {
        self.evaluate(message).ok()
    }
}

#[doc(hidden)]
impl RetryBreaker {
    /// Counts the traffic until now as failing.
    #[deprecated(note = "use `set_failed_tests`")]
    pub fn distrust(&mut self, now: u64) {
        self.record_unhealthy(now);
    }
}

#[doc(hidden)]
impl ConsumerHistory {
    #[deprecated(note = "use `verdicts`")]
    pub fn mistakes(&self) -> BTreeMap<String, ConsumerMistake> {
        let mistake = |(queue, verdict)| match verdict {
            ConsumerVerdict::Mistake(mistake) => Some((queue, mistake)),
            ConsumerVerdict::Unknown(_) => None,
        };
        self.verdicts().into_iter().filter_map(mistake).collect()
    }
}

#[doc(hidden)]
impl ChangeAuthors {
    /// The user who last wrote a policy whose quoted name occurs in `text`.
    #[deprecated(note = "use `of`")]
    #[must_use]
    pub fn of_policy_in(&self, text: &str) -> Option<String> {
        let is_named = |name: &str| text.contains(&format!("policy {name:?}"));
        self.of_any(|object| object.strip_prefix("policy ").is_some_and(is_named))
    }
}
