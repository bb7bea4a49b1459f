//! The collector and its streams on a real server.

mod backups;
mod collection;
mod declaration;
mod fixture;
