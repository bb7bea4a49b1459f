//! A namespace in which Redrive's admission policies apply, with users and service accounts to test them.
//!
//! Policies are cluster-wide, but other tests create replays in other users' names. So each test installs renamed
//! copies that match only its own namespaces. The copies are otherwise identical to `admission/`.

use k8s_openapi::api::core::v1::{Namespace, ServiceAccount};
use kube::api::{ApiResource, DynamicObject, Patch, PatchParams, PostParams};
use kube::core::GroupVersionKind;
use kube::{Api, Client};
use redrive_resources::GROUP;
use serde::Deserialize;
use serde_json::{Value, json};

use crate::admission::people::Person;
use crate::admission::{base, merged};
use crate::support::eventually;
use crate::support::kubernetes::{self, client_of};

const MANIFESTS: [&str; 7] = [
    include_str!("../../../admission/replay-requester.yaml"),
    include_str!("../../../admission/replay-changed-by.yaml"),
    include_str!("../../../admission/pipeline-floor.yaml"),
    include_str!("../../../admission/pipeline-recovery.yaml"),
    include_str!("../../../admission/replay-worker-status.yaml"),
    include_str!("../../../admission/replay-after-approval.yaml"),
    include_str!("../../../admission/replay-identity.yaml"),
];
const ROLES: &str = include_str!("../../../admission/roles.yaml");

/// The namespace label that the copied policies select.
const LABEL: &str = "redrive.dev/test-policies";

/// Each role with a permission that no lesser role has.
const ROLE_MARKS: [(&str, &str, &str); 7] = [
    ("redrive-viewer", "list", "dlqreplays"),
    ("redrive-requester", "create", "dlqreplays"),
    ("redrive-approver", "approve", "dlqreplays"),
    ("redrive-pipeline-editor", "create", "retrypipelines"),
    ("redrive-pipeline-guard", "guard", "retrypipelines"),
    ("redrive-replay-worker", "patch", "dlqreplays/status"),
    ("redrive-operator", "patch", "retrypipelines/status"),
];

/// A namespace with its own copies of the admission policies.
pub(crate) struct Place {
    pub(crate) admin: Client,
    pub(crate) namespace: String,
    /// The API group of Redrive's resources, or of the test's copy of the CRDs.
    group: String,
    manifests: Vec<Value>,
}

impl Place {
    /// A namespace without any policy yet.
    pub(crate) async fn bare(purpose: &str) -> Self {
        let admin = kubernetes::client().await;
        kubernetes::with_definitions(&admin).await;
        let namespace = format!("redrive-{purpose}-{}", std::process::id());
        let mut manifests = documents(&MANIFESTS, &namespace);
        as_served(&admin, &mut manifests).await;
        let place = Self { admin, namespace, group: GROUP.to_owned(), manifests };
        place.add_namespace(&place.namespace, &json!({})).await;
        for role in ROLES.split("\n---\n") {
            place.apply(&serde_yaml::from_str(role).unwrap()).await;
        }
        place
    }

    /// A namespace in which all policies apply.
    pub(crate) async fn new(purpose: &str) -> Self {
        let place = Self::bare(purpose).await;
        place.install().await;
        place
    }

    /// Like [`Self::new`], with `from` replaced by `to` in the manifests. `from` must occur in them.
    pub(crate) async fn with(purpose: &str, from: &str, to: &str) -> Self {
        let mut place = Self::bare(purpose).await;
        let before = serde_json::to_string(&place.manifests).unwrap();
        assert!(before.contains(from), "{from} is in no manifest");
        place.manifests = serde_json::from_str(&before.replace(from, to)).unwrap();
        place.install().await;
        place
    }

    /// Like [`Self::new`], for a copy of the CRDs without validation rules.
    pub(crate) async fn without_rules(purpose: &str) -> Self {
        let mut place = Self::bare(purpose).await;
        // Of two groups with the same kind, kubectl takes the first in alphabetical order.
        place.group = format!("without-rules.{}.example.com", place.namespace);
        let before = serde_json::to_string(&place.manifests).unwrap();
        let groups = format!("\"apiGroups\":[\"{}\"]", place.group);
        place.manifests =
            serde_json::from_str(&before.replace("\"apiGroups\":[\"redrive.dev\"]", &groups)).unwrap();
        kubernetes::copy_definitions(&place.admin, &place.group).await;
        place.install().await;
        place
    }

    /// Like [`Self::new`], without the manifests whose kind starts with `kind`.
    pub(crate) async fn without(purpose: &str, kind: &str) -> Self {
        let mut place = Self::bare(purpose).await;
        place.manifests.retain(|manifest| !manifest["kind"].as_str().unwrap().starts_with(kind));
        place.install().await;
        place
    }

    /// The text of the policies as they are installed here.
    pub(crate) fn texts(&self) -> Vec<String> {
        self.manifests.iter().map(|manifest| manifest.to_string()).collect()
    }

