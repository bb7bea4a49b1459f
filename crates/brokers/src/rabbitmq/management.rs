//! The management API: the broker's identity, and single reads.
//!
//! `snapshot` has the bulk read, and `write` the writes.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use redrive_topology::observed::{BrokerFacts, Totals};
use redrive_topology::versions::NOT_RABBITMQ;
use reqwest::StatusCode;
use serde_json::Value;
use tokio::sync::OwnedSemaphorePermit;

use super::connection::Endpoint;
use super::http::{
    CallDescription, ManagementAnswer, ManagementCall, ManagementHttp, REQUEST_TIMEOUT, WriteSupervision,
};
use super::lenient::Lenient;
use super::path;
use super::totals_list::{SharedLists, TOTALS};
use super::wire::QueueRow;
use crate::address_guard::AddressGuard;
use crate::interface::{BrokerError, ReplyCode};

/// The maximum number of concurrent calls to one broker.
pub const IN_FLIGHT: usize = 16;

/// The response of `/api/overview`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Overview {
    /// Version and exchange types.
    pub facts: BrokerFacts,
    /// The version as the broker writes it, such as `4.3.6` or `4.4.0-rc.1`. Another product has its name in front,
    /// and the numbers 0.0.0 unless it is based on RabbitMQ.
    pub version: String,
    /// The cluster's name, which operators may change at any time; see
    /// [`Management::internal_cluster_id`] for a stable identifier.
    pub cluster_name: String,
    /// Whether the broker runs without statistics (API-03); totals still work
    /// where `enable_queue_totals` is set or asked for.
    pub statistics_disabled: bool,
}

impl Overview {
    /// The name of the product, unless it is RabbitMQ.
    pub fn other_product(&self) -> Option<&str> {
        self.version.rsplit_once(' ').map(|(product, _)| product)
    }
}

/// The response of `/api/whoami`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct WhoAmI {
    /// The authenticated user's name.
    pub name: String,
    /// The user's tags, such as `management`, `policymaker`, `administrator`.
    pub tags: BTreeSet<String>,
}

impl WhoAmI {
    /// Whether these tags show the connections, channels and consumers of other users.
    #[must_use]
    pub fn sees_connections(&self) -> bool {
        self.tags.contains("monitoring") || self.tags.contains("administrator")
    }

    /// Whether these tags allow writing policies and reading the cluster's
    /// identity (API-07). Reading policies takes permission in the vhost only.
    #[must_use]
    pub fn may_write_policies(&self) -> bool {
        self.tags.contains("policymaker") || self.tags.contains("administrator")
    }
}

/// A queue's message counts, as the broker reports them; `None` is unknown. See [`Management::queue_totals`] for
/// how old they can be.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct QueueTotals {
    /// The counts from `enable_queue_totals`. `messages` includes pending dead letters and delayed retries (measured on
    /// 4.0.5 and 4.3.6).
    pub totals: Totals,
    /// Dead letters that wait for their next queue.
    pub dead_lettering: Option<i64>,
    /// Messages in delayed retry.
    pub delayed: Option<i64>,
}

impl QueueTotals {
    /// Whether the broker reports zero messages in every state. The two counts from the statistics must be zero or
    /// missing: `messages` includes both.
    ///
    /// One check proves nothing, because it can be 5 seconds old. A proof takes two checks 10 seconds apart, and a
    /// ready count of zero over AMQP at the second.
    #[must_use]
    pub fn says_empty(&self) -> bool {
        let nothing = |count: Option<i64>| count.is_none_or(|count| count == 0);
        self.totals.proven_empty() && nothing(self.dead_lettering) && nothing(self.delayed)
    }

    /// Messages that are neither ready nor delivered nor delayed: dead letters
    /// that wait for their next queue.
    #[must_use]
    pub fn waiting_dead_letters(&self) -> Option<i64> {
        Some(self.totals.waiting()? - self.delayed.unwrap_or_default())
    }
}

/// A client of one broker's management API; clones share one pool.
///
/// The first call is preceded by a probe of `/api/overview`, and nothing else is sent until that shows the server to be
/// RabbitMQ. A call is repeated once if its connection closes before any response. Connecting may take 5 seconds, a
/// call 30.
#[derive(Clone, Debug)]
pub struct Management {
    http: Arc<ManagementHttp>,
    pub(super) lists: Arc<SharedLists>,
}

impl Management {
    /// Prepares a client; nothing is resolved or connected yet.
    ///
    /// # Errors
    /// [`BrokerError::Setup`] if the certificates can't be used.
    pub fn new(endpoint: &Endpoint, guard: AddressGuard) -> Result<Self, BrokerError> {
        Self::with_limits(endpoint, guard, IN_FLIGHT, REQUEST_TIMEOUT)
    }

