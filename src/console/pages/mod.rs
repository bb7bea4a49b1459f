//! One module for each page. maud escapes every value; no page builds HTML from strings.

pub(super) mod cause;
mod diagram;
pub(super) mod direct_replay;
pub(super) mod export;
pub(super) mod history;
mod layout;
mod lists;
pub(super) mod message;
pub(super) mod new_replay;
pub(super) mod overview;
mod parts;
pub(super) mod queue;
mod recovery;
pub(super) mod replay;
mod replay_sections;
mod rest;
mod search;

use std::sync::Arc;

use axum::extract::State;
use axum::response::Response;

use super::error::PageError;
use super::state::Console;

type ConsoleState = State<Arc<Console>>;
type PageResult = Result<Response, PageError>;
