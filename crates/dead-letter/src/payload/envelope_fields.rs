//! Keeps a patch that was made from a payload away from its envelopes.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use serde_json::value::{RawValue, to_raw_value};

use crate::message::body_fields::pointer_names;

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct EnvelopeFields {
    /// The pointer through all envelopes.
    pub(super) to_payload: String,
    pub(super) names: BTreeSet<String>,
}

impl EnvelopeFields {
    /// Leads each path that would name a field of an envelope to the payload. `None` if there is no such path.
    pub fn redirect(&self, patch: &str) -> Option<String> {
        let mut operations: Vec<BTreeMap<String, Box<RawValue>>> = serde_json::from_str(patch).ok()?;
        let mut has_changed = false;
        for (_, written) in
            operations.iter_mut().flatten().filter(|(member, _)| *member == "path" || *member == "from")
        {
            let path: String = serde_json::from_str(written.get()).ok()?;
            if pointer_names(&path).next().is_some_and(|first| self.names.contains(&first)) {
                *written = to_raw_value(&format!("{}{path}", self.to_payload)).ok()?;
                has_changed = true;
            }
        }
        serde_json::to_string(&operations).ok().filter(|_| has_changed)
    }
}
