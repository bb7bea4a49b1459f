//! The proof that a user may read a queue. The console's Secrets and cached reads are accessible only with a grant.

use std::collections::HashSet;
use std::sync::Arc;

use jiff::Timestamp;
use kube::ResourceExt;
use parking_lot::Mutex;
use redrive_brokers::interface::LockPolicy;
use redrive_dead_letter::message::fingerprint::Fingerprint;
use redrive_resources::{Broker, ReplayFrom, RetryPipeline};

use super::visibility::{BodyVisibility, MessageData, Visibility};
use super::{TeamCluster, TeamUser};
use crate::actions::access::cluster::Connected;
use crate::actions::access::credentials;
use crate::actions::access::credentials::BrokerEndpoint;
use crate::actions::access::port_forward::ReachedBroker;
use crate::actions::access::readable_queue::ReadableQueue;
use crate::actions::access::rights::{is_permitted, is_permitted_on};
use crate::actions::error::ActionError;

const MAX_RECENT_READS: usize = 4_096;

/// Why the team console does not read a pipeline's queue for a user.
#[derive(Debug, thiserror::Error)]
pub(super) enum ReadRefusal {
    #[error(
        "you need the {verb} verb on {resource} in the namespace {namespace}: ask for the redrive-inspector role"
    )]
    MissingRight { verb: &'static str, resource: &'static str, namespace: String },
    #[error(
        "the team console may not use the Secret {secret}: list it in the chart value console.secrets.{namespace}"
    )]
    UnlistedSecret { namespace: String, secret: String },
    #[error(
        "the team console may not assume the role {role}: list it in the chart value console.awsRoles.{namespace}"
    )]
    UnlistedRole { namespace: String, role: String },
    #[error(
        "the team console does not use the default user of a RabbitmqCluster: set replayPolicy.secretRef, and list \
         that Secret in the chart value console.secrets"
    )]
    DefaultUser,
    #[error("{0}")]
    UnusablePipeline(String),
    #[error("the pipeline's spec is invalid")]
    InvalidSpec,
    #[error("{0}")]
    MissingQueue(String),
}

impl From<ReadRefusal> for ActionError {
    fn from(refusal: ReadRefusal) -> Self {
        Self::Forbidden(refusal.to_string())
    }
}

/// How one request may read the queue of a pipeline.
#[derive(Clone)]
pub(in crate::console) enum QueueAccess {
    /// The local console reads the Secret as its only user.
    Local,
    Granted(Arc<ReadGrant>),
    Refused(String),
}

/// Everything that decides what a read shows. Users share a read only if their scopes are equal.
#[derive(Clone, PartialEq, Eq)]
pub(in crate::console) struct ReadScope {
    pipeline_uid: Option<String>,
    generation: Option<i64>,
    queue: String,
    is_shared: bool,
    with_bodies: bool,
    with_all_headers: bool,
}

pub(in crate::console) struct ReadGrant {
    team: Arc<TeamCluster>,
    user: String,
    namespace: String,
    pipeline: RetryPipeline,
    scope: ReadScope,
    visibility: Visibility,
}

/// The current minute, and the reads that were logged in it. An open page repeats its request every few seconds.
#[derive(Default)]
pub(super) struct RecentReads(Mutex<(i64, HashSet<String>)>);

impl RecentReads {
    fn is_first(&self, read: String, now: Timestamp) -> bool {
        let (minute, reads) = &mut *self.0.lock();
        if *minute != now.as_second() / 60 || reads.len() >= MAX_RECENT_READS {
            *minute = now.as_second() / 60;
            *reads = HashSet::new();
        }
        reads.insert(read)
    }
}

