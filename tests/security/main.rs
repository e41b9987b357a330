//! Black-box security tests, with real nodes, sockets and commands. They cover unauthenticated peers, forged
//! credentials and unsafe configurations.
//!
//! `cases.md` lists each test with its expected result. Tests also check that the valid form of a request is accepted,
//! because a node that rejects everything would otherwise pass.

#[path = "../support/mod.rs"]
#[allow(dead_code, reason = "each test binary uses its part of the harness")]
mod support;

mod expected;
mod nodes;
mod raw;
mod issuer;
mod peer;
mod certificates;

mod origins;
mod tokens;
mod public_keys;
mod keys;
mod isolation;
mod scoped_tokens;
mod token_life;
mod rates;
mod concurrency;
mod sizes;
mod links;
mod tls;
mod cluster_tls;
mod credential_health;
mod configuration;
mod leaks;
mod table;
