//! HTTP requests to the SDK server, with deadlines and retries.

use std::net::SocketAddr;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use http_body_util::BodyExt;
use hyper::body::{Bytes, Incoming};
use hyper::client::conn::http1;
use hyper::{Method, Request, StatusCode, header};
use hyper_util::rt::TokioIo;
use percent_encoding::{NON_ALPHANUMERIC, PercentEncode, utf8_percent_encode};
use serde::de::DeserializeOwned;
use serde_json::Value;
use socket2::{SockRef, TcpKeepalive};
use tokio::net::TcpStream;
use tokio::time::{Instant, sleep, timeout};

use crate::errors::{Error, RESOURCE_EXHAUSTED, Result, RpcStatus, UNAVAILABLE, UNKNOWN};
use crate::json::decode;

pub const MIN_BACKOFF: Duration = Duration::from_millis(50);
const MAX_BACKOFF: Duration = Duration::from_secs(1);
/// A sidecar starts together with its game. For this long, a failed connection causes no back-off.
const START_TIME: Duration = Duration::from_secs(5);
/// A connection routed to a replaced SDK server gets no reply, so it is abandoned and retried.
const DIAL_TIMEOUT: Duration = Duration::from_secs(2);
const MAX_MESSAGE_BYTES: usize = 16 << 20;

#[derive(Debug)]
pub struct Transport {
    pub host: String,
    pub port: u16,
    pub timeout: Duration,
    pub keep_alive: Duration,
    pub created: Instant,
    pub shutting_down: AtomicBool,
}

/// Carries one request. A write that failed on a stale pooled connection could not safely be resent.
pub struct Connection {
    stream: TcpStream,
    peer: SocketAddr,
}

impl Transport {
    pub async fn get<T: DeserializeOwned>(&self, path: &str) -> Result<T> {
        self.call(self.timeout, Method::GET, path, None).await
    }

    pub async fn post<T: DeserializeOwned>(&self, path: &str, body: Value) -> Result<T> {
        self.call(self.timeout, Method::POST, path, Some(body))
            .await
    }

    /// Makes a call whose response has no content.
    pub async fn send(&self, method: Method, path: &str, body: Value) -> Result<()> {
        let _: Value = self.call(self.timeout, method, path, Some(body)).await?;
        Ok(())
    }

    /// Reads and health pings are retried after any transient error, other calls only if they
    /// were never sent.
    pub async fn call<T: DeserializeOwned>(
        &self,
        limit: Duration,
        method: Method,
        path: &str,
        body: Option<Value>,
    ) -> Result<T> {
        let repeatable = method == Method::GET || path == "/health";
        let mut last_error = None;
        let attempts = async {
            let mut delay = MIN_BACKOFF;
            loop {
                last_error = Some(match self.connect().await {
                    Err(error) => {
                        if self.created.elapsed() < START_TIME {
                            delay = MIN_BACKOFF;
                        }
                        error
                    }
                    Ok(connection) => match connection.fetch(&method, path, body.as_ref()).await {
                        Err(error) if repeatable && error.is_transient() => error,
                        result => return result,
                    },
                });
                back_off(&mut delay).await;
            }
        };
        let Ok(result) = timeout(limit, attempts).await else {
            let cause = last_error.as_ref().map_or("no response", Error::message);
            let message = format!("{method} {path} timed out after {limit:?}: {cause}");
            return Err(Error::TimedOut(message));
        };
        decode(&result?)
    }

    pub async fn connect(&self) -> Result<Connection> {
        let Self { host, port, .. } = self;
        let failed = |cause| Error::Transport(format!("cannot connect to {host}:{port}: {cause}"));
        let stream = timeout(DIAL_TIMEOUT, TcpStream::connect((host.as_str(), *port)))
            .await
            .unwrap_or_else(|elapsed| Err(elapsed.into()))
            .map_err(failed)?;
        let peer = stream.peer_addr().map_err(failed)?;
        // The connection is usable even if the system rejects the interval.
        let _ = SockRef::from(&stream)
            .set_tcp_keepalive(&TcpKeepalive::new().with_time(self.keep_alive));
        Ok(Connection { stream, peer })
    }

    /// Logs a background error, except after Shutdown, when the SDK server is expected to go away.
    pub fn report(&self, message: &str, error: &Error) {
        if !self.shutting_down.load(Ordering::Relaxed) {
            log::warn!("{message}: {error}");
        }
    }
}

impl Connection {
    async fn fetch(self, method: &Method, path: &str, body: Option<&Value>) -> Result<Vec<u8>> {
        read_body(self.open(method, path, body).await?).await
    }

    /// Returns the body of a response with status 200.
    pub async fn open(self, method: &Method, path: &str, body: Option<&Value>) -> Result<Incoming> {
        let request = Request::builder()
            .method(method)
            .uri(path)
            .header(header::HOST, self.peer.to_string())
            .header(header::CONNECTION, "close")
            .header(header::CONTENT_TYPE, "application/json")
            .body(body.map(Value::to_string).unwrap_or_default())
            .map_err(|cause| Error::InvalidArgument(format!("invalid request: {cause}")))?;
        let (mut sender, connection) = http1::handshake(TokioIo::new(self.stream))
            .await
            .map_err(Error::transport)?;
        // This task ends when the request or its response is dropped.
        tokio::spawn(connection);
        let response = sender
            .send_request(request)
            .await
            .map_err(Error::transport)?;
        match response.status() {
            StatusCode::OK => Ok(response.into_body()),
            status => Err(status_error(
                status,
                &read_body(response.into_body()).await?,
            )),
        }
    }
}

fn status_error(status: StatusCode, body: &[u8]) -> Error {
    let RpcStatus { code, message } = decode(body).unwrap_or_else(|_| RpcStatus {
        code: UNKNOWN,
        message: format!("HTTP status {status}"),
    });
    let code = match status {
        StatusCode::TOO_MANY_REQUESTS => RESOURCE_EXHAUSTED,
        StatusCode::SERVICE_UNAVAILABLE => UNAVAILABLE,
        _ => code,
    };
    Error::Rpc(RpcStatus { code, message })
}

async fn read_body(mut body: Incoming) -> Result<Vec<u8>> {
    let mut message = Vec::new();
    while let Some(chunk) = next_chunk(&mut body).await? {
        append(&mut message, &chunk)?;
    }
    Ok(message)
}

pub async fn next_chunk(body: &mut Incoming) -> Result<Option<Bytes>> {
    let frame = body.frame().await.transpose().map_err(Error::transport)?;
    Ok(frame.and_then(|frame| frame.into_data().ok()))
}

pub fn append(message: &mut Vec<u8>, chunk: &[u8]) -> Result<()> {
    if message.len() + chunk.len() > MAX_MESSAGE_BYTES {
        return Err(Error::malformed(format!(
            "message exceeds {MAX_MESSAGE_BYTES} bytes"
        )));
    }
    message.extend_from_slice(chunk);
    Ok(())
}

/// Waits, and then lengthens the delay.
pub async fn back_off(delay: &mut Duration) {
    sleep(*delay).await;
    *delay = MAX_BACKOFF.min(*delay * 2);
}

pub fn encode_segment(name: &str) -> PercentEncode<'_> {
    utf8_percent_encode(name, NON_ALPHANUMERIC)
}
