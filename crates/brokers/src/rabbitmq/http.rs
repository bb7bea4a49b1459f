//! The HTTP client of the management API: one pool and a bounded number of calls per broker, checked addresses, no
//! redirects, no proxies, a limit on every wait and on every body. A call is repeated once if its connection ended
//! without any answer.

use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use reqwest::{Client, Method, RequestBuilder, Response, StatusCode, header};
use serde::de::DeserializeOwned;
use tokio::sync::{Mutex, OnceCell, OwnedSemaphorePermit, Semaphore};
use tracing::{Instrument as _, Span};

use super::connection::{BrokerAddress, Credentials, Endpoint};
use super::lenient::{Lenient, Row};
use super::meter::BrokerMeter;
pub(crate) use super::refusal::CallDescription;
use super::refusal::{self, Caller};
use super::rows::RowSplitter;
use super::tls;
use crate::address_guard::{AddressGuard, AddressRefused};
use crate::interface::{BrokerError, ErrorSource};
use crate::term::Term;

/// The timeout for establishing a connection.
pub(crate) const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
/// How long a call may take, from the connection to the body's last byte.
pub(crate) const REQUEST_TIMEOUT: Duration = Duration::from_secs(30);
/// The timeout of a read grows by its base value for each this many queues on the broker, up to tenfold.
const QUEUES_PER_TIMEOUT: u64 = 2_000;
/// Shorter than the 5 s after which a broker closes an idle connection (the default of
/// `management.tcp.request_timeout`, measured on both series).
const IDLE_TIMEOUT: Duration = Duration::from_secs(4);
/// The maximum size of a response in bytes, except for lists, which are read row by row.
const MAX_ANSWER: usize = 4 << 20;
/// The maximum size of an error response's body in bytes.
const MAX_REFUSAL: usize = 64 << 10;

impl fmt::Display for CallDescription<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.verb, self.what)?;
        if self.vhost.is_empty() { Ok(()) } else { write!(f, " in vhost {:?}", self.vhost) }
    }
}

/// One request.
#[derive(Debug)]
pub(crate) struct ManagementCall<'a> {
    pub method: Method,
    /// From `path::api`.
    pub path: String,
    /// With its question mark, or empty.
    pub query: &'static str,
    pub body: Option<serde_json::Value>,
    pub about: CallDescription<'a>,
}

impl<'a> ManagementCall<'a> {
    pub(crate) fn get(path: String, query: &'static str, about: CallDescription<'a>) -> Self {
        Self { method: Method::GET, path, query, body: None, about }
    }
}

/// A response with an accepted status. It holds one of the client's permits, and keeps its span open, until it is read
/// or dropped.
pub(crate) struct ManagementAnswer {
    response: Response,
    /// Whether the request was sent twice. The broker may have carried out a part of the first one.
    pub is_repeated: bool,
    address: String,
    action: String,
    _span: Span,
    _permit: OwnedSemaphorePermit,
}

impl ManagementAnswer {
    pub(crate) fn status(&self) -> StatusCode {
        self.response.status()
    }

    /// Reads a whole small answer.
    pub(crate) async fn bytes(mut self, limit: usize) -> Result<Vec<u8>, BrokerError> {
        let mut body = Vec::new();
        while let Some(chunk) = self.chunk().await? {
            if body.len() + chunk.len() > limit {
                return Err(self.not_rabbit("its answer is too long"));
            }
            body.extend_from_slice(&chunk);
        }
        Ok(body)
    }

    /// Decodes a single JSON value.
    pub(crate) async fn json<T: DeserializeOwned>(self) -> Result<T, BrokerError> {
        let address = self.address.clone();
        let body = self.bytes(MAX_ANSWER).await?;
        serde_json::from_slice(&body)
            .map_err(|_| BrokerError::NotRabbit { address, why: "its response has an unexpected format" })
    }

