//! Conformance driver for the Rust SDK.

use std::collections::HashMap;
use std::time::Duration;

use serde_json::{Value, json};
use stadion_sdk::errors::Result;
use stadion_sdk::{Options, Sdk};
use tokio::sync::mpsc::Sender;
use tokio::task::{JoinHandle, spawn_blocking};

struct Driver {
    sdk: Sdk,
    health: Sender<()>,
    watches: HashMap<String, JoinHandle<()>>,
}

impl Driver {
    async fn connect(command: &[String]) -> Result<Self> {
        let millis = |index: usize| command[index].parse().ok().map(Duration::from_millis);
        let sdk = Sdk::with_options(Options {
            connect_timeout: millis(1),
            request_timeout: millis(2),
            ..Options::default()
        })
        .await?;
        Ok(Self {
            health: sdk.health_check(),
            watches: HashMap::new(),
            sdk,
        })
    }

    async fn watch(&mut self, id: String) -> Result<()> {
        let mut stream = self.sdk.watch_gameserver().await?;
        let key = id.clone();
        let task = tokio::spawn(async move {
            while let Ok(Some(game_server)) = stream.message().await {
                println!("{}", json!({ "watch": id, "gameserver": game_server }));
            }
        });
        self.watches.insert(key, task);
        Ok(())
    }

    async fn run(&mut self, command: &[String]) -> Result<Value> {
        let (sdk, alpha) = (&self.sdk, self.sdk.alpha());
        let int = |text: &str| text.parse::<i64>().unwrap();
        let words: Vec<&str> = command.iter().map(String::as_str).collect();
        Ok(match words[..] {
            ["gameserver"] => json!(sdk.get_gameserver().await?),
            ["ready"] => json!(sdk.ready().await?),
            ["allocate"] => json!(sdk.allocate().await?),
            ["shutdown"] => json!(sdk.shutdown().await?),
            ["reserve", n] => json!(sdk.reserve(Duration::from_secs(int(n) as u64)).await?),
            ["label", key, value] => json!(sdk.set_label(key, value).await?),
            ["annotation", key, value] => json!(sdk.set_annotation(key, value).await?),
            ["health"] => json!(self.health.send(()).await.unwrap()),
            ["watch", id] => json!(self.watch(id.into()).await?),
            ["unwatch", id] => json!(self.watches[id].abort()),
            ["count", key] => json!(sdk.get_counter_count(key).await?),
            ["capacity", key] => json!(sdk.get_counter_capacity(key).await?),
            ["increment", key, n] => json!(sdk.increment_counter(key, int(n)).await?),
            ["decrement", key, n] => json!(sdk.decrement_counter(key, int(n)).await?),
            ["set-count", key, n] => json!(sdk.set_counter_count(key, int(n)).await?),
            ["set-capacity", key, n] => json!(sdk.set_counter_capacity(key, int(n)).await?),
            ["values", key] => json!(sdk.get_list_values(key).await?),
            ["length", key] => json!(sdk.get_list_length(key).await?),
            ["contains", key, value] => json!(sdk.list_contains(key, value).await?),
            ["append", key, value] => json!(sdk.append_list_value(key, value).await?),
            ["delete", key, value] => json!(sdk.delete_list_value(key, value).await?),
            ["list-capacity", key] => json!(sdk.get_list_capacity(key).await?),
            ["set-list-capacity", key, n] => json!(sdk.set_list_capacity(key, int(n)).await?),
            ["player-connect", id] => json!(alpha.player_connect(id).await?),
            ["player-disconnect", id] => json!(alpha.player_disconnect(id).await?),
            ["player-connected", id] => json!(alpha.is_player_connected(id).await?),
            ["players"] => json!(alpha.get_connected_players().await?),
            ["player-count"] => json!(alpha.get_player_count().await?),
            ["player-capacity"] => json!(alpha.get_player_capacity().await?),
            ["set-player-capacity", n] => json!(alpha.set_player_capacity(int(n)).await?),
            _ => panic!("unknown command {words:?}"),
        })
    }
}

async fn serve() {
    let mut driver: Option<Driver> = None;
    let read_line = || std::io::stdin().lines().next();
    while let Some(line) = spawn_blocking(read_line).await.unwrap() {
        let command: Vec<String> = serde_json::from_str(&line.unwrap()).unwrap();
        let result = match &mut driver {
            Some(driver) => driver.run(&command).await,
            None => Driver::connect(&command).await.map(|connected| {
                driver = Some(connected);
                Value::Null
            }),
        };
        let reply = match result {
            Ok(value) => json!({ "ok": value }),
            Err(error) => json!({ "error": { "code": error.code(), "message": error.message() } }),
        };
        println!("{reply}");
    }
}

#[tokio::main(flavor = "current_thread")]
async fn main() {
    // Spawning makes the compiler check that the SDK's futures are Send.
    tokio::spawn(serve()).await.unwrap();
}