impl QueueAccess {
    /// Asks the API server for the rights of the current user. No answer is cached.
    pub(in crate::console) async fn check(
        team: &Arc<TeamCluster>,
        pipeline: &RetryPipeline,
        from: &ReplayFrom,
    ) -> Result<Self, ActionError> {
        let user = TeamUser::current()?;
        let name = pipeline.name_any();
        let cluster = Connected { client: user.client, namespace: pipeline.namespace().unwrap_or_default() };
        let has_verb = |verb| is_permitted_on::<RetryPipeline>(&cluster, verb, Some(&name));
        // A read lists the replays, and its result can name one.
        let rights = tokio::try_join!(
            has_verb("inspect"),
            is_permitted(&cluster, "list", None),
            has_verb("read-bodies")
        )?;
        let missing = |verb, resource| ReadRefusal::MissingRight {
            verb,
            resource,
            namespace: cluster.namespace.clone(),
        };
        let grant = match rights {
            (false, ..) => Err(missing("inspect", "retrypipelines")),
            (_, false, _) => Err(missing("list", "dlqreplays")),
            (true, true, may_read_bodies) => ReadGrant::new(team, user.name, pipeline, from, may_read_bodies),
        };
        Ok(grant.map(Arc::new).map_or_else(|refusal| Self::Refused(refusal.to_string()), Self::Granted))
    }

    pub(in crate::console) fn refusal(&self) -> Option<&str> {
        if let Self::Refused(why) = self { Some(why) } else { None }
    }

    pub(in crate::console) fn scope(&self) -> Option<&ReadScope> {
        if let Self::Granted(grant) = self { Some(&grant.scope) } else { None }
    }

    pub(in crate::console) fn require_messages(&self) -> Result<(), ActionError> {
        self.refusal().map_or(Ok(()), |why| Err(ActionError::Forbidden(why.to_owned())))
    }

    /// Refuses a request whose result depends on data that the pages hide from the user.
    pub(in crate::console) fn require_visible(&self, read: &[MessageData]) -> Result<(), ActionError> {
        let why_hidden = |data| match self {
            Self::Local => None,
            Self::Granted(grant) => grant.visibility.why_hidden(data),
            Self::Refused(why) => Some(why.clone()),
        };
        read.iter().find_map(why_hidden).map_or(Ok(()), |why| Err(ActionError::Forbidden(why)))
    }

    /// Logs which user reads which queue. It omits the filter, which can quote a body.
    pub(in crate::console) fn log_read(&self, view: &'static str, fingerprint: Option<Fingerprint>) {
        let Self::Granted(grant) = self else { return };
        let ReadGrant { team, user, namespace, pipeline, scope, .. } = &**grant;
        let pipeline = &pipeline.name_any();
        let queue = &scope.queue;
        let bodies = scope.with_bodies;
        let fingerprint = fingerprint.map(|one| one.to_string());
        let read = format!("{:?}", (user, namespace, pipeline, queue, bodies, view, &fingerprint));
        if view == "export" || team.recent_reads.is_first(read, Timestamp::now()) {
            tracing::info!(user, namespace, pipeline, queue, bodies, view, fingerprint, "messages are read");
        }
    }
}

fn require_listed_secret(team: &TeamCluster, namespace: &str, secret: &str) -> Result<(), ReadRefusal> {
    if team.secrets.get(namespace).into_iter().flatten().any(|listed| listed == secret) {
        return Ok(());
    }
    Err(ReadRefusal::UnlistedSecret { namespace: namespace.to_owned(), secret: secret.to_owned() })
}

fn require_listed_role(team: &TeamCluster, namespace: &str, role: &str) -> Result<(), ReadRefusal> {
    if team.aws_roles.get(namespace).into_iter().flatten().any(|listed| listed == role) {
        return Ok(());
    }
    Err(ReadRefusal::UnlistedRole { namespace: namespace.to_owned(), role: role.to_owned() })
}

/// The connection with which the console may reach the broker of a pipeline.
pub(super) fn usable_connection(team: &TeamCluster, pipeline: &RetryPipeline) -> Result<Broker, ReadRefusal> {
    let broker = pipeline.spec.broker_for_replays();
    let namespace = pipeline.namespace().unwrap_or_default();
    match (broker.secret_ref(), broker.role_arn()) {
        (Some(secret), _) => require_listed_secret(team, &namespace, &secret.name)?,
        (None, Some(role)) => require_listed_role(team, &namespace, role)?,
        (None, None) => return Err(ReadRefusal::DefaultUser),
    }
    // A spec can name any queue. Only the operator checks grants and ownership.
    pipeline.why_unusable().map(ReadRefusal::UnusablePipeline).map_or(Ok(broker), Err)
}

