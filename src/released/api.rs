//! The resources as public types.

pub use crate::resources::*;
