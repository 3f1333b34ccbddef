//! Lifecycle, health and metadata.

use std::num::NonZeroU16;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use hyper::Method;
use serde_json::{Value, json};
use tokio::sync::mpsc;
use tokio::task::JoinHandle;
use tokio::time::Instant;

use crate::alpha::Alpha;
use crate::beta::Beta;
use crate::errors::{Error, Result};
use crate::transport::Transport;
use crate::{GameServer, WatchStream};

/// Settings for [`Sdk::with_options`]. `None` selects the default.
#[derive(Clone, Debug, Default)]
pub struct Options {
    /// Default: `AGONES_SDK_GRPC_HOST`, or 127.0.0.1. An `http://` prefix is allowed.
    pub host: Option<String>,
    /// The SDK server's HTTP port. Default: `AGONES_SDK_HTTP_PORT`, or 9358.
    pub port: Option<u16>,
    /// Idle time before TCP keep-alive probes start. Default: 15 seconds.
    pub keep_alive: Option<Duration>,
    /// How long to wait for the SDK server. Default: 30 seconds.
    pub connect_timeout: Option<Duration>,
    /// The deadline of each call, including retries. Default: 15 seconds.
    pub request_timeout: Option<Duration>,
}

/// A game server's client for its SDK server. It is cheap to clone.
#[derive(Clone, Debug)]
pub struct Sdk {
    pub(crate) transport: Arc<Transport>,
    alpha: Alpha,
}

impl Sdk {
    /// Waits up to 30 seconds for the SDK server to respond. See [`Options`] for the arguments.
    pub async fn new(port: Option<u16>, keep_alive: Option<Duration>) -> Result<Self> {
        Self::new_with_host(None, port, keep_alive).await
    }

    /// Like [`Sdk::new`], with another host.
    pub async fn new_with_host(
        host: Option<String>,
        port: Option<u16>,
        keep_alive: Option<Duration>,
    ) -> Result<Self> {
        Self::with_options(Options {
            host,
            port,
            keep_alive,
            ..Options::default()
        })
        .await
    }

    /// Like [`Sdk::new`], with all settings.
    pub async fn with_options(options: Options) -> Result<Self> {
        let host = options.host.or_else(|| variable("AGONES_SDK_GRPC_HOST"));
        let host = host.as_deref().unwrap_or("127.0.0.1");
        let transport = Arc::new(Transport {
            host: host
                .trim_start_matches("http://")
                .trim_matches(['[', ']'])
                .into(),
            port: options.port.map_or_else(default_port, Ok)?,
            timeout: options.request_timeout.unwrap_or(Duration::from_secs(15)),
            keep_alive: options.keep_alive.unwrap_or(Duration::from_secs(15)),
            created: Instant::now(),
            shutting_down: false.into(),
        });
        let limit = options.connect_timeout.unwrap_or(Duration::from_secs(30));
        let _: Value = transport
            .call(limit, Method::GET, "/gameserver?probe=true", None)
            .await?;
        Ok(Self {
            alpha: Alpha(transport.clone()),
            transport,
        })
    }

    /// Player tracking.
    pub fn alpha(&self) -> &Alpha {
        &self.alpha
    }

    /// The SDK itself, which has the methods for counters and lists.
    pub fn beta(&self) -> &Beta {
        self
    }

    /// Makes the game server available for allocation.
    pub async fn ready(&self) -> Result<()> {
        self.transport.send(Method::POST, "/ready", json!({})).await
    }

    /// Marks the game server as Allocated.
    pub async fn allocate(&self) -> Result<()> {
        self.transport
            .send(Method::POST, "/allocate", json!({}))
            .await
    }

    /// Keeps the game server Reserved for a time, rounded up to seconds, after which it is Ready.
    /// Zero means no limit.
    pub async fn reserve(&self, duration: Duration) -> Result<()> {
        let seconds = duration.as_secs_f64().ceil() as i64;
        let body = json!({ "seconds": seconds.to_string() });
        self.transport.send(Method::POST, "/reserve", body).await
    }

    /// Asks for the game server to be deleted.
    pub async fn shutdown(&self) -> Result<()> {
        self.transport.shutting_down.store(true, Ordering::Relaxed);
        self.transport
            .send(Method::POST, "/shutdown", json!({}))
            .await
    }

    /// Returns a channel on which each message sends a health ping, unless one is still in flight.
    /// Sending never waits for the SDK server, and failed pings are logged.
    ///
    /// # Panics
    ///
    /// If called outside a Tokio runtime. The sender itself works on any thread.
    pub fn health_check(&self) -> mpsc::Sender<()> {
        let (sender, mut requests) = mpsc::channel(10);
        let transport = self.transport.clone();
        tokio::spawn(async move {
            let mut in_flight = None;
            while requests.recv().await.is_some() {
                if in_flight.as_ref().is_none_or(JoinHandle::is_finished) {
                    in_flight = Some(tokio::spawn(ping(transport.clone())));
                }
            }
        });
        sender
    }

    /// Returns the current GameServer.
    pub async fn get_gameserver(&self) -> Result<GameServer> {
        self.transport.get("/gameserver").await
    }

    /// Subscribes to changes of the GameServer.
    pub async fn watch_gameserver(&self) -> Result<WatchStream> {
        Ok(WatchStream::new(self.transport.clone()))
    }

    /// Sets the label `agones.dev/sdk-KEY`.
    pub async fn set_label(&self, key: impl Into<String>, value: impl Into<String>) -> Result<()> {
        let body = json!({ "key": key.into(), "value": value.into() });
        self.transport
            .send(Method::PUT, "/metadata/label", body)
            .await
    }

    /// Sets the annotation `agones.dev/sdk-KEY`.
    pub async fn set_annotation(
        &self,
        key: impl Into<String>,
        value: impl Into<String>,
    ) -> Result<()> {
        let body = json!({ "key": key.into(), "value": value.into() });
        self.transport
            .send(Method::PUT, "/metadata/annotation", body)
            .await
    }
}

async fn ping(transport: Arc<Transport>) {
    if let Err(error) = transport.send(Method::POST, "/health", json!({})).await {
        transport.report("health ping failed", &error);
    }
}

fn variable(name: &str) -> Option<String> {
    std::env::var(name).ok().filter(|value| !value.is_empty())
}

fn default_port() -> Result<u16> {
    let Some(value) = variable("AGONES_SDK_HTTP_PORT") else {
        return Ok(9358);
    };
    value.parse().map(NonZeroU16::get).map_err(|_| {
        Error::InvalidArgument(format!(
            "AGONES_SDK_HTTP_PORT must be an integer from 1 to 65535, got {value:?}"
        ))
    })
}
