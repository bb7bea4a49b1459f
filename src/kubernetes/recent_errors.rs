//! Reads the errors that consumers have reported for the messages that are still retrying.

use std::time::Duration;

use jiff::Timestamp;
use redrive_brokers::interface::{Broker, LockPolicy, MessageVisitor, OpenOptions, ScanError};
use redrive_dead_letter::cause::row::CauseRow;
use redrive_dead_letter::message::Message;
use redrive_dead_letter::pipeline_queues::PipelineQueues;
use redrive_dead_letter::time::{TimestampExt, to_epoch_seconds};
use redrive_resources::RetryPipeline;
use redrive_worker::clock;
use redrive_worker::survey::SurveyCounter;

pub(crate) const MAX_RECENT_CAUSES: usize = 5;
/// Each reader holds the queue only for a moment.
const LOCK_WAIT: Duration = Duration::from_secs(2);
/// For the clocks of consumers, and for the time that a message waits in the work queue.
const AGE_MARGIN: Duration = Duration::from_secs(60);

/// The most frequent cause first. Each count is that of the samples. Empty if the pipeline keeps no recent errors.
pub(crate) async fn read_recent_errors(
    pipeline: &RetryPipeline,
    broker: &dyn Broker,
) -> Result<Vec<CauseRow>, ScanError> {
    let Some(name) = pipeline.recent_errors_queue() else { return Ok(Vec::new()) };
    let options = OpenOptions {
        lock_policy: LockPolicy::IfPermitted,
        lock_wait: LOCK_WAIT,
        ..OpenOptions::new("redrive recent errors", pipeline.spec.reader_options())
    };
    let samples = broker.read_recent_errors(pipeline.spec.vhost(), &name, options).await?;
    Ok(to_causes(pipeline, samples, clock::now()))
}

/// An error that is older than the longest delay belongs to no retrying message.
fn to_causes(pipeline: &RetryPipeline, samples: Vec<Message>, now: Timestamp) -> Vec<CauseRow> {
    let max_age = pipeline.longest_delay().unwrap_or_default() + AGE_MARGIN;
    let oldest = to_epoch_seconds(now.minus(max_age));
    let frameworks = pipeline.frameworks();
    let mut counter = SurveyCounter::new(PipelineQueues::default(), frameworks.clone());
    let recent = samples.into_iter().filter(|sample| frameworks.recorded_time(sample) >= Some(oldest));
    recent.for_each(|sample| counter.visit(sample));
    let mut rows = counter.statistics.cause_rows();
    rows.truncate(MAX_RECENT_CAUSES);
    for row in &mut rows {
        // The queue drops its oldest samples, so the operator can have seen an earlier one.
        let known = pipeline.recent_causes().iter().find(|known| known.id == row.id);
        row.period.first_seen =
            row.period.first_seen.into_iter().chain(known.map(|known| known.since.0)).min();
    }
    rows
}

#[cfg(test)]
mod tests {
    use redrive_dead_letter::message::{HeaderValue, Properties};
    use serde_json::json;

    use super::*;

    const NOW: i64 = 1_800_000_000;

    fn sample(error: &str, age: i64) -> Message {
        let headers = [("x-error-type", error.into()), ("x-error-time", HeaderValue::I64(NOW - age))];
        let headers = Some(headers.into_iter().map(|(name, value)| (name.to_owned(), value)).collect());
        Message { properties: Properties { headers, ..Properties::default() }, ..Message::default() }
    }

    #[test]
    fn causes_leave_out_old_errors_and_keep_the_first_time_of_the_status() {
        let spec = json!({"broker": {"secretRef": {"name": "r"}}, "source": {"queue": {"name": "orders"}}});
        let mut pipeline = RetryPipeline::new("orders", serde_json::from_value(spec).unwrap());
        let samples = || vec![sample("Timeout", 700), sample("KeyError", 600), sample("KeyError", 5)];
        let first_seen = |pipeline: &RetryPipeline| {
            let [row] = to_causes(pipeline, samples(), Timestamp::constant(NOW, 0)).try_into().unwrap();
            (row.id, NOW - row.period.first_seen.unwrap().as_second())
        };

        let (id, age) = first_seen(&pipeline);
        let since = jiff::Timestamp::from_second(NOW - 900).unwrap();
        let status = json!({"recentErrors": {"causes": [{"id": id, "summary": "KeyError", "since": since}]}});
        pipeline.status = serde_json::from_value(status).unwrap();

        assert_eq!([age, first_seen(&pipeline).1], [600, 900]);
    }
}
