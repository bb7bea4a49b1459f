//! Leader election: of several processes, the one that holds a Lease is the leader.
//!
//! Guarantees: a Lease is taken and renewed by an update of the version that was read, so only one of two concurrent
//! updates succeeds. It counts as free once this process has seen no renewal for [`FREE_AFTER`]: clocks of other
//! machines are not used. The holder's own [`Term`] ends 4 seconds before that, counted from when its last renewal was
//! sent. Calls of the API server have a time limit; if it does not answer, the term ends.
//!
//! Limits: a machine that is stopped together with its clock, such as a paused virtual machine, does
//! not notice the delay. If the Lease of a leader is deleted, a process that starts then leads as well,
//! until the old leader checks the Lease, at most 2 seconds later.

use std::time::{Duration, Instant};

use k8s_openapi::api::coordination::v1::{Lease, LeaseSpec};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::MicroTime;
use k8s_openapi::jiff::Timestamp;
use kube::api::{ObjectMeta, PostParams};
use kube::{Api, Client};
use redrive_brokers::term::Term;
use tokio::time::{sleep, timeout};

/// The time from the last renewal of a crashed leader until another process leads.
const LASTS: Duration = Duration::from_secs(15);

/// A Lease is free if this process has seen no renewal for this long. Together with the check before and
/// the one after, that is at most [`LASTS`].
const FREE_AFTER: Duration = Duration::from_secs(12);

/// The length of a holder's term, from when its last renewal was sent.
const TERM: Duration = Duration::from_secs(8);

/// The time between two renewals by the holder, and between two checks by the standbys.
const BETWEEN: Duration = Duration::from_secs(2);

/// How long the API server may take for one answer.
const API_TIMEOUT: Duration = Duration::from_secs(5);

/// A process that takes part in the election.
pub struct Candidate {
    api: Api<Lease>,
    name: String,
    identity: String,
}

/// The content of the Lease when it was read.
#[derive(Clone, Debug, Default, PartialEq)]
struct ObservedLease {
    holder: Option<String>,
    acquired: Option<MicroTime>,
    renewed: Option<MicroTime>,
    transitions: i32,
    version: Option<String>,
}

impl Candidate {
    /// Creates a candidate for the Lease of this name. `identity` must be unique to this process.
    #[must_use]
    pub fn new(client: Client, namespace: &str, name: &str, identity: String) -> Self {
        Self { api: Api::namespaced(client, namespace), name: name.to_owned(), identity }
    }

    /// Waits until this process leads. `asked` is called once the API server has answered.
    pub async fn elected(&self, asked: impl Fn()) -> Leader<'_> {
        // The Lease of another holder, and since when it has been unchanged.
        let mut watched: Option<(ObservedLease, Instant)> = None;
        loop {
            let sent = Instant::now();
            match self.attempt(watched.as_ref()).await {
                Ok(AcquireAttempt::Taken(seen)) => {
                    asked();
                    return Leader { candidate: self, term: Term::until(sent + TERM), seen };
                }
                Ok(AcquireAttempt::Held(seen)) => {
                    asked();
                    if watched.as_ref().is_none_or(|(before, _)| *before != seen) {
                        if watched.as_ref().is_none_or(|(before, _)| before.holder != seen.holder) {
                            tracing::info!(lease = self.name, leader = seen.holder, "another process leads");
                        }
                        watched = Some((seen, Instant::now()));
                    }
                }
                Err(error) => {
                    tracing::warn!(lease = self.name, why = error.to_string(), "can't read or take the Lease")
                }
            }
            sleep(BETWEEN).await;
        }
    }

    /// Takes the Lease if it is free.
    async fn attempt(
        &self,
        watched: Option<&(ObservedLease, Instant)>,
    ) -> Result<AcquireAttempt, LeaseRequestError> {
        let found = within(self.api.get_opt(&self.name)).await?;
        let seen = match (found, watched) {
            (Some(found), _) => ObservedLease::of(found),
            // The Lease was deleted, and its holder may not know that yet.
            (None, Some((before, since))) if since.elapsed() <= FREE_AFTER => before.clone(),
            (None, _) => ObservedLease::default(),
        };
        let is_over =
            || watched.is_some_and(|(before, since)| *before == seen && since.elapsed() > FREE_AFTER);
        if seen.holder.is_some() && !is_over() {
            return Ok(AcquireAttempt::Held(seen));
        }
        self.write(&seen, Some(&self.identity)).await.map(AcquireAttempt::Taken)
    }

    /// Writes the Lease, unless it has changed since `seen` was read.
    async fn write(
        &self,
        seen: &ObservedLease,
        holder: Option<&str>,
    ) -> Result<ObservedLease, LeaseRequestError> {
        let now = MicroTime(Timestamp::now());
        let begins = holder.is_some() && seen.holder.as_deref() != holder;
        let metadata = ObjectMeta {
            name: Some(self.name.clone()),
            resource_version: seen.version.clone(),
            labels: Some([("app.kubernetes.io/name".to_owned(), "redrive".to_owned())].into()),
            ..ObjectMeta::default()
        };
        let spec = LeaseSpec {
            holder_identity: holder.map(str::to_owned),
            lease_duration_seconds: i32::try_from(LASTS.as_secs()).ok(),
            acquire_time: if begins { Some(now.clone()) } else { seen.acquired.clone() },
            renew_time: Some(now),
            // The first holder does not count as a transition.
            lease_transitions: Some(seen.transitions + i32::from(begins && seen.version.is_some())),
            ..LeaseSpec::default()
        };
        let lease = Lease { metadata, spec: Some(spec) };
        let parameters = PostParams::default();
        let written = match seen.version {
            None => within(self.api.create(&parameters, &lease)).await,
            Some(_) => within(self.api.replace(&self.name, &parameters, &lease)).await,
        };
        written.map(ObservedLease::of)
    }
}

