//! Where queues are: `sqs://REGION`, or the URL or the ARN of a queue. None of them chooses the host that is contacted.

use std::sync::LazyLock;

use regex::Regex;

use super::arn::{Arn, is_queue_name};

const SCHEME: &str = "sqs://";

/// A part of AWS with its own accounts and domains.
pub struct Partition {
    region_prefix: &'static str,
    pub name: &'static str,
    pub domain: &'static str,
    pub dual_stack_domain: &'static str,
}

static COMMERCIAL: Partition = Partition::new("", "aws", "amazonaws.com", "api.aws");
static OTHER_PARTITIONS: [Partition; 7] = [
    Partition::new("cn-", "aws-cn", "amazonaws.com.cn", "api.amazonwebservices.com.cn"),
    Partition::new("eusc-", "aws-eusc", "amazonaws.eu", "api.amazonwebservices.eu"),
    Partition::new("us-gov-", "aws-us-gov", "amazonaws.com", "api.aws"),
    Partition::new("us-iso-", "aws-iso", "c2s.ic.gov", "api.aws.ic.gov"),
    Partition::new("us-isob-", "aws-iso-b", "sc2s.sgov.gov", "api.aws.scloud"),
    Partition::new("eu-isoe-", "aws-iso-e", "cloud.adc-e.uk", "api.cloud-aws.adc-e.uk"),
    Partition::new("us-isof-", "aws-iso-f", "csp.hci.ic.gov", "api.aws.hci.ic.gov"),
];

impl Partition {
    const fn new(
        region_prefix: &'static str,
        name: &'static str,
        domain: &'static str,
        dual_stack_domain: &'static str,
    ) -> Self {
        Self { region_prefix, name, domain, dual_stack_domain }
    }

    pub fn of(region: &str) -> &'static Self {
        OTHER_PARTITIONS.iter().find(|other| region.starts_with(other.region_prefix)).unwrap_or(&COMMERCIAL)
    }
}

