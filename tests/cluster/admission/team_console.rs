//! The team console's service account with the chart's roles, and the names that the policies take from it.

use k8s_openapi::api::core::v1::{Secret, ServiceAccount};
use kube::Api;
use kube::config::AuthInfo;
use redrive::controller::dlq_replay::verifiability::{policies, verify_against};
use serde_json::{Value, json};

use crate::admission::people::{APPROVER, Person, REQUESTER};
use crate::admission::place::{Place, documents, replay, until};
use crate::support::helm::{Helm, objects};
use crate::support::kubernetes;

const USER: (&str, &str) = ("impersonate-user", "redrive:console");
const GROUP: (&str, &str) = ("impersonate-group", "redrive:oncall");
const NAME: &str = "impersonate-extra-redrive.dev%2fuser";
const SAME_NAMES: (&str, &str) = ("impersonate-extra-redrive.dev%2fnames", "SameAsCluster");
const ROLES: [&str; 2] = ["redrive-requester", "redrive-approver"];

struct ConsoleAccount {
    place: Place,
    rights: Vec<Value>,
    token: String,
}

impl ConsoleAccount {
    /// `names` is the value of `console.approvals.names`. The group `oncall` may request and approve.
    async fn install(place: Place, names: &str) -> Self {
        let namespace = &place.namespace;
        let mut rights = objects(&Helm::Four.template(&[
            "--show-only=templates/console/rights.yaml",
            "--values=charts/redrive/ci/team-console.yaml",
            &format!("--namespace={namespace}"),
            &format!("--set=fullnameOverride={namespace},console.approvals.names={names}"),
            &format!("--set=console.secrets.{namespace}={{listed}}"),
        ]));
        rights
            .retain(|object| object["kind"] != "ServiceAccount" && object["metadata"]["namespace"] != "shop");
        for object in &rights {
            place.apply(object).await;
        }
        let name = format!("{namespace}-console");
        place.account(&name, &[]).await;
        let accounts = Api::<ServiceAccount>::namespaced(place.admin.clone(), namespace);
        let issued = accounts.create_token_request(&name, &Default::default(), &Default::default()).await;
        let account = Self { place, rights, token: issued.unwrap().status.unwrap().token };
        let headers = [USER, GROUP, (NAME, REQUESTER)];
        until("the console may impersonate", || account.may_send(&headers)).await;
        let group = json!({"kind": "Group", "name": GROUP.1});
        account.place.bind(&account.with_headers("oncall", &headers).await, &group, &ROLES).await;
        account
    }

    async fn with_headers(&self, name: &str, headers: &[(&str, &str)]) -> Person {
        let mut config = kubernetes::config().await;
        config.auth_info = AuthInfo { token: Some(self.token.clone().into()), ..AuthInfo::default() };
        for (header, value) in headers {
            config.headers.push((header.parse().unwrap(), value.parse().unwrap()));
        }
        Person {
            name: name.to_owned(),
            client: redrive::ops::kubernetes::client(config).unwrap(),
            kubeconfig: None,
            namespace: self.place.namespace.clone(),
            group: redrive_resources::GROUP.to_owned(),
        }
    }

    async fn may_send(&self, headers: &[(&str, &str)]) -> bool {
        match self.with_headers("", headers).await.client.apiserver_version().await {
            Err(kube::Error::Api(status)) if status.code == 403 => false,
            answer => answer.map(|_| true).unwrap(),
        }
    }

    async fn user(&self, name: &str) -> Person {
        self.with_headers(name, &[USER, GROUP, (NAME, name), SAME_NAMES]).await
    }

    async fn leave(self) {
        for object in &self.rights {
            self.place.delete(object).await;
        }
        self.place.leave().await;
    }
}

async fn request(user: &Person, name: &str) {
    let created = user.create(&replay(name, json!({"requestedBy": null}))).await.unwrap();
    assert_eq!(created["spec"]["requestedBy"], user.name);
}

#[track_caller]
fn assert_refused(answer: Result<Value, String>, reason: &str) {
    let message = answer.unwrap_err();
    assert!(message.contains(reason), "{message}");
}

#[tokio::test]
async fn the_consoles_account_has_only_the_rights_of_its_listed_groups() {
    let console = ConsoleAccount::install(Place::bare("console-account").await, "").await;
    for headers in [&[][..], &[USER]] {
        let account = console.with_headers("", headers).await;
        for resource in ["retrypipelines", "dlqreplays", "dlqreplays/status", "causenotesets"] {
            for verb in ["get", "list", "watch", "create", "update", "patch", "delete", "inspect", "approve"]
            {
                assert!(!account.may(verb, resource).await, "{headers:?}: {verb} {resource}");
            }
        }
    }
    for headers in [
        [(USER.0, APPROVER), GROUP],
        [USER, (GROUP.0, "oncall")],
        [USER, (GROUP.0, "redrive:unlisted")],
        [USER, SAME_NAMES],
    ] {
        assert!(!console.may_send(&headers).await, "{headers:?}");
    }
    let account = console.with_headers("", &[]).await;
    let secrets = Api::<Secret>::namespaced(account.client, &account.namespace);
    until("the listed Secret may be read", || async { secrets.get_opt("listed").await.is_ok() }).await;
    assert!(secrets.get_opt("unlisted").await.is_err());
    console.leave().await;
}

