//! The cluster or broker and the user, which every page displays.

use std::sync::Arc;
use std::time::Duration;

use axum::extract::{Request, State};
use axum::http::StatusCode;
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};

use super::login::Person;
use super::state::{Console, ConsoleSource};
use super::team::TeamUser;

/// How long a page waits for the user's name.
const TIMEOUT: Duration = Duration::from_secs(2);

tokio::task_local! {
    /// Set for each request, because an error page has no access to the console's state.
    pub(super) static IDENTITY: ConsoleIdentity;
}

#[derive(Clone)]
pub(super) struct ConsoleIdentity {
    /// `Cluster` or `Broker`.
    pub(super) kind: &'static str,
    pub(super) name: String,
    /// `None` until the API server or the broker has reported it.
    pub(super) user: Option<String>,
}

pub(super) async fn provide(State(console): State<Arc<Console>>, request: Request, next: Next) -> Response {
    let identity = match &console.source {
        ConsoleSource::Cluster { cluster, name, .. } => {
            let user = console.user.get_or_try_init(|| cluster.own_name());
            let user = tokio::time::timeout(TIMEOUT, user).await.ok().and_then(Result::ok).cloned();
            ConsoleIdentity { kind: "Cluster", name: name.clone(), user }
        }
        ConsoleSource::Team(team) => {
            let person = request.extensions().get::<Person>();
            let Some(user) = person.and_then(|person| TeamUser::new(team, person)) else {
                let why = "The request has no user name and groups that Kubernetes accepts.\n";
                return (StatusCode::FORBIDDEN, why).into_response();
            };
            let identity =
                ConsoleIdentity { kind: "Cluster", name: team.name.clone(), user: Some(user.name.clone()) };
            return user.scope(IDENTITY.scope(identity, next.run(request))).await;
        }
        // Only the broker knows whose credentials the SDK has found, and thereby in which account the queues are.
        ConsoleSource::Broker { broker, .. } if !broker.endpoint.names_user() => {
            let client = broker.client();
            let user = console.user.get_or_try_init(|| client.user());
            let user = tokio::time::timeout(TIMEOUT, user).await.ok().and_then(Result::ok).cloned();
            ConsoleIdentity { kind: "Broker", name: broker.endpoint.base_url(), user }
        }
        ConsoleSource::Broker { broker, .. } => ConsoleIdentity {
            kind: "Broker",
            name: broker.endpoint.address(),
            user: Some(broker.endpoint.user()),
        },
    };
    IDENTITY.scope(identity, next.run(request)).await
}
