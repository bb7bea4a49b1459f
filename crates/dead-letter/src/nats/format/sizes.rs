//! The sizes of Redrive's streams. A size reserves storage, which the application's new streams then lack.
//!
//! All pipelines share one allowance, and each takes a part of what the earlier ones have left. So together they reserve
//! less than half of the storage that the application does not use.
//!
//! The allowance is two fifths of that storage. Of what is left of it, a new DLQ gets an eighth, the recent messages a
//! quarter, the advisories a sixteenth and the ledger a sixty-fourth. The storage is the account's, or the server's if
//! that is less. An account with tiers pays once for a stream, and any other account for each replica. A plan sizes
//! each pipeline of a file as if it were the next.

use super::desired::StreamRole;

/// The largest size of a new DLQ or of the recent messages.
const MAX_BYTES: u64 = 1 << 30;

/// The largest allowance in an account without a limit.
const DEFAULT_ALLOWANCE: u64 = 2 << 30;

/// The allowance that is always left if no limit is known.
const LAST_DEFAULT_ALLOWANCE: u64 = 128 << 20;

/// The DLQ gets this part of the allowance.
const SHARE: u64 = 8;

/// Room for a message of the default `max_payload`, which would otherwise block the collector.
const MIN_DLQ_BYTES: u64 = 2 << 20;

pub const MAX_LEDGER_BYTES: u64 = 4 << 20;

/// The smallest size that holds some entries of the ledger.
pub const MIN_BYTES: u64 = 64 << 10;

/// One half for the DLQ, and one for the three other streams.
const MIN_ALLOWANCE: u64 = 6 * MIN_BYTES;

/// File storage, in bytes of one replica.
#[derive(Clone, Copy, Debug)]
pub struct StreamRoom {
    /// What no stream uses or reserves. `None` if the account has no limit.
    pub(super) in_account: Option<u64>,
    /// What the server is known to accept, up to [`Self::sufficient_bytes`].
    pub on_server: Option<u64>,
    /// What Redrive's streams reserve.
    pub(super) own: u64,
    pub(super) pipelines: u64,
    /// The content of the streams that are to get a size.
    pub(super) stored: u64,
    /// The limit for one stream.
    pub(super) largest: u64,
    /// Whether any stream of the account reserves storage.
    pub(super) has_reservations: bool,
}

impl StreamRoom {
    /// More free storage on the server would change no size.
    pub fn sufficient_bytes(self) -> u64 {
        let for_default_allowance = (DEFAULT_ALLOWANCE * 5).saturating_add(self.own.saturating_mul(3)) / 2;
        self.in_account.unwrap_or(for_default_allowance.max(self.stored.saturating_mul(SHARE)))
    }

    /// `None` in a cluster whose account has no limit.
    pub fn free_bytes(self) -> Option<u64> {
        self.on_server.or(self.in_account)
    }

    /// What is left of two fifths of the storage that the application does not use.
    fn allowance(self) -> u64 {
        let Some(free) = self.free_bytes() else {
            return DEFAULT_ALLOWANCE.saturating_sub(self.own).max(LAST_DEFAULT_ALLOWANCE);
        };
        let left = (free.saturating_add(self.own) / 5 * 2).saturating_sub(self.own);
        // Earlier streams can exceed the allowance, for example after the application has grown. A new pipeline then still
        // gets small streams. These shrink so fast that their sum stays small too.
        let last_resort = free / (self.pipelines + 4).pow(2) * 2;
        let allowance = left.max(last_resort);
        if self.in_account.is_some() { allowance } else { allowance.min(DEFAULT_ALLOWANCE) }
    }

    fn share(self, role: StreamRole) -> u64 {
        let allowance = self.allowance();
        let large = (allowance / SHARE).min(MAX_BYTES);
        let share = match role {
            StreamRole::DeadLetters => large.max(MIN_DLQ_BYTES.min(allowance / 2)),
            // It holds all traffic, and not only the failures.
            StreamRole::Recent => (allowance / SHARE * 2).min(MAX_BYTES),
            StreamRole::Advisories => large / 2,
            StreamRole::Ledger => (large / SHARE).min(MAX_LEDGER_BYTES),
        };
        share.max(MIN_BYTES).min(self.largest)
    }

    /// The `max_bytes` of a new stream. `None` if there is too little room: see [`Self::describe_shortage`].
    pub fn new_size(self, role: StreamRole) -> Option<u64> {
        (self.allowance() >= MIN_ALLOWANCE).then(|| self.share(role))
    }

