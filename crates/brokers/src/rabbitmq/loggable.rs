//! Filters the log lines of the AMQP client.

use tracing::{Level, Metadata};

/// The log target that warns of returned messages, including their bodies.
const RETURNS: &str = "lapin::returned_messages";

/// The client logs an error for each channel or connection that ends, even for a queue that is expected to be missing.
/// The functions that use the connection return real errors, and their callers log those.
const CONNECTIONS: [&str; 3] = ["lapin::channel", "lapin::channels", "lapin::io_loop"];

/// Whether a log line is useful and can't contain a message body.
///
/// The AMQP client logs returned messages with their bodies as a warning, and every frame at trace level. So its lines
/// pass from debug level upwards, except those about returned messages. Lines of other targets and all spans pass.
#[must_use]
pub fn is_loggable(line: &Metadata<'_>) -> bool {
    let target = line.target();
    let of_client = target == "lapin" || target.starts_with("lapin::");
    let is_known_error = CONNECTIONS.contains(&target) && *line.level() == Level::ERROR;
    let may_hold_body = *line.level() > Level::DEBUG || target.starts_with(RETURNS);
    line.is_span() || !of_client || !(may_hold_body || is_known_error)
}
