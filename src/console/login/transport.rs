//! HTTP requests to the identity provider, limited in number, time and size.

use std::io;
use std::time::Duration;

use futures::future::BoxFuture;
use openidconnect::{AsyncHttpClient, HttpRequest, HttpResponse};
use redrive_brokers::text_file;
use reqwest::{Certificate, Client};
use tokio::sync::Semaphore;

use super::setup_error::LoginSetupError;
use crate::console::settings::{OidcSettings, is_confidential};

/// The timeout of a call, including the wait for a free slot.
const TIMEOUT: Duration = Duration::from_secs(20);
const MAX_CALLS: usize = 16;
const MAX_RESPONSE_BYTES: usize = 1 << 20;

pub(super) struct ProviderTransport {
    client: Client,
    calls: Semaphore,
}

impl ProviderTransport {
    pub(super) fn new(settings: &OidcSettings) -> Result<Self, LoginSetupError> {
        let mut builder = Client::builder()
            .user_agent(concat!("redrive/", env!("CARGO_PKG_VERSION")))
            .redirect(reqwest::redirect::Policy::none())
            // No connection reuse: an authorization code works once, so a call on a stale connection can't be retried.
            .pool_max_idle_per_host(0);
        if let Some(file) = &settings.ca_file {
            let pem = text_file::read(file)
                .map_err(|source| LoginSetupError::ReadCaFile { path: file.clone(), source })?;
            let roots = Certificate::from_pem_bundle(pem.as_bytes()).ok().filter(|roots| !roots.is_empty());
            builder =
                builder.tls_certs_only(roots.ok_or_else(|| LoginSetupError::NoCertificates(file.clone()))?);
        } else if settings.issuer.url().scheme() == "http" {
            // Plain HTTP needs no certificates, and the system may have none.
            builder = builder.tls_certs_only(std::iter::empty()).no_proxy();
        }
        Ok(Self { client: builder.build()?, calls: Semaphore::new(MAX_CALLS) })
    }

    async fn send(&self, request: HttpRequest) -> io::Result<HttpResponse> {
        let request = reqwest::Request::try_from(request).map_err(io::Error::other)?;
        if !is_confidential(request.url()) {
            return Err(io::Error::other(format!("the endpoint {} must use https", request.url())));
        }
        let _permit = self.calls.acquire().await;
        let mut received = self.client.execute(request).await.map_err(io::Error::other)?;
        let mut response = HttpResponse::default();
        *response.status_mut() = received.status();
        *response.headers_mut() = received.headers().clone();
        while let Some(chunk) = received.chunk().await.map_err(io::Error::other)? {
            if response.body().len() + chunk.len() > MAX_RESPONSE_BYTES {
                return Err(io::Error::other(format!(
                    "the response is larger than {MAX_RESPONSE_BYTES} bytes"
                )));
            }
            response.body_mut().extend_from_slice(&chunk);
        }
        Ok(response)
    }
}

impl<'c> AsyncHttpClient<'c> for ProviderTransport {
    type Error = io::Error;
    type Future = BoxFuture<'c, io::Result<HttpResponse>>;

    fn call(&'c self, request: HttpRequest) -> Self::Future {
        Box::pin(async move { tokio::time::timeout(TIMEOUT, self.send(request)).await? })
    }
}
