//! Serves the Prometheus metrics over HTTP, in such a way that no HTTP client can crash, stall or exhaust the server.
//!
//! All connections share one thread. Each connection gets one response, a small buffer and a limited time, and the body
//! of a request is never read. When there are too many connections, the oldest is closed: so idle connections cannot
//! lock a scraper out.
//!
//! The text of the page comes from `metrics.rs`.

use std::collections::VecDeque;
use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result};
use hyper::header::{CONTENT_TYPE, HeaderValue};
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper::{Response, StatusCode};
use hyper_util::rt::TokioIo;
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinHandle;

use crate::metrics::Metrics;

const CONNECTIONS_MAX: usize = 32;
/// The maximum size of an HTTP request's head, in bytes.
const HEAD_BYTES_MAX: usize = 16 << 10;
/// The longest time for which a connection stays open. Prometheus gives a scrape up after the same time.
const LIFETIME_MAX: Duration = Duration::from_secs(10);
/// How long to wait after `accept` fails, which is usually for lack of file descriptors.
const ACCEPT_PAUSE: Duration = Duration::from_millis(50);

/// Answers `GET /metrics` at `address`, on a thread of its own.
pub(crate) fn serve(address: &str, metrics: Arc<Metrics>) -> Result<()> {
    let listener =
        std::net::TcpListener::bind(address).with_context(|| format!("cannot serve metrics on {address}"))?;
    listener.set_nonblocking(true)?;
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let listener = runtime.block_on(async { TcpListener::from_std(listener) })?;
    crate::spawn("metrics", move || runtime.block_on(accept(listener, metrics)))
}

async fn accept(listener: TcpListener, metrics: Arc<Metrics>) {
    let mut connections = VecDeque::<JoinHandle<()>>::new();
    loop {
        let Ok((stream, _)) = listener.accept().await else {
            tokio::time::sleep(ACCEPT_PAUSE).await;
            continue;
        };
        connections.retain(|connection| !connection.is_finished());
        if connections.len() == CONNECTIONS_MAX
            && let Some(oldest) = connections.pop_front()
        {
            oldest.abort();
        }
        connections.push_back(tokio::spawn(answer(stream, Arc::clone(&metrics))));
        // The oldest connection closes, and a request that has arrived is answered, before the next one is accepted.
        tokio::task::yield_now().await;
    }
}

async fn answer(stream: TcpStream, metrics: Arc<Metrics>) {
    let service =
        service_fn(|request| std::future::ready(Ok::<_, Infallible>(respond(request.uri().path(), &metrics))));
    let connection = http1::Builder::new()
        .keep_alive(false)
        .half_close(true)
        .max_buf_size(HEAD_BYTES_MAX)
        .serve_connection(TokioIo::new(stream), service);
    let _ = tokio::time::timeout(LIFETIME_MAX, connection).await; // An error concerns only this reader.
}

fn respond(path: &str, metrics: &Metrics) -> Response<String> {
    if path != "/metrics" {
        let mut response = Response::new("Metrics are served at /metrics\n".to_owned());
        *response.status_mut() = StatusCode::NOT_FOUND;
        return response;
    }
    let mut response = Response::new(metrics.page().expect("all names are valid"));
    response.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static(prometheus::TEXT_FORMAT));
    response
}
