//! Reads the records of a replay back.

use tokio_util::sync::CancellationToken;

use super::record::AuditRecord;
use super::trail::{STREAM, Stream};
use crate::brokers::address_guard::AddressGuard;
use crate::brokers::rabbitmq::{ReadingConnection, amqp, stream};
use crate::replay::message::Message;

/// Passes each record of a replay to `see`, the oldest first.
///
/// # Errors
/// A message for the user, if the stream does not exist or can't be read.
pub(crate) async fn read(
    trail: &Stream,
    guard: &AddressGuard,
    (namespace, name): (&str, &str),
    mut see: impl FnMut(&AuditRecord),
) -> Result<(), String> {
    let connection =
        ReadingConnection::open(&trail.endpoint, guard, &trail.vhost, "redrive audit reader").await;
    let connection = connection.map_err(|error| error.to_string())?;
    amqp::declared(&connection, &trail.endpoint, &trail.vhost, STREAM)
        .await
        .map_err(|error| error.to_string())?
        .ok_or_else(|| format!("there is no stream {STREAM:?} in the vhost {:?}", trail.vhost))?;
    let mut take = |message: Message| {
        if let Ok(record) = serde_json::from_slice::<AuditRecord>(&message.body)
            && record.is_about(namespace, name)
        {
            see(&record);
        }
    };
    let filter = Some(format!("{namespace}/{name}"));
    stream::read(&connection, STREAM, filter, u64::MAX, &CancellationToken::new(), &mut take).await
}
