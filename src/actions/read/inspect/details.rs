//! Collects what an inspection shows of each cause in addition to its counts: traits, headers and a trace. Pure.

use std::collections::{BTreeSet, HashMap};

use redrive_dead_letter::cause::header_spread::HeaderStatistics;
use redrive_dead_letter::framework::{FrameworkTable, counted_headers, is_body_copy};
use redrive_dead_letter::message::{HeaderValue, Message};
use redrive_dead_letter::payload::Payload;
use redrive_dead_letter::trace_link::{TraceUrl, trace_id};
use redrive_replay::inspection::body_traits::BodyStatistics;

use super::causes::{CauseReport, TraitReport};
use crate::actions::read::header_names::HeaderNameSample;

const MAX_TRACED_CAUSES: usize = 1_000;
const MAX_HIDDEN_HEADERS: usize = 10;

#[derive(Default)]
pub(super) struct CauseDetails {
    frameworks: FrameworkTable,
    visible_headers: BTreeSet<String>,
    shows_all_headers: bool,
    trace_url: Option<TraceUrl>,
    bodies: BodyStatistics,
    headers: HeaderStatistics,
    pub(super) header_names: HeaderNameSample,
    /// By cause id, the link of the first message that has a trace.
    traces: HashMap<String, String>,
}

impl CauseDetails {
    pub(super) fn new(
        visible_headers: &[String],
        trace_url: Option<TraceUrl>,
        frameworks: &FrameworkTable,
    ) -> Self {
        Self {
            visible_headers: visible_headers
                .iter()
                .cloned()
                .chain(counted_headers().map(str::to_owned))
                .collect(),
            headers: HeaderStatistics::new(frameworks.clone()),
            frameworks: frameworks.clone(),
            trace_url,
            ..Self::default()
        }
    }

    pub(super) fn with_all_headers(self, shows_all_headers: bool) -> Self {
        Self { shows_all_headers, ..self }
    }

    /// The application's headers that are shown only because the pipeline shows all.
    pub(super) fn unnamed_headers<'a>(
        &self,
        message: &'a Message,
    ) -> impl Iterator<Item = (&'a String, &'a HeaderValue)> {
        let headers = message.properties.iter_headers().take_while(|_| self.shows_all_headers);
        headers.filter(|(name, _)| {
            !self.visible_headers.contains(*name)
                && !is_body_copy(name)
                && !self.frameworks.is_failure_header_in(&message.origin, name)
        })
    }

    pub(super) fn add(&mut self, cause_id: &str, time: Option<u64>, message: &Message, with_body: bool) {
        if with_body {
            self.bodies.add(cause_id, &Payload::open(message, &self.frameworks));
        }

        let visible =
            self.visible_headers.iter().filter_map(|name| Some((name, message.properties.header(name)?)));
        let unnamed = Vec::from_iter(self.unnamed_headers(message));
        self.headers.add(cause_id, time, visible.chain(unnamed));
        self.header_names.add(message, &self.frameworks);
        if self.traces.len() < MAX_TRACED_CAUSES && !self.traces.contains_key(cause_id) {
            self.traces.extend(self.trace_link(message).map(|link| (cause_id.to_owned(), link)));
        }
    }

    pub(super) fn trace_link(&self, message: &Message) -> Option<String> {
        Some(self.trace_url.as_ref()?.link(&trace_id(message)?))
    }

    pub(super) fn hidden_headers(&self) -> Vec<String> {
        let hidden = self
            .header_names
            .names
            .difference(&self.visible_headers)
            .filter(|name| !self.shows_all_headers && !self.frameworks.is_failure_header(name));
        hidden.take(MAX_HIDDEN_HEADERS).cloned().collect()
    }

    pub(super) fn add_to_report(&self, cause: &mut CauseReport) {
        cause.headers = self.headers.spread_of_all(&cause.ids);
        cause.trace_url = cause.ids.iter().find_map(|id| self.traces.get(id)).cloned();
        if let [id] = cause.ids.as_slice() {
            cause.traits = self.bodies.traits(id).iter().map(TraitReport::new).collect();
        }
    }
}
