//! Whether replays from a topic can be recorded, and where.

use std::path::PathBuf;

use jiff::Timestamp;

use crate::kafka::client::TopicCreation;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LedgerStatus {
    /// The name of the ledger topic.
    pub topic: String,
    pub access: LedgerAccess,
    /// The id of the ledger topic, if its entries were read.
    pub topic_id: Option<String>,
    pub file: Option<PathBuf>,
    /// Since when replays from the dead-letter topic are recorded.
    pub start: Option<Timestamp>,
    /// The settled records that the dead-letter topic still has.
    pub settled: u64,
    /// The settled records that the file lists, and the ledger topic lacks.
    pub only_in_file: u64,
    /// The unsettled records of other consumer groups that this client's reads have left out.
    pub of_other_groups: u64,
    /// The replay that has not released its claim, with its user.
    pub claimed_by: Option<String>,
}

/// What the user can do with the ledger topic.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum LedgerAccess {
    Writable,
    ReadOnly,
    /// It is absent, and no attempt to create it has failed.
    Creatable,
    /// It is absent, and the user may not create it.
    Missing,
    /// It is absent, and the broker refuses to create it for this reason.
    Refused(String),
    /// The user may not read it, so it may exist or not.
    #[default]
    Hidden,
    /// Why it may lack entries, with the remedy. Continues "the ledger".
    Unsafe(String),
}

impl From<TopicCreation<'_>> for LedgerAccess {
    fn from(creation: TopicCreation<'_>) -> Self {
        match creation {
            TopicCreation::Possible(_) => Self::Creatable,
            TopicCreation::Forbidden => Self::Missing,
            TopicCreation::Refused(reason) => Self::Refused(reason),
        }
    }
}

impl LedgerStatus {
    /// Why no replay or discard may run.
    pub fn refusal(&self) -> Option<String> {
        let topic = &self.topic;
        let acls = match &self.access {
            LedgerAccess::Unsafe(why) => return Some(format!("the ledger {topic:?} {why}")),
            LedgerAccess::Writable | LedgerAccess::Creatable => return None,
            _ if self.file.is_some() => return None,
            LedgerAccess::Refused(reason) => {
                return Some(format!(
                    "the broker refuses to create the ledger {topic:?} ({reason}): have it created with \
                     cleanup.policy=compact, or choose another name for the ledger topic"
                ));
            }
            LedgerAccess::ReadOnly => "the ACL Write",
            LedgerAccess::Missing => "the ACLs Create, Read and Write",
            LedgerAccess::Hidden => "the ACLs Read and Write (and Create, if it is absent)",
        };
        Some(format!(
            "the user has no permission to record replays in the ledger: grant {acls} on the topic {topic:?}"
        ))
    }

    /// Whether records may count as unsettled although a ledger lists them. With a file, the user has accepted that.
    pub(crate) fn may_lack_entries(&self) -> bool {
        match self.access {
            LedgerAccess::Hidden => self.file.is_none(),
            LedgerAccess::Unsafe(_) => true,
            _ => false,
        }
    }
}
