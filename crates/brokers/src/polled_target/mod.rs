//! The checks of a target that has a name and no routes. A broker supplies a [`TargetReader`] and its own findings.

#![cfg_attr(not(all(feature = "kafka", feature = "sqs", feature = "nats")), allow(dead_code, unused_imports))]

mod check;
mod watch;

pub(super) use self::check::{PolledCheck, check_target_name};
pub(super) use self::watch::{PolledWatch, REFRESH_INTERVAL, TargetReader};
