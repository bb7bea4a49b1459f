//! The filter in a page's address: which rows it shows, and the `select` that replays them.

use std::collections::BTreeSet;

use regex::RegexBuilder;
use serde::{Deserialize, Serialize};

use super::error::PageError;
use super::index::{MAX_HEADER_BYTES, MessageIndex, MessageRow};
use crate::api::rules::NO_CAUSE_ID;
use crate::api::{Category, Duration, ReplayFrom, Selection, TargetQueue};
use crate::replay::cause;
use crate::replay::export::is_failure_header;
use crate::topology::names::shell_word;

/// The limits of `select.messageIds` and `select.causes`.
const MAX_IDS: usize = 500;
const MAX_CAUSES: usize = 64;

/// Empty fields filter nothing, because a form sends them all.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(super) struct MessageFilter {
    /// `parking-lot` or `quarantine:CATEGORY`, instead of the dead-letter queue.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub(super) from: String,
    #[serde(skip_serializing_if = "String::is_empty")]
    pub(super) cause: String,
    /// A part of the error, the id, the routing key or a header, in any case.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub(super) text: String,
    /// `NAME=VALUE`.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub(super) header: String,
    #[serde(skip_serializing_if = "String::is_empty")]
    pub(super) id: String,
    #[serde(skip_serializing_if = "String::is_empty")]
    pub(super) newer: String,
    #[serde(skip_serializing_if = "String::is_empty")]
    pub(super) older: String,
    /// The first row of the list.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) start: Option<usize>,
    /// For a new replay: `parking-lot` instead of the work queue.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub(super) to: String,
    /// For a new replay: the test replay whose selection it continues.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub(super) after: String,
}

impl MessageFilter {
    /// The address of a page with this filter.
    pub(super) fn address(&self, path: &str) -> String {
        let query = serde_urlencoded::to_string(self).unwrap_or_default();
        if query.is_empty() { path.to_owned() } else { format!("{path}?{query}") }
    }

    /// All messages of the same queue.
    pub(super) fn cleared(&self) -> Self {
        Self { from: self.from.clone(), ..Self::default() }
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

    /// All fields except the text.
    fn exact_selection(&self) -> Result<Selection, String> {
        let given = |text: &String| Some(text.clone()).filter(|text| !text.is_empty());
        let age = |text| {
            given(text)
                .map(|text| text.trim().parse::<Duration>())
                .transpose()
                .map_err(|error| error.to_string())
        };
        let header = given(&self.header).map(|header| match header.split_once('=') {
            Some((name, value)) if !name.is_empty() && value.len() <= MAX_HEADER_BYTES => {
                Ok((name.to_owned(), value.to_owned()))
            }
            _ => Err(format!(
                "write the header as NAME=VALUE, with a value of at most {MAX_HEADER_BYTES} bytes"
            )),
        });
        if given(&self.cause).is_some_and(|id| !cause::is_id(&id)) {
            return Err(NO_CAUSE_ID.to_owned());
        }
        Ok(Selection {
            causes: given(&self.cause).into_iter().collect(),
            headers: header.into_iter().collect::<Result<_, _>>()?,
            message_ids: given(&self.id).into_iter().collect(),
            newer_than: age(&self.newer)?,
            older_than: age(&self.older)?,
            ..Selection::default()
        })
    }

    /// The matching rows with their positions. `now` is in seconds since 1970.
    pub(super) fn rows<'a>(
        &self,
        index: &'a MessageIndex,
        now: u64,
    ) -> Result<Vec<(usize, &'a MessageRow)>, String> {
        let Selection { headers, newer_than, older_than, .. } = self.exact_selection()?;
        let is_hidden =
            |name: &&String| index.queue.headers.as_ref().is_some_and(|listed| !listed.contains(name));
        if let Some(name) = headers.keys().find(is_hidden) {
            return Err(format!(
                "the pipeline doesn't show the header {name}: add it to replayPolicy.auditHeaders"
            ));
        }
        if let Some(name) = headers.keys().find(|name| is_failure_header(name)) {
            return Err(format!(
                "the header {name} records the failure: search errors as text, or open a cause"
            ));
        }
        let text = RegexBuilder::new(&regex::escape(self.text.trim())).case_insensitive(true).build();
        let text = text.map_err(|_| "the search text is too long".to_owned())?;
        let is_match = |row: &MessageRow| {
            let age = row.time.map(|time| std::time::Duration::from_secs(now.saturating_sub(time)));
            let mut texts = [&row.error, &row.routing_key].into_iter().chain(&row.id).chain(&row.headers);
            (self.cause.is_empty() || *row.cause == self.cause)
                && (self.id.is_empty() || row.id.as_deref() == Some(&self.id))
                && (self.header.is_empty() || row.headers.iter().any(|header| **header == self.header))
                && newer_than.is_none_or(|most| age.is_some_and(|age| age < most.to_std()))
                && older_than.is_none_or(|least| age.is_some_and(|age| age > least.to_std()))
                && (self.text.is_empty() || texts.any(|part| text.is_match(part)))
        };
        Ok(index.rows.iter().enumerate().filter(|(_, row)| is_match(row)).collect())
    }

