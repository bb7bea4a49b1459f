//! The flags that several commands share, with their help and their completion.

pub(super) mod accept_loss;
pub(super) mod broker_access;
pub(super) mod completion;
pub(super) mod delivery_limit;
pub(super) mod framework_file;
pub(super) mod help;
pub(super) mod names;
pub(super) mod place;
pub(super) mod queue_access;
pub(super) mod suggestions;
