//! Claims of pipelines on queues, so that two pipelines never manage the same queue.
//!
//! An ownership marker on the broker takes precedence. For a queue without one, the older resource wins, then the
//! smaller UID.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;

use parking_lot::Mutex;
use redrive_topology::model::ObjectKey;
use redrive_topology::ownership::{Inventory, QueueClaim, RecordState, winner};

/// All claims of all pipelines.
#[derive(Debug, Default)]
pub(crate) struct QueueClaims(Mutex<ClaimIndex>);

/// A vhost of a broker, by the broker's identity and the vhost's name.
type BrokerVhost = (String, String);

/// The claims on each queue of a vhost.
type Claimants = HashMap<Arc<str>, Vec<Arc<QueueClaim>>>;

#[derive(Debug, Default)]
struct ClaimIndex {
    by_place: HashMap<Arc<BrokerVhost>, Claimants>,
    by_uid: HashMap<String, Claimed>,
}

/// The queues that one pipeline claims.
#[derive(Debug)]
struct Claimed {
    claim: Arc<QueueClaim>,
    place: Arc<BrokerVhost>,
    queues: Vec<Arc<str>>,
}

impl QueueClaims {
    /// Replaces a pipeline's claims.
    pub(crate) fn set(
        &self,
        claim: &QueueClaim,
        broker: &str,
        vhost: &str,
        queues: impl IntoIterator<Item = String>,
    ) {
        let mut index = self.0.lock();
        index.drop_claims(&claim.uid);
        let place = (broker.to_owned(), vhost.to_owned());
        let known = index.by_place.get_key_value(&place).map(|(known, _)| known.clone());
        let place = known.unwrap_or_else(|| Arc::new(place));
        let claim = Arc::new(claim.clone());
        let names = index.by_place.entry(place.clone()).or_default();
        let queues = queues.into_iter().map(|queue| {
            let name = names.get_key_value(queue.as_str()).map(|(name, _)| name.clone());
            let name = name.unwrap_or_else(|| Arc::from(queue));
            names.entry(name.clone()).or_default().push(claim.clone());
            name
        });
        let queues = queues.collect();
        index.by_uid.insert(claim.uid.clone(), Claimed { claim, place, queues });
    }

    /// Removes the claims of a deleted pipeline.
    pub(crate) fn remove(&self, uid: &str) {
        self.0.lock().drop_claims(uid);
    }

    /// The queues that a pipeline claims, does not own yet, and loses to an older claim, each with the winning
    /// pipeline.
    pub(crate) fn contested(&self, uid: &str, inventory: &Inventory) -> BTreeMap<ObjectKey, String> {
        let index = self.0.lock();
        let Some(claimed) = index.by_uid.get(uid) else { return BTreeMap::new() };
        let Some(names) = index.by_place.get(&claimed.place) else { return BTreeMap::new() };
        let has =
            |key: &ObjectKey| inventory.get(key).is_some_and(|record| record.state != RecordState::Intended);
        let first_of = |name: &Arc<str>| winner(names.get(name)?.iter().map(Arc::as_ref));
        let lost = claimed.queues.iter().filter_map(|name| {
            let first = first_of(name).filter(|first| first.uid != uid)?;
            Some((ObjectKey::Queue(name.to_string()), first.who.clone()))
        });
        lost.filter(|(key, _)| !has(key)).collect()
    }
}

impl ClaimIndex {
    fn drop_claims(&mut self, uid: &str) {
        let Some(Claimed { claim, place, queues }) = self.by_uid.remove(uid) else { return };
        let Some(names) = self.by_place.get_mut(&place) else { return };
        for name in queues {
            if let Some(claims) = names.get_mut(&name) {
                claims.retain(|other| other.uid != claim.uid);
                if claims.is_empty() {
                    names.remove(&name);
                }
            }
        }
        if names.is_empty() {
            self.by_place.remove(&place);
        }
    }
}

#[cfg(test)]
mod tests {
    use redrive_topology::ownership::ObjectRecord;

    use super::*;

    fn claim(created: i64, uid: &str) -> QueueClaim {
        QueueClaim { created, uid: uid.to_owned(), who: format!("shop/{uid}") }
    }

    #[test]
    fn older_claim_wins_unless_the_newer_pipeline_owns_the_queue() {
        let claims = QueueClaims::default();
        let queue = || ["orders".to_owned()];
        claims.set(&claim(2, "b"), "broker", "/", queue());
        assert!(claims.contested("b", &Inventory::new()).is_empty());
        claims.set(&claim(1, "a"), "broker", "/", queue());
        let key = ObjectKey::Queue("orders".to_owned());
        assert_eq!(claims.contested("b", &Inventory::new()), [(key.clone(), "shop/a".to_owned())].into());
        assert!(claims.contested("a", &Inventory::new()).is_empty());
        let has = Inventory::from([(key, ObjectRecord { state: RecordState::Created, generation: 1 })]);
        assert!(claims.contested("b", &has).is_empty());
        claims.remove("a");
        assert!(claims.contested("b", &Inventory::new()).is_empty());
    }

    #[test]
    fn another_broker_or_vhost_is_no_conflict() {
        let claims = QueueClaims::default();
        claims.set(&claim(1, "a"), "one", "/", ["orders".to_owned()]);
        claims.set(&claim(2, "b"), "two", "/", ["orders".to_owned()]);
        claims.set(&claim(3, "c"), "one", "/shop", ["orders".to_owned()]);
        assert!(claims.contested("b", &Inventory::new()).is_empty());
        assert!(claims.contested("c", &Inventory::new()).is_empty());
    }
}