/// Resolves the pipeline's Secret or role as the console, if it is usable.
pub(super) async fn resolve_endpoint(
    team: &TeamCluster,
    pipeline: &RetryPipeline,
) -> Result<BrokerEndpoint, ActionError> {
    let broker = usable_connection(team, pipeline)?;
    let own =
        Connected { client: team.own_client.clone(), namespace: pipeline.namespace().unwrap_or_default() };
    let Some(secret) = broker.secret_ref() else {
        return credentials::from_role(&own, &broker, team.cluster_id.as_deref()).await;
    };
    let check = |second: &str| require_listed_secret(team, &own.namespace, second).map_err(ActionError::from);
    let endpoint = credentials::from_checked_secret(&own, pipeline, &secret.name, check).await?;
    let Some(role) = endpoint.unbound_role() else { return Ok(endpoint) };
    require_listed_role(team, &own.namespace, role)?;
    credentials::with_role(&own, endpoint, team.cluster_id.as_deref()).await
}

impl ReadGrant {
    fn new(
        team: &Arc<TeamCluster>,
        user: String,
        pipeline: &RetryPipeline,
        from: &ReplayFrom,
        may_read_bodies: bool,
    ) -> Result<Self, ReadRefusal> {
        let namespace = pipeline.namespace().unwrap_or_default();
        usable_connection(team, pipeline)?;
        let checked = pipeline.to_pipeline().map_err(|_| ReadRefusal::InvalidSpec)?;
        let policy = pipeline.spec.replay_policy.clone().unwrap_or_default();
        let allows_all_headers = policy.shown_headers().is_none();
        let scope = ReadScope {
            pipeline_uid: pipeline.uid(),
            generation: pipeline.metadata.generation,
            queue: from.queue(&checked, &pipeline.dead_letter_queues()).map_err(ReadRefusal::MissingQueue)?,
            is_shared: checked.shares_dlq,
            with_bodies: policy.allow_body && may_read_bodies,
            with_all_headers: allows_all_headers && may_read_bodies,
        };
        let visibility = Visibility {
            headers: policy.named_headers(),
            other_headers: BodyVisibility::new(allows_all_headers, may_read_bodies),
            bodies: BodyVisibility::new(policy.allow_body, may_read_bodies),
            is_shared: scope.is_shared,
        };
        Ok(Self { team: team.clone(), user, namespace, pipeline: pipeline.clone(), scope, visibility })
    }

    /// Limits the pipeline's queue to the user's rights, and reads the Secret as the console.
    pub(in crate::console) async fn open(
        &self,
        queue: ReadableQueue,
    ) -> Result<(ReadableQueue, ReachedBroker), ActionError> {
        let mut broker = ReachedBroker::direct(resolve_endpoint(&self.team, &self.pipeline).await?);
        broker.guard = self.team.guard.clone();
        let queue = ReadableQueue {
            headers: (!self.scope.with_all_headers).then(|| self.visibility.headers.clone()),
            allows_bodies: self.scope.with_bodies,
            lacks_body_right: self.visibility.bodies == BodyVisibility::HiddenFromUser,
            is_isolated: true,
            // The reads of two users would hide messages from each other.
            lock_policy: LockPolicy::Required,
            ..queue
        };
        Ok((queue, broker))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn repeated_read_is_logged_once_a_minute() {
        let recent = RecentReads::default();
        let logged = [("ann", 0), ("ann", 59), ("bob", 59), ("ann", 60)]
            .map(|(read, second)| recent.is_first(read.to_owned(), Timestamp::constant(second, 0)));
        assert_eq!(logged, [true, false, true, true]);
    }
}
