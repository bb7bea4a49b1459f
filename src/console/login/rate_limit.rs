//! Limits failed sign-ins, each of which can cost a call to the provider and a line in the log.
//!
//! The console doesn't know how many proxies precede it, so it can't tell which addresses in `X-Forwarded-For` a client
//! has made up. It therefore limits each hop of the path, from the connection's peer outwards, and gives each hop a
//! third of the limit before it. Made-up hops share the limit of the client's real address, which is too small to use
//! up the limit of its proxy.

use std::collections::VecDeque;
use std::net::{IpAddr, Ipv6Addr, SocketAddr};
use std::time::{Duration, Instant};

use axum::http::HeaderMap;
use redrive_resources::OidcAccount;

pub(super) const WINDOW: Duration = Duration::from_secs(60);
const CLIENT_LIMIT: usize = 30;
const HOPS: usize = 4;
/// The limits of attempts that have their first one, two, three and four hops in common.
const HOP_LIMITS: [usize; HOPS] = [27 * CLIENT_LIMIT, 9 * CLIENT_LIMIT, 3 * CLIENT_LIMIT, CLIENT_LIMIT];
/// Beyond this number the oldest attempts are forgotten, because a refusal would affect all clients.
const MAX_ATTEMPTS: usize = 4096;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum LoginClient {
    /// A browser in which this account has signed in before. Other clients at its address can't use up its limit.
    Known(OidcAccount),
    /// The peer, followed by `X-Forwarded-For` from right to left.
    Anonymous([Option<IpAddr>; HOPS]),
}

impl LoginClient {
    pub(super) fn from_addresses(peer: IpAddr, headers: &HeaderMap) -> Self {
        let lines = headers.get_all("x-forwarded-for").into_iter();
        let forwarded = lines.flat_map(|line| line.as_bytes().split(|&byte| byte == b','));
        let mut hops = std::iter::once(Some(peer)).chain(forwarded.rev().map(parse_address));
        Self::Anonymous(std::array::from_fn(|_| hops.next().flatten().map(to_network)))
    }

    /// The account's subject, or the addresses in the order of `X-Forwarded-For`.
    pub(super) fn describe(&self) -> String {
        match self {
            Self::Known(account) => account.subject.clone(),
            Self::Anonymous(hops) => {
                Vec::from_iter(hops.iter().rev().flatten().map(IpAddr::to_string)).join(", ")
            }
        }
    }

    fn shares_hops(&self, other: &Self, count: usize) -> bool {
        match (self, other) {
            (Self::Anonymous(own), Self::Anonymous(other)) => own[..count] == other[..count],
            _ => self == other,
        }
    }
}

/// Some gateways append the client's port.
fn parse_address(entry: &[u8]) -> Option<IpAddr> {
    let entry = str::from_utf8(entry).ok()?.trim();
    entry.parse().or_else(|_| entry.parse().map(|address: SocketAddr| address.ip())).ok()
}

/// An IPv6 client can choose any address in its /64.
fn to_network(address: IpAddr) -> IpAddr {
    match address.to_canonical() {
        IpAddr::V6(address) => Ipv6Addr::from_bits(address.to_bits() & (u128::MAX << 64)).into(),
        address @ IpAddr::V4(_) => address,
    }
}

#[derive(Debug, PartialEq, Eq)]
pub(super) struct LoginLimitReached {
    /// True once in each window, so that refusals don't flood the log.
    pub(super) should_log: bool,
}

#[derive(Default)]
pub(super) struct LoginRateLimit {
    /// Failed and running attempts, oldest first.
    attempts: VecDeque<(Instant, LoginClient)>,
    last_logged: Option<Instant>,
}

impl LoginRateLimit {
    /// Counts an attempt as failed until [`Self::on_success`], so that parallel attempts can't exceed the limit.
    pub(super) fn admit(&mut self, client: &LoginClient, now: Instant) -> Result<(), LoginLimitReached> {
        self.attempts.retain(|(time, _)| now < *time + WINDOW);
        let count = |hops| self.attempts.iter().filter(|(_, other)| client.shares_hops(other, hops)).count();
        if (1..).zip(HOP_LIMITS).any(|(hops, limit)| count(hops) >= limit) {
            let should_log = self.last_logged.is_none_or(|time| now >= time + WINDOW);
            if should_log {
                self.last_logged = Some(now);
            }
            return Err(LoginLimitReached { should_log });
        }
        if self.attempts.len() == MAX_ATTEMPTS {
            self.attempts.pop_front();
        }
        self.attempts.push_back((now, client.clone()));
        Ok(())
    }

    pub(super) fn on_success(&mut self, client: &LoginClient) {
        if let Some(index) = self.attempts.iter().rposition(|(_, other)| other == client) {
            self.attempts.remove(index);
        }
    }
}

#[cfg(test)]
mod tests {
    use rstest::rstest;

    use super::*;

    fn client(forwarded: &str) -> LoginClient {
        let mut headers = HeaderMap::new();
        for line in forwarded.lines() {
            headers.append("x-forwarded-for", line.parse().unwrap());
        }
        LoginClient::from_addresses([192, 0, 2, 1].into(), &headers)
    }

    /// `N` differs in each attempt.
    #[rstest]
    #[case::one_gateway("203.0.113.1", "203.0.113.2", 30)]
    #[case::ports("203.0.113.1:N", "203.0.113.2:1", 30)]
    #[case::ipv6_network("2001:db8::N", "2001:db8:0:1::1", 30)]
    #[case::mapped_ipv4("::ffff:203.0.113.1", "::ffff:203.0.113.2", 30)]
    #[case::invalid_entry("äN, 203.0.113.1", "203.0.113.2", 30)]
    #[case::address_of_another_client("203.0.113.2, 203.0.113.1", "203.0.113.2", 30)]
    #[case::made_up_hops("2001:db8:N::\n203.0.113.1", "203.0.113.2", 270)]
    #[case::two_proxies("2001:db8:N::, 203.0.113.1,192.0.2.9", "203.0.113.2,192.0.2.9", 90)]
    fn client_at_its_limit_does_not_lock_out_another(
        #[case] failing: &str,
        #[case] other: &str,
        #[case] expected: usize,
    ) {
        let mut limit = LoginRateLimit::default();
        let now = Instant::now();
        let attempts = (0..900).map(|number| client(&failing.replace('N', &number.to_string())));
        assert_eq!(attempts.filter(|client| limit.admit(client, now).is_ok()).count(), expected);
        assert_eq!(limit.admit(&client(other), now), Ok(()));
    }

    #[rstest]
    #[case::anonymous(client(""))]
    #[case::known(LoginClient::Known(OidcAccount::default()))]
    fn only_failures_count_and_only_for_one_window(#[case] client: LoginClient) {
        let mut limit = LoginRateLimit::default();
        let now = Instant::now();
        for _ in 0..CLIENT_LIMIT {
            limit.admit(&client, now).unwrap();
            limit.on_success(&client);
            limit.admit(&client, now).unwrap();
        }
        for should_log in [true, false] {
            assert_eq!(limit.admit(&client, now + WINDOW / 2), Err(LoginLimitReached { should_log }));
        }
        assert_eq!(limit.admit(&client, now + WINDOW), Ok(()));
    }
}
