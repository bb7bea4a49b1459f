//! Which log lines of the AMQP client may be seen.

use tracing::{Level, Metadata};

/// Where the client warns of returned messages, and shows them.
const RETURNS: &str = "lapin::returned_messages";

/// The client logs an error for each channel or connection that ends, also for a queue that may well be missing. The
/// functions that use the connection return real errors, and their callers log those.
const CONNECTIONS: [&str; 3] = ["lapin::channel", "lapin::channels", "lapin::io_loop"];

/// Whether a line is of use, and can't hold the body of a message.
///
/// The AMQP client logs returned messages with their bodies as a warning, and every frame at the
/// level trace. So its lines are loggable from debug upwards, and none of those about returned
/// messages. Lines of all others are loggable, and so are spans.
#[must_use]
pub fn is_loggable(line: &Metadata<'_>) -> bool {
    let target = line.target();
    let of_client = target == "lapin" || target.starts_with("lapin::");
    let is_known_error = CONNECTIONS.contains(&target) && *line.level() == Level::ERROR;
    let may_hold_body = *line.level() > Level::DEBUG || target.starts_with(RETURNS);
    line.is_span() || !of_client || !(may_hold_body || is_known_error)
}