    /// Like [`Management::new`], for an operator that may lose its leadership.
    ///
    /// # Errors
    /// [`BrokerError::Setup`] if the certificates can't be used.
    pub fn supervised(
        endpoint: &Endpoint,
        guard: AddressGuard,
        supervision: WriteSupervision,
    ) -> Result<Self, BrokerError> {
        let http = ManagementHttp::new(endpoint, guard, IN_FLIGHT, REQUEST_TIMEOUT)?;
        Ok(Self { http: Arc::new(http.supervised(supervision)), lists: Arc::default() })
    }

    /// Like [`Management::new`], with a limit on concurrent calls and a timeout for each call, from connecting to the
    /// last byte.
    ///
    /// # Errors
    /// [`BrokerError::Setup`] if the certificates can't be used.
    pub fn with_limits(
        endpoint: &Endpoint,
        guard: AddressGuard,
        in_flight: usize,
        timeout: Duration,
    ) -> Result<Self, BrokerError> {
        let http = ManagementHttp::new(endpoint, guard, in_flight, timeout)?;
        Ok(Self { http: Arc::new(http), lists: Arc::default() })
    }

    /// Sends a call. The first call verifies beforehand that the server is RabbitMQ.
    pub(super) async fn send(
        &self,
        call: ManagementCall<'_>,
        also: &[u16],
    ) -> Result<ManagementAnswer, BrokerError> {
        self.http.proved.get_or_try_init(|| async { self.probe().await.map(|_| ()) }).await?;
        self.http.send(call, also).await
    }

    pub(super) fn address(&self) -> String {
        self.http.address()
    }

    /// Permits one write over AMQP, by the same rules as a write over HTTP.
    pub(super) async fn permit_write(&self) -> Result<OwnedSemaphorePermit, BrokerError> {
        let permit = self.http.permit().await?;
        self.http.check_term(&reqwest::Method::DELETE)?;
        Ok(permit)
    }

    /// Reads `/api/overview`, without caching.
    ///
    /// # Errors
    /// [`BrokerError::NotRabbit`] if the server is not RabbitMQ, and connection errors.
    pub async fn overview(&self) -> Result<Overview, BrokerError> {
        let overview = self.probe().await?;
        // The cell may be set already.
        let _ = self.http.proved.set(());
        // The configuration of a proxy may have changed since.
        *self.http.keeps_slashes.lock().await = false;
        Ok(overview)
    }

    async fn probe(&self) -> Result<Overview, BrokerError> {
        let about = CallDescription::new("read", "/api/overview", "");
        // No "disable_stats=true": the response would echo it instead of the broker's own setting.
        let call = ManagementCall::get(path::api(&["overview"])?, "", about);
        let answer: Value = self.http.send(call, &[]).await?.json().await?;
        self.http.set_queue_count(answer["object_totals"]["queues"].as_u64().unwrap_or_default());
        let overview = parse_overview(&answer)
            .map_err(|why| BrokerError::NotRabbit { address: self.http.address(), why })?;
        *self.http.version.lock().await = Some(overview.facts.version);
        Ok(overview)
    }

    /// The broker's version, once any call has succeeded.
    pub async fn known_version(&self) -> Option<(u32, u32, u32)> {
        *self.http.version.lock().await
    }

    /// The cluster's identity, which survives restarts, renames and restores
    /// of definitions; `None` where the broker has none.
    ///
    /// # Errors
    /// [`BrokerError::Forbidden`] without the tag `policymaker`, and connection errors.
    pub async fn internal_cluster_id(&self) -> Result<Option<String>, BrokerError> {
        let about = CallDescription::new("read", "the global parameter internal_cluster_id", "");
        let call = ManagementCall::get(path::api(&["global-parameters", "internal_cluster_id"])?, "", about);
        let answer = match self.send(call, &[]).await {
            Err(BrokerError::NotFound { .. }) => return Ok(None),
            answer => answer?.json::<Value>().await?,
        };
        Ok(answer.get("value").and_then(Value::as_str).map(str::to_owned))
    }

    /// Why the broker can't run managed pipelines, apart from its version: another product, or a disabled feature flag.
    pub async fn why_unmanageable(&self, overview: &Overview) -> Result<Option<String>, BrokerError> {
        if let Some(product) = overview.other_product() {
            return Ok(Some(format!(
                "Redrive declares queues only on RabbitMQ, and this is {product:?}: use deadLetter.ownership External"
            )));
        }
        let Some(name) = overview.facts.required_feature_flag() else { return Ok(None) };
        let about = CallDescription::new("list", "feature flags", "");
        let call = ManagementCall::get(path::api(&["feature-flags"])?, "?columns=name,state", about);
        let flags: Vec<Value> = match self.send(call, &[]).await {
            Err(BrokerError::Forbidden { .. } | BrokerError::NotFound { .. }) => Vec::new(),
            answer => answer?.json().await?,
        };
        let is_enabled = flags.iter().any(|flag| flag["name"] == name && flag["state"] == "enabled");
        Ok((!is_enabled).then(|| format!(
                "RabbitMQ does not report the feature flag {name} as enabled, and may drop retried messages without \
                 it: enable it in the management UI, or run rabbitmqctl enable_feature_flag {name}")))
    }

