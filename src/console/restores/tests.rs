use http::{Request, Response};
use kube::client::Body;
use redrive_resources::{OidcAccount, ReplayFrom, RetryPipeline};
use serde_json::json;

use super::*;
use crate::actions::access::cluster::Connected;
use crate::console::team::QueueAccess;

fn upload(user: &str) -> Arc<ConsoleRestore> {
    upload_to("shop", user)
}

fn upload_to(namespace: &str, user: &str) -> Arc<ConsoleRestore> {
    let service = tower::service_fn(|_: Request<Body>| async { Err::<Response<Body>, _>("no API server") });
    let client = kube::Client::new(service, "shop");
    let spec = json!({"broker": {"secretRef": {"name": "rabbit"}}, "source": {"queue": {"name": "orders"}}});
    let mut pipeline = RetryPipeline::new("orders", serde_json::from_value(spec).unwrap());
    pipeline.metadata.namespace = Some(namespace.to_owned());
    pipeline.metadata.uid = Some(namespace.to_owned());
    let source = QueueSource::Pipeline {
        cluster: Arc::new(Connected { client: client.clone(), namespace: "shop".to_owned() }),
        pipeline: Arc::new(pipeline),
        from: ReplayFrom::DeadLetter {},
        access: QueueAccess::Local,
    };
    let phase = RestorePhase::Checked(UploadedExport(Arc::default()));
    Arc::new(ConsoleRestore {
        id: String::new(),
        source,
        queue: String::new(),
        requester: Some(TeamUser {
            account: OidcAccount::default(),
            name: user.to_owned(),
            groups: Vec::new(),
            client,
        }),
        request: ConsoleRestoreRequest::default(),
        sha256: String::new(),
        mebibytes: 8,
        messages: 1,
        samples: Vec::new(),
        origins: Default::default(),
        state: Mutex::new(RestoreState {
            phase,
            restored: 0,
            may_have_published: false,
            warnings: Vec::new(),
            approver: None,
            unpublished: None,
        }),
    })
}

#[tokio::test]
async fn file_that_is_sent_twice_and_confirmed_twice_starts_once() {
    let restores = ConsoleRestores::default();
    let uploads = ["ann", "ann"].map(upload);
    uploads.iter().for_each(|restore| restores.add(restore.clone()).unwrap());
    assert_eq!([0, 1, 1].map(|index| uploads[index].state().phase.start().is_some()), [false, true, false]);
}

#[tokio::test(start_paused = true)]
async fn files_in_memory_are_limited_in_size_and_time() {
    let restores = ConsoleRestores::default();
    let accepted = ["ann", "ben", "cleo", "dan"].map(|user| restores.add(upload(user)).is_ok());
    assert_eq!(accepted, [true, true, true, false]);
    let elsewhere = ["a", "b", "c", "d"].map(|namespace| restores.add(upload_to(namespace, "ann")).is_ok());
    assert_eq!(elsewhere, [true, true, true, false]);
    tokio::time::sleep(2 * UPLOAD_LIFETIME).await;
    (0..MAX_LISTED).for_each(|_| restores.add(upload("dan")).unwrap());
    assert_eq!(restores.recent.lock().len(), MAX_LISTED);
}
