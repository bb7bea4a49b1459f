//! The vhosts of a broker.

use redrive_topology::model::QueueType;
use serde::de::MapAccess;

use super::http::{CallDescription, ManagementAnswer, ManagementCall};
use super::lenient::{Row, Scalar, take};
use super::management::Management;
use super::path;
use super::wire::queue_type;
use crate::interface::{BrokerError, ReplyCode};

const DEFAULT_TYPES: &str = "?disable_stats=true&columns=name,default_queue_type";

impl Management {
    /// The vhosts that the user can see.
    pub async fn list_vhosts(&self) -> Result<Vec<String>, BrokerError> {
        let mut names = Vec::new();
        self.request_vhosts("").await?.rows(|row: VhostRow| names.extend(row.name)).await?;
        Ok(names)
    }

    /// The default queue type of a vhost, if the broker reports it.
    ///
    /// # Errors
    /// Connection errors.
    pub async fn default_queue_type(&self, vhost: &str) -> Result<Option<QueueType>, BrokerError> {
        // Only administrators may read a vhost by name; every user may read the list.
        let mut found = None;
        let add = |row: VhostRow| {
            if row.name.as_deref() == Some(vhost) {
                found = row.default_queue_type.as_deref().filter(|name| *name != "undefined").map(queue_type);
            }
        };
        self.request_vhosts(vhost).await?.rows(add).await?;
        Ok(found)
    }

    /// RabbitMQ 4.0 fails if any vhost is deleted while it builds the list, so that request is repeated once.
    async fn request_vhosts(&self, for_vhost: &str) -> Result<ManagementAnswer, BrokerError> {
        let new_call = || {
            let about = CallDescription::new("list", "vhosts", for_vhost);
            path::api(&["vhosts"]).map(|path| ManagementCall::get(path, DEFAULT_TYPES, about))
        };
        match self.send(new_call()?, &[]).await {
            Err(BrokerError::ServerError { code: Some(ReplyCode::Http(500)), .. }) => {
                self.send(new_call()?, &[]).await
            }
            answer => answer,
        }
    }

    /// The limit `max-queues` of a vhost, if it has one.
    ///
    /// # Errors
    /// Connection errors.
    pub async fn max_queues(&self, vhost: &str) -> Result<Option<usize>, BrokerError> {
        let about = CallDescription::new("read", "limits", vhost);
        let call = ManagementCall::get(path::api(&["vhost-limits", vhost])?, "", about);
        let limits: serde_json::Value = self.send(call, &[]).await?.json().await?;
        // A negative value means no limit.
        Ok(limits[0]["value"]["max-queues"].as_u64().and_then(|limit| usize::try_from(limit).ok()))
    }
}

/// A vhost of `/api/vhosts`.
#[derive(Default)]
struct VhostRow {
    name: Option<String>,
    default_queue_type: Option<String>,
}

impl Row for VhostRow {
    fn field<'de, A: MapAccess<'de>>(&mut self, key: &str, map: &mut A) -> Result<bool, A::Error> {
        match key {
            "name" => take(&mut self.name, map, Scalar::text),
            "default_queue_type" => take(&mut self.default_queue_type, map, Scalar::text),
            _ => Ok(false),
        }
    }
}
