//! Searches the stored bodies and fields of an index.

use redrive_replay::inspection::body_traits::BodyTrait;
use redrive_replay::inspection::search::{SearchableText, TextSearch};

use super::{MessageIndex, MessageRow};

/// The number of searches whose results are kept. Each open page repeats its search with every update.
pub(super) const MAX_KEPT_SEARCHES: usize = 8;

/// The part of a filter that needs the stored contents in addition to the row.
#[derive(Clone, PartialEq)]
pub(in crate::console) struct ContentQuery {
    pub(in crate::console) text: Option<TextSearch>,
    pub(in crate::console) body_trait: Option<BodyTrait>,
}

impl MessageIndex {
    /// Whether each row matches. A repeated query reads only the rows that were added since.
    pub(in crate::console) fn search(&self, query: &ContentQuery) -> Vec<bool> {
        let mut searches = self.searches.borrow_mut();
        let known = searches.iter().position(|(known, _)| known == query);
        let mut matches = known.map(|known| searches.remove(known).1).unwrap_or_default();
        let mut bodies = self.bodies.reader();
        let mut fields = self.fields.reader();
        let wanted_key = query.text.as_ref().and_then(|text| self.queue.wanted_key(text));
        for (position, row) in self.rows.iter().enumerate().skip(matches.len()) {
            let has_trait = query.body_trait.as_ref().is_none_or(|wanted| {
                row.has_whole_body && bodies.get(position).is_some_and(|body| wanted.matches(body))
            });
            let has_text = |text: &TextSearch| match bodies.get(position).zip(fields.get(position)) {
                Some((body, fields)) => {
                    let body = if row.is_body_unread { &[] } else { body };
                    text.is_match(body, str::from_utf8(fields).unwrap_or_default())
                }
                None => text.is_match(&[], &row.searchable_text().fields),
            };
            matches.push(match wanted_key {
                Some(wanted) => has_trait && row.key.as_deref().is_some_and(|key| wanted.matches(key)),
                None => has_trait && query.text.as_ref().is_none_or(has_text),
            });
        }
        searches.insert(0, (query.clone(), matches.clone()));
        searches.truncate(MAX_KEPT_SEARCHES);
        matches
    }

    /// The searchable text of the rows at `positions`.
    pub(in crate::console) fn texts(
        &self,
        positions: impl Iterator<Item = usize>,
    ) -> impl Iterator<Item = SearchableText> {
        let mut bodies = self.bodies.reader();
        let mut fields = self.fields.reader();
        positions.map(move |position| match bodies.get(position).zip(fields.get(position)) {
            Some((body, fields)) => SearchableText {
                body: body.to_vec(),
                is_body_unread: self.rows[position].is_body_unread,
                fields: String::from_utf8_lossy(fields).into_owned(),
                ..SearchableText::default()
            },
            None => self.rows[position].searchable_text(),
        })
    }

    /// The number of rows whose contents did not fit into memory.
    pub(in crate::console) fn rows_without_contents(&self) -> usize {
        self.rows.len() - self.bodies.count()
    }
}

impl MessageRow {
    /// The fields that can be searched without the message's contents.
    fn searchable_text(&self) -> SearchableText {
        let mut text = SearchableText::default();
        text.add_field("key", self.key.as_deref().unwrap_or_default());
        text.add_field("messageId", self.id.as_deref().unwrap_or_default());
        text.add_field("error", &self.error);
        text.add_field("routingKey", &self.routing_key);
        self.headers.iter().for_each(|header| text.add_field("header", header));
        text
    }
}
