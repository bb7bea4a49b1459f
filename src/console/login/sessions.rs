//! The sessions of signed-in users, in memory.

use std::time::{Duration, Instant};

use sha2::{Digest, Sha256};

use super::person::Person;

const MAX_SESSIONS: usize = 5000;
/// Keeps one user from displacing the sessions of others.
const MAX_SESSIONS_PER_PERSON: usize = 20;

struct LoginSession {
    /// The hash of the session id, so that comparison timing reveals nothing about the id.
    key: [u8; 32],
    person: Person,
    end: Instant,
}

/// Oldest first.
#[derive(Default)]
pub(super) struct LoginSessions(Vec<LoginSession>);

impl LoginSessions {
    /// Adds a session. At the per-user or the total limit, it replaces the oldest session.
    pub(super) fn insert(&mut self, id: &str, person: Person, now: Instant, lifetime: Duration) {
        self.0.retain(|session| now < session.end);
        let own = (0..self.0.len()).filter(|&index| self.0[index].person.account == person.account);
        if let Some(oldest) =
            own.rev().nth(MAX_SESSIONS_PER_PERSON - 1).or(self.0.len().checked_sub(MAX_SESSIONS))
        {
            self.0.remove(oldest);
        }
        self.0.push(LoginSession { key: Sha256::digest(id).into(), person, end: now + lifetime });
    }

    pub(super) fn find(&self, id: &str, now: Instant) -> Option<Person> {
        let session = &self.0[self.position(id)?];
        (now < session.end).then(|| session.person.clone())
    }

    pub(super) fn remove(&mut self, id: &str) -> Option<Person> {
        self.position(id).map(|index| self.0.remove(index).person)
    }

    fn position(&self, id: &str) -> Option<usize> {
        let key: [u8; 32] = Sha256::digest(id).into();
        self.0.iter().position(|session| session.key == key)
    }
}

#[cfg(test)]
mod tests {
    use redrive_resources::OidcAccount;

    use super::*;

    #[test]
    fn many_logins_of_one_user_displace_only_that_users_sessions() {
        let mut sessions = LoginSessions::default();
        let now = Instant::now();
        let hour = Duration::from_secs(3600);
        for id in 0..=MAX_SESSIONS {
            let subject = if id == 0 { "ann" } else { "bob" }.to_owned();
            let account = OidcAccount { subject, ..OidcAccount::default() };
            let person = Person { account, name: format!("name-{id}"), groups: Vec::new() };
            sessions.insert(&id.to_string(), person, now, hour);
        }
        let kept = [0, 1, MAX_SESSIONS].map(|id| sessions.find(&id.to_string(), now).is_some());
        assert_eq!((kept, sessions.0.len()), ([true, false, true], 1 + MAX_SESSIONS_PER_PERSON));
        assert_eq!(sessions.find("0", now + hour), None);
    }
}
