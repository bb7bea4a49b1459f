//! The warning of a plan whose messages have just failed.

use redrive_dead_letter::kept::OriginalsPlace;
use redrive_topology::finding_code::FindingCode;
use serde_json::json;

use super::harness::{BrokerFixture, MemoryFixture, TestReplay, orders};

#[tokio::test(start_paused = true)]
async fn warning_gives_the_last_failure_and_allows_for_a_fix() {
    let fixture = MemoryFixture::new();
    fixture.dead_letter(orders(0..5)).await;

    let findings = TestReplay::plan(&fixture, json!({})).await.plan.shown.findings;

    let text = &findings.iter().find(|finding| finding.code == FindingCode::StillFailing).unwrap().message;
    assert!(text.starts_with("failed as recently as 20"), "{text}");
    assert!(text.ends_with("5 of the selected messages may fail again, unless the cause is fixed"), "{text}");
}

#[tokio::test(start_paused = true)]
async fn replay_that_keeps_its_originals_gets_the_warning_too() {
    let fixture = MemoryFixture::new();
    fixture.dead_letter(orders(0..5)).await;
    let mut run = TestReplay::to_settings(&*fixture.client(), &fixture, &json!({}));
    run.originals = Some(OriginalsPlace { queue: "originals".to_owned(), retention: None, max_bytes: None });

    let findings = TestReplay::plan_run(fixture.client(), run).await.unwrap().plan.shown.findings;

    assert!(findings.iter().any(|finding| finding.code == FindingCode::StillFailing), "{findings:?}");
}
