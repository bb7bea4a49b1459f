//! Headers that a replay adds to each message.

/// The message's id, a string. Consumers use it to detect duplicates after a crash.
pub const ID: &str = "x-redrive-replay-id";
/// How often the message was replayed, a whole number. The broker's own count ends when a message is
/// published again.
pub const COUNT: &str = "x-redrive-replay-count";
/// How many of those replays were automatic, a whole number. They don't count towards `maxReplaysPerMessage`.
pub const RECOVERIES: &str = "x-redrive-recovery-count";
/// How many of those replays were test messages of a user's replay, a whole number. They don't count towards
/// `maxReplaysPerMessage`.
pub(crate) const TESTS: &str = "x-redrive-test-count";
/// How many of the automatic replays used no attempt, a whole number. Absent if none did.
pub const EXCUSED: &str = "x-redrive-excused-count";
/// How many of those replays recovery has made only because of a rollout, a whole number. Absent if it has made none.
pub const ROLLOUT_REPEATS: &str = "x-redrive-rollout-count";
/// How many retries the circuit breaker has skipped, a whole number. Absent if it has skipped none.
pub const SKIPPED_RETRIES: &str = "x-redrive-skipped-retries";
/// `CAUSE/N`: the message's cause before its last automatic replay, and how many replays have tested that cause
/// while other messages succeeded.
pub const SAME_CAUSE: &str = "x-redrive-same-cause";
/// When it was replayed, in milliseconds since 1970.
pub const AT: &str = "x-redrive-replayed-at";
/// The replay as `namespace/name`.
pub const REQUEST: &str = "x-redrive-request";
/// The work queue of the replay's pipeline. The other headers act only in that pipeline.
pub const WORK_QUEUE: &str = "x-redrive-work-queue";
/// `dead-letter` if the message is dead-lettered without a retry when it fails again.
pub const ON_FAILURE: &str = "x-redrive-on-failure";
/// When it was set aside, in milliseconds since 1970. A replay removes this header.
pub const SET_ASIDE_AT: &str = "x-redrive-set-aside-at";
/// The `DlqReplay` that has set it aside or kept it as an original, as `namespace/name`. A replay removes this header.
pub const SET_ASIDE_BY: &str = "x-redrive-set-aside-by";
/// On a kept original: the operation, the users and the justification of its replay, as JSON. A replay or a restore removes this header.
pub const KEPT_FOR: &str = "x-redrive-kept-for";
/// `true` on the original of an edit that an earlier version has kept in the parking lot. A replay removes this header.
pub const SUPERSEDED: &str = "x-redrive-superseded";
/// The users who have requested and approved its undo or restore. A replay removes this header.
pub const RESTORED_BY: &str = "x-redrive-restored-by";
/// The justification of its restore, if the user has given one. A replay removes this header.
pub const RESTORED_FOR: &str = "x-redrive-restored-for";
/// When an undo or a restore has brought it back, in milliseconds since 1970, as a string. A replay removes this header.
pub const RESTORED_AT: &str = "x-redrive-restored-at";
/// The fingerprint of the exported message from which it was restored. A replay removes this header.
pub const RESTORED_FROM: &str = "x-redrive-restored-from";
