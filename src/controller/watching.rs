//! One kind, watched in all namespaces or in some of them, as a single stream for a single store.

use std::collections::BTreeSet;
use std::fmt::Debug;
use std::hash::Hash;
use std::sync::Arc;

use futures::stream::{self, BoxStream};
use futures::{StreamExt, TryStreamExt};
use k8s_openapi::NamespaceResourceScope;
use kube::runtime::WatchStreamExt;
use kube::runtime::reflector::{ObjectRef, Store};
use kube::runtime::watcher::{self, Event, watcher};
use kube::{Api, Client, Resource, ResourceExt};
use parking_lot::Mutex;
use serde::de::DeserializeOwned;

/// The namespaces whose objects the operator has listed at least once. A namespace that may not be watched is missing,
/// so its objects count as unknown.
#[derive(Clone, Debug, Default)]
pub(crate) struct ListedNamespaces(Arc<Mutex<BTreeSet<String>>>);

impl ListedNamespaces {
    fn add(&self, namespace: &str) {
        self.0.lock().insert(namespace.to_owned());
    }

    pub(super) fn names(&self) -> BTreeSet<String> {
        self.0.lock().clone()
    }
}

/// The APIs to watch: one for each namespace, or one for all namespaces if none is named.
pub(super) fn apis<K>(client: &Client, namespaces: &[String]) -> Vec<Api<K>>
where
    K: Resource<Scope = NamespaceResourceScope, DynamicType: Default>,
{
    if namespaces.is_empty() {
        return vec![Api::all(client.clone())];
    }
    namespaces.iter().map(|namespace| Api::namespaced(client.clone(), namespace)).collect()
}

/// Watches these APIs, each with its own backoff. `store` is the store that the stream fills, and `listed` receives the
/// listed namespaces.
pub(super) fn watch<K>(
    mut apis: Vec<Api<K>>,
    store: Store<K>,
    listed: &ListedNamespaces,
) -> BoxStream<'static, Result<Event<K>, watcher::Error>>
where
    K: Resource<DynamicType: Default + Eq + Hash + Clone + Send + Sync>
        + Clone
        + Debug
        + DeserializeOwned
        + Send
        + Sync
        + 'static,
{
    let config = watcher::Config::default().any_semantic();
    let watch = move |api: Api<K>, listed: ListedNamespaces| {
        let namespace = api.namespace().map(str::to_owned);
        watcher(api, config.clone()).default_backoff().inspect_ok(move |event| {
            if let (Event::InitDone, Some(namespace)) = (event, &namespace) {
                listed.add(namespace);
            }
        })
    };
    if apis.len() == 1 {
        return watch(apis.remove(0), listed.clone()).boxed();
    }
    let mut merge = MergedWatch::new(apis.len());
    let watched = apis
        .into_iter()
        .enumerate()
        .map(|(number, api)| watch(api, listed.clone()).map(move |event| (number, event)).boxed());
    let events = stream::select_all(watched).flat_map(move |(number, event)| {
        let find = |name: &ObjectName| {
            let (namespace, name) = name;
            store.get(&ObjectRef::new(name).within(namespace)).map(|object| K::clone(&object))
        };
        stream::iter(match event {
            Ok(event) => merge.take(number, event, find).into_iter().map(Ok).collect(),
            Err(error) => {
                let mut events: Vec<_> = merge.failed(number).into_iter().map(Ok).collect();
                events.push(Err(error));
                events
            }
        })
    });
    stream::iter([Ok(Event::Init)]).chain(events).boxed()
}

/// Namespace and name.
type ObjectName = (String, String);

/// Merges the events of several watches into those of one watch.
///
/// A new list replaces the whole content of a store. So only the first list of each watch becomes part of the store's
/// list, which is complete once every watch has listed or failed: a namespace that may not be watched delays no other.
/// A later list is converted into `Apply` and `Delete` events.
struct MergedWatch<K> {
    watches: Vec<WatchedNamespace>,
    is_listed: bool,
    /// The objects that were deleted before the first list was complete.
    deleted: Vec<K>,
}

#[derive(Clone, Default)]
struct WatchedNamespace {
    /// The existing objects.
    known: BTreeSet<ObjectName>,
    /// The objects that the current list has returned so far.
    listed: BTreeSet<ObjectName>,
    /// Whether the first list has completed or failed.
    is_over: bool,
}

impl<K: ResourceExt + Clone> MergedWatch<K> {
    fn new(watches: usize) -> Self {
        Self { watches: vec![WatchedNamespace::default(); watches], is_listed: false, deleted: Vec::new() }
    }

