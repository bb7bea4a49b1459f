//! Released methods that were renamed or replaced.

use crate::brokers::interface::BrokerError;
use crate::brokers::rabbitmq::replay::preflight::PreflightReader;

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
