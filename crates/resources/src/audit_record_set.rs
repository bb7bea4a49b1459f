//! `AuditRecordSet`: the audit records of messages for which no audit stream has a record.
//!
//! It is a kind of its own, so that it outlasts its `DlqReplay`, and no role for users can change it.

use kube::CustomResource;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::schema;

/// Some audit records of one replay.
#[derive(CustomResource, Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[kube(
    group = "redrive.dev",
    version = "v1alpha1",
    kind = "AuditRecordSet",
    plural = "auditrecordsets",
    namespaced,
    doc = "Audit records of one replay, which redrive audit prints. A replay worker writes them, and they outlast the replay."
)]
#[schemars(transform = schema::spec)]
pub struct AuditRecordSetSpec {
    /// Each line is a batch of records in base64: one JSON object per line, compressed with raw deflate. Lines can only be
    /// added.
    #[schemars(schema_with = "records")]
    pub records: String,
}

fn records(_: &mut schemars::SchemaGenerator) -> schemars::Schema {
    let rules = schema::rules(&[("self.startsWith(oldSelf)", "audit records can't be changed or removed")]);
    schemars::json_schema!({"type": "string", "maxLength": 1 << 20, "x-kubernetes-validations": rules})
}
