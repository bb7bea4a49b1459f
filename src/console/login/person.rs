//! The account, the name and the groups of a user, from verified claims.

use redrive_resources::{MAX_ACCOUNT_FIELD, OidcAccount};
use serde_json::Value;

use crate::console::settings::{OidcSettings, TeamSettings};

const MAX_NAME_BYTES: usize = 200;
const GOOGLE_ISSUER: &str = "https://accounts.google.com";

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
         the claims of the console's client at the provider, console.oidc.{setting} and console.oidc.scopes."
    )]
    MissingClaim { claim: String, setting: &'static str },
    #[error(
        "Your name is reserved, is longer than {MAX_NAME_BYTES} bytes, or has control characters or spaces \
         around it. Ask your administrator to check console.oidc.usernameClaim."
    )]
    InvalidName,
    #[error(
        "The provider reports that the email address of {name} is not verified (email_verified is false). Verify it \
         there. If you can't, ask your administrator to mark it as verified, or to set console.oidc.{setting} to \
         another claim."
    )]
    UnverifiedEmail { name: String, setting: &'static str },
    #[error(
        "The provider omits your groups, as Entra ID does if you have more than 200. Ask your administrator to \
         report only the groups that are assigned to the application, or to assign app roles and set \
         console.oidc.groupsClaim to roles."
    )]
    TooManyGroups,
    #[error(
        "Google reports no groups. Ask your administrator to set console.oidc.groupsClaim to email and list \
         addresses in console.groups, or to set it to hd and list your domain."
    )]
    NoGroupsAtGoogle,
    #[error(
        "Cognito reports groups in a claim of its own. Ask your administrator to set console.oidc.groupsClaim to \
         cognito:groups."
    )]
    CognitoGroups,
    #[error(
        "The provider reports your group as the path {0:?}, which console.groups does not list. Ask your \
         administrator to list the path, or to turn off \"Full group path\" in Keycloak's mapper."
    )]
    GroupPath(String),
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
        let given =
            find_claim(sources, name_claim).and_then(Value::as_str).filter(|name| !name.trim().is_empty());
        let name = settings.oidc.username_prefix.clone()
            + given.ok_or_else(|| ClaimsError::MissingClaim {
                claim: name_claim.clone(),
                setting: "usernameClaim",
            })?;
        // HTTP strips the spaces around a header value, which could turn this name into another user's.
        let is_plain =
            name == name.trim() && !name.contains(char::is_control) && name.len() <= MAX_NAME_BYTES;
        if !is_plain || name.starts_with("system:") || name == "redrive:console" {
            return Err(ClaimsError::InvalidName);
        }
        let is_unverified =
            |claims: &Value| claims["email_verified"] == false || claims["email_verified"] == "false";
        let groups_claim = &settings.oidc.groups_claim;
        for (claim, setting) in [(name_claim, "usernameClaim"), (groups_claim, "groupsClaim")] {
            if claim == "email" && sources.iter().any(is_unverified) {
                return Err(ClaimsError::UnverifiedEmail { name, setting });
            }
        }
        let given = find_claim(sources, groups_claim)
            .map(as_list)
            .ok_or_else(|| explain_missing_groups(sources, &settings.oidc))?;
        let mut groups = settings.groups.clone();
        groups.retain(|listed| given.iter().any(|group| group == listed));
        if groups.is_empty() {
            let mut paths = settings.groups.iter().map(|listed| format!("/{listed}"));
            let path = paths.find(|path| given.iter().any(|group| group == path));
            return Err(path.map_or(ClaimsError::NoGroup(name), ClaimsError::GroupPath));
        }
        let account = sources.first().and_then(account_of).ok_or(ClaimsError::InvalidAccount)?;
        Ok(Self { account, name, groups })
    }
}

pub(super) fn find_claim<'a>(sources: &'a [Value], name: &str) -> Option<&'a Value> {
    sources.iter().map(|claims| &claims[name]).find(|value| !value.is_null())
}

/// Some providers report a single group as a string.
pub(super) fn as_list(claim: &Value) -> &[Value] {
    claim.as_array().map_or(std::slice::from_ref(claim), Vec::as_slice)
}

fn explain_missing_groups(sources: &[Value], settings: &OidcSettings) -> ClaimsError {
    let claim = &settings.groups_claim;
    if find_claim(sources, "_claim_names").is_some_and(|omitted| !omitted[claim].is_null()) {
        ClaimsError::TooManyGroups
    } else if claim == "groups" && find_claim(sources, "iss").is_some_and(|issuer| issuer == GOOGLE_ISSUER) {
        ClaimsError::NoGroupsAtGoogle
    } else if claim == "groups" && find_claim(sources, "cognito:groups").is_some() {
        ClaimsError::CognitoGroups
    } else {
        ClaimsError::MissingClaim { claim: claim.clone(), setting: "groupsClaim" }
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

    /// Each case has a provider's default claims, the advice, and the settings that follow it.
    #[rstest]
    #[case::keycloak(json!({"groups": ["/oncall"]}), "Full group path", ["email", "groups", "/oncall"])]
    #[case::authentik(
        json!({"email_verified": false, "preferred_username": "ann", "groups": ["oncall"]}),
        "usernameClaim",
        ["preferred_username", "groups", "oncall"],
    )]
    #[case::cognito(json!({"cognito:groups": ["oncall"]}), "to cognito:groups", ["email", "cognito:groups", "oncall"])]
    #[case::entra(json!({"_claim_names": {"groups": "src1"}, "roles": ["a"]}), "to roles", ["email", "roles", "a"])]
    #[case::google_domain(json!({"iss": GOOGLE_ISSUER, "hd": "example.com"}), "to hd", ["email", "hd", "example.com"])]
    #[case::google_address(json!({"iss": GOOGLE_ISSUER}), "to email", ["email", "email", "ann@example.com"])]
    fn refusal_of_a_providers_defaults_names_a_setting_that_admits_the_user(
        #[case] claims: Value,
        #[case] advice: &str,
        #[case] remedy: [&str; 3],
    ) {
        let mut id_token = json!({"iss": "https://id.example", "sub": "7", "email": "ann@example.com"});
        id_token.as_object_mut().unwrap().extend(claims.as_object().unwrap().clone());
        let sources = [id_token];
        let mut settings = TeamSettings::from_yaml(MINIMAL).unwrap();
        let error = Person::from_claims(&sources, &settings).unwrap_err().to_string();
        assert!(error.contains(advice), "{error}");

        let [username_claim, groups_claim, group] = remedy.map(str::to_owned);
        settings.oidc = OidcSettings { username_claim, groups_claim, ..settings.oidc };
        settings.groups = vec![group];
        assert_eq!(Person::from_claims(&sources, &settings).unwrap().groups, settings.groups);
    }

    #[test]
    fn unverified_email_address_is_no_group() {
        let yaml = MINIMAL.replace("clientId", "usernameClaim: sub, groupsClaim: email, clientId");
        let claims =
            json!({"iss": "https://id.example", "sub": "7", "email": "leads", "email_verified": false});
        assert_eq!(
            Person::from_claims(&[claims], &TeamSettings::from_yaml(&yaml).unwrap()),
            Err(ClaimsError::UnverifiedEmail { name: "7".into(), setting: "groupsClaim" })
        );
    }
}
