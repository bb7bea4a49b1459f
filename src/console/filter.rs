//! The filter in a page's URL: the rows that it shows, and the `select` that replays them.

mod error;

use std::collections::{BTreeMap, BTreeSet};

use jiff::Timestamp;
use redrive_dead_letter::cause;
use redrive_dead_letter::cause::MAX_SELECTED_CAUSES;
use redrive_dead_letter::message::fingerprint::Fingerprint;
use redrive_dead_letter::time::TimestampExt;
use redrive_replay::inspection::body_traits::BodyTrait;
use redrive_replay::inspection::search::TextSearch;
use redrive_replay::selection::Criteria;
use redrive_replay::settings::RunFence;
use redrive_resources::{
    Category, DlqReplaySpec, Duration, MAX_SELECTED_FINGERPRINTS, ReplayFrom, ReplayTo, Selection,
    TargetQueue, Time,
};
use redrive_topology::formatting::shell_word;
use serde::{Deserialize, Serialize};

pub(super) use self::error::FilterError;
use super::error::PageError;
use super::index::{ContentQuery, MAX_HEADER_BYTES, MessageIndex, MessageRow};

pub(super) const NEWEST_FIRST: &str = "newest";
/// The maximum number of fingerprints in a command.
const MAX_FLAGS: usize = 50;

/// A selection, and what a page has shown of it.
#[derive(Debug, Default)]
pub(super) struct ShownSelection {
    pub(super) select: Selection,
    /// `None` if the queue was not read.
    pub(super) count: Option<usize>,
    /// The error of the first message.
    pub(super) example: Option<String>,
}

/// The query parameters of a filter. An empty field does not filter, because a form sends all its fields.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(super) struct MessageFilter {
    /// `parking-lot` or `quarantine:CATEGORY`, instead of the dead-letter queue.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub(super) from: String,
    /// Comma-separated ids of causes or variants.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub(super) cause: String,
    /// A substring of any permitted field, case-insensitive.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub(super) text: String,
    /// Whether the text matches only as a whole word.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(super) whole: bool,
    /// A [`BodyTrait`].
    #[serde(skip_serializing_if = "String::is_empty")]
    pub(super) body: String,
    /// `NAME=VALUE`.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub(super) header: String,
    #[serde(skip_serializing_if = "String::is_empty")]
    pub(super) id: String,
    /// The id of a message group.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub(super) group: String,
    /// Comma-separated fingerprints. Each matches one message, even if the queue has identical messages.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub(super) fingerprint: String,
    #[serde(skip_serializing_if = "String::is_empty")]
    pub(super) newer: String,
    #[serde(skip_serializing_if = "String::is_empty")]
    pub(super) older: String,
    /// The order of the causes.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub(super) sort: String,
    /// The offset of the first cause that is shown.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) cause_start: Option<usize>,
    /// [`NEWEST_FIRST`] reverses the list of messages.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub(super) order: String,
    /// The offset of the first message that is shown.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) start: Option<usize>,
    /// For a new replay or an export: the scan that the page has shown.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) scan: Option<i64>,
    /// For a new replay or an export: the time from which the page has counted ages.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) at: Option<Timestamp>,
    /// For a new replay: `parking-lot`, `origin` or `discard`, instead of the work queue.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub(super) to: String,
    /// For a new replay: the test replay whose selection it continues.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub(super) after: String,
}

impl MessageFilter {
    /// The URL of the page at `path` with this filter.
    pub(super) fn address(&self, path: &str) -> String {
        let query = serde_urlencoded::to_string(self).unwrap_or_default();
        if query.is_empty() { path.to_owned() } else { format!("{path}?{query}") }
    }

    /// A filter that matches all messages of the same queue.
    pub(super) fn cleared(&self) -> Self {
        Self { from: self.from.clone(), ..Self::default() }
    }

