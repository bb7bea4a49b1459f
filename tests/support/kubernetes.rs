//! The API server of the tests' cluster, with Redrive's CRDs installed.

#![allow(dead_code, unreachable_pub, clippy::unwrap_used, reason = "for tests only")]

use std::fmt::Debug;
use std::process::Command;
use std::time::Duration;

use http::{HeaderName, HeaderValue};
use k8s_openapi::api::authentication::v1::{TokenRequest, TokenRequestSpec};
use k8s_openapi::api::core::v1::{Namespace, ServiceAccount};
use k8s_openapi::apiextensions_apiserver::pkg::apis::apiextensions::v1::CustomResourceDefinition;
use kube::api::{DeleteParams, ListParams, Patch, PatchParams, PostParams};
use kube::config::{AuthInfo, KubeConfigOptions, Kubeconfig};
use kube::core::Request;
use kube::runtime::wait::{await_condition, conditions};
use kube::{Api, Client, Config, Resource};
use redrive_resources::{DlqReplay, RetryPipeline, crds};
use redrive_testkit::test_cluster;
use serde::de::DeserializeOwned;
use serde_json::Value;
use tokio::sync::OnceCell;

/// The client configuration for the cluster. Without one, the test fails instead of being skipped.
pub async fn config() -> Config {
    let kubeconfig = Kubeconfig::read_from(test_cluster::kubeconfig()).unwrap();
    // Both TLS libraries among the dependencies use this provider.
    let _ = rustls::crypto::aws_lc_rs::default_provider().install_default();
    Config::from_custom_kubeconfig(kubeconfig, &KubeConfigOptions::default()).await.unwrap()
}

pub async fn client() -> Client {
    redrive::ops::kubernetes::client(config().await).unwrap()
}

/// A client with the certificate of this user, and the path of its kubeconfig. In a cluster whose certificate authority
/// isn't ours, the administrator impersonates the user, and there is no path.
pub async fn client_of(user: &str) -> (Client, Option<String>) {
    static ONE_AT_A_TIME: tokio::sync::Mutex<()> = tokio::sync::Mutex::const_new(());
    if std::env::var_os("REDRIVE_KUBECONFIG").is_some() {
        let mut config = config().await;
        config
            .headers
            .push((HeaderName::from_static("impersonate-user"), HeaderValue::from_str(user).unwrap()));
        return (redrive::ops::kubernetes::client(config).unwrap(), None);
    }
    let _turn = ONE_AT_A_TIME.lock().await;
    let dev = std::env::var("REDRIVE_DEV").expect("`eval \"$(hack/dev env)\"` sets REDRIVE_DEV");
    let made = Command::new(dev).args(["user", user]).output().unwrap();
    assert!(made.status.success(), "{}", String::from_utf8_lossy(&made.stderr));
    let path = String::from_utf8(made.stdout).unwrap().trim().to_owned();
    let kubeconfig = Kubeconfig::read_from(&path).unwrap();
    let config = Config::from_custom_kubeconfig(kubeconfig, &KubeConfigOptions::default()).await.unwrap();
    (redrive::ops::kubernetes::client(config).unwrap(), Some(path))
}

/// Creates an object with strict field validation, so that an unknown field is an error.
pub async fn create<K: Resource + DeserializeOwned + Clone + Debug>(
    api: &Api<K>,
    object: &Value,
) -> kube::Result<K> {
    let body = serde_json::to_vec(object).unwrap();
    let mut request = Request::new(api.resource_url()).create(&PostParams::default(), body).unwrap();
    *request.uri_mut() = format!("{}&fieldValidation=Strict", request.uri()).parse().unwrap();
    api.clone().into_client().request(request).await
}

/// A client with a token of this service account, which must exist.
pub async fn client_of_account(admin: &Client, namespace: &str, name: &str) -> Client {
    let accounts = Api::<ServiceAccount>::namespaced(admin.clone(), namespace);
    let request = TokenRequest { spec: TokenRequestSpec::default(), ..TokenRequest::default() };
    let issued = accounts.create_token_request(name, &PostParams::default(), &request).await.unwrap();
    let mut config = config().await;
    config.auth_info = AuthInfo { token: Some(issued.status.unwrap().token.into()), ..AuthInfo::default() };
    redrive::ops::kubernetes::client(config).unwrap()
}

/// Whether `hack/test` has just created the cluster for tests that run in parallel, and installed the CRDs.
fn is_disposable() -> bool {
    std::env::var_os("REDRIVE_TEST_DISPOSABLE_CLUSTER").is_some()
}

