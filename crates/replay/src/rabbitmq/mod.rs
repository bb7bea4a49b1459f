//! RabbitMQ's words. Its messages are the common [`crate::message::Message`], and its routes are in `topology`.

pub(crate) mod words;
