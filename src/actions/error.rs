//! The errors of actions, and errors of the API server as plain sentences.

use std::error::Error;
use std::sync::OnceLock;

pub(crate) use crate::kubernetes::refusal::refusal;

/// The address of the API server, for errors. A process uses one cluster.
pub(crate) static API_SERVER: OnceLock<String> = OnceLock::new();

/// Why an action has failed. Each variant has a sentence for the user.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum ActionError {
    /// The user may not do this.
    #[error("{0}")]
    Forbidden(String),
    /// An object does not exist.
    #[error("{0}")]
    NotFound(String),
    /// The object's current state does not permit the action.
    #[error("{0}")]
    Conflict(String),
    /// The request, or an object that it needs, is invalid.
    #[error("{0}")]
    Invalid(String),
    /// The API server or the broker has failed, or can't be reached.
    #[error("{0}")]
    Unavailable(String),
}

impl From<kube::Error> for ActionError {
    fn from(error: kube::Error) -> Self {
        let code = if let kube::Error::Api(status) = &error { status.code } else { 0 };
        let variant = match code {
            401 | 403 => Self::Forbidden,
            404 => Self::NotFound,
            409 => Self::Conflict,
            400 | 422 => Self::Invalid,
            _ => Self::Unavailable,
        };
        variant(sentence(&error))
    }
}

/// Formats an error and its sources. Skips a source whose message is already included.
pub(crate) fn chain(error: &dyn Error) -> String {
    let mut text = error.to_string();
    let mut cause = error.source();
    while let Some(error) = cause {
        let error_text = error.to_string();
        if !text.contains(&error_text) {
            text.push_str(": ");
            text.push_str(&error_text);
        }
        cause = error.source();
    }
    text
}

/// An error with its causes, in plain words if the cause is a call of the API server.
pub(crate) fn explain(error: &dyn Error) -> String {
    match error.source().and_then(|cause| cause.downcast_ref()) {
        Some(cause) => format!("{error}: {}", sentence(cause)),
        None => chain(error),
    }
}

fn sentence(error: &kube::Error) -> String {
    match error {
        kube::Error::Api(status) => refusal(status),
        kube::Error::Service(_) | kube::Error::HyperError(_) => {
            let mut cause: &dyn Error = error;
            while let Some(deeper) = cause.source() {
                cause = deeper;
            }
            let address = API_SERVER.get().map_or("", String::as_str);
            format!("the API server {address} can't be reached: {cause}")
        }
        other => chain(other),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn described(status: serde_json::Value) -> String {
        refusal(&serde_json::from_value(status).unwrap())
    }

    #[test]
    fn admission_policy_error_shows_only_its_message() {
        let message = "dlqreplays.redrive.dev \"a\" is forbidden: ValidatingAdmissionPolicy 'p' with binding 'b' \
                       denied request: the requester may not approve their own replay: let another user approve";
        let found = described(json!({"status": "Failure", "code": 422, "message": message}));
        assert_eq!(found, "the requester may not approve their own replay: let another user approve");
    }

    #[test]
    fn schema_error_names_fields_without_their_values() {
        let found = described(json!({
            "status": "Failure", "code": 422, "message": "DlqReplay.redrive.dev \"a\" is invalid: […]",
            "details": {"causes": [
                {"field": "spec.pace.batch", "message": "Invalid value: 0: spec.pace.batch in body should be greater than or equal to 1"},
                {"field": "spec", "message": "Invalid value: from and to are the same queue: choose another target"},
                {"field": "<nil>", "message": "Invalid value: null: some validation rules were not checked because …"},
            ]},
        }));
        let wanted = "from and to are the same queue: choose another target; \
                      spec.pace.batch: spec.pace.batch in body should be greater than or equal to 1";
        assert_eq!(found, wanted);
    }

    #[test]
    fn rbac_error_omits_the_object_prefix() {
        let message = "dlqreplays.redrive.dev is forbidden: User \"a\" cannot create resource \"dlqreplays\" in API \
                       group \"redrive.dev\" in the namespace \"shop\"";
        let found = described(json!({"status": "Failure", "code": 403, "message": message}));
        assert!(found.starts_with("User \"a\" cannot create"), "{found}");
    }

    #[test]
    fn missing_crd_is_distinguished_from_a_missing_object() {
        let found = described(json!({"status": "Failure", "code": 404, "message": "404 page not found\n"}));
        assert!(found.contains("install the CRDs"), "{found}");
        let message = "dlqreplays.redrive.dev \"a\" not found";
        assert_eq!(described(json!({"status": "Failure", "code": 404, "message": message})), message);
    }
}
