//! A small HTTP/1 server, for tools that read metrics or check health.

use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper_util::rt::{TokioIo, TokioTimer};
use tokio::sync::Semaphore;
use tonic::codegen::http::{HeaderValue, Method, Request, Response, StatusCode, header};
use tracing::{debug, warn};

use crate::world::{self, Listener};

/// A page of the server.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct HttpPage {
    /// Whether the status is 200 or 503.
    pub is_ok: bool,
    /// The media type of the text.
    pub content_type: &'static str,
    /// The text.
    pub text: String,
}

/// Returns the page at a path such as `/metrics`, or `None` if there is none.
pub(crate) type HttpPages =
    Arc<dyn Fn(String) -> BoxFuture<'static, Option<HttpPage>> + Send + Sync>;

/// Serves pages. Never completes.
pub(crate) async fn serve_http(listener: impl Into<Box<dyn Listener>>, pages: HttpPages) {
    let mut listener = listener.into();
    let open = Arc::new(Semaphore::new(CONNECTIONS_MAX));
    loop {
        let permit = open.clone().acquire_owned().await.expect("the semaphore stays open");
        let stream = match listener.accept().await {
            Ok(stream) => stream,
            Err(error) => {
                warn!("cannot accept an HTTP connection: {error}");
                tokio::time::sleep(ACCEPT_DELAY).await;
                continue;
            }
        };
        let pages = pages.clone();
        let service = service_fn(move |request| answer(request, pages.clone()));
        let connection = http1::Builder::new()
            .timer(TokioTimer::new())
            .keep_alive(false)
            .serve_connection(TokioIo::new(stream), service);
        world::spawn(async move {
            match tokio::time::timeout(CONNECTION_TIMEOUT, connection).await {
                Ok(Ok(())) => {}
                Ok(Err(error)) => debug!("an HTTP connection failed: {error}"),
                Err(_) => debug!("closed a slow HTTP connection"),
            }
            drop(permit);
        });
    }
}

async fn answer(
    request: Request<Incoming>,
    pages: HttpPages,
) -> Result<Response<String>, Infallible> {
    // hyper leaves out the body of an answer to HEAD.
    let (status, content_type, text) = if [Method::GET, Method::HEAD].contains(request.method()) {
        match pages(request.uri().path().to_owned()).await {
            Some(HttpPage { is_ok: true, content_type, text }) => {
                (StatusCode::OK, content_type, text)
            }
            Some(HttpPage { content_type, text, .. }) => {
                (StatusCode::SERVICE_UNAVAILABLE, content_type, text)
            }
            None => (StatusCode::NOT_FOUND, PLAIN_TEXT, "there is no such page\n".to_owned()),
        }
    } else {
        (StatusCode::METHOD_NOT_ALLOWED, PLAIN_TEXT, "use GET or HEAD\n".to_owned())
    };
    let mut response = Response::new(text);
    *response.status_mut() = status;
    response.headers_mut().insert(header::CONTENT_TYPE, HeaderValue::from_static(content_type));
    response.headers_mut().insert(header::ALLOW, HeaderValue::from_static("GET, HEAD"));
    Ok(response)
}

/// The media type of pages for people.
pub(crate) const PLAIN_TEXT: &str = "text/plain; charset=utf-8";

/// The maximum number of open connections. Further clients wait.
const CONNECTIONS_MAX: usize = 64;

/// How long a connection may take. Each one carries one request.
const CONNECTION_TIMEOUT: Duration = Duration::from_secs(10);

/// The delay after a failure to accept a connection.
const ACCEPT_DELAY: Duration = Duration::from_millis(100);
