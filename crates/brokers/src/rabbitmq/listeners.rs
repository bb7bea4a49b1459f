//! The AMQP port that a broker reports.

use serde_json::Value;

use super::connection::{BrokerAddress, Endpoint};
use super::http::{CallDescription, ManagementCall};
use super::management::Management;
use super::path;
use crate::interface::BrokerError;

impl Management {
    /// The AMQP listener of the node that answers, or the one in `endpoint` if none is reported. RabbitMQ reports its
    /// listeners only to users with the tag `monitoring` or `administrator`.
    pub async fn amqp_listener(&self, endpoint: &Endpoint) -> Result<BrokerAddress, BrokerError> {
        let about = CallDescription::new("read", "/api/overview", "");
        let call = ManagementCall::get(path::api(&["overview"])?, "", about);
        let overview = self.send(call, &[]).await?.json().await?;
        let port = amqp_port(&overview, &endpoint.management, endpoint.amqp.port);
        Ok(BrokerAddress { port, ..endpoint.amqp.clone() })
    }
}

fn amqp_port(overview: &Value, management: &BrokerAddress, standard: u16) -> u16 {
    let protocols = if management.tls { ["https", "amqp/ssl"] } else { ["http", "amqp"] };
    let [http, amqp] = protocols.map(|protocol| -> Vec<u16> {
        let listeners = overview["listeners"].as_array().into_iter().flatten();
        let own = listeners.filter(|one| one["node"] == overview["node"] && one["protocol"] == protocol);
        own.filter_map(|one| one["port"].as_u64()?.try_into().ok()).collect()
    });
    // Behind a proxy or a port mapping, the broker's ports are not those that clients use.
    let is_direct = http.contains(&management.port);
    amqp.first().copied().filter(|_| is_direct && !amqp.contains(&standard)).unwrap_or(standard)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn reported_port_applies_only_to_the_same_node_and_encryption_without_a_proxy() {
        let listeners = [("b", "amqp", 1), ("a", "amqp", 2), ("a", "http", 3), ("a", "https", 4)]
            .map(|(node, protocol, port)| json!({"node": node, "protocol": protocol, "port": port}));
        let overview = json!({"node": "a", "listeners": listeners});
        let port = |tls, port| amqp_port(&overview, &BrokerAddress { tls, host: String::new(), port }, 9);
        assert_eq!([port(false, 3), port(false, 80), port(true, 4)], [2, 9, 9]);
    }
}
