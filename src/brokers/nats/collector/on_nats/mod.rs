//! The collector and its streams on a real server.

mod collection;
mod declaration;
mod fixture;
