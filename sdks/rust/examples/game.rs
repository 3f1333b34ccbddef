//! A UDP echo game. The message EXIT ends the match.

use std::env;
use std::time::Duration;

use stadion_sdk::Sdk;
use tokio::net::UdpSocket;

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let sdk = Sdk::new(None, None).await?;
    let health = sdk.health_check();
    let mut watch = sdk.watch_gameserver().await?;

    // Any client can stop this game, so outside a Pod it listens only on loopback. "::" includes IPv4.
    let in_pod = env::var("KUBERNETES_SERVICE_HOST").is_ok();
    let default_address = if in_pod { "::" } else { "127.0.0.1" };
    let address = env::var("LISTEN_ADDRESS").unwrap_or(default_address.into());
    let port = env::var("PORT").map_or(Ok(7654), |port| port.parse())?;
    let socket = UdpSocket::bind((address, port)).await?;
    sdk.ready().await?;

    let mut ticks = tokio::time::interval(Duration::from_secs(1));
    let mut buffer = [0; 1024];
    loop {
        tokio::select! {
            _ = ticks.tick() => health.send(()).await?,
            Ok(Some(game_server)) = watch.message() => {
                println!("State: {}", game_server.status.unwrap_or_default().state);
            }
            Ok((size, player)) = socket.recv_from(&mut buffer) => {
                let text = String::from_utf8_lossy(buffer[..size].trim_ascii());
                socket.send_to(format!("ACK: {text}\n").as_bytes(), player).await?;
                if text == "EXIT" {
                    return Ok(sdk.shutdown().await?);
                }
            }
        }
    }
}
