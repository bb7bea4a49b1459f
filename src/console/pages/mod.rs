//! One module for each page. maud escapes every value; no page builds HTML from strings.

mod activity;
mod approval;
mod body;
pub(super) mod cause;
mod cause_groups;
mod charts;
mod collection;
mod diagram;
pub(super) mod direct_replay;
mod edit;
pub(super) mod export;
mod header_hints;
mod header_values;
pub(super) mod history;
mod later_messages;
mod layout;
mod leased_read;
mod lists;
pub(super) mod message;
pub(super) mod message_list;
mod missing_settings;
pub(super) mod new_replay;
pub(super) mod note_form;
mod notes;
mod opened_queues;
pub(super) mod outdated;
mod outdated_card;
pub(super) mod overview;
mod overview_rows;
mod parts;
mod planned_messages;
pub(super) mod queue;
mod recovery;
pub(super) mod replay;
mod replay_causes;
mod replay_result;
mod replay_sections;
mod rest;
pub(super) mod restore;
mod retries;
mod search;
mod stack_trace;
pub(super) mod story;
mod suggested_pace;
pub(super) mod undo;

use std::sync::Arc;
use std::time::Duration;

use axum::extract::State;
use axum::response::Response;

use super::error::PageError;
use super::state::Console;

/// How long a page waits for brokers. The next update shows later answers.
const BROKER_WAIT: Duration = Duration::from_secs(1);

type ConsoleState = State<Arc<Console>>;
type PageResult = Result<Response, PageError>;