    /// The `max_bytes` of an unlimited stream with `stored` bytes. `None` if it would take too much of the room.
    ///
    /// The server deletes messages to meet a lower limit. A stream with failures therefore gets twice their size.
    pub fn first_size(self, role: StreamRole, stored: u64) -> Option<u64> {
        let needed = if role == StreamRole::Recent { 0 } else { stored.saturating_mul(2) };
        let size = self.share(role).max(needed);
        let fair = self.free_bytes().unwrap_or(self.sufficient_bytes()) / StreamRole::ALL.len() as u64;
        (size <= self.largest.min(fair)).then_some(size)
    }

    /// Why a new stream gets no size, with the remedy.
    pub fn describe_shortage(self) -> String {
        let (holder, setting) = match self.free_bytes() == self.in_account {
            true => ("the account", "max_file"),
            false => ("the server", "max_file_store"),
        };
        if self.own > self.free_bytes().unwrap_or_default() / 2 {
            format!(
                "further streams would take most of the file storage that {holder} has left for the application: raise \
                 its {setting}, or lower the max_bytes of other REDRIVE_ streams"
            )
        } else if self.has_reservations {
            format!(
                "{holder} has too little file storage left: raise its {setting}, or lower the max_bytes of another \
                 stream with file storage"
            )
        } else {
            format!(
                "{holder} has no file storage to spare, and Redrive keeps no dead letters in memory, where a restart \
                 would lose them: raise its {setting}"
            )
        }
    }
}

#[cfg(test)]
mod tests {
    use rstest::rstest;

    use super::*;

    const MIB: u64 = 1 << 20;
    const UNLIMITED: StreamRoom = StreamRoom {
        in_account: None,
        on_server: None,
        own: 0,
        pipelines: 0,
        stored: 0,
        largest: u64::MAX,
        has_reservations: false,
    };

    fn in_account(mebibytes: u64) -> StreamRoom {
        StreamRoom { in_account: Some(mebibytes * MIB), ..UNLIMITED }
    }

    #[rstest]
    #[case::unlimited(UNLIMITED, 256)]
    #[case::unlimited_and_used(StreamRoom { own: 4_000 * MIB, ..UNLIMITED }, 16)]
    #[case::large_server(StreamRoom { own: 4_000 * MIB, on_server: Some(1 << 40), ..UNLIMITED }, 256)]
    #[case::limited(in_account(200), 10)]
    #[case::room_for_one_message(in_account(20), 2)]
    #[case::small_streams(StreamRoom { largest: MIB, ..in_account(80) }, 1)]
    #[case::allowance_exceeded(StreamRoom { own: 500 * MIB, pipelines: 2, ..in_account(100) }, 2)]
    fn new_dlq_gets_a_share_of_the_allowance(#[case] room: StreamRoom, #[case] mebibytes: u64) {
        assert_eq!(room.new_size(StreamRole::DeadLetters), Some(mebibytes * MIB));
    }

    #[rstest]
    #[case::large(StreamRoom { stored: 900 * MIB, ..UNLIMITED }, 900, Some(1800))]
    #[case::filled(in_account(80), 8, Some(16))]
    #[case::too_full_for_a_limit(in_account(80), 30, None)]
    fn unlimited_dlq_gets_a_size_that_deletes_no_message(
        #[case] room: StreamRoom,
        #[case] stored: u64,
        #[case] size: Option<u64>,
    ) {
        assert_eq!(room.first_size(StreamRole::DeadLetters, stored * MIB), size.map(|size| size * MIB));
    }

    #[rstest]
    fn any_number_of_pipelines_leaves_most_of_the_storage(
        #[values(1, 3, 8, 24, 64, 824, 10_000, 1_000_000)] mebibytes: u64,
        #[values(3, 4)] streams: usize,
    ) {
        let mut room = in_account(mebibytes);
        while let Some(reserved) =
            StreamRole::ALL[..streams].iter().map(|role| room.new_size(*role)).sum::<Option<u64>>()
        {
            room.own += reserved;
            room.pipelines += 1;
            room.in_account = Some(mebibytes * MIB - room.own);
        }
        assert!(room.own < mebibytes * MIB / 2, "{room:?}");
        assert!(room.pipelines >= mebibytes.isqrt(), "{room:?}");
    }

    #[rstest]
    #[case::memory_account(in_account(0), "in memory, where a restart would lose them: raise its max_file")]
    #[case::memory_server(StreamRoom { on_server: Some(0), ..UNLIMITED }, "them: raise its max_file_store")]
    #[case::application(StreamRoom { has_reservations: true, ..in_account(0) }, "another stream with file storage")]
    #[case::redrive(StreamRoom { own: 9 * MIB, pipelines: 9, ..in_account(10) }, "other REDRIVE_ streams")]
    fn shortage_names_a_remedy_that_works(#[case] room: StreamRoom, #[case] remedy: &str) {
        assert_eq!(room.new_size(StreamRole::Ledger), None);
        assert!(room.describe_shortage().ends_with(remedy), "{}", room.describe_shortage());
    }
}
