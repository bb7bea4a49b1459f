//! The versions of nats-server.

use std::fmt;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct NatsVersion {
    major: u32,
    minor: u32,
}

impl NatsVersion {
    /// On a cluster of 2.11, the collector stalls after the DLQ was full.
    pub const MINIMUM: Self = Self { major: 2, minor: 12 };
    /// From this version, a stream that is restored from a snapshot has a new creation time. That tells its new
    /// messages from the earlier ones with the same sequences.
    pub const SHOWS_RESTORES: Self = Self { major: 2, minor: 15 };

    pub fn parse(version: &str) -> Option<Self> {
        let mut numbers = version.split('.').map_while(|number| number.parse().ok());
        Some(Self { major: numbers.next()?, minor: numbers.next()? })
    }
}

impl fmt::Display for NatsVersion {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{}.{}", self.major, self.minor)
    }
}
