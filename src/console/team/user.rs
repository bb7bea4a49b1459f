//! The user of the current request, with a client that impersonates that user in every call.

use http::{HeaderMap, HeaderValue, Request};
use kube::Client;
use kube::client::Body;
use redrive_resources::OidcAccount;

use super::TeamCluster;
use crate::actions::access::cluster::CONSOLE_USER;
use crate::actions::error::ActionError;
use crate::console::login::Person;
use crate::console::settings::ApprovalNames;

/// Keeps the provider's groups from matching the groups in existing role bindings.
const GROUP_PREFIX: &str = "redrive:";

tokio::task_local! {
    static CURRENT_USER: TeamUser;
}

#[derive(Clone)]
pub(in crate::console) struct TeamUser {
    pub(in crate::console) account: OidcAccount,
    pub(in crate::console) name: String,
    /// The groups with `GROUP_PREFIX`, as role bindings name them.
    pub(in crate::console) groups: Vec<String>,
    pub(in crate::console) client: Client,
}

impl TeamUser {
    /// `None` if the API server would not receive exactly this name and these groups.
    pub(in crate::console) fn new(team: &TeamCluster, person: &Person) -> Option<Self> {
        let Person { account, name, groups } = person;
        let groups: Vec<_> = groups.iter().map(|group| format!("{GROUP_PREFIX}{group}")).collect();
        let mut headers = impersonation_headers(name, &groups)?;
        let own_client = team.own_client.clone();
        let names = match team.names {
            ApprovalNames::Unset => None,
            ApprovalNames::SameAsCluster => Some("SameAsCluster"),
            ApprovalNames::ConsoleOnly => Some("ConsoleOnly"),
        };
        if let Some(names) = names {
            headers.insert("impersonate-extra-redrive.dev%2fnames", HeaderValue::from_static(names));
        }
        // All users share the connections of the console's client.
        let service = tower::service_fn(move |mut request: Request<Body>| {
            request.headers_mut().extend(headers.clone());
            let own_client = own_client.clone();
            async move { own_client.send(request).await }
        });
        Some(Self { account: account.clone(), name: name.clone(), groups, client: Client::new(service, "") })
    }

    /// Fails outside [`Self::scope`], including in a task that a request has spawned.
    pub(in crate::console) fn current() -> Result<Self, ActionError> {
        CURRENT_USER
            .try_with(Clone::clone)
            .map_err(|_| ActionError::Forbidden("the request has no user: sign in again".to_owned()))
    }

    pub(in crate::console) async fn scope<F: Future>(self, request: F) -> F::Output {
        CURRENT_USER.scope(self, request).await
    }
}

/// The API server reads values as UTF-8. HTTP strips the spaces around them, which would merge two names.
fn impersonation_headers(name: &str, groups: &[String]) -> Option<HeaderMap> {
    let value = |text: &str| {
        HeaderValue::from_bytes(text.as_bytes()).ok().filter(|_| !text.is_empty() && text.trim() == text)
    };
    let mut headers = HeaderMap::new();
    headers.insert("impersonate-user", value(CONSOLE_USER)?);
    headers.insert("impersonate-extra-redrive.dev%2fuser", value(name)?);
    for group in groups {
        headers.append("impersonate-group", value(group)?);
    }
    (!groups.is_empty()).then_some(headers)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn missing_or_altered_identity_is_refused() {
        let groups = ["redrive:oncall".to_owned()];
        let accepted = ["zoë", "", "ann ", "a\nb"].map(|name| impersonation_headers(name, &groups).is_some());
        assert_eq!(accepted, [true, false, false, false]);
        assert_eq!(impersonation_headers("ann", &[]), None);
        assert!(matches!(TeamUser::current(), Err(ActionError::Forbidden(_))));
    }
}
