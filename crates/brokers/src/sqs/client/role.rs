//! Assumes the role of a pipeline, and proves each time that other namespaces can't.

use std::time::SystemTime;

use aws_credential_types::Credentials;

use super::call::AwsCall;
use super::errors::CallFailure;
use super::retry::call_with_retries;
use crate::interface::BrokerError;
use crate::sqs::credentials::PipelineRole;

pub(super) const SESSION_NAME: &str = "redrive";

pub(super) async fn assume_role(
    sts: aws_sdk_sts::Client,
    role: PipelineRole,
) -> Result<Credentials, BrokerError> {
    let id = &role.external_id;
    let refuse = |why: &str| BrokerError::Forbidden {
        username: None,
        action: format!("use role {:?}", role.arn),
        reason: format!(
            "{why}: its trust policy must have the condition StringEquals with sts:ExternalId {id:?}"
        ),
    };
    let Some(credentials) = try_assume(&sts, &role.arn, Some(id)).await? else {
        return Err(refuse("Redrive's identity needs sts:AssumeRole, and the role must exist and trust it"));
    };
    if try_assume(&sts, &role.arn, None).await?.is_some() {
        return Err(refuse("it is unsafe, as any namespace could assume it without an external id"));
    }
    // These match patterns such as `CLUSTER/*` and `CLUSTER/*-prod`, but no namespace, whose names have no dot.
    let (cluster, namespace) = id.rsplit_once('/').unwrap_or_default();
    for wrong in [format!("{id}.wrong"), format!("{cluster}/wrong.{namespace}")] {
        if try_assume(&sts, &role.arn, Some(&wrong)).await?.is_some() {
            return Err(refuse("it is unsafe, as other namespaces could assume it with a wrong external id"));
        }
    }
    Ok(credentials)
}

/// `None` only if STS has denied it. Any other failure proves nothing about the trust policy.
async fn try_assume(
    sts: &aws_sdk_sts::Client,
    arn: &str,
    external_id: Option<&str>,
) -> Result<Option<Credentials>, BrokerError> {
    let region = sts.config().region().map(ToString::to_string).unwrap_or_default();
    let explain =
        |failure: CallFailure| failure.into_broker_error(AwsCall::AssumeRole(arn), &region, String::new());
    let request = sts
        .assume_role()
        .role_arn(arn)
        .role_session_name(SESSION_NAME)
        .set_external_id(external_id.map(str::to_owned));
    let session = match call_with_retries(|| Box::pin(request.clone().send())).await {
        Ok(answer) => answer.credentials.ok_or_else(|| explain(CallFailure::Incomplete))?,
        Err(CallFailure::Answered(error)) if error.code == "AccessDenied" => return Ok(None),
        Err(failure) => return Err(explain(failure)),
    };
    let expiry = SystemTime::try_from(session.expiration).map_err(|_| explain(CallFailure::Incomplete))?;
    let token = Some(session.session_token);
    Ok(Some(Credentials::new(
        session.access_key_id,
        session.secret_access_key,
        token,
        Some(expiry),
        "AssumeRole",
    )))
}
