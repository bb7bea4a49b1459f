//! All access to RabbitMQ brokers.
//!
//! [`Endpoint`] holds a broker's addresses and credentials; [`AddressGuard`] checks the address at every connect;
//! [`Management`] reads and writes topology over HTTP; [`amqp`] opens AMQP connections with the same checks and reads
//! exact counts; [`events`] receives the changes of other clients.
//!
//! Guarantees: nothing is written before `/api/overview` has shown that the server is RabbitMQ; another server's text
//! never enters an error message; secrets never enter `Debug` output or errors; a call is repeated only if its
//! connection closed before any response; every call has a timeout.
//!
//! Left out: the desired topology (see `topology`), retries and backoff (the controller's job), and publishing over
//! HTTP (API-16: it ignores alarms).

pub mod amqp;
pub(crate) mod audit_stream;
mod backpressure;
mod client;
pub mod connection;
mod consumers;
pub mod convert;
pub mod definitions;
mod discovery;
mod earlier_depths;
pub mod events;
mod frame_margin;
#[cfg(any(test, fuzzing, feature = "test-util"))]
pub mod fuzz;
mod http;
mod lenient;
mod listed_queues;
mod listeners;
mod loggable;
pub mod management;
mod members;
mod meter;
pub mod moving;
mod objects;
mod outages;
mod path;
mod position;
mod queue_writer;
mod reading;
mod refusal;
pub mod replay;
mod rows;
mod run_marks;
mod snapshot;
mod stream;
pub(super) mod tls;
mod token_file;
mod topology_client;
mod totals;
mod totals_list;
mod traffic;
mod vhost_consumers;
mod vhosts;
mod wire;
mod write;

pub use client::RabbitMq;
pub use connection::{Credentials, Endpoint, EndpointError};
pub use http::WriteSupervision;
pub use loggable::is_loggable;
pub use management::{Management, Overview, QueueTotals, WhoAmI};
pub use meter::BrokerMeter;
pub use objects::ObjectNames;
pub use reading::{MessageSink, ReadingConnection};
pub use topology_client::TopologyClient;
pub use totals::EarlierTotals;
pub use vhost_consumers::VhostConsumers;
pub use write::{Declared, Removed};
