//! The list of replayed and discarded messages, on a broker that can't delete single messages.

use redrive_dead_letter::kept::KeptFor;
use std::path::PathBuf;

use jiff::Timestamp;
use redrive_dead_letter::message::fingerprint::Fingerprint;

/// An exported message that its log may still have.
#[cfg_attr(not(feature = "kafka"), allow(dead_code))]
pub struct LoggedMessage {
    /// Its position in the log.
    pub id: String,
    pub fingerprint: Fingerprint,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(not(feature = "kafka"), allow(dead_code))]
pub enum ReopenOutcome {
    /// The ledger no longer hides it.
    Reopened,
    /// The ledger did not hide it.
    AlreadyOpen,
    /// It has come back since the undone replay, and the ledger hides it because of a later one.
    MovedAgain,
    /// The log no longer has it, or the user can't use the ledger.
    NeedsCopy,
}

/// The ledger's entry about a move or a restore of one message.
pub struct LoggedEvent {
    pub id: String,
    pub time: Timestamp,
    /// As `namespace/name`. `None` for a restore.
    pub replay: Option<String>,
    /// A restore has the operation `Undo`.
    pub kept_for: KeptFor,
}

/// The ledger of one queue, as one user finds it.
#[derive(Clone, Debug, Default)]
pub struct LedgerState {
    /// The name of the shared ledger on the broker.
    pub name: String,
    /// An id that changes if the shared ledger is recreated, if it is known.
    pub id: Option<String>,
    /// Whether the shared ledger is known not to exist.
    pub is_missing: bool,
    /// Why the user can't record a replay.
    pub refusal: Option<String>,
    /// Whether the user may not read the shared ledger. Reads then include the messages that it lists.
    pub is_hidden: bool,
    /// Set if the user may not create or write the shared ledger: the commands with which an administrator allows that.
    pub admin_commands: Option<Vec<String>>,
    /// The ledger on this machine.
    pub file: Option<PathBuf>,
    /// Whether Redrive has recorded anything about this queue.
    pub has_history: bool,
    /// The replayed and discarded messages that the broker still has.
    pub settled: u64,
    /// The settled messages that `file` lists, and the shared ledger lacks.
    pub only_in_file: u64,
    /// The dead letters of other consumer groups that this client's reads have left out.
    pub of_other_groups: u64,
    /// The replay that is running or was killed, with its user.
    pub claimed_by: Option<String>,
}

impl LedgerState {
    /// Why a read may show too much.
    pub fn read_warning(&self) -> Option<String> {
        // No ACL is missing, so the ledger itself is unfit.
        if let Some(why) = self.refusal.as_ref().filter(|_| self.admin_commands.is_none()) {
            return Some(format!("some of these records may have been replayed or discarded already: {why}"));
        }
        self.is_hidden.then(|| {
            format!(
                "some of these records may have been replayed or discarded already: to leave them out, the user \
                 needs Read on the ledger {:?}",
                self.name
            )
        })
    }

    /// Set if the start of a replay or a discard would copy entries of the file into the shared ledger.
    pub fn copy_note(&self) -> Option<String> {
        let file = self.file.as_ref()?;
        let may_write = self.admin_commands.is_none() && self.refusal.is_none();
        (may_write && self.only_in_file > 0).then(|| {
            format!(
                "some replayed or discarded records are listed only in {file:?} ({} in all): the next replay that \
                 starts copies the list into the ledger {:?}",
                self.only_in_file, self.name
            )
        })
    }

    /// Why a read shows less than the broker's own tools.
    pub fn read_note(&self) -> Option<String> {
        (self.settled > 0)
            .then(|| format!("left out: {} that the ledger lists as replayed or discarded", self.settled))
    }
}
