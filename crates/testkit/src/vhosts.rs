//! Creates and deletes RabbitMQ's vhosts. On a busy machine that can take over a minute, after which the broker
//! aborts the request and closes its connection.
//!
//! `request` builds an administrator's request for `/api/vhosts/NAME`.

use reqwest::{Method, RequestBuilder, StatusCode};
use serde_json::json;

use crate::patience::eventually;

/// Creates the vhost, which must not exist.
pub async fn create(request: &impl Fn(Method) -> RequestBuilder) {
    let answer = eventually("the broker creates the vhost", async || {
        let answer = request(Method::PUT).json(&json!({})).send().await;
        if answer.as_ref().is_err_and(is_aborted) {
            // The vhost may exist without its exchanges or permissions, which another `PUT` would not add.
            delete(request).await;
            return Err("the request was aborted".to_owned());
        }
        Ok(answer.unwrap())
    })
    .await;
    assert_eq!(answer.status(), StatusCode::CREATED, "PUT {}", answer.url());
}

/// Deletes the vhost, if it exists.
pub async fn delete(request: &impl Fn(Method) -> RequestBuilder) {
    let answer =
        eventually("the broker deletes the vhost", async || match request(Method::DELETE).send().await {
            Err(error) if is_aborted(&error) => Err("the request was aborted".to_owned()),
            answer => Ok(answer.unwrap()),
        })
        .await;
    let status = answer.status();
    assert!(status.is_success() || status == StatusCode::NOT_FOUND, "DELETE {}: {status}", answer.url());
}

fn is_aborted(error: &reqwest::Error) -> bool {
    error.is_request() && !error.is_connect()
}
