//! Two users, the operator and its roles, with the admission policies installed cluster-wide.
//!
//! The policies apply to every replay, including those of other tests, so nothing else may use the cluster meanwhile:
//! `hack/cargo test --test alone approvals::`. The cluster must be that of `hack/dev`, which creates the users.
//! `tests/cluster/admission` tests the policies in detail.

mod people;
mod policies;

use people::{APPROVER, Person, REQUESTER};
use policies::Policies;
use serde_json::json;

use crate::support::replays::{DLQ, SOURCE, text_of, verdict_of};
use crate::support::world::World;

/// A world whose operator has only the roles of `admission/`, and whose pipeline requires an approval for every replay.
async fn world() -> World {
    let mut world = World::for_replays("approvals").await;
    world.settings.replays.allow_unverified_approval = false;
    world.operators_client = Some(people::operator(&world).await);
    world.start();
    let policy = json!({"requireApproval": true, "messagesWithoutApproval": 0});
    world.create_ready("orders", json!({"replayPolicy": policy})).await;
    world.broker.fill(&world.vhost, DLQ, 8).await;
    world
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn replay_runs_only_after_a_verified_approval_by_a_second_user() {
    let roles = Policies::roles_alone();
    let world = world().await;
    let requester = Person::new(&world, REQUESTER, &["redrive-requester", "redrive-approver"]).await;
    let approver = Person::new(&world, APPROVER, &["redrive-approver"]).await;
    let ask = |name: &str| {
        let text = "the fix is deployed in 4.2.1";
        requester.redrive(&["replay", "orders", "--name", name, "--without-consumers", "-j", text, "--wait"])
    };

    // Without the policies an approver can't be verified, so the replay is refused.
    let asked = ask("before");
    assert_eq!(asked.code, 6, "{asked:?}");
    let refused = world.until_phase("before", "ApprovalUnverifiable").await;
    assert!(text_of(&refused, "Succeeded").contains("is missing"), "{refused:?}");

    let policies = Policies::install(&world.client, roles).await;
    let asked = ask("after");
    assert_eq!(asked.code, 5, "{asked:?}");
    // Without a terminal, the last phase is printed once, on standard output.
    let said = |text: &str| text.matches("AwaitingApproval").count();
    assert_eq!((said(&asked.errors), said(&asked.output)), (0, 1), "{asked:?}");
    let command = format!("`redrive approve after -n {}`", world.namespace);
    assert!(asked.output.contains(&command), "{asked:?}");
    let waiting = world.until_phase("after", "AwaitingApproval").await;
    assert_eq!(waiting.spec.requested_by.as_deref(), Some(REQUESTER));
    assert_eq!(verdict_of(&waiting, "Approved"), "False AwaitingApproval");

    // The requester can't approve, either with the CLI or with a patch, under any name.
    let own = requester.redrive(&["approve", "after", "--yes"]);
    assert!(own.code == 1 && own.errors.contains("requested this replay and can't approve it"), "{own:?}");
    let hash = waiting.status.unwrap().plan.unwrap().hash;
    for (name, sentence) in [
        (REQUESTER, "the requester may not approve their own replay"),
        (APPROVER, "which is not your user name: set it to requester@example.com"),
    ] {
        let why = requester.set_approval("after", name, &hash).await.unwrap_err();
        assert!(why.contains(sentence), "{why}");
    }
    world.until_messages(&[(DLQ, 8), (SOURCE, 0)]).await;

    let approved = approver.redrive(&["approve", "after", "--limit", "6", "--yes", "--watch"]);
    assert_eq!(approved.code, 0, "{approved:?}");
    let done = world.until_phase("after", "Completed").await;
    assert_eq!(done.spec.approval.as_ref().unwrap().approved_by, APPROVER);
    assert_eq!(verdict_of(&done, "Approved"), "True Approved");
    world.until_messages(&[(DLQ, 2), (SOURCE, 6)]).await;
    // The policies admit the operator's own updates: the record, and then the removal of the finalizer.
    world.until_replay("after", "is let go", |replay| replay.metadata.finalizers.is_none()).await;
    let record = world.until_remembered("after").await;
    assert!(record.approved_by.is_some() && record.moved == Some(6), "{record:?}");
    drop(policies);
    people::dismiss_operator(&world).await;
    world.leave().await;
}
