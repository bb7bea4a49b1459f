//! Why a filter shows or selects no messages.

use redrive_dead_letter::cause::MAX_SELECTED_CAUSES;
use redrive_dead_letter::message::fingerprint::InvalidFingerprint;
use redrive_replay::inspection::search::TextSearchError;
use redrive_resources::MAX_SELECTED_FINGERPRINTS;
use redrive_resources::duration::NotADuration;
use redrive_resources::rules::NO_CAUSE_ID;

use super::NEWEST_FIRST;
use crate::console::index::MAX_HEADER_BYTES;

/// The message is shown next to the search form.
#[derive(Debug, thiserror::Error)]
pub(in crate::console) enum FilterError {
    #[error(transparent)]
    Text(#[from] TextSearchError),
    #[error(transparent)]
    Age(#[from] NotADuration),
    #[error(transparent)]
    Fingerprint(#[from] InvalidFingerprint),
    #[error("{0}")]
    BodyTrait(&'static str),
    #[error("write the header as NAME=VALUE, with a value of at most {MAX_HEADER_BYTES} bytes")]
    Header,
    #[error("{NO_CAUSE_ID}")]
    CauseId,
    #[error("select at most {MAX_SELECTED_CAUSES} causes")]
    TooManyCauses,
    #[error("write order={NEWEST_FIRST}, or omit the order")]
    Order,
    #[error("the header {0} records the failure: search errors as text, or open a cause")]
    FailureHeader(String),
    #[error("the pipeline doesn't show the header {0}: add it to replayPolicy.visibleHeaders")]
    HiddenHeader(String),
    #[error("the pipeline doesn't show bodies: set replayPolicy.allowBody")]
    HiddenBodies,
    #[error("a search for text needs the messages: wait until the queue is read")]
    QueueNotRead,
    #[error("no message of this work queue matches")]
    NoMatch,
    #[error(
        "more than {MAX_SELECTED_FINGERPRINTS} messages have this trait: narrow the search, or use the selection \
         that redrive inspect prints"
    )]
    TooManyWithTrait,
    #[error(
        "this text matches more than {MAX_SELECTED_FINGERPRINTS} messages: narrow the search, or filter only by \
         cause, header or age"
    )]
    TooManyWithText,
}