    /// Installs the policies and waits until they are enforced.
    ///
    /// The API server loads the policies of a kind in order, so it is enough to probe the last one of each kind.
    pub(crate) async fn install(&self) {
        let is_probed = |manifest: &&Value| {
            let name = manifest["metadata"]["name"].as_str().unwrap();
            name.starts_with("replay-identity.") || name.starts_with("replay-requester.")
        };
        let (probed, others): (Vec<_>, Vec<_>) = self.manifests.iter().partition(is_probed);
        for manifest in others.into_iter().chain(probed) {
            self.apply(manifest).await;
        }
        let stamps = self.manifests.iter().any(|manifest| manifest["kind"] == "MutatingAdmissionPolicy");
        let admin = Person {
            name: "admin".to_owned(),
            client: self.admin.clone(),
            kubeconfig: None,
            namespace: self.namespace.clone(),
            group: self.group.clone(),
        };
        let probe = replay("probe", json!({"requestedBy": "nobody"}));
        until("the policies hold", || async { admin.try_create(&probe).await.is_err() }).await;
        let probe = replay("probe", json!({"requestedBy": null}));
        until("the requester is stamped", || async { !stamps || admin.try_create(&probe).await.is_ok() })
            .await;
    }

    /// Applies the policies to an existing namespace too.
    pub(crate) async fn cover_namespace(&self, name: &str) {
        let patch = Patch::Merge(json!({"metadata": {"labels": {LABEL: self.namespace}}}));
        Api::<Namespace>::all(self.admin.clone()).patch(name, &PatchParams::default(), &patch).await.unwrap();
    }

    /// Creates another namespace in which the policies apply.
    pub(crate) async fn add_namespace(&self, name: &str, annotations: &Value) {
        let labels = json!({LABEL: self.namespace});
        let object = json!({"metadata": {"name": name, "labels": labels, "annotations": annotations}});
        let namespaces = Api::<Namespace>::all(self.admin.clone());
        namespaces.create(&PostParams::default(), &serde_json::from_value(object).unwrap()).await.unwrap();
    }

    /// A user with a client certificate and these roles in the test's namespace.
    pub(crate) async fn person(&self, name: &str, roles: &[&str]) -> Person {
        self.person_in(&self.namespace, name, roles).await
    }

    /// Like [`Self::person`], in another namespace.
    pub(crate) async fn person_in(&self, namespace: &str, name: &str, roles: &[&str]) -> Person {
        let (client, kubeconfig) = client_of(name).await;
        let subject = json!({"kind": "User", "name": name, "apiGroup": "rbac.authorization.k8s.io"});
        let person = Person {
            name: name.to_owned(),
            client,
            kubeconfig,
            namespace: namespace.to_owned(),
            group: self.group.clone(),
        };
        self.bind(&person, &subject, roles).await;
        person
    }

    /// A service account with these roles in the test's namespace.
    pub(crate) async fn account(&self, name: &str, roles: &[&str]) -> Person {
        let accounts = Api::<ServiceAccount>::namespaced(self.admin.clone(), &self.namespace);
        let object = serde_json::from_value(json!({"metadata": {"name": name}})).unwrap();
        accounts.create(&PostParams::default(), &object).await.unwrap();
        let person = Person {
            name: format!("system:serviceaccount:{}:{name}", self.namespace),
            client: kubernetes::client_of_account(&self.admin, &self.namespace, name).await,
            kubeconfig: None,
            namespace: self.namespace.clone(),
            group: self.group.clone(),
        };
        let subject = json!({"kind": "ServiceAccount", "name": name, "namespace": self.namespace});
        self.bind(&person, &subject, roles).await;
        person
    }

    pub(crate) async fn bind(&self, person: &Person, subject: &Value, roles: &[&str]) {
        for role in roles {
            let name = format!("{}-{role}", person.name.replace([':', '@'], "-"));
            self.apply(&json!({
                "apiVersion": "rbac.authorization.k8s.io/v1", "kind": "RoleBinding",
                "metadata": {"name": name, "namespace": person.namespace},
                "roleRef": {"apiGroup": "rbac.authorization.k8s.io", "kind": "ClusterRole", "name": role},
                "subjects": [subject],
            }))
            .await;
            let (_, verb, resource) = ROLE_MARKS.iter().find(|(name, ..)| name == role).unwrap();
            until("the role is in effect", || person.may(verb, resource)).await;
        }
    }

    /// Grants access to the copied CRDs, which Redrive's roles don't cover.
    pub(crate) async fn allow_copies(&self) {
        let verbs = ["get", "create", "update", "patch"];
        self.apply(&json!({
            "apiVersion": "rbac.authorization.k8s.io/v1", "kind": "Role",
            "metadata": {"name": "copies", "namespace": self.namespace},
            "rules": [{"apiGroups": [self.group], "resources": ["dlqreplays"], "verbs": verbs}],
        }))
        .await;
        self.apply(&json!({
            "apiVersion": "rbac.authorization.k8s.io/v1", "kind": "RoleBinding",
            "metadata": {"name": "copies", "namespace": self.namespace},
            "roleRef": {"apiGroup": "rbac.authorization.k8s.io", "kind": "Role", "name": "copies"},
            "subjects": [{"kind": "Group", "name": "system:authenticated", "apiGroup": "rbac.authorization.k8s.io"}],
        }))
        .await;
    }

