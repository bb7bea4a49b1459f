//! Tests that need the users, policies or node of a cluster that `hack/dev` has started.

mod chart_rights;
mod cut_deletion;
mod kafka;
#[cfg(feature = "nats")]
mod nats;
pub(crate) mod port_forward;
mod replay_job;
mod sqs;
