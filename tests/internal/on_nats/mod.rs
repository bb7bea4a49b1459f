//! Tests of the NATS adapter that need private items and a real server.

mod killed_leader;
