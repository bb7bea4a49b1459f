//! The brokers: the [`interface`] that replays and commands use, and one implementation for each product.

pub(crate) mod address_guard;
pub(crate) mod interface;
#[cfg(test)]
pub(crate) mod memory;
pub(crate) mod rabbitmq;
