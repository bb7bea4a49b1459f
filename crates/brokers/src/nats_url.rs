//! The address of a NATS cluster, as NATS's own tools write it. A build without the client recognises it too.

use percent_encoding::percent_decode_str;
use reqwest::Url;

use super::rabbitmq::EndpointError;
use super::rabbitmq::connection::BrokerAddress;

const DEFAULT_PORT: u16 = 4222;
const MAX_SERVERS: usize = 16;
const ADVICE: &str =
    "write nats://HOST:PORT or tls://HOST:PORT, with commas between servers, and percent-encode a password";

pub struct NatsUrl {
    /// If one requires TLS, all do.
    pub servers: Vec<BrokerAddress>,
    pub login: Option<NatsUrlLogin>,
}

#[derive(PartialEq)]
pub struct NatsUrlLogin {
    /// Without a password, it is a token.
    pub name: String,
    pub password: Option<String>,
}

impl NatsUrl {
    pub fn is_meant(text: &str) -> bool {
        ["nats://", "tls://"].iter().any(|scheme| text.trim_start().starts_with(scheme))
    }

    pub fn parse(text: &str) -> Result<Self, EndpointError> {
        let invalid = |problem, advice| EndpointError::Invalid { key: "url", problem, advice };
        let mut url = Self { servers: Vec::new(), login: None };
        for entry in text.split(',') {
            let (server, login) =
                parse_server(entry.trim()).ok_or(invalid("is not a list of servers", ADVICE))?;
            if url.servers.is_empty() {
                url.login = login;
            } else if login.is_some() && login != url.login {
                // A comma in a password looks like this, and its first half must not become a host name.
                return Err(invalid(
                    "has different logins",
                    "write one before the first server, and percent-encode it",
                ));
            }
            url.servers.push(server);
        }
        if url.servers.len() > MAX_SERVERS {
            return Err(invalid("has more than 16 servers", "list fewer, or one name that resolves to all"));
        }
        let has_tls = url.servers.iter().any(|server| server.tls);
        url.servers.iter_mut().for_each(|server| server.tls = has_tls);
        Ok(url)
    }
}

/// The address of these servers, without a login.
pub fn format_nats_url(servers: &[BrokerAddress]) -> String {
    let scheme = if servers.iter().any(|server| server.tls) { "tls" } else { "nats" };
    format!("{scheme}://{}", format_servers(servers))
}

pub(crate) fn format_servers(servers: &[BrokerAddress]) -> String {
    Vec::from_iter(servers.iter().map(BrokerAddress::to_string)).join(",")
}

fn parse_server(entry: &str) -> Option<(BrokerAddress, Option<NatsUrlLogin>)> {
    let prefix = if NatsUrl::is_meant(entry) { "" } else { "nats://" };
    let url = Url::parse(&format!("{prefix}{entry}")).ok()?;
    if !matches!(url.path(), "" | "/") || url.query().is_some() || url.fragment().is_some() {
        return None;
    }
    let host = url.host_str()?.trim_matches(['[', ']']).to_owned();
    let server = BrokerAddress { tls: url.scheme() == "tls", host, port: url.port().unwrap_or(DEFAULT_PORT) };
    let decode = |text| percent_decode_str(text).decode_utf8_lossy().into_owned();
    let login = NatsUrlLogin { name: decode(url.username()), password: url.password().map(decode) };
    Some((server, Some(login).filter(|login| !login.name.is_empty() || login.password.is_some())))
}

#[cfg(test)]
mod tests {
    use rstest::rstest;

    use super::*;

    #[rstest]
    #[case("nats://a\n", "nats://a:4222")]
    #[case("nats://ann:hidden@a:1, nats://ann:hidden@b:2/,[::1]", "nats://a:1,b:2,[::1]:4222")]
    #[case("nats://hidden@a:1,tls://b:2", "tls://a:1,b:2")]
    fn address_is_printed_without_its_login(#[case] given: &str, #[case] printed: &str) {
        assert_eq!(format_nats_url(&NatsUrl::parse(given).unwrap().servers), printed);
    }

    #[rstest]
    #[case("nats://")]
    #[case("nats://a,")]
    #[case("nats://a/ORDERS")]
    #[case("nats://a,ws://b")]
    #[case("nats://hidden,rest@a")]
    #[case("nats://hidden#rest@a")]
    #[case("nats://ann:1/hidden@a")]
    fn malformed_address_is_refused_without_its_text(#[case] given: &str) {
        assert!(!NatsUrl::parse(given).err().unwrap().to_string().contains("hidden"));
    }
}