/// Deletes a test's namespace. In a disposable cluster it deletes only the resources that affect other tests,
/// because the namespace controller needs more requests than most tests.
pub async fn delete_namespace(client: &Client, namespace: &str) {
    let params = DeleteParams::background();
    if is_disposable() {
        let all = ListParams::default();
        let _ =
            Api::<DlqReplay>::namespaced(client.clone(), namespace).delete_collection(&params, &all).await;
        let _ = Api::<RetryPipeline>::namespaced(client.clone(), namespace)
            .delete_collection(&params, &all)
            .await;
    } else {
        let _ = Api::<Namespace>::all(client.clone()).delete(namespace, &params).await;
    }
}

/// Applies the CRDs and waits until they are established, once for all tests of a process.
pub async fn with_definitions(client: &Client) {
    if is_disposable() {
        return;
    }
    static APPLIED: OnceCell<()> = OnceCell::const_new();
    APPLIED.get_or_init(|| apply_definitions(client)).await;
}

async fn apply_definitions(client: &Client) {
    for crd in crds::all() {
        apply_definition(client, &crd).await;
    }
}

/// Applies a CRD unless the API server has it already.
pub async fn apply_definition(client: &Client, crd: &CustomResourceDefinition) {
    let api = Api::<CustomResourceDefinition>::all(client.clone());
    let name = crd.metadata.name.as_ref().unwrap();
    let spec = |crd: &CustomResourceDefinition| serde_json::to_value(&crd.spec).unwrap();
    let live = api.get_opt(name).await.unwrap();
    if !live.is_some_and(|live| includes(&spec(&live), &spec(crd))) {
        let params = PatchParams::apply("redrive-tests").force();
        api.patch(name, &params, &Patch::Apply(crd)).await.unwrap();
        // The condition Established does not cover a changed schema, which is served a moment later.
        tokio::time::sleep(Duration::from_secs(2)).await;
    }
    let established = await_condition(api.clone(), name, conditions::is_crd_established());
    tokio::time::timeout(Duration::from_secs(240), established).await.unwrap().unwrap();
}

/// Whether `live` contains all fields of `wanted`. It may have more, because the API server adds defaults.
fn includes(live: &Value, wanted: &Value) -> bool {
    match (live, wanted) {
        (Value::Object(live), Value::Object(wanted)) => {
            wanted.iter().all(|(key, wanted)| live.get(key).is_some_and(|live| includes(live, wanted)))
        }
        (Value::Array(live), Value::Array(wanted)) => {
            live.len() == wanted.len() && live.iter().zip(wanted).all(|(live, wanted)| includes(live, wanted))
        }
        _ => live == wanted,
    }
}

/// Creates copies of the CRDs, in another API group and without their validation rules, and waits until they are
/// established.
pub async fn copy_definitions(client: &Client, group: &str) {
    let api = Api::<CustomResourceDefinition>::all(client.clone());
    for crd in crds::all() {
        let mut copy = serde_json::to_value(crd).unwrap();
        forget_rules(&mut copy);
        let name = format!("{}.{group}", copy["spec"]["names"]["plural"].as_str().unwrap());
        copy["metadata"]["name"] = name.clone().into();
        copy["spec"]["group"] = group.into();
        copy["spec"]["names"]["shortNames"] = serde_json::Value::Null;
        copy["spec"]["names"]["categories"] = serde_json::Value::Null;
        let copy: CustomResourceDefinition = serde_json::from_value(copy).unwrap();
        api.create(&PostParams::default(), &copy).await.unwrap();
        let established = await_condition(api.clone(), &name, conditions::is_crd_established());
        tokio::time::timeout(Duration::from_secs(240), established).await.unwrap().unwrap();
    }
}

/// Deletes the CRDs that `copy_definitions` created.
pub async fn remove_definitions(client: &Client, group: &str) {
    let api = Api::<CustomResourceDefinition>::all(client.clone());
    for crd in crds::all() {
        let name = format!("{}.{group}", crd.spec.names.plural);
        // The copies may not exist.
        let _ = api.delete(&name, &Default::default()).await;
    }
}

fn forget_rules(schema: &mut serde_json::Value) {
    match schema {
        serde_json::Value::Object(members) => {
            members.remove("x-kubernetes-validations");
            members.values_mut().for_each(forget_rules);
        }
        serde_json::Value::Array(items) => items.iter_mut().for_each(forget_rules),
        _ => {}
    }
}
