//! Access to Kubernetes that the operator, the replay workers and the commands share.

pub(crate) mod audit_records;
pub(crate) mod aws_role;
pub(crate) mod cluster_id;
pub(crate) mod collector_spec;
pub(crate) mod connection_secret;
pub(crate) mod rabbitmq_cluster;
pub(crate) mod recent_errors;
pub(crate) mod refusal;
pub(crate) mod replay;