/// Why a request for the Lease has failed.
#[derive(Debug, thiserror::Error)]
enum LeaseRequestError {
    #[error(transparent)]
    Api(Box<kube::Error>),
    #[error("the API server did not answer within {API_TIMEOUT:?}")]
    Timeout,
}

enum AcquireAttempt {
    Taken(ObservedLease),
    Held(ObservedLease),
}

impl ObservedLease {
    fn of(lease: Lease) -> Self {
        let spec = lease.spec.unwrap_or_default();
        Self {
            holder: spec.holder_identity.filter(|holder| !holder.is_empty()),
            acquired: spec.acquire_time,
            renewed: spec.renew_time,
            transitions: spec.lease_transitions.unwrap_or_default(),
            version: lease.metadata.resource_version,
        }
    }
}

/// The process that leads.
pub struct Leader<'a> {
    candidate: &'a Candidate,
    term: Term,
    seen: ObservedLease,
}

impl Leader<'_> {
    /// The term during which this process may write.
    #[must_use]
    pub fn term(&self) -> Term {
        self.term.clone()
    }

    /// Renews until the Lease is lost; its term has ended then.
    pub async fn lead(&mut self) {
        while self.term.holds() {
            sleep(BETWEEN).await;
            let sent = Instant::now();
            match self.candidate.write(&self.seen, Some(&self.candidate.identity)).await {
                Ok(seen) => {
                    self.seen = seen;
                    self.term.prolong(sent + TERM);
                }
                Err(error) => {
                    tracing::warn!(
                        lease = self.candidate.name,
                        why = error.to_string(),
                        "the Lease can't be renewed"
                    );
                    if self.read_lease().await == Some(false) {
                        break;
                    }
                }
            }
        }
        self.term.end();
    }

    /// Whether this process still holds the Lease, if that can be determined: a renewal may have succeeded although
    /// its response was lost.
    async fn read_lease(&mut self) -> Option<bool> {
        let found = within(self.candidate.api.get_opt(&self.candidate.name)).await.ok()?;
        // If the Lease was deleted, the first process that creates it leads.
        let seen = found.map(ObservedLease::of).unwrap_or_default();
        let is_owned = seen.holder.as_deref() == Some(&self.candidate.identity);
        if is_owned {
            self.seen = seen;
        }
        Some(is_owned)
    }

    /// Releases the Lease, so that a standby can take over at once.
    pub async fn release(self) {
        self.term.end();
        match self.candidate.write(&self.seen, None).await {
            Ok(_) => tracing::info!(lease = self.candidate.name, "no longer the leader"),
            Err(error) => {
                tracing::info!(
                    lease = self.candidate.name,
                    why = error.to_string(),
                    "can't release the Lease; it expires"
                )
            }
        }
    }
}

async fn within<T>(call: impl Future<Output = kube::Result<T>>) -> Result<T, LeaseRequestError> {
    match timeout(API_TIMEOUT, call).await {
        Ok(Ok(answer)) => Ok(answer),
        Ok(Err(error)) => Err(LeaseRequestError::Api(Box::new(error))),
        Err(_) => Err(LeaseRequestError::Timeout),
    }
}
