//! The accounts of users of the team console. A provider may let users change their names, but not their accounts.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::DlqReplaySpec;

/// The maximum length of an issuer and of a subject.
pub const MAX_ACCOUNT_FIELD: usize = 1_024;

/// An account at an OpenID Connect provider.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
pub struct OidcAccount {
    /// The claim iss of the ID token.
    #[schemars(length(min = 1, max = MAX_ACCOUNT_FIELD))]
    pub issuer: String,
    /// The claim sub of the ID token.
    #[schemars(length(min = 1, max = MAX_ACCOUNT_FIELD))]
    pub subject: String,
}

impl DlqReplaySpec {
    /// False if either account is unknown. Only the names can be compared then.
    pub fn is_requested_by(&self, account: Option<&OidcAccount>) -> bool {
        account.is_some() && self.requester_account.as_ref() == account
    }
}
