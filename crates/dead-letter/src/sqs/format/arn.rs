//! Amazon Resource Names, and the names by which Redrive knows queues and functions.

use std::fmt;

use crate::message::origin::FIFO_SUFFIX;

const FUNCTION_PREFIX: &str = "function:";
/// The version that an invocation without a qualifier runs.
const LATEST_SUFFIX: &str = ":$LATEST";
const MAX_ARN_BYTES: usize = 2_048;
const MAX_QUEUE_NAME_BYTES: usize = 80;
const MAX_FUNCTION_NAME_BYTES: usize = 64;
const MAX_QUALIFIER_BYTES: usize = 128;

/// `arn:PARTITION:SERVICE:REGION:ACCOUNT:RESOURCE`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Arn {
    pub partition: String,
    pub service: String,
    pub region: String,
    pub account: String,
    pub resource: String,
}

impl Arn {
    pub fn parse(text: &str) -> Option<Self> {
        if text.len() > MAX_ARN_BYTES || !text.bytes().all(|byte| byte.is_ascii_graphic()) {
            return None;
        }
        let mut parts = text.strip_prefix("arn:")?.splitn(5, ':').map(str::to_owned);
        Some(Self {
            partition: parts.next().filter(|part| !part.is_empty())?,
            service: parts.next().filter(|part| !part.is_empty())?,
            region: parts.next()?,
            account: parts.next()?,
            resource: parts.next().filter(|part| !part.is_empty())?,
        })
    }

    /// Whether both are in one account and region.
    pub(super) fn is_local_to(&self, home: &Self) -> bool {
        self.partition == home.partition && self.region == home.region && self.account == home.account
    }

    /// The name of a queue, or `function:NAME[:QUALIFIER]`, if it is in the account and the region of `home`.
    pub(crate) fn local_name(&self, home: &Self) -> Option<String> {
        let name = match self.service.as_str() {
            "sqs" if is_queue_name(&self.resource) => self.resource.as_str(),
            // Lambda records this qualifier for an invocation that had none.
            "lambda" if function_name(&self.resource).is_some() => {
                self.resource.strip_suffix(LATEST_SUFFIX).unwrap_or(&self.resource)
            }
            _ => return None,
        };
        self.is_local_to(home).then(|| name.to_owned())
    }
}

impl fmt::Display for Arn {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { partition, service, region, account, resource } = self;
        write!(formatter, "arn:{partition}:{service}:{region}:{account}:{resource}")
    }
}

pub fn is_queue_name(name: &str) -> bool {
    name.len() <= MAX_QUEUE_NAME_BYTES
        && is_name(name.strip_suffix(FIFO_SUFFIX).unwrap_or(name), MAX_QUEUE_NAME_BYTES)
}

/// `NAME[:QUALIFIER]` of the target `function:NAME[:QUALIFIER]`. It is never an ARN, which could name another account.
pub fn function_name(target: &str) -> Option<&str> {
    let function = target.strip_prefix(FUNCTION_PREFIX)?;
    let is_qualifier =
        |text: &str| matches!(text, "$LATEST" | "$LATEST.PUBLISHED") || is_name(text, MAX_QUALIFIER_BYTES);
    let is_valid = match function.split_once(':') {
        Some((name, qualifier)) => is_name(name, MAX_FUNCTION_NAME_BYTES) && is_qualifier(qualifier),
        None => is_name(function, MAX_FUNCTION_NAME_BYTES),
    };
    is_valid.then_some(function)
}

fn is_name(text: &str, max_bytes: usize) -> bool {
    (1..=max_bytes).contains(&text.len())
        && text.bytes().all(|byte| byte.is_ascii_alphanumeric() || matches!(byte, b'-' | b'_'))
}
