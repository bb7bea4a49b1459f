//! `redrive console --broker kafka://…`, as a browser without JavaScript uses it.

use std::io::{BufRead as _, BufReader};
use std::process::{Child, Command, Stdio};

use regex::Regex;
use reqwest::header::{CONTENT_TYPE, COOKIE, LOCATION, ORIGIN, SET_COOKIE};

use crate::incident::{Incident, TIMEOUT_TEXT, assert_has, assert_kafka_words};
use crate::kafka::TestRecord;
use crate::patience::eventually;

pub(crate) struct Console {
    process: Child,
    client: reqwest::Client,
    origin: String,
    cookie: String,
}

impl Console {
    async fn start(incident: &Incident) -> Self {
        Self::spawn(incident.on_broker("console --allow-writes")).await
    }

    pub(crate) async fn spawn(mut command: Command) -> Self {
        let _ = rustls::crypto::aws_lc_rs::default_provider().install_default();
        let mut console = Self {
            process: command.stdout(Stdio::piped()).spawn().unwrap(),
            client: reqwest::Client::builder()
                .no_proxy()
                .redirect(reqwest::redirect::Policy::none())
                .build()
                .unwrap(),
            origin: String::new(),
            cookie: String::new(),
        };
        let line = BufReader::new(console.process.stdout.as_mut().unwrap()).lines().next().unwrap().unwrap();
        let response = console.client.get(find(&line, r"http://\S+")).send().await.unwrap();
        console.origin = find(&line, "http://[^/]+");
        console.cookie = find(response.headers()[SET_COOKIE].to_str().unwrap(), "[^;]+");
        console
    }

    pub(crate) async fn page_with(&self, path: &str, wanted: &str) -> String {
        eventually(wanted, async || {
            let request = self.client.get(format!("{}{path}", self.origin)).header(COOKIE, &self.cookie);
            let page = request.send().await.unwrap().text().await.unwrap();
            if page.contains(wanted) { Ok(page) } else { Err(page) }
        })
        .await
    }

    /// Returns the path of the next page.
    async fn submit(&self, path: &str, form: &str) -> String {
        let request = self
            .client
            .post(format!("{}{path}", self.origin))
            .header(COOKIE, &self.cookie)
            .header(ORIGIN, &self.origin);
        let request = request.header(CONTENT_TYPE, "application/x-www-form-urlencoded").body(form.to_owned());
        request.send().await.unwrap().headers()[LOCATION].to_str().unwrap().to_owned()
    }
}

impl Drop for Console {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

fn find(text: &str, pattern: &str) -> String {
    Regex::new(pattern).unwrap().find(text).expect(text).as_str().to_owned()
}

#[tokio::test]
async fn console_shows_causes_and_replays_to_several_groups_only_on_request() {
    let incident = Incident::new().await;
    for group in ["billing", "shipping"] {
        incident.kafka.consume(&incident.kafka.name(group), &incident.work_topic, None).await;
    }
    let console = Console::start(&incident).await;
    let topic = format!("/queues/-/{}", incident.dead_letter_topic);
    console.page_with("/", &topic).await;
    let list = console.page_with(&topic, "6 records read").await;
    assert_kafka_words(&list);
    assert!(!list.contains("frameworkHeaders") && !list.contains("No known header"), "{list}");
    for kind in ["causes", "messages"] {
        assert_kafka_words(
            &console.page_with(&find(&list, &format!(r"{topic}/{kind}/\w+")), TIMEOUT_TEXT).await,
        );
    }
    let form = format!("{topic}/replay");
    assert_kafka_words(&console.page_with(&format!("{form}?to=discard"), "A discard erases nothing").await);
    assert_kafka_words(&console.page_with(&form, "allow_fanout").await);
    let fields = "name=replay&select=%7B%7D&rate=10&justification=fixed";
    console.page_with(&console.submit(&form, fields).await, "Refused").await;
    let run = console.submit(&form, &format!("{fields}&allow_fanout=true")).await;
    assert_kafka_words(&console.page_with(&run, "Start: replay 6 records").await);
    console.submit(&run, "action=Start").await;
    assert_kafka_words(&console.page_with(&run, "Back to the topic").await);
    assert_eq!(incident.replayed().await, 6);
    console.page_with(&topic, "6 that the ledger lists").await;
}

#[tokio::test]
async fn console_suggests_unknown_headers_and_counts_records_without_a_topic() {
    let incident = Incident::new().await;
    let record = TestRecord::new("own").header("lastError", "no stock").header("src.topic", "orders");
    incident.kafka.produce(&incident.dead_letter_topic, &[record]).await;
    let console = Console::start(&incident).await;

    let page =
        console.page_with(&format!("/queues/-/{}", incident.dead_letter_topic), "7 records read").await;

    assert_has(&page, "frameworkHeaders:\n  errorMessage: lastError\n  workQueue: src.topic");
    assert_has(&page, "No known header names the work topic of 1 record.");
}
