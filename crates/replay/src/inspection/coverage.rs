//! Whether a read has seen every message of its queue, and if not, why.
//!
//! No conclusion rests on RabbitMQ's statistics. They lag by five seconds, and can show the messages of an earlier
//! reader as unacknowledged.

use redrive_dead_letter::words::BrokerWords;

use crate::settings::setting_names::SettingNames;

/// How much of a queue a read has seen. Messages that arrive after its start don't count.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ReadCoverage {
    Complete,
    /// At least one of the gaps has certainly hidden messages.
    Partial(Vec<CoverageGap>),
    /// The gaps may have hidden messages.
    Unknown(Vec<CoverageGap>),
}

/// One reason why a read has missed messages, or may have. It displays as a sentence with the remedy.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CoverageGap {
    /// Messages that other clients held unacknowledged at the start.
    Held(u64),
    /// Messages that were ready at the start, and were never delivered. The broker does not report who removed them.
    ExpiredOrTaken(u64),
    /// Messages beyond the scan limit; `None` for a stream, which has no count.
    BeyondScanLimit(Option<u64>),
    /// The queue is large, so only its newest or its oldest messages were read.
    Sample {
        unread: u64,
        is_newest: bool,
    },
    /// Other clients consume from the queue, and the number of their messages is unknown.
    OtherConsumers,
    /// The broker has not reported the unacknowledged messages.
    HeldNotReported,
    /// A producer's open transaction hides the later records of its partition.
    OpenTransaction,
    /// Failures that the broker has reported, and no collector has copied to the queue. A report can be repeated.
    Uncollected(Option<u64>),
    Leased(LeaseGap),
}

/// A gap of a read that hides messages instead of locking their queue. Its numbers are approximate.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LeaseGap {
    /// The queue counts them, but has not delivered them during a whole lease.
    Hidden(u64),
    Delayed(u64),
    /// They follow the messages of their group that the read holds.
    BehindGroup(Option<u64>),
    BeyondLeaseLimit(Option<u64>),
    /// The queue was never empty.
    Arriving,
    Uncounted,
}

impl LeaseGap {
    fn messages(self) -> Option<u64> {
        match self {
            Self::Hidden(count) | Self::Delayed(count) => Some(count),
            Self::BehindGroup(count) | Self::BeyondLeaseLimit(count) => count,
            Self::Arriving | Self::Uncounted => None,
        }
    }

    /// Continues "because".
    fn reason(self, pronoun: &str) -> String {
        match self {
            Self::Hidden(_) => format!("another reader hides {pronoun}: stop that reader, and read again"),
            Self::Delayed(_) => format!("the queue delays {pronoun}: read again after the delay"),
            Self::BehindGroup(_) => {
                "a FIFO queue shows at most the first ten messages of each group".to_owned()
            }
            Self::BeyondLeaseLimit(_) => {
                "a read can hide at most 100,000: replay or discard some first, or move \
                 all with `aws sqs start-message-move-task`"
                    .to_owned()
            }
            Self::Arriving => "new ones keep arriving: read again when fewer messages fail".to_owned(),
            Self::Uncounted => "the queue did not report whether any are hidden: read again".to_owned(),
        }
    }
}

/// The unacknowledged messages and consumers of other clients when a read starts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct OtherClients {
    /// `None` if the broker has no current count.
    pub unacknowledged: Option<u64>,
    pub consumers: u64,
}

/// The exact counts of one read.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ReadCounts {
    pub ready_at_start: u64,
    pub read: u64,
    /// The messages that were still ready when the read stopped at its limit.
    pub ready_at_limit: u64,
    /// The messages that did not become ready again after the read had requeued them.
    pub missing_after_requeue: u64,
    /// The messages that stay hidden until their lease ends.
    pub unreleased: u64,
}

impl ReadCounts {
    fn unread(self) -> u64 {
        self.ready_at_start.saturating_sub(self.read)
    }

    fn beyond_limit(self) -> u64 {
        self.unread().min(self.ready_at_limit)
    }

    pub fn expired_or_taken(self) -> u64 {
        self.unread() - self.beyond_limit()
    }

    /// Whether the queue still has every message that was ready at the start.
    pub fn has_kept_all(self) -> bool {
        self.expired_or_taken() == 0 && self.missing_after_requeue == 0
    }

    /// A sentence about the messages that were read, and are not ready again.
    pub fn requeue_warning(self) -> Option<String> {
        if self.unreleased > 0 {
            return Some(format!(
                "some messages could not be released, and stay hidden for up to two minutes ({} in all): check the \
                 connection, and the permission sqs:ChangeMessageVisibility",
                self.unreleased
            ));
        }
        let missing = self.missing_after_requeue;
        (missing > 0).then(|| {
            format!(
                "some messages expired, were pushed out by new ones, or went to another client after they were read ({missing} in all)"
            )
        })
    }
}

