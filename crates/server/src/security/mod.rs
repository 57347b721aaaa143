//! Mutual TLS: certificates, and what their owners may do.
//!
//! A certificate contains the [identity] of its owner, and a connection has the rights of
//! that identity. This module opens no connection: `net` uses its [credentials].

pub mod authority;
pub mod credentials;
pub(crate) mod expiry;
pub mod identity;
pub(crate) mod tls_error;