    /// Decodes a JSON list row by row while it arrives; no more than one row
    /// and one chunk of it is in memory at a time.
    pub(crate) async fn rows<T: Row>(mut self, mut each: impl FnMut(T)) -> Result<(), BrokerError> {
        let mut splitter = RowSplitter::default();
        let shape = "its list has an unexpected format";
        while let Some(chunk) = self.chunk().await? {
            splitter
                .feed(&chunk, |row| {
                    let Lenient(row) = serde_json::from_slice::<Lenient<T>>(row).map_err(|_| ())?;
                    each(row);
                    Ok(())
                })
                .map_err(|()| self.not_rabbit(shape))?;
        }
        if splitter.is_complete() { Ok(()) } else { Err(self.not_rabbit("its list ends too early")) }
    }

    async fn chunk(&mut self) -> Result<Option<impl std::ops::Deref<Target = [u8]> + use<>>, BrokerError> {
        self.response.chunk().await.map_err(|error| transport_error(&self.address, &self.action, error))
    }

    fn not_rabbit(&self, why: &'static str) -> BrokerError {
        BrokerError::NotRabbit { address: self.address.clone(), why }
    }
}

/// The connection pool of one endpoint.
#[derive(Debug)]
pub(crate) struct ManagementHttp {
    client: Client,
    base: String,
    address: BrokerAddress,
    credentials: Credentials,
    guard: AddressGuard,
    places: Arc<Semaphore>,
    timeout: Duration,
    /// The factor by which the timeout of a read is multiplied.
    read_timeouts: AtomicU32,
    supervision: WriteSupervision,
    /// Set once `/api/overview` has shown that the server is RabbitMQ.
    pub proved: OnceCell<()>,
    /// Whether encoded slashes are known to reach the broker unchanged.
    pub keeps_slashes: Mutex<bool>,
    /// The version in the last overview.
    pub(super) version: Mutex<Option<(u32, u32, u32)>>,
}

impl ManagementHttp {
    pub(crate) fn new(
        endpoint: &Endpoint,
        guard: AddressGuard,
        in_flight: usize,
        timeout: Duration,
    ) -> Result<Self, BrokerError> {
        let address = endpoint.management.clone();
        let client = client(endpoint, guard.clone()).map_err(|error| BrokerError::Setup {
            address: address.to_string(),
            source: Some(Arc::new(error)),
        })?;
        Ok(Self {
            client,
            base: endpoint.base_url(),
            address,
            credentials: endpoint.credentials.clone(),
            guard,
            places: Arc::new(Semaphore::new(in_flight.max(1))),
            timeout,
            read_timeouts: AtomicU32::new(1),
            supervision: WriteSupervision::default(),
            proved: OnceCell::new(),
            version: Mutex::default(),
            keeps_slashes: Mutex::new(false),
        })
    }

    pub(crate) fn supervised(self, supervision: WriteSupervision) -> Self {
        Self { supervision, ..self }
    }

    /// Scales the timeout of reads with the size of the broker. Pagination would not help: the broker builds the whole
    /// list for each page (`rabbit_mgmt_util:augment_resources/6`).
    pub(crate) fn set_queue_count(&self, queues: u64) {
        let timeouts = u32::try_from(1 + queues / QUEUES_PER_TIMEOUT).unwrap_or(u32::MAX);
        self.read_timeouts.store(timeouts.min(10), Ordering::Relaxed);
    }

    pub(crate) fn address(&self) -> String {
        self.address.to_string()
    }

    /// Sends a call and turns every status but 2xx and those in `also` into an
    /// error.
    pub(crate) async fn send(
        &self,
        call: ManagementCall<'_>,
        also: &[u16],
    ) -> Result<ManagementAnswer, BrokerError> {
        if call.path.contains("%2F") {
            self.check_slashes(&call.about).await?;
        }
        let about = call.about.clone();
        let is_good = |status: StatusCode| status.is_success() || also.contains(&status.as_u16());
        let answer = self.exchange(call, is_good).await?;
        let status = answer.status();
        if is_good(status) {
            return Ok(answer);
        }
        if status.is_redirection() {
            return Err(
                answer.not_rabbit("it redirects, which is not followed: put the final address into uri")
            );
        }
        Err(self.refusal(answer, &about).await)
    }

