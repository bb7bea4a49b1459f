//! Lambda's `Invoke`. Its SDK is too large for one call, so this signs the request itself.

use std::time::SystemTime;

use aws_credential_types::Credentials;
use aws_sigv4::http_request::{SignableBody, SignableRequest, SigningSettings, sign};
use aws_sigv4::sign::v4::SigningParams;
use futures::future::BoxFuture;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use reqwest::{Client, RequestBuilder, Response, StatusCode, Url};
use serde_json::Value;

use super::SqsClient;
use super::batch::EntryError;
use super::call::AwsCall;
use super::errors::{AwsError, CallFailure};
use super::lambda_endpoint::find_lambda_url;
use super::retry::{Backoff, REQUEST_TIMEOUT, call_once, call_with_retries};
use crate::interface::BrokerError;

const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'_').remove(b'.');
const MAX_ERROR_BYTES: usize = 16 << 10;

#[derive(Clone, Copy)]
struct Invocation<'a> {
    /// `NAME` or `NAME:QUALIFIER`.
    function: &'a str,
    kind: &'static str,
    payload: &'a [u8],
    /// No other status shows that Lambda has understood the kind.
    success: StatusCode,
}

impl SqsClient {
    /// Adds an event to the function's own queue, and returns the request id. It is not repeated after a lost answer.
    pub(crate) fn invoke<'a>(
        &'a self,
        function: &'a str,
        payload: &'a [u8],
    ) -> BoxFuture<'a, Result<String, EntryError>> {
        Box::pin(async move {
            self.check_credentials().await.map_err(EntryError::Failed)?;
            let invocation = Invocation { function, kind: "Event", payload, success: StatusCode::ACCEPTED };
            let mut backoff = Backoff::start();
            loop {
                let failure = match call_once(REQUEST_TIMEOUT, Box::pin(self.post(invocation))).await {
                    Ok(request_id) => return Ok(request_id),
                    Err(failure) => failure,
                };
                let may_have_effect = failure.may_have_effect();
                if may_have_effect || !failure.is_transient() || !backoff.pause().await {
                    return Err(self.explain_entry(AwsCall::Invoke(function), failure, may_have_effect));
                }
            }
        })
    }

    /// Checks that the function exists and that the user may invoke it. The function does not run.
    pub(crate) fn check_invoke<'a>(&'a self, function: &'a str) -> BoxFuture<'a, Result<(), BrokerError>> {
        Box::pin(async move {
            let invocation =
                Invocation { function, kind: "DryRun", payload: b"{}", success: StatusCode::NO_CONTENT };
            let answer = call_with_retries(|| Box::pin(self.post(invocation))).await;
            answer.map(drop).map_err(|failure| self.explain(AwsCall::Invoke(function), failure))
        })
    }

    async fn post(&self, invocation: Invocation<'_>) -> Result<String, CallFailure> {
        let address = &self.0.endpoint.address;
        let missing = || CallFailure::Answered(AwsError::new(404, "ResourceNotFound", ""));
        let path = invocation_path(address.account.as_deref(), invocation.function).ok_or_else(missing)?;
        let connection = self.connect().await.map_err(CallFailure::Unprepared)?;
        let credentials = connection.credentials.current().await.map_err(CallFailure::Unprepared)?;
        let http = connection.lambda.get_or_try_init(|| async { http_client() }).await?;
        let base_url = find_lambda_url(&connection.config, &address.region);
        let url = format!("{}{path}", base_url.trim_end_matches('/'));
        let request = signed_request(http, &url, &address.region, credentials, invocation);
        let response = request.ok_or(CallFailure::Misconfigured)?.send().await?;
        match response.status() {
            status if status == invocation.success => Ok(header(&response, "x-amzn-requestid")),
            status if status.is_success() => Err(CallFailure::Incomplete),
            _ => Err(CallFailure::Answered(read_error(response).await)),
        }
    }
}

fn http_client() -> reqwest::Result<Client> {
    Client::builder()
        .user_agent(concat!("redrive/", env!("CARGO_PKG_VERSION")))
        .connect_timeout(REQUEST_TIMEOUT / 4)
        .redirect(reqwest::redirect::Policy::none())
        .retry(reqwest::retry::never())
        .build()
}

/// `None` for more than a name and a qualifier, which could reach another account or path.
fn invocation_path(account: Option<&str>, function: &str) -> Option<String> {
    if function.matches(':').count() > 1 || function.trim_matches('.').is_empty() {
        return None;
    }
    let name =
        account.map_or_else(|| function.to_owned(), |account| format!("{account}:function:{function}"));
    Some(format!("/2015-03-31/functions/{}/invocations", utf8_percent_encode(&name, ESCAPED)))
}

fn signed_request(
    http: &Client,
    url: &str,
    region: &str,
    credentials: Credentials,
    invocation: Invocation<'_>,
) -> Option<RequestBuilder> {
    let url = Url::parse(url).ok().filter(Url::has_host)?;
    let identity = credentials.into();
    let parameters = SigningParams::builder()
        .identity(&identity)
        .region(region)
        .name("lambda")
        .time(SystemTime::now())
        .settings(SigningSettings::default())
        .build()
        .ok()?;
    let headers = [("x-amz-invocation-type", invocation.kind)];
    let body = SignableBody::Bytes(invocation.payload);
    let signable = SignableRequest::new("POST", url.as_str(), headers.into_iter(), body).ok()?;
    let (signature, _) = sign(signable, &parameters.into()).ok()?.into_parts();
    let request = http.post(url).body(invocation.payload.to_vec());
    Some(
        signature
            .headers()
            .chain(headers)
            .fold(request, |request, (name, value)| request.header(name, value)),
    )
}

fn header(response: &Response, name: &str) -> String {
    response.headers().get(name).and_then(|value| value.to_str().ok()).unwrap_or_default().to_owned()
}

async fn read_error(mut response: Response) -> AwsError {
    let mut body = Vec::new();
    while body.len() < MAX_ERROR_BYTES
        && let Ok(Some(chunk)) = response.chunk().await
    {
        body.extend_from_slice(&chunk);
    }
    let body: Value = serde_json::from_slice(&body).unwrap_or_default();
    let message = body["message"].as_str().or(body["Message"].as_str()).unwrap_or_default();
    // A colon and a URL can follow the code.
    let error_type = header(&response, "x-amzn-errortype");
    AwsError::new(response.status().as_u16(), error_type.split(':').next().unwrap_or_default(), message)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn function_is_in_the_account_of_the_queues() {
        let path = invocation_path(Some("111122223333"), "resize:live").unwrap();
        assert_eq!(path, "/2015-03-31/functions/111122223333%3Afunction%3Aresize%3Alive/invocations");
        assert_eq!(invocation_path(None, "444455556666:function:resize"), None);
    }
}
