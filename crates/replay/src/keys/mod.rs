//! The keys of dead letters in a topic: in which order their records must move, and which records are outdated.
//!
//! A dead letter is *outdated* if its key has a later record that has not failed. A [`KeyRecords`] finds that out in three
//! steps, whose reads its caller makes:
//!
//! 1. It takes the dead letters, and sorts those of each key by their first position ([`letters`]).
//! 2. It takes all other failures of these keys: replayed and discarded dead letters, and the records in retry topics.
//! 3. It takes the work topic, from the newest records back to the oldest selected dead letter ([`coverage`]). A read
//!    that ends at a limit thus leaves only the old dead letters unknown. If the read reveals earlier positions
//!    ([`copies`]) or dropped keys ([`failed_records`]), it is repeated. The records behind an open transaction are read
//!    separately ([`pending`]).
//!
//! [`judgement`] draws the conclusions.
//!
//! Memory follows the dead letters, and not the size of the work topic. Of very many, it keeps a [`sample`].

mod comparisons;
mod copies;
mod copy_origins;
mod counts;
mod coverage;
mod failed_records;
mod judgement;
mod left_out;
mod letter;
mod letters;
mod order;
mod passes;
mod pending;
mod records;
mod sample;
mod state;
#[cfg(test)]
mod tests;

pub use self::counts::KeyCounts;
pub(crate) use self::counts::OutdatedExample;
pub use self::coverage::{LogCoverage, LogRange};
pub use self::failed_records::ReplayContent;
pub(crate) use self::left_out::{LeftOutRecords, describe_reasons};
pub use self::letter::{KeyId, LetterRole};
pub use self::letters::KeyedLetters;
pub use self::order::KeySequence;
pub use self::passes::PassOrder;
pub use self::records::{KeyRecords, NextRead, SharedKeyRecords};
pub use self::state::{KeyState, NewerRecord, OutdatedSelector, Treatment, UnknownReason};
