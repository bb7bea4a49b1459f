//! Tells old from new among the messages that have no time of failure.
//!
//! Those in the DLQ at recovery's first read are old. The status has only their number and their digest, by which a new
//! process finds them again at the head of the queue.

use std::collections::HashSet;

use redrive_dead_letter::message::fingerprint::Fingerprint;
use sha2::{Digest, Sha256};

/// Identifies a set of messages in a queue, in any order.
pub fn digest(queue: &str, messages: &HashSet<Fingerprint>) -> String {
    let sum = messages.iter().fold(0, |sum: u64, message| sum.wrapping_add(message.0));
    format!("{:.16x}", Sha256::digest(format!("{sum} {queue}")))
}

/// The old messages among the `undated` ones of a first read. Unless the first `count` have the `stored` digest, all
/// may be old.
pub fn find_old(queue: &str, undated: &[Fingerprint], count: u64, stored: &str) -> HashSet<Fingerprint> {
    let mut old = HashSet::new();
    let mut rest = undated.iter().copied();
    while (old.len() as u64) < count
        && let Some(message) = rest.next()
    {
        old.insert(message);
    }
    if digest(queue, &old) != stored {
        old.extend(rest);
    }
    old
}

#[cfg(test)]
mod tests {
    use rstest::rstest;

    use super::*;

    #[rstest]
    #[case::arrivals("dlq", &[1, 2, 3], 2)]
    #[case::equal_and_reordered("dlq", &[2, 2, 1, 3], 2)]
    #[case::one_was_removed("dlq", &[2, 3, 4], 3)]
    #[case::another_queue("other", &[1, 2, 3], 3)]
    fn messages_are_new_only_behind_exactly_the_stored_ones(
        #[case] queue: &str,
        #[case] undated: &[u64],
        #[case] old: usize,
    ) {
        let stored = digest("dlq", &[Fingerprint(1), Fingerprint(2)].into());
        let undated = Vec::from_iter(undated.iter().copied().map(Fingerprint));
        assert_eq!(find_old(queue, &undated, 2, &stored).len(), old);
    }
}
