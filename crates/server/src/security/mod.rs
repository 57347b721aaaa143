//! Mutual TLS: certificates, and what their owners may do.
//!
//! A certificate contains the [identity] of its owner, and a connection has the rights of
//! that identity. This module opens no connection: `net` uses its [credentials].

pub mod authority; // A certificate authority, which issues the certificates of one cluster
pub mod credentials; // The credentials of one process: its certificate and key, and the authority that it trusts
pub(crate) mod expiry; // When certificates expire, and the warnings before
pub mod identity; // The identity in a certificate: a URI such as `epaxos://replica/2`, as a subject alternative name
pub(crate) mod tls_error; // Sentences about the errors of TLS handshakes