#[tokio::test]
async fn one_user_is_never_both_requester_and_approver() {
    let console = ConsoleAccount::install(Place::new("console-names").await, SAME_NAMES.1).await;
    let kubectl = console.place.person(REQUESTER, &ROLES).await;
    request(&kubectl, "kubectl").await;

    let unmatched = console.with_headers("alias (team console)", &[USER, GROUP, (NAME, "alias")]).await;
    request(&unmatched, "unmatched").await;
    assert_refused(kubectl.approve("unmatched").await, "was requested in the team console");
    assert_refused(unmatched.approve("kubectl").await, "approval in the team console is off");
    assert_refused(unmatched.approve_as("kubectl", "alias").await, "not your user name");
    assert_refused(
        unmatched.create(&replay("a", json!({"requestedBy": "alias"}))).await,
        "not your user name",
    );

    for (replay, name, reason) in
        [("same", REQUESTER, "own replay"), ("case", "Requester@Example.com", "letter case")]
    {
        let user = console.user(name).await;
        request(&user, replay).await;
        assert_refused(kubectl.approve(replay).await, reason);
        assert_refused(user.approve("kubectl").await, reason);
    }
    request(&console.user(r"CORP\Eva.Öz(").await, "literal").await;
    assert_refused(console.user(r"corp\eva.öz(").await.approve("literal").await, "letter case");
    console.user(r"CORP\Eva-Öz(").await.approve("literal").await.unwrap();

    for names in [&[][..], &[(NAME, "")], &[(NAME, "a"), (NAME, "b")]] {
        let unnamed = console.with_headers("", &[&[USER, GROUP], names].concat()).await;
        assert_refused(unnamed.create(&replay("a", json!({"requestedBy": null}))).await, "redrive.dev/user");
    }
    let second = console.user(APPROVER).await;
    let approved = second.approve("kubectl").await.unwrap();
    assert!(
        approved["metadata"]["annotations"]["redrive.dev/changed-by"].as_str().unwrap().ends_with(APPROVER)
    );
    request(&second, "second").await;
    kubectl.approve("second").await.unwrap();
    console.leave().await;
}

fn account(subject: &str) -> Value {
    json!({"issuer": "https://id.example.com", "subject": subject})
}

async fn approve_with_account(user: &Person, name: &str, subject: &str) -> Result<Value, String> {
    let approval = json!({
        "approvedBy": user.name, "approverAccount": account(subject), "maxMessages": 500, "planHash": "abc",
    });
    user.edit(name, json!({"spec": {"approval": approval}})).await
}

#[tokio::test]
async fn account_can_not_approve_its_own_request_under_another_name() {
    let console = ConsoleAccount::install(Place::new("console-accounts").await, SAME_NAMES.1).await;
    let kubectl = console.place.person(APPROVER, &ROLES).await;
    let ann = console.user(REQUESTER).await;
    let renamed = console.user("renamed@example.com").await;
    let bob = console.user("bob@example.com").await;
    let request_of_ann =
        |name| replay(name, json!({"requestedBy": null, "requesterAccount": account("ann")}));
    ann.create(&request_of_ann("first")).await.unwrap();
    ann.create(&request_of_ann("second")).await.unwrap();

    assert_refused(approve_with_account(&renamed, "first", "ann").await, "account has requested this replay");
    assert_refused(renamed.approve("first").await, "does not report the approver's account");
    for changed in [Value::Null, account("eve")] {
        let patch = json!({"spec": {"requesterAccount": changed}});
        assert_refused(ann.edit("first", patch).await, "create a new DlqReplay");
    }
    assert_refused(kubectl.create(&request_of_ann("forged")).await, "only the team console sets");
    assert_refused(approve_with_account(&kubectl, "first", "bob").await, "only the team console sets");

    approve_with_account(&bob, "first", "bob").await.unwrap();
    kubectl.approve("second").await.unwrap();
    request(&ann, "without-account").await;
    approve_with_account(&bob, "without-account", "bob").await.unwrap();
    console.leave().await;
}

#[tokio::test]
async fn approvals_stay_verified_through_a_rollback_to_f263f3a_and_an_upgrade() {
    let console = ConsoleAccount::install(Place::new("console-upgrade").await, SAME_NAMES.1).await;
    let place = &console.place;
    let current = place.installed("ValidatingAdmissionPolicy", "replay-identity");
    let released =
        documents(&[include_str!("../../released/f263f3a/replay-identity.yaml")], &place.namespace);
    let wanted = policies(&[&current.to_string()]).unwrap();
    let before = verify_against(&place.admin, &wanted).await.unwrap();
    assert!(before.is_verified(), "{before}");
    let (requester, approver) = (place.account("a", &ROLES).await, place.account("b", &ROLES).await);
    let (user, probe) = (console.user(REQUESTER).await, replay("probe", json!({"requestedBy": REQUESTER})));
    for (name, policy, has_console) in [("rollback", &released[0], false), ("upgrade", &current, true)] {
        request(&requester, name).await;
        place.apply(policy).await;
        until("the policy applies", || async { user.try_create(&probe).await.is_ok() == has_console }).await;
        assert_eq!(verify_against(&place.admin, &wanted).await.unwrap(), before, "{name}");
        assert_refused(requester.approve(name).await, "own replay");
        approver.approve(name).await.unwrap();
    }
    console.leave().await;
}
