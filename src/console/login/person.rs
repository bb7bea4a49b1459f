//! The account, the name and the groups of a user, from verified claims.

use serde_json::Value;

use crate::api::{MAX_ACCOUNT_FIELD, OidcAccount};
use crate::console::settings::TeamSettings;

const MAX_NAME_BYTES: usize = 200;

/// The signed-in user: an extension of each request that reaches a page of the team console.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Person {
    pub(crate) account: OidcAccount,
    /// The name, including `usernamePrefix`. The provider may let the user change it.
    pub(crate) name: String,
    /// The user's groups that the settings list. Never empty.
    pub(crate) groups: Vec<String>,
}

/// Why verified claims admit no user. The message is for that user.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub(super) enum ClaimsError {
    #[error(
        "The provider reports no value for the claim {claim:?}. Ask your administrator to check your account, \
         console.oidc.{setting} and console.oidc.scopes."
    )]
    MissingClaim { claim: String, setting: &'static str },
    #[error(
        "Your name is reserved, is longer than {MAX_NAME_BYTES} bytes, or has control characters or spaces \
         around it. Ask your administrator to check console.oidc.usernameClaim."
    )]
    InvalidName,
    #[error("The email address of {0} is not verified. Verify it at the provider.")]
    UnverifiedEmail(String),
    #[error(
        "{0} is in no group that may use this console. Ask your administrator to add you to a group in \
         console.groups."
    )]
    NoGroup(String),
    #[error(
        "The claim \"iss\" or \"sub\" of your ID token is empty, or longer than {MAX_ACCOUNT_FIELD} bytes. Ask \
         your administrator to check the provider."
    )]
    InvalidAccount,
}

impl Person {
    /// `sources` starts with the ID token, and the first source that has a claim wins.
    pub(super) fn from_claims(sources: &[Value], settings: &TeamSettings) -> Result<Self, ClaimsError> {
        let name_claim = &settings.oidc.username_claim;
        let groups_claim = &settings.oidc.groups_claim;
        let claim = |name: &str| sources.iter().map(|claims| &claims[name]).find(|value| !value.is_null());
        let missing = |claim: &str, setting| ClaimsError::MissingClaim { claim: claim.to_owned(), setting };
        let given = claim(name_claim).and_then(Value::as_str).filter(|name| !name.trim().is_empty());
        let name = settings.oidc.username_prefix.clone()
            + given.ok_or_else(|| missing(name_claim, "usernameClaim"))?;
        // HTTP strips the spaces around a header value, which could turn this name into another user's.
        let is_plain =
            name == name.trim() && !name.contains(char::is_control) && name.len() <= MAX_NAME_BYTES;
        if !is_plain || name.starts_with("system:") || name == "redrive:console" {
            return Err(ClaimsError::InvalidName);
        }
        let is_unverified =
            |claims: &Value| claims["email_verified"] == false || claims["email_verified"] == "false";
        if name_claim == "email" && sources.iter().any(is_unverified) {
            return Err(ClaimsError::UnverifiedEmail(name));
        }
        let given = claim(groups_claim).ok_or_else(|| missing(groups_claim, "groupsClaim"))?;
        let given = given.as_array().map_or(std::slice::from_ref(given), Vec::as_slice);
        let mut groups = settings.groups.clone();
        groups.retain(|listed| given.iter().any(|group| group == listed));
        if groups.is_empty() {
            return Err(ClaimsError::NoGroup(name));
        }
        let account = sources.first().and_then(account_of).ok_or(ClaimsError::InvalidAccount)?;
        Ok(Self { account, name, groups })
    }
}

fn account_of(id_token: &Value) -> Option<OidcAccount> {
    let claim = |name: &str| {
        let value = id_token[name].as_str()?;
        (1..=MAX_ACCOUNT_FIELD).contains(&value.len()).then(|| value.to_owned())
    };
    Some(OidcAccount { issuer: claim("iss")?, subject: claim("sub")? })
}

#[cfg(test)]
mod tests {
    use rstest::rstest;
    use serde_json::json;

    use super::*;
    use crate::console::settings::tests::MINIMAL;

    fn person(prefix: &str, claims: Value) -> Result<Person, ClaimsError> {
        let mut settings = TeamSettings::from_yaml(MINIMAL).unwrap();
        settings.oidc.username_prefix = prefix.to_owned();
        let mut id_token = json!({"iss": "https://id.example", "sub": "7"});
        id_token.as_object_mut().unwrap().extend(claims.as_object().unwrap().clone());
        let userinfo =
            json!({"iss": "https://other.example", "email": "ann", "groups": ["system:masters", "leads"]});
        Person::from_claims(&[id_token, userinfo], &settings)
    }

    #[test]
    fn a_person_has_the_account_of_the_id_token_the_prefix_and_only_listed_groups() {
        let account = OidcAccount { issuer: "https://id.example".into(), subject: "7".into() };
        assert_eq!(
            person("id:", json!({})),
            Ok(Person { account, name: "id:ann".into(), groups: vec!["leads".into()] })
        );
    }

    #[rstest]
    #[case::only_the_prefix("id:", json!({"email": ""}), "no value")]
    #[case::list_as_name("", json!({"email": ["ann"]}), "no value")]
    #[case::system_name("", json!({"email": "system:admin"}), "reserved")]
    #[case::padded_name("", json!({"email": "ann "}), "spaces")]
    #[case::line_break("", json!({"email": "a\nb"}), "control")]
    #[case::unverified_as_string("", json!({"email_verified": "false"}), "not verified")]
    #[case::empty_subject("", json!({"sub": ""}), "is empty")]
    #[case::long_subject("", json!({"sub": "7".repeat(MAX_ACCOUNT_FIELD + 1)}), "longer than")]
    #[case::similar_group("", json!({"groups": "oncall,x"}), "no group")]
    fn unusable_claims_are_refused(#[case] prefix: &str, #[case] claims: Value, #[case] expected: &str) {
        let error = person(prefix, claims).unwrap_err().to_string();
        assert!(error.contains(expected), "{error}");
    }
}