impl ReadCoverage {
    /// The coverage of a read of a classic or quorum queue.
    pub fn of_queue(counts: ReadCounts, others: OtherClients) -> Self {
        let mut gaps = Vec::new();
        match others.unacknowledged {
            Some(held @ 1..) => gaps.push(CoverageGap::Held(held)),
            _ if others.consumers > 0 => gaps.push(CoverageGap::OtherConsumers),
            None => gaps.push(CoverageGap::HeldNotReported),
            Some(0) => {}
        }
        if counts.expired_or_taken() > 0 {
            gaps.push(CoverageGap::ExpiredOrTaken(counts.expired_or_taken()));
        }
        if counts.beyond_limit() > 0 {
            gaps.push(CoverageGap::BeyondScanLimit(Some(counts.beyond_limit())));
        }
        Self::from_gaps(gaps)
    }

    /// The coverage of a read of a stream, from which other clients take nothing.
    pub fn of_stream(read: u64, limit: u64) -> Self {
        Self::from_gaps(Vec::from_iter((read >= limit).then_some(CoverageGap::BeyondScanLimit(None))))
    }

    pub fn with_gap(&self, gap: CoverageGap) -> Self {
        Self::from_gaps([self.gaps(), &[gap]].concat())
    }

    pub fn from_gaps(gaps: Vec<CoverageGap>) -> Self {
        if gaps.is_empty() {
            Self::Complete
        } else if gaps.iter().any(|gap| gap.messages().is_some()) {
            Self::Partial(gaps)
        } else {
            Self::Unknown(gaps)
        }
    }

    pub fn is_complete(&self) -> bool {
        *self == Self::Complete
    }

    pub fn gaps(&self) -> &[CoverageGap] {
        match self {
            Self::Complete => &[],
            Self::Partial(gaps) | Self::Unknown(gaps) => gaps,
        }
    }

    /// All reasons as one string; `None` without a gap.
    pub fn describe_gaps(&self, words: BrokerWords) -> Option<String> {
        let reasons = self.gaps().iter().map(|gap| gap.describe(SettingNames::Flags, words));
        reasons.reduce(|all, next| format!("{all}; {next}"))
    }

    /// Whether other clients or the broker may hold messages that the read has not seen.
    pub fn may_miss_held_messages(&self) -> bool {
        use CoverageGap::{Held, HeldNotReported, Leased, OpenTransaction, OtherConsumers, Uncollected};
        self.gaps().iter().any(|gap| {
            matches!(
                gap,
                Held(_) | OtherConsumers | HeldNotReported | OpenTransaction | Leased(_) | Uncollected(_)
            )
        })
    }

    /// The number of messages that the read has certainly missed. Reports of uncollected failures can be repeats.
    pub fn missed(&self) -> u64 {
        let certain = self.gaps().iter().filter(|gap| !matches!(gap, CoverageGap::Uncollected(_)));
        certain.filter_map(|gap| gap.messages()).sum()
    }

    /// The part of [`Self::missed`] that is known to be still in the queue.
    pub fn missed_in_queue(&self) -> u64 {
        let remaining = self
            .gaps()
            .iter()
            .filter(|gap| !matches!(gap, CoverageGap::ExpiredOrTaken(_) | CoverageGap::Uncollected(_)));
        remaining.filter_map(|gap| gap.messages()).sum()
    }

    /// Whether the read has skipped the oldest messages.
    pub fn skips_oldest(&self) -> bool {
        self.gaps().iter().any(|gap| matches!(gap, CoverageGap::Sample { is_newest: true, .. }))
    }

    pub fn has_reached_scan_limit(&self) -> bool {
        self.gaps().iter().any(|gap| matches!(gap, CoverageGap::BeyondScanLimit(_)))
    }
}

/// Before a read has ended, nothing is known.
impl Default for ReadCoverage {
    fn default() -> Self {
        Self::Unknown(Vec::new())
    }
}

impl CoverageGap {
    /// The number of missed messages, if it is known.
    pub fn messages(self) -> Option<u64> {
        match self {
            Self::Held(count) | Self::ExpiredOrTaken(count) | Self::Sample { unread: count, .. } => {
                Some(count)
            }
            Self::BeyondScanLimit(count) | Self::Uncollected(count) => count,
            Self::Leased(gap) => gap.messages(),
            Self::OtherConsumers | Self::HeldNotReported | Self::OpenTransaction => None,
        }
    }