    /// The authenticated user and its tags.
    ///
    /// # Errors
    /// Connection errors.
    pub async fn whoami(&self) -> Result<WhoAmI, BrokerError> {
        let about = CallDescription::new("read", "/api/whoami", "");
        let answer: Value =
            self.send(ManagementCall::get(path::api(&["whoami"])?, "", about), &[]).await?.json().await?;
        let name = answer.get("name").and_then(Value::as_str).unwrap_or_default().to_owned();
        let tags = match answer.get("tags") {
            Some(Value::Array(tags)) => tags.iter().filter_map(Value::as_str).map(str::to_owned).collect(),
            // One string, separated by commas, before 3.9.
            Some(Value::String(tags)) => tags.split(',').map(|tag| tag.trim().to_owned()).collect(),
            _ => BTreeSet::new(),
        };
        Ok(WhoAmI { name, tags })
    }

    /// Whether a vhost exists. `false` is not proof (VHO-09): before any cleanup, check again while
    /// [`Management::overview`] succeeds.
    ///
    /// # Errors
    /// [`BrokerError::Forbidden`] if it exists and the user has no permission in it, and connection errors.
    pub async fn vhost_exists(&self, vhost: &str) -> Result<bool, BrokerError> {
        // /api/vhosts/{vhost} is for administrators alone; this exchange is in
        // every vhost, can't be deleted, and may be read by every user there.
        let about = CallDescription::new("read", format!("vhost {vhost:?}"), vhost);
        let call = ManagementCall::get(
            path::api(&["exchanges", vhost, "amq.direct"])?,
            "?disable_stats=true",
            about,
        );
        match self.send(call, &[]).await {
            Ok(_) => Ok(true),
            Err(BrokerError::NotFound { .. } | BrokerError::VhostNotFound { .. }) => Ok(false),
            Err(error) => Err(error),
        }
    }

    /// The message counts of one queue, or `None` if it does not exist. It joins the totals and the statistics,
    /// because neither has all counts.
    ///
    /// A quorum queue's counts date from its last tick, up to 5 seconds ago (measured on 4.0.5 and 4.3.6). A classic
    /// queue's totals are current. `dead_lettering` and `delayed` come from the statistics, which lag up to 10 seconds
    /// and are missing for fresh queues, on brokers without statistics, and (`delayed`) before 4.3.
    ///
    /// # Errors
    /// [`BrokerError::VhostNotFound`], and connection errors.
    pub async fn queue_totals(&self, vhost: &str, queue: &str) -> Result<Option<QueueTotals>, BrokerError> {
        let rows = futures::try_join!(
            self.totals_row(vhost, queue),
            self.queue_row(vhost, queue, "?columns=messages_dlx,messages_delayed"),
        );
        match rows {
            Ok((counts, hidden)) => Ok(Some(QueueTotals {
                totals: counts.totals(),
                dead_lettering: hidden.dead_lettering,
                delayed: hidden.delayed,
            })),
            Err(BrokerError::NotFound { .. }) => self.explain_missing(vhost).await.map(|()| None),
            Err(error) => Err(error),
        }
    }

    pub async fn has_queue(&self, vhost: &str, queue: &str) -> Result<bool, BrokerError> {
        match self.queue_row(vhost, queue, "?disable_stats=true&columns=name").await {
            Err(BrokerError::NotFound { .. }) => self.explain_missing(vhost).await.map(|()| false),
            row => row.map(|_| true),
        }
    }

    /// All messages in a queue, without the need for statistics; `None` if the number is unknown.
    ///
    /// # Errors
    /// [`BrokerError::NotFound`] for a missing queue, and connection errors.
    pub async fn depth(&self, vhost: &str, queue: &str) -> Result<Option<i64>, BrokerError> {
        Ok(self.totals_row(vhost, queue).await?.totals().messages)
    }

    /// The totals of a queue. Only those of a classic queue are current.
    pub async fn totals(&self, vhost: &str, queue: &str) -> Result<Totals, BrokerError> {
        Ok(self.totals_row(vhost, queue).await?.totals())
    }

    pub async fn totals_row(&self, vhost: &str, queue: &str) -> Result<QueueRow, BrokerError> {
        let mut row = match self.queue_row(vhost, queue, TOTALS).await {
            Ok(row) => row,
            Err(error) => return Err(self.explain_failure(vhost, &[queue.to_owned()].into(), error).await),
        };
        self.correct_totals(vhost, std::slice::from_mut(&mut row)).await?;
        Ok(row)
    }

