//! Lists the resources that the user may see.

use std::collections::BTreeSet;
use std::fmt::Debug;

use futures::{StreamExt, TryStreamExt, stream};
use k8s_openapi::api::core::v1::Namespace;
use kube::api::ListParams;
use kube::core::{DeserializeGuard, NamespaceResourceScope};
use kube::{Api, Resource, ResourceExt};
use serde::de::DeserializeOwned;

use super::cluster::Connected;
use crate::actions::error::ActionError;

/// The maximum number of namespaces that are read in parallel.
const PARALLEL_LISTS: usize = 8;

/// A resource that lives in a namespace.
pub(crate) trait Listable:
    Resource<Scope = NamespaceResourceScope, DynamicType = ()> + Clone + Debug + DeserializeOwned
{
}

impl<K> Listable for K where
    K: Resource<Scope = NamespaceResourceScope, DynamicType = ()> + Clone + Debug + DeserializeOwned
{
}

/// Lists the resources in the current namespace.
pub(crate) async fn in_namespace<K: Listable>(cluster: &Connected) -> Result<Vec<K>, ActionError> {
    list(cluster.api()).await
}

/// Lists the resources in every namespace where the user may list them. Falls back to the current namespace if the user
/// may not list namespaces.
pub(crate) async fn everywhere<K: Listable>(cluster: &Connected) -> Result<Vec<K>, ActionError> {
    everywhere_or_in(cluster, None).await
}

/// Like [`everywhere`], but falls back to the `known` namespaces if they are given.
pub(crate) async fn everywhere_or_in<K: Listable>(
    cluster: &Connected,
    known: Option<&BTreeSet<String>>,
) -> Result<Vec<K>, ActionError> {
    match list(Api::all(cluster.client.clone())).await {
        Err(ActionError::Forbidden(_)) => {}
        all => return all,
    }
    let namespaces = Api::<Namespace>::all(cluster.client.clone());
    let names: Vec<String> = match (namespaces.list_metadata(&ListParams::default()).await, known) {
        (Ok(namespaces), _) => namespaces.iter().map(ResourceExt::name_any).collect(),
        (Err(_), Some(known)) => known.iter().cloned().collect(),
        (Err(_), None) => return in_namespace(cluster).await,
    };
    let lists = stream::iter(names).map(|name| {
        let api = Api::namespaced(cluster.client.clone(), &name);
        async move {
            match list(api).await {
                Err(ActionError::Forbidden(_)) => Ok(Vec::new()),
                listed => listed,
            }
        }
    });
    lists.buffered(PARALLEL_LISTS).try_concat().await
}

/// Reads the API server's cache, and skips resources that can't be parsed.
async fn list<K: Listable>(api: Api<DeserializeGuard<K>>) -> Result<Vec<K>, ActionError> {
    let listed = api.list(&ListParams::default().match_any()).await?;
    Ok(listed.into_iter().filter_map(|resource| resource.0.ok()).collect())
}
