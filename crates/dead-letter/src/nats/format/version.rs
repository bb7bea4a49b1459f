//! The versions of nats-server.

use std::fmt;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct NatsVersion {
    major: u32,
    minor: u32,
    patch: u32,
}

impl NatsVersion {
    /// On a cluster of 2.11, the collector stalls after the DLQ was full.
    pub const MINIMUM: Self = Self { major: 2, minor: 12, patch: 0 };
    /// From this version, a stream that is restored from a snapshot has a new creation time. That tells its new
    /// messages from the earlier ones with the same sequences.
    pub const SHOWS_RESTORES: Self = Self { major: 2, minor: 15, patch: 0 };

    pub fn parse(version: &str) -> Option<Self> {
        let mut numbers = version.split(['.', '-']).map_while(|number| number.parse().ok());
        Some(Self {
            major: numbers.next()?,
            minor: numbers.next()?,
            patch: numbers.next().unwrap_or_default(),
        })
    }

    /// Whether a replicated work queue can delete or forget a message that has used up its deliveries.
    pub fn loses_exhausted(self) -> bool {
        matches!((self.major, self.minor, self.patch), (2, 12, ..9) | (2, 14, 0))
    }
}

impl fmt::Display for NatsVersion {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{}.{}", self.major, self.minor)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn patch_decides_whether_exhausted_messages_are_kept() {
        let loses = ["2.12.4", "2.12.9", "2.14.0-RC.2", "2.14.1"]
            .map(|text| NatsVersion::parse(text).unwrap().loses_exhausted());
        assert_eq!(loses, [true, false, true, false]);
    }
}
