//! The output of `redrive diff -o definitions`, loaded by a broker that no operator manages.

use lapin::options::BasicRejectOptions;
use rstest::rstest;
use serde_json::Value;

use crate::command::{self, Ended, feed};
use crate::support::Version::{self, V40, V43, V313};
use crate::support::*;

fn definitions(v: &Vhost, version: Version) -> String {
    let manifest = format!(
        "apiVersion: redrive.dev/v1alpha1\nkind: RetryPipeline\nmetadata: {{name: orders}}\nspec:\n  \
             broker: {{secretRef: {{name: unused}}}}\n  vhost: {}\n  source:\n    queue: {{name: orders}}\n    \
             exchange: {{name: events, type: topic}}\n    bindings: [{{exchange: events, routingKey: created}}]\n  \
             retry: {{delays: [200ms, 300ms]}}\n",
        v.name
    );
    let number = &format!("{}.{}", &version.series()[..1], &version.series()[1..]);
    let arguments = ["diff", "-f", "-", "-o", "definitions", "--rabbitmq", number];
    let printed = Ended::from(feed(&mut command::redrive(&arguments), manifest));
    assert_eq!((printed.code, printed.err.as_str()), (0, ""));
    printed.out
}

async fn assert_retries(v: &Vhost) {
    assert!(matches!(v.publish("events", "created").await, Published::Routed));
    for _ in 0..3 {
        v.reject("orders").await;
    }
    // A requeue must not drop the dead letter.
    v.wait("orders.dlq").await.reject(BasicRejectOptions { requeue: true }).await.unwrap();
    v.wait_ready("orders.dlq", 1).await;
}

#[rstest]
#[case::on_4_3(V43)]
#[case::differs_on_4_0(V40)]
#[case::on_3_13(V313)]
#[tokio::test]
async fn a_broker_with_the_definitions_retries_and_then_keeps_the_message(#[case] version: Version) {
    in_vhost(version, "definitions", async |v| {
        let definitions: Value = serde_json::from_str(&definitions(&v, version)).unwrap();
        let (status, answer) = v.raw("POST", "/definitions", Some(definitions)).await;
        assert_eq!(status, 204, "{answer}");
        assert_retries(&v).await;
    })
    .await;
}

mod alone {
    use redrive_testkit::tls_listener::evaluate;

    use super::*;

    #[rstest]
    #[tokio::test]
    async fn a_broker_loads_the_definitions_at_its_start(#[values(V40, V43)] version: Version) {
        in_vhost(version, "definitions-boot", async |mut v| {
            let definitions: Value = serde_json::from_str(&definitions(&v, version)).unwrap();
            let restart = format!(
                "File = filename:join(rabbit:data_dir(), \"../definitions.json\"), ok = file:write_file(File, {:?}), \
                 ok = rabbit:stop(), application:set_env(rabbit, load_definitions, File), ok = rabbit:start(), \
                 application:unset_env(rabbit, load_definitions), file:delete(File).",
                definitions.to_string()
            );
            evaluate(version.series(), &restart);
(v.connection, v.channel) = open_channel(version, &v.name).await;
            assert_retries(&v).await;
        })
        .await;
    }
}
