//! Groups the shown messages into the rows of a table of causes or variants.

use std::borrow::Cow;
use std::cmp::Reverse;
use std::collections::BTreeMap;

use redrive_brokers::interface::Capabilities;
use redrive_dead_letter::cause::row::SeenPeriod;
use redrive_dead_letter::cause::{Cause, CauseVariant, cause_of_id, group_similar};

use crate::console::error::PageError;
use crate::console::index::{MessageIndex, MessageRow, seen_period};

/// The messages of a variant, a cause, or similar causes.
pub(super) struct MessageGroup<'a> {
    pub(super) ids: Vec<&'a str>,
    cause: Cow<'a, Cause>,
    /// Not empty.
    pub(super) rows: Vec<&'a MessageRow>,
}

impl<'a> MessageGroup<'a> {
    /// Similar causes form one group, unless they have several variants.
    pub(super) fn of_causes(
        index: &'a MessageIndex,
        rows: &[(usize, &'a MessageRow)],
        capabilities: Capabilities,
    ) -> Vec<Self> {
        let causes = Self::by_id(index, rows.iter().map(|(_, row)| (&*row.cause, *row)), capabilities);
        let (mut groups, single): (Vec<_>, Vec<_>) = causes.into_iter().partition(Self::has_parts);
        for similar in group_similar(&single.iter().map(|group| &*group.cause).collect::<Vec<_>>()) {
            let members = || similar.members.iter().map(|member| &single[*member]);
            groups.push(Self {
                ids: members().map(|member| member.ids[0]).collect(),
                rows: members().flat_map(|member| &member.rows).copied().collect(),
                cause: Cow::Owned(similar.cause),
            });
        }
        groups
    }

    /// The largest group first.
    fn by_id(
        index: &'a MessageIndex,
        rows: impl Iterator<Item = (&'a str, &'a MessageRow)>,
        capabilities: Capabilities,
    ) -> Vec<Self> {
        let mut by_id = BTreeMap::<_, Vec<_>>::new();
        rows.for_each(|(id, row)| by_id.entry(id).or_default().push(row));
        let to_group = |(id, rows)| {
            Some(Self { ids: vec![id], cause: Cow::Borrowed(index.cause(cause_of_id(id))?), rows })
        };
        let mut groups: Vec<Self> = by_id.into_iter().filter_map(to_group).collect();
        CauseOrder::Largest.sort(&mut groups, index, capabilities);
        groups
    }

    fn has_parts(&self) -> bool {
        self.rows.iter().any(|row| row.variant != self.rows[0].variant)
    }

    /// The group's similar causes, or else its variants. Empty unless there are at least two.
    pub(super) fn parts(&self, index: &'a MessageIndex, capabilities: Capabilities) -> Vec<Self> {
        let with_id =
            |row: &'a MessageRow| (if self.ids.len() > 1 { &*row.cause } else { &*row.variant }, row);
        if self.has_parts() {
            Self::by_id(index, self.rows.iter().copied().map(with_id), capabilities)
        } else {
            Vec::new()
        }
    }

    pub(super) fn times(&self) -> impl Iterator<Item = u64> {
        self.rows.iter().filter_map(|row| row.time)
    }

    pub(super) fn period(&self) -> SeenPeriod {
        seen_period(self.rows.iter().copied())
    }

    pub(super) fn name(&self) -> &str {
        self.cause.summary()
    }

    /// The variant's label or the cause's description, with `<*>` for variable parts.
    pub(super) fn description(&self, index: &MessageIndex, capabilities: Capabilities) -> String {
        index.variant(self.ids[0]).map_or_else(|| describe(&self.cause, capabilities), CauseVariant::label)
    }
}

fn describe(cause: &Cause, capabilities: Capabilities) -> String {
    if let Some(queue) = cause.source_queue() {
        return format!("from {queue}; no error was reported");
    }
    match cause {
        Cause::Error { .. } => cause.shown_pattern().unwrap_or_default(),
        Cause::Unreported { routing_key, message_type, .. } => {
            let message_type = message_type.as_ref().map(|name| format!(", type {name}")).unwrap_or_default();
            let broker = capabilities;
            let key = broker.has_routing_keys.then(|| format!("; {} {routing_key}", broker.words.key));
            format!("no error was reported{}{message_type}", key.unwrap_or_default())
        }
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum CauseOrder {
    Largest,
    Newest,
    LastFailure,
    Name,
}

impl CauseOrder {
    /// Each order with its query parameter value and its label.
    pub(super) const ALL: [(Self, &str, &str); 4] = [
        (Self::Largest, "", "Largest"),
        (Self::Newest, "new", "Newest cause"),
        (Self::LastFailure, "last", "Last seen"),
        (Self::Name, "name", "Name"),
    ];

    pub(super) fn from_query(sort: &str) -> Result<Self, PageError> {
        let order = Self::ALL.into_iter().find(|(_, value, _)| *value == sort).map(|(order, ..)| order);
        order.ok_or_else(|| {
            PageError::invalid(format!("causes can't be sorted by {sort:?}: use new, last or name"))
        })
    }

    pub(super) fn sort(
        self,
        groups: &mut [MessageGroup<'_>],
        index: &MessageIndex,
        capabilities: Capabilities,
    ) {
        groups.sort_by_key(|group| Reverse(group.rows.len()));
        match self {
            Self::Largest => {}
            Self::Newest => groups.sort_by_cached_key(|group| Reverse(group.period().first_seen)),
            Self::LastFailure => groups.sort_by_cached_key(|group| Reverse(group.times().max())),
            Self::Name => groups.sort_by_cached_key(|group| {
                (group.name().to_lowercase(), group.description(index, capabilities))
            }),
        }
    }
}