    async fn refusal(&self, answer: ManagementAnswer, about: &CallDescription<'_>) -> BrokerError {
        let status = answer.status();
        // A body that can't be read must not hide the HTTP status.
        let body = answer.bytes(MAX_REFUSAL).await.unwrap_or_default();
        let caller = Caller {
            address: self.address(),
            credentials: &self.credentials,
            proved: self.proved.initialized(),
        };
        refusal::classify(&caller, status.as_u16(), &body, about)
    }

    /// Refuses a proxy that decodes `%2F`: the broker would answer for another vhost, or report that an existing object
    /// is missing. The path of this check exists only when it is decoded.
    async fn check_slashes(&self, about: &CallDescription<'_>) -> Result<(), BrokerError> {
        let mut is_known = self.keeps_slashes.lock().await;
        if *is_known {
            return Ok(());
        }
        let call = ManagementCall::get("/api/whoami%2F".to_owned(), "", about.clone());
        let is_conclusive = |status: StatusCode| !matches!(status.as_u16(), 401 | 429 | 500..);
        let answer = self.exchange(call, is_conclusive).await?;
        let status = answer.status();
        if !is_conclusive(status) {
            return Err(self.refusal(answer, about).await);
        }
        let body = answer.bytes(MAX_REFUSAL).await?;
        if status.is_success()
            && serde_json::from_slice::<serde_json::Value>(&body).is_ok_and(|user| user["tags"].is_array())
        {
            return Err(BrokerError::NotRabbit { address: self.address(), why: refusal::DECODING_PROXY });
        }
        *is_known = true;
        Ok(())
    }

    async fn exchange(
        &self,
        call: ManagementCall<'_>,
        is_good: impl Fn(StatusCode) -> bool,
    ) -> Result<ManagementAnswer, BrokerError> {
        let address = self.address();
        // Literal addresses never reach the resolver.
        self.guard.check_literal(&self.address.host).map_err(|error| refused_address(&address, &error))?;
        let permit = self.permit().await?;
        self.check_term(&call.method)?;
        let measured = self.supervision.meter.begin(&address, &call.method, &call.path);
        let mut sent = self.request(&call).send().instrument(measured.span()).await;
        // The broker may close an idle connection just as it is reused. Every call of this API is safe to repeat.
        let is_repeated = sent.as_ref().is_err_and(ended_unanswered);
        if is_repeated {
            self.check_term(&call.method)?;
            sent = self.request(&call).send().instrument(measured.span()).await;
        }
        let action = call.about.to_string();
        let response = sent.map_err(|error| transport_error(&address, &action, error));
        let status = response.as_ref().map(Response::status);
        let span = measured.end(status, status.is_ok_and(is_good));
        Ok(ManagementAnswer {
            response: response?,
            is_repeated,
            address,
            action,
            _permit: permit,
            _span: span,
        })
    }

    /// Waits until the number of calls in flight is below the limit.
    pub(crate) async fn permit(&self) -> Result<OwnedSemaphorePermit, BrokerError> {
        Arc::clone(&self.places).acquire_owned().await.map_err(|error| BrokerError::Unreachable {
            address: self.address(),
            why: "the client is closed",
            source: Some(Arc::new(error)),
        })
    }

    /// Refuses writes once the leader's term has ended. Call it right before each request: the call may have waited, or
    /// the process may have been suspended.
    pub(crate) fn check_term(&self, method: &Method) -> Result<(), BrokerError> {
        let may_send = method == Method::GET || self.supervision.term.holds();
        if may_send { Ok(()) } else { Err(BrokerError::TermOver) }
    }