    pub(super) fn is_filtered(&self) -> bool {
        self.has_text() || !self.criteria().is_ok_and(|criteria| criteria == Selection::default())
    }

    pub(super) fn has_text(&self) -> bool {
        !self.text.trim().is_empty()
    }

    pub(super) fn has_age(&self) -> bool {
        !(self.newer.is_empty() && self.older.is_empty())
    }

    pub(super) fn text_search(&self) -> Result<Option<TextSearch>, FilterError> {
        self.has_text().then(|| Ok(TextSearch::new(&self.text)?.with_whole_word(self.whole))).transpose()
    }

    pub(super) fn body_trait(&self) -> Result<Option<BodyTrait>, &'static str> {
        (!self.body.is_empty()).then(|| self.body.parse()).transpose()
    }

    pub(super) fn queue(&self) -> Result<ReplayFrom, PageError> {
        if let Some(name) = self.from.strip_prefix("queue:") {
            return Ok(ReplayFrom::Queue(TargetQueue { name: name.to_owned() }));
        }
        match (self.from.as_str(), self.from.strip_prefix("quarantine:")) {
            ("", _) => Ok(ReplayFrom::DeadLetter {}),
            ("parking-lot", _) => Ok(ReplayFrom::ParkingLot {}),
            (_, Some(category)) => Ok(ReplayFrom::Quarantine(Category { category: category.to_owned() })),
            (other, None) => Err(PageError::invalid(format!(
                "{other:?} is not parking-lot, quarantine:CATEGORY or queue:NAME"
            ))),
        }
    }

    /// The selection for all filter fields except the text.
    fn criteria(&self) -> Result<Selection, FilterError> {
        let given = |text: &String| Some(text.clone()).filter(|text| !text.is_empty());
        let age = |text| given(text).map(|text| text.trim().parse::<Duration>()).transpose();
        let header = given(&self.header).map(|header| match header.split_once('=') {
            Some((name, value)) if !name.is_empty() && value.len() <= MAX_HEADER_BYTES => {
                Ok((name.to_owned(), value.to_owned()))
            }
            _ => Err(FilterError::Header),
        });
        let list = |text: &str| text.split_terminator(',').map(str::to_owned).collect::<Vec<_>>();
        let causes = list(&self.cause);
        let fingerprints = list(&self.fingerprint);
        if !causes.iter().all(|id| cause::is_id(id)) {
            return Err(FilterError::CauseId);
        }
        if causes.len() > MAX_SELECTED_CAUSES {
            return Err(FilterError::TooManyCauses);
        }
        if let Some(error) = fingerprints.iter().find_map(|text| text.parse::<Fingerprint>().err()) {
            return Err(error.into());
        }
        Ok(Selection {
            causes,
            expression: self.body_trait().map_err(FilterError::BodyTrait)?.map(|wanted| wanted.expression()),
            headers: header.into_iter().collect::<Result<_, _>>()?,
            message_ids: given(&self.id).into_iter().collect(),
            routing_keys: given(&self.group).into_iter().collect(),
            fingerprints,
            newer_than: age(&self.newer)?,
            older_than: age(&self.older)?,
            ..Selection::default()
        })
    }

    /// The matching rows with their positions.
    pub(super) fn rows<'a>(
        &self,
        index: &'a MessageIndex,
        now: Timestamp,
    ) -> Result<Vec<(usize, &'a MessageRow)>, FilterError> {
        self.rows_by_age(index, now, Some(true))
    }

    /// The number of rows that are left out only because their time of failure is unknown.
    pub(super) fn count_unknown_ages(&self, index: &MessageIndex, now: Timestamp) -> usize {
        self.rows_by_age(index, now, None).map_or(0, |rows| rows.len())
    }

    /// The rows that match the other fields, and for which [`Criteria::fits_period`] gives `answer`.
    fn rows_by_age<'a>(
        &self,
        index: &'a MessageIndex,
        now: Timestamp,
        answer: Option<bool>,
    ) -> Result<Vec<(usize, &'a MessageRow)>, FilterError> {
        let Selection { headers, fingerprints, newer_than, older_than, .. } = self.criteria()?;
        if let Some(name) = headers.keys().find(|name| !index.has_header(name)) {
            return Err(if index.queue.frameworks.is_failure_header(name) {
                FilterError::FailureHeader(name.clone())
            } else {
                FilterError::HiddenHeader(name.clone())
            });
        }
        if !self.body.is_empty() && !index.queue.allows_bodies {
            return Err(FilterError::HiddenBodies);
        }
        if !["", NEWEST_FIRST].contains(&&*self.order) {
            return Err(FilterError::Order);
        }
        let has_content = index.search(&ContentQuery {
            text: self.text_search()?,
            body_trait: self.body_trait().map_err(FilterError::BodyTrait)?,
        });
        let mut wanted = BTreeMap::<Fingerprint, usize>::new();
        fingerprints
            .iter()
            .flat_map(|text| text.parse())
            .for_each(|one| *wanted.entry(one).or_default() += 1);
        let mut take = |row: &MessageRow| {
            wanted.get_mut(&row.fingerprint).filter(|count| **count > 0).map(|count| *count -= 1).is_some()
        };
        let fence = RunFence::at(0, self.at.unwrap_or(now).to_whole_seconds());
        let period = Criteria {
            newer_than: newer_than.map(Duration::to_std),
            older_than: older_than.map(Duration::to_std),
            ..Criteria::default()
        };
        let is_match = |(position, row): &(usize, &MessageRow)| {
            let fits_age = if self.has_age() {
                period.fits_period(row.time, row.earliest_failure, fence)
            } else {
                Some(true)
            };
            has_content[*position]
                && self.scan.is_none_or(|scan| index.arrivals.scan_of(*position) <= scan)
                && (self.cause.is_empty() || row.has_cause(&self.cause))
                && (self.id.is_empty() || row.id.as_deref().map(str::trim) == Some(self.id.trim()))
                && (self.group.is_empty() || *row.routing_key == *self.group)
                && (self.header.is_empty() || row.headers.iter().any(|header| **header == self.header))
                && fits_age == answer
                && (fingerprints.is_empty() || take(row))
        };
        Ok(index.rows.iter().enumerate().filter(is_match).collect())
    }

    /// The matching rows that may be selected. A message of an unknown work queue needs an explicit id or fingerprint,
    /// because selecting it claims it for this pipeline.
    pub(super) fn selectable_rows<'a>(
        &self,
        index: &'a MessageIndex,
        now: Timestamp,
    ) -> Result<Vec<&'a MessageRow>, FilterError> {
        let is_named = !(self.id.is_empty() && self.fingerprint.is_empty());
        let rows = self.rows(index, now)?.into_iter().map(|(_, row)| row);
        Ok(rows.filter(|row| is_named || !row.has_unknown_queue).collect())
    }

    /// Selects the matching rows by fingerprint. If there are too many, it selects by the filter and the period of
    /// their failures.
    pub(super) fn selection(
        &self,
        index: Option<&MessageIndex>,
        now: Timestamp,
    ) -> Result<ShownSelection, FilterError> {
        let mut criteria = self.criteria()?;
        if index.is_none() && !self.has_text() {
            return Ok(ShownSelection { select: criteria, ..ShownSelection::default() });
        }
        let index = index.ok_or(FilterError::QueueNotRead)?;
        let rows = self.selectable_rows(index, now)?;
        let first = rows.first().ok_or(FilterError::NoMatch)?;
        if !self.id.is_empty() {
            // The filter ignores spaces around an id, but `select` does not.
            let ids: BTreeSet<&str> = rows.iter().filter_map(|row| row.id.as_deref()).collect();
            criteria.message_ids = ids.into_iter().map(str::to_owned).collect();
        }
        let has_inexact_trait = criteria.expression.take_if(|_| !index.has_exact_bodies).is_some();
        let select = if rows.len() <= MAX_SELECTED_FINGERPRINTS {
            let fingerprints = rows.iter().map(|row| row.fingerprint.to_string()).collect();
            Selection { fingerprints, newer_than: None, older_than: None, ..criteria }
        } else if has_inexact_trait {
            return Err(FilterError::TooManyWithTrait);
        } else if !self.has_text() {
            within_period(&criteria, &rows).unwrap_or(criteria)
        } else {
            // `select` has no text search.
            let candidates = Self { text: String::new(), ..self.clone() }.selectable_rows(index, now)?;
            let causes = whole_causes(&rows, &candidates).filter(|_| index.is_complete);
            causes
                .and_then(|causes| within_period(&Selection { causes, ..criteria }, &rows))
                .ok_or(FilterError::TooManyWithText)?
        };
        Ok(ShownSelection { select, count: Some(rows.len()), example: Some(first.error.to_string()) })
    }

    /// The command flags for this filter, or for `select` if flags can't express the filter. `None` if there are more
    /// than `MAX_FLAGS` fingerprints.
    pub(super) fn flags(&self, select: &Selection) -> Option<String> {
        let is_equivalent = |criteria: &Selection| {
            !self.has_text()
                && self.after.is_empty()
                && (&criteria.expression, &criteria.message_ids) == (&select.expression, &select.message_ids)
        };
        let criteria = self.criteria().ok().filter(is_equivalent);
        let select = criteria.as_ref().unwrap_or(select);
        (select.fingerprints.len() <= MAX_FLAGS).then(|| selection_flags(select))
    }
}

