//! Rules of the gRPC protocol that tonic leaves to the server ("gRPC over HTTP2").

use tonic::Status;
use tonic::codegen::http::header::{ALLOW, CONTENT_TYPE};
use tonic::codegen::http::{HeaderMap, HeaderValue, Method, Request, Response, StatusCode};

/// Why a request of HTTP is not a gRPC call.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum NotGrpc {
    #[error("a gRPC call must have the method POST")]
    Method,
    #[error("a gRPC call must have the content type application/grpc")]
    ContentType,
}

impl NotGrpc {
    /// Returns the answer. It has an HTTP error, because other clients would take 200 for success.
    pub(crate) fn response<B: Default>(self) -> Response<B> {
        let mut response = Status::invalid_argument(self.to_string()).into_http();
        *response.status_mut() = match self {
            Self::Method => StatusCode::METHOD_NOT_ALLOWED,
            Self::ContentType => StatusCode::UNSUPPORTED_MEDIA_TYPE,
        };
        response.headers_mut().insert(ALLOW, HeaderValue::from_static("POST"));
        response
    }
}

/// Checks that a request is a gRPC call.
pub(crate) fn check<B>(request: &Request<B>) -> Result<(), NotGrpc> {
    if request.method() != Method::POST {
        return Err(NotGrpc::Method);
    }
    let content_type = request.headers().get(CONTENT_TYPE).map(HeaderValue::as_bytes);
    match content_type.and_then(|text| text.split_at_checked(GRPC.len())) {
        Some((start, [] | [b'+' | b';', ..])) if start.eq_ignore_ascii_case(GRPC) => Ok(()),
        _ => Err(NotGrpc::ContentType),
    }
}

/// Removes the middle of a long status message from headers or trailers. A message may quote text of
/// the caller. A client accepts only 8 KiB of metadata, and would report that limit instead.
pub(crate) fn shorten_status(headers: &mut HeaderMap) {
    if headers.get(Status::GRPC_MESSAGE).is_some_and(|text| text.len() > ENCODED_MAX)
        && let Some(status) = Status::from_header_map(headers)
    {
        let text = status.message();
        let start = &text[..text.floor_char_boundary(KEPT)];
        let end = &text[text.ceil_char_boundary(text.len().saturating_sub(KEPT))..];
        Status::new(status.code(), format!("{start}...{end}")).add_header(headers).ok();
    }
}

const GRPC: &[u8] = b"application/grpc";

/// Maximum length of a status message on the wire, where a byte takes up to three.
const ENCODED_MAX: usize = 3 << 10;

/// The bytes that a shortened message keeps at each end.
const KEPT: usize = 500;
