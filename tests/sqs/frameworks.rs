//! The round trip with real Celery: fail, search, edit, replay, succeed.

use std::fs::{self, File};
use std::process::{Child, Command};

use redrive_testkit::aws;
use redrive_testkit::patience::eventually;
use redrive_testkit::sqs::{Counts, REGION};

use crate::orders::Orders;
use crate::printed::Printed;

const PYTHON_FRAMEWORKS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/frameworks/python");

fn celery_command(orders: &Orders) -> Command {
    let mut command = Command::new(format!("{PYTHON_FRAMEWORKS}/run"));
    aws::isolate(&mut command)
        .env("AWS_ACCESS_KEY_ID", orders.sqs.admin().access_key)
        .env("AWS_REGION", REGION)
        .current_dir(&orders.directory)
        .arg("celery-sqs");
    command
}

struct CeleryWorker<'a> {
    orders: &'a Orders,
    process: Child,
}

impl<'a> CeleryWorker<'a> {
    fn start(orders: &'a Orders) -> Self {
        let directory = orders.directory.path();
        let source = format!("{PYTHON_FRAMEWORKS}/standalone/celery-sqs/app.py");
        fs::copy(source, directory.join("app.py")).unwrap();
        let log = File::create(directory.join("log")).unwrap();
        let process = celery_command(orders).stdout(log.try_clone().unwrap()).stderr(log).spawn().unwrap();
        Self { orders, process }
    }

    fn read_file(&self, file: &str) -> String {
        fs::read_to_string(self.orders.directory.path().join(file)).unwrap_or_default()
    }

    /// Waits until the work queue is empty, and exactly these orders are charged.
    async fn wait_for_results(&mut self, charged: &[&str], dead_letters: u64) {
        let orders = self.orders;
        let expected_counts = [0, dead_letters].map(|visible| Counts { visible, hidden: 0 });
        eventually("the worker handles the tasks", async || {
            assert_eq!(self.process.try_wait().unwrap(), None, "the worker has ended");
            let counts = [orders.sqs.counts(orders.queue).await, orders.sqs.counts(orders.dlq).await];
            let text = self.read_file("charged");
            let mut lines = Vec::from_iter(text.lines());
            lines.sort_unstable();
            if counts == expected_counts && lines == charged {
                Ok(())
            } else {
                Err(format!("{counts:?}, charged {lines:?}"))
            }
        })
        .await;
    }
}

impl Drop for CeleryWorker<'_> {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
        if std::thread::panicking() {
            eprintln!("the worker's log:\n{}", self.read_file("log"));
        }
    }
}

#[tokio::test]
#[ignore = "make frameworks"]
async fn celery_task_is_found_by_its_arguments_and_succeeds_after_a_patch() {
    let orders = Orders::create().await;
    // The worker needs time to delete a successful task, even on a busy machine.
    orders.sqs.set_attributes(orders.queue, &[("VisibilityTimeout", "15")]).await;
    let mut worker = CeleryWorker::start(&orders);
    // Two orders have no currency. The third order fails until there are exchange rates.
    Printed::of(celery_command(&orders).arg("publish")).succeeds();
    worker.wait_for_results(&[], 3).await;

    let by_key = ["--message-key=/1/orderId", "--search=orderId=order-3"];
    for flags in [&["--search=globex"][..], &by_key[..]] {
        let report = orders.inspect(flags);
        assert_eq!(report["search"]["matches"], 1, "{report}");
    }

    let expression = r#"--expression=bodyType("/1/currency") == "missing""#;
    let patch = r#"--patch=[{"op":"add","path":"/1/currency","value":"EUR"}]"#;
    let flags = [expression, patch, "--archive=archive.jsonl", "--yes", "--wait-for-returns=0s"];
    orders.run("replay", &flags).succeeds();
    worker.wait_for_results(&["acme order-1 EUR", "globex order-2 EUR"], 1).await;

    fs::write(orders.directory.path().join("exchange-rates"), "").unwrap();
    orders.replay(&by_key).succeeds();
    worker.wait_for_results(&["acme order-1 EUR", "globex order-2 EUR", "initech order-3 USD"], 0).await;
}