/// The causes of `rows`, if selecting these causes matches no other candidate.
fn whole_causes(rows: &[&MessageRow], candidates: &[&MessageRow]) -> Option<Vec<String>> {
    let causes: BTreeSet<&str> = rows.iter().map(|row| &*row.cause).collect();
    let selected = candidates.iter().filter(|row| causes.contains(&*row.cause)).count();
    (causes.len() <= MAX_SELECTED_CAUSES && selected == rows.len())
        .then(|| causes.into_iter().map(str::to_owned).collect())
}

/// Replaces ages by the period in which the rows have failed. `None` if that would leave out a row without a time.
fn within_period(select: &Selection, rows: &[&MessageRow]) -> Option<Selection> {
    let times: Vec<u64> = rows.iter().map(|row| row.time).collect::<Option<_>>()?;
    let time = |second: u64| Timestamp::from_second(second.try_into().ok()?).ok().map(Time);
    Some(Selection {
        failed_after: Some(time(*times.iter().min()?)?),
        failed_before: Some(time(times.iter().max()?.saturating_add(1))?),
        newer_than: None,
        older_than: None,
        ..select.clone()
    })
}

/// The flags of `redrive replay` for the fields that the form can set. `None` if there are more than `MAX_FLAGS`
/// fingerprints.
pub(super) fn replay_flags(spec: &DlqReplaySpec) -> Option<String> {
    let select = Some(spec.select.clone().unwrap_or_default())
        .filter(|select| select.fingerprints.len() <= MAX_FLAGS)?;
    let target = match spec.to() {
        ReplayTo::Queue(queue) => Some(shell_word(&format!("queue:{}", queue.name))),
        ReplayTo::Origin {} => Some("origin".to_owned()),
        ReplayTo::Discard {} => Some("discard".to_owned()),
        _ => None,
    };
    let needs_consumers = spec.guard.as_ref().and_then(|guard| guard.require_consumers).unwrap_or(true);
    let flags = [
        target.map(|target| format!(" --to {target}")),
        Some(selection_flags(&select)),
        select.limit.map(|limit| format!(" --limit {limit}")),
        spec.pace.as_ref().and_then(|pace| pace.messages_per_second).map(|rate| format!(" --rate {rate}")),
        spec.is_adaptive().then(|| " --adaptive".to_owned()),
        (!needs_consumers).then(|| " --without-consumers".to_owned()),
        Some(format!(" --justification={}", shell_word(&spec.justification))),
    ];
    Some(flags.into_iter().flatten().collect())
}

