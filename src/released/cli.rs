//! The released functions of `cli` that take frozen resources.

use super::api::{DlqReplay, Frozen, ReplayPlan};
use crate::brokers::interface::Capabilities;
use crate::cli::plan_text;

/// The plan of a replay on RabbitMQ, as the command prints it.
pub fn replay_plan_text(replay: &DlqReplay, made: &ReplayPlan) -> String {
    plan_text(&replay.to_current(), &made.to_current(), Capabilities::RABBITMQ)
}