    /// Applies an object of any kind.
    pub(crate) async fn apply(&self, object: &Value) {
        let params = PatchParams::apply("redrive-tests").force();
        let name = object["metadata"]["name"].as_str().unwrap();
        let api = any(&self.admin, object);
        api.patch(name, &params, &Patch::Apply(object))
            .await
            .unwrap_or_else(|error| panic!("{name}: {error}"));
    }

    /// The installed policy or binding whose manifest has this kind and begins with this name.
    pub(crate) fn installed(&self, kind: &str, name: &str) -> Value {
        let is_it = |manifest: &&Value| {
            manifest["kind"] == kind && manifest["metadata"]["name"].as_str().unwrap().starts_with(name)
        };
        self.manifests.iter().find(is_it).unwrap().clone()
    }

    pub(crate) async fn delete(&self, object: &Value) {
        let name = object["metadata"]["name"].as_str().unwrap();
        any(&self.admin, object).delete(name, &Default::default()).await.unwrap();
    }

    /// Deletes the policies and the namespaces.
    pub(crate) async fn leave(self) {
        for manifest in self.manifests.iter().rev() {
            let name = manifest["metadata"]["name"].as_str().unwrap();
            // A test may have removed one itself.
            let _ = any(&self.admin, manifest).delete(name, &Default::default()).await;
        }
        if self.group != GROUP {
            kubernetes::remove_definitions(&self.admin, &self.group).await;
        }
        let namespaces = Api::<Namespace>::all(self.admin.clone());
        let ours = kube::api::ListParams::default().labels(&format!("{LABEL}={}", self.namespace));
        for namespace in namespaces.list_metadata(&ours).await.unwrap() {
            kubernetes::delete_namespace(&self.admin, &namespace.metadata.name.unwrap()).await;
        }
    }
}

/// A replay of this name; `null` removes what the base manifest has.
pub(crate) fn replay(name: &str, spec: Value) -> Value {
    merged(&base("replay"), &json!({"metadata": {"name": name}, "spec": spec}))
}

/// A pipeline with this `replayPolicy`.
pub(crate) fn pipeline(name: &str, policy: &Value) -> Value {
    let change = json!({"metadata": {"name": name}, "spec": {"replayPolicy": policy}});
    merged(&base("pipeline"), &change)
}

/// Waits until a condition holds.
pub(crate) async fn until<F: Future<Output = bool>>(what: &str, mut look: impl FnMut() -> F) {
    eventually(what, async || if look().await { Ok(()) } else { Err(String::new()) }).await;
}

/// The manifests, renamed for this namespace and restricted to namespaces with its label.
pub(crate) fn documents(texts: &[&str], namespace: &str) -> Vec<Value> {
    let documents = texts.iter().flat_map(|text| serde_yaml::Deserializer::from_str(text));
    let mut documents: Vec<Value> = documents.map(|text| Value::deserialize(text).unwrap()).collect();
    for document in &mut documents {
        let name = |name: &Value| Value::from(format!("{}.{namespace}", name.as_str().unwrap()));
        document["metadata"]["name"] = name(&document["metadata"]["name"]);
        if document["spec"]["policyName"].is_string() {
            document["spec"]["policyName"] = name(&document["spec"]["policyName"]);
        } else {
            let ours = json!({"matchLabels": {LABEL: namespace}});
            document["spec"]["matchConstraints"]["namespaceSelector"] = ours;
        }
    }
    documents
}

/// Before 1.36 mutating policies are served as a beta version, and in 1.33 as an alpha version.
async fn as_served(admin: &Client, manifests: &mut [Value]) {
    for version in ["v1", "v1beta1", "v1alpha1"] {
        let version = format!("admissionregistration.k8s.io/{version}");
        let Ok(served) = admin.list_api_group_resources(&version).await else { continue };
        if served.resources.iter().any(|resource| resource.kind == "MutatingAdmissionPolicy") {
            let is_mutating =
                |manifest: &&mut Value| manifest["kind"].as_str().unwrap().starts_with("Mutating");
            for manifest in manifests.iter_mut().filter(is_mutating) {
                manifest["apiVersion"] = json!(version);
            }
            return;
        }
    }
}

/// The API for an object's `apiVersion`, `kind` and namespace.
pub(crate) fn any(client: &Client, object: &Value) -> Api<DynamicObject> {
    let (version, kind) = (object["apiVersion"].as_str().unwrap(), object["kind"].as_str().unwrap());
    let (group, version) = version.split_once('/').unwrap();
    let kind = GroupVersionKind::gvk(group, version, kind);
    let lower = kind.kind.to_lowercase();
    let plural =
        lower.strip_suffix("policy").map_or_else(|| format!("{lower}s"), |stem| format!("{stem}policies"));
    let resource = ApiResource::from_gvk_with_plural(&kind, &plural);
    match object["metadata"]["namespace"].as_str() {
        Some(namespace) => Api::namespaced_with(client.clone(), namespace, &resource),
        None => Api::all_with(client.clone(), &resource),
    }
}