/// The flags of `redrive replay` and `redrive export` for the fields that a filter can set, each after a space.
fn selection_flags(select: &Selection) -> String {
    let flags = (select.causes.iter().map(|id| ("cause", id.clone())))
        .chain(select.headers.iter().map(|(name, value)| ("header", format!("{name}={value}"))))
        .chain(select.expression.iter().map(|expression| ("expression", expression.clone())))
        .chain(select.routing_keys.iter().map(|group| ("message-group", group.clone())))
        .chain(select.message_ids.iter().map(|id| ("message-id", id.clone())))
        .chain(select.fingerprints.iter().map(|fingerprint| ("fingerprint", fingerprint.clone())))
        .chain(select.failed_after.iter().map(|time| ("failed-after", time.0.to_string())))
        .chain(select.failed_before.iter().map(|time| ("failed-before", time.0.to_string())))
        .chain(select.newer_than.map(|age| ("newer-than", age.to_string())))
        .chain(select.older_than.map(|age| ("older-than", age.to_string())))
        .chain(select.outdated.map(|selector| ("outdated", format!("{selector:?}").to_lowercase())));
    // A value that begins with a dash would be taken for a flag.
    let separator = |value: &str| if value.starts_with('-') { '=' } else { ' ' };
    flags.map(|(flag, value)| format!(" --{flag}{}{}", separator(&value), shell_word(&value))).collect()
}

