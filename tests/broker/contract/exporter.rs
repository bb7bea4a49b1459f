//! The series of RabbitMQ's exporter that alerts and dashboards use, as listed in `docs/reference/metrics.md`.

use std::collections::BTreeSet;

use reqwest::Url;
use rstest::rstest;
use serde_json::Value;

use crate::support::Version::{self, V40, V43};
use crate::support::*;

/// The path and the series of each exporter endpoint in `docs/reference/metrics.md`.
fn documented() -> Vec<(String, BTreeSet<String>)> {
    let page = include_str!("../../../docs/reference/metrics.md");
    let rows = page.lines().filter(|line| line.starts_with("| `/metrics"));
    let quoted = |row: &str| row.split('`').skip(1).step_by(2).map(str::to_owned).collect::<Vec<_>>();
    let row = |row: &str| {
        let mut words = quoted(row);
        let path = words.remove(0);
        (path, words.into_iter().filter(|word| word.starts_with("rabbitmq_")).collect())
    };
    rows.map(row).collect()
}

#[rstest]
#[case::on_4_3(V43)]
#[case::differs_on_4_0(V40)]
#[tokio::test]
async fn exporter_serves_every_documented_series(#[case] version: Version) {
    let uri = std::env::var(format!("REDRIVE_BROKER_{}_URI", version.series())).unwrap();
    in_vhost(version, "exporter", async |v| {
        let (_, overview) = v.raw("GET", "/overview", None).await;
        let overview: Value = serde_json::from_str(&overview).unwrap();
        let listeners = overview["listeners"].as_array().unwrap();
        let exporter = listeners.iter().find(|one| one["protocol"] == "http/prometheus").unwrap();
        let uri = Url::parse(&uri).unwrap();
        let documented = documented();
        assert_eq!(documented.len(), 3, "{documented:?}");
        for (path, series) in documented {
            let url = format!("http://{}:{}{path}", uri.host_str().unwrap(), exporter["port"]);
            let text = reqwest::get(url).await.unwrap().text().await.unwrap();
            // RabbitMQ 4.3 no longer exports this alarm.
            let gone = |name: &str| version == V43 && name == "rabbitmq_alarms_file_descriptor_limit";
            let missing: Vec<_> = series
                .into_iter()
                .filter(|name| !text.contains(&format!("# TYPE {name} ")) && !gone(name))
                .collect();
            assert!(missing.is_empty(), "{path} of {version:?} lacks {missing:?}");
        }
    })
    .await;
}
