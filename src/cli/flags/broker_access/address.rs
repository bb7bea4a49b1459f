//! Addresses as users copy them: from an application's configuration, or from the browser.

use percent_encoding::percent_decode_str;
use reqwest::Url;

/// Why an address can't be used. No variant has the address, which may contain a password.
#[derive(Debug, thiserror::Error)]
pub(in crate::cli) enum GivenAddressError {
    #[error(
        "{flag} is not a URL: write one such as {scheme}://USER@HOST:{port}{}",
        if *.has_user { ", and percent-encode / ? # in a password" } else { "" }
    )]
    NotUrl { flag: &'static str, scheme: &'static str, port: u16, has_user: bool },
    #[error(
        "--broker is an AMQP address with a non-standard port, so the port of the management API is unknown: \
         {advice}"
    )]
    UnknownManagementPort { advice: String },
}

/// The parts of `--broker` or `--amqp`.
pub(in crate::cli) struct GivenAddress {
    /// The URL without the user, password, vhost and queue.
    pub(in crate::cli) url: Url,
    pub(in crate::cli) user: Option<String>,
    pub(in crate::cli) password: Option<String>,
    pub(in crate::cli) vhost: Option<String>,
    pub(in crate::cli) queue: Option<String>,
}

impl GivenAddress {
    pub(in crate::cli) fn parse(flag: &'static str, text: &str) -> Result<Self, GivenAddressError> {
        let (scheme, port) = if flag == "--amqp" { ("amqp", 5672) } else { ("http", 15672) };
        let text = if text.contains("://") { text.to_owned() } else { format!("{scheme}://{text}") };
        // After an unescaped / or # in a password, the user would be taken for the host.
        let is_split = |url: &Url| url.username().is_empty() && text.contains('@') && !text.contains("/#/");
        let mut url = Url::parse(&text)
            .ok()
            .filter(|url| url.has_host() && !is_split(url))
            .ok_or(GivenAddressError::NotUrl { flag, scheme, port, has_user: text.contains('@') })?;
        let user = decode(url.username());
        let password = url.password().and_then(decode);
        let mut vhost = None;
        let mut queue = None;
        if is_amqp(&url) {
            vhost = url.path().strip_prefix('/').and_then(decode);
            url.set_path("");
            // Options for the application's client, such as its heartbeat.
            url.set_query(None);
        } else {
            match url.fragment().unwrap_or_default().split('/').collect::<Vec<_>>()[..] {
                ["", "queues", of, name] => (vhost, queue) = (decode(of), decode(name)),
                ["", "queues" | "exchanges" | "policies" | "vhosts", of, ..] => vhost = decode(of),
                _ => {}
            }
            let path = url.path().trim_end_matches("/index.html").to_owned();
            url.set_path(&path);
        }
        url.set_fragment(None);
        // Both fail only for URLs without a host.
        let _ = (url.set_username(""), url.set_password(None));
        Ok(Self { url, user, password, vhost, queue })
    }

    pub(in crate::cli) fn is_amqp(&self) -> bool {
        is_amqp(&self.url)
    }

    /// The address of the management API. Fails for a non-standard AMQP port: the standard management port may then
    /// belong to another broker, whose settings don't show whether a read is safe.
    pub(in crate::cli) fn management_uri(&self) -> Result<String, GivenAddressError> {
        let host = self.url.host_str().unwrap_or_default();
        match (self.url.scheme(), self.url.port()) {
            ("amqp", None | Some(5672)) => Ok(format!("http://{host}:15672")),
            ("amqps", None | Some(5671)) if host.ends_with(".cloudamqp.com") => Ok(format!("https://{host}")),
            ("amqps", None | Some(5671)) => Ok(format!("https://{host}:15671")),
            _ if self.is_amqp() => {
                Err(GivenAddressError::UnknownManagementPort { advice: self.management_advice() })
            }
            _ => Ok(self.url.to_string()),
        }
    }

    pub(in crate::cli) fn management_advice(&self) -> String {
        let scheme = self.url.scheme().replace("amqp", "http");
        let host = self.url.host_str().unwrap_or_default();
        format!("pass this URL as --amqp, and the management UI as --broker {scheme}://{host}:PORT")
    }

    /// With the user, and without the password.
    pub(in crate::cli) fn to_printable(&self) -> String {
        let mut url = self.url.clone();
        let _ = url.set_username(&self.user.as_deref().unwrap_or_default().replace('%', "%25"));
        url.as_str().trim_end_matches('/').to_owned()
    }
}

fn is_amqp(url: &Url) -> bool {
    matches!(url.scheme(), "amqp" | "amqps")
}

fn decode(text: &str) -> Option<String> {
    (!text.is_empty()).then(|| percent_decode_str(text).decode_utf8_lossy().into_owned())
}