#[cfg(test)]
#[allow(clippy::unwrap_used)] // a test fails by panicking
mod tests {
    use redrive_dead_letter::message::Message;
    use redrive_dead_letter::sqs::format::{Arn, ReceivedMessage};
    use rstest::rstest;

    use super::*;
    use crate::actions::access::readable_queue::ReadableQueue;

    const NOW: Timestamp = Timestamp::constant(1_000, 0);

    #[test]
    fn command_for_a_form_keeps_the_selector_for_outdated_records() {
        let select = serde_json::from_value(serde_json::json!({"outdated": "Exclude"})).unwrap();
        assert_eq!(selection_flags(&select), " --outdated exclude");
    }

    #[test]
    fn command_for_a_form_has_its_whole_selection_or_is_left_out() {
        let flags = |count| {
            let select = serde_json::json!({"fingerprints": vec!["b"; count], "limit": 5});
            let spec = serde_json::json!({"pipelineRef": {"name": "q"}, "to": {"discard": {}}, "select": select, "justification": "a b"});
            replay_flags(&serde_json::from_value(spec).unwrap())
        };
        assert_eq!(flags(1).unwrap(), " --to discard --fingerprint b --limit 5 --justification='a b'");
        assert_eq!(flags(MAX_FLAGS + 1), None);
    }

