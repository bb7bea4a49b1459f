//! The form of a finding in a status, which another version may have written.

use redrive_topology::finding::{Finding, Severity};
use redrive_topology::finding_code::FindingCode;
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{Deserialize, Serialize};

use crate::conditions::cut;

/// The longest message of a finding, in bytes.
pub(super) const MAX_FINDING: usize = 1_024;

/// What a check before the start found.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct StoredFinding {
    /// Info, Warning, or Error (the replay can't start).
    #[schemars(schema_with = "severity_schema")]
    pub severity: Severity,
    /// Which check, such as `TargetDropsHead`.
    #[serde(rename = "check")]
    #[schemars(with = "String", length(max = 64))]
    pub code: StoredCode,
    /// What it found, and what to do.
    #[schemars(length(max = 1_024))]
    pub message: String,
}

fn severity_schema(_: &mut SchemaGenerator) -> Schema {
    json_schema!({"type": "string", "enum": [Severity::Info, Severity::Warning, Severity::Error]})
}

impl From<Finding> for StoredFinding {
    fn from(Finding { severity, code, message }: Finding) -> Self {
        Self { severity, code: StoredCode::Known(code), message: cut(&message, MAX_FINDING) }
    }
}

/// The code of a finding in a status.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "String", into = "String")]
pub enum StoredCode {
    /// A code of this version.
    Known(FindingCode),
    /// The name of a code that only another version has.
    Unknown(String),
}

impl StoredCode {
    /// The name in the status.
    pub fn as_str(&self) -> &str {
        match self {
            Self::Known(code) => code.as_str(),
            Self::Unknown(name) => name,
        }
    }
}

impl From<String> for StoredCode {
    fn from(name: String) -> Self {
        FindingCode::from_name(&name).map_or(Self::Unknown(name), Self::Known)
    }
}

impl From<StoredCode> for String {
    fn from(code: StoredCode) -> Self {
        code.as_str().to_owned()
    }
}

impl PartialEq<FindingCode> for StoredCode {
    fn eq(&self, code: &FindingCode) -> bool {
        *self == Self::Known(*code)
    }
}

#[cfg(test)]
mod tests {
    use rstest::rstest;
    use serde_json::json;

    use super::*;

    #[rstest]
    #[case("TargetDropsHead", StoredCode::Known(FindingCode::TargetDropsHead))]
    #[case("OfAnotherVersion", StoredCode::Unknown("OfAnotherVersion".to_owned()))]
    fn finding_is_read_and_written_whole(#[case] name: &str, #[case] code: StoredCode) {
        let stored = json!({"severity": "Warning", "check": name, "message": "found"});
        let finding: StoredFinding = serde_json::from_value(stored.clone()).unwrap();
        assert_eq!((finding.severity, &finding.code), (Severity::Warning, &code));
        assert_eq!(json!(finding), stored);
    }

    #[test]
    fn long_message_is_cut_to_the_limit_of_the_schema() {
        let finding = Finding::warning(FindingCode::ReadIncomplete, "é".repeat(MAX_FINDING));
        assert_eq!(StoredFinding::from(finding).message.len(), MAX_FINDING);
    }
}
