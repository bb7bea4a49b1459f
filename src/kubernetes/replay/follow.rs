//! Follows one object by its name. Needs only the permissions to get and to watch it.

use std::fmt::Debug;
use std::sync::Arc;
use std::time::Duration;

use futures::StreamExt;
use kube::api::WatchParams;
use kube::core::WatchEvent;
use kube::{Api, Resource, ResourceExt};
use serde::de::DeserializeOwned;
use tokio::sync::watch;

/// How long one watch lasts, in seconds; below the 295 that the client library allows.
const WATCH_SECONDS: u32 = 240;

/// The client-side timeout of a watch, in case its connection hangs.
const WATCH_LIMIT: Duration = Duration::from_secs(WATCH_SECONDS as u64 + 30);

/// The wait before the next read after an error of the API server.
const RETRY_DELAY: Duration = Duration::from_secs(2);

/// The newest state of an object; `None` if it was deleted or recreated under the same name.
pub(super) type WatchedObject<K> = Option<Arc<K>>;

/// Keeps `newest` up to date until its receivers are dropped. While the API server is unavailable, the last state
/// counts.
pub(super) async fn follow<K>(
    api: Api<K>,
    name: String,
    uid: Option<String>,
    newest: watch::Sender<WatchedObject<K>>,
) where
    K: Resource<DynamicType = ()> + Clone + DeserializeOwned + Debug + Send + Sync + 'static,
{
    let keep_up = async {
        loop {
            if let Err(error) = read_and_watch(&api, &name, uid.as_deref(), &newest).await {
                tracing::warn!(%error, name, "can't watch the object; retrying");
                tokio::time::sleep(RETRY_DELAY).await;
            }
        }
    };
    tokio::select! {
        () = keep_up => {}
        () = newest.closed() => {}
    }
}

/// Reads the object, and watches it from that resource version.
async fn read_and_watch<K>(
    api: &Api<K>,
    name: &str,
    uid: Option<&str>,
    newest: &watch::Sender<WatchedObject<K>>,
) -> Result<(), kube::Error>
where
    K: Resource<DynamicType = ()> + Clone + DeserializeOwned + Debug + Send + Sync + 'static,
{
    let is_it = |object: &K| uid.is_none() || object.meta().uid.as_deref() == uid;
    let found = api.get_opt(name).await?;
    // A watch starts at a resource version, which a deleted object doesn't have.
    let Some(object) = found.filter(|object| is_it(object)) else {
        newest.send_replace(None);
        tokio::time::sleep(RETRY_DELAY).await;
        return Ok(());
    };
    let version = object.resource_version().unwrap_or_default();
    newest.send_replace(Some(Arc::new(object)));
    let params = WatchParams::default().fields(&format!("metadata.name={name}")).timeout(WATCH_SECONDS);
    let mut events = Box::pin(api.watch(&params, &version).await?);
    let watch = async {
        while let Some(event) = events.next().await {
            match event? {
                WatchEvent::Added(object) | WatchEvent::Modified(object) if is_it(&object) => {
                    newest.send_replace(Some(Arc::new(object)));
                }
                WatchEvent::Added(_) | WatchEvent::Modified(_) | WatchEvent::Deleted(_) => {
                    newest.send_replace(None);
                    break;
                }
                WatchEvent::Bookmark(_) => {}
                // The version is too old: the next read returns a new one.
                WatchEvent::Error(_) => break,
            }
        }
        Ok(())
    };
    tokio::time::timeout(WATCH_LIMIT, watch).await.unwrap_or(Ok(()))
}