    /// The fingerprints of the rows consist of the letters b, c, d, f and g.
    fn index() -> MessageIndex {
        let queue = ReadableQueue::without_pipeline("/".to_owned(), "q".to_owned());
        let mut index = MessageIndex::new(
            ReadableQueue { headers: Some(vec!["tenant".to_owned()]), ..queue },
            Timestamp::UNIX_EPOCH,
        );
        let rows = [
            ("bbbbbbbbbb", Some("a"), "Timeout: eu", 100, "tenant=acme"),
            ("bbbbbbbbbb", Some("-b"), "Timeout: us", 900, "tenant=globex"),
            ("cccccccccc", Some("twice"), "Invalid: vat", 900, "tenant=acme"),
            ("cccccccccc", Some("twice"), "Invalid: zip", 900, "tenant=acme"),
            ("cccccccccc", None, "Invalid: iban", 900, "tenant=acme"),
        ];
        index.rows.extend(rows.into_iter().zip(["b", "c", "d", "f", "g"]).map(
            |((cause, id, error, time, header), letter)| MessageRow {
                fingerprint: letter.repeat(16).parse().unwrap(),
                cause: cause.into(),
                variant: format!("{cause}-{}", letter.repeat(6)).into(),
                has_whole_body: false,
                is_body_unread: false,
                id: id.map(Into::into),
                key: None,
                error: error.into(),
                time: Some(time),
                first_time: Some(time),
                has_failure_time: true,
                ordering_key: None,
                moved_by: None,
                earliest_failure: None,
                headers: [header.into()].into(),
                routing_key: "".into(),
                attempts: None,
                has_unknown_queue: false,
                trail: None,
            },
        ));
        index.is_complete = true;
        index
    }

    /// An index with more copies of the last row than a selection can list by fingerprint.
    fn large_index() -> MessageIndex {
        let mut index = index();
        index.rows.extend(vec![index.rows[4].clone(); MAX_SELECTED_FINGERPRINTS]);
        index
    }

    fn select(query: &str, index: &MessageIndex) -> Option<Selection> {
        let filter = serde_urlencoded::from_str::<MessageFilter>(query).unwrap();
        Some(filter.selection(Some(index), NOW).ok()?.select)
    }

    fn letters(query: &str, index: &MessageIndex) -> Option<String> {
        Some(select(query, index)?.fingerprints.iter().map(|fingerprint| &fingerprint[..1]).collect())
    }

    #[rstest]
    #[case("text=&header=", Some("bcdfg"))]
    #[case("header=tenant%3Dacme&newer=5m", Some("dfg"))]
    #[case::a_cause_and_a_variant("cause=bbbbbbbbbb,cccccccccc-ffffff", Some("bcf"))]
    #[case("fingerprint=gggggggggggggggg,cccccccccccccccc", Some("cg"))]
    #[case::an_empty_list("fingerprint=,", None)]
    #[case("older=5m", Some("b"))]
    #[case::ages_count_from_the_page("newer=15m&at=1970-01-01T00:16:00Z", Some("bcdfg"))]
    #[case::a_whole_cause("text=INVALID", Some("dfg"))]
    #[case::an_id_of_two_messages("text=vat", Some("d"))]
    #[case::without_an_id("text=iban", Some("g"))]
    #[case::nothing_does_not_become_everything("text=.*", None)]
    fn selection_names_exactly_the_shown_rows(#[case] query: &str, #[case] expected: Option<&str>) {
        assert_eq!(letters(query, &index()).as_deref(), expected);
        assert_eq!(select(query, &index()).and_then(|select| select.newer_than.or(select.older_than)), None);
    }

    #[test]
    fn fingerprint_selects_one_of_equal_messages() {
        assert_eq!(letters("fingerprint=gggggggggggggggg", &large_index()).unwrap(), "g");
        assert_eq!(letters("fingerprint=gggggggggggggggg,gggggggggggggggg", &large_index()).unwrap(), "gg");
    }