    /// The selection of the matching messages. `select` has no text search, so that a text becomes the ids or the
    /// causes of its rows. It is refused if these would select other rows too.
    pub(super) fn selection(&self, index: Option<&MessageIndex>, now: u64) -> Result<Selection, String> {
        let exact = self.exact_selection()?;
        if self.text.is_empty() {
            return Ok(exact);
        }
        let index = index.ok_or("a search for text needs the messages: wait until the queue is read")?;
        let (rows, candidates) =
            (self.rows(index, now)?, Self { text: String::new(), ..self.clone() }.rows(index, now)?);
        let values = |value: fn(&MessageRow) -> Option<&str>, most: usize| {
            let values: BTreeSet<&str> = rows.iter().map(|(_, row)| value(row)).collect::<Option<_>>()?;
            let selected =
                candidates.iter().filter(|(_, row)| value(row).is_some_and(|value| values.contains(value)));
            ((1..=most).contains(&values.len()) && selected.count() == rows.len())
                .then(|| values.iter().map(|value| (*value).to_owned()).collect::<Vec<_>>())
        };
        // An id would claim a message of an unknown work queue for this pipeline.
        let by_id = values(|row| row.id.as_deref().filter(|_| !row.has_unknown_queue), MAX_IDS)
            .map(|message_ids| Selection { message_ids, ..exact.clone() });
        let causes = || values(|row| Some(&row.cause), MAX_CAUSES).filter(|_| index.is_complete);
        by_id.or_else(|| causes().map(|causes| Selection { causes, ..exact })).ok_or_else(|| {
            format!("this search matches neither whole causes nor 1 to {MAX_IDS} messages with their own ids: filter by cause, header or age")
        })
    }
}

/// The flags of `redrive replay` and `redrive export` for the fields that a filter can set, each after a space.
pub(super) fn selection_flags(select: &Selection) -> String {
    let flags = (select.causes.iter().map(|id| ("cause", id.clone())))
        .chain(select.headers.iter().map(|(name, value)| ("header", format!("{name}={value}"))))
        .chain(select.message_ids.iter().map(|id| ("message-id", id.clone())))
        .chain(select.newer_than.map(|age| ("newer-than", age.to_string())))
        .chain(select.older_than.map(|age| ("older-than", age.to_string())));
    // A value that begins with a dash would be taken for a flag.
    let separator = |value: &str| if value.starts_with('-') { '=' } else { ' ' };
    flags.map(|(flag, value)| format!(" --{flag}{}{}", separator(&value), shell_word(&value))).collect()
}

#[cfg(test)]
#[allow(clippy::unwrap_used)] // a test fails by panicking
mod tests {
    use rstest::rstest;

    use super::*;
    use crate::actions::readable_queue::ReadableQueue;

    fn index() -> MessageIndex {
        let queue = ReadableQueue::without_pipeline("/".to_owned(), "q".to_owned());
        let mut index =
            MessageIndex::new(ReadableQueue { headers: Some(vec!["tenant".to_owned()]), ..queue }, 0);
        let rows = [
            ("bbbbbbbbbb", Some("a"), "Timeout: eu", 100, "tenant=acme"),
            ("bbbbbbbbbb", Some("-b"), "Timeout: us", 900, "tenant=globex"),
            ("cccccccccc", Some("twice"), "Invalid: vat", 900, "tenant=acme"),
            ("cccccccccc", Some("twice"), "Invalid: zip", 900, "tenant=acme"),
            ("cccccccccc", None, "Invalid: iban", 900, "tenant=acme"),
        ];
        index.rows.extend(rows.map(|(cause, id, error, time, header)| MessageRow {
            cause: cause.into(),
            id: id.map(Into::into),
            error: error.into(),
            time: Some(time),
            headers: [header.into()].into(),
            ..MessageRow::default()
        }));
        index.is_complete = true;
        index
    }

    #[test]
    fn a_text_becomes_no_cause_whose_other_messages_are_unknown() {
        let (filter, mut index) =
            (MessageFilter { text: "invalid".to_owned(), ..MessageFilter::default() }, index());
        index.is_complete = false;
        assert!(filter.selection(Some(&index), 0).is_err());
    }

    #[rstest]
    #[case("text=&header=", 5, Some(""))]
    #[case("header=tenant%3Dacme&newer=5m", 3, Some(" --header 'tenant=acme' --newer-than 5m"))]
    #[case("older=5m", 1, Some(" --older-than 5m"))]
    #[case::a_whole_cause("text=INVALID", 3, Some(" --cause cccccccccc"))]
    #[case::a_part_of_a_cause("text=:+us", 1, Some(" --message-id=-b"))]
    #[case::an_id_of_two_messages("text=vat", 1, None)]
    #[case::without_an_id("text=iban", 1, None)]
    #[case::nothing_does_not_become_everything("text=.*", 0, None)]
    fn a_selection_has_exactly_the_shown_rows(
        #[case] query: &str,
        #[case] rows: usize,
        #[case] flags: Option<&str>,
    ) {
        let (filter, index) = (serde_urlencoded::from_str::<MessageFilter>(query).unwrap(), index());
        assert_eq!(filter.rows(&index, 1_000).unwrap().len(), rows);
        assert_eq!(
            filter.selection(Some(&index), 1_000).ok().as_ref().map(selection_flags).as_deref(),
            flags
        );
    }

    #[rstest]
    #[case("header=token%3Dx", "auditHeaders")]
    #[case("header=tenant", "NAME=VALUE")]
    #[case("newer=yesterday", "duration")]
    fn a_filter_that_can_not_be_applied_is_refused(#[case] query: &str, #[case] remedy: &str) {
        let error =
            serde_urlencoded::from_str::<MessageFilter>(query).unwrap().rows(&index(), 0).unwrap_err();
        assert!(error.contains(remedy), "{error}");
    }
}
