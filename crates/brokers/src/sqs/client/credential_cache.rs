//! Keeps credentials, and loads new ones before they expire.
//!
//! The SDK's cache can't serve Lambda's request, and would keep the session of a role that is now refused.

use std::sync::Arc;
use std::time::{Duration, SystemTime};

use aws_credential_types::Credentials;
use aws_credential_types::provider::{ProvideCredentials, SharedCredentialsProvider};
use futures::future::BoxFuture;
use tokio::sync::Mutex;

use super::retry::REQUEST_TIMEOUT;
use crate::interface::BrokerError;

const EXPIRY_MARGIN: Duration = Duration::from_mins(5);
/// Also after a failure, so that all waiting calls share one attempt.
const MIN_LOAD_INTERVAL: Duration = Duration::from_secs(5);

type LoadResult = Result<Credentials, BrokerError>;

pub(super) struct CredentialCache {
    load: Box<dyn Fn() -> BoxFuture<'static, LoadResult> + Send + Sync>,
    last: Mutex<Option<LastLoad>>,
}

struct LastLoad {
    result: LoadResult,
    time: SystemTime,
}

impl CredentialCache {
    pub(super) fn new(
        load: impl Fn() -> BoxFuture<'static, LoadResult> + Send + Sync + 'static,
    ) -> Arc<Self> {
        Arc::new(Self { load: Box::new(load), last: Mutex::default() })
    }

    /// `why` replaces the provider's error, which can quote a file or the output of a program.
    pub(super) fn from_provider(provider: Option<SharedCredentialsProvider>, why: &'static str) -> Arc<Self> {
        Self::new(move || {
            let provider = provider.clone();
            Box::pin(async move {
                let failed = || BrokerError::Unreachable { address: "AWS".to_owned(), why, source: None };
                let provider = provider.ok_or_else(failed)?;
                // A credential process may wait for the user's second factor.
                let loaded = tokio::time::timeout(REQUEST_TIMEOUT * 3, provider.provide_credentials()).await;
                loaded.ok().and_then(Result::ok).ok_or_else(failed)
            })
        })
    }

    pub(super) async fn current(&self) -> LoadResult {
        let mut last = self.last.lock().await;
        if let Some(last) = last.as_ref().filter(|last| last.is_fresh(SystemTime::now())) {
            return last.result.clone();
        }
        let loaded = (self.load)().await;
        let next = LastLoad::after(last.take(), loaded, SystemTime::now());
        last.insert(next).result.clone()
    }
}

impl LastLoad {
    /// Valid credentials outlast an outage of their source, but not a refusal.
    fn after(earlier: Option<Self>, loaded: LoadResult, time: SystemTime) -> Self {
        let is_outage = loaded.as_ref().is_err_and(BrokerError::is_transient);
        let kept = earlier.filter(|earlier| is_outage && earlier.is_valid_at(time));
        Self { result: kept.map_or(loaded, |kept| kept.result), time }
    }

    fn is_valid_at(&self, time: SystemTime) -> bool {
        self.result.as_ref().is_ok_and(|credentials| credentials.expiry().is_none_or(|expiry| time < expiry))
    }

    fn is_fresh(&self, now: SystemTime) -> bool {
        now.duration_since(self.time).is_ok_and(|age| age < MIN_LOAD_INTERVAL)
            || self.is_valid_at(now + EXPIRY_MARGIN)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn minute(number: u64) -> SystemTime {
        SystemTime::UNIX_EPOCH + Duration::from_mins(number)
    }

    fn session() -> LastLoad {
        LastLoad::after(None, Ok(Credentials::new("a", "b", None, Some(minute(60)), "test")), minute(0))
    }

    #[test]
    fn session_is_renewed_before_it_expires() {
        assert!(session().is_fresh(minute(54)));
        assert!(!session().is_fresh(minute(56)));
    }

    #[test]
    fn valid_session_outlasts_an_outage_but_no_refusal() {
        let outage = BrokerError::ServerError {
            action: String::new(),
            code: Some(crate::interface::ReplyCode::Http(500)),
        };
        let refusal = BrokerError::Forbidden { username: None, action: String::new(), reason: String::new() };
        assert!(LastLoad::after(Some(session()), Err(outage.clone()), minute(56)).result.is_ok());
        assert!(LastLoad::after(Some(session()), Err(outage), minute(61)).result.is_err());

        let refused = LastLoad::after(Some(session()), Err(refusal), minute(56));
        assert!(refused.result.is_err() && refused.is_fresh(minute(56)) && !refused.is_fresh(minute(57)));
    }
}