    #[test]
    fn trait_selects_whole_bodies_and_has_no_expression_if_a_body_is_cut() {
        let mut index = MessageIndex::new(
            ReadableQueue::without_pipeline("/".to_owned(), "q".to_owned()),
            Timestamp::UNIX_EPOCH,
        );
        let messages =
            [r#"{"currency":1}"#.to_owned(), "{}".to_owned(), "{}".to_owned() + &" ".repeat(1 << 20)];
        let found = messages.map(|body| {
            index.add(Message { body: body.into(), ..Message::default() });
            select("body=missing(/currency)", &index)
                .map(|select| (select.fingerprints.len(), select.expression.is_some()))
        });
        assert_eq!(found, [None, Some((1, true)), Some((1, false))]);
    }

    #[test]
    fn message_of_an_unknown_work_queue_is_selected_only_by_name() {
        let mut index = index();
        index.rows[0].has_unknown_queue = true;
        let found =
            ["", "text=eu", "id=a", "fingerprint=bbbbbbbbbbbbbbbb"].map(|query| letters(query, &index));
        assert_eq!(found.each_ref().map(Option::as_deref), [Some("cdfg"), None, Some("b"), Some("b")]);
    }

    #[test]
    fn large_selection_is_bounded_by_its_failures_if_all_have_a_time() {
        let mut index = large_index();
        let time = |second| Some(Time(Timestamp::constant(second, 0)));
        let period = Selection { failed_after: time(900), failed_before: time(901), ..Selection::default() };
        assert_eq!(select("newer=5m", &index).unwrap(), period);
        assert_eq!(
            select("text=invalid", &index).unwrap(),
            Selection { causes: vec!["c".repeat(10)], ..period }
        );
        index.rows[4].time = None;
        assert_eq!((select("", &index), select("text=invalid", &index)), (Some(Selection::default()), None));
    }

    #[test]
    fn large_text_search_is_refused_unless_it_matches_whole_causes() {
        let mut index = large_index();
        assert_eq!(select("text=iban", &index), None);
        index.is_complete = false;
        assert_eq!(select("text=invalid", &index), None);
    }

    #[rstest]
    #[case("header=tenant%3Dacme&newer=5m", " --header 'tenant=acme' --newer-than 5m")]
    #[case("id=a+", " --message-id a --fingerprint bbbbbbbbbbbbbbbb")]
    #[case("id=-b", " --message-id=-b")]
    #[case("text=vat", " --fingerprint dddddddddddddddd")]
    fn command_has_the_filter_or_the_fingerprints_of_a_text(#[case] query: &str, #[case] flags: &str) {
        let filter = serde_urlencoded::from_str::<MessageFilter>(query).unwrap();
        assert_eq!(filter.flags(&select(query, &index()).unwrap()).unwrap(), flags);
    }

    #[rstest]
    #[case("header=token%3Dx", "visibleHeaders")]
    #[case("body=currency", "trait")]
    #[case("order=up", "order=newest")]
    #[case("header=tenant", "NAME=VALUE")]
    #[case("fingerprint=4711", "16 letters")]
    #[case("newer=yesterday", "duration")]
    fn a_filter_that_can_not_be_applied_is_refused(#[case] query: &str, #[case] remedy: &str) {
        let error = serde_urlencoded::from_str::<MessageFilter>(query)
            .unwrap()
            .rows(&index(), NOW)
            .unwrap_err()
            .to_string();
        assert!(error.contains(remedy), "{error}");
    }

    #[rstest]
    #[case("newer=90s", 1, 0)]
    #[case("newer=30s", 0, 1)]
    #[case("older=90s", 0, 0)]
    #[case("older=30s", 0, 1)]
    fn age_of_a_message_that_was_sent_to_sqs_a_minute_ago_needs_proof(
        #[case] query: &str,
        #[case] shown: usize,
        #[case] unknown: usize,
    ) {
        let arn = |queue| format!("arn:aws:sqs:eu-west-1:111122223333:{queue}");
        let received = ReceivedMessage {
            sent_at: Some(940_000),
            source_arn: Some(arn("orders")),
            ..ReceivedMessage::default()
        };
        let mut index = MessageIndex::new(
            ReadableQueue::without_pipeline("/".to_owned(), "q".to_owned()),
            Timestamp::UNIX_EPOCH,
        );
        index.add(received.into_message(&Arn::parse(&arn("q")).unwrap()));
        let filter = serde_urlencoded::from_str::<MessageFilter>(query).unwrap();
        assert_eq!(filter.rows(&index, NOW).unwrap().len(), shown);
        assert_eq!(filter.count_unknown_ages(&index, NOW), unknown);
    }
}
