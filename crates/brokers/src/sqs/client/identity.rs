//! Asks STS whose credentials a client has. That needs no permission.

use futures::future::BoxFuture;

use super::SqsClient;
use super::call::AwsCall;
use super::errors::CallFailure;
use super::retry::call_with_retries;
use crate::interface::BrokerError;

pub(super) struct Caller {
    pub(super) arn: String,
    pub(super) account: String,
}

impl SqsClient {
    /// Tests the credentials, and returns `ACCOUNT/REGION` of the queues.
    pub(crate) fn identify(&self) -> BoxFuture<'_, Result<Option<String>, BrokerError>> {
        Box::pin(async move {
            let address = &self.0.endpoint.address;
            let own = self.caller().await?.map(|caller| &caller.account);
            Ok(address.account.as_ref().or(own).map(|account| format!("{account}/{}", address.region)))
        })
    }

    /// `None` if the environment names an endpoint that imitates only SQS.
    pub(super) async fn caller(&self) -> Result<Option<&Caller>, BrokerError> {
        let config = &self.connect().await?.config;
        let ask = || async {
            let sts = aws_sdk_sts::Client::new(config);
            let answer = call_with_retries(|| Box::pin(sts.get_caller_identity().send())).await?;
            answer
                .arn
                .zip(answer.account)
                .map(|(arn, account)| Caller { arn, account })
                .ok_or(CallFailure::Incomplete)
        };
        match self
            .0
            .caller
            .get_or_try_init(ask)
            .await
            .map_err(|failure| self.explain(AwsCall::Identify, failure))
        {
            Err(BrokerError::Refused { .. }) if config.endpoint_url().is_some() => Ok(None),
            caller => caller.map(Some),
        }
    }
}