    async fn queue_row(
        &self,
        vhost: &str,
        queue: &str,
        query: &'static str,
    ) -> Result<QueueRow, BrokerError> {
        let about = CallDescription::new("read", format!("queue {queue:?}"), vhost);
        let call = ManagementCall::get(path::api(&["queues", vhost, queue])?, query, about);
        Ok(self.send(call, &[]).await?.json::<Lenient<QueueRow>>().await?.0)
    }

    /// Turns "no such object" into "no such vhost" where that is the cause.
    pub async fn explain_missing(&self, vhost: &str) -> Result<(), BrokerError> {
        if self.vhost_exists(vhost).await? {
            Ok(())
        } else {
            Err(BrokerError::VhostNotFound { vhost: vhost.to_owned() })
        }
    }

    /// The resource alarms in effect, such as `memory on rabbit@host`; while
    /// there is one, the broker blocks publishers.
    ///
    /// # Errors
    /// Connection errors. Any user tag permits this call.
    pub async fn alarms(&self) -> Result<Vec<String>, BrokerError> {
        let about = CallDescription::new("read", "alarms", "");
        let call = ManagementCall::get(path::api(&["health", "checks", "alarms"])?, "", about.clone());
        let answer = self.send(call, &[503]).await?;
        if answer.status() == StatusCode::OK {
            return Ok(Vec::new());
        }
        let answer: Value = answer.json().await?;
        let Some(alarms) = answer.get("alarms").and_then(Value::as_array) else {
            return Err(BrokerError::ServerError {
                action: about.to_string(),
                code: Some(ReplyCode::Http(503)),
            });
        };
        Ok(alarms.iter().map(alarm).collect())
    }

    /// Whether clients with AMQP 1.0 are connected to a vhost. A user without the tag `monitoring` sees
    /// only its own connections.
    ///
    /// # Errors
    /// Connection errors.
    pub async fn has_amqp10_clients(&self, vhost: &str) -> Result<bool, BrokerError> {
        let about = CallDescription::new("read", "connections", vhost);
        let path = path::api(&["vhosts", vhost, "connections"])?;
        let answer: Value =
            self.send(ManagementCall::get(path, "?columns=protocol", about), &[]).await?.json().await?;
        let mut protocols =
            answer.as_array().into_iter().flatten().filter_map(|one| one.get("protocol")?.as_str());
        // Over WebSocket it is "Web AMQP 1-0".
        Ok(protocols.any(|protocol| protocol.ends_with("AMQP 1-0")))
    }
}

fn alarm(alarm: &Value) -> String {
    let field = |key| alarm.get(key).and_then(Value::as_str).unwrap_or("?");
    super::refusal::bounded(&format!("{} on {}", field("resource"), field("node")))
}

/// Parses an overview, or returns why it is not from RabbitMQ.
fn parse_overview(answer: &Value) -> Result<Overview, &'static str> {
    let text = |key| answer.get(key).and_then(Value::as_str);
    let other_product = text("product_name").filter(|name| !name.contains("RabbitMQ"));
    let other_product = other_product.or(text("lavinmq_version").map(|_| "LavinMQ"));
    let (version, numbers) = match text("rabbitmq_version") {
        Some(version) => {
            (version, parse_version(version).ok_or("its rabbitmq_version is not a version number")?)
        }
        None if other_product.is_some() => ("?", NOT_RABBITMQ),
        None => return Err("/api/overview has no rabbitmq_version"),
    };
    let words = other_product.into_iter().chain(version.split(' ').next());
    let types = answer
        .get("exchange_types")
        .and_then(Value::as_array)
        .ok_or("/api/overview has no exchange_types")?;
    let exchange_types =
        types.iter().filter_map(|entry| entry.get("name")?.as_str()).map(str::to_owned).collect();
    Ok(Overview {
        facts: BrokerFacts { version: numbers, exchange_types },
        version: words.map(super::refusal::bounded).collect::<Vec<_>>().join(" "),
        cluster_name: super::refusal::bounded(text("cluster_name").unwrap_or_default()),
        statistics_disabled: answer.get("disable_stats").and_then(Value::as_bool).unwrap_or_default(),
    })
}

/// `4.3.6`, `4.4.0-rc.1`, `4.3.1+12.gabc`: the first three numbers.
pub(super) fn parse_version(text: &str) -> Option<(u32, u32, u32)> {
    let core = text.split(['-', '+']).next()?;
    let mut numbers = core.split('.').map(|part| part.parse().ok());
    let mut next = || numbers.next().flatten();
    Some((next()?, next()?, next().unwrap_or(0)))
}
