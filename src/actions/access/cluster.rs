//! The cluster and the namespace in which actions work.

use k8s_openapi::api::authentication::v1::SelfSubjectReview;
use kube::api::PostParams;
use kube::{Api, Client};

use crate::actions::error::ActionError;

/// The Kubernetes user that the team console impersonates.
pub(crate) const CONSOLE_USER: &str = "redrive:console";
/// The extra field of that user with the name of the signed-in user.
const USER_FIELD: &str = "redrive.dev/user";
/// The extra field that is present if the administrator has configured how console user names map to cluster user
/// names.
const NAMES_FIELD: &str = "redrive.dev/names";
/// The suffix of a user name without that mapping. The admission policies refuse any approval that involves such a
/// name.
pub(crate) const UNMAPPED_SUFFIX: &str = " (team console)";

/// A client for the cluster, and the namespace to work in.
pub(crate) struct Connected {
    pub(crate) client: Client,
    pub(crate) namespace: String,
}

impl Connected {
    /// Resources of a kind in the namespace.
    pub(crate) fn api<K>(&self) -> Api<K>
    where
        K: kube::Resource<Scope = kube::core::NamespaceResourceScope>,
        K::DynamicType: Default,
    {
        Api::namespaced(self.client.clone(), &self.namespace)
    }

    /// The user name under which the admission policies know the caller.
    pub(crate) async fn own_name(&self) -> Result<String, ActionError> {
        let reviews = Api::<SelfSubjectReview>::all(self.client.clone());
        let review = reviews.create(&PostParams::default(), &SelfSubjectReview::default()).await?;
        review
            .status
            .and_then(|status| status.user_info)
            .and_then(|user| match user.username.as_deref() {
                Some(CONSOLE_USER) => {
                    let extra = user.extra?;
                    let suffix = if extra.contains_key(NAMES_FIELD) { "" } else { UNMAPPED_SUFFIX };
                    Some(format!("{}{suffix}", extra.get(USER_FIELD)?.first()?))
                }
                _ => user.username,
            })
            .filter(|name| !name.is_empty())
            .ok_or_else(|| {
                ActionError::Forbidden(
                    "the API server does not report your user name: log in first".to_owned(),
                )
            })
    }
}
