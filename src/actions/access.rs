//! Reaches a cluster, a broker and a queue with the user's rights.

pub(crate) mod cluster;
pub(crate) mod credentials;
pub(crate) mod leased_read;
pub(crate) mod list;
pub(crate) mod missing;
pub(crate) mod port_forward;
pub(crate) mod readable_queue;
pub(crate) mod rights;
