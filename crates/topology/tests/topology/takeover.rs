//! Pipelines that move with their objects to another name, namespace or cluster, and operators that must not overwrite
//! each other.

use redrive_testkit::lab::{Lab, checked, identity, orders};
use redrive_topology::change_list::{Blocked, BlockedBy};
use redrive_topology::model::{Destination, ObjectKey};
use redrive_topology::ownership::{ExistingPipelines, is_policy_of, owner_of};
use redrive_topology::spec::{Identity, PipelineSpec};
use redrive_topology::validate::{Pipeline, validate};

const NEW: (u32, u32, u32) = (4, 3, 6);

/// A spec with a policy, and with a parking lot that a test can make obsolete.
fn spec() -> PipelineSpec {
    let mut spec = orders();
    spec.source.max_length = Some(1_000);
    spec.dead_letter.parking_lot = true;
    spec
}

fn pipeline(identity: Identity) -> Pipeline {
    validate(identity, spec()).expect("a pipeline")
}

fn settled() -> Lab {
    let mut lab = Lab::with(NEW, &checked(&spec()));
    lab.world.fill("orders.dlq", 7);
    lab.inventory_is_own = true;
    lab
}

/// The same vhost, seen by a resource with an empty status.
fn seen_again(lab: &Lab) -> Lab {
    Lab { inventory: [].into(), applied: None, inventory_is_own: false, ..lab.clone() }
}

fn names(of: &[&str]) -> ExistingPipelines {
    let names = of.iter().map(|name| ["shop".to_owned(), (*name).to_owned()]).collect();
    ExistingPipelines { namespaces: None, names }
}

fn conflict(lab: &Lab, pipeline: &Pipeline) -> String {
    let change_list = lab.diff(pipeline).change_list;
    assert_eq!(change_list.steps, [], "nothing is written");
    let is_conflict = |blocked: &&Blocked| blocked.by == BlockedBy::Conflict;
    change_list.blocked.iter().find(is_conflict).unwrap_or_else(|| panic!("{change_list}")).to_string()
}

/// Checks that all queues and policies belong to this resource alone.
fn assert_owned(lab: &Lab, owner: &Identity) {
    let observed = &lab.world.observed;
    let objects = observed.queues.keys().map(|name| Destination::Queue(name.clone()));
    for object in objects {
        let markers: Vec<_> = observed.bindings_to(&object).filter_map(owner_of).collect();
        let ours = Identity { previous_owners: Vec::new(), ..owner.clone() };
        assert_eq!(markers, [ours], "{object}");
    }
    for policy in &observed.policies {
        assert!(
            is_policy_of(&Identity { previous_owners: Vec::new(), ..owner.clone() }, policy),
            "{}",
            policy.name
        );
    }
}

#[test]
fn only_the_later_of_two_clusters_with_the_same_id_writes() {
    let old = settled();
    let newcomer = Identity { uid: "uid-new".into(), ..identity("orders") };
    let mut new = seen_again(&old);
    assert_eq!(new.settle(&pipeline(newcomer.clone())).change_list.blocked, []);
    new.inventory_is_own = true;
    assert_owned(&new, &newcomer);

    let old = Lab { world: new.world.clone(), ..old };
    let told = conflict(&old, &checked(&spec()));
    assert!(told.contains("the RetryPipeline shop/orders with the UID uid-new"), "{told}");
    // Deleting the old pipeline changes nothing, even if adopted objects are deleted.
    for change_list in
        [old.removal(true, |removal| removal.delete()), old.removal(true, |removal| removal.unbind())]
    {
        assert!(change_list.is_empty(), "{change_list}");
    }
    assert!(new.diff(&pipeline(newcomer)).change_list.is_empty());

    // The annotation redrive.dev/take-over gives the objects back to the old pipeline.
    let consent =
        Identity { previous_owners: vec![["c1", "shop", "orders"].map(str::to_owned)], ..identity("orders") };
    let mut old = old;
    assert_eq!(old.settle(&pipeline(consent.clone())).change_list.blocked, []);
    assert_owned(&old, &consent);
}

#[test]
fn renamed_pipeline_takes_over_its_objects_with_adopt() {
    let renamed = Identity { uid: "uid-new".into(), ..identity("orders-v2") };
    let mut lab = seen_again(&settled());
    lab.existing_pipelines = Some(names(&["orders-v2", "orders"]));
    let told = conflict(&lab, &pipeline(renamed.clone()));
    assert!(told.contains("belongs to the RetryPipeline shop/orders, which exists"), "{told}");
    lab.existing_pipelines = Some(names(&["orders-v2"]));
    let told = conflict(&lab, &pipeline(renamed.clone()));
    assert!(told.contains("which was deleted: set adopt: true"), "{told}");

    lab.adopt = true;
    // An obsolete queue of the previous owner is taken over too, and drains.
    let mut without = pipeline(renamed.clone()).spec;
    without.dead_letter.parking_lot = false;
    lab.world.fill("orders.dlq.parking", 3);
    let without = validate(renamed.clone(), without).expect("a pipeline");
    let diff = lab.settle(&without);
    assert_eq!(diff.change_list.blocked, []);
    assert_eq!(diff.change_list.draining, ["orders.dlq.parking"]);
    assert!(diff.inventory.contains_key(&ObjectKey::Queue("orders.dlq.parking".into())));
    assert_owned(&lab, &renamed);
}

#[test]
fn a_pipeline_moves_to_another_cluster_in_one_step() {
    let old = settled();
    let elsewhere = Identity { cluster: "c2".into(), uid: "uid-new".into(), ..identity("orders") };
    let mut new = seen_again(&old);
    new.adopt = true;
    let told = conflict(&new, &pipeline(elsewhere.clone()));
    assert!(told.contains("of the cluster with the id c1"), "{told}");
    assert!(told.contains("redrive.dev/take-over: \"c1/shop/orders\""), "{told}");

    let taking = Identity { previous_owners: vec![["c1", "shop", "orders"].map(str::to_owned)], ..elsewhere };
    new.adopt = false;
    assert_eq!(new.settle(&pipeline(taking.clone())).change_list.blocked, []);
    assert_owned(&new, &taking);

    let old = Lab { world: new.world.clone(), ..old };
    let told = conflict(&old, &checked(&spec()));
    assert!(told.contains("of the cluster with the id c2"), "{told}");
    let change_list = old.removal(true, |removal| removal.delete());
    assert!(change_list.is_empty(), "{change_list}");
}

#[test]
fn takeover_from_an_existing_pipeline_of_the_same_cluster_is_refused() {
    let thief = Identity {
        uid: "uid-new".into(),
        previous_owners: vec![["c1", "shop", "orders"].map(str::to_owned)],
        ..identity("thief")
    };
    let mut lab = seen_again(&settled());
    lab.adopt = true;
    for existing_pipelines in [None, Some(names(&["thief", "orders"]))] {
        lab.existing_pipelines = existing_pipelines;
        conflict(&lab, &pipeline(thief.clone()));
    }
}
