//! The settings of a replay worker.

use std::sync::Arc;

use kube::Client;

use super::audit::Stream;
use crate::broker::{AddressGuard, Endpoint};

/// What a worker is started with.
#[derive(Clone)]
pub(crate) struct WorkerInput {
    pub(crate) client: Client,
    /// The replay's namespace.
    pub(crate) namespace: String,
    pub(crate) name: String,
    /// The worker ignores another replay of the same name.
    pub(crate) uid: String,
    pub(crate) endpoint: Arc<Endpoint>,
    pub(crate) guard: AddressGuard,
    pub(crate) stream: Option<Stream>,
    /// Whether audit records go to standard output as well.
    pub(crate) print_records: bool,
    /// Its memory limit, in MiB.
    pub(crate) memory: u32,
}
