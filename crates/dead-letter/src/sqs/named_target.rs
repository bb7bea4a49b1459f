//! A queue or function that a user names as the target, by its name, URL or ARN.

use crate::sqs::format::address::SqsAddress;
use crate::sqs::format::{Arn, function_name, is_queue_name};

#[derive(Debug, PartialEq, Eq)]
pub struct NamedTarget {
    /// The name of a queue, or `function:NAME`.
    pub name: String,
    /// `ACCOUNT/REGION`, if the text has them.
    pub broker_id: Option<String>,
}

#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum TargetNameError {
    #[error("an SNS topic would send the messages to every subscriber: name the subscriber's queue")]
    Topic,
    #[error("write the name, URL or ARN of a queue, function:NAME, or the ARN of a function")]
    Invalid,
    #[error("the target is in {0}: name one in the account and region of the queue that is read")]
    Elsewhere(String),
}

impl NamedTarget {
    pub fn parse(text: &str) -> Result<Self, TargetNameError> {
        if is_queue_name(text) || function_name(text).is_some() {
            return Ok(Self { name: text.to_owned(), broker_id: None });
        }
        if let Some(arn) = Arn::parse(text) {
            let error = if arn.service == "sns" { TargetNameError::Topic } else { TargetNameError::Invalid };
            return Ok(Self::in_account(arn.local_name(&arn).ok_or(error)?, &arn.account, &arn.region));
        }
        match SqsAddress::parse(text) {
            Ok(SqsAddress { region, account: Some(account), queue: Some(name) }) => {
                Ok(Self::in_account(name, &account, &region))
            }
            _ => Err(TargetNameError::Invalid),
        }
    }

    fn in_account(name: String, account: &str, region: &str) -> Self {
        Self { name, broker_id: Some(format!("{account}/{region}")) }
    }
}

#[cfg(test)]
mod tests {
    use rstest::rstest;

    use super::*;

    const HOME: Option<&str> = Some("111122223333/eu-west-1");

    #[rstest]
    #[case("orders.fifo", "orders.fifo", None)]
    #[case("function:bill:live", "function:bill:live", None)]
    #[case("arn:aws:sqs:eu-west-1:111122223333:orders", "orders", HOME)]
    #[case("arn:aws:lambda:eu-west-1:111122223333:function:bill", "function:bill", HOME)]
    #[case("https://sqs.eu-west-1.amazonaws.com/111122223333/orders", "orders", HOME)]
    fn target_keeps_its_account_and_region(#[case] text: &str, #[case] name: &str, #[case] id: Option<&str>) {
        let wanted = NamedTarget { name: name.to_owned(), broker_id: id.map(str::to_owned) };
        assert_eq!(NamedTarget::parse(text), Ok(wanted));
    }

    #[rstest]
    #[case("arn:aws:sns:eu-west-1:111122223333:orders", TargetNameError::Topic)]
    #[case("arn:aws:events:eu-west-1:111122223333:event-bus/default", TargetNameError::Invalid)]
    #[case("function:arn:aws:lambda:eu-west-1:999999999999:function:bill", TargetNameError::Invalid)]
    #[case("sqs://eu-west-1", TargetNameError::Invalid)]
    #[case("two words", TargetNameError::Invalid)]
    fn other_targets_are_refused(#[case] text: &str, #[case] error: TargetNameError) {
        assert_eq!(NamedTarget::parse(text), Err(error));
    }
}