    fn request(&self, call: &ManagementCall<'_>) -> RequestBuilder {
        let url = format!("{}{}{}", self.base, call.path, call.query);
        let timeouts =
            if call.method == Method::GET { self.read_timeouts.load(Ordering::Relaxed) } else { 1 };
        let request = self
            .client
            .request(call.method.clone(), url)
            .timeout(self.timeout * timeouts)
            .header(header::ACCEPT, "application/json");
        let request = match self.credentials.current().token() {
            Some(token) => request.bearer_auth(token),
            None => request.basic_auth(&self.credentials.username, Some(&self.credentials.password)),
        };
        match &call.body {
            Some(body) => request.json(body),
            None => request,
        }
    }
}

/// Whether an established connection closed before the first byte of the response.
fn ended_unanswered(error: &reqwest::Error) -> bool {
    use std::io::ErrorKind::{BrokenPipe, ConnectionReset};
    let closed = tls::find::<hyper::Error>(error).is_some_and(hyper::Error::is_incomplete_message);
    let reset = tls::find::<std::io::Error>(error)
        .is_some_and(|error| matches!(error.kind(), BrokenPipe | ConnectionReset));
    error.is_request() && !error.is_connect() && (closed || reset)
}

fn client(endpoint: &Endpoint, guard: AddressGuard) -> reqwest::Result<Client> {
    let mut builder = Client::builder()
        .user_agent(concat!("redrive/", env!("CARGO_PKG_VERSION")))
        .connect_timeout(CONNECT_TIMEOUT)
        .pool_idle_timeout(IDLE_TIMEOUT)
        .tcp_nodelay(true)
        .redirect(reqwest::redirect::Policy::none())
        .retry(reqwest::retry::never())
        .no_proxy()
        .gzip(true)
        .dns_resolver(guard);
    if let Some(ca) = &endpoint.ca {
        builder = builder.tls_certs_only(reqwest::Certificate::from_pem_bundle(ca)?);
    } else if !endpoint.management.tls {
        // Plain HTTP must work even if the system has no CA certificates.
        builder = builder.tls_certs_only(std::iter::empty());
    }
    if let Some(identity) = &endpoint.identity {
        builder = builder.identity(reqwest::Identity::from_pem(&identity.to_pem())?);
    }
    builder.build()
}

fn refused_address(address: &str, error: &AddressRefused) -> BrokerError {
    BrokerError::AddressRefused { address: address.to_owned(), ip: error.address, kind: error.kind }
}

/// Classifies an error that occurred before or during the response.
fn transport_error(address: &str, action: &str, error: reqwest::Error) -> BrokerError {
    let error = error.without_url();
    let address = address.to_owned();
    if let Some(refused) = tls::find::<AddressRefused>(&error) {
        return refused_address(&address, refused);
    }
    if error.is_timeout() {
        let action = (!error.is_connect()).then(|| action.to_owned());
        return BrokerError::Timeout { address, action, source: Some(Arc::new(error)) };
    }
    if let Some(tls_error) = tls::find::<rustls::Error>(&error) {
        let why = tls::why(tls_error);
        return BrokerError::Tls { address, why, source: Some(Arc::new(error)) };
    }
    let why = if let Some(io) = tls::find::<std::io::Error>(&error) {
        tls::why_io(io.kind())
    } else if error.is_connect() {
        "no connection"
    } else if error.is_decode() || error.is_body() {
        "the connection broke within an answer"
    } else {
        "what it sends is not HTTP"
    };
    let source: ErrorSource = Arc::new(error);
    BrokerError::Unreachable { address, why, source: Some(source) }
}

/// The leader's term, which limits a client's writes, and the metrics of its calls.
#[derive(Clone, Debug)]
pub struct WriteSupervision {
    /// Once it has ended, every write fails.
    pub term: Term,
    /// Counts the calls.
    pub meter: BrokerMeter,
}

impl Default for WriteSupervision {
    fn default() -> Self {
        Self { term: Term::unlimited(), meter: BrokerMeter::default() }
    }
}
