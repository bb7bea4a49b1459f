//! `redrive import -f`.

use serde_json::json;

use super::*;

#[rstest]
#[tokio::test]
async fn broker_and_vhost_exports_give_the_same_manifests_as_a_live_import(
    #[values(Version::V43, Version::V40)] version: Version,
) {
    in_vhost(version, "import-file", async |v| {
        for (work, dlq) in [("größe", "größe.dlq"), ("mails", "mails.dlq")] {
            let route =
                [("x-dead-letter-exchange", "amq.direct".into()), ("x-dead-letter-routing-key", work.into())];
            v.queue(work, QueueType::Classic, route).await;
            v.queue(dlq, QueueType::Quorum, []).await;
            bind(&v.channel, "amq.direct", dlq, work).await;
        }
        let lifted =
            json!({"pattern": "^mails", "apply-to": "quorum_queues", "definition": {"delivery-limit": -1}});
        v.raw("PUT", &format!("/operator-policies/{}/lifted", v.name), Some(lifted)).await;
        let live = import(&v, &["--external"]);
        assert_eq!(live.err.matches("20 deliveries").count(), 1, "{}", live.err);
        assert!(live.out.contains("name: grosse\n") && !live.out.contains("managed retries"), "{}", live.out);
        // A file does not show whether reads are safe.
        assert_eq!(live.out.matches("survey: true").count(), 1, "{}", live.out);
        let without_survey = live.out.replace("    survey: true\n", "");
        for path in ["/definitions".to_owned(), format!("/definitions/{}", v.name)] {
            // The export of a whole broker can fail while another test deletes its vhost.
            let mut export = (0, String::new());
            eventually("an export", async || {
                export = v.raw("GET", &path, None).await;
                export.0 == 200
            })
            .await;
            let arguments = ["import", "-f", "-", "--external", "--vhost", &v.name, "-n", "shop"];
            let file = redrive(&arguments, &format!("\u{feff}{}\r\n", export.1));
            assert_eq!((file.code, &file.out, &file.err), (0, &without_survey, &live.err), "{path}");
        }
    })
    .await;
}
