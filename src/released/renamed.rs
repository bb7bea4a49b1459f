//! Released methods that were renamed or replaced.

use redrive_replay::released::built_in_frameworks::is_error_text;

use crate::brokers::interface::BrokerError;
use crate::brokers::rabbitmq::replay::preflight::PreflightReader;
use crate::resources::ReplayPolicy;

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
impl ReplayPolicy {
    /// The headers that plans and audit records contain.
    #[must_use]
    pub fn recorded_headers(&self) -> Vec<String> {
        self.audit_headers.iter().filter(|name| !is_error_text(name)).cloned().collect()
    }
}
