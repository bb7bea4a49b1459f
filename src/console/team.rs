//! The cluster of the team console. Its own account only impersonates users and uses the listed Secrets and roles.

mod grant;
mod overview;
mod user;
mod visibility;

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use kube::Client;
use redrive_brokers::address_guard::AddressGuard;

use self::grant::RecentReads;
pub(super) use self::grant::{QueueAccess, ReadScope};
pub(super) use self::user::TeamUser;
pub(super) use self::visibility::MessageData;
use super::settings::{ApprovalNames, TeamSettings};

pub(crate) struct TeamCluster {
    pub(super) name: String,
    /// The namespaces to list for a user who may list neither cluster-wide nor the namespaces themselves.
    pub(super) namespaces: BTreeSet<String>,
    pub(super) names: ApprovalNames,
    pub(super) limits: ScanLimits,
    /// Private, so that no page can call the API server as the console.
    own_client: Client,
    secrets: BTreeMap<String, Vec<String>>,
    aws_roles: BTreeMap<String, Vec<String>>,
    cluster_id: Option<String>,
    guard: AddressGuard,
    recent_reads: RecentReads,
}

#[derive(Clone, Copy)]
pub(super) struct ScanLimits {
    /// The memory of all scans together.
    pub(super) bytes: usize,
    /// The minimum time from the end of a scan to its repetition.
    pub(super) interval: jiff::SignedDuration,
}

impl TeamCluster {
    pub(super) fn new(own_client: Client, api_servers: Vec<IpAddr>, settings: &TeamSettings) -> Self {
        let with_credentials = settings.secrets.keys().chain(settings.aws_roles.keys());
        Self {
            name: settings.cluster_name.clone(),
            namespaces: settings.namespaces.iter().chain(with_credentials).cloned().collect(),
            names: settings.approvals.names,
            limits: ScanLimits {
                bytes: usize::try_from(settings.scan_memory_mib << 20).unwrap_or(usize::MAX),
                interval: jiff::SignedDuration::from_secs(settings.min_scan_interval_seconds.cast_signed()),
            },
            own_client,
            secrets: settings.secrets.clone(),
            aws_roles: settings.aws_roles.clone(),
            cluster_id: settings.cluster_id.clone(),
            guard: AddressGuard::new(settings.allow_local_brokers, api_servers),
            recent_reads: RecentReads::default(),
        }
    }
}
