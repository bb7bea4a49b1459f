//! What users see of a queue before they replay it: searches, exports, keys, stories, traits and trends.

pub mod body_traits;
pub mod coverage;
pub mod depth_trend;
pub mod export;
pub mod fill_level;
mod header_text;
pub mod key;
pub mod search;
pub mod story;
