//! Amazon SQS, as `--broker` or `--queue` names it. Credentials and the endpoint come from the AWS SDK, not from flags.

use redrive_brokers::endpoint::BrokerEndpoint;
use redrive_brokers::interface::Capabilities;
use redrive_dead_letter::message::broker::BrokerKind;
use redrive_dead_letter::sqs::format::Arn;
use redrive_dead_letter::sqs::format::address::SqsAddress;
use redrive_resources::RetryPipelineSpec;

use super::{BrokerAccess, BrokerAccessError};

impl BrokerAccess {
    pub(super) fn is_sqs(&self) -> bool {
        self.queue_address.get().is_some() || self.broker.as_deref().is_some_and(SqsAddress::is_meant)
    }

    /// On another broker, a queue can have a name that looks like an address.
    fn is_queue_address(&self, queue: &str) -> bool {
        SqsAddress::is_meant(queue) && (self.is_sqs() || !self.is_given())
    }

    /// As [`Self::capabilities`], before [`Self::resolve_queue`].
    pub(in crate::cli) fn capabilities_for(&self, queue: Option<&str>) -> Capabilities {
        match queue {
            Some(queue) if self.is_queue_address(queue) => Capabilities::SQS,
            _ => self.clone().or_environment().capabilities(),
        }
    }

    /// `None` for another broker.
    pub(super) fn sqs_address(&self) -> Result<Option<SqsAddress>, BrokerAccessError> {
        if let Some(address) = self.queue_address.get() {
            return Ok(Some(address.clone()));
        }
        let uri = self.broker.as_deref().filter(|uri| SqsAddress::is_meant(uri));
        uri.map(SqsAddress::parse)
            .transpose()
            .map_err(|source| BrokerAccessError::SqsAddress { flag: "--broker", source })
    }

    /// `None` for another broker.
    pub(in crate::cli) fn region(&self) -> Option<String> {
        Some(self.sqs_address().ok()??.region)
    }

    /// The name in the value of `--queue`. A URL or an ARN also names the broker from then on.
    pub(super) fn resolve_queue(&self, queue: &str) -> Result<String, BrokerAccessError> {
        let invalid = |source| BrokerAccessError::SqsAddress { flag: "--queue", source };
        let of_broker = self.sqs_address()?;
        let mut address = match &of_broker {
            _ if self.is_queue_address(queue) => SqsAddress::parse(queue).map_err(invalid)?,
            _ if queue.contains("://") && self.clone().or_environment().is_sqs() => {
                SqsAddress::parse(queue).map_err(invalid)?
            }
            Some(broker) => SqsAddress::new(&broker.region, None, Some(queue)).map_err(invalid)?,
            None => return Ok(queue.to_owned()),
        };
        let name = address.queue.clone().ok_or(BrokerAccessError::AddressWithoutQueue)?;
        if let Some(broker) = of_broker {
            address = broker.merge(address).map_err(invalid)?;
        }
        self.queue_address.get_or_init(|| address);
        Ok(name)
    }

    /// The queue to which `--queue` or the address limits a command that otherwise lists all queues.
    pub(in crate::cli) fn only_queue(&self, flag: Option<&str>) -> Result<Option<String>, BrokerAccessError> {
        let Some(queue) = flag else { return Ok(self.sqs_address()?.and_then(|address| address.queue)) };
        match self.capabilities_for(flag).kind {
            BrokerKind::Sqs => self.resolve_queue(queue).map(Some),
            BrokerKind::Nats => Ok(Some(queue.to_owned())),
            BrokerKind::RabbitMq | BrokerKind::Kafka => Err(BrokerAccessError::UnusedQueueFlag),
        }
    }

    pub(super) fn sqs_endpoint(&self, address: &SqsAddress) -> Result<BrokerEndpoint, BrokerAccessError> {
        self.refuse_flags(self.kafka.flags().map(|(flag, _)| (flag, true)))?;
        self.nats.refuse()?;
        if let Some(flag) = self.login_flag().or(self.ca.as_ref().map(|_| "--ca")) {
            return Err(BrokerAccessError::FlagWithSqs(flag));
        }
        Ok(BrokerEndpoint::from_sqs_address(address)?)
    }

    /// The user's own credentials for a pipeline. Other regions and accounts can have queues of the same names.
    pub(super) fn sqs_endpoint_for(
        &self,
        spec: &RetryPipelineSpec,
    ) -> Result<Option<BrokerEndpoint>, BrokerAccessError> {
        let Some((given, sqs)) = self.sqs_address()?.zip(spec.broker.sqs()) else { return Ok(None) };
        let account = sqs.role_arn.as_deref().and_then(Arn::parse).map(|role| role.account);
        let of_pipeline = SqsAddress { region: sqs.region.clone(), account, queue: None };
        let refusal = BrokerAccessError::OtherSqsAddress(of_pipeline.url());
        let address = of_pipeline.merge(given).ok().filter(|address| address.queue.is_none());
        self.sqs_endpoint(&address.ok_or(refusal)?).map(Some)
    }
}
