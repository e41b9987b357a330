//! Tests of links over real sockets, in one process.

mod encryption;
mod failures;
mod joiners;
mod lanes;
mod members;
mod rejections;
mod support;
mod messages;
mod tls;
