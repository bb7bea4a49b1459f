//! Message content in the AMQP client's logs, on a real broker: start one with `hack/dev up brokers` and name it with
//! `eval "$(hack/dev env)"`.
//!
//! The test needs its own process: the client logs from its own thread, which only a global subscriber observes.

use std::io::{self, Write};
use std::sync::{Arc, Mutex};

use lapin::BasicProperties;
use lapin::options::BasicPublishOptions;
use redrive_brokers::rabbitmq::is_loggable;
use tracing_subscriber::filter::{FilterExt as _, LevelFilter, filter_fn};
use tracing_subscriber::fmt::format::{DefaultFields, Format};
use tracing_subscriber::fmt::writer::BoxMakeWriter;
use tracing_subscriber::layer::SubscriberExt as _;
use tracing_subscriber::util::SubscriberInitExt as _;
use tracing_subscriber::{EnvFilter, Layer as _, Registry, fmt};

use crate::support::{Version, eventually, in_vhost};

const BODY: &str = "card 4929-1234-5678-9012";

/// Enables every log line with each kind of filter directive: level, module and span.
const ALL: &str = "trace,lapin=trace,lapin::returned_messages=trace,lapin::channels=trace,[io_loop]=trace";

#[derive(Clone, Default)]
struct Lines(Arc<Mutex<Vec<u8>>>);

impl Lines {
    fn text(&self) -> String {
        String::from_utf8_lossy(&self.0.lock().unwrap()).into_owned()
    }

    /// Whether the lines contain the body, as a string or as a list of byte values.
    fn show_the_body(&self) -> bool {
        let bytes: Vec<String> = BODY.bytes().map(|byte| byte.to_string()).collect();
        let text = self.text();
        text.contains(BODY) || text.contains(&bytes.join(", "))
    }
}

impl Write for Lines {
    fn write(&mut self, line: &[u8]) -> io::Result<usize> {
        self.0.lock().unwrap().write(line)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// A layer without ANSI colours, so that the test can search its output.
fn into(lines: &Lines) -> fmt::Layer<Registry, DefaultFields, Format, BoxMakeWriter> {
    let lines = lines.clone();
    fmt::layer().with_ansi(false).with_writer(BoxMakeWriter::new(move || lines.clone()))
}

#[tokio::test(flavor = "multi_thread")]
async fn log_filter_hides_the_body_of_a_returned_message() {
    let (asked, shown, warned) = (Lines::default(), Lines::default(), Lines::default());
    let layers = vec![
        into(&asked).with_filter(EnvFilter::new(ALL)).boxed(),
        into(&shown).with_filter(EnvFilter::new(ALL).and(filter_fn(is_loggable))).boxed(),
        into(&warned).with_filter(LevelFilter::WARN).boxed(),
    ];
    Registry::default().with(layers).init();
    in_vhost(Version::V43, "logs", async |vhost| {
        let options = BasicPublishOptions { mandatory: true, ..BasicPublishOptions::default() };
        let sent = vhost.channel.basic_publish(
            "".into(),
            "nowhere".into(),
            options,
            BODY.as_bytes(),
            BasicProperties::default(),
        );
        assert!(sent.await.unwrap().await.unwrap().is_ack());
        // The test proves nothing unless the client logs the body. The `warned` layer receives each event last.
        eventually("the client logs the body", async || asked.show_the_body() && warned.show_the_body())
            .await;
    })
    .await;
    // The client sometimes logs these lines when a connection and one of its channels close at the same time.
    tracing::error!(target: "lapin::channels", "Connection error");
    tracing::error!(target: "lapin::io_loop", "Connection error");
    assert!(asked.text().contains("Connection error") && !shown.text().contains("Connection error"));
    assert!(shown.text().contains("lapin::"), "lines of the client without bodies are seen");
    assert!(!shown.show_the_body(), "{}", shown.text());
}