    pub fn describe(self, names: SettingNames, words: BrokerWords) -> String {
        let (subject, pronoun) = match self.messages() {
            Some(1) => (format!("1 {} was not read", words.message), "it"),
            Some(count) => (format!("{count} {} were not read", words.messages), "them"),
            None => (format!("some {} may not have been read", words.messages), "them"),
        };
        match self {
            Self::Held(_) => format!(
                "{subject}, because another client holds {pronoun} unacknowledged: stop that client, and read again"
            ),
            Self::ExpiredOrTaken(_) => {
                format!(
                    "{subject}: the broker expired {pronoun}, or another client took {pronoun} during the read"
                )
            }
            Self::Sample { is_newest, .. } => format!(
                "the causes are a sample of the {} {}: redrive inspect reads all",
                if is_newest { "newest" } else { "oldest" },
                words.messages
            ),
            Self::BeyondScanLimit(_) => format!("{subject}: {}", names.scan_limit_remedy()),
            Self::OtherConsumers => format!(
                "{subject}, because other clients consume from the {} and can hold them unacknowledged: stop \
                 those clients, and read again",
                words.queue
            ),
            Self::OpenTransaction => {
                format!("{subject}, because an open transaction hides them: read again when it has ended")
            }
            Self::Uncollected(Some(_)) => format!(
                "up to {subject}, because no collector has copied {pronoun} to the dead-letter {queue} yet: read again \
                 as a user who may collect, and check that the {queue} has room",
                queue = words.queue
            ),
            Self::Uncollected(None) => format!(
                "{subject}, because it is unknown whether all failures are collected: check that all streams of the \
                 pipeline exist, and that the user may read them"
            ),
            Self::Leased(gap) => {
                let about = if gap.messages().is_some() { "about " } else { "" };
                format!("{about}{subject}, because {}", gap.reason(pronoun))
            }
            Self::HeldNotReported => format!(
                "{subject}, because the management API did not report whether another client holds any: read again"
            ),
        }
    }
}

#[cfg(test)]
mod tests {
    use rstest::rstest;

    use super::CoverageGap::{BeyondScanLimit, ExpiredOrTaken, Held, HeldNotReported, OtherConsumers};
    use super::ReadCoverage::{Complete, Partial, Unknown};
    use super::*;

    #[rstest]
    #[case::all(100, 0, Complete)]
    #[case::arrivals_behind_the_limit(100, 7, Complete)]
    #[case::arrivals_with_priority(103, 0, Complete)]
    #[case::expired(1, 0, Partial(vec![ExpiredOrTaken(99)]))]
    #[case::limit(30, 70, Partial(vec![BeyondScanLimit(Some(70))]))]
    #[case::limit_and_arrivals(30, 75, Partial(vec![BeyondScanLimit(Some(70))]))]
    #[case::limit_and_expired(30, 50, Partial(vec![ExpiredOrTaken(20), BeyondScanLimit(Some(50))]))]
    fn unread_messages_count_as_beyond_the_scan_limit_only_if_still_ready(
        #[case] read: u64,
        #[case] ready_at_limit: u64,
        #[case] expected: ReadCoverage,
    ) {
        let counts = ReadCounts { ready_at_start: 100, read, ready_at_limit, ..ReadCounts::default() };
        let others = OtherClients { unacknowledged: Some(0), consumers: 0 };
        assert_eq!(ReadCoverage::of_queue(counts, others), expected);
    }

    #[rstest]
    #[case(Some(40), 0, Partial(vec![Held(40)]))]
    #[case(Some(40), 1, Partial(vec![Held(40)]))]
    #[case(Some(0), 1, Unknown(vec![OtherConsumers]))]
    #[case(None, 1, Unknown(vec![OtherConsumers]))]
    #[case(None, 0, Unknown(vec![HeldNotReported]))]
    fn read_of_all_ready_messages_is_not_complete_if_others_may_hold_some(
        #[case] unacknowledged: Option<u64>,
        #[case] consumers: u64,
        #[case] expected: ReadCoverage,
    ) {
        let counts = ReadCounts { ready_at_start: 60, read: 60, ..ReadCounts::default() };
        assert_eq!(ReadCoverage::of_queue(counts, OtherClients { unacknowledged, consumers }), expected);
    }

    #[test]
    fn unreported_count_may_hide_held_messages_but_expiry_hides_none() {
        assert!(Unknown(vec![HeldNotReported]).may_miss_held_messages());
        assert!(!Partial(vec![ExpiredOrTaken(2)]).may_miss_held_messages());
    }

    #[test]
    fn queue_has_kept_all_only_if_no_message_has_left_before_or_after_its_delivery() {
        let limited = ReadCounts { ready_at_start: 9, read: 4, ready_at_limit: 5, ..ReadCounts::default() };
        assert!(limited.has_kept_all());
        assert!(!ReadCounts { ready_at_limit: 0, ..limited }.has_kept_all());
        assert!(!ReadCounts { missing_after_requeue: 1, ..limited }.has_kept_all());
    }

    #[test]
    fn stream_that_fills_the_limit_may_have_more_messages() {
        assert_eq!(ReadCoverage::of_stream(9, 10), Complete);
        assert_eq!(ReadCoverage::of_stream(10, 10), Unknown(vec![BeyondScanLimit(None)]));
    }

    #[test]
    fn only_the_scan_limit_gap_mentions_the_scan_limit_flag() {
        for gap in [Held(2), ExpiredOrTaken(2), OtherConsumers, HeldNotReported] {
            assert!(
                !gap.describe(SettingNames::Flags, BrokerWords::COMMON).contains("--scan-limit"),
                "{gap:?}"
            );
        }
        assert_eq!(
            BeyondScanLimit(Some(1)).describe(SettingNames::Flags, BrokerWords::COMMON),
            "1 message was not read: raise --scan-limit"
        );
    }
}
