//! The messages for an edit that can't be applied in place.

use std::collections::{BTreeMap, BTreeSet};

use super::super::recreation;
use super::super::spec::Identity;
use crate::change_list::{Blocked, BlockedBy, PendingEdit};

pub(super) const OWNERSHIP: &str = "source.ownership";
pub(super) const EXCHANGE_TYPE: &str = "source.exchange.type";

/// An edited field that can't be changed in place, with the objects that prevent it.
#[derive(Debug)]
pub(super) struct RefusedEdit {
    pub(super) from: String,
    pub(super) to: String,
    /// What the user can do instead.
    pub(super) instead: &'static str,
    pub(super) objects: Vec<String>,
}

/// The refused edits, by field.
pub(super) type RefusedEdits = BTreeMap<&'static str, RefusedEdit>;

impl RefusedEdit {
    fn objects(&self) -> String {
        let first = self.objects.first().map_or("what exists", String::as_str);
        match self.objects.len() {
            0 | 1 => first.to_owned(),
            count => format!("{first} and {} more", count - 1),
        }
    }
}

/// `Some` if one of these fields can't be changed even with approval. The empty string adds no detail to the message.
pub(super) fn obstacle(refusals: &RefusedEdits) -> Option<String> {
    [OWNERSHIP, EXCHANGE_TYPE].iter().any(|field| refusals.contains_key(field)).then(String::new)
}

/// The messages for an edit that can't be applied even with approval.
pub(super) fn describe(refusals: RefusedEdits, obstacle: &str) -> impl Iterator<Item = Blocked> {
    let obstacle = if obstacle.is_empty() { String::new() } else { format!(" ({obstacle})") };
    refusals.into_iter().map(move |(field, refusal)| {
        let RefusedEdit { from, to, instead, .. } = &refusal;
        let why = format!(
            "from {from} to {to} is not supported yet, because {} can't be changed in place{obstacle}: {instead}, or revert the edit. Redrive applies no part of the edit",
            refusal.objects()
        );
        Blocked { by: BlockedBy::NotSupportedYet, object: format!("spec.{field}"), why }
    })
}

/// The edit that a user may approve.
pub(super) fn pending(refusals: &RefusedEdits, us: &Identity, going: &BTreeSet<String>) -> PendingEdit {
    let changes: Vec<_> = refusals
        .iter()
        .map(|(field, refusal)| ((*field).to_owned(), refusal.from.clone(), refusal.to.clone()))
        .collect();
    let fields: Vec<String> =
        changes.iter().map(|(field, from, to)| format!("spec.{field} from {from} to {to}")).collect();
    let queues: Vec<&str> = going.iter().map(String::as_str).collect();
    let why = format!(
        "{} recreates {}. Redrive moves their messages to a temporary queue and back, and none is lost. Meanwhile consumers get nothing and are cancelled for a moment, waiting retries are delivered immediately, and for a moment a message that is published to a queue by its name, without an exchange, finds no queue",
        fields.join(", "),
        queues.join(", ")
    );
    PendingEdit { hash: recreation::hash(us, &changes, going), why }
}

/// The messages for an edit that waits for a user's approval.
pub(super) fn awaits(refusals: RefusedEdits, pending: &PendingEdit) -> impl Iterator<Item = Blocked> {
    let hash = pending.hash.clone();
    refusals.into_iter().map(move |(field, refusal)| {
        let RefusedEdit { from, to, instead, .. } = &refusal;
        let why = format!(
            "from {from} to {to} recreates {}: read status.pendingPlan, then approve it with the annotation redrive.dev/allow-recreate: \"{hash}\", {instead}, or revert the edit. Until then Redrive applies no part of the edit",
            refusal.objects()
        );
        Blocked { by: BlockedBy::AwaitsConsent, object: format!("spec.{field}"), why }
    })
}
