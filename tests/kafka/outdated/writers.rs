//! Writers whose dead letters name another place than the first position: a retry topic, or a replayed copy.

use redrive_testkit::kafka::TestRecord;
use rstest::rstest;

use crate::orders::Orders;

/// As an application's own code, which writes only the headers of the last failure.
fn without_headers(record: TestRecord) -> TestRecord {
    TestRecord { headers: Vec::new(), ..record }
}

impl Orders {
    /// The new records of the work topic that end with `!` fail there, and then in `retry`.
    async fn fail_twice(&self, retry: &str, first: usize, forward: fn(TestRecord) -> TestRecord) {
        let before = self.kafka.records(retry).await.len();
        let work = self.kafka.records(&self.topic).await.into_iter().skip(first);
        let failed = work.filter(|record| record.text().ends_with('!'));
        let retried = Vec::from_iter(failed.map(|record| self.failed_in(&self.billing, record)));
        self.kafka.produce(retry, &retried).await;
        let letters = self.kafka.records(retry).await.into_iter().skip(before).map(|record| {
            forward(record).failed_in_spring(retry, &self.billing, "java.io.IOException", "no answer")
        });
        self.kafka.produce(&self.dlt, &Vec::from_iter(letters)).await;
    }

    /// Only the dead letter of `moved` is outdated.
    async fn with_retry_topic(suffix: &str, forward: fn(TestRecord) -> TestRecord) -> (Self, String) {
        let orders = Self::undecided(&[]).await;
        let retry = format!("{}-{suffix}", orders.topic);
        orders.kafka.create_topic(&retry, 1, &[]).await;
        let work = ["moved=a!", "twice=a!", "twice=b!", "moved=b"].map(super::to_record);
        orders.kafka.produce(&orders.topic, &work).await;
        orders.fail_twice(&retry, 0, forward).await;
        (orders, retry)
    }

    async fn fail_without_headers(&self, first: usize) {
        let failed = self.kafka.records(&self.topic).await.into_iter().skip(first);
        let letters = failed.map(|record| self.failed_in(&self.billing, without_headers(record)));
        self.kafka.produce(&self.dlt, &Vec::from_iter(letters)).await;
    }
}

#[tokio::test]
async fn record_that_has_failed_in_a_retry_topic_is_compared_with_its_work_topic() {
    let (orders, retry) = Orders::with_retry_topic("retry", |record| record).await;
    let to = format!("--to=topic:{}", orders.topic);
    orders.plan(&[&to]).has("1 of 3 stays").has("precedes the record at offset 3");

    orders.replay(&[&to, "--message-id=0:2"]).succeeds();
    orders.fail_twice(&retry, 4, |record| record).await;
    orders.replay(&[&to, "--outdated=exclude"]).succeeds().has("1 record is left out");

    assert_eq!(orders.copies().await, ["twice=b!", "twice=a!", "twice=b!"]);
}

#[rstest]
#[tokio::test]
async fn record_that_names_only_its_retry_topic_is_unknown(#[values("retry", "later")] suffix: &str) {
    let (orders, _) = Orders::with_retry_topic(suffix, without_headers).await;

    orders.replay(&["--outdated=exclude"]).fails().has("3 that name only a retry topic");
}

#[tokio::test]
async fn plan_warns_that_another_target_has_no_common_order_with_the_work_topic() {
    let orders = super::customers(&[]).await;
    let target = format!("{}-replay", orders.topic);
    orders.kafka.create_topic(&target, 1, &[]).await;
    let warning = "can still overwrite a record that arrives while they wait there";

    orders.plan(&["--outdated=exclude", &format!("--to=topic:{target}")]).has(warning);
    orders.plan(&["--outdated=exclude"]).lacks(warning);
}

#[tokio::test]
async fn record_keeps_its_place_although_its_writer_drops_the_headers_of_each_replay() {
    let orders = Orders::undecided(&[]).await;
    orders.handle(&["k=a!", "k=b!", "k=c!"]).await;
    for first in [3, 4] {
        orders.replay(&["--limit=1"]).succeeds();
        orders.fail_without_headers(first).await;
    }

    orders.replay(&[]).succeeds().lacks("newer record");

    assert_eq!(orders.copies().await, ["k=a!", "k=a!", "k=a!", "k=b!", "k=c!"]);
}

#[tokio::test]
async fn dropped_headers_do_not_hide_the_position_of_a_record_that_was_replayed_to_a_retry_topic() {
    let orders = Orders::undecided(&[]).await;
    let retry = format!("{}-retry", orders.topic);
    orders.kafka.create_topic(&retry, 1, &[]).await;
    orders.handle(&["k=a!", "k=b"]).await;
    orders.replay(&[&format!("--to=topic:{retry}"), "--outdated=include"]).succeeds();
    let copy = without_headers(orders.kafka.records(&retry).await.remove(0));
    let letter = copy.failed_in_spring(&retry, &orders.billing, "java.io.IOException", "no answer");
    orders.kafka.produce(&orders.dlt, &[letter]).await;

    orders.plan(&[]).has("1 of 1 has a newer record");
}

#[tokio::test]
async fn replay_is_refused_if_the_records_of_a_key_would_return_to_different_topics() {
    let (orders, _) = Orders::with_retry_topic("retry", |record| record).await;
    orders.handle(&["twice=c!"]).await;
    let to = format!("--to topic:{}", orders.topic);

    orders.replay(&[]).fails().has("would lose their order").has(&to);
    orders.replay(&[&to.replace(' ', "="), "--search=key=twice"]).succeeds();

    assert_eq!(orders.copies().await, ["twice=a!", "twice=b!", "twice=c!"]);
}