/// It repeats no unchecked input, which could contain a key.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SqsAddressError {
    #[error("the region is invalid: write one such as eu-west-1. AWS_ENDPOINT_URL chooses another endpoint")]
    Region,
    #[error("the account is invalid: write its 12 digits, or sqs://REGION with --queue NAME")]
    Account,
    #[error("the queue's name is invalid: use up to 80 letters, digits, hyphens and underscores")]
    Queue,
    #[error("this is not the ARN of a queue: write arn:aws:sqs:REGION:ACCOUNT:NAME")]
    Arn,
    #[error("the ARN has the wrong partition for its region: start it with arn:{0}:")]
    Partition(&'static str),
    #[error(
        "this is not the URL of a queue at AWS: write https://sqs.REGION.amazonaws.com/ACCOUNT/NAME. For another \
         endpoint, set AWS_ENDPOINT_URL, and use --broker sqs://REGION --queue NAME"
    )]
    Url,
    #[error("the {part} is given as both {first} and {second}: remove one")]
    Conflict { part: &'static str, first: String, second: String },
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SqsAddress {
    pub region: String,
    /// The owner of the queues; `None` for the account of the credentials.
    pub account: Option<String>,
    pub queue: Option<String>,
}

impl SqsAddress {
    /// Whether the text is meant for SQS, even if it is invalid.
    pub fn is_meant(text: &str) -> bool {
        text.starts_with(SCHEME) || text.starts_with("arn:aws") || split_url(text).is_some()
    }

    pub fn parse(text: &str) -> Result<Self, SqsAddressError> {
        if let Some(rest) = text.strip_prefix(SCHEME) {
            let (region, account) = rest.split_once('/').unwrap_or((rest, ""));
            return Self::new(region, Some(account).filter(|account| !account.is_empty()), None);
        }
        if text.starts_with("arn:") {
            let arn = Arn::parse(text).filter(|arn| arn.service == "sqs").ok_or(SqsAddressError::Arn)?;
            let address = Self::new(&arn.region, Some(&arn.account), Some(&arn.resource))?;
            let partition = Partition::of(&arn.region).name;
            return if arn.partition == partition {
                Ok(address)
            } else {
                Err(SqsAddressError::Partition(partition))
            };
        }
        let (region, path) = split_url(text).ok_or(SqsAddressError::Url)?;
        let (account, queue) = path.trim_end_matches('/').split_once('/').ok_or(SqsAddressError::Url)?;
        Self::new(region, Some(account), Some(queue))
    }

    pub fn new(region: &str, account: Option<&str>, queue: Option<&str>) -> Result<Self, SqsAddressError> {
        if !is_region(region) {
            return Err(SqsAddressError::Region);
        }
        if !account.is_none_or(is_account) {
            return Err(SqsAddressError::Account);
        }
        if !queue.is_none_or(is_queue_name) {
            return Err(SqsAddressError::Queue);
        }
        Ok(Self {
            region: region.to_owned(),
            account: account.map(str::to_owned),
            queue: queue.map(str::to_owned),
        })
    }

    /// What two addresses say together.
    pub fn merge(self, other: Self) -> Result<Self, SqsAddressError> {
        let agree = |part, first: Option<String>, second: Option<String>| match (first, second) {
            (Some(first), Some(second)) if first != second => {
                Err(SqsAddressError::Conflict { part, first, second })
            }
            (first, second) => Ok(first.or(second)),
        };
        agree("region", Some(self.region.clone()), Some(other.region))?;
        Ok(Self {
            region: self.region,
            account: agree("account", self.account, other.account)?,
            queue: agree("queue", self.queue, other.queue)?,
        })
    }

    /// The value for `--broker`.
    pub fn url(&self) -> String {
        match &self.account {
            Some(account) => format!("{SCHEME}{}/{account}", self.region),
            None => format!("{SCHEME}{}", self.region),
        }
    }
}

/// A region becomes part of a host name. Not every label is safe there: `s3-eu-west-1` would name a stranger's bucket.
fn is_region(text: &str) -> bool {
    static REGION: LazyLock<Regex> = LazyLock::new(|| {
        Regex::new("^([a-z]{2}|eusc)(-[a-z]{1,16}){1,2}-[0-9]{1,2}$").expect("a valid pattern")
    });
    REGION.is_match(text)
}

pub fn is_account(text: &str) -> bool {
    text.len() == 12 && text.bytes().all(|byte| byte.is_ascii_digit())
}

/// The region and the path, if the host is one of SQS.
fn split_url(url: &str) -> Option<(&str, &str)> {
    let rest = url.strip_prefix("https://").or_else(|| url.strip_prefix("http://"))?;
    let (host, path) = rest.split_once('/').unwrap_or((rest, ""));
    let (region, domain) = match host.split_once('.')? {
        ("sqs" | "sqs-fips", rest) => rest.split_once('.')?,
        // Older SDKs still return the next two forms.
        ("queue", domain) => ("us-east-1", domain),
        (region, rest) => (region, rest.strip_prefix("queue.")?),
    };
    let partition = Partition::of(region);
    [partition.domain, partition.dual_stack_domain].contains(&domain).then_some((region, path))
}

#[cfg(test)]
mod tests {
    use rstest::rstest;

    use super::*;

    #[rstest]
    #[case("https://sqs.eu-west-1.amazonaws.com/111122223333/a.fifo", "eu-west-1")]
    #[case("https://sqs-fips.us-east-2.api.aws/111122223333/a.fifo", "us-east-2")]
    #[case("https://cn-north-1.queue.amazonaws.com.cn/111122223333/a.fifo/", "cn-north-1")]
    #[case("https://queue.amazonaws.com/111122223333/a.fifo", "us-east-1")]
    #[case("arn:aws-us-gov:sqs:us-gov-west-1:111122223333:a.fifo", "us-gov-west-1")]
    #[case("arn:aws-eusc:sqs:eusc-de-east-1:111122223333:a.fifo", "eusc-de-east-1")]
    fn url_and_arn_name_region_account_and_queue(#[case] text: &str, #[case] region: &str) {
        let address = SqsAddress::parse(text).unwrap();
        assert!(SqsAddress::is_meant(text));
        assert_eq!(address.url(), format!("sqs://{region}/111122223333"));
        assert_eq!(address.queue.as_deref(), Some("a.fifo"));
        assert_eq!(SqsAddress::parse(&address.url()), Ok(SqsAddress { queue: None, ..address }));
    }

    #[rstest]
    #[case("sqs://", SqsAddressError::Region)]
    #[case("sqs://eu-west-1.example.test", SqsAddressError::Region)]
    #[case("sqs://s3-eu-west-1", SqsAddressError::Region)]
    #[case("sqs://key:secret@eu-west-1", SqsAddressError::Region)]
    #[case("sqs://eu-west-1/orders", SqsAddressError::Account)]
    #[case("https://sqs.eu-west-1.amazonaws.com.example.test/111122223333/a", SqsAddressError::Url)]
    #[case("https://sqs.eu-west-1.amazonaws.com/111122223333/a?b", SqsAddressError::Queue)]
    #[case("arn:aws:sns:eu-west-1:111122223333:a", SqsAddressError::Arn)]
    #[case("arn:aws:sqs:cn-north-1:111122223333:a", SqsAddressError::Partition("aws-cn"))]
    fn invalid_address_is_refused(#[case] text: &str, #[case] error: SqsAddressError) {
        assert_eq!(SqsAddress::parse(text), Err(error));
    }

    #[test]
    fn other_brokers_at_aws_are_not_meant() {
        assert!(!SqsAddress::is_meant("https://b-1.mq.eu-west-1.amazonaws.com"));
        assert!(!SqsAddress::is_meant("https://queue.example.test"));
    }

    #[test]
    fn merged_addresses_must_agree() {
        let queue = SqsAddress::parse("arn:aws:sqs:eu-west-1:111122223333:a").unwrap();
        let merge = |broker| SqsAddress::parse(broker).unwrap().merge(queue.clone());
        assert_eq!(merge("sqs://eu-west-1"), Ok(queue.clone()));
        assert!(merge("sqs://eu-west-2").is_err());
        assert!(merge("sqs://eu-west-1/444455556666").is_err());
    }
}