    /// Converts an event of one watch into events of the merged watch. `find` looks up an object in the store.
    fn take(
        &mut self,
        number: usize,
        event: Event<K>,
        find: impl Fn(&ObjectName) -> Option<K>,
    ) -> Vec<Event<K>> {
        let watched = &mut self.watches[number];
        match event {
            Event::Init => {
                watched.listed.clear();
                Vec::new()
            }
            Event::InitApply(object) => {
                watched.listed.insert(name(&object));
                vec![self.apply(object)]
            }
            Event::Apply(object) => {
                watched.known.insert(name(&object));
                vec![self.apply(object)]
            }
            Event::Delete(object) => {
                watched.known.remove(&name(&object));
                if self.is_listed {
                    return vec![Event::Delete(object)];
                }
                self.deleted.push(object);
                Vec::new()
            }
            Event::InitDone => {
                let listed = std::mem::take(&mut watched.listed);
                let before = std::mem::replace(&mut watched.known, listed);
                let gone = before.difference(&watched.known).filter_map(find);
                let mut events: Vec<_> = gone.map(Event::Delete).collect();
                events.extend(self.failed(number));
                events
            }
        }
    }

    /// Records that a watch has completed a list or has failed. Emits `InitDone` once all watches have.
    fn failed(&mut self, number: usize) -> Vec<Event<K>> {
        self.watches[number].is_over = true;
        if self.is_listed || !self.watches.iter().all(|watched| watched.is_over) {
            return Vec::new();
        }
        self.is_listed = true;
        let deleted = std::mem::take(&mut self.deleted).into_iter().map(Event::Delete);
        [Event::InitDone].into_iter().chain(deleted).collect()
    }

    fn apply(&self, object: K) -> Event<K> {
        if self.is_listed { Event::Apply(object) } else { Event::InitApply(object) }
    }
}

fn name(object: &impl ResourceExt) -> ObjectName {
    (object.namespace().unwrap_or_default(), object.name_any())
}

#[cfg(test)]
mod tests {
    use k8s_openapi::api::core::v1::ConfigMap;
    use kube::runtime::reflector::store::Writer;

    use super::*;

    fn object(namespace: &str, name: &str) -> ConfigMap {
        let mut object = ConfigMap::default();
        object.metadata.namespace = Some(namespace.to_owned());
        object.metadata.name = Some(name.to_owned());
        object
    }

    /// A store that is filled by the merged events of two watches.
    struct FilledStore {
        merge: MergedWatch<ConfigMap>,
        writer: Writer<ConfigMap>,
    }

    impl FilledStore {
        fn new() -> Self {
            let mut writer = Writer::default();
            writer.apply_watcher_event(&Event::Init);
            Self { merge: MergedWatch::new(2), writer }
        }

        fn take(&mut self, number: usize, event: Event<ConfigMap>) -> &mut Self {
            let store = self.writer.as_reader();
            let find = |(namespace, name): &ObjectName| {
                store.get(&ObjectRef::new(name).within(namespace)).map(|found| (*found).clone())
            };
            for event in self.merge.take(number, event, find) {
                self.writer.apply_watcher_event(&event);
            }
            self
        }

        fn list(&mut self, number: usize, namespace: &str, names: &[&str]) -> &mut Self {
            self.take(number, Event::Init);
            for name in names {
                self.take(number, Event::InitApply(object(namespace, name)));
            }
            self.take(number, Event::InitDone)
        }

        fn holds(&self) -> Vec<String> {
            let mut names: Vec<_> =
                self.writer.as_reader().state().iter().map(|one| one.name_any()).collect();
            names.sort();
            names
        }
    }

    #[test]
    fn a_store_is_filled_once_all_were_listed() {
        let mut filled = FilledStore::new();
        filled.list(0, "a", &["one", "two"]);
        assert!(filled.holds().is_empty());
        filled.list(1, "b", &["three"]);
        assert_eq!(filled.holds(), ["one", "three", "two"]);
    }

    #[test]
    fn relist_of_one_namespace_keeps_the_objects_of_another() {
        let mut filled = FilledStore::new();
        filled.list(0, "a", &["one", "two"]).list(1, "b", &["three"]);
        filled.list(0, "a", &["two", "four"]);
        assert_eq!(filled.holds(), ["four", "three", "two"]);
        filled.take(1, Event::Delete(object("b", "three"))).list(1, "b", &[]);
        assert_eq!(filled.holds(), ["four", "two"]);
    }

    #[test]
    fn changes_during_the_first_list_are_kept() {
        let mut filled = FilledStore::new();
        filled.list(0, "a", &["one", "two"]);
        filled.take(0, Event::Apply(object("a", "three"))).take(0, Event::Delete(object("a", "one")));
        filled.list(1, "b", &[]);
        assert_eq!(filled.holds(), ["three", "two"]);
    }

    #[test]
    fn failed_watch_of_one_namespace_delays_no_other() {
        let mut filled = FilledStore::new();
        filled.list(0, "a", &["one"]);
        for event in filled.merge.failed(1) {
            filled.writer.apply_watcher_event(&event);
        }
        assert_eq!(filled.holds(), ["one"]);
        filled.list(1, "b", &["late"]);
        assert_eq!(filled.holds(), ["late", "one"]);
    }
}
