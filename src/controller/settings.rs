//! The operator's settings and their defaults.

use std::time::Duration;

use super::{EventSettings, ReplaySettings};

/// The default of [`OperatorSettings::proof_interval`]: twice the interval at which RabbitMQ updates the totals of a
/// quorum queue.
pub(crate) const PROOF_INTERVAL: Duration = Duration::from_secs(10);

/// The default of [`OperatorSettings::broker_time_percent`].
pub(crate) const BROKER_TIME_PERCENT: u32 = 5;

/// Settings of the operator, which don't change while it runs.
#[derive(Clone, Debug)]
pub struct OperatorSettings {
    /// Names this Kubernetes cluster in markers; by default the UID of `kube-system`.
    pub cluster_id: Option<String>,
    /// The only namespaces to watch; by default all.
    pub namespaces: Vec<String>,
    /// Whether brokers may have loopback and link-local addresses (development).
    pub allow_local_brokers: bool,
    /// Whether a namespace that may refer to a RabbitmqCluster may use all of it, whatever its
    /// owner grants.
    pub cluster_wide_rights: bool,
    /// The interval at which a vhost is compared with the specs of its pipelines.
    pub poll_interval: Duration,
    /// The share of each broker's time that polls and scans may take; 100 is no limit.
    pub broker_time_percent: u32,
    /// The time between the two checks that prove a queue empty. It has no flag: with less than the default, the
    /// broker's totals may be too old to show a message in flight.
    pub proof_interval: Duration,
    /// How long a deletion waits for a broker or Secret that can't be reached.
    pub release_after: Duration,
    /// The time for which a queue may hold pending dead letters, without any leaving, before they are reported as
    /// stuck.
    pub stuck_after: Duration,
    /// The minimum time between two scans of a DLQ; zero switches all surveys off.
    pub survey_interval: Duration,
    /// How broker events are read.
    pub events: EventSettings,
    /// How replays are run.
    pub replays: ReplaySettings,
}

impl Default for OperatorSettings {
    fn default() -> Self {
        Self {
            cluster_id: None,
            namespaces: Vec::new(),
            allow_local_brokers: false,
            cluster_wide_rights: false,
            poll_interval: Duration::from_secs(60),
            broker_time_percent: BROKER_TIME_PERCENT,
            proof_interval: PROOF_INTERVAL,
            release_after: Duration::from_secs(600),
            stuck_after: Duration::from_secs(300),
            survey_interval: Duration::from_secs(300),
            events: EventSettings::default(),
            replays: ReplaySettings::default(),
        }
    }
}
