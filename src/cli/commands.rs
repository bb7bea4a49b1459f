//! One module for each command, with its raw arguments, its validated settings and its run.

pub(super) mod approve;
pub(super) mod audit;
pub(super) mod check;
pub(super) mod client;
pub(super) mod console;
pub(super) mod controller;
pub(super) mod crds;
pub(super) mod diff;
pub(super) mod export;
pub(super) mod import;
pub(super) mod inspect;
pub(super) mod probe;
pub(super) mod reconcile;
pub(super) mod reject;
pub(super) mod replay;
pub(super) mod replay_worker;
pub(super) mod restore;
pub(super) mod status;
pub(super) mod steer;
pub(super) mod version;
