//! The consumers, streams and subjects that would get a replayed message, although it has not failed there.

use redrive_dead_letter::nats::format::desired::republishes_to_redrive;
use redrive_dead_letter::nats::format::{
    ConsumerInfo, ConsumerName, StreamInfo, is_literal_subject, subjects_overlap,
};
use redrive_dead_letter::nats::outgoing::OutgoingSubjects;
use redrive_topology::finding_code::FindingCode;
use redrive_topology::routes::notes::list_names;

use super::ConsumerTarget;
use crate::exits::{ExitQuery, TargetExit};
use crate::settings::setting_names::NamedSetting;

#[derive(Clone, Debug)]
pub struct OtherReceiver {
    noun: &'static str,
    name: String,
    filters: Vec<String>,
}

impl OtherReceiver {
    /// No filter and an empty one both match everything.
    fn new(noun: &'static str, name: &str, mut filters: Vec<&str>) -> Self {
        if filters.is_empty() || filters.contains(&"") {
            filters = vec![">"];
        }
        Self { noun, name: name.to_owned(), filters: filters.into_iter().map(str::to_owned).collect() }
    }

    fn receives_any(&self, subjects: &[String]) -> bool {
        self.filters.iter().any(|filter| subjects.iter().any(|subject| subjects_overlap(filter, subject)))
    }
}

/// `consumers` are those of the target's stream, and `streams` those of its account.
pub fn list_other_receivers(
    name: &ConsumerName,
    consumers: &[ConsumerInfo],
    streams: &[StreamInfo],
) -> Vec<OtherReceiver> {
    let mut others = Vec::new();
    for consumer in consumers.iter().filter(|consumer| consumer.name != name.consumer()) {
        others.push(OtherReceiver::new("consumer", &consumer.name, consumer.config.filters()));
    }
    for stream in streams.iter().map(|stream| &stream.config) {
        for source in
            stream.mirror.iter().chain(&stream.sources).filter(|source| source.name == name.stream())
        {
            let filters = match source.filter_subject.as_str() {
                "" => source.subject_transforms.iter().map(|transform| transform.src.as_str()).collect(),
                filter => vec![filter],
            };
            others.push(OtherReceiver::new("stream", &stream.name, filters));
        }
    }
    others
}

/// `stream` must be read before its `consumers`. `None` if another stream follows it, whose position is unknown.
pub fn find_settled_sequence(
    stream: &StreamInfo,
    consumers: &[ConsumerInfo],
    others: &[OtherReceiver],
) -> Option<u64> {
    let busy = consumers.iter().filter(|consumer| consumer.num_pending + consumer.num_ack_pending > 0);
    let sequence = busy.map(|consumer| consumer.ack_floor.stream_seq).fold(stream.state.last_seq, u64::min);
    others.iter().all(|other| other.noun == "consumer").then_some(sequence)
}

impl ConsumerTarget {
    pub(super) fn check_fanout(&self, query: &ExitQuery, subjects: &OutgoingSubjects) -> Option<TargetExit> {
        let builder = self.stream_exits(query);
        let allow = query.names.name(NamedSetting::ALLOW_FANOUT);
        let others = match &self.context.others {
            Ok(others) => others,
            Err(why) => {
                let cause = "may have other consumers, which would get the messages too";
                return Some(builder.refuse(
                    FindingCode::TargetFanout,
                    cause,
                    &format!("{why}, or use {allow}"),
                ));
            }
        };
        let config = &self.stream.config;
        let rule = config.republish.as_ref().filter(|_| !republishes_to_redrive(&self.name, config));
        let republished =
            rule.map(|rule| OtherReceiver::new("republish subject", &rule.dest, vec![&rule.src]));
        let published = self.published_subjects(subjects);
        let reached =
            Vec::from_iter(others.iter().chain(&republished).filter(|other| other.receives_any(&published)));
        if reached.is_empty() {
            return None;
        }
        let repair = match reached.iter().find(|other| other.filters == [">"]) {
            Some(OtherReceiver { name, .. }) => format!("use {allow}, because {name:?} has no filter"),
            None => format!(
                "name a subject that only {:?} receives in the pipeline's broker.nats.replaySubject, or use {allow}",
                self.name.consumer()
            ),
        };
        let cause = format!("also delivers replayed messages to {}", describe_receivers(&reached));
        Some(builder.refuse(FindingCode::TargetFanout, &cause, &repair))
    }

    /// Filters that match everything that the run adds to the stream.
    pub(super) fn published_subjects(&self, subjects: &OutgoingSubjects) -> Vec<String> {
        if let Some(subject) = self.stored_replay_subject() {
            return vec![subject];
        }
        subjects
            .filters()
            .filter(|filter| !is_literal_subject(filter) || self.reaches_consumer(filter))
            .cloned()
            .collect()
    }
}

fn describe_receivers(receivers: &[&OtherReceiver]) -> String {
    let kinds = receivers.chunk_by(|first, second| first.noun == second.noun).map(|kind| {
        let plural = if kind.len() > 1 { "s" } else { "" };
        format!("the {}{plural} {}", kind[0].noun, list_names(kind.iter().map(|receiver| &receiver.name)))
    });
    Vec::from_iter(kinds).join(" and ")
}
