//! Clients of the API server with timeouts. The operator's client writes only during the leader's term, and counts its
//! requests.

use std::future::poll_fn;
use std::pin::pin;
use std::task::{Context, Poll};
use std::time::Duration;

use futures::future::BoxFuture;
use http::{Method, Request, Response};
use hyper_util::client::proxy::matcher::Matcher;
use kube::client::{Body, ClientBuilder};
use kube::config::InferConfigError;
use kube::{Client, Config};
use redrive_brokers::term::Term;
use tower::{BoxError, Layer, Service};
use tower_http::timeout::TimeoutBody;

use super::metrics::Calls;

/// How the API server is reached: by a kubeconfig, or from inside the cluster.
///
/// # Errors
/// Fails if there is neither.
pub async fn infer_config() -> Result<Config, InferConfigError> {
    Config::infer().await.map(apply_no_proxy)
}

/// Drops the proxy from `HTTPS_PROXY` if `NO_PROXY` names the API server: kube 5.0 searches that list for the proxy's
/// own name. A proxy from the kubeconfig is kept.
#[must_use]
pub fn apply_no_proxy(mut config: Config) -> Config {
    let variable = |name| std::env::var(name).ok().filter(|text| !text.is_empty());
    let Some(text) = variable("HTTPS_PROXY").or_else(|| variable("https_proxy")) else { return config };
    if config.proxy_url != text.parse().ok() {
        return config;
    }
    // The variable often has no scheme.
    let with_scheme = if text.contains("://") { text } else { format!("http://{text}") };
    let is_needed = Matcher::from_env().intercept(&config.cluster_url).is_some();
    config.proxy_url = with_scheme.parse().ok().filter(|_| is_needed);
    config
}

/// The timeout for the API server's response, and for each part of its body. By default kube retries a call for
/// minutes, and has no read timeout.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(30);

/// The read timeout within a watch, which the API server ends after at most 295 seconds.
const WATCH_TIMEOUT: Duration = Duration::from_secs(330);

/// The API server did not answer.
#[derive(Debug, thiserror::Error)]
#[error("the API server did not answer within {ANSWER_TIMEOUT:?}")]
pub struct AnswerTimeout;

/// The error of a write after the leader's term, when another process may have taken over.
#[derive(Debug, thiserror::Error)]
#[error("this process is no longer the leader, so it writes nothing")]
pub struct TermOver;

/// A client whose calls fail with [`AnswerTimeout`] if the API server does not answer.
///
/// # Errors
/// Fails if the configuration is invalid.
pub fn client(config: Config) -> kube::Result<Client> {
    client_of_term(config, Term::unlimited(), Calls::default())
}

/// A client whose writes also fail with [`TermOver`] once the term has ended, including its automatic retries.
///
/// # Errors
/// Fails if the configuration is invalid.
pub fn client_of_term(config: Config, term: Term, calls: Calls) -> kube::Result<Client> {
    let host = config.cluster_url.authority().map(ToString::to_string).unwrap_or_default();
    let builder = ClientBuilder::try_from(config)?;
    Ok(builder.with_layer(&TermCheckLayer { term, calls, host }).build())
}

struct TermCheckLayer {
    term: Term,
    calls: Calls,
    host: String,
}

impl<S> Layer<S> for TermCheckLayer {
    type Service = TermCheck<S>;

    fn layer(&self, inner: S) -> TermCheck<S> {
        TermCheck { inner, term: self.term.clone(), calls: self.calls.clone(), host: self.host.clone() }
    }
}

struct TermCheck<S> {
    inner: S,
    term: Term,
    calls: Calls,
    host: String,
}

impl<S, B> Service<Request<Body>> for TermCheck<S>
where
    S: Service<Request<Body>, Response = Response<B>>,
    S::Future: Send + 'static,
    S::Error: Into<BoxError>,
    B: 'static,
{
    type Response = Response<TimeoutBody<B>>;
    type Error = BoxError;
    type Future = BoxFuture<'static, Result<Self::Response, BoxError>>;

    fn poll_ready(&mut self, context: &mut Context<'_>) -> Poll<Result<(), BoxError>> {
        self.inner.poll_ready(context).map_err(Into::into)
    }

    fn call(&mut self, request: Request<Body>) -> Self::Future {
        let is_read = matches!(*request.method(), Method::GET | Method::HEAD);
        let term = if is_read { Term::unlimited() } else { self.term.clone() };
        let calls = self.calls.clone();
        let host = self.host.clone();
        let method = request.method().to_string();
        let is_watch =
            request.uri().query().is_some_and(|query| query.split('&').any(|pair| pair == "watch=true"));
        let silence = if is_watch { WATCH_TIMEOUT } else { ANSWER_TIMEOUT };
        let answer = self.inner.call(request);
        Box::pin(async move {
            let answer = tokio::time::timeout(ANSWER_TIMEOUT, while_it_holds(&term, answer)).await;
            let answer = answer.unwrap_or_else(|_| Err(AnswerTimeout.into()));
            let code =
                answer.as_ref().map_or("<error>".to_owned(), |answer| answer.status().as_str().to_owned());
            calls.count(code, method, host);
            Ok(answer?.map(|body| TimeoutBody::new(silence, body)))
        })
    }
}

/// Continues a call only during the term. The term is checked at every step, because the inner client
/// repeats failed requests automatically.
async fn while_it_holds<T, E: Into<BoxError>>(
    term: &Term,
    call: impl Future<Output = Result<T, E>>,
) -> Result<T, BoxError> {
    let mut call = pin!(call);
    poll_fn(|context| match term.holds() {
        true => call.as_mut().poll(context).map_err(Into::into),
        false => Poll::Ready(Err(TermOver.into())),
    })
    .await
}

#[cfg(test)]
mod tests {
    use std::time::{Duration, Instant};

    use super::*;

    #[tokio::test]
    async fn call_is_not_retried_after_the_term() {
        let term = Term::until(Instant::now() + Duration::from_millis(50));
        let mut repeated = false;
        let call = async {
            tokio::time::sleep(Duration::from_millis(100)).await;
            repeated = true;
            Ok::<_, BoxError>(())
        };
        let ended = while_it_holds(&term, call).await;
        assert!(ended.is_err_and(|error| error.is::<TermOver>()));
        assert!(!repeated);
    }
}
