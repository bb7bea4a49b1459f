//! Stores a pipeline's run marks in numbered tags of its dead-letter queue.

use std::collections::HashMap;

use super::SqsClient;
use super::call::AwsCall;
use super::retry::call_with_retries;
use crate::interface::{BrokerError, RunMarks};

const MAX_TAG_VALUE: usize = 256;

fn tag_key(number: usize) -> String {
    format!("redrive.dev/finished-replays-{number}")
}

impl SqsClient {
    pub(crate) async fn read_run_marks(&self, queue: &str) -> Result<RunMarks, BrokerError> {
        let (sqs, url) = self.locate(queue).await?;
        let request = sqs.list_queue_tags().queue_url(url);
        let answer = call_with_retries(|| Box::pin(request.clone().send())).await;
        let mut tags = answer
            .map_err(|failure| self.explain(AwsCall::ListTags(queue), failure))?
            .tags
            .unwrap_or_default();
        Ok((0..)
            .map_while(|number| tags.remove(&tag_key(number)))
            .fold(RunMarks::default(), |marks, text| marks.with_text(&text)))
    }

    pub(crate) async fn write_run_marks(&self, queue: &str, marks: &RunMarks) -> Result<(), BrokerError> {
        let text = marks.to_text();
        // A full tag has 24 whole marks, so each tag can be read alone.
        let values =
            text.as_bytes().chunks(MAX_TAG_VALUE).map(|value| String::from_utf8_lossy(value).into_owned());
        let tags = HashMap::from_iter((0..).map(tag_key).zip(values));
        let (sqs, url) = self.locate(queue).await?;
        let request = sqs.tag_queue().queue_url(url).set_tags(Some(tags));
        let answer = call_with_retries(|| Box::pin(request.clone().send())).await;
        answer.map(drop).map_err(|failure| self.explain(AwsCall::Tag(queue), failure))
    }
}
