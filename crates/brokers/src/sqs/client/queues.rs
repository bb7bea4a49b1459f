//! Finds, describes and lists queues. The URL of a queue is only a parameter, and is never contacted.

use std::collections::{BTreeSet, HashMap};

use aws_sdk_sqs::types::QueueAttributeName;
use futures::TryFutureExt;
use futures::future::BoxFuture;
use parking_lot::MutexGuard;
use redrive_dead_letter::sqs::format::is_queue_name;
use redrive_dead_letter::sqs::format::queue_settings::QueueSettings;

use super::SqsClient;
use super::call::AwsCall;
use super::errors::CallFailure;
use super::retry::call_with_retries;
use crate::interface::BrokerError;

/// The maximum. Without a page size, SQS cuts a list off and gives no token.
const PAGE_SIZE: i32 = 1000;
const MAX_PAGES: usize = 1000;
const MAX_KNOWN_URLS: usize = 50_000;

/// The URLs of queues, and the token for the next page.
type QueuePage = (Vec<String>, Option<String>);

impl SqsClient {
    pub(crate) fn describe<'a>(
        &'a self,
        queue: &'a str,
    ) -> BoxFuture<'a, Result<QueueSettings, BrokerError>> {
        Box::pin(async move {
            let explain = |failure| self.explain(AwsCall::Describe(queue), failure);
            let (sqs, url) = self.locate(queue).await?;
            let request = sqs.get_queue_attributes().queue_url(url).attribute_names(QueueAttributeName::All);
            let answer = call_with_retries(|| Box::pin(request.clone().send())).await.map_err(explain)?;
            let attributes = answer.attributes.into_iter().flatten();
            let attributes = attributes.map(|(name, value)| (name.as_str().to_owned(), value)).collect();
            QueueSettings::from_attributes(queue, &attributes).ok_or_else(|| explain(CallFailure::Incomplete))
        })
    }

    pub(crate) fn find_queue<'a>(
        &'a self,
        queue: &'a str,
    ) -> BoxFuture<'a, Result<Option<QueueSettings>, BrokerError>> {
        Box::pin(async move {
            match self.describe(queue).await {
                Err(BrokerError::NotFound { .. }) => Ok(None),
                settings => settings.map(Some),
            }
        })
    }

    pub(crate) fn list_queues(&self) -> BoxFuture<'_, Result<Vec<String>, BrokerError>> {
        Box::pin(async move {
            if let Some(account) = &self.0.endpoint.address.account
                && self.caller().await?.is_some_and(|caller| caller.account != *account)
            {
                return Err(BrokerError::Forbidden {
                    username: Some(self.user()),
                    action: format!("list the queues of account {account}"),
                    reason: "SQS lists only the user's own: name a queue, or use a role of that account"
                        .to_owned(),
                });
            }
            let request = self.connect().await?.sqs.list_queues().max_results(PAGE_SIZE);
            self.read_pages(AwsCall::ListQueues, &|token| {
                let page = request.clone().set_next_token(token).send();
                Box::pin(
                    page.map_ok(|page| (page.queue_urls.unwrap_or_default(), page.next_token)).err_into(),
                )
            })
            .await
        })
    }

    /// The queues whose redrive policy names this one.
    pub(crate) fn list_sources<'a>(
        &'a self,
        queue: &'a str,
    ) -> BoxFuture<'a, Result<Vec<String>, BrokerError>> {
        Box::pin(async move {
            let (sqs, url) = self.locate(queue).await?;
            let request = sqs.list_dead_letter_source_queues().queue_url(url).max_results(PAGE_SIZE);
            self.read_pages(AwsCall::ListSources(queue), &|token| {
                let page = request.clone().set_next_token(token).send();
                Box::pin(page.map_ok(|page| (page.queue_urls, page.next_token)).err_into())
            })
            .await
        })
    }

    /// The SDK's client, and the URL of the queue.
    pub(super) fn locate<'a>(
        &'a self,
        queue: &'a str,
    ) -> BoxFuture<'a, Result<(&'a aws_sdk_sqs::Client, String), BrokerError>> {
        Box::pin(async move {
            let call = AwsCall::Find(queue);
            if !is_queue_name(queue) {
                return Err(call.not_found());
            }
            let sqs = &self.connect().await?.sqs;
            if let Some(url) = self.known_urls().get(queue) {
                return Ok((sqs, url.clone()));
            }
            let owner = self.0.endpoint.address.account.clone();
            let request = sqs.get_queue_url().queue_name(queue).set_queue_owner_aws_account_id(owner);
            let answer = call_with_retries(|| Box::pin(request.clone().send())).await;
            let url = answer.and_then(|answer| answer.queue_url.ok_or(CallFailure::Incomplete));
            let url = url.map_err(|failure| self.explain(call, failure))?;
            self.remember_url(&url).ok_or_else(|| call.not_found())?;
            Ok((sqs, url))
        })
    }

    async fn read_pages(
        &self,
        call: AwsCall<'_>,
        read: &(dyn Fn(Option<String>) -> BoxFuture<'static, Result<QueuePage, CallFailure>> + Sync),
    ) -> Result<Vec<String>, BrokerError> {
        let mut names = BTreeSet::new();
        let mut token = None;
        for _ in 0..MAX_PAGES {
            let page = call_with_retries(|| read(token.clone())).await;
            let (urls, next) = page.map_err(|failure| self.explain(call, failure))?;
            names.extend(urls.iter().filter_map(|url| self.remember_url(url)));
            token = next.filter(|next| !next.is_empty());
            if token.is_none() {
                return Ok(Vec::from_iter(names));
            }
        }
        let reason = format!("the list has more than {MAX_PAGES} pages: name a queue");
        Err(BrokerError::QuotaExceeded { action: call.action(), reason })
    }

    /// Returns the queue's name, unless it belongs to another account than that of the address.
    fn remember_url(&self, url: &str) -> Option<String> {
        let (owner, name) = url.rsplit_once('/')?;
        if self.0.endpoint.address.account.as_ref().is_some_and(|account| !owner.ends_with(account)) {
            return None;
        }
        let mut urls = self.known_urls();
        if urls.len() >= MAX_KNOWN_URLS {
            urls.clear();
        }
        urls.insert(name.to_owned(), url.to_owned());
        Some(name.to_owned())
    }

    fn known_urls(&self) -> MutexGuard<'_, HashMap<String, String>> {
        self.0.queue_urls.lock()
    }
}
