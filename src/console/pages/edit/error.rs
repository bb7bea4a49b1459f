//! Why the fields of a form make no edit.

use redrive_dead_letter::edit::by_example::ExampleError;
use redrive_dead_letter::message::broker::BrokerKind;
use redrive_replay::settings::setting_names::SettingNames;
use redrive_resources::MAX_SELECTED_FINGERPRINTS;
use redrive_topology::validate::Problem;

use crate::console::pages::parts::number;

#[derive(Debug, thiserror::Error)]
pub(in crate::console::pages) enum EditFormError {
    #[error(transparent)]
    Example(#[from] ExampleError),
    #[error("the body is not valid JSON: {0}")]
    InvalidBody(serde_json::Error),
    #[error(transparent)]
    InvalidTestedEdit(serde_json::Error),
    #[error("write each header to set as NAME=VALUE, not as {0:?}")]
    InvalidHeader(String),
    #[error("the form has both a changed body and a JSON Patch: undo one of them")]
    BodyAndPatch,
    #[error("the form changes nothing: change a value of the body, or name a header")]
    Unchanged,
    #[error("{}", SettingNames::Form(BrokerKind::default()).describe_problems(.0))]
    InvalidEdit(Vec<Problem>),
    #[error(
        "for a new field or a change in a list, the console checks each message first: select at most {} \
         messages, for example by their age, or write a JSON Patch",
        number(MAX_SELECTED_FINGERPRINTS)
    )]
    TooManyMessages,
}
