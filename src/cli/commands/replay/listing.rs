//! The messages of a small plan as text.

use std::fmt::Display;

use redrive_dead_letter::words::{BrokerWords, capitalized};
use redrive_resources::DlqReplay;
use tokio_util::sync::CancellationToken;

use super::error::ReplayStartError;
use super::text::paragraph;
use crate::actions::access::cluster::Connected;
use crate::actions::replay::plan_listing::{ListedMessage, PlanListing};
use crate::cli::render::escape::clean;
use crate::cli::render::table::table;
use crate::cli::signals::stop_on_signals;
use crate::cli::{CommandError, print};

/// With this width of the error, a row with a UUID fits 100 columns.
const ERROR_COLUMNS: usize = 32;
/// The longest id that is listed in addition to a key. A record's position fits, and tells equal keys apart.
const ID_COLUMNS: usize = 16;

/// Prints the messages of a small plan that has not started, or why the user can't see them.
///
/// Killing the read would reorder the queue, so once the read starts, Ctrl-C only cancels `stop`.
pub(in crate::cli) async fn print_listing(
    cluster: &Connected,
    replay: &DlqReplay,
    limit: Option<i64>,
    stop: &CancellationToken,
    words: BrokerWords,
) -> Result<(), CommandError> {
    if !replay.is_under_review() {
        return Ok(());
    }
    let listing = match PlanListing::of(&[replay], limit) {
        Ok(None) => return Ok(()),
        Ok(Some(listing)) => {
            stop_on_signals(stop.clone())?;
            Box::pin(listing.read(cluster, replay, stop)).await
        }
        Err(error) => Err(error),
    };
    if stop.is_cancelled() {
        return Err(ReplayStartError::Interrupted.into());
    }
    print(&listing.as_ref().map_or_else(describe_unlisted, |listing| describe_listing(listing, words)));
    Ok(())
}

pub(super) fn describe_unlisted(why: impl Display) -> String {
    let mut out = String::new();
    paragraph(&mut out, "", &format!("The messages are not listed: {}", clean(&why.to_string())));
    out + "\n"
}

pub(super) fn describe_listing(listing: &PlanListing, words: BrokerWords) -> String {
    let rows = Vec::from_iter(listing.found.iter().map(to_row));
    let mut out = format!("{} of the plan\n{}", capitalized(words.messages), table(&rows, 0..0));
    for fingerprint in &listing.missing {
        out += &format!("  {fingerprint}  not found among the messages that you can read\n");
    }
    if let Some(why) = &listing.hidden_key {
        paragraph(&mut out, "  ", &clean(why));
    }
    out + "\n"
}

fn to_row(message: &ListedMessage) -> [String; 3] {
    // The end of a qualified type tells more than its package.
    let error = clean(message.error.rsplit('.').find(|part| !part.is_empty()).unwrap_or_default());
    let mut name = message.name().unwrap_or("without an id").to_owned();
    if let Some(id) = message.id.as_ref().filter(|id| message.key.is_some() && id.len() <= ID_COLUMNS) {
        name += &format!("  {id}");
    }
    [
        format!("  {}", clean(&name)),
        message.fingerprint.to_string(),
        console::truncate_str(&error, ERROR_COLUMNS, "…").into_owned(),
    ]
}
